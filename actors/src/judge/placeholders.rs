//! Recognises the answer files of a checker that needs no answer. The package format requires the
//! files, so authors fill them with some word.

use std::collections::BTreeSet;
use std::fs;

use judging::packages::{ProblemPackage, Testcase};

/// Words that are no answer even if only one testcase has them.
const USUAL_WORDS: [&str; 9] = [
    "any",
    "anything",
    "dummy",
    "empty",
    "ignore",
    "ignored",
    "n/a",
    "placeholder",
    "unused",
];
/// Words that are the right output of many problems, also on several testcases in a row.
const REAL_ANSWERS: [&str; 6] = ["yes", "no", "true", "false", "possible", "impossible"];
const MAX_WORD_BYTES: u64 = 64;

/// Returns the word that every secret answer is, unless that may be a real answer. Blocks.
pub(super) fn find(package: &ProblemPackage) -> Option<String> {
    let all = package.testcases.iter();
    let runs = all.filter(|testcase| testcase.static_validation.is_none());
    let secret = Vec::from_iter(runs.filter(|testcase| !testcase.is_sample));
    let word = word_of(secret.first()?)?;
    if !secret.iter().all(|testcase| has(testcase, &word)) {
        return None;
    }
    let input_of = |testcase: &&Testcase| {
        let path = testcase.input.strip_prefix(&package.root).ok()?;
        package.known_files.hash_of(path)
    };
    let inputs = BTreeSet::from_iter(secret.iter().map(input_of).map(|hash| hash.map(|it| it.0)));
    let is_repeated = inputs.len() > 1 && !REAL_ANSWERS.contains(&word.as_str());
    (is_repeated || USUAL_WORDS.contains(&word.as_str())).then_some(word)
}

/// Returns whether the answer of a testcase is this word. Blocks.
pub(super) fn has(testcase: &Testcase, word: &str) -> bool {
    word_of(testcase).is_some_and(|answer| answer == word)
}

/// Returns the answer in lower case, if it is one word and no number. Blocks.
pub(super) fn word_of(testcase: &Testcase) -> Option<String> {
    if testcase.answer_bytes > MAX_WORD_BYTES {
        return None;
    }
    let answer = fs::read_to_string(&testcase.answer).ok()?;
    let word = answer.trim();
    let is_word = !word.is_empty() && !word.contains(char::is_whitespace);
    (is_word && word.parse::<f64>().is_err()).then(|| word.to_lowercase())
}
