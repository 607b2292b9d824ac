//! Turns the lists of cases and batches into subtasks.

use judging::yaml;

use super::init::{self, Levels};
use crate::model::scoring::{Aggregation, PassRule, Scoring, Subtask, SubtaskTest};
use crate::nodes::{Node, Result};

/// The cases of a problem in judging order, and how they are scored.
pub(super) struct Cases<'a> {
    pub(super) all: Vec<Levels<'a>>,
    pub(super) scoring: Scoring,
    batches: u64,
}

/// Reads the pretests of `root`, and then the `test_cases` of `listing`.
pub(super) fn read<'a>(root: &Node<'a>, listing: &Node<'a>) -> Result<Cases<'a>> {
    let scoring = Scoring {
        pass: PassRule::Accepted,
        ..Scoring::default()
    };
    let mut cases = Cases {
        all: Vec::new(),
        scoring,
        batches: 0,
    };
    let listed = listing.children("test_cases")?;
    if listed.is_empty() {
        return Err(root.error("test_cases", "yields no cases"));
    }
    cases.add_list(root, &root.children("pretest_test_cases")?, true)?;
    cases.add_list(root, &listed, false)?;
    Ok(cases)
}

impl<'a> Cases<'a> {
    fn add_list(&mut self, root: &Node<'a>, list: &[Node<'a>], are_pretests: bool) -> Result<()> {
        let top = Levels::new(root);
        // Consecutive single cases share a subtask.
        for run in list.chunk_by(|a, b| !a.mentions("batched") && !b.mentions("batched")) {
            if let [batch] = run
                && batch.mentions("batched")
            {
                self.add_batch(&top.with(batch), batch, are_pretests)?;
                continue;
            }
            let first = self.all.len() + 1;
            let tests = self.add_cases(&top, run, are_pretests)?;
            let name = match run.len() {
                1 => format!("case-{first}"),
                _ => format!("cases-{first}-{}", self.all.len()),
            };
            self.scoring.subtasks.push(Subtask {
                name,
                aggregation: Aggregation::Sum,
                tests,
                ..Subtask::default()
            });
        }
        Ok(())
    }

    fn add_batch(&mut self, levels: &Levels<'a>, batch: &Node<'a>, is_pretest: bool) -> Result<()> {
        init::check_keys(batch, "batched")?;
        self.batches += 1;
        let earlier = 1..self.batches;
        let requires = levels.of("dependencies").many(
            "dependencies",
            "the numbers of earlier batches",
            |value| {
                yaml::whole_number(value)
                    .filter(|it| earlier.contains(it))
                    .map(batch_name)
            },
        )?;
        let tests = self.add_cases(levels, &batch.children("batched")?, is_pretest)?;
        if tests.is_empty() {
            return Err(batch.error("batched", "has no cases"));
        }
        if is_pretest && batch.amount("points")?.is_some_and(|it| it > 0.0) {
            batch.warn("points", "is ignored, because pretests earn no points");
        }
        self.scoring.subtasks.push(Subtask {
            name: batch_name(self.batches),
            points: None,
            aggregation: Aggregation::Min,
            tests,
            requires,
        });
        Ok(())
    }

    fn add_cases(
        &mut self,
        above: &Levels<'a>,
        cases: &[Node<'a>],
        are_pretests: bool,
    ) -> Result<Vec<SubtaskTest>> {
        let mut members = Vec::new();
        for case in cases {
            if case.mentions("batched") {
                return Err(case.error("batched", "is inside another batch"));
            }
            init::check_keys(case, "")?;
            let levels = above.with(case);
            let test = self.all.len();
            case.source().check_test_count(init::PATH, test + 1)?;
            let points = match are_pretests {
                true => 0.0,
                false => levels.of("points").amount("points")?.unwrap_or(1.0),
            };
            if points == 0.0 {
                self.scoring.stop_on_failure.push(test);
            }
            members.push(SubtaskTest {
                test,
                points: Some(points),
            });
            self.all.push(levels);
        }
        Ok(members)
    }
}

fn batch_name(number: u64) -> String {
    format!("batch-{number}")
}
