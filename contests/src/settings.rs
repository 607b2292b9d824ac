//! The settings of a contest: everything but its times, problems and teams.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Feedback;

/// The name and rules of a contest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Settings {
    /// Short name.
    pub name: String,
    /// Full name.
    pub formal_name: Option<String>,
    /// Whether everybody may view it and its scoreboard. Its problems have their own visibility.
    pub public: bool,
    /// Whether teams can see the output of their programs on sample testcases.
    pub sample_outputs: bool,
    /// Whether Python starts once for a submission and forks for each testcase.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub fork_server: bool,
    /// How teams are ranked.
    pub scoring: Scoring,
    /// The version of those rules. Version 1 adds the subtasks of differently scored versions of a
    /// problem, drops those of an override, and takes some partial scores for ICPC solves.
    /// Versions 1 and 2 round the score of each problem before they add it to the total.
    /// Versions 1 to 3 know only the full scores that problems state.
    /// Versions 1 to 4 let any positive score solve a problem that has no full score.
    #[serde(default = "first_version")]
    pub scoring_version: u32,
    /// The penalty for a rejected submission. `None` is the default of the scoring rules.
    pub penalty_minutes: Option<u32>,
    /// What teams learn about secret testcases.
    pub feedback: Feedback,
    /// The ids of the allowed languages. An empty list allows all.
    pub languages: Vec<String>,
    /// Whether an unknown team is added by its first submission.
    pub open_registration: bool,
    /// How many ranks get each medal.
    pub medals: Medals,
    /// A text for contestants, which is shown before the start too.
    pub rules: Option<String>,
    /// Who sees the scoreboard, and anything else about other teams.
    #[serde(skip_serializing_if = "ScoreboardVisibility::is_everyone")]
    pub scoreboard_visibility: ScoreboardVisibility,
    /// The most tries of a team for each problem.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_tries: Option<u32>,
    /// Whether the tenant's users may start a clock of their own after the end.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub virtual_participation: bool,
}

/// Who sees the scoreboard of a contest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum ScoreboardVisibility {
    /// Everybody who sees the contest.
    #[default]
    Everyone,
    /// Its teams and its staff.
    Teams,
    /// Its staff. A team sees only its own results.
    Staff,
}

impl ScoreboardVisibility {
    /// Whether the scoreboard is hidden from nobody.
    #[must_use]
    pub fn is_everyone(&self) -> bool {
        *self == Self::Everyone
    }
}

/// The rules by which teams are ranked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Scoring {
    /// By solved problems, then by penalty time, then by the time of the last solve.
    #[default]
    Icpc,
    /// By points. Each subtask counts with its best score over all submissions.
    Ioi,
    /// By points. The best submission to each problem counts.
    IoiBest,
    /// By points. The last submission to each problem that compiles counts.
    IoiLast,
    /// By points, then by the time of the last improvement plus penalties.
    Atcoder,
}

/// How many ranks get each medal. Tied teams get the same medal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Medals {
    /// The number of gold medals.
    pub gold: u16,
    /// The number of silver medals.
    pub silver: u16,
    /// The number of bronze medals.
    pub bronze: u16,
}

/// New numbers of medals. An omitted one stays as it is.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct MedalsBody {
    /// The number of gold medals.
    pub gold: Option<u16>,
    /// The number of silver medals.
    pub silver: Option<u16>,
    /// The number of bronze medals.
    pub bronze: Option<u16>,
}

impl MedalsBody {
    pub(crate) fn over(self, old: Medals) -> Medals {
        Medals {
            gold: self.gold.unwrap_or(old.gold),
            silver: self.silver.unwrap_or(old.silver),
            bronze: self.bronze.unwrap_or(old.bronze),
        }
    }
}

impl From<Medals> for MedalsBody {
    fn from(all: Medals) -> Self {
        Self {
            gold: Some(all.gold),
            silver: Some(all.silver),
            bronze: Some(all.bronze),
        }
    }
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            name: String::new(),
            formal_name: None,
            public: false,
            sample_outputs: false,
            fork_server: false,
            scoring: Scoring::default(),
            scoring_version: Self::SCORING_VERSION,
            penalty_minutes: None,
            feedback: Feedback::default(),
            languages: Vec::new(),
            open_registration: false,
            medals: Medals::default(),
            rules: None,
            scoreboard_visibility: ScoreboardVisibility::default(),
            max_tries: None,
            virtual_participation: false,
        }
    }
}

impl Settings {
    /// Whether an account of the tenant can become a team without an organiser.
    #[must_use]
    pub fn lets_tenant_join(&self) -> bool {
        self.open_registration || self.virtual_participation
    }

    /// The largest penalty, in minutes.
    pub const MAX_PENALTY: u32 = 1_000_000;

    /// The largest limit on tries.
    pub const MAX_TRIES: u32 = 1000;

    /// The version of the scoring rules that new contests get.
    pub const SCORING_VERSION: u32 = 5;

    /// Whether the contest keeps version 1 of the scoring rules.
    #[must_use]
    pub fn has_legacy_scoring(&self) -> bool {
        self.scoring_version < 2
    }

    /// Whether only the total is rounded, and not the score of each problem.
    #[must_use]
    pub fn rounds_only_totals(&self) -> bool {
        self.scoring_version >= 3
    }

    /// Whether a full score counts that follows from the groups of a problem.
    #[must_use]
    pub fn uses_derived_full_scores(&self) -> bool {
        self.scoring_version >= 4
    }

    /// Whether no score solves a problem that has no full score.
    #[must_use]
    pub fn solves_only_with_full_score(&self) -> bool {
        self.scoring_version >= 5
    }

    /// Whether the rules count only solves, so that a problem without a full score cannot count.
    #[must_use]
    pub fn requires_full_scores(&self) -> bool {
        self.scoring == Scoring::Icpc && self.solves_only_with_full_score()
    }

    /// Returns the penalty for a rejected submission, in minutes.
    #[must_use]
    pub fn penalty(&self) -> u32 {
        self.penalty_minutes.unwrap_or(match self.scoring {
            Scoring::Icpc => 20,
            Scoring::Atcoder => 5,
            Scoring::Ioi | Scoring::IoiBest | Scoring::IoiLast => 0,
        })
    }
}

fn first_version() -> u32 {
    1
}
