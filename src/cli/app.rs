//! `gavel app`: creates an app from a prompt, a folder or a repository and prints its URL.

use std::collections::HashSet;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, ensure};
use gavel_config::units::{TimeSpan, parse_span};
use gavel_service::workspaces::views::WorkspaceView;
use serde_json::{Value, json};

use super::submit::ServerArgs;
use super::workspace::{ALL, state};
use super::workspace_files::read_folder;
use crate::client::api::Api;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// A description of the app, or a folder to upload (hidden files and links are skipped)
    #[arg(value_name = "PROMPT|FOLDER", required_unless_present_any = ["repository", "prompt"])]
    wish: Option<String>,
    /// A description that may look like a path, or a change to the folder or the repository
    #[arg(long, value_name = "TEXT")]
    prompt: Option<String>,
    /// Runs the generator even if the same prompt was generated within the last hour
    #[arg(long)]
    regenerate: bool,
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
    ttl: Option<TimeSpan>,
    #[command(flatten)]
    server: ServerArgs,
}

/// Creates the app. The exit code is 1 if its workspace ends before the app is ready.
pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let api = args.server.api()?;
    let body = request(args)?;
    let view: WorkspaceView = api.ask("POST", ALL, Some(&body), &[])?.read()?;
    if !view.app {
        api.ask("DELETE", &format!("{ALL}/{}", view.id), None, &[])?;
        anyhow::bail!("the profile {} has no port", view.profile);
    }
    if args.profile.is_none() && body["prompt"].is_string() && view.profile == "static-site" {
        anstream::eprintln!(
            "note: the server has no model (apps.model_url), so the prompt only fills a template"
        );
    }
    follow(&api, view)
}

pub(super) fn is_changing(view: &WorkspaceView) -> bool {
    view.change
        .as_ref()
        .is_some_and(|it| json!(it.state) == "running")
}

/// Shows the progress of a new or changed app, and prints its URL.
pub(super) fn follow(api: &Api, mut view: WorkspaceView) -> anyhow::Result<ExitCode> {
    let own = format!("{ALL}/{}", view.id);
    let mut last_line = String::new();
    let mut shown = HashSet::new();
    while (view.url.is_none() || is_changing(&view)) && view.reason.is_none() {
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
    if let Some(why) = view.change.as_ref().and_then(|it| it.message.as_ref()) {
        anstream::eprintln!("gavel: {why}\nthe earlier version is running at {url}");
        return Ok(ExitCode::FAILURE);
    }
    if view.reused && view.change.is_none() {
        anstream::eprintln!("note: the files are from the cache; --regenerate writes new ones");
    }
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
    if args.regenerate {
        body["regenerate"] = json!(true);
    }
    body["prompt"] = json!(args.prompt);
    match &args.wish {
        Some(folder) if Path::new(folder).is_dir() => {
            let files = read_folder(Path::new(folder))
                .with_context(|| format!("failed to read the folder {folder}"))?;
            ensure!(!files.is_empty(), "{folder} has no files");
            body["files"] = json!(files);
        }
        Some(url) if is_url(url) => {
            anyhow::bail!("a URL is not a prompt; use --repository URL to start a repository")
        }
        Some(path) if is_path(path) || args.prompt.is_some() => {
            anyhow::bail!("{path} is not a folder; use --prompt if it describes the app")
        }
        Some(prompt) => body["prompt"] = json!(prompt),
        None if args.prompt.is_some() => {}
        None => body["profile"] = json!(args.profile.as_deref().unwrap_or("static-site")),
    }
    Ok(body)
}

fn is_url(text: &str) -> bool {
    let text = text.trim();
    !text.contains(char::is_whitespace) && (text.contains("://") || text.starts_with("git@"))
}

/// Whether a text looks more like the name of a file or folder than like a description.
fn is_path(text: &str) -> bool {
    let text = text.trim();
    // Some languages write sentences without spaces.
    let is_name = !text.contains(char::is_whitespace)
        && (text.contains(['/', '\\']) || text.is_ascii() && text.contains(['.', '-', '_']));
    is_name
        || Path::new(text).exists()
        || text.ends_with('/') && !text.contains("://")
        || ["./", "../", "/", "~/"]
            .iter()
            .any(|it| text.starts_with(it))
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
