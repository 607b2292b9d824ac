//! Matches the files of an output-only submission (2025-09 `submit-answer`) to testcases. No
//! program is run.
//!
//! The format does not specify the file names. A name may have the extension `.ans`, `.out`, `.txt`
//! or none. Its stem can be the testcase's name (`secret-group1-03.ans`, with `-`, `_` or `.`
//! instead of `/`), that name without `secret` or `sample`, or its last component (`03.out`) if
//! that is unique. A single file with any name answers the only testcase, or the only secret one. A
//! testcase without an answer is judged wrong.

use judging::answers;
use judging::packages::{MAX_SUBMISSION_BYTES, ProblemPackage};
use judging::submissions::SourceFile;
use sandboxes::outcome::CapturedOutput;

/// The language id of output-only submissions.
pub const OUTPUT_ONLY_LANGUAGE: &str = "text";

/// Extensions an answer may have.
const EXTENSIONS: [&str; 3] = [".ans", ".out", ".txt"];

/// The answers of a submission: for each testcase the file that answers it.
pub(super) struct Answers {
    files: Vec<SourceFile>,
    of_testcase: Vec<Option<usize>>,
}

impl Answers {
    /// Matches `files` to the testcases of `package`.
    pub(super) fn new(package: &ProblemPackage, files: &[SourceFile]) -> Self {
        // If there are more answers than a submission may have files, they arrive packed into one.
        let unpacked = match files {
            [file] if answers::has_zip_signature(&file.content) => {
                answers::unpack(package, &file.content, MAX_SUBMISSION_BYTES).ok()
            }
            _ => None,
        };
        let files = unpacked.as_deref().unwrap_or(files);
        let names: Vec<&str> = package
            .testcases
            .iter()
            .map(|testcase| testcase.name.as_str())
            .collect();
        let own: Vec<&str> = files.iter().map(|file| file.name.as_str()).collect();
        Self {
            of_testcase: assigned(&names, &own),
            files: files.to_vec(),
        }
    }

    /// The answer to a testcase, as if a program had printed it.
    pub(super) fn get(&self, testcase: usize) -> Option<CapturedOutput> {
        let index = self.of_testcase.get(testcase).copied().flatten()?;
        Some(CapturedOutput::of_bytes(self.files[index].content.to_vec()))
    }
}

/// For each testcase the file that answers it.
fn assigned(testcases: &[&str], files: &[&str]) -> Vec<Option<usize>> {
    let find = |wanted: &str| files.iter().position(|file| stem(file) == plain(wanted));
    let last = |name: &str| name.rsplit('/').next().unwrap_or_default().to_owned();
    let is_unique = |name: &str| {
        let same = testcases.iter().filter(|other| last(other) == last(name));
        same.count() == 1
    };
    let mut answers: Vec<Option<usize>> = testcases
        .iter()
        .map(|name| {
            let below = name.split_once('/').map_or(*name, |(_, below)| below);
            find(name)
                .or_else(|| find(below).filter(|_| is_unique(name) || below.contains('/')))
                .or_else(|| find(&last(name)).filter(|_| is_unique(name)))
        })
        .collect();
    if let [_] = files
        && answers.iter().all(Option::is_none)
    {
        let secret = |name: &&str| name.starts_with("secret/");
        let only = match testcases {
            [_] => Some(0),
            _ if testcases.iter().filter(|name| secret(name)).count() == 1 => {
                testcases.iter().position(secret)
            }
            _ => None,
        };
        if let Some(only) = only {
            answers[only] = Some(0);
        }
    }
    answers
}

/// Returns a file's name without its extension, normalised by [`plain`].
fn stem(file: &str) -> String {
    let stem = EXTENSIONS
        .iter()
        .find_map(|extension| file.strip_suffix(extension));
    plain(stem.unwrap_or(file))
}

/// Normalises all accepted separators to `-`.
fn plain(name: &str) -> String {
    name.replace(['/', '_', '.'], "-")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(testcases: &[&str], files: &[&str], expected: &[Option<usize>]) {
        assert_eq!(
            assigned(testcases, files),
            expected,
            "{testcases:?} {files:?}"
        );
    }

    #[test]
    fn answer_files_are_matched_to_testcases_by_name() {
        let testcases = ["sample/1", "secret/a/1", "secret/a/2", "secret/b/3"];
        check(
            &testcases,
            &["secret-a-1.ans", "a_2.out", "3.txt", "sample.1.ans"],
            &[Some(3), Some(0), Some(1), Some(2)],
        );
        // Two testcases end in 1, so that name is ambiguous.
        check(&testcases, &["1.ans", "3"], &[None, None, None, Some(1)]);
        check(&testcases, &["other.ans"], &[None; 4]);
    }

    #[test]
    fn a_lone_file_answers_the_only_testcase() {
        check(&["secret/1"], &["mine.py"], &[Some(0)]);
        check(&["sample/1", "secret/1"], &["mine.txt"], &[None, Some(0)]);
        check(&["secret/1", "secret/2"], &["mine.txt"], &[None, None]);
        check(&["secret/1"], &["a", "b"], &[None]);
    }
}
