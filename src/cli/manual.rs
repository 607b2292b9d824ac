//! `gavel manual`: generates man pages, shell completions, the reference of commands and the
//! OpenAPI document, for packagers and manual installations. The command is hidden because only its
//! output is a public interface.

mod markdown;

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context;
use clap_complete::Shell;

/// The completion file of each shell, relative to a `share` directory.
const COMPLETIONS: [(Shell, &str); 3] = [
    (Shell::Bash, "bash-completion/completions/gavel"),
    (Shell::Fish, "fish/vendor_completions.d/gavel.fish"),
    (Shell::Zsh, "zsh/vendor-completions/_gavel"),
];

/// Arguments of `gavel manual`.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// A `share` directory: /usr/share, /usr/local/share, ~/.local/share
    directory: PathBuf,
}

/// Writes the files.
///
/// # Errors
/// When a file cannot be written.
pub(crate) fn run(args: &Args, mut command: clap::Command) -> anyhow::Result<ExitCode> {
    let commands = markdown::render(command.clone());
    let pages = args.directory.join("man/man1");
    make(&pages)?;
    clap_mangen::generate_to(command.clone(), &pages)
        .with_context(|| format!("failed to write to {}", pages.display()))?;
    for (shell, place) in COMPLETIONS {
        let path = args.directory.join(place);
        make(path.parent().unwrap_or(&args.directory))?;
        let mut file =
            File::create(&path).with_context(|| format!("failed to write {}", path.display()))?;
        clap_complete::generate(shell, &mut command, "gavel", &mut file);
    }
    let described = args.directory.join("doc/gavel");
    make(&described)?;
    fs::write(described.join("commands.md"), commands)
        .context("failed to write the reference of commands")?;
    fs::write(
        described.join("openapi.json"),
        gavel_api::openapi::full_document().to_string(),
    )
    .context("failed to write the OpenAPI document")?;
    Ok(ExitCode::SUCCESS)
}

fn make(directory: &Path) -> anyhow::Result<()> {
    fs::create_dir_all(directory)
        .with_context(|| format!("failed to create {}", directory.display()))
}
