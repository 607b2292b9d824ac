//! Collects the samples that a statement shows, and those that it offers for download (2025-09,
//! "Samples").

use std::collections::BTreeMap;
use std::path::Path;

use judging::packages::PackageEntry;
use serde::Serialize;

use crate::directory::beginning;
use crate::downloads::{PackageFile, files_below};

const MAX_SAMPLES: usize = 32;
const LONGEST: usize = 64 << 10;

/// A sample testcase: either input and output, or the log of an interaction.
#[derive(Clone, Debug, Serialize, utoipa::ToSchema)]
pub struct Sample {
    /// The name of the testcase, such as `sample/1`.
    pub name: String,
    /// The input that the program reads.
    pub input: Option<String>,
    /// One correct output.
    pub output: Option<String>,
    /// The interaction log. Lines that the program reads start with `<`, and lines that it writes
    /// start with `>`. `---` ends a pass.
    pub interaction: Option<String>,
    /// Whether any of these fields was truncated at 64 KiB.
    pub truncated: bool,
}

const ENDINGS: [&str; 8] = [
    ".in",
    ".ans",
    ".out",
    ".interaction",
    ".in.statement",
    ".ans.statement",
    ".in.download",
    ".ans.download",
];

/// The files of one sample that are not secret.
#[derive(Default)]
struct Files<'a> {
    by_ending: BTreeMap<&'a str, PackageFile>,
    /// The content of `NAME.files/`, which the program finds in its working directory.
    others: Vec<(String, PackageFile)>,
}

/// The files of all samples, by the sample's path below `data/sample/`.
pub(crate) struct Samples<'a>(BTreeMap<&'a str, Files<'a>>);

impl<'a> Samples<'a> {
    /// Finds the samples of the package whose resolved directory is `root`. `steer_validator` is
    /// set for interactive and multi-pass problems, whose testcases are the validator's data.
    pub(crate) fn of(root: &Path, members: &'a [PackageEntry], steer_validator: bool) -> Self {
        let mut all: BTreeMap<&str, Files<'_>> = BTreeMap::new();
        let (data, secret) = (root.join("data"), root.join("data/secret"));
        for (path, file) in files_below(members, "data/sample") {
            // A sample may link to other test data, but not to the jury's programs.
            if file.path.starts_with(root) && !file.path.starts_with(&data) {
                continue;
            }
            if let Some((name, _)) = path.split_once(".files/") {
                let others = &mut all.entry(name).or_default().others;
                others.extend((!file.path.starts_with(&secret)).then(|| (path.to_owned(), file)));
            } else if let Some(ending) = ENDINGS.into_iter().find(|it| path.ends_with(it)) {
                let files = all.entry(&path[..path.len() - ending.len()]).or_default();
                files.by_ending.insert(ending, file);
            }
        }
        for Files { by_ending, others } in all.values_mut() {
            // In an interaction, the testcase is the validator's secret data.
            if steer_validator || by_ending.contains_key(".interaction") {
                by_ending.retain(|ending, _| ![".in", ".ans", ".out"].contains(ending));
                others.clear();
            }
        }
        Self(all)
    }

    pub(crate) fn shown(&self) -> Vec<Sample> {
        let is_shown = |files: &Files<'_>| {
            let endings = [".in", ".in.statement", ".interaction"];
            files.first(&endings).is_some()
        };
        let all = self.0.iter().filter(|(_, files)| is_shown(files));
        all.take(MAX_SAMPLES)
            .map(|(name, files)| files.shown(name))
            .collect()
    }

    /// Returns the files for download, with the names that they get.
    pub(crate) fn offered(&self) -> Vec<(String, PackageFile)> {
        let mut offered = Vec::new();
        for (name, files) in &self.0 {
            let input = files.first(&[".in.download", ".in.statement", ".in"]);
            let answer = files.first(&[".ans.download", ".ans.statement", ".out", ".ans"]);
            let log = files.first(&[".interaction"]);
            if input.or(log).is_none() {
                continue;
            }
            for (ending, file) in [("in", input), ("ans", answer), ("interaction", log)] {
                offered.extend(file.map(|it| (format!("{name}.{ending}"), it.clone())));
            }
            offered.extend(files.others.iter().cloned());
        }
        offered
    }
}

impl Files<'_> {
    fn first(&self, endings: &[&str]) -> Option<&PackageFile> {
        endings.iter().find_map(|it| self.by_ending.get(*it))
    }

    fn shown(&self, name: &str) -> Sample {
        let mut truncated = false;
        let mut text = |endings: &[&str]| {
            let bytes = beginning(&self.first(endings)?.path, LONGEST as u64 + 1).ok()?;
            truncated |= bytes.len() > LONGEST;
            Some(judging::text::decode_lossy(&bytes).0)
        };
        Sample {
            name: format!("sample/{name}"),
            input: text(&[".in.statement", ".in"]),
            output: text(&[".ans.statement", ".out", ".ans"]),
            interaction: text(&[".interaction"]),
            truncated,
        }
    }
}
