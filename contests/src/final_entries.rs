//! The submissions that count in final results.
//!
//! A submission that was received in time can reach the log after the results were finalised.
//! Neither its time nor its sequence number shows that on every gateway, so finalising lists the
//! submissions that it has checked. A stored list is read when it is first used.

use std::fmt;
use std::sync::{Arc, OnceLock};

use judging::ids::{SubmissionId, TeamId, Timestamp};
use serde::{Deserialize, Serialize};

use crate::{JURY_TEAM, Schedule, TeamSource, TeamsUnavailable};

/// Submissions per record, which keeps it near 4 kB.
const PER_PIECE: usize = 200;

/// The submissions of a finalised contest, in memory or in the store.
#[derive(Clone)]
pub struct FinalSubmissionIds(Arc<List>);

struct List {
    /// Absent if the list was made in memory.
    source: Option<Box<dyn TeamSource>>,
    /// A failure is kept too, so that all versions of a contest that share this agree.
    loaded: OnceLock<Result<Option<SortedIds>, TeamsUnavailable>>,
}

/// The shortened ids of the submissions, in ascending order.
type SortedIds = Box<[u64]>;

/// One record of the list.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Piece {
    /// When the results were finalised. Stored pieces can be from before a reopening.
    pub(crate) at: Timestamp,
    /// The length of the whole list.
    total: usize,
    ids: Vec<u64>,
}

impl FinalSubmissionIds {
    /// Returns the list of these submissions.
    pub fn of(ids: impl Iterator<Item = SubmissionId>) -> Self {
        let ids = sorted(ids.map(shortened).collect());
        Self(Arc::new(List {
            source: None,
            loaded: OnceLock::from(Ok(Some(ids))),
        }))
    }

    /// Returns a list that is read when it is used.
    #[must_use]
    pub fn lazy(source: Box<dyn TeamSource>) -> Self {
        Self(Arc::new(List {
            source: Some(source),
            loaded: OnceLock::new(),
        }))
    }

    /// Reads the list, unless it is in memory. Returns `None` if a part of it is lost.
    ///
    /// # Errors
    /// If the store could not be read.
    pub fn load(&self) -> Result<Option<&[u64]>, TeamsUnavailable> {
        let loaded = self.0.loaded.get_or_init(|| {
            let source = self.0.source.as_ref().ok_or(TeamsUnavailable)?;
            Ok(join(&source.read_final_entries()?))
        });
        loaded
            .as_ref()
            .map(Option::as_deref)
            .map_err(|error| *error)
    }

    /// Whether the list is in memory.
    #[must_use]
    pub fn is_in_memory(&self) -> bool {
        self.0.loaded.get().is_some_and(Result::is_ok)
    }

    /// Whether reading it has failed. It has to be replaced then.
    #[must_use]
    pub fn is_unavailable(&self) -> bool {
        self.0.loaded.get().is_some_and(Result::is_err)
    }
}

impl PartialEq for FinalSubmissionIds {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0) || self.load() == other.load()
    }
}

impl Eq for FinalSubmissionIds {}

impl fmt::Debug for FinalSubmissionIds {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.loaded.fmt(formatter)
    }
}

impl Schedule {
    /// Returns whether the results were stored as final without a list of their submissions.
    #[must_use]
    pub fn is_final_without_submission_ids(&self) -> bool {
        self.finalised.is_some() && self.final_entries.is_none()
    }

    /// Returns whether a team's submission was stored after the results became final.
    #[must_use]
    pub fn is_excluded_from_final_results(&self, id: SubmissionId, team: &TeamId) -> bool {
        let lacks = |ids: &[u64]| ids.binary_search(&shortened(id)).is_err();
        self.final_ids().is_some_and(lacks) && team.as_str() != JURY_TEAM
    }

    /// Returns the records of its final entries. An empty list has one too.
    pub(crate) fn final_pieces(&self) -> Vec<Piece> {
        let (Some(at), Some(all)) = (self.finalised, self.final_ids()) else {
            return Vec::new();
        };
        let chunks = all.chunks(PER_PIECE).chain(all.is_empty().then_some(all));
        let piece = |ids: &[u64]| Piece {
            at,
            total: all.len(),
            ids: ids.to_vec(),
        };
        chunks.map(piece).collect()
    }

    fn final_ids(&self) -> Option<&[u64]> {
        self.final_entries.as_ref()?.load().ok()?
    }
}

/// Returns the list to which the first of these records belongs, if it is complete.
fn join(values: &[String]) -> Option<SortedIds> {
    let mut pieces = values
        .iter()
        .filter_map(|value| serde_json::from_str::<Piece>(value).ok());
    let Piece { at, total, mut ids } = pieces.next()?;
    ids.extend(
        pieces
            .filter(|piece| piece.at == at)
            .flat_map(|piece| piece.ids),
    );
    (ids.len() == total).then(|| sorted(ids))
}

fn sorted(mut ids: Vec<u64>) -> SortedIds {
    ids.sort_unstable();
    ids.into()
}

fn shortened(id: SubmissionId) -> u64 {
    let (high, low) = id.0.as_u64_pair();
    high ^ low
}
