//! Brings a projection up to date with the store.
//!
//! **Invariant**: the contest is read after the position in the log. A submission is therefore
//! never shown without its team, or under a schedule that lacks its freeze.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use actors::problems::VersionKey;
use actors::scoreboard::{OutcomeReader, ScoreboardTable, View};
use contests::contest_api::contest_state_to_json;
use contests::{Contest, JURY_TEAM};
use judging::events::Event;
use judging::ids::{ContestId, SubmissionId, Timestamp};
use judging::records::{CLARIFICATION, DECIDED_RESULT};
use store::RecordKey;

use super::history::{Entry, FeedHistory};
use super::objects::{Kind, Object};
use super::projection::Projection;
use super::results::Rules;
use super::sections::{SECTIONS, TEAMS};
use super::{clarifications, setup};
use crate::contests::ClarificationView;
use crate::{Refusal, Service};

/// How often to look for changes that are not in the log: the time, problems and languages.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How often to look for submissions that retention or an erasure has deleted.
const DELETION_INTERVAL: Duration = Duration::from_secs(5);
/// The log has the events of all contests. A projection that is further behind is built again.
const MAX_BATCHES: usize = 80;
const BATCH: usize = 256;

/// What a projection was last built from.
#[derive(Default)]
pub(super) struct Updater {
    last: Option<Inputs>,
    /// The number of kept results of deleted submissions, and when they were counted.
    deleted: Option<(usize, Instant)>,
    /// The versions whose scores were read without their rules.
    missing: BTreeSet<VersionKey>,
    languages: BTreeSet<String>,
    logos: setup::Logos,
    tables: Vec<Arc<ScoreboardTable>>,
}

/// What one update is built from.
pub(super) struct Inputs {
    began: Instant,
    seq: u64,
    journal_count: u64,
    contest: Arc<Contest>,
    now: Timestamp,
    rules: Rules,
    /// Whether the history can be continued from the log.
    is_continuous: bool,
    /// Whether the contest or its state has changed.
    is_new_contest: bool,
    /// Set while the entries are read. See [`FeedHistory::has_lost_problem`].
    has_lost_problem: bool,
    /// Whether that has happened, or a clarification has changed.
    pub(super) has_edits: bool,
    /// Only needed with `has_edits`.
    pub(super) clarifications: Vec<ClarificationView>,
}

impl Updater {
    pub(super) fn has_begun_since(&self, instant: Instant) -> bool {
        self.last.as_ref().is_some_and(|it| it.began > instant)
    }

    pub(super) fn is_due(&self, service: &Service) -> bool {
        self.last.as_ref().is_none_or(|last| {
            last.seq != service.contests.log.last_seq()
                || last.journal_count != service.contests.store.record_change_count()
                || last.began.elapsed() >= CHECK_INTERVAL
        })
    }

    /// Finds out what has changed.
    pub(super) fn begin(&self, service: &Service, id: &ContestId) -> Result<Inputs, Refusal> {
        let began = Instant::now();
        let seq = service.contests.log.last_seq();
        let last = self.last.as_ref();
        let since = last.map_or(0, |it| it.journal_count);
        let (journal_count, records) = service.contests.store.changed_record_keys_since(since);
        let contest = service.find_contest(id).ok_or(Refusal::NoContest)?;
        let now = service.now();
        let rules = Rules::of(&contest);
        let is_new_contest = last.is_none_or(|it| {
            !Arc::ptr_eq(&it.contest, &contest)
                || (it.now < contest.schedule.end) != (now < contest.schedule.end)
                || contest_state_to_json(&contest.schedule, it.now)
                    != contest_state_to_json(&contest.schedule, now)
        });
        let is_message = |(kind, key): &RecordKey| {
            *kind == CLARIFICATION && key.split('/').next() == Some(id.as_str())
        };
        let has_arrived = |it: &VersionKey| service.contests.library.has_scoring_rules(&it.0, it.1);
        let is_decision = |(kind, key): &RecordKey| {
            *kind == DECIDED_RESULT && key.split('/').nth(1) == Some(id.as_str())
        };
        Ok(Inputs {
            // Without a list of records, a snapshot or a repair may have changed anything.
            is_continuous: records
                .as_ref()
                .is_some_and(|it| !it.iter().any(is_decision))
                && !self.missing.iter().any(has_arrived)
                && last.is_some_and(|it| it.rules == rules && it.seq <= seq),
            has_edits: is_new_contest || records.is_none_or(|it| it.iter().any(is_message)),
            is_new_contest,
            has_lost_problem: false,
            clarifications: Vec::new(),
            began,
            seq,
            journal_count,
            contest,
            now,
            rules,
        })
    }

