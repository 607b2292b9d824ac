//! Precompiles the preamble of a source, and compiles other sources that begin with it.
//!
//! The source itself is not changed. The compiler reads the precompiled lines first, and include
//! guards then skip the same headers in the source.
//!
//! **Invariant:** a sandbox sees only a preamble with which its own source begins.

use std::fs::{self, File};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use super::compile::{CompileReport, compile};
use super::content_rule::Pattern;
use super::normalize::RenamedFile;
use super::plans::CompilePlan;
use super::prepared::{self, PrecompileError};
use super::remembered::hash;
use super::sources::Sources;
use super::toolchain::{OUT_DIR, PREPARING, Toolchain};
use crate::outcome::{Exit, sealed_file};
use crate::sandbox::{
    BOX_DIR, BackendError, CollectLimits, CollectedFile, Content, Executable, PlacedFile, Run,
    Sandbox,
};

/// The directory of the precompiled files in the box. Messages that contain this name are not
/// shown to users.
const DIRECTORY: &str = ".preamble";
/// The maximum number of files for one preamble. Each stays open.
const MAX_FILES: u32 = 8;

/// The preamble of one source.
#[derive(Clone, Debug)]
pub struct Preamble {
    text: String,
    /// The cache key of each prefix of the lines, shortest first. There is at least one.
    keys: Vec<String>,
    build: Run,
    args: Vec<String>,
    probe_args: Vec<String>,
    /// For each line, its place in a chain of includes and the place of that line in the source.
    places: Vec<RenamedFile>,
}

/// The files of a precompiled preamble. Dropping this deletes them.
#[derive(Debug)]
pub struct PrecompiledPreamble {
    directory: PathBuf,
    files: Vec<PlacedFile>,
    bytes: u64,
}

impl Preamble {
    /// Returns the preamble of `sources`, whose plan is `plan`. Sources with several files or with
    /// options have none, because both can change what a header means.
    #[must_use]
    pub fn from_sources(
        toolchain: &Toolchain,
        sources: &Sources,
        plan: &CompilePlan,
    ) -> Option<Self> {
        let language = toolchain.language();
        let rule = language.preamble.as_ref()?;
        let ([source], [step], []) = (&*plan.sources, &*plan.unprepared, &*sources.options) else {
            return None;
        };
        let lines = rule.lines(&source.content);
        let dialect = sources
            .dialect
            .as_ref()
            .and_then(|name| language.dialect(name));
        match &lines[..] {
            [] => return None,
            [line] if dialect.is_none() && Pattern::any(&rule.covered, &line.text) => return None,
            _ => {}
        }
        let entry = language
            .prepare
            .iter()
            .find(|entry| entry.name == rule.needs)?;
        let mut values = toolchain.warm_values(&rule.needs, step.limits.memory_bytes)?;
        values.set("preamble", format!("{BOX_DIR}/{DIRECTORY}"));
        let mut build = step.clone();
        build.args = values.fill_all(&rule.command);
        let flags = step.args.iter().filter(|arg| rule.flags.is_in(arg));
        build.args.extend(flags.cloned());
        build.executable = Executable::Path(build.args.first()?.into());
        (build.limits.cpu, build.limits.wall) = (PREPARING, 2 * PREPARING);
        build.limits.file_bytes = entry.most_mib << 20;
        let command = hash(&build.args);
        let mut key = hash([&toolchain.own_fingerprint, &sources.cache_scope, &command]);
        let keys = lines.iter().map(|line| {
            key = hash([&key, &line.text]);
            key.clone()
        });
        let places = (1..).zip(&lines).map(|(position, line)| RenamedFile {
            from: format!("{BOX_DIR}/{}:{}:\n", source.name, line.number),
            to: format!("{DIRECTORY}.h:{position}:\n"),
        });
        Some(Self {
            keys: keys.collect(),
            text: lines.iter().flat_map(|line| [&*line.text, "\n"]).collect(),
            build,
            args: values.fill_all(&rule.args),
            probe_args: rule.probe_args(&lines).to_vec(),
            places: places.collect(),
        })
    }

