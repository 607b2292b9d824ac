//! Says in plain words who sees a contest and each of its problems. The web UI, the commands and
//! the check show these sentences.

use std::sync::Arc;

use contests::{Contest, ContestProblem, Phase, ScoreboardVisibility};
use judging::ids::ContestId;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::problems::SeenBy;
use crate::{Caller, Refusal, Scope, Service};

/// Who sees a contest and its problems.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ContestReaders {
    /// A sentence about the contest and its scoreboard.
    pub contest: String,
    /// One entry for each problem, in the contest's order.
    pub problems: Vec<ProblemReaders>,
}

/// Who sees one problem of a contest.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ProblemReaders {
    /// The problem's id in the contest.
    pub id: String,
    /// Who sees it while the contest runs. Absent after the end, or if another owner decides.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub during: Option<SeenBy>,
    /// Who sees it after the end. Absent if another owner decides.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub afterwards: Option<SeenBy>,
    /// The same as a sentence.
    pub text: String,
}

impl Service {
    /// Tells the staff of a contest who sees it.
    pub fn contest_readers(
        &self,
        caller: &Caller,
        id: &ContestId,
    ) -> Result<ContestReaders, Refusal> {
        let contest = self.staffed(caller, id, Scope::Read)?;
        Ok(self.readers_of(&contest))
    }

    pub(super) fn readers_of(&self, contest: &Contest) -> ContestReaders {
        // A pause only delays what follows.
        let mut resumed = contest.clone();
        resumed.schedule.paused_at = None;
        let resumed = Arc::new(resumed);
        let phase = contest.phase(self.now());
        let problems = contest.problems.iter();
        let problems = problems.map(|listed| self.problem_readers(&resumed, phase, listed));
        ContestReaders {
            contest: contest_sentence(contest),
            problems: problems.collect(),
        }
    }

    fn problem_readers(
        &self,
        contest: &Arc<Contest>,
        phase: Phase,
        listed: &ContestProblem,
    ) -> ProblemReaders {
        let id = self.listed_problem(contest, &listed.id);
        let subject = format!("Problem {} ({})", listed.label, listed.id);
        if !self.restricts(contest, &id) {
            return ProblemReaders {
                id: listed.id.to_string(),
                during: None,
                afterwards: None,
                text: format!("{subject} has another owner, who decides who sees it."),
            };
        }
        let exposure = self.exposure(&id).with_contest(Arc::clone(contest));
        let start = contest.schedule.start;
        let end = contest.schedule.latest_deadline();
        let running_at = Some(self.now()).filter(|now| (start..end).contains(now));
        let during = (phase != Phase::Over).then(|| exposure.seen_by(running_at.unwrap_or(start)));
        let afterwards = exposure.seen_by(end.max(self.now()));
        let before = (phase == Phase::Before).then(|| exposure.seen_by(self.now()));
        let stages = [
            ("before the start", before),
            ("during the contest", during),
            ("after the end", Some(afterwards)),
        ];
        let stages = stages
            .into_iter()
            .filter_map(|(when, who)| Some(format!("{when} by {}", who?.in_words())));
        ProblemReaders {
            id: listed.id.to_string(),
            during,
            afterwards: Some(afterwards),
            text: format!("{subject} is seen {}.", Vec::from_iter(stages).join("; ")),
        }
    }
}

fn contest_sentence(contest: &Contest) -> String {
    let settings = &contest.settings;
    let (kind, readers) = if settings.public {
        ("public", "everybody sees it, also without signing in")
    } else if settings.lets_tenant_join() {
        (
            "private",
            "every account of its tenant may join and sees it",
        )
    } else {
        ("private", "only its teams and staff see it")
    };
    let scoreboard = match settings.scoreboard_visibility {
        ScoreboardVisibility::Everyone => "They also see the names of the teams and the scoreboard",
        ScoreboardVisibility::Teams => "Only its teams and staff see the teams and the scoreboard",
        ScoreboardVisibility::Staff => "Only its staff see other teams and the scoreboard",
    };
    format!("The contest is {kind}: {readers}. {scoreboard}.")
}
