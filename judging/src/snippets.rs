//! A run without a problem: a program with its own inputs and limits. It is stored, and travels, as the one file of a submission, so that
//! a thousand files cost one write and one message.

mod checks;
mod files;
#[cfg(test)]
mod tests;

use std::time::Duration;

use serde::{Deserialize, Serialize};

pub use self::checks::Ceilings;
pub use self::files::{File, MOST_FILE_BYTES, check_path, plain_path};
use crate::submissions::SourceFile;
use crate::verdicts::Verdict;

/// All outputs of one snippet together. In base64 they still fit into one message of RabbitMQ.
pub const MOST_OUTPUT_BYTES: u64 = 8 << 20;

/// What is known of a snippet without reading it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Head {
    /// Its memory limit, if it names one.
    pub memory_bytes: Option<u64>,
    /// Whether somebody waits in front of a screen.
    pub awaited: bool,
    /// Whether an output is expected.
    pub expects: bool,
    /// Whether its inputs came as a list, so that results are shown as one.
    pub lists_inputs: bool,
}

impl Head {
    /// The code of a verdict; `OK` for a program that ended well where no output was expected.
    #[must_use]
    pub fn outcome(self, verdict: Verdict) -> &'static str {
        if verdict == Verdict::Ac && !self.expects {
            "OK"
        } else {
            verdict.code()
        }
    }
}

/// A program, and how it is run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Snippet {
    /// Its sources, and what lies beside them.
    pub files: Vec<File>,
    /// A zip archive of further files, or nothing. They are sources if none of `files` is one.
    #[serde(skip)]
    pub archive: Vec<u8>,
    /// It is compiled once, and run on each.
    pub inputs: Vec<Input>,
    /// Whether they came as a list.
    pub lists_inputs: bool,
    /// How often each run is repeated, for the mean of its times.
    pub repeats: u32,
    /// Arguments of the program.
    pub args: Vec<String>,
    /// Further arguments of the compiler.
    pub compiler_options: Vec<String>,
    /// Arguments of its interpreter or virtual machine, before all others. No client chooses them.
    pub runtime_options: Vec<String>,
    /// The limits of each run.
    pub limits: Limits,
    /// Whether standard error goes into standard output.
    pub joins_errors: bool,
    /// Whether a script with a mistake of syntax is a compile error, and not one at run time.
    pub checks_syntax: bool,
    /// Files to be taken out of the working directory afterwards.
    pub fetch: Vec<String>,
    /// What its interface has to say back to the client.
    pub notes: serde_json::Map<String, serde_json::Value>,
}

/// One input.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Input {
    /// Standard input.
    #[serde(skip)]
    pub stdin: Vec<u8>,
    /// What the program should print, if anything is expected.
    pub expected: Option<Vec<u8>>,
}

/// The limits of a snippet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Limits {
    /// CPU time.
    pub cpu: Duration,
    /// CPU time beyond that before the program is stopped.
    pub grace: Duration,
    /// Time by the clock; it may sleep for so long.
    pub wall: Duration,
    /// Resident memory; `None` for what its pool gives.
    pub memory_bytes: Option<u64>,
    /// Standard output, and what is kept of standard error.
    pub output_bytes: u64,
    /// Any file that it writes.
    pub file_bytes: u64,
    /// Processes and threads, unless its language needs more.
    pub processes: u32,
    /// CPU time of the compiler.
    pub compile: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            cpu: Duration::from_secs(5),
            grace: Duration::ZERO,
            wall: Duration::from_secs(10),
            memory_bytes: None,
            output_bytes: MOST_OUTPUT_BYTES / 2,
            file_bytes: 64 << 20,
            processes: 128,
            compile: Duration::from_secs(30),
        }
    }
}

impl Snippet {
    /// What its submission says of it.
    #[must_use]
    pub fn head(&self, awaited: bool) -> Head {
        Head {
            memory_bytes: self.limits.memory_bytes,
            awaited,
            expects: self.inputs.iter().any(|input| input.expected.is_some()),
            lists_inputs: self.lists_inputs,
        }
    }

    /// The files of its submission: a line of JSON with the lengths of all contents and everything else, then the contents.
    #[must_use]
    pub fn pack(mut self) -> Vec<SourceFile> {
        let contents: Vec<_> = self.contents().map(std::mem::take).collect();
        let lengths: Vec<_> = contents.iter().map(Vec::len).collect();
        let mut content =
            serde_json::to_vec(&(lengths, self)).expect("its only map has texts for keys");
        content.push(b'\n');
        contents.iter().for_each(|one| content.extend(one));
        vec![SourceFile {
            name: "run.1".to_owned(),
            content,
        }]
    }

    /// Reads what [`Snippet::pack`] has made; `None` for anything else.
    #[must_use]
    pub fn unpack(files: &[SourceFile]) -> Option<Self> {
        let mut parts = files.first()?.content.splitn(2, |byte| *byte == b'\n');
        let (lengths, mut snippet): (Vec<usize>, Self) =
            serde_json::from_slice(parts.next()?).ok()?;
        let mut rest = parts.next()?;
        for (content, length) in snippet.contents().zip(lengths) {
            *content = rest.split_off(..length)?.to_vec();
        }
        rest.is_empty().then_some(snippet)
    }

    fn contents(&mut self) -> impl Iterator<Item = &mut Vec<u8>> {
        let files = self.files.iter_mut().map(|file| &mut file.content);
        let inputs = self
            .inputs
            .iter_mut()
            .flat_map(|it| it.expected.iter_mut().chain([&mut it.stdin]));
        files.chain(inputs).chain([&mut self.archive])
    }
}
