//! The bundled builders with real tools, and with registries on loopback.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use serde_json::{Value, json};
use workspaces::registries::AllowedPackageRegistries;

use super::{SHELL, WorkspaceFixture, shell};
use crate::common::feed::Feed;
use crate::common::http::{get, post};
use crate::common::workspaces::when;

pub(super) const TOP: &str = env!("CARGO_MANIFEST_DIR");

/// Runs `testdata/builders/server.py`.
pub(super) struct FileServer {
    process: Child,
    pub(super) port: u16,
}

impl FileServer {
    pub(super) fn start(directory: &Path, arguments: &[&str]) -> Self {
        let mut process = Command::new("python3")
            .arg(format!("{TOP}/testdata/builders/server.py"))
            .args(arguments)
            .current_dir(directory)
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let line = BufReader::new(process.stdout.take().unwrap())
            .lines()
            .next();
        Self {
            port: line.unwrap().unwrap().parse().unwrap(),
            process,
        }
    }
}

impl Drop for FileServer {
    fn drop(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }
}

/// Returns the setting that keeps other work on the machine from starving workspaces.
pub(super) fn own_cpu() -> String {
    format!(
        "workspaces.cpus={}",
        actors::pool::resources::allowed_cpus().last().unwrap()
    )
}

/// Runs a race to its end, by default on the fixture's repository. Prints the terminals.
pub(super) fn race(fixture: &WorkspaceFixture, mut body: Value) -> Value {
    if body["repositoryUrl"].is_null() {
        body["repositoryUrl"] = json!(fixture.repository());
    }
    let made = post(fixture.url(), "/api/jobs", &body, &[]);
    assert_eq!(made.status, 201, "{made:?}");
    let mut feed = Feed::connect(fixture.url());
    feed.send(&json!({"type": "subscribe", "payload": {"jobId": made.json()["jobId"]}}));
    loop {
        let mut next = feed.next_within(Duration::from_mins(2)).flatten().unwrap();
        print!("{}", next["payload"]["data"].as_str().unwrap_or_default());
        if next["type"] == "job_completed" {
            return next["payload"].take();
        }
    }
}

/// Checks that the contenders build a project, and that the first of them fails in `test_command`
/// on a branch with a failing test.
fn check(kind: &str, contenders: &[&str], test_command: &str) {
    let packages = tempfile::tempdir().unwrap();
    let registry = FileServer::start(packages.path(), &[]);
    let url = format!("http://127.0.0.1:{}", registry.port);
    let mirrors =
        ["npm", "pypi", "maven", "gradle", "cargo", "go"].map(|it| format!("{it}={url}/{it}"));
    let fixture = WorkspaceFixture::with(
        &[],
        &[
            &own_cpu(),
            &format!("workspaces.registries={}", mirrors.join(",")),
            &format!("workspaces.tools={TOP}/.cache/tools/uv,{TOP}/.cache/tools/pnpm"),
            "languages.only=bash,rust,go",
        ],
    );
    let packages = packages.path().display();
    shell(
        fixture.dir.path(),
        &format!(
            "cd repo; git rm -qr .; '{TOP}/testdata/builders/project.sh' {kind} {packages} {url}
        git add .; git commit -qm works; git checkout -qb broken
        printf 41 >expected; git commit -qam broken; git checkout -q -"
        ),
    );
    let job = race(&fixture, json!({"contenders": contenders}));
    for it in job["results"].as_array().unwrap() {
        assert!(
            it["reason"] == "completed"
                && it["message"] == "its command has ended"
                && it["check"] == "passed"
                && it["notices"] == json!([]),
            "{it}"
        );
    }
    assert!(
        job["winner"].is_string() || job["tied"] == json!(contenders),
        "{job}"
    );
    let job = race(
        &fixture,
        json!({"contenders": [contenders[0]], "ref": "broken"}),
    );
    let message = job["results"][0]["message"].as_str().unwrap();
    assert!(
        job["winner"].is_null() && message.contains(test_command),
        "{job}"
    );
}

#[test]
fn npm_and_pnpm_both_build_in_a_race() {
    check("npm", &["pnpm", "npm"], "pnpm run test failed");
}

#[test]
fn pip_and_uv_both_build_in_a_race() {
    check("pip", &["uv", "pip"], "unittest");
}

