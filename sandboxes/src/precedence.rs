//! Lets one thread run before the others of its process. It is here because the call that keeps children from inheriting that is `unsafe`.

use std::io::{Error, Result};

use rustix::process::{getpid, getpriority_process, setpriority_process};

/// Gives a thread 28 times the weight of the others, so that it seldom waits for a processor when it wakes up.
const NICENESS: i32 = -15;

/// Makes the calling thread less nice than the others. Threads and processes that it starts have no precedence.
///
/// # Errors
/// Without `CAP_SYS_NICE` or room in `RLIMIT_NICE`, and where an operator has chosen a niceness or a policy for the process.
pub fn take() -> Result<()> {
    // SAFETY: no pointers; 0 is the calling thread.
    let policy = unsafe { libc::sched_getscheduler(0) };
    // The niceness of the first thread is the one that the process was started with.
    let started_with = getpriority_process(Some(getpid()))?;
    if policy & !libc::SCHED_RESET_ON_FORK != libc::SCHED_OTHER || started_with != 0 {
        return Err(Error::other("the process was given a priority of its own"));
    }
    let none = libc::sched_param { sched_priority: 0 };
    // SAFETY: `none` outlives the call, which only reads it.
    if unsafe { libc::sched_setscheduler(0, policy | libc::SCHED_RESET_ON_FORK, &raw const none) }
        != 0
    {
        return Err(Error::last_os_error());
    }
    Ok(setpriority_process(None, NICENESS)?)
}

#[cfg(test)]
mod tests {
    use std::thread::spawn;

    use super::*;

    fn niceness() -> i32 {
        getpriority_process(None).unwrap()
    }

    #[test]
    fn what_a_thread_with_precedence_starts_has_none() {
        let ahead = spawn(|| {
            take().unwrap();
            // As after a restart by its supervisor.
            take().unwrap();
            (niceness(), spawn(niceness).join().unwrap())
        });
        assert_eq!(ahead.join().unwrap(), (NICENESS, 0));
        assert_eq!(niceness(), 0);
    }
}
