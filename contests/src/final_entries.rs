//! The submissions that count in final results.
//!
//! A submission that was received in time can reach the log after the results were finalised.
//! Neither its time nor its sequence number shows that on every gateway, so finalising lists the
//! submissions that it has checked.

use std::sync::Arc;

use judging::ids::{SubmissionId, TeamId, Timestamp};
use serde::{Deserialize, Serialize};

use crate::{JURY_TEAM, Schedule};

/// Submissions per record, which keeps it near 4 kB.
const PER_PIECE: usize = 200;

/// The shortened ids of the submissions, in ascending order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FinalEntries(Arc<[u64]>);

/// One record of the list.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Piece {
    /// When the results were finalised. A gateway of 0.2.0 leaves the pieces when it reopens them.
    at: Timestamp,
    /// The length of the whole list.
    total: usize,
    ids: Vec<u64>,
}

impl FinalEntries {
    pub(crate) fn of(ids: impl Iterator<Item = SubmissionId>) -> Self {
        Self::sorted(ids.map(shortened).collect())
    }

    /// Returns the list of the results that were finalised at `at`, if it is complete.
    pub(crate) fn join<'a>(pieces: impl Iterator<Item = &'a Piece>, at: Timestamp) -> Option<Self> {
        let mut own = pieces.filter(|it| it.at == at).peekable();
        let total = own.peek()?.total;
        let ids = Vec::from_iter(own.flat_map(|it| &it.ids).copied());
        (ids.len() == total).then(|| Self::sorted(ids))
    }

    fn sorted(mut ids: Vec<u64>) -> Self {
        ids.sort_unstable();
        Self(ids.into())
    }
}

impl Schedule {
    /// Returns whether a release before 0.3.0 has finalised the results, which have no list then.
    #[must_use]
    pub fn is_final_without_entries(&self) -> bool {
        self.finalised.is_some() && self.final_entries.is_none()
    }

    /// Returns whether a team's submission was stored after the results became final.
    #[must_use]
    pub fn excludes(&self, id: SubmissionId, team: &TeamId) -> bool {
        let lacks = |it: &FinalEntries| it.0.binary_search(&shortened(id)).is_err();
        self.final_entries.as_ref().is_some_and(lacks) && team.as_str() != JURY_TEAM
    }

    /// Returns the records of its final entries. An empty list has one too.
    pub(crate) fn final_pieces(&self) -> Vec<Piece> {
        let (Some(at), Some(FinalEntries(all))) = (self.finalised, &self.final_entries) else {
            return Vec::new();
        };
        let chunks = all
            .chunks(PER_PIECE)
            .chain(all.is_empty().then_some(&all[..]));
        let piece = |ids: &[u64]| Piece {
            at,
            total: all.len(),
            ids: ids.to_vec(),
        };
        chunks.map(piece).collect()
    }
}

fn shortened(id: SubmissionId) -> u64 {
    let (high, low) = id.0.as_u64_pair();
    high ^ low
}
