//! Refuses a package whose statements or settings would lose letters when they are decoded.
//!
//! Loading replaces such letters instead, so that a stored version goes on judging.

use std::collections::HashSet;
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};

use super::error::PackageError;
use super::package::ProblemPackage;
use super::statements::before_comment;
use crate::text::{self, InvalidEncoding};

/// The size of the largest source that is checked. No larger one is ever shown.
const MAX_SOURCE_BYTES: u64 = 1 << 20;

/// Checks that the settings, the statements and the files that those include are UTF-8, or UTF-16
/// with a byte-order mark. Blocks.
///
/// # Errors
/// [`PackageError`] naming the file, the line and the way to save it.
pub fn check_statement_texts(package: &ProblemPackage) -> Result<(), PackageError> {
    if let Some((path, line)) = &package.undecodable {
        let error = InvalidEncoding { line: *line };
        return Err(refusal(package, path, error.to_string()));
    }
    let mut checked = HashSet::new();
    for statement in &package.statements {
        if !has_extension(&statement.path, "pdf") {
            check_with_included_files(package, &statement.path, &mut checked)?;
        }
    }
    Ok(())
}

fn check_with_included_files(
    package: &ProblemPackage,
    statement: &Path,
    checked: &mut HashSet<PathBuf>,
) -> Result<(), PackageError> {
    let directory = statement.parent().unwrap_or(statement);
    let mut pending = vec![statement.to_owned()];
    while let Some(path) = pending.pop() {
        if !checked.insert(path.clone()) {
            continue;
        }
        let source = read(package, &path)?;
        if has_extension(statement, "tex") {
            let names = included_names(&source);
            pending.extend(names.filter_map(|name| find(directory, name)));
        }
    }
    Ok(())
}

/// Returns the text of a source, or an empty one if it is too large to be shown.
fn read(package: &ProblemPackage, path: &Path) -> Result<String, PackageError> {
    let unreadable = |source| PackageError::Read {
        step: "read",
        path: display_path(package, path),
        source,
    };
    if fs::metadata(path).map_err(unreadable)?.len() > MAX_SOURCE_BYTES {
        return Ok(String::new());
    }
    let bytes = fs::read(path).map_err(unreadable)?;
    let source = text::decode(&bytes).map_err(|error| refusal(package, path, error.to_string()))?;
    text::check_no_nul(&source).map_err(|rule| refusal(package, path, rule))?;
    Ok(source)
}

/// Returns the arguments of `\input` and `\include` outside of comments.
fn included_names(tex: &str) -> impl Iterator<Item = &str> {
    let lines = tex.lines().map(before_comment);
    let commands = lines.flat_map(|line| line.split('\\').skip(1));
    commands.filter_map(|command| {
        let (name, rest) = command.split_once('{')?;
        let (argument, _) = rest.split_once('}')?;
        matches!(name.trim_end(), "input" | "include").then_some(argument.trim())
    })
}

/// Finds an included file in the statement's directory. Its name may start further up, as in
/// `PROBLEM/problem_statement/FILE`.
fn find(directory: &Path, name: &str) -> Option<PathBuf> {
    let own = format!("{}/", directory.file_name()?.to_str()?);
    let name = name.rsplit_once(&own).map_or(name, |(_, below)| below);
    if name.starts_with('/') || name.contains("..") {
        return None;
    }
    let candidates = [format!("{name}.tex"), name.to_owned()];
    candidates
        .iter()
        .filter_map(|name| directory.join(name).canonicalize().ok())
        .find(|path| path.starts_with(directory) && path.is_file())
}

fn has_extension(path: &Path, extension: &str) -> bool {
    path.extension() == Some(OsStr::new(extension))
}

fn refusal(package: &ProblemPackage, path: &Path, rule: String) -> PackageError {
    PackageError::Rule {
        path: display_path(package, path),
        rule,
    }
}

/// Of a file that is linked from outside the package, only the name is shown.
fn display_path(package: &ProblemPackage, path: &Path) -> PathBuf {
    let relative = match path.strip_prefix(&package.root) {
        Ok(relative) => relative,
        Err(_) if path.is_relative() => path,
        Err(_) => Path::new(path.file_name().unwrap_or_default()),
    };
    Path::new(&package.id.to_string()).join(relative)
}

#[cfg(test)]
mod tests {
    use super::*;

    const IN_CODE_PAGE: &[u8] = b"name: A\r\n# \xc2\xfb\xe4\xf0\xfb\r\n";

    /// Writes the package `sum` with these files.
    fn written(files: &[(&str, &[u8])]) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().join("sum");
        let base: [(&str, &[u8]); 3] = [
            ("problem.yaml", b"name: A\n"),
            ("data/secret/1.in", b"1\n"),
            ("data/secret/1.ans", b"1\n"),
        ];
        for (name, content) in base.iter().chain(files) {
            let path = root.join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        }
        dir
    }

    /// Loads a package with these files, and expects the gate to name a file and a line, or none.
    #[track_caller]
    fn check(files: &[(&str, &[u8])], expected: Option<(&str, usize)>) {
        let dir = written(files);
        let package = crate::packages::load(&dir.path().join("sum")).unwrap();
        let found = check_statement_texts(&package).err();
        let expected = expected.map(|(name, line)| {
            format!("sum/{name}: is not UTF-8 in line {line}: save it as UTF-8")
        });
        assert_eq!(found.map(|error| error.to_string()), expected);
    }

    #[test]
    fn statement_or_settings_in_a_code_page_load_but_are_refused() {
        for name in [
            "problem.yaml",
            "data/secret/1.hint",
            "problem_statement/problem.ru.tex",
            "statement/problem.ru.md",
        ] {
            check(&[(name, IN_CODE_PAGE)], Some((name, 2)));
        }
    }

    #[test]
    fn utf16_needs_its_byte_order_mark() {
        let name = "statement/problem.en.md";
        check(&[(name, b"\xff\xfe\xe4\0\n\0")], None);
        let unmarked: &[u8] = b"a\0:\0 \x001\0\n\0";
        for name in [name, "problem.yaml"] {
            let dir = written(&[(name, unmarked)]);
            let loaded = crate::packages::load(&dir.path().join("sum"));
            let refused = loaded.and_then(|package| check_statement_texts(&package));
            let message = refused.unwrap_err().to_string();
            let expected = "has NUL bytes in line 1: save it as UTF-8";
            assert!(
                message.contains(name) && message.contains(expected),
                "{message}"
            );
        }
    }

    #[test]
    fn only_files_that_a_statement_includes_are_checked() {
        let main = "problem_statement/problem.tex";
        let part = "problem_statement/part.tex";
        for (source, is_included) in [
            (r"a \input{part}", true),
            (r"\include {sum/problem_statement/part.tex}", true),
            (r"% \input{part}", false),
            (r"\input{problem} \input{absent} \textbf{part}", false),
        ] {
            let files = [(main, source.as_bytes()), (part, IN_CODE_PAGE)];
            check(&files, is_included.then_some((part, 2)));
        }
    }

    #[test]
    fn sources_and_pdfs_may_have_any_bytes() {
        for name in ["submissions/accepted/A.java", "statement/problem.en.pdf"] {
            check(&[(name, IN_CODE_PAGE)], None);
        }
    }
}
