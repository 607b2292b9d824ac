//! Computes the scores of groups and subtasks from the stored runs of a judgement.

use std::collections::{BTreeSet, HashMap};
use std::io::{BufReader, Read};
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bincode::{Decode, Encode, config};
use flate2::Compression;
use flate2::read::{ZlibDecoder, ZlibEncoder};

use super::subtasks::SubtaskGrading;
use super::{Grading, Rules, TestcaseResult, full_score};
use crate::ids::ContentHash;
use crate::judgements::RunReport;
use crate::packages::{ProblemKind, ProblemPackage, Scoring, Subtask, TestGroup};
use crate::verdicts::Verdict;

/// The most memory of a decoded scheme, which is far more than the limits of a package allow.
const MAX_BYTES: usize = 1 << 30;

/// The part of a package that turns runs into scores. It outlives the package in the store.
///
/// **Invariant**: the fields, and those of their types, are a stored layout. A change to one of
/// them needs a reader for the old layout.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct ScoringScheme {
    kind: ProblemKind,
    /// The names of the testcases, in judging order.
    testcases: Vec<String>,
    groups: Vec<TestGroup>,
    scoring: Option<Arc<Scoring>>,
}

/// The result of a test group, or of a subtask of `scoring.yaml`.
#[derive(Clone, Debug, PartialEq)]
pub struct GroupOrSubtaskScore {
    /// The path of a group, such as `secret/small`, or `subtasks/NAME`.
    pub path: String,
    /// Its score, or `None` if that needs more runs or a custom grader.
    pub score: Option<f64>,
    /// Its full score, if the package states one.
    pub max_score: Option<f64>,
    /// Whether it is a subtask of `scoring.yaml` or a group directly below `secret`.
    pub is_subtask: bool,
}

/// Why a subtask did not earn its full score.
#[derive(Clone, Copy, Debug)]
pub enum PointLossReason<'a> {
    /// This is its first rejected run.
    Rejected(&'a RunReport),
    /// A subtask that it requires did not pass.
    Requirement,
    /// Judging stopped before its testcases.
    Skipped,
    /// The validator accepted each output, but gave fewer points.
    Partial,
}

/// Returns the scores of the subtasks of `scoring.yaml`, or of all groups without that file.
#[must_use]
pub fn group_or_subtask_scores(
    package: &ProblemPackage,
    runs: &[RunReport],
) -> Vec<GroupOrSubtaskScore> {
    ScoringScheme::of(package).group_or_subtask_scores(runs)
}

impl ScoringScheme {
    /// Copies the rules of a package.
    #[must_use]
    pub fn of(package: &ProblemPackage) -> Self {
        Self {
            kind: package.kind,
            testcases: package.testcases.iter().map(|it| it.name.clone()).collect(),
            groups: package.groups.clone(),
            scoring: package.scoring.clone(),
        }
    }

    /// Returns its stored form, which is compressed and in base64.
    ///
    /// # Panics
    /// Never, because it has no paths and is encoded in memory.
    #[must_use]
    pub fn to_text(&self) -> String {
        let plain = bincode::encode_to_vec(self, config::standard()).expect("it has no paths");
        let mut packed = Vec::new();
        let read = ZlibEncoder::new(&plain[..], Compression::default()).read_to_end(&mut packed);
        read.expect("reading from memory cannot fail");
        STANDARD.encode(packed)
    }

    /// Reads the result of [`ScoringScheme::to_text`].
    #[must_use]
    pub fn from_text(text: &str) -> Option<Self> {
        let packed = STANDARD.decode(text).ok()?;
        let mut plain = BufReader::new(ZlibDecoder::new(&packed[..]));
        bincode::decode_from_std_read(&mut plain, config::standard().with_limit::<MAX_BYTES>()).ok()
    }

    /// Returns the full score that follows from the groups, unless `scoring.yaml` replaces them.
    #[must_use]
    pub fn derived_max_score(&self) -> Option<f64> {
        full_score::of_groups(&self.groups, self.kind).filter(|_| self.scoring.is_none())
    }

