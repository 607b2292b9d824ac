//! A language located on a host. It creates a [`CompilePlan`] from sources and a [`RunPlan`] from
//! an [`Artifact`].

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use super::artifact::Artifact;
use super::definition::{Drawback, Language, Preparation};
use super::dialects::{Lists, is_set_by};
use super::entry;
use super::normalize::normalize;
use super::plans::{BaseCompileLimits, CompilePlan, DialectPlan, RunPlan};
use super::reading::{applying, unit_bytes};
use super::remembered::fingerprints;
use super::sources::{SourceError, SourceFile, Sources};
use super::template::Values;
use super::tuple_assignments;
use super::variables::with_common_env;
use crate::root::HostFs;
use crate::sandbox::{
    BOX_DIR, Content, Executable, Limits, PlacedFile, Policy, Run, RunOptions, WORK_DIR,
};

/// Where compilers put the files of a [`super::definition::ArtifactRule::Files`] artifact.
pub(crate) const OUT_DIR: &str = "/tmp/out";
/// Where compilers put the program of a [`super::definition::ArtifactRule::Executable`] artifact.
pub(crate) const PROGRAM: &str = "/tmp/program";

const MIB: u64 = 1024 * 1024;
/// The CPU time limit of a `[[prepare]]` command, which may build a whole standard library.
const BUILDING: Duration = Duration::from_mins(10);
/// The CPU time limit of warming up for recent sources.
pub(super) const PREPARING: Duration = Duration::from_mins(2);

/// A language whose programs were found on this host.
#[derive(Clone, Debug)]
pub struct Toolchain {
    language: Arc<Language>,
    /// Maps program names to their paths in the sandbox.
    programs: BTreeMap<String, String>,
    variant: usize,
    version: String,
    /// A hash of the state of the toolchain's files and the system libraries when it was located.
    fingerprint: String,
    /// Like `fingerprint`, but ignores the system packages that the toolchain does not depend on.
    pub(super) own_fingerprint: String,
    /// Maps the names of precompiled entries to their directories in the sandbox.
    pub(super) prepared: BTreeMap<String, String>,
}

/// A toolchain program that is not installed on this host.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{program} is not installed (looked for {}){hint}", paths.join(", "))]
pub struct NotInstalled {
    /// The program's name in the definition.
    pub program: String,
    /// The paths that were searched.
    pub paths: Vec<String>,
    hint: String,
}

impl Toolchain {
    /// Locates the language's programs without running them.
    ///
    /// # Errors
    /// [`NotInstalled`] names the first program that the last variant lacks, if all lack one.
    pub fn locate(language: &Arc<Language>, host: &HostFs) -> Result<Self, NotInstalled> {
        Self::locate_among(language, host, 0..language.variants.len())
    }

    /// Locates the programs, and chooses the first of `variants` that has its own.
    fn locate_among(
        language: &Arc<Language>,
        host: &HostFs,
        mut variants: Range<usize>,
    ) -> Result<Self, NotInstalled> {
        let mut programs = BTreeMap::new();
        let mut missing = Vec::new();
        for (name, paths) in &language.programs {
            let found = paths.iter().find_map(|path| host.find(language, path));
            let path = found.ok_or_else(|| NotInstalled {
                program: name.clone(),
                paths: paths.clone(),
                hint: advice(language, paths, host),
            });
            match path {
                Ok(path) => drop(programs.insert(name.clone(), path)),
                Err(absent) => missing.push(absent),
            }
        }
        let lacking = |variant: usize| {
            let variant = &language.variants[variant];
            missing
                .iter()
                .find(|absent| language.needs_program(variant, &absent.program))
        };
        let last = variants.end.saturating_sub(1);
        let variant = variants.find(|it| lacking(*it).is_none()).unwrap_or(last);
        if let Some(absent) = lacking(variant) {
            return Err(absent.clone());
        }
        let (fingerprint, own_fingerprint) = fingerprints(language, &programs, host);
        Ok(Self {
            language: language.clone(),
            fingerprint,
            own_fingerprint,
            programs,
            variant,
            version: String::new(),
            prepared: BTreeMap::new(),
        })
    }

    /// Returns a copy that uses another compile variant, unless that is not installed.
    pub(crate) fn with_variant(&self, variant: usize) -> Option<Self> {
        let mut needed = self.language.variants.get(variant)?.programs.iter();
        needed
            .all(|name| self.programs.contains_key(name))
            .then(|| Self {
                variant,
                ..self.clone()
            })
    }

    /// Returns a copy that follows a changed definition with the same programs and variants.
    #[must_use]
    pub fn with_language(&self, language: &Arc<Language>) -> Self {
        let language = Arc::clone(language);
        Self {
            language,
            ..self.clone()
        }
    }

    pub(crate) fn with_version(self, version: String) -> Self {
        Self { version, ..self }
    }

