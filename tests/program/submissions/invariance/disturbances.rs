//! The ways in which a host withholds the CPU. Each ends when it is dropped.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

use crate::common::server::Options;

pub(super) struct BusyProcesses(Vec<Child>);

impl BusyProcesses {
    /// Starts `count` processes for every two CPUs. They also end if the test is killed.
    pub(super) fn start(count: usize) -> Self {
        // Many kernels divide the CPUs among sessions first.
        let mut command = Command::new("setsid");
        command.args(["sh", "-c", "while kill -0 $PPID; do :; done"]);
        let count = count * actors::pool::resources::allowed_cpus().len().div_ceil(2);
        Self((0..count).map(|_| command.spawn().unwrap()).collect())
    }
}

impl Drop for BusyProcesses {
    fn drop(&mut self) {
        for child in &mut self.0 {
            let _ = child.kill().and_then(|()| child.wait());
        }
    }
}

/// A cgroup with a CPU quota.
pub(super) struct Quota(PathBuf);

impl Quota {
    pub(super) fn of_half_a_cpu() -> Self {
        let root = Path::new("/sys/fs/cgroup");
        let (parent, file) = if root.join("cgroup.controllers").exists() {
            fs::write(root.join("cgroup.subtree_control"), "+cpu +memory +pids").unwrap();
            (root.to_owned(), "cpu.max")
        } else {
            (root.join("cpu"), "cpu.cfs_quota_us")
        };
        let group = tempfile::Builder::new()
            .prefix("quota-test-")
            .tempdir_in(parent)
            .unwrap()
            .keep();
        fs::write(group.join(file), "50000").unwrap();
        Self(group)
    }

    /// Moves other work into the group.
    pub(super) fn add(&self, busy: &BusyProcesses) {
        for child in &busy.0 {
            fs::write(self.0.join("cgroup.procs"), child.id().to_string()).unwrap();
        }
    }

    pub(super) fn enclose(&self, mut options: Options) -> Options {
        let enter = format!("echo 0 >{}/cgroup.procs", self.0.display());
        options.env.push(("BEFORE_START".to_owned(), enter));
        options
    }
}

impl Drop for Quota {
    fn drop(&mut self) {
        // The server's processes need a moment to leave.
        for _ in (0..50).take_while(|_| self.0.exists()) {
            std::thread::sleep(Duration::from_millis(100));
            let _ = Command::new("find")
                .arg(&self.0)
                .args(["-type", "d", "-delete"])
                .output();
        }
    }
}

/// Stops a server and its descendants again and again, for longer than a wall time limit.
pub(super) struct Pauses(Sender<()>, Option<JoinHandle<()>>);

impl Pauses {
    pub(super) fn start(server: u32) -> Self {
        let (end, ended) = channel();
        let lasts = move |millis| {
            ended.recv_timeout(Duration::from_millis(millis)) == Err(RecvTimeoutError::Timeout)
        };
        let pause = move || {
            while lasts(1500) {
                let mut stopped = Vec::new();
                stop(server.cast_signed(), &mut stopped);
                std::thread::sleep(Duration::from_millis(2200));
                for pid in stopped.into_iter().rev() {
                    let _ = kill_process(pid, Signal::CONT);
                }
            }
        };
        Self(end, Some(std::thread::spawn(pause)))
    }
}

fn stop(process: i32, stopped: &mut Vec<Pid>) {
    let pid = Pid::from_raw(process).unwrap();
    stopped.extend(kill_process(pid, Signal::STOP).map(|()| pid));
    for thread in fs::read_dir(format!("/proc/{process}/task"))
        .into_iter()
        .flatten()
        .flatten()
    {
        let children = fs::read_to_string(thread.path().join("children")).unwrap_or_default();
        for child in children.split_whitespace() {
            stop(child.parse().unwrap(), stopped);
        }
    }
}

impl Drop for Pauses {
    fn drop(&mut self) {
        let _ = self.0.send(());
        let _ = self.1.take().map(JoinHandle::join);
    }
}
