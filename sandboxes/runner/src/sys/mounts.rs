//! Mounts, roots and namespaces: calls that the filter refuses to programs. The runner's own carry the password, whether the filter is
//! loaded yet or not, as an argument that the kernel ignores.

use std::ffi::CStr;
use std::io::Result;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use libc::{c_int, c_long, c_ulong};

use super::{c, check_long};
use crate::seccomp::password;

/// Makes a system call with the password as its sixth argument.
///
/// # Safety
/// The arguments have to be those of the call, and what they point to has to live until it returns.
unsafe fn call(number: c_long, arguments: [c_long; 5]) -> Result<()> {
    let [first, second, third, fourth, fifth] = arguments;
    // SAFETY: the caller's promise; no call made here has a sixth argument.
    check_long(unsafe { libc::syscall(number, first, second, third, fourth, fifth, password()) })
        .map(drop)
}

fn at(text: &CStr) -> c_long {
    text.as_ptr() as c_long
}

pub(crate) fn mount(
    source: &str,
    target: &str,
    kind: &str,
    flags: c_ulong,
    data: &str,
) -> Result<()> {
    let (source, target, kind, data) = (c(source)?, c(target)?, c(kind)?, c(data)?);
    let flags = flags.cast_signed();
    let arguments = [at(&source), at(&target), at(&kind), flags, at(&data)];
    // SAFETY: all four strings are NUL-terminated and outlive the call.
    unsafe { call(libc::SYS_mount, arguments) }
}

/// Moves a mount that is in no tree yet to a path.
pub(crate) fn attach(mount: &OwnedFd, target: &str) -> Result<()> {
    const MOVE_MOUNT_F_EMPTY_PATH: c_long = 4;
    let target = c(target)?;
    let (from, here) = (mount.as_raw_fd().into(), libc::AT_FDCWD.into());
    let arguments = [from, at(c""), here, at(&target), MOVE_MOUNT_F_EMPTY_PATH];
    // SAFETY: both paths are NUL-terminated and outlive the call.
    unsafe { call(libc::SYS_move_mount, arguments) }
}

/// Makes a mount, and with `AT_RECURSIVE` everything below it, read-only and blind to set-user-id bits, adding `more`. Flags
/// that are set already stay, so that this works where the kernel has locked them.
pub(crate) fn protect(target: &str, more: u64, flags: c_int) -> Result<()> {
    #[repr(C)]
    struct Attributes {
        set: u64,
        clear: u64,
        propagation: u64,
        user_namespace: u64,
    }
    let attributes = Attributes {
        set: libc::MOUNT_ATTR_RDONLY | libc::MOUNT_ATTR_NOSUID | more,
        clear: 0,
        propagation: 0,
        user_namespace: 0,
    };
    let target = c(target)?;
    let arguments = [
        libc::AT_FDCWD.into(),
        at(&target),
        flags.into(),
        &raw const attributes as c_long,
        size_of::<Attributes>() as c_long,
    ];
    // SAFETY: path and attributes live until the call returns; the size is that of the attributes.
    unsafe { call(libc::SYS_mount_setattr, arguments) }
}

pub(crate) fn detach(target: &str) -> Result<()> {
    let target = c(target)?;
    let arguments = [at(&target), libc::MNT_DETACH.into(), 0, 0, 0];
    // SAFETY: `target` is NUL-terminated.
    unsafe { call(libc::SYS_umount2, arguments) }
}

/// `pivot_root(".", ".")`: the old root ends up stacked below the new one.
pub(crate) fn pivot_here() -> Result<()> {
    // SAFETY: both strings are NUL-terminated constants.
    unsafe { call(libc::SYS_pivot_root, [at(c"."), at(c"."), 0, 0, 0]) }
}

pub(crate) fn chroot(path: &str) -> Result<()> {
    let path = c(path)?;
    // SAFETY: `path` is NUL-terminated.
    unsafe { call(libc::SYS_chroot, [at(&path), 0, 0, 0, 0]) }
}

pub(crate) fn unshare(flags: c_int) -> Result<()> {
    // SAFETY: no pointers; the process has one thread, so nobody is surprised.
    unsafe { call(libc::SYS_unshare, [flags.into(), 0, 0, 0, 0]) }
}

/// `fork`, with the child in these new namespaces; there it returns `Ok(0)`. The C library does not learn of it, so the child must start no
/// thread.
pub(crate) fn fork_into(namespaces: c_int) -> Result<libc::pid_t> {
    // `struct clone_args`, of which only the flags and the signal of the child's end are set.
    let mut arguments = [0_u64; 8];
    arguments[0] = namespaces.cast_unsigned().into();
    arguments[4] = libc::SIGCHLD.cast_unsigned().into();
    let (at, size) = (arguments.as_ptr(), size_of_val(&arguments));
    // SAFETY: pointer and size are those of the arguments. The process has one thread, and the child has a copy of its memory.
    let pid = check_long(unsafe { libc::syscall(libc::SYS_clone3, at, size, password()) })?;
    Ok(libc::pid_t::try_from(pid).unwrap_or(-1))
}

pub(crate) fn setns(namespace: RawFd, kind: c_int) -> Result<()> {
    // SAFETY: no pointers; the process has one thread, so nobody is surprised.
    unsafe { call(libc::SYS_setns, [namespace.into(), kind.into(), 0, 0, 0]) }
}

/// Names the host, as programs see it, and leaves its domain without a name.
pub(crate) fn name_host(name: &CStr) -> Result<()> {
    let length = name.count_bytes() as c_long;
    // SAFETY: pointer and length are those of the name.
    unsafe { call(libc::SYS_sethostname, [at(name), length, 0, 0, 0]) }?;
    // SAFETY: of an empty name nothing is read.
    unsafe { call(libc::SYS_setdomainname, [at(c""), 0, 0, 0, 0]) }
}
