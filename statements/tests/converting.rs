//! Converts statements with the real converters. The HTML is saved under `statements/` in cargo's
//! temporary directory.
#![cfg(test)]

use std::fs;
use std::path::{Path, PathBuf};

use statements::{Rendered, Statements};

fn files(directory: &str) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(directory)
        .unwrap()
        .map(|it| it.unwrap().path())
}

/// Converts a statement in a package that also contains all of `tests/written` and secret test
/// data.
fn convert(extension: &str, source: impl AsRef<[u8]>) -> Rendered {
    let scratch = tempfile::tempdir().unwrap();
    let root = scratch.path().join("kites");
    let write = |name: &str, bytes: &[u8]| {
        fs::create_dir_all(root.join(name).parent().unwrap()).unwrap();
        fs::write(root.join(name), bytes).unwrap();
    };
    write("problem.yaml", b"problem_format_version: 2025-09\nname: Kites\nlimits: {time_limit: 1}\nconstants: {limit: 42}\n");
    for name in ["1.in", "1.ans", "1.svg"] {
        write(&format!("data/secret/{name}"), b"SECRET\n");
    }
    for path in files("tests/written") {
        write(
            &format!("statement/{}", path.file_name().unwrap().display()),
            &fs::read(&path).unwrap(),
        );
    }
    write(
        &format!("statement/problem.en.{extension}"),
        source.as_ref(),
    );
    of(&root).by_language["en"].clone()
}

fn of(root: &Path) -> Statements {
    Statements::of(&judging::packages::load(root).unwrap(), "/files").unwrap()
}

/// Returns the defects of a statement that should have been converted completely.
fn faults(name: &str, made: &Rendered, parts: &str) -> Option<String> {
    let (html, kept) = (
        made.html.clone().unwrap_or_default(),
        Path::new(env!("CARGO_TARGET_TMPDIR")).join("statements"),
    );
    fs::create_dir_all(&kept).unwrap();
    fs::write(kept.join(format!("{name}.html")), &html).unwrap();
    let absent = parts.split(" | ").filter(|it| !html.contains(it));
    let wrong = Vec::from_iter(
        absent
            .chain(
                ["\\", " style=", "has:"]
                    .into_iter()
                    .filter(|it| html.contains(it)),
            )
            .chain(made.missing.iter().map(String::as_str)),
    );
    (!wrong.is_empty()).then(|| format!("{name}: {wrong:?} in {html:?}\n"))
}

#[test]
fn every_construct_comes_out_whole() {
    let mut found = Vec::new();
    for path in files("tests/written") {
        let source = fs::read_to_string(&path).unwrap();
        if let Some((_, parts)) = source.lines().next().unwrap().split_once("has: ") {
            let (name, extension) = path
                .file_name()
                .unwrap()
                .to_str()
                .unwrap()
                .split_once('.')
                .unwrap();
            found.push(faults(
                name,
                &convert(extension, &source),
                parts.trim_end_matches(" -->"),
            ));
        }
    }
    assert_eq!(found.len(), 20);
    assert_eq!(String::from_iter(found.into_iter().flatten()), "");
}

#[test]
fn bundled_statements_come_out_whole() {
    let mut found = String::new();
    for root in files("../testdata/problems").filter(|it| it.is_dir()) {
        for (language, made) in of(&root).by_language {
            found.extend(faults(
                &format!("{}.{language}", root.file_name().unwrap().display()),
                &made,
                "<p>",
            ));
        }
    }
    assert_eq!(found, "");
}

#[test]
fn what_is_lost_is_named_and_nothing_leaks() {
    let deep = |times| format!("${}x$", "{".repeat(times));
    for (extension, source, named) in [
        (
            "tex",
            r"\begin{tikzpicture}\draw (0,0);\end{tikzpicture}",
            "tikzpicture",
        ),
        ("tex", r"\heading{Input}", r"\heading"),
        ("tex", r"$\nosuch$", "formula"),
        ("tex", r"\input{../data/secret/1.ans}", "directory"),
        ("tex", r"\input{problem.en}", "too long"),
        (
            "tex",
            r"\includegraphics{../data/secret/1.svg}",
            "directory",
        ),
        ("tex", "\\begin{itemize} % SECRET\n", "pandoc failed"),
        (
            "md",
            "![](https://example.org/a.png) <!-- SECRET -->",
            "directory",
        ),
        ("md", &deep(3000).replace('x', &"}".repeat(3000)), "formula"),
        ("md", &"a".repeat(300_000), "longer"),
    ] {
        let made = convert(extension, source);
        assert!(
            made.missing.concat().contains(named) && !format!("{made:?}").contains("SECRET"),
            "{named}: {made:?}"
        );
    }
    assert!(
        convert("md", deep(999).replace('x', &"}".repeat(999)))
            .html
            .is_some()
    );
}

#[test]
fn markup_stays_text() {
    let source = r#"<script>1</script>

[a](javascript:alert(1)) [b](/etc/passwd) $\text{<script>}$ $\operatorname{<script>}$ $\href{javascript:1}{x}$ ![" onload="1](kite.svg)"#;
    let html = convert("md", source).html.unwrap();
    assert!(
        ["<script", "href=", "onload=\""]
            .iter()
            .all(|it| !html.contains(it)),
        "{html}"
    );
}

#[test]
fn other_forms_and_encodings_are_read() {
    assert!(convert("pdf", "%PDF").pdf.unwrap().starts_with("/files/"));
    assert_eq!(convert("tex", r"\end{a}").text.unwrap(), r"\end{a}");
    for bytes in [&b"\xe4\r\n"[..], b"\xff\xfe\xe4\0", b"\xef\xbb\xbf\xc3\xa4"] {
        assert_eq!(convert("tex", bytes).html.unwrap().trim(), "<p>ä</p>");
    }
    let sample = &of(Path::new("../testdata/problems/coins")).samples[0];
    assert!(sample.interaction.is_some() && sample.input.is_none() && sample.output.is_none());
}
