//! Corrects a client that reconnects without a token and keeps its objects, as broadcast overlays
//! do. If objects may have been removed, its feed first empties their collections.

use contests::JURY_TEAM;

use crate::contests::contest_api::history::Entry;
use crate::contests::contest_api::objects::{Kind, Object, Viewer};
use crate::contests::contest_api::projection::Content;

/// Returns the lines that empty those collections, without their tokens.
pub(super) fn lines(content: &Content, viewer: &Viewer) -> Vec<String> {
    let history = content.history_for(viewer);
    let is_replaced = |it: &Entry| it.is_superseded && history.is_readable(it);
    let mut kinds = vec![
        Kind::Awards,
        Kind::Runs,
        Kind::Judgements,
        Kind::Submissions,
    ];
    // Without the scoreboard, not even this may depend on other teams.
    if viewer.sees_scoreboard && has_reduced_setup(content, viewer) {
        kinds.extend([
            Kind::Teams,
            Kind::Organizations,
            Kind::Groups,
            Kind::Problems,
        ]);
    } else if !history.entries.iter().any(is_replaced) {
        kinds.clear();
    }
    // The official consistency check rejects a third deletion of one type, and also an array that
    // no deletion follows. So each array has a deletion without effect.
    let lines = |kind: Kind| {
        [
            kind.line_start() + "[]",
            Object::new(kind, "none", "").deletion(),
        ]
    };
    kinds.into_iter().flat_map(lines).collect()
}

/// Whether a team is hidden, or a submission has lost its team, its problem or its place in time.
fn has_reduced_setup(content: &Content, viewer: &Viewer) -> bool {
    let contest = &content.contest;
    let is_dropped = |entry: &Entry| {
        let head = &entry.head;
        let team = contest.teams.get(&head.team);
        head.team.as_str() != JURY_TEAM
            && team.is_none_or(|it| !contest.schedule.clock_of(it).includes(head.received_at))
    };
    content.history.has_lost_problem
        || content.history.entries.iter().any(is_dropped)
        || !viewer.is_staff
            && contest
                .teams
                .iter()
                .any(|it| !it.status.is_public() && !it.is_virtual)
}
