//! Finds statements and examples.
//!
//! **Invariant**: a statement's directory may also hold the editorial, so only files with the name
//! of a statement, and the files that these refer to, are published.

use std::collections::{HashMap, HashSet};

use judging::sorting::natural_key;

use super::{Result, split_extension};
use crate::model::{Content, NamedFile, Problem, Sample, Statement};
use crate::source::ProblemDir;

/// Language codes, each with the name that its statement may have instead.
const LANGUAGES: &str = "ar:arabic bg:bulgarian cs:czech da:danish de:german el:greek en:english \
    es:spanish et:estonian fa:persian fi:finnish fr:french he:hebrew hr:croatian hu:hungarian \
    id:indonesian it:italian it:italiano ja:japanese ko:korean lt:lithuanian lv:latvian nl:dutch \
    no:norwegian pl:polish pt:portuguese ro:romanian ru:russian sk:slovak sl:slovenian sr:serbian \
    sv:swedish th:thai tr:turkish uk:ukrainian vi:vietnamese zh:chinese";

/// Adds the statements in `dir`. Those named after `task`, or generically, are in `primary`.
pub(crate) fn statements(
    source: &ProblemDir,
    dir: &str,
    task: &str,
    primary: &str,
    problem: &mut Problem,
) -> Result<()> {
    let mut references = HashSet::new();
    for file in source.files(dir)? {
        let (stem, extension) = split_extension(&file.name);
        let is_primary = [task, "statement", "testo", "index", "problem"].contains(&stem);
        let Some(language) = language_of(stem).or(is_primary.then(|| primary.to_owned())) else {
            continue;
        };
        if extension == "typ" && !source.is_file(&format!("{dir}/{stem}.pdf")) {
            source.warn(
                file.content.path(),
                "is left out; compile a Typst statement to PDF",
            );
        }
        let Some(extension) = ["md", "tex", "pdf"].into_iter().find(|it| *it == extension) else {
            continue;
        };
        let mut known = problem.statements.iter();
        if known.any(|it| it.language == language && it.extension == extension) {
            continue;
        }
        let mut content = file.content;
        if extension != "pdf" {
            let text = without_editorial(&source.text_of(&content)?);
            references.extend(references_in(&text, extension).map(str::to_owned));
            content = Content::from_bytes(text);
        }
        problem.statements.push(Statement {
            language,
            extension,
            content,
        });
    }
    let files = source.files_below(dir)?.into_iter().filter(|file| {
        let (stem, extension) = split_extension(&file.name);
        let is_implied = ["tex", "pdf", "png", "jpg", "jpeg", "svg"].contains(&extension);
        references.contains(&file.name) || (is_implied && references.contains(stem))
    });
    problem.statement_files.extend(files);
    Ok(())
}

/// Returns the language code for a name such as `english`, `en` or `zh_TW`.
pub(crate) fn language_of(stem: &str) -> Option<String> {
    if let [
        b'a'..=b'z',
        b'a'..=b'z',
        b'_' | b'-',
        b'A'..=b'Z',
        b'A'..=b'Z',
    ] = stem.as_bytes()
    {
        return Some(if stem.starts_with("en") {
            "en".to_owned()
        } else {
            stem.replace('_', "-")
        });
    }
    let mut known = LANGUAGES
        .split(' ')
        .filter_map(|entry| entry.split_once(':'));
    let (code, _) = known.find(|(code, name)| *code == stem || name.eq_ignore_ascii_case(stem))?;
    Some(code.to_owned())
}

/// Removes the `solution` environment, which the Italian template hides during a contest.
fn without_editorial(text: &str) -> String {
    let mut parts = text.split("\\begin{solution}");
    let start = parts.next();
    let rest = parts.filter_map(|part| Some(part.split_once("\\end{solution}")?.1));
    start.into_iter().chain(rest).collect()
}

/// Returns the texts that may be paths: arguments of TeX's commands for files, or link targets.
fn references_in<'a>(text: &'a str, extension: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    let found: Vec<&str> = if extension == "tex" {
        let lines = text.lines().filter_map(|line| line.split('%').next());
        let commands = [
            "\\include",
            "\\input{",
            "\\exmpfile",
            "inputlisting",
            "verbatiminput",
        ];
        let lines = lines.filter(|line| commands.iter().any(|command| line.contains(command)));
        lines.flat_map(|line| line.split(['{', '}'])).collect()
    } else {
        let words = text.split(['(', ')', '"', '\'', '<', '>', '=', ' ', '\n']);
        words.filter(|word| word.contains('.')).collect()
    };
    found
        .into_iter()
        .map(|path| path.trim().trim_start_matches("./"))
}

/// Pairs `NAME.in` with `NAME.out`, and `input0.txt` with `output0.txt` after any prefix.
pub(crate) fn samples(files: &[NamedFile]) -> Vec<Sample> {
    let by_name: HashMap<_, _> = files.iter().map(|it| (&it.name, &it.content)).collect();
    let mut files: Vec<_> = files.iter().collect();
    files.sort_by_cached_key(|file| natural_key(&file.name));
    let sample = |file: &NamedFile| {
        let answer = match split_extension(&file.name) {
            (stem, "in") => format!("{stem}.out"),
            (stem, "txt") => {
                let (prefix, number) = stem.rsplit_once("input")?;
                format!("{prefix}output{number}.txt")
            }
            _ => return None,
        };
        Some(Sample {
            input: file.content.clone(),
            answer: (*by_name.get(&answer)?).clone(),
        })
    };
    files.into_iter().filter_map(sample).collect()
}
