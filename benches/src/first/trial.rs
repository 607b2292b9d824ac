//! What `first` measures of one program, and its floor: a shell script that compiles it and runs it with all testcases.

use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};

/// A program, its problem, and its commands for a shell.
pub(super) struct Trial {
    /// What it is, for people.
    pub(super) name: String,
    /// The language's id.
    pub(super) language: String,
    /// The problem's id.
    pub(super) problem: String,
    /// What the source is called for the compiler.
    pub(super) file: String,
    /// Its source.
    pub(super) source: String,
    /// Compiles it. It starts in the source's directory; `../work/out` is there too.
    pub(super) compile: String,
    /// Runs it.
    pub(super) run: String,
    /// Compares two files.
    pub(super) compare: String,
}

impl Trial {
    /// Each source on a CPU of its own, all at once.
    pub(super) fn by_scripts(&self, dir: &Path, sources: &[String]) -> anyhow::Result<()> {
        std::thread::scope(|scope| {
            let sources = sources.iter().enumerate();
            let scripts: Vec<_> = sources
                .map(|(cpu, source)| scope.spawn(move || self.by_script(dir, cpu, source)))
                .collect();
            let mut ends = scripts.into_iter().map(std::thread::ScopedJoinHandle::join);
            ends.try_for_each(|end| end.unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
        })
    }

    /// Compiles and runs a source with all testcases in a directory of its own, on one CPU.
    fn by_script(&self, dir: &Path, cpu: usize, source: &str) -> anyhow::Result<()> {
        let place = tempfile::tempdir_in(dir)?;
        std::fs::create_dir_all(place.path().join("work/out"))?;
        let sources = place.path().join("box");
        std::fs::create_dir(&sources)?;
        std::fs::write(sources.join(&self.file), source)?;
        let testcases = dir.join("problems").join(&self.problem).join("data/secret");
        let Self {
            compile,
            run,
            compare,
            ..
        } = self;
        // Each output has a file of its own: ext4 waits for the disk when one is overwritten, which would raise the floor.
        let script = format!(
            r#"{compile}
for input in "$1"/*.in; do
  output=${{input##*/}}.out
  {run} <"$input" >"$output"
  {compare} "$output" "${{input%.in}}.ans"
done"#
        );
        let ended = Command::new("taskset")
            .args(["--cpu-list", &cpu.to_string(), "sh", "-euc", &script, "sh"])
            .arg(testcases)
            // The toolchains that sandboxes show, and no substitutes that come first in a shell.
            .env("PATH", "/usr/bin:/bin:/usr/local/go/bin")
            .current_dir(sources)
            .stdin(Stdio::null())
            .output()
            .context("failed to start taskset")?;
        ensure!(
            ended.status.success(),
            "the script for {} failed, {}: {}{}",
            self.name,
            ended.status,
            String::from_utf8_lossy(&ended.stdout),
            String::from_utf8_lossy(&ended.stderr)
        );
        Ok(())
    }
}

/// A text as one word of a shell, always in single quotes, so that a caller can close them for a variable. `shlex` chooses its quotes.
pub(super) fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}
