//! The tables `[preamble]` and `[spare]` of a language definition.
//!
//! Each builds on a `[[prepare]]` entry, whose directory is `{prepared}` in its templates. It has
//! no effect while that entry is missing.

use serde::Deserialize;

use super::content_rule::Pattern;
use super::definition::{ArtifactRule, Language};
use super::dialects::Dialect;
use super::template::{self, Values};
use super::toolchain::Toolchain;
use crate::sandbox::Run;

/// How to precompile the first lines of sources. The patterns are matched against single lines
/// without comments.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PreambleRule {
    /// The name of the `[[prepare]]` entry. Its size limit applies to each preamble too.
    pub needs: String,
    /// Lines that include a system header. A preamble ends with one.
    pub headers: Vec<Pattern>,
    /// Other lines that may appear anywhere in a preamble.
    #[serde(default)]
    pub directives: Vec<Pattern>,
    /// Lines that may appear only before the first header.
    #[serde(default)]
    pub leading: Vec<Pattern>,
    /// Lines that have no effect on headers and are left out.
    #[serde(default)]
    pub ignored: Vec<Pattern>,
    /// Preambles of one line that the `[[prepare]]` entry covers in the default dialect.
    #[serde(default)]
    pub covered: Vec<Pattern>,
    /// Selects the arguments of the compile command that are appended to `command`.
    pub flags: Pattern,
    /// Reads the preamble from standard input and writes files to `{out}`. Compiler messages should
    /// then refer to its lines as those of the file `{preamble}.h`.
    pub command: Vec<String>,
    /// Appended to the compile command. `{preamble}` is the directory with those files.
    pub args: Vec<String>,
    /// The first of these that applies extends the probes of dialects.
    #[serde(default)]
    pub probes: Vec<PreambleProbe>,
}

/// Lets the probe of a dialect use a prepared header that is not the first line of its source.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PreambleProbe {
    /// The line of a preamble, without spaces, that includes the header.
    pub line: Pattern,
    /// Appended to the probe's command.
    pub args: Vec<String>,
}

/// How to start a compiler before its sources are known.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SpareRule {
    /// The name of the `[[prepare]]` entry.
    pub needs: String,
    /// The file of that entry on which the compiler warms up.
    pub sample: String,
    /// The start of the compile command. A command that starts otherwise gets no spare.
    pub replaces: Vec<String>,
    /// What is run in its place. `{driver}` is the path of `SpareCompiler.java`.
    pub command: Vec<String>,
    /// The memory that is reserved for a waiting compiler, in MiB.
    pub memory_mib: u32,
}

impl Toolchain {
    /// Returns the placeholders of a rule, or `None` if the entry that it needs is not built.
    pub(super) fn warm_values(&self, needs: &str, memory_bytes: u64) -> Option<Values> {
        let directory = self.prepared.get(needs)?;
        let mut values = self.values(memory_bytes, None);
        values.set("prepared", directory);
        Some(values)
    }

    /// Returns the commands that probe a dialect, given those that compile in it.
    pub(super) fn probing(&self, dialect: &Dialect, steps: &[Run]) -> Option<Vec<Run>> {
        let probe = dialect.probe.as_ref()?;
        let mut steps = steps.to_vec();
        for step in &mut steps {
            let values = self.warm_values(&probe.needs, step.limits.memory_bytes)?;
            step.args.extend(values.fill_all(&probe.args));
        }
        Some(steps)
    }
}

/// Returns the errors in both tables and in the probes of dialects, each with its key.
pub(super) fn problems(language: &Language) -> Vec<(&'static str, String)> {
    let entry = |name: &str| language.prepare.iter().find(|entry| entry.name == name);
    let mut found = Vec::new();
    let mut commands = Vec::new();
    if let Some(rule) = &language.preamble
        && entry(&rule.needs).is_some()
    {
        commands.push(("preamble.command", &rule.command, Some("preamble")));
        commands.push(("preamble.args", &rule.args, Some("preamble")));
    }
    if let Some(rule) = &language.spare
        && let Some(entry) = entry(&rule.needs)
    {
        commands.push(("spare.replaces", &rule.replaces, None));
        commands.push(("spare.command", &rule.command, Some("driver")));
        if !entry.files.contains_key(&rule.sample) {
            let problem = format!("not among the files of {:?}", rule.needs);
            found.push(("spare.sample", problem));
        }
        if language.artifact != ArtifactRule::Files {
            found.push(("spare", "needs artifact = \"files\"".to_owned()));
        }
    }
    let probes = language.dialects.iter().filter_map(|it| it.probe.as_ref());
    commands.extend(probes.map(|probe| ("dialect.probe.args", &probe.args, None)));
    for (key, args, own) in commands {
        if args.is_empty() {
            found.push((key, "empty".to_owned()));
        }
        for name in args.iter().flat_map(|arg| template::names(arg)) {
            let is_known = ["box", "work", "out", "prepared"].contains(&name)
                || own == Some(name)
                || language.programs.contains_key(name)
                || language.amounts.contains_key(name);
            if !is_known {
                found.push((key, format!("unknown placeholder {{{name}}}")));
            }
        }
    }
    found
}
