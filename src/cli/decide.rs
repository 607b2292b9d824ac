//! `gavel decide`: makes, lists and undoes the jury's decisions.

use std::process::ExitCode;

use anyhow::Context;
use gavel_service::jury::views::decisions::{DecisionType, DecisionView, Decisions};
use judging::ids::SubmissionId;
use judging::urls::escaped;
use serde_json::{Value, json};

use super::preview;
use super::rejudge::{Common, print_table};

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
        /// The points of a subtask, by its name or number; the others keep theirs
        #[arg(long, value_name = "NAME=POINTS", value_parser = subtask)]
        subtask: Vec<(String, f64)>,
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
    /// Shows whose score, rank or clock would change, and changes nothing
    #[arg(long)]
    dry_run: bool,
    /// The contest for --dry-run, if the submission was deleted
    #[arg(long = "in", value_name = "CONTEST", requires = "dry_run")]
    in_contest: Option<String>,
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
            subtask,
            why,
        } => {
            let mut body = json!({"type": "override", "submission": submission, "verdict": verdict, "score": score});
            for (name, points) in subtask {
                body["subtasks"][name] = json!(points);
            }
            (body, why)
        }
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
        Args::Undo { id, why } if why.dry_run => return dry_run(&json!({"undo": id}), &why),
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
    if why.dry_run {
        return dry_run(&json!({"decision": body}), why);
    }
    let api = why.common.server.api()?;
    let decision: DecisionView = api.ask("POST", path, Some(&body), &[])?.read()?;
    if !why.common.json {
        preview::warn(&decision.warnings);
    }
    print(&why.common, &json!(decision), vec![decision]);
    Ok(ExitCode::SUCCESS)
}

fn dry_run(correction: &Value, why: &Why) -> anyhow::Result<ExitCode> {
    let decision = &correction["decision"];
    let server = &why.common.server;
    // A decision's id is `SUBMISSION.TOKEN` or `TOKEN.CONTEST`.
    let (submission, contest) = match correction["undo"]
        .as_str()
        .and_then(|it| it.split_once('.'))
    {
        Some((first, _)) if first.parse::<SubmissionId>().is_ok() => (Some(first), None),
        Some((_, contest)) => (None, Some(contest)),
        None => (
            decision["submission"].as_str(),
            decision["contest"].as_str(),
        ),
    };
    let mut contest = why.in_contest.clone().or(contest.map(str::to_owned));
    if let (None, Some(id)) = (&contest, submission) {
        let path = format!("/api/v1/submissions/{}", escaped(id));
        let found: Value = server.api()?.ask("GET", &path, None, &[])?.read()?;
        contest = found["contest"].as_str().map(str::to_owned);
    }
    let contest = contest.context("only a decision in a contest has a preview")?;
    preview::run(server, why.common.json, &contest, correction)?;
    Ok(ExitCode::SUCCESS)
}

fn subtask(text: &str) -> Result<(String, f64), &'static str> {
    let parts = text.rsplit_once('=');
    parts
        .and_then(|(name, points)| Some((name.to_owned(), points.parse().ok()?)))
        .ok_or("expected a name and points, such as small=20")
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
