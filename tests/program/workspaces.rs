//! Servers with test-specific workspace profiles and a repository.

mod app_changes;
mod app_failures;
mod app_files;
mod app_restarts;
mod app_starts;
mod apps;
mod builders;
mod busy;
mod checks;
mod command_line;
mod deleting;
mod egress_proxy;
mod generators;
mod guides;
mod hostile;
mod races;
mod repositories;
mod terminals;
mod tools;

use std::process::Command;

use serde_json::json;

use crate::common::server::{Options, Server};
use crate::common::workspaces::{TerminalClient, make};

const SHELL: &str = "command = ['bash', '--norc']\n";

struct WorkspaceFixture {
    server: Server,
    dir: tempfile::TempDir,
}

impl WorkspaceFixture {
    /// Starts a server whose directory of profiles and repositories contains `files`.
    fn with(files: &[(&str, &str)], set: &[&str]) -> Self {
        let dir = tempfile::tempdir().unwrap();
        shell(dir.path(), "mkdir profiles tools repo");
        for (name, text) in files {
            std::fs::write(dir.path().join(name), text).unwrap();
        }
        shell(
            dir.path(),
            "chmod -R 755 tools; cd repo; echo 'int main() {}' >a.c; echo 'a:' >Makefile; git init -q; git add .; git commit -qm one",
        );
        let default = [
            "workspaces.profiles=profiles",
            "workspaces.repositories=repo",
            "workspaces.tools=tools",
            "languages.only=bash",
            "paths.problems=",
            "admission.user_bucket.burst=100",
        ];
        let options = Options {
            started_in: Some(dir.path().to_owned()),
            tests_languages: true,
            ..Options::default()
        };
        Self {
            server: Server::start(
                default
                    .iter()
                    .chain(set)
                    .fold(options, |all, one| all.with(one)),
            ),
            dir,
        }
    }

    fn url(&self) -> &str {
        self.server.url()
    }

    fn repository(&self) -> String {
        self.dir.path().join("repo").display().to_string()
    }

    fn shell(&self, profile: &str) -> TerminalClient {
        let mut seat =
            TerminalClient::at(self.url(), &make(self.url(), &json!({"profile": profile})));
        seat.sees("$");
        seat
    }

    /// The processes of its workspaces, spares included.
    fn processes(&self) -> Vec<u32> {
        let below = crate::common::left::descendants;
        let inits = below(self.server.pid())
            .into_iter()
            .filter(|it| it.1.starts_with("gavel-workspace"));
        inits
            .flat_map(|it| below(it.0).into_iter().chain([it]))
            .map(|it| it.0)
            .collect()
    }
}

/// The control groups of a server's workspaces.
fn groups(server: u32) -> String {
    shell(
        "/".as_ref(),
        &format!("find /sys/fs/cgroup -type d -path '*/gavel-idle/{server}-*/*' || true"),
    )
}

fn shell(dir: &std::path::Path, script: &str) -> String {
    let who = [
        "GIT_AUTHOR_NAME",
        "GIT_AUTHOR_EMAIL",
        "GIT_COMMITTER_NAME",
        "GIT_COMMITTER_EMAIL",
    ]
    .map(|it| (it, "test"));
    let output = Command::new("sh")
        .args(["-ec", &format!("umask 022; {script}")])
        .envs(who)
        .current_dir(dir)
        .output()
        .unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}
