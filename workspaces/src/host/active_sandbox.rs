//! A workspace's active sandbox, with its limits, environment and egress proxy. Files are copied in
//! and out by a `tar` process inside the sandbox.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use hyper::body::Bytes;
use sandboxes::workspace::{Command, ProcFiles, WORK_DIR, WorkspaceSandbox};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::task::JoinSet;

use super::environment;
use super::failure::Failure;
use super::supply::NewSandbox;
use super::throttling::within;
use crate::egress_proxy::EgressProxy;

/// The directory for the profile's files and the prompt.
pub(super) const OWN: &str = "/tmp/gavel";
/// A file could be a pipe that never delivers anything.
pub(super) const READ_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) struct Limits {
    pub(super) memory_bytes: u64,
    pub(super) processes: u32,
    pub(super) cpus: Vec<u32>,
}

pub(super) struct ActiveSandbox {
    pub(super) sandbox: Arc<WorkspaceSandbox>,
    /// The template for commands. It has no arguments.
    command: Command,
    /// The egress proxy and the updates of `/proc`, which stop when this is dropped.
    _tasks: JoinSet<()>,
}

impl ActiveSandbox {
    pub(super) async fn open(
        made: NewSandbox,
        limits: Limits,
        egress_proxy: EgressProxy,
    ) -> Result<Self, Failure> {
        made.sandbox
            .set_limits(limits.memory_bytes, limits.processes)?;
        let proxy = Arc::new(egress_proxy);
        let mut tasks = JoinSet::new();
        let profile = &proxy.profile;
        let registries = &proxy.config.registries;
        tasks.spawn(Arc::clone(&proxy).serve(made.listener, None));
        if profile.registries {
            for (port, url) in registries.on_loopback() {
                let listener = made
                    .sandbox
                    .listen(port)
                    .await
                    .map_err(Failure::step("forward the port of a mirror"))?;
                tasks.spawn(Arc::clone(&proxy).serve(listener, Some(url.clone())));
            }
        }
        let sandbox = Arc::clone(&made.sandbox);
        let mut files = ProcFiles::new(limits.memory_bytes, limits.cpus.len());
        sandbox.update_proc_files(&mut files).await?;
        tasks.spawn(async move {
            loop {
                tokio::time::sleep(ProcFiles::UPDATE_INTERVAL).await;
                if sandbox.update_proc_files(&mut files).await.is_err() {
                    break;
                }
            }
        });
        let env = environment::of(profile, registries, &made.path, limits.memory_bytes);
        Ok(Self {
            sandbox: made.sandbox,
            command: Command {
                args: Vec::new(),
                env,
                cpus: limits.cpus,
            },
            _tasks: tasks,
        })
    }

    pub(super) fn set(&mut self, name: &str, value: &str) {
        self.unset(name);
        self.command.env.push((name.to_owned(), value.to_owned()));
    }

    pub(super) fn unset(&mut self, name: &str) {
        self.command.env.retain(|it| it.0 != name);
    }

    pub(super) fn command(&self, args: &[impl ToString]) -> Command {
        Command {
            args: args.iter().map(ToString::to_string).collect(),
            ..self.command.clone()
        }
    }

    /// Runs a command on the terminal and returns its exit code.
    pub(super) async fn run(&self, args: &[String]) -> Result<i32, Failure> {
        Ok(self.sandbox.start(self.command(args)).await?.wait().await?)
    }

    /// Returns the beginning of a file, or an empty string.
    pub(super) async fn read_note(&self, path: &str) -> String {
        let read = ["sh", "-c", r#"head -c 400 "$0" 2>/dev/null"#, path];
        let bytes = within(&self.sandbox, READ_TIMEOUT, self.output(&read, 400)).await;
        String::from_utf8_lossy(&bytes.and_then(Result::ok).unwrap_or_default()).into_owned()
    }

    /// Writes a file into the directory of the profile's files.
    pub(super) async fn write_own(&self, name: &str, text: &str) -> Result<(), Failure> {
        let archive = pack(&[(format!("{OWN}/{name}"), text.as_bytes().to_vec())]);
        self.unpack("/", &archive.map_err(Failure::step("pack a file"))?)
            .await
    }

    pub(super) async fn unpack(&self, directory: &str, archive: &[u8]) -> Result<(), Failure> {
        if archive.is_empty() {
            return Ok(());
        }
        let (tar, mut input) = self
            .sandbox
            .start_piped(self.command(&["tar", "-xf", "-", "-C", directory]))
            .await?;
        // If tar stops reading early, its exit code shows whether it failed.
        let _ = input.write_all(archive).await;
        drop(input);
        match tar.wait().await? {
            0 => Ok(()),
            code => Err(Failure::Described(format!(
                "its files could not be unpacked (exit code {code}): files count towards the memory limit"
            ))),
        }
    }

    /// Returns the working directory as a tar archive.
    pub(super) async fn collect(&self, max: usize) -> Result<Bytes, Failure> {
        self.output(&["tar", "-cf", "-", "-C", WORK_DIR, "."], max)
            .await
    }

    pub(super) async fn output(&self, args: &[&str], max: usize) -> Result<Bytes, Failure> {
        let (process, output) = self.sandbox.start_piped(self.command(args)).await?;
        let mut bytes = Vec::new();
        output
            .take(max as u64 + 1)
            .read_to_end(&mut bytes)
            .await
            .map_err(Failure::step("read from the sandbox"))?;
        match process.wait().await? {
            _ if bytes.len() > max => Err(Failure::Described(format!(
                "it is larger than {} MiB",
                max >> 20
            ))),
            0 => Ok(bytes.into_boxed_slice().into()),
            code => Err(Failure::Described(format!(
                "{} ended with exit code {code}",
                args[0]
            ))),
        }
    }
}

/// Packs files with absolute paths into a tar archive, or returns no bytes if there are no files.
/// Scripts and ELF files are made executable.
pub(super) fn pack(files: &[(String, Vec<u8>)]) -> io::Result<Vec<u8>> {
    if files.is_empty() {
        return Ok(Vec::new());
    }
    let mut archive = tar::Builder::new(Vec::new());
    for (path, content) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        header.set_mode(
            if content.starts_with(b"#!") || content.starts_with(b"\x7fELF") {
                0o755
            } else {
                0o644
            },
        );
        // The time is fixed because the archive's hash is the cache key of the generated files.
        header.set_mtime(1_700_000_000);
        archive.append_data(&mut header, path.trim_start_matches('/'), &content[..])?;
    }
    archive.into_inner()
}