    /// The cache keys of the preambles that the source can use: its own, then ever shorter ones.
    /// They cover the toolchain, the flags and the cache scope.
    pub fn cache_keys(&self) -> impl Iterator<Item = &str> {
        self.keys.iter().rev().map(String::as_str)
    }

    /// The memory limit of [`Self::precompile`].
    #[must_use]
    pub fn precompile_memory_bytes(&self) -> u64 {
        self.build.limits.memory_bytes
    }

    /// The size limit of the precompiled files.
    #[must_use]
    pub fn max_precompiled_bytes(&self) -> u64 {
        self.build.limits.file_bytes
    }

    /// Precompiles the preamble in a fresh sandbox, and stores it in the new directory `path`.
    /// Dropping the future leaves no files.
    ///
    /// # Errors
    /// Fails if the command fails or prints a warning, which later compilations would not repeat.
    pub async fn precompile(
        &self,
        sandbox: &mut dyn Sandbox,
        path: PathBuf,
    ) -> Result<PrecompiledPreamble, PrecompileError> {
        let text = sealed_file(self.text.as_bytes()).map_err(|source| BackendError::Step {
            step: "create a memory file",
            source,
        })?;
        let mut run = self.build.clone();
        run.stdin = Some(text);
        sandbox.reset_work(&["out"]).await?;
        sandbox.start(run).await?;
        let outcome = sandbox.finish().await?;
        if outcome.stop.is_some() || outcome.exit != Exit::Code(0) || outcome.stderr_len > 0 {
            return Err(prepared::failed("preamble.command", &outcome));
        }
        let limits = CollectLimits {
            files: MAX_FILES,
            total_bytes: self.max_precompiled_bytes(),
        };
        let files = sandbox.collect(OUT_DIR, limits).await?;
        let stored = tokio::task::spawn_blocking(move || {
            PrecompiledPreamble::store(files, path.clone())
                .map_err(|source| PrecompileError::Keep { path, source })
        });
        stored.await.unwrap_or(Err(PrecompileError::Nothing))
    }

    /// Compiles with a precompiled preamble that has one of [`Self::cache_keys`]. Returns `None` if
    /// the result could differ from that of [`compile`], which must then run in a fresh sandbox.
    pub async fn compile(
        &self,
        sandbox: &mut dyn Sandbox,
        plan: &CompilePlan,
        precompiled: &PrecompiledPreamble,
    ) -> Option<CompileReport> {
        let mut plan = plan.clone();
        plan.steps.clone_from(&plan.unprepared);
        plan.steps.first_mut()?.args.extend_from_slice(&self.args);
        let probes = plan.dialects.iter_mut().filter_map(|it| it.probe.as_mut());
        for step in probes.flatten() {
            step.args.extend_from_slice(&self.probe_args);
        }
        plan.renamed = [&*self.places, &*plan.renamed].concat();
        plan.place.extend_from_slice(&precompiled.files);
        let report = compile(sandbox, &plan).await.ok()?;
        (!report.message.contains(DIRECTORY)).then_some(report)
    }
}

impl PrecompiledPreamble {
    fn store(files: Vec<CollectedFile>, directory: PathBuf) -> io::Result<Self> {
        let names = Vec::from_iter(files.iter().map(|file| file.path.clone()));
        let mut stored = Self {
            directory,
            files: Vec::new(),
            bytes: files.iter().map(|file| file.len).sum(),
        };
        prepared::write(files, &stored.directory)?;
        for name in names {
            stored.files.push(PlacedFile {
                content: Content::Shown(Arc::new(File::open(stored.directory.join(&name))?)),
                path: format!("{DIRECTORY}/{name}"),
                executable: false,
            });
        }
        Ok(stored)
    }

    /// The total size of the files.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.bytes
    }
}

impl Drop for PrecompiledPreamble {
    fn drop(&mut self) {
        self.files.clear();
        let directory = std::mem::take(&mut self.directory);
        // Freeing large files blocks. If this fails, the next start of the server removes them.
        let _ = std::thread::Builder::new().spawn(move || fs::remove_dir_all(directory));
    }
}
