//! Checks a judgement against an expectation.

use std::cell::OnceCell;
use std::collections::{BTreeSet, HashMap};

use super::scores::SCORE_TOLERANCE;
use super::{
    Expectation, ExpectationResult, ExpectedScore, Glob, RequiredScore, Requirement, satisfies,
};
use crate::grading::{GroupOrSubtaskScore, TestcasePoints, group_or_subtask_scores};
use crate::judgements::{RunReport, VerdictReport};
use crate::packages::ProblemPackage;
use crate::verdicts::Verdict;

/// A judgement together with its package.
struct Judged<'a> {
    package: &'a ProblemPackage,
    report: &'a VerdictReport,
    runs: HashMap<&'a str, &'a RunReport>,
    parts: OnceCell<Vec<GroupOrSubtaskScore>>,
}

impl ProblemPackage {
    /// Returns the testcases that `scope` covers by their own path or by that of a subtask.
    pub(crate) fn testcases_in(&self, scope: Option<&Glob>) -> BTreeSet<usize> {
        let covers = |path: &str| scope.is_none_or(|scope| scope.matches_path_or_ancestor(path));
        let own = (0..self.testcases.len()).filter(|at| covers(&self.testcases[*at].name));
        let subtasks = self.scoring.iter().flat_map(|it| &it.subtasks);
        let subtasks = subtasks.filter(|it| covers(&it.path()));
        let members = subtasks.flat_map(|it| &it.testcases).map(|(at, _)| *at);
        own.chain(members).collect()
    }
}

impl Expectation {
    /// Returns whether `report`, a judgement of the jury submission, matches this expectation.
    #[must_use]
    pub fn check_report(
        &self,
        package: &ProblemPackage,
        report: &VerdictReport,
    ) -> ExpectationResult {
        let judged = Judged {
            package,
            report,
            parts: OnceCell::new(),
            runs: report
                .runs
                .iter()
                .map(|run| (run.testcase.as_str(), run))
                .collect(),
        };
        if report.verdict == Verdict::Je {
            let reason = report.staff_message.as_deref().unwrap_or(&report.message);
            return ExpectationResult::No(format!("judge error: {reason}"));
        }
        let by_verdict = self.final_verdict(report.verdict);
        match &by_verdict {
            Some(ExpectationResult::Yes) => return judged.score(self.score),
            Some(no) if self.requirements.is_empty() || report.verdict == Verdict::Ce => {
                return no.clone();
            }
            _ if report.verdict == Verdict::Ce => {
                return ExpectationResult::No("it does not compile".to_owned());
            }
            _ => {}
        }
        let mut open = None;
        for rule in &self.requirements {
            match judged.requirement(rule) {
                ExpectationResult::Yes => {}
                ExpectationResult::Open(missing) => open = open.or(Some(missing)),
                // Prefer the message about the final verdict, which is shorter.
                ExpectationResult::No(reason) => {
                    return by_verdict.unwrap_or(ExpectationResult::No(reason));
                }
            }
        }
        match open {
            Some(missing) => ExpectationResult::Open(missing),
            None => judged.score(self.score),
        }
    }

    /// Returns a warning about the score of a judgement that matches the expectation.
    ///
    /// It warns if a partial solution gets the best score, which may only mean that this machine is
    /// faster than the jury's. It also warns if an accepted solution gets less than the best score.
    /// The reference implementation warns about both.
    #[must_use]
    pub fn score_warning(
        &self,
        package: &ProblemPackage,
        report: &VerdictReport,
    ) -> Option<String> {
        let (least, max) = match &package.scoring {
            Some(scoring) => (0.0, scoring.max_score()?),
            None => package.groups.first()?.config.range,
        };
        let best = if package.kind.minimise { least } else { max };
        let score = report.score?;
        let short = if package.kind.minimise {
            score - best
        } else {
            best - score
        };
        let is_best = short.abs() <= SCORE_TOLERANCE;
        match self.score {
            ExpectedScore::NotBest if is_best => Some(format!(
                "got the best score, {score}, although a partial score is expected"
            )),
            ExpectedScore::Any
                if short > SCORE_TOLERANCE && best.is_finite() && self.expects_full_solution() =>
            {
                Some(format!(
                    "got the score {score}, although the best score is {best}: it is only a partial solution"
                ))
            }
            _ => None,
        }
    }

    /// Returns whether it expects AC and says nothing about scores.
    fn expects_full_solution(&self) -> bool {
        let says_nothing = |rule: &Requirement| rule.score.is_none();
        self.acceptable_verdicts() == [Verdict::Ac] && self.requirements.iter().all(says_nothing)
    }

    fn final_verdict(&self, found: Verdict) -> Option<ExpectationResult> {
        if self.final_verdicts.is_empty() {
            return None;
        }
        let is_expected = self
            .final_verdicts
            .iter()
            .any(|wanted| satisfies(*wanted, found));
        Some(if is_expected {
            ExpectationResult::Yes
        } else {
            ExpectationResult::No(format!(
                "got {found}, expected {}",
                list(&self.final_verdicts)
            ))
        })
    }
}

