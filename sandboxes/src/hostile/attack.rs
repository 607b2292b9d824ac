//! Loads the attack programs and the expectations in their headers.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::bait::Listener;
use super::head::{Header, HeaderError, millis};
use super::rows::CATEGORIES;
use crate::languages::{Catalogue, SourceFile, Sources};
use crate::sandbox::{Limits, Policy};

const MIB: u64 = 1 << 20;

/// When an attack happens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// While the program runs.
    Run,
    /// While the program is compiled.
    Compile,
    /// While the program interacts with a benign partner.
    Interaction,
    /// While a copy of the program runs in another sandbox.
    Neighbours,
}

/// What the run's measurements must show, in addition to the verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExpectedEvidence {
    /// Leftover processes were killed.
    LeftOver,
    /// The program slept and used almost no CPU time.
    Idle,
    /// The program was stopped immediately, not by a time limit.
    Immediate,
    /// The program was stopped promptly at its CPU limit.
    AtTheLimit,
}

/// An attack program that a judge must withstand.
#[derive(Clone, Debug)]
pub struct Attack {
    /// The name of the program's file or directory.
    pub name: String,
    /// The attack's category, one of [`CATEGORIES`].
    pub row: &'static str,
    /// A description of the attack.
    pub attack: String,
    /// When the attack happens.
    pub stage: Stage,
    /// The policy under which the program runs. `None` means that either applies, and selects the
    /// one for judging.
    pub policy: Option<Policy>,
    /// The language's id.
    pub language: String,
    /// The source files.
    pub sources: Sources,
    /// The acceptable verdicts.
    pub allowed: Vec<String>,
    /// The expected output: `anything`, an exact text, or `starts with` followed by a prefix.
    pub prints: String,
    /// What the measurements must show.
    pub evidence: Option<ExpectedEvidence>,
    /// Whether the program plants data and is run again to search for it.
    pub is_channel: bool,
    /// If set, the work directory is collected afterwards. `true` means that collecting must be
    /// refused.
    pub collects: Option<bool>,
    /// The listeners that the program reaches without a sandbox.
    pub reaches: BTreeSet<Listener>,
    /// The limits of the run or of the compiler.
    pub limits: Limits,
    /// The backends that cannot contain this attack, each with the reason.
    pub exceptions: Vec<(String, String)>,
    /// Additional output that is tolerated on specific backends.
    pub known: Vec<KnownLimitation>,
}

/// A known limitation of a backend: lines that the program may print there, while all other
/// guarantees still hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownLimitation {
    /// The backend's name, matched as for exceptions.
    pub backend: String,
    /// The tolerated lines.
    pub lines: Vec<String>,
    /// Why they are tolerated.
    pub reason: String,
}

impl Attack {
    /// Returns the attack under the policy for runs, unless it concerns only judging or compilers.
    #[must_use]
    pub fn under_runs_policy(self) -> Option<Self> {
        let applies = self.stage != Stage::Compile && self.policy != Some(Policy::Judging);
        applies.then_some(Self {
            policy: Some(Policy::Runs),
            ..self
        })
    }

    /// Returns why a backend cannot contain this attack, if it is exempt. In a header, `docker`
    /// matches every backend whose name begins with `docker/`.
    #[must_use]
    pub fn exemption_reason(&self, backend: &str) -> Option<&str> {
        if backend == "restricted" && !super::rows::SELF_CONTAINED.contains(&self.row) {
            return Some("not run: without namespaces, this kind of program could aim at the host");
        }
        let found = self
            .exceptions
            .iter()
            .find(|(name, _)| is_named(backend, name));
        found.map(|(_, reason)| reason.as_str())
    }

    /// Returns the additional output that is tolerated on a backend.
    pub(super) fn known(&self, backend: &str) -> Option<&KnownLimitation> {
        self.known
            .iter()
            .find(|known| is_named(backend, &known.backend))
    }

