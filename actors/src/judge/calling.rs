//! Builds the arguments and files with which an output validator is called.

use std::collections::HashMap;
use std::sync::Arc;

use judging::checkers::{CallingConvention, DEFAULT_FULL_SCORE, Protocol};
use judging::grading::largest_testcase_score;
use judging::packages::{ProblemPackage, ProgramSource, Testcase};
use judging::submissions::SourceFile;
use sandboxes::sandbox::{BOX_DIR, Content, PlacedFile, WORK_DIR};

use super::pass::Turn;
use super::validator::FEEDBACK;
use crate::problems::AnswerContent;

/// What an interactor writes for a checker, in its feedback directory.
pub(super) const INTERACTOR_OUTPUT: &str = "interactor.out";

/// How one validator is called.
pub(super) struct Calling {
    convention: CallingConvention,
    /// The arguments, with placeholders.
    arguments: Vec<String>,
    /// The full scores by the name of the testcase, if the arguments mention them.
    full_scores: HashMap<String, f64>,
    /// Files that the validator opens by relative paths.
    pub(super) data: Vec<PlacedFile>,
}

impl Calling {
    pub(super) fn new(
        package: &ProblemPackage,
        source: &ProgramSource,
        data: Vec<PlacedFile>,
    ) -> Self {
        let convention = source.convention;
        let default = || {
            convention
                .arguments()
                .split_whitespace()
                .map(str::to_owned)
                .collect()
        };
        let arguments: Vec<String> = source.settings.arguments.clone().unwrap_or_else(default);
        let mut full_scores = HashMap::new();
        if convention.has_score_file() || arguments.iter().any(|it| it.contains("{score}")) {
            let testcases = package.testcases.iter().enumerate();
            full_scores.extend(testcases.filter_map(|(index, testcase)| {
                Some((
                    testcase.name.clone(),
                    largest_testcase_score(package, index)?,
                ))
            }));
        }
        Self {
            convention,
            arguments,
            full_scores,
            data,
        }
    }

    /// Adds the submitted source to the data files, if the convention provides it.
    pub(super) fn show_source(&mut self, files: &[SourceFile]) {
        let name = match self.convention.protocol() {
            Protocol::Syzoj => "code",
            Protocol::HydroTestlib if self.convention.is_checker() => "user_code",
            _ => return,
        };
        let source = files.first().map(|it| it.content.clone());
        self.data
            .push(placed(name, Content::Bytes(source.unwrap_or_default())));
    }

    pub(super) fn full_score(&self, testcase: &Testcase) -> Option<f64> {
        // With a full score of 0, a right output could not be told from a wrong one.
        self.full_scores
            .get(&testcase.name)
            .copied()
            .filter(|it| *it > 0.0)
    }

    /// The names of the input, the output and the answer.
    fn names(&self) -> [&'static str; 3] {
        match self.convention.protocol() {
            Protocol::Syzoj => ["input", "user_out", "answer"],
            _ => ["testcase.in", "testcase.out", "testcase.ans"],
        }
    }

    pub(super) fn arguments(&self, testcase: &Testcase) -> Vec<String> {
        let [input, mut output, answer] = self.names().map(|name| format!("{BOX_DIR}/{name}"));
        let feedback = format!("{WORK_DIR}/{FEEDBACK}");
        if !self.convention.is_checker() {
            output = format!("{feedback}/{INTERACTOR_OUTPUT}");
        }
        let score = self
            .full_score(testcase)
            .unwrap_or(DEFAULT_FULL_SCORE)
            .to_string();
        let filled = self.arguments.iter().map(|argument| {
            argument
                .replace("{input}", &input)
                .replace("{output}", &output)
                .replace("{answer}", &answer)
                .replace("{feedback}", &feedback)
                .replace("{score}", &score)
        });
        filled
            .chain(testcase.validator_flags.iter().cloned())
            .collect()
    }

    pub(super) fn output_file(&self, output: Content) -> PlacedFile {
        placed(self.names()[1], output)
    }

    pub(super) fn testcase_files(&self, turn: &Turn<'_>) -> Vec<PlacedFile> {
        let [input, _, answer] = self.names();
        let input = placed(input, Content::Shown(Arc::clone(&turn.input)));
        if turn.number > 1 {
            // The answer was placed in the first pass.
            return vec![input];
        }
        let content = match &turn.files.answer {
            AnswerContent::Bytes(bytes) => Content::Bytes(bytes.clone()),
            AnswerContent::File(file, _) => Content::Shown(Arc::clone(file)),
        };
        vec![input, placed(answer, content)]
    }
}

/// Returns a file for a sandbox that is not executable.
pub(super) fn placed(path: &str, content: Content) -> PlacedFile {
    PlacedFile {
        path: path.to_owned(),
        content,
        executable: false,
    }
}
