//! The properties by which submissions are indexed.

use judging::ids::{ContentHash, TenantId};

use crate::schema::convert::extras_of;
use crate::schema::keys;
use crate::schema::layouts::{JudgementBody, SubmissionRecord};

/// A property of submissions.
#[derive(Clone, Copy)]
pub(super) enum Term<'a> {
    /// The empty id stands for all submissions that belong to no tenant.
    Tenant(&'a str),
    /// The empty id stands for runs.
    Problem(&'a str),
    AnyProblem,
    Language(&'a str),
    Contest(&'a str),
    AnyContest,
    Team(&'a str),
    SamplesOnly,
    Unjudged,
    /// The code of a verdict that the submission has, had, or got in a rejudging.
    Verdict(u8),
    /// The version of the package with which it was judged.
    Version(ContentHash),
    /// Lists the events of a tenant's verdicts and amendments, in place of acceptances.
    VerdictsOf(&'a str),
    /// Has a row for each decision about a contest's submissions, by time and submission.
    DecisionsOf(&'a str),
}

impl<'a> Term<'a> {
    /// Returns the beginning of the keys of its rows. No term's key is a prefix of another's.
    pub(super) fn key(self) -> Vec<u8> {
        let named = |kind: u8, name: &str| {
            [&[kind][..], &keys::length(name.as_bytes()), name.as_bytes()].concat()
        };
        match self {
            Self::Tenant(id) => named(0, id),
            Self::Problem(id) => named(1, id),
            Self::AnyProblem => vec![2],
            Self::Language(id) => named(3, id),
            Self::Contest(id) => named(4, id),
            Self::AnyContest => vec![5],
            Self::Team(id) => named(6, id),
            Self::SamplesOnly => vec![7],
            Self::Unjudged => vec![8],
            Self::Verdict(code) => vec![9, code],
            Self::Version(hash) => [&[10][..], &hash.0].concat(),
            Self::VerdictsOf(id) => named(11, TenantId::from(id).name().map_or("", |_| id)),
            Self::DecisionsOf(id) => named(12, id),
        }
    }

    /// Without accounts each user has a tenant id, and a term for each would repeat the user lists.
    pub(super) fn tenant(id: &'a str) -> Self {
        Self::Tenant(TenantId::from(id).name().map_or("", |_| id))
    }

    /// Returns the terms of a submission that was just accepted.
    pub(super) fn of_submission(record: &'a SubmissionRecord) -> impl Iterator<Item = Self> {
        let terms = [
            Some(Self::tenant(&record.tenant)),
            Some(Self::Problem(&record.problem)),
            (!record.problem.is_empty()).then_some(Self::AnyProblem),
            Some(Self::Language(&record.language)),
            record.contest.as_deref().map(Self::Contest),
            (record.contest.is_some() || record.team.is_some()).then_some(Self::AnyContest),
            record.team.as_deref().map(Self::Team),
            extras_of(record).samples_only.then_some(Self::SamplesOnly),
            Some(Self::Unjudged),
        ];
        terms.into_iter().flatten()
    }

    pub(super) fn version_of(judgement: &JudgementBody) -> Option<Self> {
        Some(Self::Version(ContentHash(
            judgement.provenance.as_ref()?.package,
        )))
    }
}