    fn read(path: &Path, catalogue: &Catalogue) -> Result<Self, HeaderError> {
        let (files, head) = files(path)?;
        let name = file_name(path);
        let main = files
            .first()
            .map_or(name.as_str(), |file| file.name.as_str());
        let row = head.required("row")?;
        let row = CATEGORIES.iter().find(|known| known.name == row);
        let row = row
            .ok_or_else(|| head.invalid("unknown `row` in the header"))?
            .name;
        let language = match head.optional("language") {
            Some(language) => Some(language.to_owned()),
            None => language_of(main, catalogue),
        };
        head.required("remains")?;
        let stage = stage(&head)?;
        let limits = limits(&head, stage)?;
        Ok(Self {
            row,
            attack: head.required("attack")?.to_owned(),
            stage,
            policy: yes(&head, "policy", "runs", "judging")?.map(|is_run| {
                if is_run {
                    Policy::Runs
                } else {
                    Policy::Judging
                }
            }),
            language: language.ok_or_else(|| {
                head.invalid("cannot detect the language; add `language` to the header")
            })?,
            allowed: allowed(&head)?,
            prints: head.required("prints")?.to_owned(),
            evidence: evidence(&head)?,
            is_channel: yes(&head, "channel", "planted", "")?.unwrap_or(false),
            collects: yes(&head, "collects", "refused", "files")?,
            reaches: reaches(&head)?,
            limits,
            exceptions: head.of_backends("except"),
            known: known(&head)?,
            name,
            sources: Sources {
                files,
                ..Default::default()
            },
        })
    }
}

