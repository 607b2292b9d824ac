//! A spare compiler: it starts in a sandbox of its own, warms up on the definition's sample, and
//! then waits for sources on a pipe.
//!
//! The pipe holds one byte from the start, which the compiler reads when it is ready. The request
//! follows: the number of files, the path and content of each, the number of arguments, and the
//! arguments. Numbers have four bytes, most significant first, and each text follows its length.
//!
//! **Invariants:** a spare compiler gets one request. Only a success or the compiler's own refusal
//! of the sources counts. After anything else, the ordinary command decides.

use std::fs::File;
use std::io::{self, Write};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::time::timeout;

use super::compile::{CompileFailure, CompileReport, conclude};
use super::plans::CompilePlan;
use super::prepared::{self, PrecompileError};
use super::remembered::hash;
use super::sources::Sources;
use super::toolchain::{PREPARING, Toolchain};
use crate::interaction::Pipe;
use crate::outcome::Exit;
use crate::sandbox::{BOX_DIR, BackendError, Content, Executable, PlacedFile, Run, Sandbox};

const DRIVER_FILE: &str = "SpareCompiler.java";
const DRIVER: &str = include_str!("SpareCompiler.java");

/// The driver's exit code if the compiler has found errors, for which a compiler exits with 1. The
/// JVM uses 1 for its own failures.
const REFUSED: Exit = Exit::Code(101);

/// Stands in for the box directory, which cannot be filled while a program runs.
const SOURCES_DIR: &str = "/tmp/.spare";
/// The part of that path that remains if a compiler prints it as a relative one.
const SOURCES_NAME: &str = ".spare/";
/// The size limit of a request, which has to fit into the pipe.
const MAX_REQUEST_BYTES: usize = 1_000_000;
/// A compiler that has not finished after this time counts as stuck.
const COMPILE_TIMEOUT: Duration = Duration::from_secs(10);
/// The wall time limit of the process. Its owner ends it much sooner.
const MAX_LIFETIME: Duration = Duration::from_hours(2 * 24);
const READY_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How to start a spare compiler. It contains nothing of a submission.
#[derive(Clone, Debug)]
pub struct SpareCompilerPlan {
    /// Covers the toolchain, the command and the limits. Compilers with one key are equivalent.
    pub key: String,
    /// The memory to reserve while the compiler waits.
    pub reserved_bytes: u64,
    place: Vec<PlacedFile>,
    run: Run,
}

/// The sources and arguments of one compilation, encoded for a spare compiler.
pub struct SpareCompilerRequest(Vec<u8>);

/// A compiler that waits for its request. Dropping it destroys its sandbox.
pub struct SpareCompiler {
    sandbox: Box<dyn Sandbox>,
    requests: Arc<File>,
}

impl SpareCompilerPlan {
    /// Returns the spare compiler that could carry out `plan`, and the request for it. Sources with
    /// options get none, because options can configure the compiler's process.
    #[must_use]
    pub fn plan_and_request_for(
        toolchain: &Toolchain,
        sources: &Sources,
        plan: &CompilePlan,
    ) -> Option<(Self, SpareCompilerRequest)> {
        let language = toolchain.language();
        let rule = language.spare.as_ref()?;
        let ([step], []) = (&*plan.steps, &*sources.options) else {
            return None;
        };
        let mut values = toolchain.warm_values(&rule.needs, step.limits.memory_bytes)?;
        values.set("driver", format!("{BOX_DIR}/{DRIVER_FILE}"));
        let replaced = values.fill_all(&rule.replaces);
        let request = SpareCompilerRequest::new(&plan.place, step.args.strip_prefix(&*replaced)?)?;

        let entry = language
            .prepare
            .iter()
            .find(|entry| entry.name == rule.needs)?;
        let sample = Sources::single(&rule.sample, entry.files.get(&rule.sample)?.as_str());
        let mut sample = toolchain.compile_plan(&sample, &plan.bounds).ok()?;
        sample.place.push(PlacedFile {
            path: DRIVER_FILE.to_owned(),
            content: Content::Bytes(DRIVER.into()),
            executable: false,
        });
        let mut run = sample.steps.pop()?;
        let command = values.fill_all(&rule.command);
        run.executable = Executable::Path(command.first()?.into());
        run.args = [&*command, run.args.strip_prefix(&*replaced)?].concat();
        (run.limits.cpu, run.limits.wall) = (PREPARING, MAX_LIFETIME);
        run.options.may_sleep = true;
        let limits = format!("{:?}", run.limits);
        let spare = Self {
            key: hash([toolchain.fingerprint(), &hash(&run.args), &limits]),
            reserved_bytes: u64::from(rule.memory_mib) << 20,
            place: sample.place,
            run,
        };
        (spare.run.env == step.env).then_some((spare, request))
    }

