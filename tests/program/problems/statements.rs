//! Statements over HTTP: comments, downloads, and converters that run in sandboxes.

use std::fs;
use std::path::Path;

use judging::packages::{AllowedDeviations, check_attachments};
use serde_json::{Value, json};

use crate::common::http::{Response, get, post, post_bytes};
use crate::common::packages::{self, zipped};
use crate::common::people::{Caller, admin, gavel};
use crate::common::receiver::{OK, Receiver};
use crate::common::server::{Options, Server};
use crate::common::waiting::until;

const SUM: &str = "/api/v1/problems/sum";

/// Writes the package `sum` with additional files.
fn package(dir: &Path, files: &[(&str, &str)]) {
    packages::sum(dir);
    for (name, text) in files {
        let path = dir.join("sum").join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
}

fn options(problems: &Path) -> Options {
    let options = Options {
        problems: vec![problems.to_owned()],
        ..Options::default()
    };
    options.with("languages.only=bash")
}

/// Returns a statement when nothing of it is pending any more.
fn statement(server: &Server, language: &str) -> Value {
    let read = || {
        get(
            server.url(),
            &format!("{SUM}/statement?language={language}"),
        )
        .json()
    };
    until("the statement is converted", || read()["pending"] == false);
    read()
}

#[test]
fn no_copy_of_a_package_turns_a_link_to_a_secret_into_an_attachment() {
    let dir = tempfile::tempdir().unwrap();
    package(dir.path(), &[("attachments/tool.py", "")]);
    let link = dir.path().join("sum/attachments/answer");
    std::os::unix::fs::symlink("../data/secret/01.ans", link).unwrap();
    let server = Server::start(options(dir.path()));
    let url = server.url();
    let change = json!({"name": "New"});
    let edit = Caller::default().send(url, &format!("PATCH {SUM}"), &change);
    edit.refused(422, "package_rule");

    let mut archive = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    let plain = zip::write::SimpleFileOptions::default();
    for name in ["problem.yaml", "data/secret/1.in", "data/secret/1.ans"] {
        archive.start_file(name, plain).unwrap();
    }
    let link = archive.add_symlink("attachments/answer", "../data/secret/1.ans", plain);
    link.unwrap();
    let archive = archive.finish().unwrap().into_inner();
    let path = "/api/v1/problems?id=linked";
    let upload = post_bytes(url, path, &archive, "application/zip", &[]);

    let mut command = gavel("problem upload sum");
    let command = command.env("GAVEL_URL", url).current_dir(dir.path());
    let printed = String::from_utf8(command.output().unwrap().stderr).unwrap();
    for error in [edit.text, upload.text, printed] {
        assert!(error.contains("attachments/answer: is a link"), "{error}");
    }
}

#[test]
fn an_attachment_may_link_only_to_public_files() {
    for (target, is_public) in [
        ("output_validators/check.py", false),
        ("generators/make.py", false),
        ("problem_statement/solution.tex", false),
        ("attachments/tool.py", true),
        ("data/sample/9.in", true),
        ("include/cpp/grader.h", true),
    ] {
        let dir = tempfile::tempdir().unwrap();
        package(dir.path(), &[("attachments/notes", ""), (target, "")]);
        let root = dir.path().join("sum");
        std::os::unix::fs::symlink(format!("../{target}"), root.join("attachments/link")).unwrap();
        let checked = check_attachments(&root, &AllowedDeviations::for_imported());
        assert_eq!(checked.is_ok(), is_public, "{target}");
    }
}

#[test]
fn text_hidden_by_macros_from_included_tex_files_is_stripped_from_the_public_statement() {
    let dir = tempfile::tempdir().unwrap();
    let source = r"\input{a}Add\note{X}\ifjury X\fi\begin{idea}X\end{idea}.";
    package(
        dir.path(),
        &[
            ("problem_statement/problem.en.tex", source),
            (
                "problem_statement/a.tex",
                r"\def\note#1{}\input b.tex \input{a}",
            ),
            (
                "problem_statement/b.tex",
                r"\newif\ifjury\excludecomment{idea}",
            ),
        ],
    );
    let server = Server::start(options(dir.path()));
    admin(&server.data(), "init");
    admin(&server.data(), "tenant add a");
    let user = Caller::of(&admin(&server.data(), "key add --tenant a"));
    let problem = user.get(server.url(), "problems/sum").json();
    assert_eq!(problem["statements"][0]["text"], r"\input{a}Add.");
}

#[test]
fn teams_get_public_files_and_no_comments() {
    let dir = tempfile::tempdir().unwrap();
    let page = "<script>alert(1)</script>";
    package(
        dir.path(),
        &[
            ("problem_statement/problem.en.tex", "Add.\n% JURYNOTE\n"),
            ("problem_statement/problem.de.md", "Plus.<!-- JURYNOTE -->"),
            ("attachments/tools/page.html", page),
        ],
    );
    let link = dir.path().join("sum/attachments/answer");
    std::os::unix::fs::symlink("../data/secret/01.ans", link).unwrap();
    let server = Server::start(options(dir.path()));
    let url = server.url();
    let data = server.data();
    admin(&data, "init");
    admin(&data, "tenant add a");
    let client = |line| {
        let caller = Caller::of(&admin(&data, line));
        move |path: &str| caller.send(url, &format!("GET {path}"), &Value::Null)
    };
    let user = client("key add --tenant a");
    let operator = client("key add --role operator");

    assert_eq!(operator(SUM).text.matches("JURYNOTE").count(), 2);
    for path in ["", "/statement", "/statement?language=de"] {
        let Response { text, .. } = user(&format!("{SUM}{path}"));
        let has_text = text.contains("Add.") || text.contains("Plus.");
        assert!(has_text && !text.contains("JURYNOTE"), "{path}: {text}");
    }

    let read = user(&format!("{SUM}/statement")).json();
    let attachment = format!("{SUM}/attachments/tools%2Fpage.html");
    assert_eq!(
        read["attachments"],
        json!([{"name": "tools/page.html", "bytes": page.len(), "url": attachment}])
    );
    let sent = user(&attachment);
    let headers = [
        "content-type",
        "content-disposition",
        "content-security-policy",
    ];
    assert_eq!(sent.text, page);
    assert_eq!(
        headers.map(|name| sent.header(name).unwrap()),
        [
            "application/octet-stream",
            "attachment; filename=\"page.html\"",
            "sandbox; default-src 'none'"
        ]
    );
    let samples = read["sampleFiles"].as_array().unwrap().iter();
    let samples = samples.map(|it| user(it["url"].as_str().unwrap()).text);
    assert_eq!(Vec::from_iter(samples), ["3\n", "1 2\n"]);
    let archive = read["samplesZip"].as_str().unwrap();
    for path in [&attachment, archive, &format!("{SUM}/samples/1.in")] {
        get(url, path).refused(404, "problem_not_found");
    }
    for path in [
        "attachments/answer",
        "attachments/..%2Fdata%2Fsecret%2F01.ans",
        "samples/..%2Fsecret%2F01.ans",
    ] {
        let refused = user(&format!("{SUM}/{path}"));
        refused.refused(404, "not_found");
    }
}

#[test]
fn conversions_are_runs_that_no_client_sees_and_that_survive_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let receiver = Receiver::with(OK);
    let figure = include_str!("../../../statements/tests/written/field.pdf");
    let source = r"\emph{Mow} \includegraphics{field} \unknown";
    package(
        dir.path(),
        &[
            ("problem_statement/problem.en.tex", source),
            ("problem_statement/field.pdf", figure),
        ],
    );
    let empty = tempfile::tempdir().unwrap();
    let mut server = Server::start(options(empty.path()).with("webhooks.allow=127.0.0.1"));
    let webhook = json!({"url": receiver.url()});
    assert_eq!(
        post(server.url(), "/api/v1/webhooks", &webhook, &[]).status,
        201
    );
    let path = "/api/v1/problems?id=sum";
    let archive = zipped(&dir.path().join("sum"), "");
    let made = post_bytes(server.url(), path, &archive, "application/zip", &[]);
    assert_eq!(made.status, 201, "{made:?}");
    let converted = statement(&server, "en");
    assert_eq!(converted["missing"], json!([r"\unknown is left out"]));
    let html = converted["html"].as_str().unwrap();
    assert!(html.contains("<em>Mow</em>"), "{html}");
    let picture = html.split('"').find(|it| it.ends_with(".svg")).unwrap();
    assert!(get(server.url(), picture).text.contains("<svg"));
    let admitted = |server: &Server| {
        let metrics = get(server.url(), "/metrics").text;
        let lines = metrics.lines();
        let lines = lines.filter(|it| it.starts_with("gavel_admitted_total"));
        let counts = lines.map(|it| it.rsplit(' ').next().unwrap().parse::<u32>().unwrap());
        counts.sum::<u32>()
    };
    assert_eq!(admitted(&server), 2);

    let run = json!({"language": "bash", "source": "true"});
    let id = post(server.url(), "/api/v1/runs", &run, &[]).json()["id"].take();
    let received = receiver.wait_for_requests(OK, 1);
    assert!(received.iter().all(|it| it.body["data"]["id"] == id));
    let listed = get(server.url(), "/judge0/submissions?fields=token").json();
    assert_eq!(listed["submissions"], json!([{"token": id}]));

    server.kill();
    server.start_again();
    assert_eq!(statement(&server, "en"), converted);
    assert_eq!(admitted(&server), 0);
}

