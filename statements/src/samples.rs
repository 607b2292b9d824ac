//! Collects the samples that a statement shows (2025-09, "Samples shown in the problem statement").

use std::collections::BTreeMap;
use std::path::PathBuf;

use judging::packages::{MemberKind, ProblemPackage, members};
use serde::Serialize;

use crate::directory::beginning;

const MOST: usize = 32;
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

pub(crate) fn of(package: &ProblemPackage) -> Vec<Sample> {
    let mut by_name: BTreeMap<String, BTreeMap<&str, PathBuf>> = BTreeMap::new();
    for member in members(&package.root, &package.leniency).unwrap_or_default() {
        let path = member.path.to_string_lossy();
        let Some(path) = path
            .strip_prefix("data/")
            .filter(|it| it.starts_with("sample/") && !it.contains(".files/"))
        else {
            continue;
        };
        for ending in [
            ".in",
            ".ans",
            ".out",
            ".interaction",
            ".in.statement",
            ".ans.statement",
        ] {
            if let (Some(name), MemberKind::File { real, .. }) =
                (path.strip_suffix(ending), &member.kind)
            {
                by_name
                    .entry(name.to_owned())
                    .or_default()
                    .insert(ending, real.clone());
            }
        }
    }
    let all = by_name
        .into_iter()
        .map(|(name, files)| sample(name, &files, package.kind.interactive));
    all.filter(|it| it.input.is_some() || it.interaction.is_some())
        .take(MOST)
        .collect()
}

fn sample(name: String, files: &BTreeMap<&str, PathBuf>, is_interactive: bool) -> Sample {
    // In an interaction, `.in` and `.ans` are the validator's secret data.
    let is_secret = is_interactive || files.contains_key(".interaction");
    let mut truncated = false;
    let mut first = |endings: &[&str]| {
        let shown = if is_secret { &endings[..1] } else { endings };
        let bytes = beginning(
            shown.iter().find_map(|it| files.get(it))?,
            LONGEST as u64 + 1,
        )
        .ok()?;
        truncated |= bytes.len() > LONGEST;
        Some(String::from_utf8_lossy(judging::text::strip_bom(&bytes)).into_owned())
    };
    Sample {
        name,
        input: first(&[".in.statement", ".in"]),
        output: first(&[".ans.statement", ".out", ".ans"]),
        interaction: first(&[".interaction"]),
        truncated,
    }
}
