//! The runner is the only Gavel program that runs next to untrusted code. It is single-threaded,
//! statically linked and about 1 MB in size.
//!
//! | mode | purpose |
//! |---|---|
//! | `shim` | prepares the sandboxes of one slot, each with an init (PID 1) and a worker |
//! | `box` | PID 1 of a container, and the worker of its only sandbox |
//! | `workspace` | PID 1 of a workspace |
//! | `launch` | starts a virtual machine and remains its parent |
//! | `guest` | PID 1 of a virtual machine |
//! | `trial` | checks whether an unprivileged user can create namespaces on this host |
//! | `floor` | measures the baseline cost of starting a program, for benchmarks |
//! | `calibrate` | runs a fixed workload, for comparing CPU speeds |
//!
//! Only Gavel starts it.

mod baseline;
mod beginning;
mod calibrate;
mod channel;
mod container;
mod descriptors;
mod ended_run;
mod entering;
mod faults;
mod files;
mod fork_server;
mod groups;
mod guest;
mod gvisor;
mod handover;
mod host_cpu;
mod init;
mod interaction;
mod jail;
mod judged_output;
mod landlock;
mod launch;
mod look;
mod loopback;
mod machine_files;
mod output_pipe;
mod outputs;
mod processes;
mod pump;
mod resident;
mod restraint;
mod restricted;
mod root;
mod run;
mod runnable;
mod seccomp;
mod shim;
mod slot;
mod sockets;
mod spawn;
mod supervisor;
mod sys;
mod taking;
mod trusted;
mod untouched;
mod users;
mod watching;
mod withheld;
mod worker;
mod worker_handle;

use std::os::fd::AsRawFd;

fn main() {
    // SAFETY: no pointers. Services and hardened shells set a stricter umask, with which programs
    // running as other users could not read the files created for them.
    unsafe { libc::umask(0o022) };
    let args: Vec<String> = std::env::args().collect();
    let mode = args.get(1).cloned().unwrap_or_default();
    let outcome = descriptors::reserve().and_then(|()| match mode.as_str() {
        "shim" => standard_streams().and_then(shim::run),
        "box" => container::forget_variables(&args)
            .and_then(|()| container_streams())
            .and_then(|(reader, writer)| container::run(reader, writer)),
        "trial" => standard_streams().and_then(|socket| users::trial(&socket, &args[2..])),
        "floor" => standard_streams().and_then(|socket| baseline::run(&socket, &args[2..])),
        "workspace" => match args.get(2) {
            Some(path) => std::os::unix::net::UnixStream::connect(path).map(Into::into),
            None => standard_streams(),
        }
        .and_then(resident::run),
        "launch" => standard_streams().and_then(launch::run),
        "guest" => guest::run(&args[2..]),
        "calibrate" => calibrate::run(),
        _ => Err(std::io::Error::other(
            "started without a mode; this program is part of gavel",
        )),
    });
    std::process::exit(i32::from(outcome.is_err()));
}

/// Returns the reading and writing ends of a container's connection to the host.
fn container_streams() -> std::io::Result<(std::os::fd::OwnedFd, std::os::fd::OwnedFd)> {
    // SAFETY: no pointers.
    let writer = sys::owned(unsafe { libc::fcntl(1, libc::F_DUPFD_CLOEXEC, 3) })?;
    Ok((standard_streams()?, writer))
}

/// Moves the host's socket off standard input and redirects the standard streams to `/dev/null`, so
/// that no program accidentally inherits one of them.
fn standard_streams() -> std::io::Result<std::os::fd::OwnedFd> {
    sys::reset_signals();
    // SAFETY: no pointers. In its own session, the runner gets no signals from the daemon's
    // terminal.
    unsafe { libc::setsid() };
    // SAFETY: no pointers.
    let socket = sys::owned(unsafe { libc::fcntl(0, libc::F_DUPFD_CLOEXEC, 3) })?;
    let null = sys::open("/dev/null", libc::O_RDWR)?;
    for standard in 0..3 {
        // SAFETY: no pointers.
        sys::check(unsafe { libc::dup2(null.as_raw_fd(), standard) })?;
    }
    Ok(socket)
}
