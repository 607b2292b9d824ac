//! Describes how a standalone run is built and started, where that differs from its language's
//! definition.
//!
//! Definitions are written for contests. The compatible APIs use these changes to start a program
//! as the original product does. Clients cannot set them directly.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The differences from the language's definition. The default is none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct LaunchOverrides {
    /// Changes to the definition itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub changes: Option<Box<DefinitionChanges>>,
    /// Whether to leave out the variables and properties by which a program detects a judge.
    pub hides_judge: bool,
    /// If set, a fatal signal is reported on standard error, as Bash would for this command.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shell_command: Option<String>,
    /// A limit on the address space of each process, at which allocations fail.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address_space_bytes: Option<u64>,
}

/// Changes to a language definition. Arguments are templates, as they are there.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct DefinitionChanges {
    /// A command that replaces all compile commands, unless it is empty.
    pub compile: Vec<String>,
    /// A command that replaces the run command, unless it is empty.
    pub run: Vec<String>,
    /// Arguments that start with one of these are removed from all commands.
    pub without: Vec<String>,
    /// Compiler arguments that precede the standalone run's own options.
    pub flags: Vec<String>,
    /// Replacements for the lists of the definition's variants.
    pub lists: BTreeMap<String, Vec<String>>,
    /// The name of precompiled files to compile with, if the definition has them.
    pub precompiled: Option<String>,
    /// Paths below the working directory, or absolute ones, that join the class path.
    pub class_path: Vec<String>,
    /// A further extension of sources, so that such a file is not renamed.
    pub extension: Option<String>,
}

impl LaunchOverrides {
    pub(super) fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// Returns the changes to the definition, in order to add one.
    pub fn definition_changes_mut(&mut self) -> &mut DefinitionChanges {
        self.changes.get_or_insert_default()
    }
}

/// Returns the words with which a shell reports that a program died of `signal` (strsignal(3)).
#[must_use]
pub fn signal_description(signal: i32) -> String {
    let known = match signal {
        1 => "Hangup",
        2 => "Interrupt",
        3 => "Quit",
        4 => "Illegal instruction",
        5 => "Trace/breakpoint trap",
        6 => "Aborted",
        7 => "Bus error",
        8 => "Floating point exception",
        9 => "Killed",
        11 => "Segmentation fault",
        13 => "Broken pipe",
        14 => "Alarm clock",
        15 => "Terminated",
        24 => "CPU time limit exceeded",
        25 => "File size limit exceeded",
        31 => "Bad system call",
        _ => return format!("Signal {signal}"),
    };
    known.to_owned()
}
