//! `gavel app`: creates an app from a prompt, a folder or a repository and prints its URL.

use std::collections::HashSet;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, ensure};
use gavel_config::units::{Span, parse_span};
use gavel_service::workspaces::views::WorkspaceView;
use serde_json::{Value, json};

use super::submit::ServerArgs;
use super::workspace::{ALL, state};
use super::workspace_files::read_folder;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// A description of the app, or a folder to upload (hidden files and links are skipped)
    #[arg(value_name = "PROMPT|FOLDER", required_unless_present = "repository")]
    wish: Option<String>,
    /// A repository with the app's sources
    #[arg(long)]
    repository: Option<String>,
    /// The branch, tag or commit of the repository
    #[arg(long = "ref", value_name = "REF", requires = "repository")]
    git_ref: Option<String>,
    /// The profile that builds and serves the app [default: openai for a prompt if the server has
    /// a model, otherwise static-site]
    #[arg(long)]
    profile: Option<String>,
    /// Lifetime of the app [default: set by the profile]
    #[arg(long, value_parser = parse_span)]
    ttl: Option<Span>,
    #[command(flatten)]
    server: ServerArgs,
}

/// Creates the app. The exit code is 1 if its workspace ends before the app is ready.
pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let (api, body) = (args.server.api()?, request(args)?);
    let mut view: WorkspaceView = api.ask("POST", ALL, Some(&body), &[])?.read()?;
    let (own, mut last_line) = (format!("{ALL}/{}", view.id), String::new());
    if !view.app {
        api.ask("DELETE", &own, None, &[])?;
        anyhow::bail!("the profile {} has no port", view.profile);
    }
    if args.profile.is_none() && body["prompt"].is_string() && view.profile == "static-site" {
        anstream::eprintln!(
            "note: the server has no model (apps.model_url), so the prompt only fills a template"
        );
    }
    let mut shown = HashSet::new();
    while view.url.is_none() && view.reason.is_none() {
        let line = format!(
            "{:3} % {} {}",
            view.progress,
            state(&view),
            view.logs.last().map_or("", String::as_str)
        );
        if std::mem::replace(&mut last_line, line) != last_line {
            anstream::eprintln!("{}", last_line.trim_end());
        }
        std::thread::sleep(Duration::from_millis(100));
        view = api.ask("GET", &own, None, &[])?.read()?;
        for notice in &view.notices {
            if shown.insert(notice.clone()) {
                anstream::eprintln!("note: {notice}");
            }
        }
    }
    let Some(url) = &view.url else {
        print_failure(&view);
        return Ok(ExitCode::FAILURE);
    };
    anstream::eprintln!(
        "100 % ready until {}, or: gavel workspace rm {:.8}",
        view.expires_at.unwrap_or_default(),
        view.id
    );
    anstream::println!("{url}");
    Ok(ExitCode::SUCCESS)
}

fn request(args: &Args) -> anyhow::Result<Value> {
    let repository = args.repository.as_deref().map(super::race::address);
    let mut body = json!({"profile": args.profile, "ttl": args.ttl, "repositoryUrl": repository});
    if let Some(name) = &args.git_ref {
        body["ref"] = json!(name);
    }
    let is_folder = |wish: &str| {
        Path::new(wish).is_dir() || ["./", "../", "/"].iter().any(|it| wish.starts_with(it))
    };
    match &args.wish {
        Some(folder) if is_folder(folder) => {
            let files = read_folder(Path::new(folder))
                .with_context(|| format!("failed to read the folder {folder}"))?;
            ensure!(!files.is_empty(), "{folder} has no files");
            body["files"] = json!(files);
        }
        Some(prompt) => body["prompt"] = json!(prompt),
        None => body["profile"] = json!(args.profile.as_deref().unwrap_or("static-site")),
    }
    Ok(body)
}

fn print_failure(view: &WorkspaceView) {
    for line in &view.logs {
        anstream::eprintln!("  | {line}");
    }
    anstream::eprintln!("gavel: {}", view.message.as_deref().unwrap_or_default());
    anstream::eprintln!("to see its output: gavel workspace attach {}", view.id);
    if view.files.is_some() {
        anstream::eprintln!("to get its files: gavel workspace download {}", view.id);
    }
}
