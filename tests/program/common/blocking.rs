//! A program that blocks until the test releases it, so that tests arrange an order without
//! sleeping.
//!
//! Nothing can be sent into a sandbox. The program therefore waits for a child process that has its
//! number in the command line, and the test ends that process.

use std::time::Duration;

use super::left::{descendants, kill};
use super::process::Process;
use super::waiting::within;

/// The command of the child, up to the program's number.
const CHILD: &str = "sleep 3600.";
const START_TIMEOUT: Duration = Duration::from_secs(60);

/// Returns a Bash program that blocks in each testcase, and then repeats its first line of input.
/// The problem's wall-clock limit still applies.
pub(crate) fn source(number: usize) -> String {
    format!("read -r line\n{CHILD}{number}\necho \"$line\"\n")
}

/// A program that has started and is blocked.
pub(crate) struct Blocked {
    pub(crate) number: usize,
    pid: u32,
    judgehost: u32,
}

impl Blocked {
    /// Waits until a server or judgehost runs such a program.
    #[track_caller]
    pub(crate) fn next_on(judgehost: &Process) -> Self {
        let mut found = None;
        within("a program blocks", START_TIMEOUT, || {
            found = Self::all_below(judgehost.pid()).next();
            found.is_some()
        });
        found.unwrap()
    }

    /// Lets the program go on, and returns its number.
    pub(crate) fn release(self) -> usize {
        kill(self.pid);
        within("the program is released", START_TIMEOUT, || {
            Self::all_below(self.judgehost).all(|other| other.pid != self.pid)
        });
        self.number
    }

    fn all_below(judgehost: u32) -> impl Iterator<Item = Self> {
        let processes = descendants(judgehost).into_iter();
        processes.filter_map(move |(pid, command)| {
            let (_, number) = command.split_once(CHILD)?;
            Some(Self {
                number: number.trim().parse().ok()?,
                pid,
                judgehost,
            })
        })
    }
}
