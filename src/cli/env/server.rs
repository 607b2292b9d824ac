//! Reads and changes the environments of a server or a cluster over HTTP, as an operator.

use std::fmt;
use std::fs::File;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use gavel_service::environments::views::{EnvironmentState, EnvironmentView};
use judging::urls::escaped;
use sandboxes::environments::{Environment, EnvironmentStore};
use serde::Deserialize;
use serde_json::{Value, json};

use super::target::{Listed, Target, find};
use crate::cli::table;
use crate::client::api::{Api, with_retries};
use crate::client::key;

const PATH: &str = "/api/v1/environments";
/// How long the command waits for the first judgehost to fetch and test an environment.
const TEST_TIMEOUT: Duration = Duration::from_mins(15);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The list in a server.
pub(super) struct Server {
    api: Api,
    url: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Page {
    environments: Vec<EnvironmentView>,
    next_cursor: Option<String>,
}

/// The context of an error that has occurred although the server has stored the environment.
#[derive(Debug)]
pub(super) struct StoredButOff(String);

impl fmt::Display for StoredButOff {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            out,
            "{} is stored, but has passed no test where programs run",
            self.0
        )
    }
}

impl Server {
    pub(super) fn new(url: &str, key_file: Option<&Path>) -> anyhow::Result<Self> {
        Ok(Self {
            api: Api::new(url, None, key::find(key_file)?)?,
            url: url.to_owned(),
        })
    }

    fn read(&self, name: &str) -> anyhow::Result<EnvironmentView> {
        with_retries(|| self.api.ask("GET", &path_of(name), None, &[]))?.read()
    }

    /// A server that refuses during a transfer closes the connection, and its reason is lost.
    fn check_upload(&self, name: &str, bytes: u64) -> anyhow::Result<()> {
        let path = format!("{PATH}?dryRun=true&name={}&bytes={bytes}", escaped(name));
        let response = self.api.ask("POST", &path, Some(&json!({})), &[])?;
        response.read::<Value>().map(drop)
    }

    /// Returns the faults of an environment, with commands that reach this server.
    fn faults(&self, view: &EnvironmentView) -> Vec<String> {
        let option = format!(" --server {}", judging::shell::quote(&self.url));
        let command = view.rebuild_command.replace(" > ", &format!("{option} > ")) + &option;
        let complete = |fault: &String| {
            let fault = fault.replace(" --server URL", &option);
            fault.replace(&view.rebuild_command, &command)
        };
        view.faults.iter().map(complete).collect()
    }

    /// Waits until a new environment has been tested where programs run, and fails if it is off.
    fn wait_until_tested(&self, mut view: EnvironmentView) -> anyhow::Result<()> {
        let name = view.name.clone();
        let began = Instant::now();
        if view.state == EnvironmentState::Pending {
            anstream::eprintln!("waiting until a judgehost has fetched and tested {name}");
        }
        while view.state == EnvironmentState::Pending && began.elapsed() < TEST_TIMEOUT {
            std::thread::sleep(POLL_INTERVAL);
            view = self.read(&name)?;
        }
        let faults = self.faults(&view);
        let faults = Vec::from_iter(faults.iter().map(|fault| table::plain(fault)));
        match view.state {
            EnvironmentState::On => {}
            EnvironmentState::Untested => {
                anstream::eprintln!("warning: no running judgehost has tested {name}");
            }
            EnvironmentState::Pending => bail!("no judgehost has it yet; see gavel env list"),
            EnvironmentState::Off => bail!(faults.join("\n")),
        }
        for fault in faults {
            anstream::eprintln!("warning: {fault}");
        }
        Ok(())
    }
}

impl Target for Server {
    fn location(&self) -> String {
        self.url.clone()
    }

    fn list(&self) -> anyhow::Result<Vec<Listed>> {
        let mut all = Vec::new();
        let mut cursor = Some(String::new());
        while let Some(after) = cursor {
            let path = format!("{PATH}?cursor={}", escaped(&after));
            let page: Page = with_retries(|| self.api.ask("GET", &path, None, &[]))?.read()?;
            all.extend(page.environments.into_iter().map(|view| Listed {
                faults: self.faults(&view),
                environment: Environment {
                    is_stored: view.stored,
                    // The name of its directory becomes part of a path here.
                    ..Environment::new(
                        view.recipe,
                        view.build.filter(|build| build.check().is_ok()),
                    )
                },
            }));
            cursor = page.next_cursor;
        }
        Ok(all)
    }

    fn check_accepts(&self, name: &str) -> anyhow::Result<()> {
        self.check_upload(name, 0)
    }

    fn add(&self, store: &EnvironmentStore, environment: Environment) -> anyhow::Result<()> {
        let name = &environment.recipe.name;
        let archive = environment.archive.as_ref();
        let archive = archive.context("a server needs its files; omit --no-build")?;
        self.check_upload(name, archive.bytes)?;
        let file = File::open(store.archive_path(archive)?)?;
        anstream::eprintln!("sending {} MiB", archive.bytes.div_ceil(1 << 20));
        let path = format!("{PATH}?name={}", escaped(name));
        let response = self.api.upload(&path, "application/octet-stream", &file)?;
        let tested = self.wait_until_tested(response.read()?);
        tested.with_context(|| StoredButOff(name.clone()))
    }

    fn set_default(&self, name: &str, default: bool) -> anyhow::Result<()> {
        find(&self.environments()?, name)?;
        let body = json!({"default": default});
        let response = self.api.ask("PATCH", &path_of(name), Some(&body), &[])?;
        response.read::<Value>().map(drop)
    }

    fn remove(&self, name: &str) -> anyhow::Result<()> {
        find(&self.environments()?, name)?;
        let response = self.api.ask("DELETE", &path_of(name), None, &[])?;
        response.read::<Value>().map(drop)
    }
}

fn path_of(name: &str) -> String {
    format!("{PATH}/{}", escaped(name))
}