#[test]
fn a_converter_is_confined_and_a_missing_one_is_named() {
    let dir = tempfile::tempdir().unwrap();
    package(
        dir.path(),
        &[
            ("problem_statement/problem.en.tex", "look"),
            ("problem_statement/problem.de.tex", "flood"),
            ("problem_statement/problem.sv.md", "![](a.pdf)"),
            ("problem_statement/a.pdf", "%PDF"),
        ],
    );
    // This script stands for a pandoc that a statement has taken over. It runs the language's
    // self-test unchanged.
    let secret = dir.path().join("sum/data/secret/01.ans");
    let script = format!(
        r#"grep -q RTS "$1" || exec /bin/sh "$1"; grep -q flood && exec yes; [ -e {} ] || echo "<p>user $(id -u) sees nothing</p><script></script>"; echo [] >&2"#,
        secret.display()
    );
    let run = format!(r#""{{sh}}", "-c", '{script}', "sh", "{{box}}/run""#);
    let pandoc = include_str!("../../../sandboxes/languages/pandoc.toml");
    let pandoc = pandoc.replace(r#""{sh}", "{box}/run""#, &run);
    let pdftocairo = include_str!("../../../sandboxes/languages/pdftocairo.toml");
    let pdftocairo = pdftocairo.replace("/usr/bin/pdftocairo", "/usr/bin/no-pdftocairo");
    let languages = tempfile::tempdir().unwrap();
    fs::write(languages.path().join("pandoc.toml"), pandoc).unwrap();
    fs::write(languages.path().join("pdftocairo.toml"), pdftocairo).unwrap();
    let set = format!("languages.dir={}", languages.path().display());
    let server = Server::start(options(dir.path()).with(&set));

    let looked = statement(&server, "en");
    let html = looked["html"].as_str().unwrap_or_default().trim();
    let user = html.strip_prefix("<p>user ");
    let user = user.and_then(|it| it.strip_suffix(" sees nothing</p>"));
    let own = rustix::process::getuid().as_raw().to_string();
    assert!(user.is_some_and(|it| it != own), "{looked:#}");
    for (language, why) in [
        ("de", "pandoc failed: it wrote more than 8 MiB"),
        (
            "sv",
            "pdftocairo, which is not available: it is not installed",
        ),
    ] {
        let read = statement(&server, language);
        assert!(read["missing"].to_string().contains(why), "{read:#}");
    }
}

#[test]
fn verify_converts_statements_and_lint_does_not() {
    let dir = tempfile::tempdir().unwrap();
    package(
        dir.path(),
        &[("problem_statement/problem.en.tex", r"\unknown")],
    );
    for (command, note) in [
        ("verify sum", r"\unknown is left out"),
        ("lint sum", "pandoc is not available: it needs a sandbox"),
    ] {
        let ended = gavel(command).current_dir(dir.path()).output().unwrap();
        let notes = String::from_utf8_lossy(&ended.stderr);
        assert!(notes.contains(note), "{command}: {ended:?}");
    }
}
