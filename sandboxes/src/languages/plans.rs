//! What a toolchain plans: how sources are compiled, and how what came of it is started.

use std::sync::Arc;
use std::time::Duration;

use super::definition::{ArtifactRule, Language};
use super::normalize::Renamed;
use super::sources::SourceFile;
use crate::sandbox::{Executable, Manner, PlacedFile, Run};

const MIB: u64 = 1024 * 1024;

/// Bounds of compiling, before the language's own needs raise them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CompileBounds {
    /// CPU time of each command.
    pub cpu: Duration,
    /// Wall time of each command.
    pub wall: Duration,
    /// Memory.
    pub memory_bytes: u64,
    /// Largest file, and all collected files together.
    pub output_bytes: u64,
    /// How much of what the compiler says is kept.
    pub message_bytes: u64,
}

impl Default for CompileBounds {
    /// The package format's 60 s and 2048 MiB; 64 KiB of messages; 120 MiB of program, because the linker has the objects beside it and
    /// the files of most back ends' sandboxes have 256 MiB.
    fn default() -> Self {
        Self {
            cpu: Duration::from_secs(60),
            wall: Duration::from_secs(120),
            memory_bytes: 2048 * MIB,
            output_bytes: 120 * MIB,
            message_bytes: 64 * 1024,
        }
    }
}

/// Everything needed to compile one program; [`super::compile()`] carries it out.
#[derive(Clone, Debug)]
pub struct CompilePlan {
    /// Into the box first.
    pub place: Vec<PlacedFile>,
    /// Then these commands in order, until one fails.
    pub steps: Vec<Run>,
    /// The same without anything prepared, for when that may have caused a failure. Empty when
    /// `steps` use nothing of the kind.
    pub unprepared: Vec<Run>,
    /// The same for each of the language's dialects. Empty when the author has chosen one.
    pub dialects: Vec<Vec<Run>>,
    /// Sources that the compiler knows under another name.
    pub renamed: Vec<Renamed>,
    /// The language.
    pub language: Arc<Language>,
    /// The toolchain's version line.
    pub version: String,
    /// The entry file, for languages that start a file.
    pub entry: Option<String>,
    /// The entry point somebody asked for.
    pub wanted_entry: Option<String>,
    /// The sources as the compiler sees them.
    pub sources: Vec<SourceFile>,
    /// Bounds of what is collected.
    pub bounds: CompileBounds,
    /// Key of the result in a compile cache: everything the result depends on.
    pub cache_key: String,
}

/// Everything needed to start a program, apart from its input and limits.
#[derive(Clone, Debug)]
pub struct RunPlan {
    /// Into the box first; shared by all runs in that sandbox.
    pub place: Vec<PlacedFile>,
    /// What to execute.
    pub executable: Executable,
    /// The argument vector; a caller may add to its end.
    pub args: Vec<String>,
    /// The environment.
    pub env: Vec<String>,
    /// A limit of fewer processes would keep the program from starting.
    pub processes: u32,
    /// So would a smaller limit on the size of files.
    pub file_bytes: u64,
    /// The options that its runs need, so that [`super::RunRule::shortage`] can read their outcomes.
    pub manner: Manner,
}

impl CompilePlan {
    /// Whether the sources themselves are the result.
    pub(crate) fn keeps_sources(&self) -> bool {
        self.language.artifact == ArtifactRule::Sources
    }
}
