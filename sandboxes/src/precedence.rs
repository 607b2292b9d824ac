//! Raises the scheduling priority of one thread. This is in this crate because the call that stops
//! children from inheriting the priority is `unsafe`.

use std::io::{Error, Result};

use rustix::process::{getpid, getpriority_process, setpriority_process};

/// Gives a thread 28 times the default weight, so that it rarely waits for a CPU after waking up.
const NICENESS: i32 = -15;

/// Raises the calling thread's priority. Threads and processes that it starts do not inherit it.
///
/// # Errors
/// Fails if neither `CAP_SYS_NICE` nor `RLIMIT_NICE` permits it, or if an operator has set a
/// niceness or scheduling policy for the process.
pub fn raise_priority() -> Result<()> {
    // SAFETY: no pointers; 0 is the calling thread.
    let policy = unsafe { libc::sched_getscheduler(0) };
    // The main thread has the niceness that the process was started with.
    let started_with = getpriority_process(Some(getpid()))?;
    if policy & !libc::SCHED_RESET_ON_FORK != libc::SCHED_OTHER || started_with != 0 {
        return Err(Error::other(
            "the process already has a custom scheduling priority",
        ));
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

#[cfg(feature = "system-tests")]
#[cfg(test)]
mod tests {
    use std::thread::spawn;

    use super::*;

    fn niceness() -> i32 {
        getpriority_process(None).unwrap()
    }

    mod privileged {
        use super::*;

        #[test]
        fn raised_priority_is_not_inherited_by_child_threads() {
            let ahead = spawn(|| {
                raise_priority().unwrap();
                // A second call happens when a supervisor restarts the caller.
                raise_priority().unwrap();
                (niceness(), spawn(niceness).join().unwrap())
            });
            assert_eq!(ahead.join().unwrap(), (NICENESS, 0));
            assert_eq!(niceness(), 0);
        }
    }
}
