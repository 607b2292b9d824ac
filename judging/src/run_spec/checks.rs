//! Validates the limits, inputs and arguments of a standalone run.

use std::time::Duration;

use super::files::check_path;
use super::{Limits, MAX_OUTPUT_BYTES, RunSpec};
use crate::codes::Code;
use crate::drafts::DraftError;

/// The maximum wall-clock time of all runs of one standalone run. The broker requeues a job that is
/// held for half an hour.
const LONGEST: Duration = Duration::from_mins(20);
/// The maximum number of inputs, and of files to fetch.
pub(crate) const MAX_ITEMS: usize = 100;
/// The maximum number of files to fetch for all inputs together.
const MAX_FETCHED_FILES: usize = 1000;
/// The maximum total size of the arguments. The kernel always accepts 128 KiB.
const MAX_ARGUMENT_BYTES: usize = 64 << 10;

/// The largest limits that a server allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MaxLimits {
    /// The maximum for every time limit.
    pub time: Duration,
    /// The maximum memory limit.
    pub memory_bytes: u64,
}

fn must(holds: bool, message: std::fmt::Arguments<'_>) -> Result<(), DraftError> {
    holds.ok_or_else(|| DraftError::new(Code::InvalidRequest, message.to_string()))
}

impl RunSpec {
    /// Returns the maximum number of files that are fetched for each input.
    #[must_use]
    pub fn max_fetched_files(&self) -> usize {
        MAX_ITEMS.min(MAX_FETCHED_FILES / self.inputs.len().max(1))
    }

    /// Checks the standalone run against the server's maximums and the rules for files.
    ///
    /// # Errors
    /// Returns the first violation.
    pub fn check(&self, max: MaxLimits) -> Result<(), DraftError> {
        let limits = &self.limits;
        let is_sound = |time: Duration| !time.is_zero() && time <= max.time;
        must(
            is_sound(limits.cpu) && is_sound(limits.wall),
            format_args!("a time limit must be 1 to {} ms", max.time.as_millis()),
        )?;
        let max_compile = max.time.max(Limits::default().compile);
        must(
            !limits.compile.is_zero() && limits.compile <= max_compile,
            format_args!(
                "a time limit for compiling must be 1 to {} ms",
                max_compile.as_millis()
            ),
        )?;
        let memory = 1 << 20..=max.memory_bytes;
        must(
            limits.memory_bytes.is_none_or(|it| memory.contains(&it)),
            format_args!(
                "a memory limit must be {} to {} bytes",
                memory.start(),
                memory.end()
            ),
        )?;
        must(
            limits.output_bytes <= MAX_OUTPUT_BYTES,
            format_args!("an output limit must be at most {MAX_OUTPUT_BYTES} bytes"),
        )?;
        must(
            (1..=MAX_ITEMS).contains(&self.inputs.len()),
            format_args!("a run must have 1 to {MAX_ITEMS} inputs"),
        )?;
        must(
            self.fetch.len() <= self.max_fetched_files(),
            format_args!("at most {} files can be fetched", self.max_fetched_files()),
        )?;
        let runs = self
            .repeats
            .saturating_add(1)
            .saturating_mul(self.inputs.len() as u32);
        must(
            limits.wall.saturating_mul(runs) <= LONGEST,
            format_args!(
                "{runs} runs with this wall-clock time limit could take more than {LONGEST:?}"
            ),
        )?;
        let words = || {
            let class_path = self.launch.changes.iter().flat_map(|it| &it.class_path);
            let lists = [&self.args, &self.compiler_options, &self.runtime_options];
            lists.into_iter().flatten().chain(class_path)
        };
        // Each argument also needs a pointer and a NUL byte.
        let fit = words().map(|word| word.len() + 9).sum::<usize>() <= MAX_ARGUMENT_BYTES;
        must(
            fit && !words().any(|word| word.contains('\0')),
            format_args!(
                "arguments must not contain NUL or exceed {MAX_ARGUMENT_BYTES} bytes in total"
            ),
        )?;
        self.fetch.iter().try_for_each(|path| check_path(path))?;
        self.check_files()
    }
}
