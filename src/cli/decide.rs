//! `gavel decide`: makes, lists and undoes the jury's decisions.

use std::process::ExitCode;

use gavel_service::jury::views::decisions::{DecisionType, DecisionView, Decisions};
use serde_json::{Value, json};

use super::rejudge::{Common, escaped, print_table};

const PATH: &str = "/api/v1/decisions";

/// Subcommands of `gavel decide`.
#[derive(clap::Subcommand)]
pub(crate) enum Args {
    /// Sets the verdict of a submission
    Override {
        /// A submission's id
        submission: String,
        /// The verdict, such as AC or WA
        verdict: String,
        /// The score; needs the verdict AC
        #[arg(long)]
        score: Option<f64>,
        #[command(flatten)]
        why: Why,
    },
    /// Takes a submission off the scoreboards
    Ignore {
        /// A submission's id
        submission: String,
        #[command(flatten)]
        why: Why,
    },
    /// Adds penalty time to a team
    Penalty {
        /// A contest's id
        contest: String,
        /// A team's id
        team: String,
        /// The time to add
        minutes: u32,
        #[command(flatten)]
        why: Why,
    },
    /// Keeps a contest's submissions to a problem queued
    Pause {
        /// A contest's id
        contest: String,
        /// A problem's id
        problem: String,
        #[command(flatten)]
        why: Why,
    },
    /// Undoes a decision
    Undo {
        /// A decision's id
        id: String,
        #[command(flatten)]
        why: Why,
    },
    /// Lists the decisions about a contest or a submission
    List {
        /// A contest's id
        #[arg(
            long,
            required_unless_present = "submission",
            conflicts_with = "submission"
        )]
        contest: Option<String>,
        /// A submission's id
        #[arg(long)]
        submission: Option<String>,
        #[command(flatten)]
        common: Common,
    },
}

/// The options of a change.
#[derive(clap::Args)]
pub(crate) struct Why {
    /// The reason, which only staff see
    #[arg(long)]
    reason: String,
    #[command(flatten)]
    common: Common,
}

/// Runs a subcommand.
///
/// # Errors
/// When the server is unreachable or rejects the request.
pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    let (body, why) = match args {
        Args::Override {
            submission,
            verdict,
            score,
            why,
        } => (
            json!({"type": "override", "submission": submission, "verdict": verdict, "score": score}),
            why,
        ),
        Args::Ignore { submission, why } => {
            (json!({"type": "ignore", "submission": submission}), why)
        }
        Args::Penalty {
            contest,
            team,
            minutes,
            why,
        } => (
            json!({"type": "penalty", "contest": contest, "team": team, "minutes": minutes}),
            why,
        ),
        Args::Pause {
            contest,
            problem,
            why,
        } => (
            json!({"type": "pause", "contest": contest, "problem": problem}),
            why,
        ),
        Args::Undo { id, why } => {
            return post(&format!("{PATH}/{}/undo", escaped(&id)), json!({}), &why);
        }
        Args::List {
            contest,
            submission,
            common,
        } => {
            let field = if contest.is_some() {
                "contest"
            } else {
                "submission"
            };
            let id = escaped(&contest.or(submission).unwrap_or_default());
            let path = format!("{PATH}?{field}={id}");
            let all: Decisions = common.server.api()?.ask("GET", &path, None, &[])?.read()?;
            print(&common, &json!(all), all.decisions);
            return Ok(ExitCode::SUCCESS);
        }
    };
    post(PATH, body, &why)
}

fn post(path: &str, mut body: Value, why: &Why) -> anyhow::Result<ExitCode> {
    body["reason"] = json!(why.reason);
    let api = why.common.server.api()?;
    let decision: DecisionView = api.ask("POST", path, Some(&body), &[])?.read()?;
    print(&why.common, &json!(decision), vec![decision]);
    Ok(ExitCode::SUCCESS)
}

fn print(common: &Common, response: &Value, decisions: Vec<DecisionView>) {
    if common.json {
        return anstream::println!("{response}");
    }
    let rows = decisions.into_iter().map(|it| {
        let [team, problem, verdict] =
            [it.team, it.problem, it.verdict].map(Option::unwrap_or_default);
        let effect = match it.kind {
            DecisionType::Override => format!("{team} {problem}: set to {verdict}"),
            DecisionType::Ignore => format!("{team} {problem}: ignored"),
            DecisionType::Penalty => format!("{team}: {} minutes", it.minutes.unwrap_or(0)),
            DecisionType::Pause => format!("{problem}: paused"),
        };
        let undone = it.undone.map(|it| format!("{}: {}", it.by, it.reason));
        let reason = format!("{}: {}", it.by, it.reason);
        [
            it.id,
            effect.trim().to_owned(),
            reason,
            undone.unwrap_or_default(),
        ]
    });
    print_table(["id", "decision", "reason", "undone"], rows);
}
