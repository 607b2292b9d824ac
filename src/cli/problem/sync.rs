//! `gavel problem sync`: makes the caller's problems on a server equal to a folder, or fails.
//!
//! **Invariants**: a problem is sent unless its last sync had the same files. The server decides
//! whether it may replace the version in use, also in a dry run. Nothing is deleted without
//! `--delete`, after any problem has failed, or while a directory is skipped.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anstream::{eprintln, println};
use anyhow::{anyhow, ensure};
use gavel_api::Identity;
use gavel_service::Scope;
use gavel_service::problems::{EditConflict, ProblemError};
use judging::ids::ContentHash;
use judging::tenants::OPERATOR_TENANT;
use judging::urls::escaped;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::folder::Folder;
use super::local::{LocalProblem, Waivers, default_id, is_json};
use super::show::{self, items, text};
use super::{PROBLEMS, VISIBILITIES, imports};
use crate::cli::submit::ServerArgs;
use crate::client::api::{Api, parse, with_retries};

/// Arguments of `gavel problem sync`.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// A folder with a directory, an archive or a JSON file for each problem
    dir: PathBuf,
    /// Has the server check everything, and changes nothing
    #[arg(long)]
    dry_run: bool,
    /// Lets the folder win over whatever was changed on the server
    #[arg(long)]
    force: bool,
    /// Deletes your uploaded problems that the folder does not have
    #[arg(long)]
    delete: bool,
    /// Who may read the problems and submit to them [default: unchanged; private for a new one]
    #[arg(long, value_parser = VISIBILITIES)]
    visibility: Option<String>,
    #[command(flatten)]
    waivers: Waivers,
    /// Prints JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArgs,
}

/// A problem in the server's list.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct RemoteProblem {
    id: String,
    package: ContentHash,
    /// That of the version in use.
    source_hash: Option<ContentHash>,
    /// That of the last sync.
    synced_source_hash: Option<ContentHash>,
    visibility: String,
    uploaded: bool,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Status {
    New,
    Changed,
    #[default]
    Unchanged,
    Failed,
    /// Only the server has it.
    Extra,
    Deleted,
}

/// What has happened to a problem, or would happen without `--dry-run`.
#[derive(Default, Serialize)]
struct Outcome {
    id: String,
    status: Status,
    /// Whether its files are sent.
    sent: bool,
    /// The response to the upload, or to the change of the visibility.
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<Value>,
    /// The verdicts that came from other test data, if a version was replaced.
    #[serde(skip_serializing_if = "Option::is_none")]
    outdated: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
}

struct Synchronisation<'a> {
    args: &'a Args,
    api: Api,
    outcomes: Vec<Outcome>,
}

/// Returns 1 if a problem has failed, or if a deletion was withheld.
pub(super) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let folder = Folder::read(&args.dir)?;
    let mut sync = Synchronisation {
        args,
        api: args.server.api()?,
        outcomes: Vec::new(),
    };
    let mut remote = sync.own_problems()?;
    for (id, path) in &folder.problems {
        let outcome = sync.update(id, path, remote.remove(id).as_ref());
        sync.report(id, outcome)?;
    }
    for path in &folder.skipped {
        let id = default_id(path);
        let reason = format!("{} has no problem", text(&path.to_string_lossy()));
        match remote.remove(&id) {
            Some(_) => sync.report(&id, Err(anyhow!(reason)))?,
            None => eprintln!("skipped: {reason}"),
        }
    }
    for path in &folder.nested {
        let id = default_id(path);
        if remote.remove(&id).is_some() {
            let shown = text(&path.to_string_lossy());
            sync.report(&id, Err(anyhow!("{shown} has no problem of its own")))?;
        }
    }
    let obstacle = sync.obstacle_to_deleting(&folder);
    let deletes = args.delete && obstacle.is_none();
    for problem in remote.values().filter(|it| it.uploaded) {
        let outcome = sync.remove(problem, deletes);
        sync.report(&problem.id, outcome)?;
    }
    let withheld = obstacle.filter(|_| args.delete && sync.count(Status::Extra) > 0);
    sync.summarise();
    if let Some(reason) = &withheld {
        eprintln!("nothing is deleted, because {reason}");
    }
    let has_failed = sync.count(Status::Failed) > 0 || withheld.is_some();
    Ok(ExitCode::from(u8::from(has_failed)))
}