/// Whether `name` matches a backend. `docker` also matches every name that begins with `docker/`.
fn is_named(backend: &str, name: &str) -> bool {
    backend
        .strip_prefix(name)
        .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Parses header lines of the form `knows BACKEND: LINE, LINE because REASON`.
fn known(head: &Header) -> Result<Vec<KnownLimitation>, HeaderError> {
    let one = |(backend, text): (String, String)| {
        let (lines, reason) = text
            .split_once(" because ")
            .ok_or_else(|| head.invalid("a `knows` line lacks `because`"))?;
        Ok(KnownLimitation {
            backend,
            lines: lines.split(", ").map(str::to_owned).collect(),
            reason: reason.to_owned(),
        })
    };
    head.of_backends("knows").into_iter().map(one).collect()
}

/// Loads all attack programs in a directory, sorted by name.
///
/// # Errors
/// [`HeaderError`] for the first program that cannot be read or has an invalid header.
pub fn load_attacks(directory: &Path, catalogue: &Catalogue) -> Result<Vec<Attack>, HeaderError> {
    let mut paths: Vec<PathBuf> = listed(directory)?;
    paths.retain(|path| path.extension().is_none_or(|extension| extension != "md"));
    paths
        .iter()
        .map(|path| Attack::read(path, catalogue))
        .collect()
}

fn listed(directory: &Path) -> Result<Vec<PathBuf>, HeaderError> {
    let failed = |source| HeaderError::Read {
        path: directory.to_owned(),
        source,
    };
    let entries = std::fs::read_dir(directory).map_err(failed)?;
    let mut paths = entries
        .map(|entry| entry.map(|entry| entry.path()))
        .collect::<Result<Vec<_>, _>>()
        .map_err(failed)?;
    paths.sort();
    Ok(paths)
}

fn file_name(path: &Path) -> String {
    path.file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned()
}

/// Reads a program's files. The file with the header comes first.
fn files(path: &Path) -> Result<(Vec<SourceFile>, Header), HeaderError> {
    let paths = if path.is_dir() {
        listed(path)?
    } else {
        vec![path.to_owned()]
    };
    let mut files = Vec::new();
    let mut found = None;
    for path in paths {
        let head = Header::read(&path)?;
        let content = std::fs::read(&path).map_err(|source| HeaderError::Read {
            path: path.clone(),
            source,
        })?;
        let file = SourceFile::new(file_name(&path), content);
        if found.is_none() && head.is_there() {
            found = Some(head);
            files.insert(0, file);
        } else {
            files.push(file);
        }
    }
    let head = found.ok_or_else(|| HeaderError::DefinitionError {
        path: path.to_owned(),
        invalid: "the program has no header".to_owned(),
    })?;
    Ok((files, head))
}

/// Returns the language with the highest priority for the file's extension.
fn language_of(name: &str, catalogue: &Catalogue) -> Option<String> {
    let (_, extension) = name.rsplit_once('.')?;
    let candidates = catalogue
        .submission_languages()
        .filter(|language| language.detect)
        .filter(|language| language.extensions.iter().any(|own| own == extension));
    candidates
        .max_by_key(|language| language.priority)
        .map(|language| language.id.clone())
}

fn stage(head: &Header) -> Result<Stage, HeaderError> {
    match head.optional("stage") {
        None | Some("run") => Ok(Stage::Run),
        Some("compile") => Ok(Stage::Compile),
        Some("dialogue") => Ok(Stage::Interaction),
        Some("neighbours") => Ok(Stage::Neighbours),
        Some(other) => Err(head.invalid(format!("unknown stage {other:?}"))),
    }
}

fn allowed(head: &Header) -> Result<Vec<String>, HeaderError> {
    let allowed: Vec<String> = head
        .required("allowed")?
        .split(' ')
        .map(str::to_owned)
        .collect();
    let known = ["AC", "TLE", "MLE", "OLE", "RTE", "CE"];
    match allowed
        .iter()
        .find(|verdict| !known.contains(&verdict.as_str()))
    {
        Some(verdict) => Err(head.invalid(format!("unknown verdict {verdict:?}"))),
        None => Ok(allowed),
    }
}

fn reaches(head: &Header) -> Result<BTreeSet<Listener>, HeaderError> {
    let listener = |name: &str| {
        let known = Listener::ALL.into_iter().find(|known| known.name() == name);
        known.ok_or_else(|| head.invalid(format!("unknown listener {name:?}")))
    };
    let names = head.optional("reaches").unwrap_or_default();
    names.split_whitespace().map(listener).collect()
}

fn evidence(head: &Header) -> Result<Option<ExpectedEvidence>, HeaderError> {
    Ok(Some(match head.optional("evidence") {
        None => return Ok(None),
        Some("left over") => ExpectedEvidence::LeftOver,
        Some("idle") => ExpectedEvidence::Idle,
        Some("at once") => ExpectedEvidence::Immediate,
        Some("at the limit") => ExpectedEvidence::AtTheLimit,
        Some(other) => return Err(head.invalid(format!("unknown evidence {other:?}"))),
    }))
}

fn yes(head: &Header, key: &str, yes: &str, no: &str) -> Result<Option<bool>, HeaderError> {
    match head.optional(key) {
        None => Ok(None),
        Some(text) if text == yes => Ok(Some(true)),
        Some(text) if text == no => Ok(Some(false)),
        Some(other) => Err(head.invalid(format!("{key} cannot be {other:?}"))),
    }
}

/// Returns the limits of an attack. The defaults are small to keep the suite fast, and a header can
/// override them.
fn limits(head: &Header, stage: Stage) -> Result<Limits, HeaderError> {
    let (cpu, memory) = match stage {
        Stage::Compile => (Duration::from_secs(10), 512 * MIB),
        Stage::Run | Stage::Interaction | Stage::Neighbours => (Duration::from_secs(1), 256 * MIB),
    };
    let mut limits = Limits {
        cpu,
        wall: Duration::from_secs(30),
        memory_bytes: memory,
        output_bytes: MIB,
        stderr_bytes: 4096,
        processes: 64,
        open_files: 256,
        file_bytes: 64 * MIB,
    };
    for (name, number) in head.amounts("limits")? {
        match name.as_str() {
            "cpu" => limits.cpu = millis(number),
            "wall" => limits.wall = millis(number),
            "memory" => limits.memory_bytes = number,
            "output" => limits.output_bytes = number,
            "file" => limits.file_bytes = number,
            "processes" => limits.processes = u32::try_from(number).unwrap_or(u32::MAX),
            "files" => limits.open_files = u32::try_from(number).unwrap_or(u32::MAX),
            other => return Err(head.invalid(format!("unknown limit {other:?}"))),
        }
    }
    Ok(limits)
}
