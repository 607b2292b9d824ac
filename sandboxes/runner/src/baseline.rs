//! The baseline for benchmarks: starts a program without a sandbox and waits for it.
//!
//! This is part of the runner because the cost of `vfork` depends on the caller, so the parent must
//! be as small as the runner. The protocol uses 8-byte numbers. A request is the number of runs,
//! and the response is the duration of each in nanoseconds.

use std::ffi::CString;
use std::io::{Error, Result};
use std::os::fd::{AsRawFd, OwnedFd};

use crate::spawn::ChildStack;
use crate::sys;

/// Implements `gavel-runner floor CPU PROGRAM`, serving requests on `socket`.
pub(crate) fn run(socket: &OwnedFd, args: &[String]) -> Result<()> {
    let [cpu, program] = args else {
        return Err(Error::other("the baseline mode needs a CPU and a program"));
    };
    sys::pin(cpu.parse().map_err(Error::other)?)?;
    let program = sys::c(program)?;
    let mut stack = ChildStack::new();
    let mut request = [0_u8; 8];
    loop {
        if sys::read(socket.as_raw_fd(), &mut request)? != request.len() {
            return Ok(());
        }
        let mut response = Vec::new();
        for _ in 0..u64::from_le_bytes(request) {
            response.extend_from_slice(&one(&program, &mut stack)?.to_le_bytes());
        }
        sys::write_all(socket.as_raw_fd(), &response)?;
    }
}

struct Bare<'a> {
    program: &'a CString,
    argv: [*const libc::c_char; 2],
    envp: [*const libc::c_char; 1],
}

extern "C" fn child(argument: *mut libc::c_void) -> libc::c_int {
    // SAFETY: `one` passes a `Bare` that stays valid while the child shares this memory.
    let bare = unsafe { &*argument.cast::<Bare<'_>>() };
    // SAFETY: the path is NUL-terminated, both vectors are NULL-terminated.
    unsafe {
        libc::execve(
            bare.program.as_ptr(),
            bare.argv.as_ptr(),
            bare.envp.as_ptr(),
        )
    };
    // SAFETY: exits the child without changing the shared memory.
    unsafe { libc::syscall(libc::SYS_exit_group, 127) };
    127
}

fn one(program: &CString, stack: &mut ChildStack) -> Result<u64> {
    let bare = Bare {
        program,
        argv: [program.as_ptr(), std::ptr::null()],
        envp: [std::ptr::null()],
    };
    let began = sys::now_ns();
    let flags = libc::CLONE_VM | libc::CLONE_VFORK | libc::SIGCHLD;
    let argument = std::ptr::from_ref(&bare).cast_mut().cast();
    // SAFETY: the stack is unused, and CLONE_VFORK suspends this process until the child executes
    // or exits.
    let pid = sys::check(unsafe { libc::clone(child, stack.top(), flags, argument) })?;
    let status = sys::wait(pid, 0)?.map(|(_, status, _)| status);
    let took = sys::now_ns() - began;
    if status == Some(0) {
        Ok(took)
    } else {
        Err(Error::other("the program failed"))
    }
}