impl Judged<'_> {
    fn requirement(&self, rule: &Requirement) -> ExpectationResult {
        let (permitted, required) = rule.verdicts();
        let scope = rule.scope.as_ref();
        let testcases = self.package.testcases_in(scope);
        let name = |index: &usize| self.package.testcases[*index].name.as_str();
        let names: Vec<&str> = testcases.iter().map(name).collect();
        let runs: Vec<&RunReport> = names
            .iter()
            .filter_map(|name| self.runs.get(name))
            .copied()
            .collect();
        let is_one_of = |verdicts: &[Verdict], found| {
            verdicts.is_empty() || verdicts.iter().any(|verdict| satisfies(*verdict, found))
        };
        if let Some(run) = runs.iter().find(|run| !is_one_of(&permitted, run.verdict)) {
            let permitted = list(&permitted);
            return ExpectationResult::No(format!(
                "got {} on {}, {} permits {permitted}",
                run.verdict, run.testcase, rule.from
            ));
        }
        let missing = names.iter().find(|name| !self.runs.contains_key(*name));
        let undecided = |reason: String| match missing {
            Some(missing) => {
                ExpectationResult::Open(format!("{reason}, but {missing} was not judged"))
            }
            None => ExpectationResult::No(reason),
        };
        // A requirement that matches no testcase cannot require a verdict.
        let nothing = names.is_empty();
        let has_required = runs.iter().any(|run| is_one_of(&required, run.verdict))
            || (required.contains(&Verdict::Wa) && testcases.iter().any(|it| self.is_partial(*it)));
        if !nothing && !required.is_empty() && !has_required {
            let required = list(&required);
            return undecided(format!(
                "no testcase ended in {required}, which {} requires",
                rule.from
            ));
        }
        if let Some(message) = &rule.message
            && !message.is_empty()
            && !runs.iter().any(|run| {
                let judge_message = run.judge_message.as_deref();
                judge_message.is_some_and(|judge_message| judge_message.contains(message.as_str()))
            })
        {
            return undecided(format!("no judge message contains {message:?}"));
        }
        // Another subtask's failure may have skipped the testcases that this rule is about.
        if let (Some(missing), Some(_), Some(_)) = (missing, scope, &self.package.scoring)
            && !permitted.is_empty()
            && runs.iter().all(|run| run.verdict == Verdict::Ac)
        {
            return ExpectationResult::Open(format!("{missing} was not judged"));
        }
        rule.score.map_or(ExpectationResult::Yes, |range| {
            self.score_within(scope, range)
        })
    }

    /// Whether a testcase was accepted with less than its full score under `scoring.yaml`.
    fn is_partial(&self, testcase: usize) -> bool {
        let run = self
            .runs
            .get(self.package.testcases[testcase].name.as_str());
        let scored = self.package.scoring.as_ref().zip(run);
        scored
            .is_some_and(|(scoring, run)| !TestcasePoints::of(scoring, testcase).is_full(run.score))
    }

    fn score_within(&self, scope: Option<&Glob>, required: RequiredScore) -> ExpectationResult {
        let wrong = |score: f64, whose: &str| {
            ExpectationResult::No(format!("got the score {score}{whose}, expected {required}"))
        };
        let Some(scope) = scope else {
            let score = self.report.score.unwrap_or(0.0);
            return match required.allows(score, self.package.max_score()) {
                true => ExpectationResult::Yes,
                false => wrong(score, ""),
            };
        };
        let parts = self
            .parts
            .get_or_init(|| group_or_subtask_scores(self.package, &self.report.runs));
        let parts = Vec::from_iter(parts.iter().filter(|part| scope.matches(&part.path)));
        if parts.is_empty() && self.package.scoring.is_some() {
            let scope = scope.text();
            return ExpectationResult::No(format!(
                "a score is expected for {scope}, which is not a subtask"
            ));
        }
        for part in parts {
            match part.score {
                Some(score) if required.allows(score, part.max_score) => {}
                Some(score) => return wrong(score, &format!(" in {}", part.path)),
                None => {
                    return ExpectationResult::Open(format!(
                        "{} was not judged completely",
                        part.path
                    ));
                }
            }
        }
        ExpectationResult::Yes
    }

    fn score(&self, expected_result: ExpectedScore) -> ExpectationResult {
        match expected_result {
            // See `Expectation::score_warning`.
            ExpectedScore::Any | ExpectedScore::NotBest => ExpectationResult::Yes,
            ExpectedScore::Exactly(score) => {
                self.score_within(None, RequiredScore::Range(score, score))
            }
        }
    }
}

fn list(verdicts: &[Verdict]) -> String {
    let codes: Vec<&str> = verdicts.iter().map(|verdict| verdict.code()).collect();
    codes.join(" or ")
}
