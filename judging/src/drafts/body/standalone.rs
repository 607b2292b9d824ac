//! Parses the JSON body of a request to run a standalone run.

use std::time::Duration;

use serde_json::Value;

use super::{JsonFieldReader, spellings};
use crate::bytes::from_base64;
use crate::drafts::DraftError;
use crate::ids::ProblemId;
use crate::metadata::Metadata;
use crate::run_spec::{File, Input, Limits, MAX_ITEMS, MaxLimits, RunSpec, normalize_path};
use crate::submissions::Priority;

/// The parsed body of a request to run a standalone run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RunRequestBody {
    /// The id or alias of the language.
    pub language: String,
    /// A source in addition to the standalone run's files. It gets the language's default file
    /// name.
    pub source: Option<Vec<u8>>,
    /// Main file or main class.
    pub entry_point: Option<String>,
    /// The requested priority.
    pub priority: Option<Priority>,
    /// Whether the interpreter should write its output at once.
    pub unbuffered: bool,
    /// The files, inputs, arguments and limits.
    pub spec: RunSpec,
    /// The problem whose limits replace those of `spec`, and the limits that take precedence.
    pub problem: Option<(ProblemId, StatedLimits)>,
    /// The sender's own data.
    pub metadata: Option<Metadata>,
}

/// The limits that a request or a problem sets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StatedLimits {
    /// CPU time.
    pub cpu: Option<Duration>,
    /// Wall-clock time.
    pub wall: Option<Duration>,
    /// Resident memory.
    pub memory_bytes: Option<u64>,
    /// The size of standard output.
    pub output_bytes: Option<u64>,
}

impl StatedLimits {
    /// Returns the wall-clock limit that goes with a CPU time limit.
    #[must_use]
    pub fn default_wall(cpu: Duration) -> Duration {
        (cpu * 2).max(cpu + Duration::from_secs(1))
    }

    /// Completes them with defaults that do not exceed `max`.
    #[must_use]
    pub fn with_defaults(self, max: MaxLimits) -> Limits {
        let default = Limits::default();
        let cpu = self.cpu.unwrap_or(default.cpu.min(max.time));
        Limits {
            cpu,
            wall: self.wall.unwrap_or(Self::default_wall(cpu).min(max.time)),
            memory_bytes: self.memory_bytes,
            output_bytes: self.output_bytes.unwrap_or(default.output_bytes),
            ..default
        }
    }
}

impl JsonFieldReader {
    /// Reads a run request. Limits that it omits get defaults that do not exceed the server's
    /// maximums.
    ///
    /// # Errors
    /// Fails if a field is missing or malformed.
    pub fn read_run_request(&mut self, max: MaxLimits) -> Result<RunRequestBody, DraftError> {
        const TEXTS: &str = "a list of strings";
        self.refuse_listed_spellings(spellings::OF_RUNS)?;
        let source = self.bytes("source")?;
        let input = self.input()?;
        let listed = self.inputs()?;
        if listed.is_some() && input != Input::default() {
            let message = "with inputs, stdin and expectedOutput belong in each input";
            return Err(self.invalid("inputs", message));
        }
        let limits = self.limits()?;
        Ok(RunRequestBody {
            problem: self.name("problem")?.map(|id| (ProblemId(id), limits)),
            metadata: self.metadata(),
            language: self.needed("language")?,
            entry_point: self.name("entryPoint")?,
            priority: self.priority()?,
            unbuffered: self
                .value("unbuffered", "true or false")?
                .unwrap_or_default(),
            spec: RunSpec {
                files: self.any_files(source.is_none())?,
                archive: self.base64("zipBase64")?.unwrap_or_default(),
                lists_inputs: listed.is_some(),
                inputs: listed.unwrap_or_else(|| vec![input]),
                fetch: self.return_files()?,
                args: self.value("args", TEXTS)?.unwrap_or_default(),
                compiler_options: self.value("compilerOptions", TEXTS)?.unwrap_or_default(),
                limits: limits.with_defaults(max),
                checks_syntax: true,
                ..RunSpec::default()
            },
            source,
        })
    }

    fn input(&mut self) -> Result<Input, DraftError> {
        Ok(Input {
            stdin: self.bytes("stdin")?.unwrap_or_default(),
            expected: self.bytes("expectedOutput")?,
        })
    }

    fn inputs(&mut self) -> Result<Option<Vec<Input>>, DraftError> {
        let listed = match self.take("inputs") {
            None | Some(Value::Null) => return Ok(None),
            Some(Value::Array(inputs)) if inputs.len() <= MAX_ITEMS => inputs,
            Some(_) => {
                let message = format!("inputs should be a list of 1 to {MAX_ITEMS} objects");
                return Err(self.invalid("inputs", message));
            }
        };
        let mut inputs = Vec::new();
        for (index, input) in listed.into_iter().enumerate() {
            let mut fields = Self::within(input, format!("/inputs/{index}"), self.interface)?;
            inputs.push(fields.input()?);
            self.note_unread(fields)?;
        }
        Ok(Some(inputs))
    }

    fn return_files(&mut self) -> Result<Vec<String>, DraftError> {
        let paths = self.value::<Vec<String>>("returnFiles", "a list of strings")?;
        let mut paths = paths.unwrap_or_default();
        for path in &mut paths {
            *path = normalize_path(path);
            if path
                .rsplit_once('/')
                .is_some_and(|(directory, _)| directory.contains('*'))
            {
                let message =
                    "returnFiles can have * in the names of files, but not of directories";
                return Err(self.invalid("returnFiles", message));
            }
        }
        Ok(paths)
    }

    fn limits(&mut self) -> Result<StatedLimits, DraftError> {
        let mut number = |field| self.value::<u64>(field, "a non-negative integer");
        Ok(StatedLimits {
            cpu: number("timeLimitMs")?.map(Duration::from_millis),
            wall: number("wallTimeLimitMs")?.map(Duration::from_millis),
            memory_bytes: number("memoryLimitBytes")?,
            output_bytes: number("outputLimitBytes")?,
        })
    }

    fn any_files(&mut self, is_source: bool) -> Result<Vec<File>, DraftError> {
        let listed = match self.take("files") {
            None | Some(Value::Null) => Vec::new(),
            Some(Value::Array(files)) => files,
            Some(_) => return Err(self.invalid("files", "files should be a list")),
        };
        let read = |(index, file)| {
            let mut fields = Self::within(file, format!("/files/{index}"), self.interface)?;
            let name = fields.needed("name")?;
            let content = fields.bytes("content")?;
            let content = content.ok_or_else(|| {
                fields.invalid("content", "a file needs content or contentBase64")
            })?;
            self.note_unread(fields)?;
            Ok(File {
                is_source,
                ..File::data_file(&name, content)
            })
        };
        listed.into_iter().enumerate().map(read).collect()
    }

    /// Reads text from `field`, or arbitrary bytes from `fieldBase64`.
    fn bytes(&mut self, field: &str) -> Result<Option<Vec<u8>>, DraftError> {
        match (self.text(field)?, self.base64(&format!("{field}Base64"))?) {
            (Some(_), Some(_)) => {
                Err(self.invalid(field, format!("send {field} or {field}Base64, not both")))
            }
            (text, bytes) => Ok(text.map(String::into_bytes).or(bytes)),
        }
    }

    fn base64(&mut self, field: &str) -> Result<Option<Vec<u8>>, DraftError> {
        let decoded = self.text(field)?.as_deref().map(from_base64).transpose();
        decoded.map_err(|error| self.invalid(field, format!("{field} is not base64: {error}")))
    }
}
