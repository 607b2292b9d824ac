//! Tests files that are ignored because of their names, and links that leave a package.

use std::collections::BTreeSet;

use super::*;

fn names(package: &ProblemPackage) -> Vec<&str> {
    let testcases = package.testcases.iter();
    testcases.map(|testcase| testcase.name.as_str()).collect()
}

/// 2025-09, "General requirements".
#[test]
fn files_with_forbidden_names_are_ignored() {
    let odd = ["a b", "läufer", "50%", "(2)", "a+b", "1~"];
    let mut draft = Draft::minimal()
        .file("data/secret/_.in", "x")
        .file("data/secret/_.ans", "x")
        .file("data/secret/hard ones/3.in", "x")
        .file("submissions/accepted/my solution.py", "x");
    for name in odd {
        draft = draft
            .file(&format!("data/secret/{name}.in"), "x")
            .file(&format!("data/secret/{name}.ans"), "x");
    }
    let package = draft.load().unwrap();
    assert_eq!(names(&package), ["secret/1", "secret/_"]);
    assert_eq!(package.submissions.len(), 1);
    let reported: BTreeSet<&Path> = package
        .warnings
        .iter()
        .filter(|warning| warning.message.contains("ignored because of its name"))
        .map(|warning| warning.path.as_path())
        .collect();
    assert_eq!(reported.len(), 2 * odd.len() + 2, "{:#?}", package.warnings);
    assert!(reported.contains(Path::new("hello/data/secret/a b.in")));
    assert_eq!(package.misnamed.len(), reported.len());

    for path in &package.misnamed {
        let path = draft.root().join(path);
        if path.is_dir() {
            fs::remove_dir_all(path).unwrap();
        } else {
            fs::remove_file(path).unwrap();
        }
    }
    assert_eq!(draft.load().unwrap().hash, package.hash, "as if removed");
}

#[test]
fn previously_imported_packages_keep_their_testcases() {
    let draft = Draft::minimal()
        .file("data/secret/a b.in", "x")
        .file("data/secret/a b.ans", "x");
    let kept = load_with(&draft.root(), &AllowedDeviations::for_imported()).unwrap();
    assert_eq!(names(&kept), ["secret/1", "secret/a b"]);
    assert!(kept.misnamed.is_empty());
    assert_eq!(content_hash(&draft.root()).unwrap(), kept.hash);
    assert_ne!(draft.load().unwrap().hash, kept.hash);
}

#[test]
fn package_with_only_ignored_testcases_explains_why() {
    let draft = Draft::minimal()
        .without("data/secret/1.in")
        .without("data/secret/1.ans")
        .file("data/secret/test 1.in", "x")
        .file("data/secret/test 1.ans", "x");
    let error = draft.load().unwrap_err();
    assert_eq!(error.code(), "package_no_testcases");
    let error_text = error.to_string();
    assert!(
        error_text.contains("test 1.ans is ignored because of its name"),
        "{error_text}"
    );
}

/// Contest repositories use such links to share headers and validators.
#[test]
fn links_may_leave_a_package_only_into_allowed_directories() {
    let draft = Draft::minimal()
        .link("data/secret/2.in", "../../../shared/2.in")
        .link("data/secret/2.ans", "../../../shared/2.in")
        .link("include/cpp", "../../shared/cpp");
    let above = draft.root().parent().unwrap().canonicalize().unwrap();
    fs::create_dir_all(above.join("shared/cpp")).unwrap();
    fs::create_dir_all(above.join("other")).unwrap();
    fs::write(above.join("shared/2.in"), "x").unwrap();
    fs::write(above.join("shared/cpp/grid.h"), "x").unwrap();
    let read = |directory: &str| {
        let linked = vec![above.join(directory)];
        let leniency = AllowedDeviations {
            linked,
            ..AllowedDeviations::default()
        };
        load_with(&draft.root(), &leniency)
    };
    let refused = draft.load().unwrap_err();
    assert_eq!(refused.code(), "package_escaping_link");
    assert!(refused.to_string().contains("--linked DIR"), "{refused}");
    assert_eq!(read("other").unwrap_err().code(), "package_escaping_link");
    let package = read("shared").unwrap();
    assert_eq!(names(&package), ["secret/1", "secret/2"]);
    assert_eq!(package.includes[0].program.files[0].name, "grid.h");
    let members = list_package_entries(&draft.root(), &package.leniency).unwrap();
    let is_there = |path: &str| members.iter().any(|member| member.path == Path::new(path));
    assert!(is_there("include/cpp/grid.h") && is_there("data/secret/2.in"));
}

#[test]
fn title_from_any_file_is_put_on_one_line() {
    for (path, content) in [
        ("problem.yaml", r#"name: "A\nB""#),
        ("problem.yaml", r#"name: {de: "A\eB", en: "A\u2028B"}"#),
        ("domjudge-problem.ini", "name = A\u{202e}B\n"),
        (
            "problem_statement/problem.en.tex",
            "\\problemname{A\u{202e}B}",
        ),
    ] {
        let draft = Draft::minimal().file("problem.yaml", "");
        let package = draft.file(path, content).load().unwrap();
        assert_eq!(package.name, "A B");
        assert!(package.names.values().all(|it| it == "A B"));
        let mut warnings = package.warnings.iter();
        assert!(warnings.any(|it| it.message.starts_with("the title must be one line")));
    }
}
