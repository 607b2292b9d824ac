//! The lists of languages that people and scripts read agree with the definitions.

use std::fs;
use std::process::Command;
use std::sync::Arc;

use sandboxes::languages::{Catalogue, Language};

use super::tree::root;

/// Generates the tables of the reference.
pub(super) fn sections() -> String {
    let catalogue = Catalogue::load().expect("the definitions are read by every build");
    let of_kind = |runs_tests: bool| {
        table(
            catalogue
                .submission_languages()
                .filter(|it| it.runs_tests() == runs_tests),
        )
    };
    let languages = of_kind(false);
    let frameworks = of_kind(true);
    format!("\n## Programming languages\n\n{languages}\n## Test frameworks\n\n{frameworks}")
}

fn table<'a>(languages: impl Iterator<Item = &'a Arc<Language>>) -> String {
    let mut table = "| Id | Name | Files | Debian packages |\n|---|---|---|---|\n".to_owned();
    for language in languages {
        let dotted = |extension: &String| format!("`.{extension}`");
        let own = language.extensions.iter().map(dotted);
        let shared = language.shared_extensions.iter();
        let shared = shared.map(|extension| format!("`.{extension}` by content"));
        let files: Vec<String> = own.chain(shared).collect();
        let files = match (language.detect, files.join(", ")) {
            (true, files) => files,
            (false, files) => format!("{files} when asked for"),
        };
        let id = &language.id;
        let name = &language.name;
        let debian = debian(language);
        table += &format!("| `{id}` | {name} | {files} | {debian} |\n");
    }
    table
}

fn debian(language: &Language) -> String {
    let elsewhere = language.packages.elsewhere.as_ref();
    let is_optional = elsewhere.is_some_and(|it| it.starts_with("optional"));
    match language.packages.debian.first() {
        Some(_) => format!("`{}`", language.packages.debian.join("`, `")),
        None if is_optional => "optional".to_owned(),
        None => "not packaged".to_owned(),
    }
}

/// `deploy/languages` reads the definitions line by line.
#[test]
fn definition_fields_that_scripts_read_are_on_one_line() {
    let texts = fs::read_dir(root().join("sandboxes/languages")).unwrap();
    let paths = texts.map(|entry| entry.unwrap().path());
    for path in paths.filter(|it| it.is_file()) {
        let text = fs::read_to_string(&path).unwrap();
        let stem = path.file_stem().unwrap().to_str().unwrap();
        assert!(
            text.starts_with('#'),
            "{path:?}: begins with a comment that says what it is"
        );
        assert!(
            text.contains(&format!("\nid = \"{stem}\"\n")),
            "{path:?}: the file is named after the id"
        );
        let read = |line: &&str| line.starts_with("packages.") || line.starts_with("programs.");
        for line in text.lines().filter(read) {
            assert!(line.ends_with([']', '"']), "{path:?}: on one line: {line}");
        }
        for table in ["[packages]", "[programs]"] {
            assert!(
                !text.contains(table),
                "{path:?}: dotted keys instead of {table}"
            );
        }
    }
}

#[test]
fn install_script_fails_for_an_unknown_name_among_known_ones() {
    let list = |names: [&str; 3]| {
        let mut script = Command::new(root().join("deploy/languages"));
        script.arg("--list").args(names).output().unwrap()
    };
    assert!(list(["c", "python3", "java"]).status.success());
    let mistyped = list(["c", "python", "java"]);
    assert!(!mistyped.status.success(), "{mistyped:?}");
    assert!(String::from_utf8_lossy(&mistyped.stderr).contains("unknown language python"));
}

#[test]
fn the_page_of_limits_names_each_language_without_a_test_program() {
    let limits = fs::read_to_string(root().join("docs/start/limits.md")).unwrap();
    let row = limits
        .lines()
        .find(|line| line.starts_with("| Languages |"));
    let row = row.expect("the page says which languages were tested");
    let catalogue = Catalogue::load().expect("the definitions are read by every build");
    for language in catalogue.submission_languages() {
        let id = &language.id;
        let has_program = root().join(format!("testdata/languages/{id}")).is_dir();
        let is_named = row.contains(&format!("`{id}`"));
        assert!(language.runs_tests() || has_program || is_named, "{id}");
    }
}
