//! Line endings of testcases, and statements with images or as a PDF.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::{create, edit, fields, grouped, inputs, source_name};
use crate::definitions::{Definition, Edit, RequestedSettings, parse, read_json};
use crate::packages::{self, ProblemPackage};

const PNG: &[u8] = b"\x89PNG\r\n\x1a\n";

fn warnings(body: &Value, old: Option<&ProblemPackage>, new: &ProblemPackage) -> Vec<String> {
    RequestedSettings::of(&parse(body.clone()).unwrap()).warnings(old, new, &source_name)
}

fn problem(mut body: Value) -> Value {
    body["testcases"] = json!([{"input": "1\n", "output": "1\n"}]);
    body
}

fn image(name: &str, content: &[u8]) -> Value {
    json!({"name": name, "contentBase64": STANDARD.encode(content)})
}

#[test]
fn typed_testcases_are_normalised_under_every_comparison() {
    let dir = tempfile::tempdir().unwrap();
    for comparison in ["tokens", "exact"] {
        let body = json!({"comparison": comparison, "testcases": [
            {"input": "", "output": "0\n"}, {"input": "\u{feff}3\r\n1 2 3", "output": "6"}]});
        let fixed = create(&dir.path().join(comparison), body).unwrap();
        assert_eq!(inputs(&fixed), ["", "3\n1 2 3\n"]);
        assert_eq!(std::fs::read(&fixed.testcases[1].answer).unwrap(), b"6\n");
    }
}

#[test]
fn the_gate_reports_a_typed_testcase_under_the_path_that_it_has_moved_to() {
    let dir = tempfile::tempdir().unwrap();
    let body = json!({"comparison": "exact", "testcases": [
        {"input": "1\n", "output": "1\n"}, {"input": "2\n", "output": "2\n"}]});
    let old = create(&dir.path().join("p"), body).unwrap();
    let change = parse(json!({"input": "3\r\n", "sample": true})).unwrap();
    let new = edit(&old, &Edit::ReplaceTestcase(2, change)).unwrap();
    let passed = packages::Gate::default().pass(new).unwrap();
    assert_eq!(
        json!(passed.origin.normalised),
        json!([{"path": "data/sample/0001.in", "changes": "CRLF or CR"}])
    );
}

#[test]
fn a_testcase_keeps_its_bytes_through_the_gate_and_a_move_if_it_asks_for_that() {
    let dir = tempfile::tempdir().unwrap();
    let body = json!({"fixLineEndings": false, "testcases": [
        {"input": "a\rb", "output": "1"}, {"input": "2\n", "output": "2\n"}]});
    let kept = create(&dir.path().join("p"), body).unwrap();
    assert_eq!(inputs(&kept), ["a\rb", "2\n"]);
    assert!(!kept.needs_normalising());

    let replace = |package, body| edit(package, &Edit::ReplaceTestcase(1, parse(body).unwrap()));
    let moved = replace(&kept, json!({"sample": true})).unwrap();
    assert_eq!(inputs(&moved), ["a\rb", "2\n"]);
    assert!(!moved.needs_normalising());

    let all = json!([{"input": "3", "output": "3"}, {"input": "a\rb", "output": "2"}]);
    let sent_back = edit(&kept, &fields(json!({"testcases": all}))).unwrap();
    assert_eq!(inputs(&sent_back), ["3\n", "a\rb"]);
    assert!(!sent_back.needs_normalising());

    let retyped = replace(&moved, json!({"input": "a\rb", "output": "1"})).unwrap();
    assert_eq!(inputs(&retyped), ["a\nb\n", "2\n"]);
    assert!(!retyped.root.join("gavel.yaml").exists());
}

#[test]
fn images_are_added_kept_and_removed() {
    let dir = tempfile::tempdir().unwrap();
    let body = problem(json!({"statement": "![](fence.png)",
        "statementImages": [image("fence.png", PNG), image("spare.svg", b"<svg/>")]}));
    let package = create(&dir.path().join("p"), body.clone()).unwrap();
    assert_eq!(
        warnings(&body, None, &package),
        ["statementImages: no statement refers to spare.svg"]
    );
    let names = |package| json!(Definition::of(package))["statementImages"].clone();
    let retyped = edit(&package, &fields(json!({"statement": "New"}))).unwrap();
    assert_eq!(names(&retyped), json!(["fence.png", "spare.svg"]));
    let listed = json!({"statementImages": [{"name": "fence.png"}, image("gate.PNG", PNG)]});
    let edited = edit(&package, &fields(listed)).unwrap();
    assert_eq!(names(&edited), json!(["fence.png", "gate.PNG"]));
    let kept = std::fs::read(edited.root.join("statement/fence.png")).unwrap();
    assert_eq!(kept, PNG);
}