    /// Returns the subtasks of `scoring.yaml`.
    pub fn subtasks(&self) -> impl Iterator<Item = &Subtask> {
        self.scoring.iter().flat_map(|it| &it.subtasks)
    }

    /// Returns for each of `parts` why it lost points in these runs, if it did.
    #[must_use]
    pub fn point_loss_reasons<'a>(
        &self,
        parts: &[GroupOrSubtaskScore],
        runs: &'a [RunReport],
    ) -> Vec<Option<PointLossReason<'a>>> {
        let runs: HashMap<_, _> = runs.iter().map(|run| (&run.testcase, run)).collect();
        let loss = |part: &GroupOrSubtaskScore| {
            let (names, has_requirements) = self.members(&part.path);
            let own = || names.iter().filter_map(|name| runs.get(name).copied());
            let rejected = own().filter(|run| run.verdict != Verdict::Ac);
            let score = part.score.unwrap_or(0.0);
            let is_short = part
                .max_score
                .map_or(score <= 0.0, |it| score < it * (1.0 - 1e-9));
            match rejected.min_by_key(|run| run.ordinal) {
                _ if !is_short && part.max_score > Some(0.0) => None,
                Some(run) => Some(PointLossReason::Rejected(run)),
                None if !is_short => None,
                None if has_requirements && score <= 0.0 => Some(PointLossReason::Requirement),
                None if own().next().is_none() => Some(PointLossReason::Skipped),
                None => Some(PointLossReason::Partial),
            }
        };
        parts.iter().map(loss).collect()
    }

    /// Returns the testcases of a subtask or group, and whether it requires others.
    fn members(&self, path: &str) -> (Vec<&String>, bool) {
        if let Some(subtask) = self.subtasks().find(|it| it.path() == path) {
            let names = subtask
                .testcases
                .iter()
                .filter_map(|(at, _)| self.testcases.get(*at));
            return (names.collect(), !subtask.requires.is_empty());
        }
        let prefix = format!("{path}/");
        let names = self.testcases.iter().filter(|it| it.starts_with(&prefix));
        let group = self.groups.iter().find(|it| it.name == path);
        (
            names.collect(),
            group.is_some_and(|it| !it.config.require_pass.is_empty()),
        )
    }

    /// Like [`group_or_subtask_scores`].
    #[must_use]
    pub fn group_or_subtask_scores(&self, runs: &[RunReport]) -> Vec<GroupOrSubtaskScore> {
        let runs: HashMap<_, _> = runs.iter().map(|run| (&run.testcase, run)).collect();
        self.grade(|name| {
            runs.get(name).map(|run| TestcaseResult {
                score: run.score,
                ..TestcaseResult::from_verdict(run.verdict)
            })
        })
    }

    /// Returns the subtasks with the scores of a program that passes every testcase.
    #[must_use]
    pub fn max_subtask_scores(&self) -> Vec<GroupOrSubtaskScore> {
        let mut parts = self.grade(|_| Some(TestcaseResult::from_verdict(Verdict::Ac)));
        parts.retain(|it| it.is_subtask);
        parts
    }

    /// Returns a number that is equal for versions whose subtasks have the same names and points.
    /// It is stored, so its computation must not change.
    #[must_use]
    pub fn fingerprint(&self) -> u64 {
        let lines = self.max_subtask_scores().into_iter().map(|it| {
            let [stated, reached] = [it.max_score, it.score].map(|it| it.unwrap_or(-1.0));
            format!("{} {stated:.6} {reached:.6}\n", it.path)
        });
        let text = String::from_iter(BTreeSet::from_iter(lines));
        let ContentHash([a, b, c, d, e, f, ..]) = ContentHash::of(text.as_bytes());
        // 48 bits are exact in any reader of JSON.
        u64::from_be_bytes([0, 0, a, b, c, d, e, f])
    }

    fn grade(
        &self,
        result_of: impl Fn(&String) -> Option<TestcaseResult>,
    ) -> Vec<GroupOrSubtaskScore> {
        let mut grading = match self.scoring.clone() {
            Some(scoring) => Grading(Rules::Subtasks(SubtaskGrading::new(scoring))),
            None => Grading::from_groups(&self.groups, self.kind, self.testcases.len()),
        };
        for (index, name) in self.testcases.iter().enumerate() {
            if let Some(result) = result_of(name) {
                grading.record(index, result);
            }
        }
        if let (Rules::Subtasks(grading), Some(scoring)) = (&grading.0, &self.scoring) {
            let scores = grading.scores().unwrap_or_default();
            let subtasks = scoring.subtasks.iter().enumerate();
            let parts = subtasks.map(|(index, subtask)| GroupOrSubtaskScore {
                path: subtask.path(),
                score: scores.get(index).copied(),
                max_score: scoring.max_score().map(|_| subtask.points),
                is_subtask: true,
            });
            return parts.collect();
        }
        let secret = self.groups.iter().position(|it| it.name == "secret");
        let groups = self.groups.iter().zip(grading.group_scores());
        let parts = groups.map(|(group, score)| GroupOrSubtaskScore {
            path: group.name.clone(),
            score,
            max_score: max_score(group),
            is_subtask: secret.is_some() && group.parent == secret,
        });
        parts.collect()
    }
}

