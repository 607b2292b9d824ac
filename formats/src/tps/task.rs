//! Reads `problem.json`, and turns the parameters for CMS into the keys of a repository.

use serde_json::Value;

use crate::olympiad::settings::Settings;
use crate::olympiad::{MAX_NAME_BYTES, Result};
use crate::source::ProblemDir;

/// The keys for the files that replace the standard streams.
pub(super) const INPUT_FILE: &str = "io_0_inputfile";
pub(super) const OUTPUT_FILE: &str = "io_1_outputfile";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Batch,
    Communication,
    OutputOnly,
}

pub(super) struct Task<'a> {
    pub(super) settings: Settings<'a>,
    pub(super) kind: Kind,
    /// Whether it is the export for CMS.
    pub(super) is_export: bool,
    /// The short name, which submissions get.
    pub(super) name: String,
    pub(super) grader_name: String,
}

impl<'a> Task<'a> {
    pub(super) fn read(source: &'a ProblemDir) -> Result<Self> {
        let mut settings = Settings::json(source, "problem.json")?;
        let is_export = !source.is_file("subtasks.json")
            && (settings.get("task_type").is_some()
                || source.is_dir("subtasks")
                || source.is_dir("graders"));
        let word = settings.text("type")?.or(settings.text("task_type")?);
        let word = word.ok_or_else(|| settings.error("a TPS task needs a type, such as Batch"))?;
        let (kind, prefix) = match word
            .to_lowercase()
            .replace(['-', '_'], "")
            .trim_end_matches("2017")
        {
            "batch" => (Kind::Batch, "Batch"),
            "communication" => (Kind::Communication, "Communication"),
            "outputonly" => (Kind::OutputOnly, "OutputOnly"),
            _ => {
                return Err(source
                    .unsupported_error(settings.path, format!("{word} tasks are not supported")));
            }
        };
        if settings
            .flag("has_manager")?
            .is_some_and(|has| has != (kind == Kind::Communication))
        {
            let reason = "has_manager must be true for Communication tasks and for no others";
            return Err(source.unsupported_error(settings.path, reason));
        }
        for key in ["task_type_params", "task_type_parameters", "type_params"] {
            let found =
                settings.typed(key, "a list or a map", |it| parameters(it, kind, prefix))?;
            for (name, value) in found.unwrap_or_default() {
                apply(&mut settings, &name, value)?;
            }
        }
        let [first, second] = if is_export {
            ["code", "name"]
        } else {
            ["name", "code"]
        };
        let name = short_name(&settings, first)?;
        let name = name.map_or_else(|| short_name(&settings, second), |name| Ok(Some(name)))?;
        Ok(Self {
            name: name.unwrap_or_else(|| "solution".to_owned()),
            grader_name: short_name(&settings, "grader_name")?
                .unwrap_or_else(|| "grader".to_owned()),
            settings,
            kind,
            is_export,
        })
    }
}

/// Reads a name that becomes part of a file name.
pub(super) fn short_name(settings: &Settings<'_>, key: &str) -> Result<Option<String>> {
    settings.typed(key, "a short name", |value| {
        let name = value.as_str()?;
        ((1..=MAX_NAME_BYTES).contains(&name.len()) && !name.contains(['/', '\\']))
            .then(|| name.to_owned())
    })
}

/// Names the parameters. Protocol 1 of the export has a map in a string, and protocol 2 a list.
fn parameters(value: &Value, kind: Kind, prefix: &str) -> Option<Vec<(String, Value)>> {
    let found = match value {
        Value::String(text) if text.is_empty() => Vec::new(),
        Value::String(text) => return parameters(&serde_json::from_str(text).ok()?, kind, prefix),
        Value::Object(map) => {
            let prefix = format!("task_type_parameters_{prefix}");
            let own = map.iter().filter_map(|(key, value)| {
                Some((key.strip_prefix(&prefix)?.split_once('_')?.1, value))
            });
            own.collect()
        }
        Value::Array(_) => match kind {
            Kind::Batch => vec![
                ("compilation", &value[0]),
                (INPUT_FILE, &value[1][0]),
                (OUTPUT_FILE, &value[1][1]),
                ("output_eval", &value[2]),
            ],
            Kind::Communication => vec![
                ("num_processes", &value[0]),
                ("compilation", &value[1]),
                ("user_io", &value[2]),
            ],
            Kind::OutputOnly => vec![("output_eval", &value[0])],
        },
        _ => return None,
    };
    let given = found.into_iter().filter(|(_, value)| !value.is_null());
    Some(
        given
            .map(|(name, value)| (name.to_owned(), value.clone()))
            .collect(),
    )
}

fn apply(settings: &mut Settings<'_>, name: &str, value: Value) -> Result<()> {
    let (key, value) = match (name, value.as_str()) {
        ("compilation", Some("alone")) => ("has_grader", false.into()),
        ("compilation", Some("grader" | "stub")) => ("has_grader", true.into()),
        ("output_eval", Some("diff")) => ("has_checker", false.into()),
        ("output_eval", Some("comparator")) => ("has_checker", true.into()),
        ("num_processes" | "user_io" | INPUT_FILE | OUTPUT_FILE, _) => (name, value),
        // These files are only for the contestants' own test runs.
        ("user_managers", _) => return Ok(()),
        _ => {
            let reason = format!("the task type parameter {name}: {value} is not supported");
            return Err(settings.source.unsupported_error(settings.path, reason));
        }
    };
    settings.map.entry(key).or_insert(value);
    Ok(())
}
