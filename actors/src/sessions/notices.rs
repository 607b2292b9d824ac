//! Tells the subscribers of a contest about edits, phases, problems, clarifications and balloons.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use contests::records::split_key;
use contests::{Contest, Phase, Team};
use judging::ids::{ContentHash, ContestId, ProblemId, Timestamp};
use judging::records::{BALLOON, CLARIFICATION};
use store::Store;

use super::{ContestNotice, Frame, FrameContent, Outbox};
use crate::contests::{Contests, KeepTeamsLoaded};
use crate::problems::ProblemLibrary;
use crate::scoreboard::Boards;

/// The pause between two public notices about teams, for each subscriber. All of them fetch the
/// contest after one, and with open registration teams arrive all the time.
const TEAMS_PAUSE: Duration = Duration::from_millis(2);

/// The subscribers of all contests.
#[derive(Default)]
pub(super) struct Notices {
    /// The store's journal count up to which changes have been announced.
    announced: u64,
    by_contest: HashMap<ContestId, Subscribers>,
}

struct Subscribers {
    known: Option<Version>,
    _following: KeepTeamsLoaded,
    teams_paused_until: Instant,
    /// The version and time limit of each problem. One whose files have not arrived has none.
    problems: HashMap<ProblemId, Option<(ContentHash, Option<Duration>)>>,
    sessions: HashMap<u64, Arc<Outbox>>,
}

impl Subscribers {
    /// Returns whether the pause has ended, and then begins the next.
    fn may_announce_teams(&mut self) -> bool {
        let now = Instant::now();
        let has_ended = self.teams_paused_until <= now;
        if has_ended {
            self.teams_paused_until = now + TEAMS_PAUSE * self.sessions.len() as u32;
        }
        has_ended
    }

    /// Returns a notice for each problem that has changed since the last call. It asks the library,
    /// because a version's record can arrive before its files.
    fn corrections(&mut self, library: &ProblemLibrary) -> Vec<ContestNotice> {
        let before = std::mem::take(&mut self.problems);
        let mut notices = Vec::new();
        let Some(Version(contest, ..)) = &self.known else {
            return notices;
        };
        for listed in &contest.problems {
            let package = library.get(&library.problem_id_in_submissions(contest, &listed.id));
            let state = package.map(|it| (it.hash, library.time_limit(&it)));
            if before.get(&listed.id).is_some_and(|it| *it != state) {
                notices.push(ContestNotice::Problem(listed.id.clone()));
            }
            self.problems.insert(listed.id.clone(), state);
        }
        notices
    }
}

/// A contest with its phase, and whether it is thawed.
struct Version(Arc<Contest>, (Phase, bool));

impl Version {
    fn of(contests: &Contests, id: &ContestId, now: Timestamp) -> Option<Self> {
        let contest = Arc::clone(contests.get(id)?);
        let stage = (contest.phase(now), contest.schedule.is_thawed(now));
        Some(Self(contest, stage))
    }

    /// Returns the notice about the changes since `old`, if they concern only teams.
    fn changed_teams(&self, old: &Self) -> Option<ContestNotice> {
        let (had, has) = (&old.0.teams, &self.0.teams);
        if self.1 != old.1 || !self.0.has_same_setup(&old.0) {
            return None;
        }
        let changes = has.changes_since(had);
        let shown = |team: Option<&Arc<Team>>| {
            team.filter(|it| it.status.is_public())
                .map(|it| it.without_private_fields())
        };
        let is_public = changes.iter().any(|[old, new]| shown(*old) != shown(*new));
        let mut ids =
            BTreeSet::from_iter(changes.iter().flatten().flatten().map(|it| it.id.clone()));
        for (account, team) in has.members.changes_since(&had.members) {
            ids.extend(team.into_iter().chain(had.members.get(account)).cloned());
        }
        Some(ContestNotice::Teams { ids, is_public })
    }
}

impl PartialEq for Version {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0) && self.1 == other.1
    }
}

impl Notices {
    pub(super) fn subscribe(
        &mut self,
        (id, session, outbox): (&ContestId, u64, &Arc<Outbox>),
        boards: &Boards,
        store: &Store,
    ) {
        if self.by_contest.is_empty() {
            self.announced = store.record_change_count();
        }
        let subscribers = self.by_contest.entry(id.clone());
        let subscribers = subscribers.or_insert_with(|| {
            let contests = boards.registry().current();
            let mut new = Subscribers {
                known: Version::of(&contests, id, store.clock().now()),
                _following: contests.pin_teams(id),
                problems: HashMap::new(),
                teams_paused_until: Instant::now(),
                sessions: HashMap::new(),
            };
            new.corrections(boards.problems());
            new
        });
        subscribers.sessions.insert(session, Arc::clone(outbox));
    }

    pub(super) fn unsubscribe(&mut self, id: &ContestId, session: u64) {
        if let Some(subscribers) = self.by_contest.get_mut(id) {
            subscribers.sessions.remove(&session);
            if subscribers.sessions.is_empty() {
                self.by_contest.remove(id);
            }
        }
    }

    /// Sends what has changed since the last call. `seq` orders the frames among other topics.
    pub(super) fn announce(&mut self, boards: &Boards, store: &Store, seq: u64) {
        if self.by_contest.is_empty() {
            return;
        }
        let (count, keys) = store.changed_record_keys_since(self.announced);
        self.announced = count;
        let mut news = HashMap::<ContestId, Vec<ContestNotice>>::new();
        for (kind, key) in keys.iter().flatten() {
            let (id, rest) = split_key(key);
            let notice = match *kind {
                CLARIFICATION => ContestNotice::Clarification(split_key(rest).0.0),
                BALLOON => ContestNotice::Balloons,
                _ => continue,
            };
            let notices = news.entry(id).or_default();
            if notices.last() != Some(&notice) {
                notices.push(notice);
            }
        }
        let contests = boards.registry().current();
        let now = store.clock().now();
        for (id, subscribers) in &mut self.by_contest {
            let version = Version::of(&contests, id, now);
            let mut first = match keys {
                None => Some(ContestNotice::Everything),
                Some(_) if version == subscribers.known => None,
                Some(_) => {
                    let both = version.as_ref().zip(subscribers.known.as_ref());
                    Some(
                        both.and_then(|(new, old)| new.changed_teams(old))
                            .unwrap_or(ContestNotice::Edited),
                    )
                }
            };
            if matches!(
                first,
                Some(ContestNotice::Teams {
                    is_public: true,
                    ..
                })
            ) && !subscribers.may_announce_teams()
            {
                first = None;
            } else {
                subscribers.known = version;
            }
            let first = first
                .into_iter()
                .chain(subscribers.corrections(boards.problems()));
            for notice in first.chain(news.remove(id).unwrap_or_default()) {
                let frame = Frame::new(seq, FrameContent::Contest(id.clone(), notice));
                subscribers.sessions.values().for_each(|it| it.push(&frame));
            }
        }
    }
}
