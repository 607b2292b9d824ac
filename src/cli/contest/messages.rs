//! The subcommands of `gavel contest` for clarifications, balloons and the audit log.

use anstream::{eprintln, println};
use gavel_service::contests::{Balloons, ClarificationView, Clarifications};
use gavel_service::operations::audit::AuditPage;
use judging::urls::escaped;
use serde_json::json;

use super::Target;
use super::show::{table, text};
use crate::cli::problem::query;

/// The subcommands.
#[derive(clap::Subcommand)]
pub(crate) enum Args {
    /// Sends an announcement to all teams, or to one
    Announce {
        #[command(flatten)]
        target: Target,
        /// The message
        text: String,
        /// The id or label of the problem that it is about
        #[arg(long)]
        problem: Option<String>,
        /// The only team that gets it
        #[arg(long)]
        team: Option<String>,
        /// Also shows it to the teams that have not started their window
        #[arg(long)]
        before_start: bool,
    },
    /// Lists questions, answers and announcements
    Clarifications {
        #[command(flatten)]
        target: Target,
        /// Only the questions that wait for an answer
        #[arg(long)]
        unanswered: bool,
    },
    /// Answers a question
    Answer {
        #[command(flatten)]
        target: Target,
        /// The question's id
        question: String,
        /// The answer
        text: String,
        /// Shows the question and the answer to everybody
        #[arg(long)]
        public: bool,
    },
    /// Lists balloons, or marks one as delivered
    Balloons {
        #[command(flatten)]
        target: Target,
        /// Marks the balloon of this team and problem as delivered
        #[arg(long, num_args = 2, value_names = ["TEAM", "PROBLEM"])]
        deliver: Option<Vec<String>>,
    },
    /// Shows the audit log, newest first
    Audit {
        #[command(flatten)]
        target: Target,
        /// The number of entries, at most 1000 [default: 100]
        #[arg(long, value_name = "N")]
        limit: Option<u32>,
        /// Only entries before the one with this id
        #[arg(long, value_name = "ID")]
        before: Option<String>,
    },
}

impl Args {
    pub(super) fn run(self) -> anyhow::Result<()> {
        match self {
            Self::Announce {
                target,
                text,
                problem,
                team,
                before_start,
            } => {
                let mut body = json!({"text": text, "problem": problem, "team": team});
                if before_start {
                    body["beforeStart"] = json!(true);
                }
                target.run(("POST", "/announcements"), Some(&body), clarification)
            }
            Self::Clarifications { target, unanswered } => {
                let mut list = target.ask("GET", "/clarifications", None)?;
                // Filters the JSON itself, so that `--json` prints the entries unchanged.
                if let Some(all) = list["clarifications"].as_array_mut() {
                    all.retain(|it| !unanswered || it["answer"].is_null());
                }
                target.connection.print(&list, |list: &Clarifications| {
                    list.clarifications.iter().for_each(clarification);
                })
            }
            Self::Answer {
                target,
                question,
                text,
                public,
            } => {
                let rest = format!("/clarifications/{}/answer", escaped(&question));
                let body = json!({"text": text, "public": public});
                target.run(("POST", &rest), Some(&body), clarification)
            }
            Self::Balloons { target, deliver } => {
                if let Some([team, problem]) = deliver.as_deref() {
                    deliver_balloon(&target, team, problem)?;
                }
                target.run(("GET", "/balloons"), None, balloons)
            }
            Self::Audit {
                target,
                limit,
                before,
            } => {
                let query = query([
                    ("limit", limit.map(|it| it.to_string())),
                    ("cursor", before.as_deref().map(AuditPage::cursor_after)),
                ]);
                target.run(("GET", &format!("/audit?{query}")), None, audit)
            }
        }
    }
}

/// `problem` is an id or a label.
fn deliver_balloon(target: &Target, team: &str, problem: &str) -> anyhow::Result<()> {
    let problems = target.view()?.problems;
    let labelled = problems.iter().find(|it| it.label == problem);
    let id = labelled.map_or(problem, |it| it.id.as_str());
    let rest = format!("/balloons/{}/{}", escaped(team), escaped(id));
    target.ask("POST", &rest, None).map(drop)
}

/// Indents the texts, so that a question cannot imitate an answer or another entry.
fn clarification(one: &ClarificationView) {
    let mut heading = vec![text(&one.id), text(&one.at)];
    for (name, value) in [
        ("team", &one.team),
        ("problem", &one.problem),
        ("category", &one.category),
    ] {
        if let Some(value) = value {
            heading.push(format!("{name} {}", text(value).replace('\n', " ")));
        }
    }
    heading.extend(one.public.then(|| "public".to_owned()));
    heading.extend(one.answer.is_none().then(|| "unanswered".to_owned()));
    println!("{}", heading.join("  "));
    let earlier = one
        .earlier_answers
        .iter()
        .map(|it| (text(&it.answer), "Earlier A"));
    let question = std::iter::once((text(&one.question), "Q"));
    for (message, mark) in question.chain(earlier).chain([(text(&one.answer), "A")]) {
        message
            .lines()
            .for_each(|line| println!("  {mark}: {line}"));
    }
    for warning in &one.warnings {
        eprintln!("warning: {}", text(warning));
    }
}

fn balloons(list: &Balloons) {
    table(&list.balloons, |it| {
        [
            ("minute", text(&it.minute)),
            ("team", text(&it.team)),
            ("teamName", text(&it.team_name)),
            ("location", text(&it.location)),
            ("label", text(&it.label)),
            ("color", text(&it.color)),
            ("firstToSolve", text(&it.first_to_solve)),
            ("deliveredAt", text(&it.delivered_at)),
        ]
    });
}

fn audit(page: &AuditPage) {
    table(&page.entries, |it| {
        [
            ("at", text(&it.at)),
            ("user", text(&it.user)),
            ("action", text(&it.action)),
            ("detail", text(&it.detail)),
        ]
    });
    if let Some(last) = page.entries.last().filter(|_| page.next_cursor.is_some()) {
        eprintln!("for older entries, add --before {}", text(&last.id));
    }
}