#[test]
fn maven_builds_and_tests() {
    check("maven", &["standard"], "verify failed");
}

#[test]
fn cargo_builds_and_tests() {
    check("cargo", &["standard"], "cargo test");
}

#[test]
fn gradle_builds_and_tests() {
    check("gradle", &["standard"], "build failed");
}

#[test]
fn go_builds_and_tests_a_module() {
    check("go", &["standard"], "go test");
}

#[test]
fn cmake_builds_with_both_generators_in_a_race() {
    check("cmake", &["alternative", "standard"], "ctest");
}

#[test]
fn make_builds_and_tests() {
    check("make", &["standard", "gcc"], "make check failed");
}

#[test]
fn a_missing_tool_is_named_and_nothing_runs_in_its_place() {
    let fixture = WorkspaceFixture::with(&[], &[&own_cpu()]);
    let offered = get(fixture.url(), "/api/v1/profiles").json();
    assert_eq!(offered["suggested"], json!(["alternative", "standard"]));
    let job = race(&fixture, json!({}));
    assert_eq!(job["winner"], "standard");
    assert_eq!(job["walkover"], true);
    assert_eq!(
        job["standardResult"]["message"],
        "its command has ended: no tests were found"
    );
    assert_eq!(
        job["elideResult"]["message"],
        "elide is not installed; add its directory to workspaces.tools"
    );
}

#[test]
fn a_terminal_bell_does_not_finish_a_build() {
    let fixture =
        WorkspaceFixture::with(&[("repo/build.sh", r"printf '\a'; exit 3")], &[&own_cpu()]);
    let result = race(&fixture, json!({"contenders": ["standard"]}))["standardResult"].take();
    assert!(
        result["bellSeconds"].is_null() && result["exitCode"] == 3,
        "{result}"
    );
}

#[test]
fn a_refused_host_is_shown_with_the_setting_that_allows_it() {
    let empty = tempfile::tempdir().unwrap();
    let server = FileServer::start(empty.path(), &[]);
    let host = format!("127.0.0.1:{}", server.port);
    let mirror = format!("npm=http://{host}");
    for (registries, profile, advice) in [
        (
            "",
            "shell",
            Some(format!("add {host} to workspaces.registries")),
        ),
        (
            &host,
            "shell",
            Some("add 127.0.0.1 to workspaces.allow".to_owned()),
        ),
        (
            &mirror,
            "closed",
            Some(format!("add {host} to the key hosts in the profile's file")),
        ),
        (&mirror, "shell", None),
    ] {
        let fixture = WorkspaceFixture::with(
            &[("profiles/closed.toml", SHELL)],
            &[&own_cpu(), &format!("workspaces.registries={registries}")],
        );
        let mut seat = fixture.shell(profile);
        let codes = seat.runs(&format!("for direct in '' '' '*'; do curl --noproxy \"$direct\" -so /dev/null -w '%{{http_code}} ' {host}; done"));
        assert_eq!(
            codes,
            if advice.is_some() {
                "403 403 000"
            } else {
                "200 200 200"
            }
        );
        seat.types("exit\n");
        let view = when(fixture.url(), &seat.id, "ended");
        let notices = view["notices"].as_array().unwrap().iter();
        let notices = notices.filter(|it| !it.to_string().contains("throttled"));
        let shown = notices.map(|it| it.as_str().unwrap().split_once("; ").unwrap().1);
        assert_eq!(Vec::from_iter(shown), advice.as_slice());
    }
}

#[test]
fn mistakes_in_the_registries_are_explained() {
    let parse = |text: &str| {
        AllowedPackageRegistries::parse(&Vec::from_iter(text.split(',').map(String::from)))
    };
    parse("all,PyPI,npm = https://a.example/npm/,*.a.example,mirror:8081").unwrap();
    for (text, expected) in [
        ("npm,pip", "entry 2: expected all"),
        ("https://a.example", "expected all"),
        ("npm=a.example", "http://"),
        ("npm=https://me:hidden@a.example", "credentials"),
        ("maven=https://a.example/it's", "percent-encoded"),
        ("go=http://localhost:3128", "egress proxy"),
        ("go=http://a.example,go=http://b.example", "already"),
    ] {
        let error = parse(text).unwrap_err();
        assert!(
            error.contains(expected) && !error.contains("hidden"),
            "{text}: {error}"
        );
    }
}
