//! `gavel contest export`: downloads the results, the sources or the package of a contest.

use std::path::PathBuf;

use gavel_service::contests::ExportFile;
use serde_json::{Value, json};

use super::Target;

/// The arguments of `gavel contest export`.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    target: Target,
    /// What to export
    file: ExportFile,
    /// The file to create, or - for standard output [default: the name of the export]
    #[arg(long, short, value_name = "PATH")]
    output: Option<PathBuf>,
    /// Shows the results that the public cannot see yet as pending
    #[arg(long)]
    frozen: bool,
}

impl Args {
    pub(super) fn run(self) -> anyhow::Result<()> {
        let name = self.file.name();
        let connection = &self.target.connection;
        let output = self.output.unwrap_or_else(|| name.into());
        let path = self
            .target
            .path(&format!("/exports/{name}?frozen={}", self.frozen));
        connection.server.api()?.save(&path, &output)?;
        let shown = output.display().to_string();
        if shown != "-" {
            connection.print(&json!({"file": shown}), |_: &Value| {
                anstream::println!("wrote {shown}")
            })?;
        }
        Ok(())
    }
}