fn max_score(group: &TestGroup) -> Option<f64> {
    Some(group.config.range.1).filter(|it| it.is_finite())
}

impl ProblemPackage {
    /// Returns the highest score of the problem, if the package states it or it follows from the
    /// groups.
    #[must_use]
    pub fn max_score(&self) -> Option<f64> {
        let is_derivable = self.kind.scoring && !self.kind.minimise && self.scoring.is_none();
        let derived = || full_score::of_groups(&self.groups, self.kind);
        let stated = self.stated_max_score();
        stated.or_else(|| is_derivable.then(derived)?)
    }

    pub(super) fn stated_max_score(&self) -> Option<f64> {
        if let Some(scoring) = &self.scoring {
            return scoring.max_score();
        }
        let secret = self.groups.iter().find(|group| group.name == "secret");
        let of_root = self.groups.first().and_then(max_score);
        of_root.or(secret.and_then(max_score))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::packages::{
        Aggregation, GroupConfig, GroupItem, PassRule, ScoreAggregation, StaticValidation,
    };

    const STORED: &str = "eJxjZGBkYGBg5ChOTS5KLdE3ZGSDsBiYgKIgKTj4YM+AAj78h9L1jMhqHYBM\
                          5sScHAjPxYEVJuHiADITxmZEEmZkAABj9A2u";

    #[test]
    fn the_stored_layout_is_still_read() {
        let subtask = Subtask {
            name: "all".to_owned(),
            points: 40.0,
            aggregation: Aggregation::PassFail,
            testcases: vec![(0, 40.0)],
            requires: Vec::new(),
        };
        let config = GroupConfig {
            aggregation: Some(ScoreAggregation::Min),
            static_validation: Some(StaticValidation {
                max_score: Some(2.0),
                args: Vec::new(),
            }),
            ..GroupConfig::default()
        };
        let scheme = ScoringScheme {
            kind: ProblemKind {
                scoring: true,
                multi_pass: true,
                ..ProblemKind::default()
            },
            testcases: vec!["secret/1".to_owned()],
            groups: vec![TestGroup {
                name: "secret".to_owned(),
                parent: None,
                items: vec![GroupItem::Testcase(0), GroupItem::Group(1)],
                config,
            }],
            scoring: Some(Arc::new(Scoring {
                pass: PassRule::Capped,
                ..Scoring::new(vec![subtask], 1)
            })),
        };
        assert_eq!(ScoringScheme::from_text(STORED).as_ref(), Some(&scheme));
        assert_eq!(ScoringScheme::from_text(&scheme.to_text()), Some(scheme));
        assert_eq!(ScoringScheme::from_text(&STORED[..40]), None);
    }
}
