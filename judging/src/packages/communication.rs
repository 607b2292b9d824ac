//! Reads `communication` in `problem.yaml`, Gavel's extension for problems in which a manager talks
//! to one or more processes of the submission over FIFOs.
//!
//! Such a problem is interactive, and its first output validator is the manager. A second one is a
//! checker for what the manager prints.

use std::path::Path;

use bincode::{Decode, Encode};
use serde_json::{Value, json};

use super::error::PackageError;
use super::extended;
use super::fields::Fields;
use super::package::{OutputValidation, ProblemKind, ProblemPackage};
use super::tree::PackageTree;
use crate::checkers::CallingConvention;

/// How a process of the submission gets its two FIFOs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ProcessIo {
    /// As paths in its arguments: from the manager, then to the manager.
    Fifos,
    /// As its standard input and output.
    Stdio,
}

/// The settings of a communication problem.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Communication {
    /// The number of processes, from 1 to [`Self::MAX_PROCESSES`].
    pub processes: u32,
    /// How they get their FIFOs.
    pub io: ProcessIo,
    /// Whether each gets its index, from 0, as an argument.
    pub index_argument: bool,
    /// Whether the time limit applies to each process instead of their sum.
    pub time_per_process: bool,
    /// Whether the manager's exit status is ignored, and a missing score counts as 0.
    pub manager_may_fail: bool,
}

impl Communication {
    /// The largest number of processes.
    pub const MAX_PROCESSES: u32 = 16;

    /// Returns the default settings, which are those of CMS.
    #[must_use]
    pub fn new(processes: u32, io: ProcessIo) -> Self {
        Self {
            processes,
            io,
            index_argument: processes > 1,
            time_per_process: false,
            manager_may_fail: false,
        }
    }

    /// Returns the value of the key `communication`.
    #[must_use]
    pub fn to_yaml(self) -> Value {
        let io = match self.io {
            ProcessIo::Fifos => "fifos",
            ProcessIo::Stdio => "stdio",
        };
        json!({
            "processes": self.processes,
            "io": io,
            "index_argument": self.index_argument,
            "time_per_process": self.time_per_process,
            "manager_may_fail": self.manager_may_fail,
        })
    }

    /// Reads the key, and makes the problem interactive if it is present.
    pub(super) fn read(
        top: &Fields<'_>,
        kind: &mut ProblemKind,
    ) -> Result<Option<Self>, PackageError> {
        let Some(fields) = top.map("communication")? else {
            return Ok(None);
        };
        extended::require(top, "communication")?;
        if kind.multi_pass || kind.submit_answer {
            let rule = "communication cannot be used in a multi-pass or submit-answer problem";
            return Err(top.rule(rule.to_owned()));
        }
        if top.value("validator_convention").is_some() {
            let rule = "a manager has its own convention; remove validator_convention";
            return Err(top.rule(rule.to_owned()));
        }
        kind.interactive = true;
        let processes = fields.text("processes")?;
        let processes = processes
            .map_or(Some(1), |text| text.parse().ok())
            .filter(|count| (1..=Self::MAX_PROCESSES).contains(count))
            .ok_or_else(|| fields.wrong("processes", "a whole number from 1 to 16"))?;
        let io = match fields.choice("io")?.as_deref() {
            Some("fifos") => ProcessIo::Fifos,
            Some("stdio") => ProcessIo::Stdio,
            _ => return Err(fields.wrong("io", "fifos or stdio")),
        };
        let mut settings = Self::new(processes, io);
        for (key, flag) in [
            ("index_argument", &mut settings.index_argument),
            ("time_per_process", &mut settings.time_per_process),
            ("manager_may_fail", &mut settings.manager_may_fail),
        ] {
            *flag = fields.flag(key)?.unwrap_or(*flag);
        }
        fields.warn_unknown();
        Ok(Some(settings))
    }
}

/// Checks that a communication problem has a manager, puts it first, and sets how results are read.
pub(super) fn declare_manager(
    tree: &PackageTree,
    package: &mut ProblemPackage,
) -> Result<(), PackageError> {
    if package.communication.is_none() {
        return Ok(());
    }
    if let OutputValidation::Custom { validators, .. } = &mut package.validation {
        validators.sort_by_key(|it| it.name != "manager");
        let names = Vec::from_iter(validators.iter().map(|it| it.name.as_str()));
        if matches!(names[..], [_] | ["manager", "checker"]) {
            for (index, validator) in validators.iter_mut().enumerate() {
                if index == 0 || !validator.convention.is_checker() {
                    validator.convention = CallingConvention::Cms;
                }
            }
            return Ok(());
        }
    }
    Err(PackageError::Rule {
        path: tree.display_path(Path::new("problem.yaml")),
        rule: "a communication problem must have one output validator, or two that are named \
               manager and checker"
            .to_owned(),
    })
}
