//! Generates six pages of `docs/reference/` from the code. A test fails if its page is out of date,
//! and rewrites it if `WRITE_MANUAL` is set. Only the text before a page's first section is written
//! by hand.

mod errors;
mod settings;

use std::fs;
use std::process::Command;

use super::tree::root;
use super::{languages, metrics};

fn check(page: &str, sections: &str) {
    let path = root().join(format!("docs/reference/{page}.md"));
    let current = fs::read_to_string(&path).expect(page);
    let introduction = current.split("\n## ").next().unwrap_or_default();
    let fresh = format!("{introduction}{sections}");
    if std::env::var_os("WRITE_MANUAL").is_some() {
        return fs::write(&path, fresh).expect(page);
    }
    assert!(
        current == fresh,
        "{page}.md is out of date; run `WRITE_MANUAL=1 cargo test --test tidy reference::`"
    );
}

#[test]
fn settings_are_current() {
    check("configuration", &settings::sections());
}

#[test]
fn commands_are_current() {
    let dir = tempfile::tempdir().unwrap();
    let mut gavel = Command::new(env!("CARGO_BIN_EXE_gavel"));
    assert!(
        gavel
            .arg("manual")
            .arg(dir.path())
            .status()
            .unwrap()
            .success()
    );
    let sections = fs::read_to_string(dir.path().join("doc/gavel/commands.md")).unwrap();
    check("commands", &sections);
}

#[test]
fn routes_are_current() {
    let document = gavel_api::openapi::full_document();
    let mut rows = Vec::new();
    for (path, item) in document["paths"].as_object().unwrap() {
        for (method, operation) in item.as_object().unwrap() {
            let route = format!("{} {path}", method.to_uppercase());
            let parameters = operation["parameters"].as_array().into_iter().flatten();
            let query = parameters.filter(|it| it["in"] == "query");
            let names = query.map(|it| format!("`{}`", it["name"].as_str().unwrap()));
            let query = Vec::from_iter(names).join(", ");
            let texts = ["summary", "description"].map(|it| operation[it].as_str());
            let words = texts.into_iter().flatten().flat_map(str::split_whitespace);
            let purpose = Vec::from_iter(words).join(" ").replace('|', "\\|");
            assert!(!purpose.is_empty(), "{route} needs a doc comment");
            rows.push((
                &operation["tags"][0],
                format!("| `{route}` | {purpose} | {query} |\n"),
            ));
        }
    }
    let mut sections = String::new();
    for tag in document["tags"].as_array().unwrap() {
        let [name, about] = ["name", "description"].map(|it| tag[it].as_str().unwrap());
        sections += &format!(
            "\n## {}{}\n\n{about}\n\n",
            name[..1].to_uppercase(),
            &name[1..]
        );
        sections += "| Route | Purpose | Query parameters |\n|---|---|---|\n";
        sections.extend(
            rows.extract_if(.., |it| it.0.as_str() == Some(name))
                .map(|it| it.1),
        );
    }
    assert!(rows.is_empty(), "these have an undeclared tag: {rows:?}");
    check("routes", &sections);
}

#[test]
fn error_codes_are_current() {
    check("errors", &errors::sections());
}

#[test]
fn metrics_are_current() {
    check("metrics", &metrics::sections());
}

#[test]
fn languages_are_current() {
    check("languages", &languages::sections());
}