    /// Returns a copy that uses precompiled files, given as names and directories in the sandbox.
    pub(crate) fn with_prepared(&self, prepared: BTreeMap<String, String>) -> Self {
        Self {
            prepared,
            ..self.clone()
        }
    }

    /// Locates the toolchain on `host` again, without its precompiled files. The variant and
    /// version are kept, because only another self-test can update them.
    ///
    /// # Errors
    /// [`NotInstalled`] if a program has been removed.
    pub fn locate_again(&self, host: &HostFs) -> Result<Self, NotInstalled> {
        Ok(Self {
            version: self.version.clone(),
            ..Self::locate_among(&self.language, host, self.variant..self.variant + 1)?
        })
    }

    /// Returns a hash that changes whenever the definition, the toolchain's files or the system
    /// libraries do.
    #[must_use]
    pub fn fingerprint(&self) -> &str {
        &self.fingerprint
    }

    /// The definition.
    #[must_use]
    pub fn language(&self) -> &Arc<Language> {
        &self.language
    }

    /// The version line, once the self-test has read it.
    #[must_use]
    pub fn version(&self) -> &str {
        &self.version
    }

    /// The name of the compile variant, such as `static` or `dynamic`.
    #[must_use]
    pub fn variant(&self) -> &str {
        &self.language.variants[self.variant].name
    }

    /// What the variant lacks, if it should be replaced.
    #[must_use]
    pub fn drawback(&self) -> Option<&Drawback> {
        self.language.variants[self.variant].drawback.as_ref()
    }

    /// The paths of the toolchain's programs in the sandbox.
    #[must_use]
    pub fn programs(&self) -> &BTreeMap<String, String> {
        &self.programs
    }

    /// Creates sources from a single text, using the language's default file name.
    #[must_use]
    pub fn single_source(&self, content: impl Into<Vec<u8>>) -> Sources {
        Sources::single(self.language.source.default.clone(), content)
    }

    /// Creates the plan for compiling `sources`.
    ///
    /// # Errors
    /// [`SourceError`] if the sources cannot be a program in this language. The contestant sees it
    /// as a compile error.
    pub fn compile_plan(
        &self,
        sources: &Sources,
        bounds: &BaseCompileLimits,
    ) -> Result<CompilePlan, SourceError> {
        let cache_key = self.cache_key(sources);
        let (mut sources, renamed) = normalize(&self.language, sources);
        let own = self.own_files(&sources)?;
        if self.language.variants[self.variant].repair_tuple_assignments {
            for file in sources.files.iter_mut().filter(|it| own.contains(&it.name)) {
                tuple_assignments::repair(&mut file.content).map_err(|line| {
                    let file = file.name.clone();
                    SourceError::TupleAssignment { file, line }
                })?;
            }
        }
        let entry = entry::entry_file(&self.language, &sources, &own)?;
        let limits = self.compile_limits(bounds);
        let mut values = self.values(limits.memory_bytes, entry.as_deref());
        let boxed = |name: &String| format!("{BOX_DIR}/{name}");
        values.set_list("sources", own.iter().map(boxed).collect());
        values.set_list(
            "files",
            sources.files.iter().map(|file| boxed(&file.name)).collect(),
        );
        values.set_list("options", sources.options.clone());
        sources.files.append(&mut sources.beside);
        let env = with_common_env(values.fill_all(&self.language.compile_needs.env));
        let steps_of = |values: &mut Values, lists: &Lists| -> Vec<Run> {
            let commands = self
                .commands(values, lists, &own, &sources.options)
                .into_iter();
            commands
                .map(|args| self.compiler_run(args, &env, &limits))
                .collect()
        };
        let chosen = sources.dialect.as_ref();
        let chosen = chosen.and_then(|name| self.language.dialect(name));
        let chosen = chosen.map_or_else(Lists::new, |dialect| dialect.lists.clone());
        let steps = steps_of(&mut values, &chosen);
        self.set_prepared(&mut values, &BTreeMap::new());
        let unprepared = match self.prepared.is_empty() {
            true => Vec::new(),
            false => steps_of(&mut values, &chosen),
        };
        let combinations = self.language.combinations(&chosen, &sources.options);
        let dialects = combinations.into_iter().map(|combination| {
            let steps = steps_of(&mut values, &combination.effective);
            DialectPlan {
                lists: combination.lists,
                probe: self.probing(combination.last, &steps),
                steps,
            }
        });
        Ok(CompilePlan {
            place: self.placed_for_compiling(&sources.files),
            steps,
            unprepared,
            dialects: dialects.collect(),
            renamed,
            language: self.language.clone(),
            version: self.version.clone(),
            entry,
            wanted_entry: sources.entry_point.clone(),
            cache_key,
            sources: sources.files,
            bounds: *bounds,
        })
    }