#[test]
fn a_pdf_and_a_text_keep_each_other() {
    let dir = tempfile::tempdir().unwrap();
    let mut package = create(&dir.path().join("p"), problem(json!({"statement": "A"}))).unwrap();
    let pdf = STANDARD.encode("%PDF-1.4");
    for (body, text, has_pdf) in [
        (json!({"statementPdf": pdf}), Some("A"), true),
        (json!({"statement": "B"}), Some("B"), true),
        (json!({"statement": ""}), None, true),
        (
            json!({"statement": "C", "statementPdf": ""}),
            Some("C"),
            false,
        ),
    ] {
        package = edit(&package, &fields(body)).unwrap();
        let definition = json!(Definition::of(&package));
        assert_eq!(definition["statement"], json!(text));
        assert_eq!(definition["hasStatementPdf"], has_pdf);
    }
}

#[test]
fn a_statement_is_corrected_in_its_own_language() {
    let dir = tempfile::tempdir().unwrap();
    let body = problem(json!({"translations": {"de": "Tpyo", "sv": "Hej"}}));
    let mut package = create(&dir.path().join("p"), body).unwrap();
    for (body, expected) in [
        (
            json!({"statement": "Typo"}),
            json!(["de", "Typo", {"sv": "Hej"}]),
        ),
        (
            json!({"translations": {"sv": "Hallå"}}),
            json!(["de", "Typo", {"sv": "Hallå"}]),
        ),
        (
            json!({"translations": {"en": "Hi", "sv": ""}}),
            json!(["en", "Hi", {"de": "Typo"}]),
        ),
    ] {
        package = edit(&package, &fields(body)).unwrap();
        let definition = json!(Definition::of(&package));
        let found = ["statementLanguage", "statement", "translations"].map(|it| &definition[it]);
        assert_eq!(json!(found), expected);
    }
    for (body, expected) in [
        (
            json!({"translations": {"../de": "A"}}),
            "the code of a language",
        ),
        (
            json!({"statement": "A", "translations": {"en": "B"}}),
            "the language of statement",
        ),
    ] {
        let refused = edit(&package, &fields(body)).unwrap_err();
        assert!(refused.contains(expected), "{refused}");
    }
}

#[test]
fn replacing_a_latex_statement_keeps_its_title() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().join("p");
    create(&root, problem(json!({"statement": "A"}))).unwrap();
    std::fs::remove_file(root.join("statement/problem.en.md")).unwrap();
    std::fs::write(root.join("statement/problem.tex"), "\\problemname{Fence}").unwrap();
    let package = packages::load(&root).unwrap();
    let edited = edit(&package, &fields(json!({"statement": "B"}))).unwrap();
    assert_eq!(
        (edited.name.as_str(), edited.statements.len()),
        ("Fence", 1)
    );
}

#[test]
fn unusable_images_and_pdfs_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    let package = create(&dir.path().join("p"), problem(json!({}))).unwrap();
    let many = Vec::from_iter((0..65).map(|number| image(&format!("{number}.png"), PNG)));
    for (images, expected) in [
        (json!([image("../data/a.png", PNG)]), "[0].name: must"),
        (json!([image("a.html", PNG)]), "[0].name: must"),
        (json!([image("problem.de.pdf", b"%PDF")]), "[0].name: must"),
        (
            json!([image("a.png", PNG), image("a.png", PNG)]),
            "[1].name: an earlier",
        ),
        (json!([image("a.png", b"text")]), "is not a PNG"),
        (
            json!([{"name": "a.png", "contentBase64": "?"}]),
            "is not base64",
        ),
        (json!([{"name": "a.png"}]), "no image of this name"),
        (json!(many), "at most 64"),
    ] {
        let refused = edit(&package, &fields(json!({"statementImages": images}))).unwrap_err();
        assert!(refused.contains(expected), "{refused}");
    }
    let body = json!({"statementPdf": STANDARD.encode(PNG)});
    let refused = edit(&package, &fields(body)).unwrap_err();
    assert_eq!(refused, "statementPdf: is not a PDF");
}

#[test]
fn a_body_and_a_stored_statement_may_be_utf16() {
    let utf16 = |text: &str| {
        let marked = format!("\u{feff}{text}");
        Vec::from_iter(marked.encode_utf16().flat_map(u16::to_le_bytes))
    };
    let body = read_json(&utf16(r#"{"statement": "Да"}"#)).unwrap().value;
    assert_eq!(body["statement"], "Да");
    let dir = tempfile::tempdir().unwrap();
    let package = create(&dir.path().join("p"), problem(body)).unwrap();
    std::fs::write(&package.statements[0].path, utf16("Нет")).unwrap();
    assert_eq!(json!(Definition::of(&package))["statement"], "Нет");
}

#[test]
fn an_edit_of_settings_in_a_code_page_is_refused_with_the_line() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().join("sum");
    create(&root, grouped()).unwrap();
    let stored = std::fs::read(root.join("problem.yaml")).unwrap();
    std::fs::write(
        root.join("problem.yaml"),
        [b"# \xe4\n", &stored[..]].concat(),
    )
    .unwrap();
    let package = packages::load(&root).unwrap();
    let refused = edit(&package, &fields(json!({"timeLimitMs": 5})));
    assert_eq!(
        refused.unwrap_err(),
        "problem.yaml: is not UTF-8 in line 1: save it as UTF-8"
    );
}
