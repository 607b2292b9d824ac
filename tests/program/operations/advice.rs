//! Follows the commands and settings that messages recommend, as they are printed.

use std::path::Path;
use std::process::{Command, Output};

use crate::common::people::{admin, gavel, try_admin};
use crate::common::server::{GAVEL, Options, Server};

fn printed(output: &Output) -> String {
    String::from_utf8_lossy(&[&output.stdout[..], &output.stderr[..]].concat()).into_owned()
}

/// Returns the rest of the first line that has `start`, from there on.
fn command_in<'a>(message: &'a str, start: &str) -> &'a str {
    let at = message.find(start).unwrap_or_else(|| panic!("{message}"));
    message[at..].lines().next().unwrap()
}

/// Runs a line in a shell in `dir`, and returns what it printed. The line must succeed.
fn follow(dir: &Path, line: &str) -> String {
    let programs = Path::new(GAVEL).parent().unwrap();
    let output = Command::new("/bin/sh")
        .args(["-ec", line])
        .env_clear()
        .env("PATH", programs)
        .current_dir(dir)
        .output()
        .unwrap();
    assert!(output.status.success(), "{line}: {output:?}");
    printed(&output)
}

#[test]
fn the_commands_for_the_first_account_work_from_another_directory() {
    let started_in = tempfile::tempdir().unwrap();
    let elsewhere = tempfile::tempdir().unwrap();
    let refused = gavel("serve --listen 127.0.0.1:0 --set http.trusted_proxies=127.0.0.1")
        .args(["--set", "languages.only=bash", "--data", "Ada's data"])
        .current_dir(&started_in)
        .output()
        .unwrap();
    let init = command_in(&printed(&refused), "gavel admin init").to_owned();
    let steps = follow(elsewhere.path(), &init).replace("NAME", "acme");
    follow(elsewhere.path(), command_in(&steps, "gavel admin tenant"));
    follow(
        elsewhere.path(),
        command_in(&steps, "gavel admin key add --tenant"),
    );
    let keys = admin(&started_in.path().join("Ada's data"), "key list");
    assert_eq!(keys[0]["tenant"], "acme");
}

#[test]
fn init_in_another_directory_does_not_pretend_to_protect_a_running_server() {
    let server = Server::start(Options::default());
    let elsewhere = tempfile::tempdir().unwrap();
    let address = server.url().trim_start_matches("http://");
    let mut init = gavel("admin init");
    init.env("GAVEL_HTTP_LISTEN", address);
    let refused = init.current_dir(&elsewhere).output().unwrap();
    assert_eq!(refused.status.code(), Some(2), "{refused:?}");
    assert!(printed(&refused).contains("add --data"), "{refused:?}");
    assert!(!elsewhere.path().join("data").exists());

    let named = init.args(["--data", "data"]).output().unwrap();
    assert!(named.status.success(), "{named:?}");
    assert!(printed(&named).contains("no server is running in /"));
}

#[test]
fn init_under_sudo_suggests_commands_with_sudo() {
    let dir = tempfile::tempdir().unwrap();
    let mut init = gavel("admin init --data");
    let output = init.arg(dir.path()).env("SUDO_USER", "ada").output();
    let steps = printed(&output.unwrap());
    assert!(steps.contains("=$(sudo "), "{steps}");
}

#[test]
fn the_command_for_an_imported_judge_names_her_tenant() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    for line in ["init", "tenant add a", "user add judy"] {
        admin(&data, line);
    }
    let list = dir.path().join("users.csv");
    std::fs::write(&list, "name,role\njudy,judge\n").unwrap();
    let imported = try_admin(&data, &format!("user import {} --tenant a", list.display()));
    follow(
        dir.path(),
        command_in(&printed(&imported), "gavel admin user set"),
    );
    let users = admin(&data, "user list");
    let mut users = users.as_array().unwrap().iter();
    let judge = users.find(|user| user["login"] == "a/judy").unwrap();
    assert_eq!(judge["judgeOf"][0], "CONTEST");
}

#[test]
fn upload_accepts_a_relative_path_for_the_directory_of_symlink_targets() {
    let server = Server::start(Options::default());
    let dir = tempfile::tempdir().unwrap();
    let run = |line: &str| {
        let mut command = gavel(line);
        command.env("GAVEL_URL", server.url()).current_dir(&dir);
        command.output().unwrap()
    };
    assert!(run("problem new linking").status.success());
    let tests = dir.path().join("linking/data/secret");
    std::fs::create_dir(dir.path().join("shared")).unwrap();
    std::fs::write(dir.path().join("shared/9.in"), "1 1\n").unwrap();
    std::fs::write(tests.join("9.ans"), "2\n").unwrap();
    std::os::unix::fs::symlink("../../../shared/9.in", tests.join("9.in")).unwrap();
    let refused = printed(&run("problem upload linking"));
    assert!(refused.contains("--linked DIR"), "{refused}");
    let uploaded = run("problem upload linking --linked shared");
    assert!(uploaded.status.success(), "{uploaded:?}");
}

#[test]
fn doctor_recommends_no_language_that_the_configuration_excludes() {
    let dir = tempfile::tempdir().unwrap();
    let output = gavel("doctor --quick --backend trusted")
        .env("GAVEL_LANGUAGES_ONLY", "visualbasic")
        .env(
            "DOCKER_HOST",
            format!("unix://{}/none", dir.path().display()),
        )
        .current_dir(&dir)
        .output()
        .unwrap();
    let report = printed(&output);
    let (_, advice) = report.split_once("no language works").expect(&report);
    assert!(advice.contains("languages.only"), "{report}");
}