    /// Creates the plan for running a compiled program with the given memory limit.
    #[must_use]
    pub fn run_plan(&self, artifact: &Artifact, memory_bytes: u64) -> RunPlan {
        let mut plan = self.started(
            artifact.manifest().entry.as_deref(),
            artifact.placed().to_vec(),
            memory_bytes,
        );
        if let Some(file) = artifact.executable() {
            plan.executable = Executable::File(file.clone());
        }
        plan
    }

    /// Creates the plan for running a script directly, skipping the check that its compile step
    /// performs. Returns `None` if the sources have to be compiled.
    #[must_use]
    pub fn script_plan(&self, sources: &Sources, memory_bytes: u64) -> Option<RunPlan> {
        let plan = self
            .language
            .is_script()
            .then(|| self.compile_plan(sources, &BaseCompileLimits::default()))?
            .ok()?;
        Some(self.started(plan.entry.as_deref(), plan.place, memory_bytes))
    }

    pub(super) fn started(
        &self,
        entry: Option<&str>,
        place: Vec<PlacedFile>,
        memory_bytes: u64,
    ) -> RunPlan {
        let values = self.variant_values(memory_bytes, entry);
        let args = values.fill_all(&self.language.run.args);
        let env = with_common_env(values.fill_all(&self.language.run.env));
        RunPlan {
            place,
            executable: Executable::Path(PathBuf::from(&args[0])),
            args,
            env,
            processes: self.language.run.processes,
            file_bytes: self.language.run.file_floor_mib << 20,
            options: RunOptions {
                markers: self.language.run.stderr_markers(),
                unlimited_stack: self.language.run.unlimited_stack,
                ..RunOptions::default()
            },
        }
    }

    /// Returns the runs that build a precompiled entry.
    pub(crate) fn preparing(&self, made: &Preparation) -> Vec<Run> {
        let limits = Limits {
            cpu: BUILDING,
            wall: 2 * BUILDING,
            file_bytes: made.most_mib * MIB,
            ..self.compile_limits(&BaseCompileLimits::default())
        };
        let values = self.variant_values(limits.memory_bytes, None);
        let env = with_common_env(values.fill_all(&self.language.compile_needs.env));
        let commands = made.commands.iter();
        commands
            .map(|args| self.compiler_run(values.fill_all(args), &env, &limits))
            .collect()
    }

    /// The command that prints the version.
    pub(crate) fn version_run(&self) -> Run {
        let bounds = BaseCompileLimits::default();
        let limits = self.compile_limits(&bounds);
        let values = self.variant_values(limits.memory_bytes, None);
        let args = values.fill_all(&self.language.version.args);
        let env = with_common_env(values.fill_all(&self.language.compile_needs.env));
        Run {
            keep_work: false,
            ..self.compiler_run(args, &env, &limits)
        }
    }

    /// Hashes everything that a compilation's result depends on: toolchain, variant, version,
    /// sources and entry point.
    fn cache_key(&self, sources: &Sources) -> String {
        let mut hasher = blake3::Hasher::new();
        let mut field = |bytes: &[u8]| {
            hasher.update(&(bytes.len() as u64).to_le_bytes());
            hasher.update(bytes);
        };
        field(self.fingerprint.as_bytes());
        field(self.language.digest.as_bytes());
        field(self.version.as_bytes());
        field(self.variant().as_bytes());
        field(
            sources
                .entry_point
                .as_deref()
                .unwrap_or_default()
                .as_bytes(),
        );
        sources.hash_fields(field);
        hasher.finalize().to_hex().to_string()
    }

    /// The sources, and the definition's own files, which replace sources of the same name.
    fn placed_for_compiling(&self, files: &[SourceFile]) -> Vec<PlacedFile> {
        let needed = &self.language.compile_needs.files;
        let sources = files.iter().filter(|file| !needed.contains_key(&file.name));
        let needed = needed.iter();
        let needed = needed.map(|(name, text)| placed(&SourceFile::new(name, text.as_str())));
        sources.map(placed).chain(needed).collect()
    }

    /// Returns the names of the files that this language compiles, in their original order. A
    /// language without extensions compiles all files.
    fn own_files(&self, sources: &Sources) -> Result<Vec<String>, SourceError> {
        if sources.files.is_empty() {
            return Err(SourceError::None);
        }
        let names: Vec<String> = sources
            .files
            .iter()
            .map(|file| file.name.clone())
            .filter(|name| self.language.is_source_file(name))
            .collect();
        if names.is_empty() {
            let dotted: Vec<String> = self
                .language
                .all_extensions()
                .map(|extension| format!(".{extension}"))
                .collect();
            return Err(SourceError::NoneOfLanguage {
                language: self.language.name.clone(),
                extensions: dotted.join(", "),
            });
        }
        Ok(names)
    }

