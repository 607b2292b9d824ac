//! System calls for mounts, roots and namespaces, which the seccomp filter denies to programs.
//! These wrappers always pass the runner's password in an argument that the kernel ignores. Those
//! that take C strings do not allocate, so an init can use them.

use std::ffi::CStr;
use std::io::Result;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use libc::{c_int, c_long, c_ulong};

use super::bare::{self, at};
use super::c;
use crate::seccomp::password;

/// Makes a system call with the password as its sixth argument.
///
/// # Safety
/// As for [`bare::call`].
unsafe fn call(number: c_long, arguments: [c_long; 5]) -> Result<()> {
    // SAFETY: the caller guarantees valid arguments. No call in this module has a sixth argument.
    unsafe { bare::call_with(number, arguments, password()) }.map(drop)
}

pub(crate) fn mount(
    source: &str,
    target: &str,
    kind: &str,
    flags: c_ulong,
    data: &str,
) -> Result<()> {
    mount_named(&c(source)?, &c(target)?, &c(kind)?, flags, &c(data)?)
}

/// [`mount`] with C strings.
pub(crate) fn mount_named(
    source: &CStr,
    target: &CStr,
    kind: &CStr,
    flags: c_ulong,
    data: &CStr,
) -> Result<()> {
    let flags = flags.cast_signed();
    let arguments = [at(source), at(target), at(kind), flags, at(data)];
    // SAFETY: all four strings are NUL-terminated and outlive the call.
    unsafe { call(libc::SYS_mount, arguments) }
}

/// Attaches a detached mount at `target`.
pub(crate) fn attach(mount: &OwnedFd, target: &CStr) -> Result<()> {
    const MOVE_MOUNT_F_EMPTY_PATH: c_long = 4;
    let from = mount.as_raw_fd().into();
    let here = libc::AT_FDCWD.into();
    let arguments = [from, at(c""), here, at(target), MOVE_MOUNT_F_EMPTY_PATH];
    // SAFETY: both paths are NUL-terminated and outlive the call.
    unsafe { call(libc::SYS_move_mount, arguments) }
}

/// Makes a mount read-only and nosuid, and sets the attributes in `more`. With `AT_RECURSIVE`, this
/// includes submounts. Existing flags are kept, so it also works if the kernel has locked them.
pub(crate) fn protect(target: &CStr, more: u64, flags: c_int) -> Result<()> {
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
    let arguments = [
        libc::AT_FDCWD.into(),
        at(target),
        flags.into(),
        &raw const attributes as c_long,
        size_of::<Attributes>() as c_long,
    ];
    // SAFETY: path and attributes live until the call returns; the size is that of the attributes.
    unsafe { call(libc::SYS_mount_setattr, arguments) }
}

pub(crate) fn detach(target: &CStr) -> Result<()> {
    let arguments = [at(target), libc::MNT_DETACH.into(), 0, 0, 0];
    // SAFETY: `target` is NUL-terminated.
    unsafe { call(libc::SYS_umount2, arguments) }
}

/// `pivot_root(".", ".")`: the old root ends up stacked below the new one.
pub(crate) fn pivot_here() -> Result<()> {
    // SAFETY: both strings are NUL-terminated constants.
    unsafe { call(libc::SYS_pivot_root, [at(c"."), at(c"."), 0, 0, 0]) }
}

pub(crate) fn chroot(path: &CStr) -> Result<()> {
    // SAFETY: `path` is NUL-terminated.
    unsafe { call(libc::SYS_chroot, [at(path), 0, 0, 0, 0]) }
}

pub(crate) fn unshare(flags: c_int) -> Result<()> {
    // SAFETY: no pointers. The process is single-threaded, so no other thread is affected.
    unsafe { call(libc::SYS_unshare, [flags.into(), 0, 0, 0, 0]) }
}

pub(crate) fn setns(namespace: RawFd, kind: c_int) -> Result<()> {
    // SAFETY: no pointers. The process is single-threaded, so no other thread is affected.
    unsafe { call(libc::SYS_setns, [namespace.into(), kind.into(), 0, 0, 0]) }
}

/// Sets the host name that programs see, and clears the domain name.
pub(crate) fn name_host(name: &CStr) -> Result<()> {
    let length = name.count_bytes() as c_long;
    // SAFETY: pointer and length are those of the name.
    unsafe { call(libc::SYS_sethostname, [at(name), length, 0, 0, 0]) }?;
    // SAFETY: the length is zero, so nothing is read.
    unsafe { call(libc::SYS_setdomainname, [at(c""), 0, 0, 0, 0]) }
}
