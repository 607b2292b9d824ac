//! The restrictions that the worker puts on itself, which programs inherit and cannot undo.

use std::ffi::CStr;
use std::os::fd::{AsRawFd, OwnedFd};

use runner::protocol::Isolation;

use crate::faults::{Named, Step};
use crate::slot::Slot;
use crate::{landlock, seccomp, sys};

/// Makes the kernel kill this process when the shim ends. A change of user or group undoes it.
pub(crate) fn tie_to_shim() -> Step<()> {
    sys::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL.cast_unsigned().into())
        .step("tie the worker to the shim")
}

/// Uses those files of this process in `/proc` that belong to root unless the process is dumpable. Returns the file that says what
/// this process and all that it has reaped have read and written, where the kernel keeps one.
pub(crate) fn use_own_files(proc: &OwnedFd) -> Step<Option<OwnedFd>> {
    let own = |name: &CStr, flags| sys::openat(proc.as_raw_fd(), name, flags, 0);
    sys::prctl(libc::PR_SET_DUMPABLE, 1).step("become readable")?;
    let score = own(c"self/oom_score_adj", libc::O_WRONLY);
    let account = own(c"self/io", libc::O_RDONLY).ok();
    sys::prctl(libc::PR_SET_DUMPABLE, 0).step("become unreadable")?;
    // Programs inherit it: when the whole host runs out of memory, they are killed first.
    score
        .and_then(|score| sys::pwrite(score.as_raw_fd(), b"1000"))
        .step("offer programs to the OOM killer")?;
    Ok(account)
}

/// Takes from this process, for good, what no program that it or its children execute may have: capabilities, and the calls that the
/// filter refuses. A shim does this once for the sandboxes of its slot, because the kernel compiles the filter
/// whenever it is loaded.
pub(crate) fn restrict_programs() -> Step<()> {
    forbid_privileges()?;
    seccomp::load().step("load the system call filter")
}

/// No program that this process or its children execute gets a capability.
pub(crate) fn forbid_privileges() -> Step<()> {
    sys::prctl(libc::PR_SET_NO_NEW_PRIVS, 1).step("forbid new privileges")?;
    for capability in 0..64 {
        match sys::prctl(libc::PR_CAPBSET_DROP, capability) {
            // The kernel knows no capability with this number.
            Err(error) if error.raw_os_error() == Some(libc::EINVAL) => break,
            dropped => dropped.step("drop capabilities")?,
        }
    }
    clear_inheritable().step("clear inheritable capabilities")
}

/// Takes from a worker, for good, what no program may have.
pub(crate) fn restrict(slot: &Slot) -> Step<()> {
    // SAFETY: no pointers; always succeeds.
    unsafe { libc::umask(0o022) };
    sys::forbid_cores().step("forbid core files")?;
    for resource in [
        libc::RLIMIT_NICE,
        libc::RLIMIT_MEMLOCK,
        libc::RLIMIT_MSGQUEUE,
        libc::RLIMIT_RTPRIO,
    ] {
        match sys::set_limit(resource, 0) {
            // gVisor's kernel has neither message queues nor real-time scheduling, so no limits of them.
            Err(error) if slot.parents.is_none() && error.raw_os_error() == Some(libc::EPERM) => {}
            outcome => outcome.step("set a resource limit")?,
        }
    }
    if let Some(group) = slot.setup.uid {
        // SAFETY: an empty list needs no pointer.
        let dropped = sys::check(unsafe { libc::setgroups(0, std::ptr::null()) });
        // With a single user the kernel lets nobody change groups, and the host has made sure that there are none.
        if !slot.setup.isolation.shares_user() {
            dropped.step("drop supplementary groups")?;
        }
        // The group is changed once for all programs; the user is changed in each program.
        // SAFETY: no pointers.
        sys::check(unsafe { libc::setresgid(group, group, group) }).step("change the group")?;
        if !matches!(slot.setup.isolation, Isolation::Container { .. }) {
            tie_to_shim()?;
        }
    }
    if matches!(slot.setup.isolation, Isolation::Trusted { .. }) {
        return sys::prctl(libc::PR_SET_NO_NEW_PRIVS, 1).step("forbid new privileges");
    }
    sys::prctl(libc::PR_SET_DUMPABLE, 0).step("become unreadable")?;
    if !slot.is_restricted {
        restrict_programs()?;
    }
    // What engines mount there is for programs to write to as well, and the native back end's is not.
    let proc_is_writable = matches!(slot.setup.isolation, Isolation::Container { .. });
    landlock::load(proc_is_writable).step("load the Landlock rules")
}

fn clear_inheritable() -> std::io::Result<()> {
    #[repr(C)]
    struct Header {
        version: u32,
        pid: i32,
    }
    const VERSION_3: u32 = 0x2008_0522;
    let header = Header {
        version: VERSION_3,
        pid: 0,
    };
    // Effective, permitted, inheritable; twice 32 bits.
    let mut sets = [[0_u32; 3]; 2];
    // SAFETY: header and data are laid out as version 3 wants them and live until the call returns.
    let got = unsafe { libc::syscall(libc::SYS_capget, &raw const header, sets.as_mut_ptr()) };
    if got < 0 {
        return Err(std::io::Error::last_os_error());
    }
    for set in &mut sets {
        set[2] = 0;
    }
    // SAFETY: as above.
    let set = unsafe { libc::syscall(libc::SYS_capset, &raw const header, sets.as_ptr()) };
    if set < 0 {
        Err(std::io::Error::last_os_error())
    } else {
        Ok(())
    }
}
