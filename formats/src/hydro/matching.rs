//! Pairs inputs with answers by their names, for a problem that lists no cases.

use std::collections::BTreeSet;

/// A case that was found.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Pair {
    pub(super) input: String,
    pub(super) output: Option<String>,
    /// The subtask, if the name has one.
    pub(super) subtask: Option<u64>,
    pub(super) number: u64,
}

/// One way to understand the name of an input.
struct Reading {
    subtask: Option<u64>,
    number: u64,
    /// The possible names of the answer, the preferred one first.
    outputs: Vec<String>,
}

type Rule = fn(&str) -> Option<Reading>;

/// Returns the cases among `names`, in the order of the names.
pub(super) fn pairs(names: &BTreeSet<String>, needs_output: bool) -> Vec<Pair> {
    let rules: [Rule; 4] = [
        |name| number_at_end(name).filter(|_| name.chars().all(is_plain)),
        number_in_extension,
        two_numbers,
        number_at_start,
    ];
    let found = pairs_by(&rules, names, needs_output);
    if !found.is_empty() {
        return found;
    }
    // Older versions of Hydro allow any character before the number.
    pairs_by(&[number_at_end], names, needs_output)
}

fn pairs_by(rules: &[Rule], names: &BTreeSet<String>, needs_output: bool) -> Vec<Pair> {
    let pair = |input: &String| {
        rules.iter().find_map(|rule| {
            let Reading {
                subtask,
                number,
                outputs,
            } = rule(input)?;
            let output = match needs_output {
                true => Some(
                    outputs
                        .into_iter()
                        .find(|it| it != input && names.contains(it))?,
                ),
                false => None,
            };
            Some(Pair {
                input: input.clone(),
                output,
                subtask,
                number,
            })
        })
    };
    names.iter().filter_map(pair).collect()
}

/// Reads `a1.in`, `a2-1.in` and `input1.txt`.
fn number_at_end(name: &str) -> Option<Reading> {
    let extensions = [".in.txt", ".IN.TXT", ".in", ".IN", ".txt", ".TXT"];
    let stem = extensions.iter().find_map(|it| name.strip_suffix(it))?;
    let (before, number) = split_number(stem)?;
    let subtask = before.strip_suffix(['-', '_']).and_then(split_number);
    let extensions = "out OUT out.txt OUT.TXT ans ANS ans.txt ANS.TXT".split(' ');
    let mut outputs = Vec::from_iter(extensions.flat_map(|it| spellings(format!("{stem}.{it}"))));
    if stem.contains("input") {
        outputs.push(stem.replace("input", "output") + ".txt");
    }
    Some(Reading {
        subtask: subtask.map(|(_, id)| id),
        number,
        outputs,
    })
}

/// Reads `a.in1`.
fn number_in_extension(name: &str) -> Option<Reading> {
    let (before, number) = split_number(name).filter(|(before, _)| !has_digit(before))?;
    let (stem, extensions) = match before.rsplit_once('.')? {
        (stem, "in") => (stem, ["ou", "out"]),
        (stem, "IN") => (stem, ["OU", "OUT"]),
        _ => return None,
    };
    let digits = name.strip_prefix(before)?;
    let outputs = extensions.map(|it| spellings(format!("{stem}.{it}{digits}")));
    Some(Reading {
        subtask: None,
        number,
        outputs: outputs.concat(),
    })
}

/// Reads `any text 2-1.in`.
fn two_numbers(name: &str) -> Option<Reading> {
    let (stem, outputs) = split_input(name)?;
    let (before, number) = split_number(stem)?;
    let (text, subtask) = split_number(before.strip_suffix(['-', '_'])?)?;
    (!has_digit(text)).then_some(Reading {
        subtask: Some(subtask),
        number,
        outputs,
    })
}

/// Reads `1-any text.in`.
fn number_at_start(name: &str) -> Option<Reading> {
    let (stem, outputs) = split_input(name)?;
    let (before, number) = split_number(stem.split_once(['-', '_'])?.0)?;
    before.is_empty().then_some(Reading {
        subtask: None,
        number,
        outputs,
    })
}

/// Returns the stem of `STEM.in` and the names of its answer.
fn split_input(name: &str) -> Option<(&str, Vec<String>)> {
    let stem = name.strip_suffix(".in").or(name.strip_suffix(".IN"))?;
    let outputs = ["out", "ans", "OUT", "ANS"].map(|it| format!("{stem}.{it}"));
    Some((stem, outputs.into()))
}

/// Splits off the number at the end.
fn split_number(text: &str) -> Option<(&str, u64)> {
    let before = text.trim_end_matches(|it: char| it.is_ascii_digit());
    let digits = text.strip_prefix(before).filter(|it| !it.is_empty())?;
    Some((before, digits.parse().unwrap_or(u64::MAX)))
}

fn is_plain(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || "_.-".contains(letter)
}

fn has_digit(text: &str) -> bool {
    text.contains(|it: char| it.is_ascii_digit())
}

fn spellings(name: String) -> [String; 2] {
    let renamed = name.replace("input", "output").replace("INPUT", "OUTPUT");
    [name, renamed]
}