    fn commands(
        &self,
        values: &mut Values,
        dialect: &Lists,
        own: &[String],
        options: &[String],
    ) -> Vec<Vec<String>> {
        let default = self.language.variants[self.variant].lists.iter();
        for (name, list) in default.chain(dialect) {
            let mut list = values.fill_all(list);
            // Compilers may refuse a long option, such as `--edition`, that is given twice.
            list.retain(|argument| !(argument.starts_with("--") && is_set_by(argument, options)));
            values.set_list(name, list);
        }
        let mut commands = Vec::new();
        for step in &self.language.compile {
            if !applying(&self.language, &step.variants)
                .any(|applying| applying.name == self.variant())
            {
                continue;
            }
            if step.per_source {
                for name in own {
                    values.set("source", format!("{BOX_DIR}/{name}"));
                    commands.push(values.fill_all(&step.args));
                }
            } else {
                commands.push(values.fill_all(&step.args));
            }
        }
        commands
    }

    /// Sets the placeholders of precompiled entries. Entries missing from `prepared` get their
    /// fallback values.
    fn set_prepared(&self, values: &mut Values, prepared: &BTreeMap<String, String>) {
        for made in &self.language.prepare {
            let directory = prepared.get(&made.name);
            values.set("prepared", directory.cloned().unwrap_or_default());
            for (name, args) in &made.lists {
                let args = match directory {
                    Some(_) => args.as_slice(),
                    None => made.otherwise.get(name).map_or(&[][..], Vec::as_slice),
                };
                let args = values.fill_all(args);
                values.set_list(name, args);
            }
        }
    }

    fn compile_limits(&self, bounds: &BaseCompileLimits) -> Limits {
        let needs = &self.language.compile_needs;
        Limits {
            cpu: bounds.cpu.max(Duration::from_secs(needs.cpu_seconds)),
            wall: bounds.wall.max(Duration::from_secs(2 * needs.cpu_seconds)),
            memory_bytes: bounds.memory_bytes.max(needs.memory_mib * MIB),
            // Only `message_bytes` of it are read, so long messages are cut and end no command.
            output_bytes: bounds.output_bytes.max(bounds.message_bytes),
            stderr_bytes: bounds.message_bytes,
            processes: needs.processes,
            open_files: 1024,
            file_bytes: bounds.output_bytes,
        }
    }

    fn variant_values(&self, memory_bytes: u64, entry: Option<&str>) -> Values {
        let mut values = self.values(memory_bytes, entry);
        for (name, list) in &self.language.variants[self.variant].lists {
            let list = values.fill_all(list);
            values.set_list(name, list);
        }
        values
    }

    pub(super) fn values(&self, memory_bytes: u64, entry: Option<&str>) -> Values {
        let mut values = Values::default();
        values.set("box", BOX_DIR);
        values.set("work", WORK_DIR);
        values.set("out", OUT_DIR);
        values.set("program", PROGRAM);
        for (name, path) in &self.programs {
            values.set(name, path.clone());
        }
        for (name, amount) in &self.language.amounts {
            let unit = unit_bytes(name).unwrap_or(1);
            values.set(name, (amount.bytes(memory_bytes) / unit).to_string());
        }
        if let Some(entry) = entry {
            values.set("entry", format!("{BOX_DIR}/{entry}"));
            values.set("class", entry);
            let stem = entry.rsplit_once('.').map_or(entry, |(stem, _)| stem);
            values.set("stem", stem);
        }
        self.set_prepared(&mut values, &self.prepared);
        values
    }

    fn compiler_run(&self, args: Vec<String>, env: &[String], limits: &Limits) -> Run {
        Run {
            executable: Executable::Path(PathBuf::from(&args[0])),
            args,
            env: env.to_vec(),
            stdin: None,
            interaction: None,
            limits: limits.clone(),
            keep_work: true,
            starts_in_box: false,
            options: RunOptions {
                policy: Policy::Compiling,
                unlimited_stack: self.language.run.unlimited_stack,
                ..RunOptions::default()
            },
        }
    }
}

/// Says how to get a program that sandboxes have at none of its `paths`.
fn advice(language: &Language, paths: &[String], host: &HostFs) -> String {
    let existing = paths.iter().flat_map(|path| host.expand(path));
    let hidden = existing.filter_map(|path| host.resolve(path)).next();
    match (hidden, &language.packages.elsewhere) {
        (Some(path), _) => format!(
            "; it exists as {}, but sandboxes see that only through host.paths",
            path.display()
        ),
        (None, Some(source)) => format!("; to get it: {source}"),
        (None, None) => String::new(),
    }
}

fn placed(file: &SourceFile) -> PlacedFile {
    PlacedFile {
        path: file.name.clone(),
        content: Content::Bytes(file.content.clone()),
        executable: false,
    }
}

#[cfg(test)]
#[path = "toolchain_tests.rs"]
mod tests;
