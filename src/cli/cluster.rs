//! `gavel cluster`: shows the members of a cluster, and drains, resumes or removes one.

use std::collections::BTreeMap;
use std::process::ExitCode;

use anstream::{eprintln, println};
use anyhow::Context;
use clap::builder::NonEmptyStringValueParser;
use cluster::rules::presence::Role;
use comfy_table::Table;
use gavel_service::operations::cluster_status::{ClusterStatus, MemberView};
use gavel_service::operations::members::DrainView;
use judging::urls::escaped;
use serde_json::Value;

use super::submit::ServerArgs;
use super::table::{fitted, plain};
use crate::client::api::parse;

/// Subcommands of `gavel cluster`.
#[derive(clap::Subcommand)]
pub(crate) enum Args {
    /// Lists the members with their versions, readiness, lag, jobs and languages
    Status(Options),
    /// Makes a judgehost take no new work, or a gateway fail /readyz, until it is resumed
    Drain(Member),
    /// Lets a drained member work again
    Resume(Member),
    /// Forgets a gateway that is gone, so that the cluster no longer waits for it
    Remove {
        /// The gateway's name
        #[arg(value_parser = NonEmptyStringValueParser::new())]
        name: String,
        #[command(flatten)]
        options: Options,
    },
    /// Replaces a tenant's secret for per-request webhooks, and prints the new one
    RenewWebhookSecret {
        /// The tenant's name
        #[arg(value_parser = NonEmptyStringValueParser::new())]
        tenant: String,
        #[command(flatten)]
        options: Options,
    },
}

/// The member to drain or resume.
#[derive(clap::Args)]
pub(crate) struct Member {
    /// The member's name
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    name: String,
    /// Chooses between a gateway and a judgehost with the same name [default: both]
    #[arg(long, value_parser = ["gateway", "judgehost"])]
    role: Option<String>,
    #[command(flatten)]
    options: Options,
}

/// The server and the output format.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Prints JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArgs,
}

/// Runs the subcommand.
///
/// # Errors
/// When the server is unreachable, is not a gateway, or rejects the request.
pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    match args {
        Args::Status(options) => status(options)?,
        Args::Drain(member) => member.change("drain")?,
        Args::Resume(member) => member.change("resume")?,
        Args::Remove { name, options } => {
            let response = options.ask("DELETE", &format!("cluster/gateways/{}", escaped(name)))?;
            if options.json {
                println!("{response}");
            } else {
                println!("gateway {} is removed", plain(name));
            }
        }
        Args::RenewWebhookSecret { tenant, options } => {
            let path = format!("webhooks/secret/renew?tenant={}", escaped(tenant));
            let response = options.ask("POST", &path)?;
            if options.json {
                println!("{response}");
            } else {
                println!("{}", plain(response["secret"].as_str().unwrap_or_default()));
            }
        }
    }
    Ok(ExitCode::SUCCESS)
}

impl Options {
    fn ask(&self, method: &str, path: &str) -> anyhow::Result<Value> {
        let path = format!("/api/v1/{path}");
        self.server.api()?.ask(method, &path, None, &[])?.read()
    }
}

impl Member {
    fn change(&self, action: &str) -> anyhow::Result<()> {
        let query = self.role.as_ref().map(|role| format!("?role={role}"));
        let name = escaped(&self.name);
        let query = query.unwrap_or_default();
        let response = self
            .options
            .ask("POST", &format!("cluster/members/{name}/{action}{query}"))?;
        if self.options.json {
            println!("{response}");
            return Ok(());
        }
        let view: DrainView = parse(&response)?;
        for member in &view.members {
            let effect = match (view.drained, member.role) {
                (false, _) => "is resumed",
                (true, Role::Gateway) => "fails /readyz, and still answers requests",
                (true, Role::Judgehost) => "finishes its jobs, and takes no new work",
            };
            println!("{} {effect}", plain(&member.to_string()));
        }
        if !view.confirmed {
            eprintln!("warning: the change is stored, but the member has not confirmed it yet");
        }
        Ok(())
    }
}

fn status(options: &Options) -> anyhow::Result<()> {
    let system = options.ask("GET", "system")?;
    let response = system
        .get("cluster")
        .context("this server is not part of a cluster")?;
    if options.json {
        println!("{response}");
        return Ok(());
    }
    let status: ClusterStatus = parse(response)?;
    let text = |key: &str| plain(response[key].as_str().unwrap_or_default());
    println!("{}", table(&status));
    print_languages(&status.members);
    println!(
        "Broker: {}, as seen by gateway {}",
        text("broker"),
        text("name")
    );
    match status.last_replica_agreement_time() {
        Some(at) => println!(
            "Gateways: last agreed at {}",
            gavel_service::views::times::iso(at)
        ),
        None => println!("Gateways: not compared yet"),
    }
    for MemberView { says, .. } in &status.members {
        if let Some(disk) = &says.status.disk {
            super::admin::disk::print(&format!("Data of gateway {}", plain(&says.name)), disk);
        }
    }
    if response.get("reason").is_some() {
        println!("warning: the broker cannot be used: {}", text("reason"));
    }
    for warning in &status.warnings {
        println!("warning: {}", plain(warning));
    }
    Ok(())
}

fn table(status: &ClusterStatus) -> Table {
    let mut table = Table::new();
    table.set_header(["name", "role", "version", "state", "lag", "jobs", "slots"]);
    for MemberView { says, state, .. } in &status.members {
        let lag = says.status.lag_ms;
        let of_host = |count: usize| match says.role {
            Role::Judgehost => count.to_string(),
            Role::Gateway => String::new(),
        };
        let leader = if says.leads { " (leader)" } else { "" };
        table.add_row([
            plain(&says.name).into_owned(),
            format!("{}{leader}", says.role.name()),
            plain(&says.version).into_owned(),
            plain(state).into_owned(),
            lag.map(|ms| format!("{ms} ms")).unwrap_or_default(),
            of_host(says.running.len()),
            of_host(says.slots),
        ]);
    }
    for one in &status.absent {
        let state = match (one.stopped, one.drained) {
            (true, true) => "stopped, drained",
            (true, false) => "stopped",
            (false, true) => "absent, drained",
            (false, false) => "absent",
        };
        table.add_row([&*plain(&one.name), one.role.name(), "", state, "", "", ""]);
    }
    fitted(table)
}

/// Prints one line for each group of judgehosts that have the same languages.
fn print_languages(members: &[MemberView]) {
    let mut groups = BTreeMap::<String, Vec<&str>>::new();
    for MemberView { says, .. } in members.iter().filter(|it| it.says.role == Role::Judgehost) {
        let is_judging_off = says.status.judging_off;
        let note = match (says.testing, says.languages.is_empty()) {
            _ if is_judging_off => " (judging is off)",
            (true, _) => " (still testing)",
            (false, true) => "none",
            (false, false) => "",
        };
        groups
            .entry(says.languages.join(" ") + note)
            .or_default()
            .push(&says.name);
    }
    for (languages, hosts) in groups {
        println!(
            "Languages of {}: {}",
            plain(&hosts.join(", ")),
            plain(languages.trim())
        );
    }
}