    /// Builds the changed objects and publishes them together. Blocks. After a failure, the next
    /// update starts from scratch.
    pub(super) fn finish(
        &mut self,
        service: &Service,
        projection: &Projection,
        mut inputs: Inputs,
    ) -> Result<(), Refusal> {
        let last = self.last.take();
        let since = last.as_ref().map_or(0, |it| it.seq);
        let changed = match !self.has_deletions(service, &projection.id)? && inputs.is_continuous {
            true => changed_submissions(service, projection, since, inputs.seq),
            false => None,
        };
        let mut outcomes = OutcomeReader::new(&service.contests.library);
        let mut entries = match &changed {
            Some(ids) => read_entries(service, &mut inputs, &mut outcomes, ids.iter().copied())?,
            None => {
                self.languages.clear();
                self.missing.clear();
                read_all_entries(service, &mut inputs, &mut outcomes)?
            }
        };
        self.missing.extend(outcomes.missing);
        entries.retain(|it| changed.is_none() || it.seq > since);
        entries.sort_by_key(|it| it.seq);
        let of_teams = entries.iter().filter(|it| {
            it.head.team.as_str() != JURY_TEAM && !inputs.contest.is_virtual(&it.head.team)
        });
        self.languages
            .extend(of_teams.map(|it| it.head.language.clone()));
        let teams = match inputs.is_new_contest {
            true => self.teams(service, projection, last.as_ref(), &inputs.contest)?,
            false => None,
        };
        let sections = self.sections(service, &mut inputs, teams)?;
        let state = Some(contest_state_to_json(&inputs.contest.schedule, inputs.now));
        let final_state = state.filter(|it| !it["end_of_updates"].is_null());

        let mut content = projection.content.write();
        for (known, new) in content.sections.iter_mut().zip(sections) {
            if let Some(new) = new.filter(|it| it[..] != known[..]) {
                *known = new.into();
            }
        }
        if changed.is_none() {
            content.history = FeedHistory::default();
        }
        entries.into_iter().for_each(|it| content.history.push(it));
        content.history.has_lost_problem |= inputs.has_lost_problem;
        content.revision += u64::from(changed.is_none() || inputs.is_new_contest);
        content.contest = Arc::clone(&inputs.contest);
        content.now = inputs.now;
        content.final_state = final_state.map(|it| Object::single(Kind::State, it));
        drop(content);
        self.last = Some(inputs);
        projection.updates.send_replace(());
        Ok(())
    }

    /// Builds the section with the teams, unless it is known to be unchanged.
    fn teams(
        &mut self,
        service: &Service,
        projection: &Projection,
        last: Option<&Inputs>,
        contest: &Contest,
    ) -> Result<Option<Vec<Object>>, Refusal> {
        let Some(added) = last.and_then(|it| setup::appended_teams(&it.contest, contest)) else {
            return setup::teams(service, contest, &mut self.logos).map(Some);
        };
        let known = Arc::clone(&projection.content.read().sections[TEAMS]);
        Ok((!added.is_empty()).then(|| [&known[..], &added[..]].concat()))
    }