    /// The compiler's memory limit.
    #[must_use]
    pub fn memory_bytes(&self) -> u64 {
        self.run.limits.memory_bytes
    }

    /// Starts the compiler in a fresh sandbox and waits until it is ready. The caller sets the
    /// timeout.
    ///
    /// # Errors
    /// Fails if the sandbox fails or the compiler exits.
    pub async fn start(
        &self,
        mut sandbox: Box<dyn Sandbox>,
    ) -> Result<SpareCompiler, PrecompileError> {
        let failed = |source| BackendError::Step {
            step: "use the pipe of a spare compiler",
            source,
        };
        let Pipe { reader, writer } = request_pipe().map_err(failed)?;
        let mut run = self.run.clone();
        run.stdin = Some(reader);
        sandbox.place(self.place.clone()).await?;
        sandbox.reset_work(&["out"]).await?;
        sandbox.start(run).await?;
        while rustix::io::ioctl_fionread(&writer).map_err(|error| failed(error.into()))? > 0 {
            if let Ok(outcome) = timeout(READY_POLL_INTERVAL, sandbox.finish()).await {
                return Err(prepared::failed("spare.command", &outcome?));
            }
        }
        Ok(SpareCompiler {
            sandbox,
            requests: writer,
        })
    }
}

/// Creates a pipe that holds one byte, and on which writing never blocks.
fn request_pipe() -> io::Result<Pipe> {
    let pipe = Pipe::new()?;
    rustix::io::ioctl_fionbio(&pipe.writer, true)?;
    (&*pipe.writer).write_all(&[0])?;
    Ok(pipe)
}

impl SpareCompilerRequest {
    fn new(files: &[PlacedFile], args: &[String]) -> Option<Self> {
        let mut request = Self(Vec::new());
        request.number(files.len())?;
        for file in files {
            let Content::Bytes(content) = &file.content else {
                return None;
            };
            request.text(format!("{SOURCES_DIR}/{}", file.path).as_bytes())?;
            request.text(content)?;
        }
        request.number(args.len())?;
        for arg in args {
            let paths = arg.split(':').map(|path| match path.strip_prefix(BOX_DIR) {
                Some(rest) => format!("{SOURCES_DIR}{rest}"),
                None => path.to_owned(),
            });
            request.text(Vec::from_iter(paths).join(":").as_bytes())?;
        }
        Some(request)
    }

    fn number(&mut self, number: usize) -> Option<()> {
        self.0.extend(u32::try_from(number).ok()?.to_be_bytes());
        Some(())
    }

    fn text(&mut self, text: &[u8]) -> Option<()> {
        self.number(text.len())?;
        (self.0.len() + text.len() <= MAX_REQUEST_BYTES).then(|| self.0.extend(text))
    }
}

impl SpareCompiler {
    /// Compiles, and returns the report with the sandbox that holds its files. Returns `None` if
    /// the result could differ from that of the ordinary command, which the caller must then run.
    pub async fn compile(
        mut self,
        plan: &CompilePlan,
        request: &SpareCompilerRequest,
    ) -> Option<(CompileReport, Box<dyn Sandbox>)> {
        let limit = plan.steps.first()?.limits.cpu.min(COMPILE_TIMEOUT);
        let began = Instant::now();
        (&*self.requests).write_all(&request.0).ok()?;
        let mut outcome = timeout(limit, self.sandbox.finish()).await.ok()?.ok()?;
        let is_truncated = outcome.stdout.len + outcome.stderr_len > plan.bounds.message_bytes;
        let is_refused = outcome.exit == REFUSED && plan.dialects.is_empty();
        let has_result = is_refused || outcome.exit == Exit::Code(0);
        if outcome.stop.is_some() || !has_result || is_truncated {
            return None;
        }
        // The measured times include the warm-up. On one CPU, the elapsed time bounds them.
        outcome.wall = began.elapsed();
        outcome.cpu = outcome.cpu.min(outcome.wall);
        outcome.withheld = outcome.withheld.min(outcome.wall);
        let errors = String::from_utf8_lossy(&outcome.stderr);
        outcome.stderr = errors.replace(SOURCES_DIR, BOX_DIR).into_bytes();
        let mut report = CompileReport::empty();
        report.add(&outcome, plan).ok()?;
        if report.message.contains(SOURCES_NAME) {
            return None;
        }
        if is_refused {
            report.explain(plan).await.ok()?;
            report.result = Err(CompileFailure::Rejected(1));
            return Some((report, self.sandbox));
        }
        let concluded = timeout(COMPILE_TIMEOUT, conclude(&mut *self.sandbox, plan, report));
        let report = concluded.await.ok()?.ok()?;
        report.result.is_ok().then_some((report, self.sandbox))
    }
}
