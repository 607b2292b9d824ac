//! The plans that a toolchain creates for compiling sources and for running the result.

use std::sync::Arc;
use std::time::Duration;

use super::definition::{ArtifactRule, Language};
use super::dialects::Lists;
use super::normalize::RenamedFile;
use super::sources::SourceFile;
use crate::sandbox::{Executable, PlacedFile, Run, RunOptions};

const MIB: u64 = 1024 * 1024;

/// Compile limits. A language's own requirements may raise them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BaseCompileLimits {
    /// CPU time of each command.
    pub cpu: Duration,
    /// Wall time of each command.
    pub wall: Duration,
    /// Memory.
    pub memory_bytes: u64,
    /// The size limit of each file, and of all collected files together.
    pub output_bytes: u64,
    /// How much of the compiler's messages is kept. The rest is cut off.
    pub message_bytes: u64,
}

impl Default for BaseCompileLimits {
    /// Uses the problem package format's 60 s and 2048 MiB, and keeps 64 KiB of messages. Programs
    /// are limited to 120 MiB, because the linker also needs space for the object files and most
    /// backends allow 256 MiB of files.
    fn default() -> Self {
        Self {
            cpu: Duration::from_secs(60),
            wall: Duration::from_mins(2),
            memory_bytes: 2048 * MIB,
            output_bytes: 120 * MIB,
            message_bytes: 64 * 1024,
        }
    }
}

/// Everything needed to compile one program. [`super::compile()`] executes it.
#[derive(Clone, Debug)]
pub struct CompilePlan {
    /// The files to place in the box directory first.
    pub place: Vec<PlacedFile>,
    /// The commands to run in order, until one fails.
    pub steps: Vec<Run>,
    /// The same commands without precompiled files, used if those may have caused a failure. Empty
    /// if `steps` use none.
    pub unprepared: Vec<Run>,
    /// The commands for each combination of dialects. Empty if the author has left no choice.
    pub dialects: Vec<DialectPlan>,
    /// The sources that were renamed for the compiler.
    pub renamed: Vec<RenamedFile>,
    /// The language.
    pub language: Arc<Language>,
    /// The toolchain's version line.
    pub version: String,
    /// The entry file, for languages that start a file.
    pub entry: Option<String>,
    /// The requested entry point.
    pub wanted_entry: Option<String>,
    /// The sources as the compiler sees them.
    pub sources: Vec<SourceFile>,
    /// The limits for collecting the output.
    pub bounds: BaseCompileLimits,
    /// The compile cache key, which covers everything that the result depends on.
    pub cache_key: String,
}

/// The commands that try one dialect, or several that replace different lists.
#[derive(Clone, Debug)]
pub struct DialectPlan {
    /// The lists of those dialects.
    pub lists: Lists,
    /// A quick check that the sources must pass first.
    pub probe: Option<Vec<Run>>,
    /// The commands that compile. They use no precompiled files.
    pub steps: Vec<Run>,
}

/// Everything needed to start a program, apart from its input and limits.
#[derive(Clone, Debug)]
pub struct RunPlan {
    /// The files to place in the box directory first. All runs in that sandbox share them.
    pub place: Vec<PlacedFile>,
    /// What to execute.
    pub executable: Executable,
    /// The argument vector. Callers may append to it.
    pub args: Vec<String>,
    /// The environment.
    pub env: Vec<String>,
    /// The minimum process limit that the program needs in order to start.
    pub processes: u32,
    /// The minimum file size limit that the program needs in order to start.
    pub file_bytes: u64,
    /// The run options that [`super::RunRule::exhausted_resource`] needs in order to interpret the
    /// outcome.
    pub options: RunOptions,
}

impl CompilePlan {
    /// Whether the sources themselves are the result.
    pub(crate) fn keeps_sources(&self) -> bool {
        self.language.artifact == ArtifactRule::Sources
    }
}