impl Synchronisation<'_> {
    fn ask(
        &self,
        method: &str,
        path: &str,
        body: Option<&Value>,
        headers: &[(&str, &str)],
    ) -> anyhow::Result<Value> {
        with_retries(|| self.api.ask(method, path, body, headers))?.read()
    }

    /// Lists the problems of the caller's tenant by id.
    fn own_problems(&self) -> anyhow::Result<BTreeMap<String, RemoteProblem>> {
        let me: Identity = parse(&self.ask("GET", "/api/v1/whoami", None, &[])?)?;
        ensure!(
            me.scopes.contains(&Scope::Upload),
            "this needs a key with the scope upload; see GAVEL_KEY and --key-file"
        );
        // Such a server would ignore `dryRun` and `replace`.
        ensure!(
            me.server_version.is_some(),
            "the server is older than this command; upgrade it, or use its own release of gavel"
        );
        let owner = escaped(me.tenant.as_deref().unwrap_or(OPERATOR_TENANT));
        let list = self.ask("GET", &format!("{PROBLEMS}?owner={owner}"), None, &[])?;
        let all: Vec<RemoteProblem> = parse(&list["problems"])?;
        Ok(all.into_iter().map(|it| (it.id.clone(), it)).collect())
    }

    /// Makes the server's problem match the folder's.
    fn update(
        &self,
        id: &str,
        path: &Path,
        remote: Option<&RemoteProblem>,
    ) -> anyhow::Result<Outcome> {
        ensure!(!id.contains('~'), "the id must not name a tenant");
        let local = LocalProblem::read(path, id, &self.args.waivers)?;
        let source_hash = local.source_hash()?;
        let synced = remote.filter(|it| it.synced_source_hash == Some(source_hash));
        let same = synced.filter(|it| it.source_hash == Some(source_hash));
        if synced.is_some() && same.is_none() && !self.args.force {
            return Err(ProblemError::Edited(EditConflict::UnchangedFiles).into());
        }
        let visibility = self.args.visibility.as_ref();
        if same.is_some_and(|it| visibility.is_none_or(|wanted| *wanted == it.visibility)) {
            return Ok(Outcome::default());
        }
        let mut outcome = Outcome {
            status: remote.map_or(Status::New, |_| Status::Changed),
            sent: same.is_none(),
            ..Outcome::default()
        };
        if self.args.dry_run && !outcome.sent {
            return Ok(outcome);
        }
        let address = format!("{PROBLEMS}/{}", escaped(id));
        let mut settings =
            Map::from_iter(visibility.map(|it| ("visibility".to_owned(), json!(it))));
        let version = if outcome.sent {
            // A JSON problem states its own waivers.
            if !is_json(path) {
                settings.extend(self.args.waivers.settings());
            }
            let replace = if self.args.force { "forced" } else { "checked" };
            let dry_run = self.args.dry_run.to_string();
            let parameters = [("replace", replace), ("dryRun", dry_run.as_str())];
            let send = || local.send(&self.api, &settings, Some(source_hash), &parameters);
            let response = with_retries(send)?;
            imports::stored_version(&self.api, response.read()?)?
        } else {
            self.ask("PATCH", &address, Some(&settings.into()), &[])?
        };
        let previous = version.get("previousHash");
        let is_replaced = previous.is_some_and(|hash| *hash != version["hash"]);
        if version["changed"] == false {
            outcome.status = Status::Unchanged;
        } else if is_replaced && !self.args.dry_run {
            match self.ask("GET", &format!("{address}/outdated"), None, &[]) {
                Ok(outdated) => outcome.outdated = Some(outdated),
                Err(error) => eprintln!(
                    "warning: {}: failed to count outdated verdicts: {error:#}",
                    text(&id)
                ),
            }
        }
        outcome.version = Some(version);
        Ok(outcome)
    }

    /// Says why a problem that only the server has may still belong to the folder.
    fn obstacle_to_deleting(&self, folder: &Folder) -> Option<String> {
        if self.count(Status::Failed) > 0 {
            return Some("a problem has failed".to_owned());
        }
        let shown = text(&folder.skipped_directory()?.to_string_lossy());
        Some(format!(
            "{shown} was skipped; restore its problems, or move it out of the folder"
        ))
    }

    /// Handles a problem that the folder does not have.
    fn remove(&self, problem: &RemoteProblem, deletes: bool) -> anyhow::Result<Outcome> {
        if deletes {
            let dry_run = self.args.dry_run;
            let address = format!("{PROBLEMS}/{}?dryRun={dry_run}", escaped(&problem.id));
            let tag = format!("\"{}\"", problem.package);
            self.ask("DELETE", &address, None, &[("If-Match", &tag)])?;
        }
        Ok(Outcome {
            status: if deletes {
                Status::Deleted
            } else {
                Status::Extra
            },
            ..Outcome::default()
        })
    }

    fn report(&mut self, id: &str, outcome: anyhow::Result<Outcome>) -> anyhow::Result<()> {
        let mut outcome = outcome.unwrap_or_else(|error| Outcome {
            status: Status::Failed,
            error: Some(format!("{error:#}")),
            ..Outcome::default()
        });
        id.clone_into(&mut outcome.id);
        if !self.args.json {
            self.print(&outcome)?;
        }
        self.outcomes.push(outcome);
        Ok(())
    }

    fn print(&self, outcome: &Outcome) -> anyhow::Result<()> {
        let id = text(&outcome.id);
        match (outcome.status, &outcome.version) {
            (Status::Unchanged, _) => {}
            (Status::Failed, _) => eprintln!("{id}: failed: {}", text(&outcome.error)),
            (Status::New, Some(version)) if self.args.dry_run => {
                println!("{id}: would be created");
                show::warnings(items(&version["warnings"]));
            }
            (_, Some(version)) if self.args.dry_run => {
                println!("{id}: would be changed");
                show::warnings(items(&version["warnings"]));
            }
            (_, Some(version)) => show::uploaded(version, false)?,
            (Status::New | Status::Changed, None) => println!("{id}: would get another visibility"),
            (Status::Extra, None) => println!("{id}: is not in the folder"),
            (Status::Deleted, None) if self.args.dry_run => println!("{id}: would be deleted"),
            (Status::Deleted, None) => println!("{id}: is deleted"),
        }
        Ok(())
    }

    fn count(&self, status: Status) -> usize {
        self.outcomes
            .iter()
            .filter(|it| it.status == status)
            .count()
    }

    fn summarise(&self) {
        if self.args.json {
            return println!(
                "{}",
                json!({"dryRun": self.args.dry_run, "problems": self.outcomes})
            );
        }
        let counts = [
            (Status::New, "new"),
            (Status::Changed, "changed"),
            (Status::Unchanged, "unchanged"),
            (Status::Deleted, "deleted"),
            (Status::Extra, "not in the folder"),
            (Status::Failed, "failed"),
        ];
        let counts = counts.map(|(status, name)| format!("{} {name}", self.count(status)));
        let mode = if self.args.dry_run { "dry run: " } else { "" };
        println!("{mode}{}", counts.join(", "));
        for Outcome { id, outdated, .. } in &self.outcomes {
            let Some(outdated) = outdated else { continue };
            let groups = items(&outdated["groups"]).iter();
            let count: u64 = groups.filter_map(|it| it["submissions"].as_u64()).sum();
            let more = if outdated["incomplete"] == true {
                " or more"
            } else {
                ""
            };
            if count > 0 {
                println!(
                    "outdated verdicts of {}: {count}{more}; see `gavel rejudge start`",
                    text(id)
                );
            }
        }
        if self.count(Status::Extra) > 0 && !self.args.delete {
            println!("to delete those that are not in the folder, add --delete");
        }
    }
}
