//! `gavel app`: a prompt or a folder becomes an app, and its address is printed.

use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, ensure};
use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::json;

use super::submit::ServerArgs;
use super::workspace::{ALL, state};
use crate::client::api::NewFile;
use crate::config::units::{Span, parse_span};
use crate::service::views::workspaces::WorkspaceView;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// What it should be; or a folder, of which hidden files and links are left out
    #[arg(value_name = "PROMPT|FOLDER")]
    wish: String,
    /// What makes and serves it
    #[arg(long, default_value = "static-site")]
    profile: String,
    /// How long it lives [default: as its profile says]
    #[arg(long, value_parser = parse_span)]
    ttl: Option<Span>,
    #[command(flatten)]
    server: ServerArgs,
}

/// The exit code is 1 where it ended before it was ready.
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
    let (own, mut said) = (format!("{ALL}/{}", view.id), String::new());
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
        if std::mem::replace(&mut said, line) != said {
            anstream::eprintln!("{}", said.trim_end());
        }
        std::thread::sleep(Duration::from_millis(100));
        view = api.ask("GET", &own, None, &[])?.read()?;
    }
    let Some(url) = view.url else {
        anstream::eprintln!(
            "gavel: {}; what it wrote: gavel workspace attach {}",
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

/// Hidden files hold histories and keys, and everything here may be served.
fn read(folder: &Path, below: &str, room: &mut u64) -> anyhow::Result<Vec<NewFile>> {
    let mut files = Vec::new();
    for entry in folder.read_dir()? {
        let entry = entry?;
        let (name, about) = (
            format!("{below}{}", entry.file_name().display()),
            entry.metadata()?,
        );
        if name[below.len()..].starts_with('.') || !about.is_dir() && !about.is_file() {
            anstream::eprintln!("left out: {name}");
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
