//! `gavel scoreboard`: computes the scoreboard of an ICPC event feed, without a server.

use std::fs::File;
use std::io::{self, BufReader};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, anyhow, ensure};
use contests::feed_replay::{Cutoff, Feed, FeedError, Standings};

use super::board::Board;
use super::table::plain;

/// The arguments of `gavel scoreboard`.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// A file with a Contest API event feed (2020-03 or later), or - for standard input
    feed: PathBuf,
    /// Counts only the submissions before this time: 4:00:00, 90m or 2027-01-09T13:00Z
    #[arg(long, value_name = "TIME")]
    at: Option<Cutoff>,
    /// Prints the scoreboard object of the Contest API 2023-06
    #[arg(long)]
    json: bool,
    /// Skips damaged lines with a warning; the result may then be wrong
    #[arg(long)]
    skip_invalid: bool,
}

/// Prints the scoreboard, and warnings to standard error.
///
/// # Errors
/// When the file cannot be read or is not an event feed.
pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    ensure!(
        !args.feed.starts_with("http:") && !args.feed.starts_with("https:"),
        "expected a file; download the feed with: curl 'URL?stream=false' | gavel scoreboard -"
    );
    let standings = score(args).map_err(|error| match error {
        FeedError::Line { .. } => {
            anyhow!("{error}; expected one JSON event on each line, see --skip-invalid")
        }
        _ => error.into(),
    });
    let standings = standings.with_context(|| args.feed.display().to_string())?;
    for warning in &standings.warnings {
        anstream::eprintln!("gavel: warning: {}", plain(warning));
    }
    match args.json {
        true => anstream::println!("{}", standings.to_json()),
        false => Board::print_once(&standings.contest, standings.rows),
    }
    Ok(ExitCode::SUCCESS)
}

fn score(args: &Args) -> Result<Standings, FeedError> {
    let feed = if args.feed == Path::new("-") {
        Feed::read(io::stdin().lock(), args.skip_invalid)
    } else {
        let file = File::open(&args.feed).map_err(FeedError::Read)?;
        Feed::read(BufReader::new(file), args.skip_invalid)
    };
    feed?.standings(args.at)
}
