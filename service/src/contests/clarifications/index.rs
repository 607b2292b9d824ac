//! Finds the clarifications of one team, the public ones and the unanswered ones without reading
//! the others. A contest's index is built at its first use, and then follows the store's journal.

use std::cmp::Reverse;
use std::num::NonZeroUsize;
use std::sync::Arc;

use contests::SharedMap;
use contests::records::split_key;
use judging::ids::{ContestId, TeamId};
use judging::records::CLARIFICATION;
use lru::LruCache;
use parking_lot::Mutex;

use super::Clarification;
use crate::{Refusal, Service};

/// The most contests whose index is kept.
const MAX_CONTESTS: NonZeroUsize = NonZeroUsize::new(256).expect("it is not zero");

/// Ids, newest first.
pub(super) type Ids = SharedMap<Reverse<String>, ()>;

pub(in crate::contests) struct Indexes(Mutex<LruCache<ContestId, Index>>);

impl Default for Indexes {
    fn default() -> Self {
        Self(Mutex::new(LruCache::sparse(MAX_CONTESTS)))
    }
}

#[derive(Clone, Default)]
pub(super) struct Index {
    /// The store's journal count that it reflects.
    count: u64,
    tags: SharedMap<String, Arc<[Tag]>>,
    ids: SharedMap<Tag, Ids>,
}

/// A set of clarifications. `None` stands for all teams.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Tag {
    All(Option<TeamId>),
    Questions(Option<TeamId>),
    Unanswered(Option<TeamId>),
    Announcements,
    Public,
}

impl Index {
    pub(super) fn ids(&self, tag: &Tag) -> Ids {
        self.ids.get(tag).cloned().unwrap_or_default()
    }

    fn set(&mut self, id: &str, found: Option<&Clarification>) {
        let new = found.map(Clarification::tags);
        let old = match &new {
            Some(tags) => self.tags.insert(id.to_owned(), Arc::clone(tags)),
            None => self.tags.remove(id),
        };
        for (tags, is_added) in [(old, false), (new, true)] {
            for tag in tags.as_deref().unwrap_or_default() {
                let mut ids = self.ids(tag);
                let key = Reverse(id.to_owned());
                match is_added {
                    true => ids.insert(key, ()),
                    false => ids.remove(&key),
                };
                self.ids.insert(tag.clone(), ids);
            }
        }
    }
}

impl Clarification {
    fn tags(&self) -> Arc<[Tag]> {
        let first = &self.first;
        let mut tags = Vec::new();
        for team in [None, first.team.clone()] {
            tags.extend(first.is_question.then(|| Tag::Questions(team.clone())));
            tags.extend(
                (first.is_question && self.answer.is_none()).then(|| Tag::Unanswered(team.clone())),
            );
            tags.push(Tag::All(team));
        }
        tags.extend((!first.is_question).then_some(Tag::Announcements));
        let last = self.answer.as_ref().unwrap_or(first);
        tags.extend(
            last.earlier
                .iter()
                .chain([last])
                .any(|it| it.is_public)
                .then_some(Tag::Public),
        );
        tags.into()
    }
}

impl Service {
    /// Returns an index that has every change which the store had when the call began.
    pub(super) async fn clarification_index(&self, contest: &ContestId) -> Result<Index, Refusal> {
        let store = &self.contests.store;
        let Indexes(all) = &self.contests.clarifications;
        let known = all.lock().get(contest).cloned();
        let (count, keys) =
            store.changed_record_keys_since(known.as_ref().map_or(u64::MAX, |it| it.count));
        let mut index = Index::default();
        if let Some((known, keys)) = known.zip(keys) {
            index = known;
            for (_, key) in keys.iter().filter(|it| it.0 == CLARIFICATION) {
                let (owner, rest) = split_key(key);
                if owner == *contest {
                    let id = rest.trim_end_matches("/answer");
                    index.set(id, self.clarification(contest, id)?.as_ref());
                }
            }
        } else {
            for one in self.all_clarifications(contest).await? {
                index.set(&one.id, Some(&one));
            }
        }
        index.count = count;
        all.lock().put(contest.clone(), index.clone());
        Ok(index)
    }
}
