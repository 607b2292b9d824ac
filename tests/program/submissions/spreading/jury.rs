//! The bundled jury solutions get the same results with and without spreading. `deploy/test --full`
//! tries all packages, and `GAVEL_TEST_PACKAGES` those that it names.

use std::path::Path;
use std::process::Command;

use judging::text::to_compiler_encoding;
use serde_json::{Value, json};

use super::{column, finish, helpers, start};
use crate::common::server::{Options, Server};
use crate::submissions::warm::jury::{entries, name};

/// The packages that are tried otherwise.
const SLICE: &str = "cargo guess";

/// Returns the request for a solution, unless it is no program or has a random verdict.
fn request(package: &Path, solution: &Path) -> Option<Value> {
    let paths = entries(solution);
    let language = paths
        .iter()
        .find_map(|it| match it.extension()?.to_str()? {
            "py" => Some("python3"),
            "rs" => Some("rust"),
            "js" => Some("javascript"),
            "sh" => Some("bash"),
            id @ ("c" | "cpp" | "java" | "go") => Some(id),
            _ => None,
        })?;
    let files = paths.iter().filter(|it| it.is_file()).map(|path| {
        let content = to_compiler_encoding(std::fs::read(path).unwrap());
        json!({"name": name(path), "content": String::from_utf8_lossy(&content)})
    });
    let body =
        json!({"problem": name(package), "language": language, "files": Vec::from_iter(files)});
    (!solution.ends_with("mixed/coin.py")).then_some(body)
}

/// Judges one solution at a time, so that the other slots are idle.
fn results(server: &Server, packages: &Path) -> Vec<String> {
    let mut all = Vec::new();
    for package in entries(packages) {
        for path in entries(&package.join("submissions"))
            .iter()
            .flat_map(|it| entries(it))
        {
            let Some(body) = request(&package, &path) else {
                continue;
            };
            let judged = finish(server, "/api/v1/submissions", &body);
            let runs = ["ordinal", "verdict", "score"].map(|it| column(&judged["runs"], it));
            all.push(json!([path, judged["verdict"], judged["score"], runs]).to_string());
        }
    }
    all
}

#[test]
fn jury_solutions_keep_their_verdicts_scores_and_failed_testcases() {
    let testdata = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata");
    assert!(
        Command::new(testdata.join("generate"))
            .status()
            .unwrap()
            .success()
    );
    let is_full = std::env::var("TEST_FORM").is_ok_and(|it| it == "full");
    let chosen = std::env::var("GAVEL_TEST_PACKAGES")
        .ok()
        .or((!is_full).then(|| SLICE.to_owned()));
    let mut packages = entries(&testdata.join("problems"));
    packages.retain(|it| chosen.as_ref().is_none_or(|names| names.contains(name(it))));
    let [copies, data] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let copied = Command::new("cp")
        .arg("-rL")
        .args(&packages)
        .arg(copies.path())
        .status();
    assert!(copied.unwrap().success());
    // Both servers have the same compiled programs and time limits.
    let options = Options {
        problems: vec![copies.path().to_owned()],
        data: Some(data.path().to_owned()),
        ..Options::default()
    };
    let options = options.with("languages.only=c,cpp,java,go,python3,pypy3,rust,javascript,bash");
    let [without, with] = [false, true].map(|spreads| {
        let mut server = start(options.clone(), spreads);
        let all = results(&server, copies.path());
        println!("{} solutions had {} helpers", all.len(), helpers(&server));
        assert_eq!(helpers(&server) > 0, spreads);
        server.terminate();
        all
    });
    let differing = Vec::from_iter(with.iter().zip(&without).filter(|it| it.0 != it.1));
    assert!(differing.is_empty(), "{differing:#?}");
}
