//! `gavel workspace`, `race` and `app`, in pipes and in a tmux terminal.

use std::process::Stdio;

use serde_json::json;

use super::{WorkspaceFixture, shell};
use crate::common::http::post;
use crate::common::server::GAVEL;
use crate::common::waiting::until;

struct Window<'a>(&'a WorkspaceFixture);

impl<'a> Window<'a> {
    fn of(fixture: &'a WorkspaceFixture, line: &str) -> Self {
        let window = Self(fixture);
        window.tmux(&format!("new -d -x 120 -y 30 '{GAVEL} {line} --url {}; echo code $? $(stty -a | grep -o .icanon); sleep 60'", fixture.url()));
        window
    }

    fn tmux(&self, line: &str) -> String {
        shell(
            self.0.dir.path(),
            &format!("tmux -u -f /dev/null -S ./tmux {line}"),
        )
    }

    fn shows(&self, parts: &[&str]) {
        until(&parts.join(" … "), || {
            self.tmux("capture-pane -p")
                .lines()
                .any(|line| parts.iter().all(|it| line.contains(it)))
        });
    }
}

impl Drop for Window<'_> {
    fn drop(&mut self) {
        println!("{}", self.tmux("capture-pane -p \\; kill-server || true"));
    }
}

fn gavel(fixture: &WorkspaceFixture, line: &str) -> String {
    shell(
        fixture.dir.path(),
        &format!("GAVEL_URL={} {GAVEL} {line}", fixture.url()),
    )
}

#[test]
fn attach_is_a_real_terminal_that_can_be_left() {
    let fixture = WorkspaceFixture::with(&[], &[]);
    let id = gavel(&fixture, "workspace new");
    let window = Window::of(&fixture, &format!("workspace attach {id:.6}"));
    window.shows(&["/work $"]);
    window.tmux("send 'while sleep 0.2; do stty size; done' Enter");
    window.shows(&["30 120"]);
    window.tmux("resize-window -x 100 -y 20");
    window.shows(&["20 100"]);
    window.tmux("send C-c");
    window.shows(&["^C"]);
    window.tmux("send C-]");
    window.shows(&["code 0 icanon"]);
    assert!(gavel(&fixture, "workspace list").contains(&id));
    gavel(&fixture, &format!("workspace rm {id}"));
    assert!(!gavel(&fixture, "workspace list").contains(&id));
}

#[test]
fn a_race_shows_both_terminals_takes_keys_and_names_the_winner() {
    let fixture = WorkspaceFixture::with(
        &[
            super::races::ELIDE,
            (
                "repo/build.sh",
                "echo Who?; read -r name; make; echo \"by $name\"; [ $name != standard ] || sleep 1",
            ),
        ],
        &[&super::builders::own_cpu()],
    );
    let window = Window::of(&fixture, "race repo");
    window.shows(&["Who?  ", "│"]);
    window.shows(&["│Who?"]);
    for (tool, end) in [
        ("elide", "elide: completed, bell"),
        ("standard", "elide wins"),
    ] {
        window.tmux("send C-o");
        window.shows(&["Keys go to", tool]);
        window.tmux(&format!("send {tool} Enter"));
        window.shows(&[end]);
    }
    window.shows(&["code 0 icanon"]);
    let piped = gavel(&fixture, "race repo --ref HEAD <<END\nBob\nEND");
    assert!(
        ["elide | by Bob", "standard | by Bob"]
            .iter()
            .all(|it| piped.contains(it))
            && (piped.ends_with(" wins") || piped.ends_with("tie between elide and standard")),
        "{piped}"
    );
}

#[test]
fn race_command_without_a_terminal_reports_throttling_while_still_running() {
    let files = [super::races::ELIDE, ("repo/build.sh", "sleep 600")];
    let fixture = WorkspaceFixture::with(&files, &[]);
    let run = json!({"language": "bash", "source": "sleep 60", "wallTimeLimitMs": 60_000});
    for _ in actors::pool::resources::allowed_cpus() {
        assert_eq!(post(fixture.url(), "/api/v1/runs", &run, &[]).status, 202);
    }
    let notes = fixture.dir.path().join("notes");
    let mut race = crate::common::people::gavel(&format!("race repo --url {}", fixture.url()))
        .current_dir(&fixture.dir)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(std::fs::File::create(&notes).unwrap())
        .spawn()
        .unwrap();
    until("the race names the setting", || {
        let printed = std::fs::read_to_string(&notes).unwrap();
        printed.contains("note: standard: this workspace is throttled")
    });
    race.kill().unwrap();
    race.wait().unwrap();
}

#[test]
fn a_prompt_and_a_folder_become_apps() {
    let fixture = WorkspaceFixture::with(&[], &[]);
    let fetch = |url: &str| shell(fixture.dir.path(), &format!("curl --noproxy '*' -s {url}"));
    assert!(fetch(&gavel(&fixture, "app 'a chess club'")).contains("A chess club"));
    shell(
        fixture.dir.path(),
        "rm repo/Makefile repo/a.c; echo Welcome >repo/index.html",
    );
    let url = gavel(&fixture, "app ./repo");
    assert!(fetch(&url).contains("Welcome"));
    assert!(fetch(&format!("{url}.git/HEAD")).contains("404"));
    assert_eq!(
        gavel(&fixture, &format!("workspace open {}", &url[7..15])),
        url
    );
}

#[test]
fn a_mistyped_path_or_a_url_is_no_prompt() {
    let fixture = WorkspaceFixture::with(&[], &[]);
    for options in [
        "my-ap/",
        "my-ap",
        "'my ap/'",
        "repo/a.c",
        "a/b",
        fixture.url(),
    ] {
        let printed = gavel(&fixture, &format!("app {options} 2>&1 || echo refused"));
        assert!(
            printed.contains("is not a") && printed.ends_with("refused"),
            "{printed}"
        );
    }
    assert_eq!(gavel(&fixture, "workspace list --all --json"), "[]");
}
