//! Start-up messages. A start-up error is reported in one line, before anything that needs a
//! shutdown has started. A successful start prints guidance for new users.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

use crate::common::server::{GAVEL, Options, Server};
use crate::common::waiting::within;
use crate::submissions::languages::DEFINITION;

fn gavel(dir: &Path, args: &[&str]) -> Output {
    let mut command = Command::new(GAVEL);
    command.args(args).args(["--problems", "."]);
    command.current_dir(dir).output().unwrap()
}

/// Returns the stderr lines of a process that exited with Gavel's own failure status.
fn refusal(output: &Output) -> Vec<String> {
    let message = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(2), "{message}");
    assert!(output.stdout.is_empty(), "{output:?}");
    message.lines().map(str::to_owned).collect()
}

#[test]
fn a_port_in_use_is_one_line_with_the_address() {
    let server = Server::start(Options::default());
    let address = server.url().strip_prefix("http://").unwrap();
    let dir = tempfile::tempdir().unwrap();
    let its_data = server.data();
    for data in ["own", its_data.to_str().unwrap()] {
        let output = gavel(dir.path(), &["serve", "--listen", address, "--data", data]);
        let expected = format!(
            "gavel: cannot listen on {address} (choose another address with --listen): Address already in use (os error 98)"
        );
        assert_eq!(refusal(&output), [expected]);
    }
    assert!(!dir.path().join("own").exists(), "nothing was begun");
    let health = format!("cluster.health={address}");
    let output = gavel(dir.path(), &["judgehost", "--set", &health]);
    let message = refusal(&output);
    assert_eq!(message.len(), 1, "{message:?}");
    assert!(message[0].contains(address), "{message:?}");
}

#[test]
fn a_data_directory_in_use_is_named() {
    let server = Server::start(Options::default());
    let data = server.data();
    let data = data.to_str().unwrap();
    let dir = tempfile::tempdir().unwrap();
    let output = gavel(
        dir.path(),
        &["serve", "--listen", "127.0.0.1:0", "--data", data],
    );
    let message = refusal(&output);
    let is_log = |line: &&String| line.starts_with('{');
    let (log, message): (Vec<_>, Vec<_>) = message.iter().partition(is_log);
    assert!(!log.iter().any(|line| line.contains("ERROR")), "{log:?}");
    let expected = format!(
        "gavel: failed to open the store: data directory {data} is in use by another process"
    );
    assert_eq!(message, [&expected]);
}

#[test]
fn invalid_configuration_has_an_exit_code_that_the_units_do_not_restart() {
    let dir = tempfile::tempdir().unwrap();
    for (role, unit) in [
        ("serve", "gavel"),
        ("gateway", "gavel-gateway@"),
        ("judgehost", "gavel-judgehost@"),
    ] {
        let output = gavel(dir.path(), &[role, "--set", "http.lisen=1"]);
        assert_eq!(output.status.code(), Some(78), "{output:?}");
        let top = env!("CARGO_MANIFEST_DIR");
        let unit = fs::read_to_string(format!("{top}/deploy/systemd/{unit}.service")).unwrap();
        assert!(
            unit.contains("\nRestartPreventExitStatus=65 78\n"),
            "{role}"
        );
    }
}

/// Returns a command whose standard error is `log`, and which takes `journal` for the journal.
fn serve_with_journal(log: &Path, journal: &Path) -> Command {
    let file = File::create(log).unwrap();
    let journal = journal.metadata().unwrap();
    let stream = format!("{}:{}", journal.dev(), journal.ino());
    let mut command = Command::new(GAVEL);
    command.args(["serve", "--listen", "127.0.0.1:0", "--backend", "trusted"]);
    command.env("JOURNAL_STREAM", stream);
    command.current_dir(log.parent().unwrap());
    command.stdout(Stdio::null()).stderr(file);
    command
}

#[test]
fn errors_have_a_priority_only_in_the_journal() {
    let dir = tempfile::tempdir().unwrap();
    let log = dir.path().join("log");
    let starts = |journal: &Path| {
        let mut serve = serve_with_journal(&log, journal);
        serve.args(["--set", "http.lisen=1"]).status().unwrap();
        let text = fs::read_to_string(&log).unwrap();
        Vec::from_iter(text.lines().map(|line| line[..3].to_owned()))
    };
    assert_eq!(starts(&log), ["<3>", "<3>"]);
    assert_eq!(starts(dir.path()), ["gav", "  h"]);
}

