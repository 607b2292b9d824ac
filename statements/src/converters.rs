//! Describes the work for pandoc and pdftocairo. Both parse untrusted files, so this crate never
//! starts them: its caller runs each [`ConverterJob`] in a sandbox.

use std::collections::BTreeSet;

use judging::ids::ContentHash;

/// The maximum number of different jobs for one package.
const MAX_JOBS: usize = 96;
/// The maximum size of one job's input. It must fit into a run.
const MAX_INPUT_BYTES: usize = 8 << 20;
/// The maximum total size of the inputs for one package.
const MAX_TOTAL_BYTES: usize = 32 << 20;

/// An external program that converts a part of a statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Converter {
    /// Converts TeX to HTML.
    Pandoc,
    /// Converts the first page of a PDF to SVG.
    Pdftocairo,
}

impl Converter {
    /// Returns the name of the program.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Pandoc => "pandoc",
            Self::Pdftocairo => "pdftocairo",
        }
    }

    /// Returns the POSIX shell script that converts standard input to standard output. Its argument
    /// is the path of the program, and it needs a writable working directory.
    #[must_use]
    pub fn script(self) -> &'static str {
        match self {
            Self::Pandoc => {
                "LC_ALL=C.UTF-8 \"$1\" +RTS -M200m -RTS --sandbox --quiet -f latex -t html --katex \
                 --wrap=none --log log.json && cat log.json >&2\n"
            }
            Self::Pdftocairo => "exec \"$1\" -svg -f 1 -l 1 - -\n",
        }
    }
}

/// One call of a converter.
#[derive(Debug)]
pub struct ConverterJob {
    /// The program to run.
    pub converter: Converter,
    /// Its standard input.
    pub input: Vec<u8>,
    /// The hash of the script and the input. Jobs with equal hashes have equal results.
    pub hash: ContentHash,
}

/// What a successful converter wrote. It is as untrusted as the input.
#[derive(Clone, Debug)]
pub struct ConverterOutput {
    /// Standard output.
    pub output: String,
    /// Standard error.
    pub log: String,
}

/// The reason why a job has no result. Each message follows the name of the converter.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ConverterError {
    /// The job will be run later.
    #[error("has not run yet: {0}")]
    Pending(String),
    /// The job cannot be run until the operator changes something.
    #[error("is not available: {0}")]
    Unavailable(String),
    /// The input cannot be converted.
    #[error("failed: {0}")]
    Failed(String),
}

/// A function that returns the result of a job.
pub type ConvertFn<'a> =
    dyn FnMut(ConverterJob) -> Result<ConverterOutput, ConverterError> + Send + 'a;

/// Passes the jobs of one package to the caller, within the limits for a package.
pub(crate) struct Jobs<'a> {
    convert: &'a mut ConvertFn<'a>,
    seen: BTreeSet<[u8; 32]>,
    total_bytes: usize,
    /// The number of results that were [`ConverterError::Pending`].
    pub(crate) pending: usize,
    /// Whether another attempt would give the same results.
    pub(crate) is_final: bool,
}

impl<'a> Jobs<'a> {
    pub(crate) fn new(convert: &'a mut ConvertFn<'a>) -> Self {
        Self {
            convert,
            seen: BTreeSet::new(),
            total_bytes: 0,
            pending: 0,
            is_final: true,
        }
    }

    pub(crate) fn run(
        &mut self,
        converter: Converter,
        input: Vec<u8>,
    ) -> Result<ConverterOutput, ConverterError> {
        if input.len() > MAX_INPUT_BYTES {
            let mib = MAX_INPUT_BYTES >> 20;
            return Err(ConverterError::Failed(format!(
                "its input is larger than {mib} MiB"
            )));
        }
        let of_input = ContentHash::of(&input).0;
        let hash = ContentHash::of(&[converter.script().as_bytes(), &of_input].concat());
        if !self.seen.contains(&hash.0) {
            if self.seen.len() >= MAX_JOBS || self.total_bytes + input.len() > MAX_TOTAL_BYTES {
                let mib = MAX_TOTAL_BYTES >> 20;
                return Err(ConverterError::Failed(format!(
                    "a package may have {MAX_JOBS} conversions with {mib} MiB of input in total"
                )));
            }
            self.seen.insert(hash.0);
            self.total_bytes += input.len();
        }
        let result = (self.convert)(ConverterJob {
            converter,
            input,
            hash,
        });
        self.pending += usize::from(matches!(result, Err(ConverterError::Pending(_))));
        self.is_final &= matches!(result, Ok(_) | Err(ConverterError::Failed(_)));
        result
    }
}
