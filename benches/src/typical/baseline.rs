//! Times the runs of a case without a sandbox, and schedules them with hindsight.

use std::fs::{self, File};
use std::io::Seek;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{anyhow, ensure};
use rustix::fs::{MemfdFlags, memfd_create};
use rustix::thread::{CpuSet, sched_setaffinity};

use super::cases::{Case, Checker, TIME_LIMIT_SECONDS};
use crate::first::millis;

/// A case whose programs were compiled with the plain commands.
pub(super) struct Bare<'a> {
    case: &'a Case,
    package: PathBuf,
    dir: tempfile::TempDir,
}

impl<'a> Bare<'a> {
    pub(super) fn compile(case: &'a Case, package: &Path) -> anyhow::Result<Self> {
        let bare = Self {
            case,
            package: package.to_owned(),
            dir: tempfile::tempdir()?,
        };
        fs::write(bare.dir.path().join(case.language.file), case.source)?;
        expect(&mut bare.command(case.language.compile), 0)?;
        if case.checker == Checker::Testlib {
            let source = package.join("output_validators/check/check.cpp");
            expect(bare.command("g++ -O2 -static -o check").arg(source), 0)?;
        }
        Ok(bare)
    }

    fn command(&self, line: &str) -> Command {
        let mut words = line.split(' ');
        let program = words.next().unwrap_or_default();
        // A search in `PATH` could find other toolchains than the sandboxes have.
        let root = if program.starts_with("./") {
            self.dir.path()
        } else {
            Path::new("/usr/bin")
        };
        let mut command = Command::new(root.join(program));
        command
            .args(words)
            .current_dir(&self.dir)
            .stderr(Stdio::null());
        command
    }

    /// Returns the milliseconds of each testcase. All CPUs work, as they would in the schedule.
    pub(super) fn times(&self, ordinals: &[u64], cpus: &[u32]) -> anyhow::Result<Vec<f64>> {
        let share = &|index: usize| -> anyhow::Result<Vec<f64>> {
            let mut own = CpuSet::new();
            own.set(cpus[index] as usize);
            sched_setaffinity(None, &own)?;
            ordinals
                .iter()
                .skip(index)
                .step_by(cpus.len())
                .map(|it| self.time(*it))
                .collect()
        };
        std::thread::scope(|scope| {
            let threads = Vec::from_iter((0..cpus.len()).map(|it| scope.spawn(move || share(it))));
            let mut all = Vec::new();
            for thread in threads {
                all.extend(
                    thread
                        .join()
                        .map_err(|_| anyhow!("a bare run panicked"))??,
                );
            }
            Ok(all)
        })
    }

    /// Times a run and its checker. A run counts up to the time limit.
    fn time(&self, ordinal: u64) -> anyhow::Result<f64> {
        let [input, answer] =
            ["in", "ans"].map(|it| self.package.join(format!("data/secret/{ordinal:02}.{it}")));
        let mut output = File::from(memfd_create("output", MemfdFlags::CLOEXEC)?);
        let mut run = self.command(self.case.language.run);
        run.stdin(File::open(&input)?).stdout(output.try_clone()?);
        let ran = millis(|| expect(&mut run, 0))?.min(f64::from(TIME_LIMIT_SECONDS) * 1e3);
        output.rewind()?;
        let checked = millis(|| match self.case.checker {
            Checker::Default => Ok(()),
            Checker::Testlib => {
                let files = [input, "/dev/stdin".into(), answer];
                expect(self.command("./check").args(files).stdin(output), 0)
            }
            Checker::Python => {
                let files = [
                    self.package.join("output_validators/check/check.py"),
                    input,
                    answer,
                ];
                expect(self.command("python3 -s -B").args(files).stdin(output), 42)
            }
        })?;
        Ok(ran + checked)
    }
}

fn expect(command: &mut Command, code: i32) -> anyhow::Result<()> {
    let status = command.status()?;
    ensure!(status.code() == Some(code), "{command:?}: {status}");
    Ok(())
}

/// Returns when the last run ends, if the longest go first and each takes the first free CPU.
pub(super) fn ideal_schedule(mut times: Vec<f64>, cpus: usize) -> f64 {
    times.sort_by(|a, b| b.total_cmp(a));
    let mut ends = vec![0.0; cpus];
    for time in times {
        ends[0] += time;
        ends.sort_by(f64::total_cmp);
    }
    ends[cpus - 1]
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_longest_run_starts_first() {
        let end = |cpus| super::ideal_schedule(vec![1.0, 2.0, 2.0, 4.0], cpus) as u32;
        assert_eq!([1, 2, 32].map(end), [9, 5, 4]);
    }
}
