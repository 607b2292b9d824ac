//! A sandbox backend for tests whose programs are scripts. Each line is a command, or
//! `INPUT? command` to apply it only to runs with that input.
//!
//! Commands: `sum` prints the sum of the numbers read, `say TEXT`, `cpu MS`, `wall MS`, `exit N`,
//! `signal N`, `oom`, `flood`, `gate NAME` (waits until the test opens it), `break` (the backend
//! fails, as often as the test configured), `panic` (likewise for the sandbox's actor), `judge` (a
//! validator that compares standard input with the answer), `feedback FILE TEXT`, `take MS` (lets
//! that much time pass).

use std::collections::{HashMap, HashSet, VecDeque};
use std::fs::File;
use std::io::Write;
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use sandboxes::outcome::{CapturedOutput, Exit, Outcome, RunStopReason};
use sandboxes::sandbox::{
    Backend, BackendError, CollectLimits, CollectedFile, Content, PlacedFile, RequestedFile, Run,
    Sandbox, Slot,
};
use tokio::sync::Notify;

/// The failures that a test has planned, and the record of what happened.
#[derive(Default)]
pub(crate) struct Script {
    /// How often `break` breaks, `panic` panics and preparing a sandbox fails.
    pub(crate) breaks: Mutex<u32>,
    pub(crate) panics: Mutex<u32>,
    pub(crate) unprepared: Mutex<u32>,
    /// How many health checks fail.
    pub(crate) deaf: Mutex<u32>,
    /// How many file operations hang forever.
    pub(crate) frozen: Mutex<u32>,
    /// How many queries for the language's version make the backend fail.
    pub(crate) brittle: Mutex<u32>,
    /// Overrides the values of the next `cpu` commands, in order.
    pub(crate) cpu_override: Mutex<VecDeque<u64>>,
    open_gates: Mutex<HashSet<String>>,
    gates: Notify,
    happened: Mutex<Vec<String>>,
    pub(crate) something: Notify,
}

impl Script {
    pub(crate) fn open(&self, gate: &str) {
        self.open_gates.lock().insert(gate.to_owned());
        self.gates.notify_waiters();
    }

    /// Everything that happened, in order: `prepare`, `run INPUT`, `cancel`, `destroy`.
    pub(crate) fn happened(&self) -> Vec<String> {
        self.happened.lock().clone()
    }

    pub(crate) fn count(&self, what: &str) -> usize {
        self.happened
            .lock()
            .iter()
            .filter(|line| *line == what)
            .count()
    }

    /// Waits until `what` has happened.
    pub(crate) async fn until(&self, what: &str) {
        loop {
            let something = self.something.notified();
            if self.count(what) > 0 {
                return;
            }
            something.await;
        }
    }

    fn note(&self, what: String) {
        self.happened.lock().push(what);
        self.something.notify_waiters();
    }

    async fn pass(&self, gate: &str) {
        loop {
            let gates = self.gates.notified();
            if self.open_gates.lock().contains(gate) {
                return;
            }
            gates.await;
        }
    }
}

/// Decrements a counter. Returns false if it was zero.
fn take(counter: &Mutex<u32>) -> bool {
    let mut left = counter.lock();
    let some = *left > 0;
    *left = left.saturating_sub(1);
    some
}

pub(crate) struct ScriptedBackend(pub(crate) Arc<Script>);

impl Backend for ScriptedBackend {
    fn name(&self) -> &'static str {
        "scripted"
    }

    fn prepare(&self, _: Slot) -> BoxFuture<'_, Result<Box<dyn Sandbox>, BackendError>> {
        self.0.note("prepare".to_owned());
        if take(&self.0.unprepared) {
            return Box::pin(std::future::ready(Err(broken())));
        }
        let sandbox = Scripted {
            script: Arc::clone(&self.0),
            files: HashMap::new(),
            feedback: Vec::new(),
            queue: VecDeque::new(),
            cancelled: 0,
        };
        Box::pin(std::future::ready(
            Ok(Box::new(sandbox) as Box<dyn Sandbox>),
        ))
    }
}

fn broken() -> BackendError {
    BackendError::Lost("as planned".to_owned())
}

struct Scripted {
    script: Arc<Script>,
    files: HashMap<String, Vec<u8>>,
    feedback: Vec<(String, String)>,
    queue: VecDeque<Run>,
    cancelled: usize,
}

impl Drop for Scripted {
    fn drop(&mut self) {
        self.script.note("destroy".to_owned());
    }
}

