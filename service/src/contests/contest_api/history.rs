//! The submissions and judgements of a contest in log order, and who sees which of them.
//!
//! For each viewer, the history has two *partitions*. The frozen one has the results that the
//! freeze hides from it, and can only be read after the thaw. The open one has everything else. A
//! position in it therefore tells nothing about frozen results, and stays valid after the thaw.

use std::collections::HashMap;
use std::sync::Arc;

use contests::Contest;
use judging::audiences::Audience;
use judging::ids::{ProblemId, SubmissionId, TeamId, Timestamp};

use super::objects::{Object, Viewer, digest};
use super::token::Position;

pub(super) const OPEN: usize = 0;
pub(super) const FROZEN: usize = 1;

/// The facts about a submission that never change.
pub(super) struct FeedHead {
    pub(super) id: SubmissionId,
    pub(super) team: TeamId,
    pub(super) problem: ProblemId,
    pub(super) language: String,
    pub(super) received_at: Timestamp,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    /// The submission was accepted, or is no longer ignored.
    Submitted,
    Judged,
    /// The submission was cancelled or ignored.
    Withdrawn,
}

/// One step in the life of a submission.
pub(super) struct Entry {
    pub(super) seq: u64,
    pub(super) head: Arc<FeedHead>,
    pub(super) step: Step,
    objects: Box<[Object]>,
    /// Whether a later entry replaces its objects.
    pub(super) is_superseded: bool,
    /// The index of the submission's previous entry.
    previous: Option<usize>,
}

#[derive(Default)]
pub(super) struct FeedHistory {
    pub(super) entries: Vec<Entry>,
    /// Whether a team's submission is missing because its problem has left the contest.
    pub(super) has_lost_problem: bool,
    /// The index of each submission's last entry.
    last: HashMap<SubmissionId, usize>,
}

/// The part of a history that one viewer sees.
pub(super) struct HistoryView<'a> {
    pub(super) entries: &'a [Entry],
    pub(super) contest: &'a Contest,
    pub(super) viewer: &'a Viewer,
    pub(super) has_started: bool,
    pub(super) is_thawed: bool,
}

impl Entry {
    pub(super) fn new(seq: u64, head: &Arc<FeedHead>, step: Step, objects: Vec<Object>) -> Self {
        Self {
            seq,
            head: Arc::clone(head),
            step,
            objects: objects.into(),
            is_superseded: false,
            previous: None,
        }
    }
}

impl FeedHistory {
    pub(super) fn has(&self, id: SubmissionId) -> bool {
        self.last.contains_key(&id)
    }

    pub(super) fn push(&mut self, mut entry: Entry) {
        entry.previous = self.last.insert(entry.head.id, self.entries.len());
        let mut next = entry.previous;
        while let Some(index) = next {
            let earlier = &mut self.entries[index];
            earlier.is_superseded |= entry.step != Step::Judged || earlier.step == Step::Judged;
            next = earlier.previous;
        }
        self.entries.push(entry);
    }
}

impl<'a> HistoryView<'a> {
    /// Returns the partition of an entry, or `None` if the viewer never sees it.
    pub(super) fn partition(&self, entry: &Entry) -> Option<usize> {
        let head = &entry.head;
        let schedule = &self.contest.schedule;
        let team = self.contest.teams.get(&head.team)?;
        let is_conflicting = self.audience(entry) == Audience::Public;
        let is_shown = self.has_started
            && !team.is_virtual
            && schedule.clock_of(team).includes(head.received_at)
            && (!is_conflicting || team.status.is_public() && self.viewer.sees_scoreboard);
        let is_frozen = is_conflicting
            && entry.step == Step::Judged
            && schedule.freeze.is_some_and(|at| head.received_at >= at);
        is_shown.then_some(if is_frozen { FROZEN } else { OPEN })
    }

    /// Returns the viewer's forms of the objects of an entry.
    pub(super) fn objects(
        &self,
        entry: &'a Entry,
    ) -> impl DoubleEndedIterator<Item = &'a Object> + use<'a> {
        let audience = self.audience(entry);
        entry.objects.iter().filter(move |it| it.is_for(audience))
    }

    /// Returns the submissions, judgements and runs that exist now.
    pub(super) fn current(&self) -> impl Iterator<Item = &'a Object> {
        let all = self.entries.iter();
        all.filter(|it| !it.is_superseded && it.step != Step::Withdrawn && self.is_readable(it))
            .flat_map(|it| self.objects(it))
    }

    /// Returns the judgements that an entry replaces, each after its runs.
    pub(super) fn replaced_by(&self, entry: &'a Entry) -> impl Iterator<Item = &'a Object> {
        let previous = |it: &&'a Entry| it.previous.map(|index| &self.entries[index]);
        let first = previous(&entry).filter(|_| entry.step != Step::Submitted);
        std::iter::successors(first, previous)
            .filter(|it| it.step == Step::Judged && self.is_readable(it))
            .flat_map(|it| self.objects(it).rev())
    }

    /// Returns for each partition the index after the last entry that a client has received. It is
    /// `None` if the history does not begin with what the client has.
    pub(super) fn locate(&self, position: &Position) -> Option<[usize; 2]> {
        // Otherwise a client could test its guesses about frozen results.
        if position.is_clearing || position.counts[FROZEN] > 0 && !self.is_thawed {
            return None;
        }
        let mut left = position.counts;
        let mut cursors = [0; 2];
        let mut sum = 0_u32;
        let mut entries = (1..).zip(self.entries);
        while left != [0; 2] {
            let (after, entry) = entries.next()?;
            if let Some(partition) = self
                .partition(entry)
                .filter(|partition| left[*partition] > 0)
            {
                left[partition] -= 1;
                cursors[partition] = after;
                sum = sum.wrapping_add(digest(self.objects(entry)));
            }
        }
        (sum == position.history).then_some(cursors)
    }

    pub(super) fn is_readable(&self, entry: &Entry) -> bool {
        self.partition(entry)
            .is_some_and(|partition| partition == OPEN || self.is_thawed)
    }

    fn audience(&self, entry: &Entry) -> Audience {
        self.viewer.audience(std::slice::from_ref(&entry.head.team))
    }
}
