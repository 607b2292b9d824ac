//! Completes a problem of another system for `gavel judge` and `gavel verify`: builds its missing
//! tests, shows the progress, and keeps the tests for the next invocation.

use std::fs;
use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use actors::judge::JudgeEnvironment;
use actors::judge::building::{
    BuildFailure, BuildLimits, BuildProgress, BuildReport, BuildRequest, build_tests_with_cache,
};
use formats::Converted;
use indicatif::ProgressBar;
use judging::packages::report::WaivedImportFindings;
use judging::packages::{self, Gate, Passed};

use super::plain::{OpenError, PlainArgs, blocking};
use super::table::plain;

/// The size to which the cache of built tests is reduced.
const CACHE_BYTES: u64 = 4 << 30;
/// What even an empty file counts for in the cache.
const LEAST_FILE_BYTES: u64 = 64 << 10;
/// The interval between progress lines if standard error is not a terminal.
const LINE_SECONDS: u64 = 10;

/// Builds the tests of converted problems. Dropping it trims the cache.
pub(super) struct Importer {
    cache: PathBuf,
    limits: BuildLimits,
    waiver: WaivedImportFindings,
    is_quiet: bool,
}

impl Importer {
    /// `cache` is the locked cache directory of the command.
    pub(super) fn new(cache: &Path, args: &PlainArgs, is_quiet: bool) -> Self {
        let limits = BuildLimits {
            run_time: args.build_time_limit,
            ..BuildLimits::default()
        };
        Self {
            cache: cache.join("built-tests"),
            limits,
            waiver: args.waiver(),
            is_quiet,
        }
    }

    /// Builds and finishes the package in `root`, and passes it through the gate. The report has
    /// the warnings of the conversion too.
    pub(super) async fn complete(
        &self,
        env: &JudgeEnvironment,
        root: &Path,
        converted: &Converted,
    ) -> Result<(Passed, BuildReport), OpenError> {
        let name = root.file_name().unwrap_or_default().to_string_lossy();
        let display = Display::new(self.is_quiet);
        let request = BuildRequest {
            plan: &converted.plan,
            package: root,
            work: &root.join(formats::WORK_DIR),
            limits: self.limits,
            progress: &|progress| display.show(&name, &progress),
        };
        let built = build_tests_with_cache(env, request, &self.cache).await;
        let mut report = built.map_err(|failure| OpenError {
            code: match failure {
                BuildFailure::Problem(_) => "package_build",
                BuildFailure::Unavailable(_) => "package_unsupported",
                BuildFailure::Internal(_) => "package_unreadable",
            },
            message: plain(&format!("{name}: {failure}")).into_owned(),
        })?;
        let warnings = converted.warnings.iter().map(ToString::to_string);
        report.warnings.splice(..0, warnings);
        let root = root.to_owned();
        let gate = Gate::waiving(self.waiver.clone(), Some(&converted.origin));
        let loaded = blocking(move || {
            formats::finish_conversion(&root)?;
            Ok(gate.pass(packages::load(&root)?)?)
        });
        Ok((loaded.await?, report))
    }
}

impl Drop for Importer {
    fn drop(&mut self) {
        trim(&self.cache, CACHE_BYTES);
    }
}

/// Removes the least recently used files beyond `max_bytes`.
fn trim(cache: &Path, max_bytes: u64) {
    let describe = |entry: fs::DirEntry| {
        let metadata = entry.metadata().ok()?;
        Some((metadata.modified().ok()?, metadata.len(), entry.path()))
    };
    let entries = fs::read_dir(cache).into_iter().flatten().flatten();
    let mut files: Vec<_> = entries.filter_map(describe).collect();
    files.sort();
    let mut total = 0;
    for (_, bytes, path) in files.into_iter().rev() {
        total += bytes.max(LEAST_FILE_BYTES);
        if total > max_bytes {
            // The next invocation tries again.
            let _ = fs::remove_file(path);
        }
    }
}

/// Shows progress on standard error: in place on a terminal, and otherwise every few seconds.
struct Display {
    bar: Option<ProgressBar>,
    began: Instant,
    /// The second from which another line may be printed.
    next_line: AtomicU64,
}

impl Display {
    fn new(is_quiet: bool) -> Self {
        let is_watched = !is_quiet && std::io::stderr().is_terminal();
        Self {
            bar: is_watched.then(ProgressBar::new_spinner),
            began: Instant::now(),
            next_line: AtomicU64::new(if is_quiet { u64::MAX } else { 0 }),
        }
    }

    fn show(&self, name: &str, progress: &BuildProgress) {
        let BuildProgress { done, total, step } = progress;
        let line = plain(&format!("{name}: {done} of {total} tests ready, {step}")).into_owned();
        let now = self.began.elapsed().as_secs();
        if let Some(bar) = &self.bar {
            if bar.message().is_empty() {
                bar.enable_steady_tick(Duration::from_millis(100));
            }
            bar.set_message(line);
        } else if now >= self.next_line.load(Ordering::Relaxed) {
            self.next_line.store(now + LINE_SECONDS, Ordering::Relaxed);
            anstream::eprintln!("{line}");
        }
    }
}

impl Drop for Display {
    fn drop(&mut self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;

    #[test]
    fn the_cache_keeps_the_files_that_were_used_last() {
        let cache = tempfile::tempdir().unwrap();
        for (name, second) in [("a", 3), ("b", 1), ("c", 2)] {
            let file = fs::File::create(cache.path().join(name)).unwrap();
            let used = SystemTime::UNIX_EPOCH + Duration::from_secs(second);
            file.set_modified(used).unwrap();
        }
        trim(cache.path(), 2 * LEAST_FILE_BYTES);
        let left = ["a", "b", "c"].map(|name| cache.path().join(name).exists());
        assert_eq!(left, [true, false, true]);
    }
}