#[test]
fn journal_has_priorities_and_one_line_for_missing_languages() {
    let dir = tempfile::tempdir().unwrap();
    let definitions = dir.path().join("languages");
    fs::create_dir(&definitions).unwrap();
    for id in ["absent", "missing"] {
        let definition = DEFINITION.replace("adder", id);
        let definition = definition.replace("/usr/bin/awk", "/usr/bin/no-such-awk");
        fs::write(definitions.join(format!("{id}.toml")), definition).unwrap();
    }
    let log = dir.path().join("log");
    let mut serve = serve_with_journal(&log, &log);
    serve.args(["--set", "languages.dir=languages"]);
    serve.args(["--set", "languages.only=absent,missing"]);
    // The canary would test a language before the others.
    serve.args(["--set", "canary.interval=0s"]);
    let mut server = serve.spawn().unwrap();
    let read = || fs::read_to_string(&log).unwrap();
    let logged = std::panic::catch_unwind(|| {
        within("the languages are tested", Duration::from_mins(2), || {
            read().contains(r#""languages":"absent missing""#)
        });
    });
    server.kill().unwrap();
    server.wait().unwrap();
    let text = read();
    assert!(logged.is_ok(), "{text}");
    assert!(!text.contains("language is off"), "{text}");
    let prefix_of = |words| Some(&text.lines().find(|line| line.contains(words))?[..4]);
    assert_eq!(prefix_of("without isolation"), Some("<4>{"), "{text}");
    assert_eq!(prefix_of("are not installed"), Some("<6>{"), "{text}");
}

#[test]
fn a_build_without_web_ui_or_testlib_reports_it_and_fails_check_build() {
    let output = Command::new(GAVEL).arg("--version").output().unwrap();
    let version = String::from_utf8(output.stdout).unwrap();
    let has = [
        gavel_api::has_built_in_web_ui(),
        actors::judge::has_built_in_testlib(),
    ];
    assert_eq!(["web UI", "testlib.h"].map(|it| !version.contains(it)), has);
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/deploy/check-build");
    let check = Command::new(script).arg(GAVEL).output().unwrap();
    assert_eq!(check.status.success(), has == [true; 2], "{check:?}");
}

#[test]
fn a_new_data_directory_is_private_whatever_the_umask() {
    // Without a broker, the gateway stops after it has created the directory.
    for command in ["admin init", "env list", "gateway --listen 127.0.0.1:0"] {
        let dir = tempfile::tempdir().unwrap();
        let script = format!("umask 0; exec \"$0\" {command} --data new/data");
        let mut shell = Command::new("sh");
        let output = shell
            .args(["-c", &script, GAVEL])
            .current_dir(&dir)
            .output();
        let mode = dir
            .path()
            .join("new/data")
            .metadata()
            .map(|it| it.mode() & 0o777);
        assert_eq!(mode.ok(), Some(0o700), "{command}: {output:?}");
    }
}

/// Starts the filter that `deploy/run` pipes the server's output to, and writes the given text to
/// it.
fn greeter(message: &str) -> Child {
    let greeter = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/deploy/greet"))
        .arg("./gavel")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    writeln!(greeter.stdin.as_ref().unwrap(), "{message}").unwrap();
    greeter
}

#[test]
fn greeting_shows_the_bound_address() {
    let server = Server::start(Options::default());
    let mut greeter = greeter(&format!("listening on {}", server.url()));
    let lines = BufReader::new(greeter.stdout.take().unwrap()).lines();
    let mut lines = lines.map(Result::unwrap);
    let greeting = format!("gavel is ready on {};", server.url());
    assert!(lines.any(|line| line.starts_with(&greeting)));
    assert!(greeter.wait().unwrap().success());
    let next = format!("  ./gavel submit --url {} ", server.url());
    assert!(lines.any(|line| line.starts_with(&next)));
}

#[test]
fn server_that_exits_early_is_not_announced_as_ready() {
    let mut server = Server::start(Options::default());
    server.kill();
    for message in ["[paths]", &format!("listening on {}", server.url())] {
        let output = greeter(message).wait_with_output().unwrap();
        assert!(output.status.success());
        assert_eq!(
            String::from_utf8_lossy(&output.stdout),
            format!("{message}\n")
        );
    }
}
