//! Asks the kernel what a silent thread is doing, to tell a slow one from a dead one.

use std::path::Path;
use std::{fs, io};

use rustix::process::Pid;

/// Why a thread does not respond.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Activity {
    /// It computes, or waits for a CPU.
    Busy,
    /// It waits for a disk, or another thread does that may hold its lock.
    WaitingForDisk,
    /// Nothing explains its silence.
    Asleep,
}

/// Returns what a thread of this process is doing. If the kernel cannot be asked, for example for
/// lack of descriptors, the thread counts as busy.
pub(crate) fn of(thread: Option<Pid>) -> Activity {
    read(Path::new("/proc/self/task"), thread).unwrap_or(Activity::Busy)
}

fn read(tasks: &Path, thread: Option<Pid>) -> io::Result<Activity> {
    if let Some(id) = thread
        && state(&tasks.join(id.as_raw_nonzero().to_string()))? == Some('R')
    {
        return Ok(Activity::Busy);
    }
    let mut all = fs::read_dir(tasks)?.flatten();
    Ok(
        match all.any(|it| matches!(state(&it.path()), Ok(Some('D')))) {
            true => Activity::WaitingForDisk,
            false => Activity::Asleep,
        },
    )
}

/// The state follows the thread's name, which can contain any character; see proc_pid_stat(5).
fn state(task: &Path) -> io::Result<Option<char>> {
    let line = fs::read_to_string(task.join("stat"))?;
    Ok(line.rsplit_once(") ").and_then(|it| it.1.chars().next()))
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;

    #[test]
    fn a_running_thread_is_busy_and_a_parked_one_is_asleep() {
        let own = Some(rustix::thread::gettid());
        assert_eq!(of(own), Activity::Busy);
        let observer = std::thread::spawn(move || {
            let began = Instant::now();
            while of(own) != Activity::Asleep {
                assert!(began.elapsed() < Duration::from_secs(30));
            }
        });
        observer.join().unwrap();
    }
}