impl Sandbox for Scripted {
    fn place(&mut self, files: Vec<PlacedFile>) -> BoxFuture<'_, Result<(), BackendError>> {
        for file in files {
            let content = match file.content {
                Content::Bytes(bytes) => bytes,
                Content::File(file) | Content::Shown(file) => read(&file),
            };
            self.files.insert(format!("/box/{}", file.path), content);
        }
        self.answer(())
    }

    fn start(&mut self, run: Run) -> BoxFuture<'_, Result<(), BackendError>> {
        self.queue.push_back(run);
        Box::pin(std::future::ready(Ok(())))
    }

    fn finish(&mut self) -> BoxFuture<'_, Result<Outcome, BackendError>> {
        Box::pin(async move {
            let run = self.queue.front().expect("a run was started").clone();
            if self.cancelled == 0 {
                let outcome = self.execute(&run).await;
                self.queue.pop_front();
                return outcome;
            }
            self.cancelled -= 1;
            self.queue.pop_front();
            let mut outcome = blank();
            outcome.stop = Some(RunStopReason::Cancelled);
            Ok(outcome)
        })
    }

    fn cancel(&mut self) -> BoxFuture<'_, Result<(), BackendError>> {
        self.script.note("cancel".to_owned());
        self.cancelled = self.queue.len();
        Box::pin(std::future::ready(Ok(())))
    }

    fn window(&self) -> usize {
        3
    }

    fn collect<'a>(
        &'a mut self,
        _: &'a str,
        _: CollectLimits,
    ) -> BoxFuture<'a, Result<Vec<CollectedFile>, BackendError>> {
        let files = self.feedback.drain(..).map(|(path, text)| CollectedFile {
            path,
            len: text.len() as u64,
            file: file_of(text.as_bytes()),
            executable: false,
        });
        let files = files.collect();
        self.answer(files)
    }

    fn take<'a>(
        &'a mut self,
        _: &'a str,
        wanted: &'a [RequestedFile],
    ) -> BoxFuture<'a, Result<Vec<CollectedFile>, BackendError>> {
        let find = |name: &str| self.feedback.iter().position(|(path, _)| path == name);
        let mut taken = Vec::new();
        for wanted in wanted {
            let Some(at) = find(&wanted.name) else {
                continue;
            };
            let (path, text) = self.feedback[at].clone();
            taken.push(CollectedFile {
                path,
                len: text.len() as u64,
                file: file_of(text.as_bytes()),
                executable: false,
            });
        }
        self.feedback
            .retain(|(path, _)| !wanted.iter().any(|w| w.remove && w.name == *path));
        self.answer(taken)
    }

    fn populate_dir(
        &mut self,
        _: Vec<PlacedFile>,
        _: bool,
    ) -> BoxFuture<'_, Result<(), BackendError>> {
        self.answer(())
    }

    fn reset_work<'a>(&'a mut self, _: &'a [&'a str]) -> BoxFuture<'a, Result<(), BackendError>> {
        self.feedback.clear();
        self.answer(())
    }

    fn destroy(self: Box<Self>) -> BoxFuture<'static, Result<(), BackendError>> {
        Box::pin(async move {
            drop(self);
            Ok(())
        })
    }
}

impl Scripted {
    fn answer<T: Send + 'static>(&self, value: T) -> BoxFuture<'static, Result<T, BackendError>> {
        if take(&self.script.frozen) {
            return Box::pin(std::future::pending());
        }
        Box::pin(std::future::ready(Ok(value)))
    }

    async fn execute(&mut self, run: &Run) -> Result<Outcome, BackendError> {
        let mut outcome = blank();
        let Some(program) = run.args.get(1) else {
            self.script.note("ping".to_owned());
            return if take(&self.script.deaf) {
                Err(broken())
            } else {
                Ok(outcome)
            };
        };
        match program.as_str() {
            "--version" if take(&self.script.brittle) => return Err(broken()),
            "--version" => {
                outcome.stdout = CapturedOutput::of_bytes(b"toy 1.0".to_vec());
                return Ok(outcome);
            }
            "--check" => {
                let source = self.files.get(&run.args[2]).cloned().unwrap_or_default();
                self.script.note("compile".to_owned());
                if source.starts_with(b"syntax error") {
                    outcome.exit = Exit::Code(1);
                    outcome.stderr = b"line 1: no such command".to_vec();
                }
                return Ok(outcome);
            }
            _ => {}
        }
        let stdin = run
            .stdin
            .as_ref()
            .map(|file| read(file))
            .unwrap_or_default();
        let input = String::from_utf8_lossy(&stdin).trim().to_owned();
        let script = String::from_utf8(self.files[program].clone()).expect("scripts are text");
        self.script.note(format!("run {input}"));
        let mut output = Vec::new();
        for line in script.lines() {
            let command = match line.split_once("? ") {
                Some((wanted, _)) if wanted != input => continue,
                Some((_, command)) => command,
                None => line,
            };
            self.obey(command, run, &input, &mut outcome, &mut output)
                .await?;
        }
        outcome.stdout = CapturedOutput::of_bytes(output);
        Ok(outcome)
    }

