//! `gavel problem upload`: sends a directory, an archive or a JSON file to a server.

use std::fs::File;
use std::io::{BufWriter, Read, Seek};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use gavel_server::system::allow_symlinks_into;
use judging::packages::report::{ImportOrigin, WaivedImportFindings};
use judging::packages::{self, AllowedDeviations, archives};
use serde_json::{Map, Value, json};

use super::{PROBLEMS, VISIBILITIES, foreign, imports};
use crate::cli::submit::ServerArgs;

/// Arguments of `gavel problem upload`.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// A directory, a .zip or .kpp archive, or a .json file
    path: PathBuf,
    /// The problem's id, or a prefix for several [default: the name of the directory or file]
    #[arg(long)]
    id: Option<String>,
    /// The title
    #[arg(long)]
    name: Option<String>,
    /// Who may read it and submit to it [default: unchanged; private for a tenant's new problem]
    #[arg(long, value_parser = VISIBILITIES)]
    visibility: Option<String>,
    /// The CPU time limit of a run, in seconds
    #[arg(long, value_name = "SECONDS")]
    time_limit: Option<f64>,
    /// The memory limit of a run, in MiB
    #[arg(long, value_name = "MIB")]
    memory_limit: Option<u32>,
    /// How output is compared with the answer
    #[arg(long, value_parser = ["tokens", "lines", "exact", "tolerance"])]
    comparison: Option<String>,
    /// The absolute or relative error that numbers may have
    #[arg(long, value_name = "ERROR")]
    tolerance: Option<f64>,
    /// The file that programs read in place of standard input
    #[arg(long, value_name = "NAME")]
    input_file: Option<String>,
    /// The file that programs write in place of standard output
    #[arg(long, value_name = "NAME")]
    output_file: Option<String>,
    /// Whether Python starts once for a submission and forks for each testcase
    #[arg(long, value_name = "BOOL")]
    fork_server: Option<bool>,
    /// Drops the points of another system's problem, so that a submission must pass every test
    #[arg(long)]
    pass_fail: bool,
    /// Accepts all unused and missing files of a problem, and joins folders of tests
    #[arg(long)]
    ignore_leftovers: bool,
    /// Accepts this unused or missing file or directory of a problem; may be repeated
    #[arg(long, value_name = "PATH")]
    waive: Vec<String>,
    /// A directory outside the package into which its links may lead
    #[arg(long, value_name = "DIR")]
    linked: Vec<PathBuf>,
    /// Does not wait for a job that builds the tests or tries the programs
    #[arg(long)]
    no_wait: bool,
    /// Prints JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArgs,
}

impl Args {
    /// The flags that were given, as fields of the API.
    fn settings(&self) -> Map<String, Value> {
        let all = [
            ("id", json!(self.id)),
            ("name", json!(self.name)),
            ("visibility", json!(self.visibility)),
            (
                "timeLimitMs",
                json!(self.time_limit.map(|it| (it * 1000.0).round() as u64)),
            ),
            (
                "memoryLimitBytes",
                json!(self.memory_limit.map(|it| u64::from(it) << 20)),
            ),
            ("comparison", json!(self.comparison)),
            ("tolerance", json!(self.tolerance)),
            ("inputFile", json!(self.input_file)),
            ("outputFile", json!(self.output_file)),
            ("forkServer", json!(self.fork_server)),
            (
                "waive",
                json!(Some(self.waive.join(",")).filter(|it| !it.is_empty())),
            ),
            ("passFail", json!(self.pass_fail.then_some(true))),
            (
                "ignoreLeftovers",
                json!(self.ignore_leftovers.then_some(true)),
            ),
        ];
        let given = all.into_iter().filter(|(_, value)| !value.is_null());
        given
            .map(|(name, value)| (name.to_owned(), value))
            .collect()
    }
}

pub(super) fn run(args: &Args) -> anyhow::Result<()> {
    let api = args.server.api()?;
    let shown = args.path.display();
    let path = args
        .path
        .canonicalize()
        .with_context(|| format!("failed to read {shown}"))?;
    let name = if path.is_dir() {
        path.file_name()
    } else {
        path.file_stem()
    };
    let name = name.unwrap_or_default().to_string_lossy();
    let name = archives::foreign::problem_id_from_base_name(&name);
    let mut settings = args.settings();
    let response = if path.is_dir() || archives::is_archive(&path) {
        let file = if path.is_dir() {
            pack(&path, name, args)
        } else {
            Ok(File::open(&path)?)
        };
        let file = file.with_context(|| format!("failed to pack {shown}"))?;
        settings.entry("id").or_insert(json!(name));
        let text = |value: &Value| {
            value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned)
        };
        let mut query = url::form_urlencoded::Serializer::new(String::new());
        query.extend_pairs(settings.iter().map(|(name, value)| (name, text(value))));
        api.upload(
            &format!("{PROBLEMS}?{}", query.finish()),
            "application/zip",
            &file,
        )?
    } else if path
        .extension()
        .is_some_and(|it| it.eq_ignore_ascii_case("json"))
    {
        let text = judging::text::read(&path).with_context(|| format!("failed to read {shown}"))?;
        let mut body: Map<_, _> =
            serde_json::from_str(&text).with_context(|| format!("{shown} is not a JSON object"))?;
        body.extend(settings);
        if !args.waive.is_empty() {
            body.insert("waive".to_owned(), json!(args.waive));
        }
        body.entry("id").or_insert(json!(name));
        let headers = [("Prefer", "respond-async")];
        api.ask("POST", PROBLEMS, Some(&body.into()), &headers)?
    } else {
        let mut head = Vec::new();
        File::open(&path)?.take(4096).read_to_end(&mut head)?;
        gavel_service::problems::reject_free_problem_set_xml(&head)?;
        bail!("{shown} must be a directory, or end in .zip, .kpp or .json");
    };
    imports::finish(&api, response.read()?, !args.no_wait, args.json)
}

/// Packs a directory into a temporary file. The server decides which of its files count.
fn pack(dir: &Path, name: &str, args: &Args) -> anyhow::Result<File> {
    let leniency = AllowedDeviations {
        linked: allow_symlinks_into(&args.linked)?.linked,
        ..AllowedDeviations::for_imported()
    };
    let echo = tempfile::NamedTempFile::new()?;
    std::fs::write(&echo, archives::foreign::ECHO_GENERATOR)?;
    let is_native = formats::find_foreign_problems(dir).is_empty();
    if is_native {
        packages::check_attachments(dir, &leniency)?;
    }
    let members = if is_native && !packages::plain::is_plain_test_folder(dir) {
        let members = packages::list_package_entries(dir, &leniency)?;
        let waiver = WaivedImportFindings::new(args.ignore_leftovers, &args.waive.join(","));
        ImportOrigin::from_uncopied_tests(dir, &leniency, &members)?
            .check_no_verdict_affecting_loss(name, &waiver)?;
        members
    } else {
        foreign::members(dir, &args.linked, echo.path())?
    };
    let mut file = tempfile::tempfile()?;
    packages::pack(&members, name, BufWriter::new(&file))?;
    file.rewind()?;
    Ok(file)
}
