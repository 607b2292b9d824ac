//! Finds the statement files, and extracts the problem name from a statement if no other file sets
//! it.

use std::collections::BTreeSet;
use std::io::Read;
use std::path::Path;

use super::error::PackageError;
use super::lint_rules::LintRule;
use super::package::Statement;
use super::tree::{Entry, PackageTree};

/// Bytes of a statement that are searched for a name.
const SEARCHED: u64 = 64 << 10;

/// Finds `problem_statement/problem[.<language>].{tex,pdf}` (legacy),
/// `statement/problem.<language>.{tex,md,pdf}` (2025-09) and DOMjudge's top-level `problem.pdf`.
/// As in Google's archive, the text may be HTML, and the PDF a top-level `statement.pdf`.
pub(super) fn read(tree: &PackageTree) -> Result<Vec<Statement>, PackageError> {
    let mut statements = Vec::new();
    for directory in ["problem_statement", "statement"] {
        let Some(dir) = tree.find_dir(&tree.root_dir(), directory)? else {
            continue;
        };
        for entry in tree.list(&dir)? {
            let Entry::File(name, file) = entry else {
                continue;
            };
            let parts: Vec<&str> = name.split('.').collect();
            let language = match parts[..] {
                ["problem", "tex" | "md" | "html" | "pdf"] => "en",
                ["problem", language, "tex" | "md" | "html" | "pdf"] => language,
                _ => continue,
            };
            statements.push(Statement {
                language: language.to_owned(),
                path: file.real,
            });
        }
    }
    if let Some(file) = tree.find_file(&tree.root_dir(), "problem.pdf")? {
        statements.push(Statement {
            language: "en".to_owned(),
            path: file.real,
        });
    }
    // HTML beside a source is generated from it, and may be outdated.
    let with_source = statements
        .iter()
        .filter(|one| has_format(one, "tex") || has_format(one, "md"));
    let with_source = BTreeSet::from_iter(with_source.map(|one| one.language.clone()));
    statements.retain(|one| !has_format(one, "html") || !with_source.contains(&one.language));
    if lacks_english_pdf(&statements)
        && let Ok(Some(file)) = tree.find_file(&tree.root_dir(), "statement.pdf")
    {
        statements.push(Statement {
            language: "en".to_owned(),
            path: file.real,
        });
    }
    if statements.is_empty() {
        tree.warn(
            Path::new("problem_statement"),
            LintRule::MissingStatement,
            "contains no statement",
        );
    }
    Ok(statements)
}

fn has_format(statement: &Statement, extension: &str) -> bool {
    statement
        .path
        .extension()
        .is_some_and(|own| own == extension)
}

/// If all texts are in other languages, a PDF without a language is hardly English.
fn lacks_english_pdf(statements: &[Statement]) -> bool {
    let english = Vec::from_iter(statements.iter().filter(|one| one.language == "en"));
    let has_pdf = english.iter().any(|one| has_format(one, "pdf"));
    statements.is_empty() || !english.is_empty() && !has_pdf
}

/// Returns the name in a LaTeX statement: `plainproblemname` if present, and otherwise
/// `\problemname{...}`. The English statement is preferred.
pub(super) fn title(statements: &[Statement]) -> Option<String> {
    let english = statements
        .iter()
        .filter(|statement| statement.language == "en");
    let others = statements
        .iter()
        .filter(|statement| statement.language != "en");
    english.chain(others).find_map(|statement| {
        let opened = std::fs::File::open(&statement.path).ok()?;
        if statement.path.extension()? != "tex" {
            return None;
        }
        let mut text = Vec::new();
        opened.take(SEARCHED).read_to_end(&mut text).ok()?;
        title_in(&crate::text::decode_lossy(&text).0)
    })
}

fn title_in(text: &str) -> Option<String> {
    let plain = text.lines().find_map(|line| {
        line.trim()
            .strip_prefix("%%")?
            .trim()
            .strip_prefix("plainproblemname:")
    });
    let code = Vec::from_iter(text.lines().map(before_comment)).join("\n");
    let name = match plain {
        Some(name) => name,
        None => {
            let (_, rest) = code.split_once("\\problemname{")?;
            let mut depth = 1;
            let end = rest.find(|letter| {
                depth += match letter {
                    '{' => 1,
                    '}' => -1,
                    _ => 0,
                };
                depth == 0
            })?;
            &rest[..end]
        }
    };
    let name = name.split_whitespace().collect::<Vec<_>>().join(" ");
    (!name.is_empty()).then_some(name)
}

/// Returns a line of TeX without its comment, which is secret.
pub(super) fn before_comment(line: &str) -> &str {
    let mut is_escaped = false;
    let comment = line.find(|letter| {
        let starts = letter == '%' && !is_escaped;
        is_escaped = letter == '\\' && !is_escaped;
        starts
    });
    &line[..comment.unwrap_or(line.len())]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn problem_title_is_extracted_from_a_latex_statement() {
        for (text, expected) in [
            ("\\problemname{Hello World!}\nText", Some("Hello World!")),
            ("\\problemname{A {\\bf B}\n C}", Some("A {\\bf B} C")),
            (
                "%% plainproblemname: x^2\n\\problemname{$x^2$}",
                Some("x^2"),
            ),
            (
                "% \\problemname{Greedy}\n\\problemname{5\\% % greedy\noff}",
                Some("5\\% off"),
            ),
            ("\\problemname{open", None),
            ("\\problemname{}", None),
            ("no name", None),
        ] {
            assert_eq!(title_in(text).as_deref(), expected, "{text}");
        }
    }
}
