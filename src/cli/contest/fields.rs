//! The flags that set the fields of a contest or a team.

use std::fs::File;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow};
use contests::ContestProblem;
use contests::logos::Logo;
use serde_json::{Map, Value, json};

use super::Edit;

/// The settings of a contest.
#[derive(clap::Args)]
pub(crate) struct ContestFields {
    /// The name
    #[arg(long)]
    name: Option<String>,
    /// The full name
    #[arg(long, value_name = "NAME")]
    formal_name: Option<String>,
    /// The start, such as 2027-01-09T09:00:00Z or "2027-01-09 09:00 Europe/Berlin"
    #[arg(long, value_name = "TIME")]
    start: Option<String>,
    /// The length, such as 5h
    #[arg(long, value_name = "LENGTH", conflicts_with = "end")]
    duration: Option<String>,
    /// The end
    #[arg(long, value_name = "TIME")]
    end: Option<String>,
    /// How long before the end the public scoreboard freezes; 0 for never
    #[arg(long, value_name = "LENGTH")]
    freeze: Option<String>,
    /// When all results become public; empty for a manual thaw
    #[arg(long, value_name = "TIME")]
    thaw: Option<String>,
    /// The zone of local times, such as Europe/Berlin
    #[arg(long, value_name = "ZONE")]
    time_zone: Option<String>,
    /// The ids of all problems, in their order
    #[arg(long, value_name = "ID", value_delimiter = ',')]
    problems: Option<Vec<String>>,
    /// How teams are ranked
    #[arg(long, value_parser = ["icpc", "ioi", "ioi-best", "ioi-last", "atcoder"])]
    scoring: Option<String>,
    /// Moves a contest that started before an upgrade to the newest scoring rules
    #[arg(long, value_name = "N")]
    scoring_version: Option<u32>,
    /// The penalty for a rejected submission
    #[arg(long, value_name = "MINUTES")]
    penalty: Option<u32>,
    /// The numbers of gold, silver and bronze medals
    #[arg(long, value_name = "G,S,B", value_parser = medals)]
    medals: Option<Value>,
    /// What teams learn about secret testcases
    #[arg(long, value_parser = ["verdict", "testcase", "full"])]
    feedback: Option<String>,
    /// The allowed languages; empty for all
    #[arg(long, value_name = "ID", value_delimiter = ',')]
    languages: Option<Vec<String>>,
    /// Whether everybody can view the contest and its scoreboard [default: false]
    #[arg(long, value_name = "BOOL")]
    public: Option<bool>,
    /// Whether an unknown team is added by its first submission
    #[arg(long, value_name = "BOOL")]
    open_registration: Option<bool>,
    /// Whether teams see their programs' output on samples
    #[arg(long, value_name = "BOOL")]
    sample_outputs: Option<bool>,
    /// Whether Python starts once for a submission and forks for each testcase
    #[arg(long, value_name = "BOOL")]
    fork_server: Option<bool>,
    /// Who sees the scoreboard and other teams
    #[arg(long, value_name = "WHO", value_parser = ["everyone", "teams", "staff"])]
    scoreboard_visibility: Option<String>,
    /// How long each team has from its own start; 0 for a common start
    #[arg(long, value_name = "LENGTH")]
    window: Option<String>,
    /// The most tries of a team for each problem; 0 for no limit
    #[arg(long, value_name = "N")]
    max_tries: Option<u32>,
    /// Whether users can take part with their own clock after the end
    #[arg(long, value_name = "BOOL")]
    virtual_participation: Option<bool>,
    /// A text file with rules for contestants
    #[arg(long, value_name = "FILE")]
    rules: Option<PathBuf>,
    /// A JSON file with any fields of the API; flags replace them
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
}

/// A team and its fields.
#[derive(clap::Args)]
pub(crate) struct TeamFields {
    #[command(flatten)]
    pub(super) edit: Edit,
    /// The team's id
    pub(super) team: String,
    /// The name on the scoreboard
    #[arg(long)]
    name: Option<String>,
    /// The university or other organisation
    #[arg(long, value_name = "NAME")]
    organization: Option<String>,
    /// Its id at the ICPC, for results.tsv
    #[arg(long, value_name = "ID")]
    icpc_id: Option<String>,
    /// Its label in the Contest API [default: its id]
    #[arg(long)]
    label: Option<String>,
    /// Where the team sits
    #[arg(long)]
    location: Option<String>,
    /// The groups in which it is also ranked
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    groups: Option<Vec<String>>,
    /// How it takes part
    #[arg(long, value_parser = ["ranked", "unranked", "hidden", "disqualified"])]
    status: Option<String>,
    /// How much longer its clock runs, such as 30m; 0 for none
    #[arg(long, value_name = "LENGTH")]
    extra_time: Option<String>,
    /// The start of its window; empty lets it start again
    #[arg(long, value_name = "TIME")]
    started_at: Option<String>,
    /// A PNG, JPEG or WebP image of at most 47 KiB
    #[arg(long, value_name = "FILE")]
    pub(super) logo: Option<PathBuf>,
    /// Removes its logo
    #[arg(long, conflicts_with = "logo")]
    pub(super) no_logo: bool,
}

