//! The namespaces and the root of a native workspace.

use std::io::Result;
use std::os::fd::{AsRawFd, OwnedFd};

use runner::protocol::{Isolation, RootFsEntry};
use runner::workspace::WORK_DIR;

use super::proc_files::ProcFiles;
use crate::faults::{Step, StepContext, broken};
use crate::root::{self, HOST_PROC, TREE};
use crate::{loopback, sys, users};

/// Creates the namespaces and returns in a forked process that is their PID 1. The calling process
/// waits for it and then exits.
pub(super) fn enter(isolation: Isolation, uid: u32) -> Step<ProcFiles> {
    let Isolation::Native {
        users,
        root: entries,
        ..
    } = &isolation
    else {
        return Err(broken("build a workspace without a root"));
    };
    let is_rootless = isolation.in_user_namespace();
    users::enter(
        users,
        Some(uid),
        &sys::open("/proc", libc::O_RDONLY | libc::O_DIRECTORY).step("open /proc")?,
    )?;
    let network = if is_rootless {
        sys::unshare(libc::CLONE_NEWNET)
    } else {
        owned_network()
    };
    network.step("make a network namespace inside a user namespace")?;
    loopback::bring_up().step("bring loopback up")?;
    root::build(&isolation, &[root::TTY])?;
    let in_home = open_mounts_in_home(entries).step("open the tools in /tmp")?;
    drop(isolation);
    sys::return_memory();
    sys::unshare(libc::CLONE_NEWPID | libc::CLONE_NEWIPC | libc::CLONE_NEWUTS)
        .step("make namespaces")?;
    sys::name_host(c"workspace").step("name the host")?;
    let init = sys::fork().step("fork the init")?;
    if init != 0 {
        sys::exit_now(i32::from(sys::wait(init, 0).is_err()));
    }
    crate::restraint::tie_to_shim()?;
    let proc_files = ProcFiles::mount().step("mount /proc")?;
    // These files are in memory, so the programs' cgroup limits their size.
    let files = format!("mode=700,uid={uid},gid={uid}");
    for (kind, place, flags, data) in [
        (
            "devpts",
            "/dev/pts",
            libc::MS_NOEXEC,
            "newinstance,ptmxmode=666,mode=600,max=16",
        ),
        ("tmpfs", "/tmp", libc::MS_NODEV, &files),
        ("tmpfs", WORK_DIR, libc::MS_NODEV, &files),
    ] {
        sys::mount(
            kind,
            &format!("{TREE}{place}"),
            kind,
            flags | libc::MS_NOSUID,
            data,
        )
        .step(&format!("mount {place}"))?;
    }
    mount_again(in_home).step("mount the tools in /tmp")?;
    if is_rootless {
        sys::c(HOST_PROC)
            .and_then(|path| sys::detach(&path))
            .step("leave the host's /proc")?;
    }
    sys::c(TREE)
        .and_then(|tree| sys::chroot(&tree))
        .and_then(|()| sys::chdir("/"))
        .step("enter the root")?;
    Ok(proc_files)
}

/// Opens the bind mounts that the home directory is about to cover.
fn open_mounts_in_home(entries: &[RootFsEntry]) -> Result<Vec<(String, OwnedFd)>> {
    let mut mounts = Vec::new();
    for entry in entries {
        if let RootFsEntry::Bind {
            inside,
            is_directory: true,
            ..
        } = entry
            && inside.starts_with("/tmp/")
        {
            let path = format!("{TREE}{inside}");
            let mount = sys::open(&path, libc::O_PATH)?;
            mounts.push((path, mount));
        }
    }
    Ok(mounts)
}

/// Binds covered mounts at their paths. The copies are read-only like the originals.
fn mount_again(mounts: Vec<(String, OwnedFd)>) -> Result<()> {
    for (path, mount) in mounts {
        std::fs::create_dir_all(&path)?;
        let source = format!("{TREE}/proc/self/fd/{}", mount.as_raw_fd());
        sys::mount(&source, &path, "", libc::MS_BIND | libc::MS_REC, "")?;
    }
    Ok(())
}

/// Enters a network namespace that belongs to a user namespace created by this user. The owner may
/// configure it, so the server does not need `CAP_NET_ADMIN`, which would also apply to the host's
/// network.
fn owned_network() -> Result<()> {
    let network = loopback::in_child(|| {
        sys::unshare(libc::CLONE_NEWUSER | libc::CLONE_NEWNET)?;
        sys::open("/proc/self/ns/net", libc::O_RDONLY)
    })?;
    sys::setns(network.as_raw_fd(), libc::CLONE_NEWNET)
}