    async fn obey(
        &mut self,
        command: &str,
        run: &Run,
        input: &str,
        outcome: &mut Outcome,
        output: &mut Vec<u8>,
    ) -> Result<(), BackendError> {
        let (verb, rest) = command.split_once(' ').unwrap_or((command, ""));
        let number = || rest.parse::<i32>().expect("a number");
        match verb {
            "sum" => {
                let sum: i64 = input
                    .split_whitespace()
                    .map(|n| n.parse::<i64>().unwrap())
                    .sum();
                output.extend(sum.to_string().bytes());
            }
            "say" => output.extend(rest.bytes()),
            "cpu" => {
                let planned = self.script.cpu_override.lock().pop_front();
                outcome.cpu =
                    Duration::from_millis(planned.unwrap_or_else(|| rest.parse().unwrap()));
                if outcome.cpu >= run.limits.cpu {
                    outcome.stop = Some(RunStopReason::CpuLimit);
                    outcome.exit = Exit::Signal(9);
                }
            }
            "wall" => {
                outcome.wall = Duration::from_millis(rest.parse().unwrap());
                if outcome.wall >= run.limits.wall {
                    outcome.stop = Some(RunStopReason::WallLimit);
                    outcome.exit = Exit::Signal(9);
                }
            }
            "exit" => outcome.exit = Exit::Code(number()),
            "signal" => outcome.exit = Exit::Signal(number()),
            "unobserved" => outcome.may_be_starved = true,
            "stolen" => outcome.stolen = Duration::from_millis(rest.parse().unwrap()),
            "starved" => return Err(BackendError::Starved),
            "oom" => outcome.oom_kills = 1,
            "flood" => outcome.stop = Some(RunStopReason::OutputLimit),
            "take" => {
                outcome.wall = Duration::from_millis(rest.parse().unwrap());
                tokio::time::sleep(outcome.wall).await;
            }
            "gate" => self.script.pass(rest).await,
            "break" if take(&self.script.breaks) => return Err(broken()),
            "panic" if take(&self.script.panics) => panic!("as planned"),
            "break" | "panic" => {}
            "judge" => {
                let same = self.files[&run.args[3]].trim_ascii() == input.as_bytes();
                outcome.exit = Exit::Code(if same { 42 } else { 43 });
            }
            "feedback" => {
                let (file, text) = rest.split_once(' ').expect("a file and a text");
                self.feedback.push((file.to_owned(), text.to_owned()));
            }
            unknown => panic!("unknown command {unknown:?}"),
        }
        Ok(())
    }
}

fn blank() -> Outcome {
    Outcome {
        exit: Exit::Code(0),
        stop: None,
        cpu: Duration::from_millis(1),
        wall: Duration::from_millis(1),
        withheld: Duration::ZERO,
        may_be_starved: false,
        stolen: Duration::ZERO,
        memory_bytes: 1 << 20,
        oom_kills: 0,
        left_over_processes: 0,
        forked: false,
        not_forked: None,
        ended_at: Duration::ZERO,
        stdout: CapturedOutput::of_bytes(Vec::new()),
        piped_bytes: 0,
        stderr: Vec::new(),
        stderr_len: 0,
        markers_found: 0,
    }
}

fn file_of(bytes: &[u8]) -> File {
    let mut file = tempfile::tempfile().expect("a temporary file");
    file.write_all(bytes).expect("room for it");
    // The offset stays at the end, as a real backend may leave it.
    file
}

fn read(file: &File) -> Vec<u8> {
    let len = file.metadata().expect("an open file").len();
    let mut bytes = vec![0; usize::try_from(len).expect("a small file")];
    file.read_exact_at(&mut bytes, 0).expect("a readable file");
    bytes
}
