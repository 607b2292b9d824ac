//! Outside its checkout, the program uses built-in problems unless others are configured.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use serde_json::{Value, json};

use crate::common::feed::Feed;
use crate::common::http::{get, post};
use crate::common::packages;
use crate::common::server::{GAVEL, Options, Server};

const BUILT_IN: [&str; 3] = ["coins", "hello", "pebbles"];
const HELLO: &str = "print(f\"Hello, {input()}!\")\n";

fn server_in(directory: &Path) -> Options {
    Options {
        started_in: Some(directory.to_owned()),
        ..Options::default()
    }
}

fn ids(server: &Server, what: &str) -> Vec<String> {
    let listed = get(server.url(), &format!("/api/v1/{what}")).json();
    let listed = listed[what].as_array().unwrap().iter();
    listed
        .map(|one| one["id"].as_str().unwrap().to_owned())
        .collect()
}

#[test]
fn an_empty_directory_has_the_built_in_problems_and_their_contest() {
    let directory = tempfile::tempdir().unwrap();
    let mut server = Server::start(server_in(directory.path()));
    for _ in 0..2 {
        assert_eq!(ids(&server, "problems"), BUILT_IN);
        assert_eq!(ids(&server, "contests"), ["demo"]);
        let body = json!({"problem": "hello", "language": "python3", "source": HELLO});
        let response = post(server.url(), "/api/v1/submissions", &body, &[]);
        assert_eq!(response.status, 202, "{response:?}");
        let mut feed = Feed::connect(server.url());
        feed.follow_submission(response.json()["id"].as_str().unwrap(), 0);
        let events = feed.until("verdict");
        assert_eq!(events.last().unwrap()["payload"]["verdict"], "AC");
        assert!(server.terminate().success());
        server.start_again();
    }
    let message = server
        .log()
        .matches("set paths.problems or --problems")
        .count();
    assert_eq!(message, 3, "once for each start:\n{}", server.log());
}

#[test]
fn configured_or_default_directories_replace_the_built_in_problems() {
    let check = |prepare: fn(&Path), env: &[(&str, &str)], problems: &[&str], contests: &[&str]| {
        let directory = tempfile::tempdir().unwrap();
        prepare(directory.path());
        let mut options = server_in(directory.path());
        options.env = env
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
            .collect();
        let server = Server::start(options);
        assert_eq!(ids(&server, "problems"), problems, "{env:?}");
        assert_eq!(ids(&server, "contests"), contests, "{env:?}");
    };
    let nothing: fn(&Path) = |_| ();
    check(nothing, &[("GAVEL_PROBLEMS", "")], &[], &[]);
    check(nothing, &[("GAVEL_PROBLEMS", "elsewhere")], &[], &[]);
    check(nothing, &[("GAVEL_CONTESTS", "")], &BUILT_IN, &[]);
    check(
        |top| fs::create_dir_all(top.join("testdata/problems")).unwrap(),
        &[],
        &[],
        &[],
    );
    let own: fn(&Path) = |top| packages::sum(&top.join("testdata/problems"));
    check(own, &[], &["sum"], &[]);
    let both: fn(&Path) = |top| {
        packages::sum(&top.join("testdata/problems"));
        packages::contest(&top.join("testdata/contests"));
    };
    check(both, &[], &["sum"], &["demo"]);
}

fn gavel(args: &[&str], directory: &Path) -> Output {
    let cache = directory.join("cache");
    let mut command = Command::new(GAVEL);
    command
        .args(args)
        .current_dir(directory)
        .env("XDG_CACHE_HOME", cache);
    command.output().unwrap()
}

fn check(args: &[&str], directory: &Path, code: i32, expected: &str) {
    let output = gavel(args, directory);
    let message = [output.stdout, output.stderr].map(|message| String::from_utf8(message).unwrap());
    assert_eq!(output.status.code(), Some(code), "{args:?}: {message:?}");
    assert!(message.concat().contains(expected), "{args:?}: {message:?}");
}

#[test]
fn commands_take_the_id_of_a_built_in_problem_where_no_path_has_the_name() {
    let directory = tempfile::tempdir().unwrap();
    let top = directory.path();
    fs::write(top.join("hello.py"), HELLO).unwrap();
    check(&["judge", "hello", "hello.py"], top, 0, "AC: accepted");
    check(&["judge", "coins", "hello.py"], top, 1, "judging");
    check(
        &["lint", "coins", "pebbles"],
        top,
        0,
        "coins: no deviations",
    );
    check(
        &["judge", "hullo", "hello.py"],
        top,
        2,
        "coins, hello, pebbles",
    );
    check(&["verify", "hullo"], top, 2, "coins, hello, pebbles");
    let python = ["verify", "hello", "--submission", "accepted/*.py", "--json"];
    let output = gavel(&python, top);
    let text = String::from_utf8(output.stdout).unwrap();
    let last: Value = serde_json::from_str(text.lines().last().unwrap()).unwrap();
    assert_eq!(
        (&last["ok"], &last["problems"]),
        (&json!(true), &json!(1)),
        "{text}"
    );

    fs::write(top.join("hello"), "a compiled program").unwrap();
    check(
        &["judge", "hello", "hello.py"],
        top,
        2,
        "hides the built-in problem",
    );
    fs::remove_file(top.join("hello")).unwrap();
    packages::sum(top);
    fs::rename(top.join("sum"), top.join("hello")).unwrap();
    check(
        &["judge", "hello", "hello.py"],
        top,
        1,
        "judging 3 testcases",
    );
}

#[test]
fn the_manual_has_a_page_and_completions_for_each_command() {
    let directory = tempfile::tempdir().unwrap();
    check(&["manual", "share"], directory.path(), 0, "");
    let read = |path: &str| fs::read_to_string(directory.path().join("share").join(path)).unwrap();
    for (page, word) in [
        ("gavel", "gavel\\-serve"),
        ("gavel-judge", "\\-\\-time\\-limit"),
    ] {
        assert!(read(&format!("man/man1/{page}.1")).contains(word), "{page}");
    }
    for completions in [
        "bash-completion/completions/gavel",
        "fish/vendor_completions.d/gavel.fish",
        "zsh/vendor-completions/_gavel",
    ] {
        assert!(read(completions).contains("transcript"), "{completions}");
    }
}
