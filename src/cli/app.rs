//! `gavel app`: creates an app from a prompt or a folder and prints its URL.

use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, ensure};
use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::json;

use super::submit::ServerArgs;
use super::workspace::{ALL, state};
use crate::client::api::NewFile;
use gavel_config::units::{Span, parse_span};
use gavel_service::views::workspaces::WorkspaceView;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// A description of the app, or a folder to upload (hidden files and links are skipped)
    #[arg(value_name = "PROMPT|FOLDER")]
    wish: String,
    /// The workspace profile that builds and serves the app
    #[arg(long, default_value = "static-site")]
    profile: String,
    /// Lifetime of the app [default: set by the profile]
    #[arg(long, value_parser = parse_span)]
    ttl: Option<Span>,
    #[command(flatten)]
    server: ServerArgs,
}

/// Creates the app. The exit code is 1 if its workspace ends before the app is ready.
pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let (api, folder) = (args.server.api()?, Path::new(&args.wish));
    let mut body = json!({"profile": args.profile, "ttl": args.ttl});
    if folder.is_dir()
        || ["./", "../", "/"]
            .iter()
            .any(|it| args.wish.starts_with(it))
    {
        let files = read(folder, "", &mut { judging::snippets::MOST_FILE_BYTES })
            .with_context(|| format!("failed to read the folder {}", args.wish))?;
        ensure!(!files.is_empty(), "{} has no files", args.wish);
        body["files"] = json!(files);
    } else {
        body["prompt"] = json!(args.wish);
    }
    let mut view: WorkspaceView = api.ask("POST", ALL, Some(&body), &[])?.read()?;
    let (own, mut last_line) = (format!("{ALL}/{}", view.id), String::new());
    if !view.app {
        api.ask("DELETE", &own, None, &[])?;
        anyhow::bail!("the profile {} has no port", args.profile);
    }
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
    }
    let Some(url) = view.url else {
        anstream::eprintln!(
            "gavel: {}; to see its output: gavel workspace attach {}",
            view.message.unwrap_or_default(),
            view.id
        );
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

/// Reads a folder recursively. Hidden files are skipped because they can contain version history
/// and keys, and every uploaded file may be served.
fn read(folder: &Path, below: &str, room: &mut u64) -> anyhow::Result<Vec<NewFile>> {
    let mut files = Vec::new();
    for entry in folder.read_dir()? {
        let entry = entry?;
        let (name, about) = (
            format!("{below}{}", entry.file_name().display()),
            entry.metadata()?,
        );
        if name[below.len()..].starts_with('.') || !about.is_dir() && !about.is_file() {
            anstream::eprintln!("skipped: {name}");
        } else if about.is_dir() {
            files.extend(read(&entry.path(), &format!("{name}/"), room)?);
        } else {
            *room = room
                .checked_sub(about.len())
                .context("it has more than 10 MiB")?;
            files.push(NewFile {
                name,
                content_base64: BASE64_STANDARD.encode(std::fs::read(entry.path())?),
            });
        }
    }
    Ok(files)
}