impl ContestFields {
    /// Builds the request. `current` fetches the contest's problems, which keep their colours and
    /// points. They keep their labels too, unless they move.
    pub(super) fn body(
        &self,
        current: impl FnOnce() -> anyhow::Result<Vec<ContestProblem>>,
    ) -> anyhow::Result<Value> {
        let mut body = match &self.file {
            Some(file) => serde_json::from_str::<Map<_, _>>(&read(file)?)
                .with_context(|| format!("{} is not a JSON object", file.display()))?
                .into(),
            None => json!({}),
        };
        if let Some(ids) = listed(&self.problems) {
            let current = current()?;
            let entry = |(index, id): (usize, &String)| {
                let mut known = current.iter().enumerate();
                match known.find(|(_, it)| it.id.as_str() == id) {
                    Some((at, known)) if at == index => json!(known),
                    Some((_, it)) => {
                        json!({"id": id, "rgb": it.rgb, "color": it.color, "points": it.points})
                    }
                    None => json!({"id": id}),
                }
            };
            body["problems"] = ids.into_iter().enumerate().map(entry).collect();
        }
        let fields = [
            ("name", json!(self.name)),
            ("formalName", json!(self.formal_name)),
            ("startTime", json!(self.start)),
            ("duration", json!(self.duration)),
            ("endTime", json!(self.end)),
            ("freezeDuration", json!(self.freeze)),
            ("thawTime", json!(self.thaw)),
            ("timeZone", json!(self.time_zone)),
            ("scoring", json!(self.scoring)),
            ("scoringVersion", json!(self.scoring_version)),
            ("penaltyMinutes", json!(self.penalty)),
            ("medals", json!(self.medals)),
            ("feedback", json!(self.feedback)),
            ("languages", json!(listed(&self.languages))),
            ("public", json!(self.public)),
            ("scoreboardVisibility", json!(self.scoreboard_visibility)),
            ("window", json!(self.window)),
            ("maxTries", json!(self.max_tries)),
            ("virtualParticipation", json!(self.virtual_participation)),
            ("openRegistration", json!(self.open_registration)),
            ("sampleOutputs", json!(self.sample_outputs)),
            ("forkServer", json!(self.fork_server)),
            ("rules", json!(self.rules.as_deref().map(read).transpose()?)),
        ];
        add(&mut body, fields);
        Ok(body)
    }
}

impl TeamFields {
    pub(super) fn body(&self) -> Value {
        let mut body = json!({"id": self.team});
        let fields = [
            ("name", json!(self.name)),
            ("organization", json!(self.organization)),
            ("icpcId", json!(self.icpc_id)),
            ("label", json!(self.label)),
            ("location", json!(self.location)),
            ("groups", json!(listed(&self.groups))),
            ("status", json!(self.status)),
            ("extraTime", json!(self.extra_time)),
            ("startedAt", json!(self.started_at)),
        ];
        add(&mut body, fields);
        body
    }
}

/// Adds the fields that have a value.
pub(super) fn add<const N: usize>(body: &mut Value, fields: [(&str, Value); N]) {
    for (name, value) in fields.into_iter().filter(|(_, it)| !it.is_null()) {
        body[name] = value;
    }
}

/// Checks a logo before anything is changed.
pub(super) fn open_logo(path: &Path) -> anyhow::Result<File> {
    let failed = || format!("{} cannot be used", path.display());
    let image = std::fs::read(path).with_context(failed)?;
    Logo::new(&image)
        .map_err(|rule| anyhow!(rule))
        .with_context(failed)?;
    File::open(path).with_context(failed)
}

/// An empty argument is an empty list.
fn listed(all: &Option<Vec<String>>) -> Option<Vec<&String>> {
    Some(all.as_ref()?.iter().filter(|it| !it.is_empty()).collect())
}

fn read(path: &Path) -> anyhow::Result<String> {
    judging::text::read(path).with_context(|| format!("failed to read {}", path.display()))
}

fn medals(text: &str) -> Result<Value, &'static str> {
    match Vec::from_iter(text.split(',').map(|it| it.trim().parse::<u16>()))[..] {
        [Ok(gold), Ok(silver), Ok(bronze)] => {
            Ok(json!({"gold": gold, "silver": silver, "bronze": bronze}))
        }
        _ => Err("expected three numbers, such as 4,4,4"),
    }
}