    /// Builds the sections that may have changed.
    fn sections(
        &mut self,
        service: &Service,
        inputs: &mut Inputs,
        teams: Option<Vec<Object>>,
    ) -> Result<[Option<Vec<Object>>; SECTIONS], Refusal> {
        let messages = std::mem::take(&mut inputs.clarifications);
        let contest = &inputs.contest;
        let now = inputs.now;
        let is_new = inputs.is_new_contest;
        let table = |view| Some(service.contests.boards.snapshot(&contest.id, view)?.table);
        let tables: Option<Vec<_>> = [View::Public, View::Jury].into_iter().map(table).collect();
        let tables = tables.ok_or_else(|| service.no_board(&contest.id))?;
        let has_results = tables
            .iter()
            .map(Arc::as_ptr)
            .ne(self.tables.iter().map(Arc::as_ptr));
        self.tables = tables;
        let awards = self.tables.iter().flat_map(|it| setup::awards(contest, it));
        Ok([
            is_new.then(|| setup::times(contest, now)),
            Some(setup::problems(service, contest, &self.languages, now)),
            teams,
            inputs
                .has_edits
                .then(|| clarifications::section(contest, &messages, now)),
            (is_new || has_results).then(|| awards.collect()),
        ])
    }

    fn has_deletions(&mut self, service: &Service, id: &ContestId) -> Result<bool, Refusal> {
        if self
            .deleted
            .is_some_and(|(_, at)| at.elapsed() < DELETION_INTERVAL)
        {
            return Ok(false);
        }
        let count = service
            .contests
            .store
            .scoreboard_changes_of_deleted_submissions(id)?
            .len();
        let known = self.deleted.replace((count, Instant::now()));
        Ok(known.is_some_and(|(known, _)| known != count))
    }
}

/// Returns the contest's submissions that have new events, or `None` if all must be read again.
fn changed_submissions(
    service: &Service,
    projection: &Projection,
    mut since: u64,
    until: u64,
) -> Option<BTreeSet<SubmissionId>> {
    let content = projection.content.read();
    let mut ids = BTreeSet::new();
    for _ in 0..MAX_BATCHES {
        if since >= until {
            return Some(ids);
        }
        let events = service.contests.log.read(since, BATCH).ok()?;
        let own = events
            .iter()
            .map(|it| &it.event)
            .filter(|event| match event {
                Event::SubmissionAccepted(it) => it.contest.as_ref() == Some(&projection.id),
                Event::Judged(_) | Event::Amended(_) => content.history.has(event.submission()),
                _ => false,
            });
        ids.extend(own.map(Event::submission));
        since = events.last().map_or(until, |it| it.seq);
    }
    None
}

fn read_entries(
    service: &Service,
    inputs: &mut Inputs,
    outcomes: &mut OutcomeReader<'_>,
    ids: impl IntoIterator<Item = SubmissionId>,
) -> Result<Vec<Entry>, Refusal> {
    let mut entries = Vec::new();
    for id in ids {
        let history = service.contests.store.submission_history(id, inputs.seq)?;
        inputs.has_lost_problem |= history.as_ref().is_some_and(|it| {
            let team = it.submission.team.as_ref();
            team.is_some_and(|team| team.as_str() != JURY_TEAM)
                && inputs.rules.points(&it.submission.problem).is_none()
        });
        entries.extend(
            history
                .and_then(|it| inputs.rules.entries(it, outcomes))
                .unwrap_or_default(),
        );
    }
    Ok(entries)
}

fn read_all_entries(
    service: &Service,
    inputs: &mut Inputs,
    outcomes: &mut OutcomeReader<'_>,
) -> Result<Vec<Entry>, Refusal> {
    let store = &service.contests.store;
    let id = &inputs.contest.id.clone();
    let mut entries = read_entries(service, inputs, outcomes, store.contest_submission_ids(id)?)?;
    let decided = store.kept_results_with_decisions(id, None)?;
    let decided: HashSet<_> = decided.iter().map(|it| it.judgement.submission).collect();
    entries.retain(|it| !decided.contains(&it.head.id));
    let stored: HashSet<_> = entries.iter().map(|it| it.head.id).collect();
    let kept = store.scoreboard_changes_of_deleted_submissions(id)?;
    let kept = kept
        .chunks(2)
        .filter_map(|it| inputs.rules.kept_entries(it));
    entries.extend(kept.flatten().filter(|it| !stored.contains(&it.head.id)));
    Ok(entries)
}
