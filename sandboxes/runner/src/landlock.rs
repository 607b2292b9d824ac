//! Landlock is a third layer of defence, independent of mounts and seccomp. It forbids creating
//! device nodes, ioctls on foreign devices, and abstract Unix sockets and signals that leave the
//! sandbox. It also prevents restricted processes from changing mounts. If a container engine
//! leaves `/proc` writable, writing there is forbidden too.
//!
//! Features that the kernel lacks are skipped, and the other layers cover them. The host reports a
//! kernel without Landlock. In restricted sandboxes, Landlock alone protects the host's files.

use std::io::{Error, Result};
use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use crate::sys;

const CREATE_RULESET: libc::c_long = 444;
const ADD_RULE: libc::c_long = 445;
const RULE_BENEATH: libc::c_int = 1;
const RESTRICT_SELF: libc::c_long = 446;

pub(crate) const EXECUTE: u64 = 1 << 0;
pub(crate) const WRITE_FILE: u64 = 1 << 1;
pub(crate) const READ_FILE: u64 = 1 << 2;
pub(crate) const READ_DIRECTORY: u64 = 1 << 3;
const ALL_OF_VERSION_1: u64 = (1 << 13) - 1;
const MAKE_CHAR: u64 = 1 << 6;
const MAKE_BLOCK: u64 = 1 << 11;
const REFER: u64 = 1 << 13; // since version 2
const TRUNCATE: u64 = 1 << 14; // since version 3
const IOCTL_DEVICE: u64 = 1 << 15; // since version 5
const SCOPE_ABSTRACT_UNIX: u64 = 1 << 0; // since version 6
const SCOPE_SIGNAL: u64 = 1 << 1; // since version 6

/// The first version that keeps signals inside a domain.
pub(crate) const SCOPES_ABI: u32 = 6;

#[repr(C)]
struct Ruleset {
    files: u64,
    network: u64,
    scoped: u64,
}

/// Returns the kernel's Landlock ABI version, or 0 if it has none.
fn version() -> libc::c_long {
    // SAFETY: asking for the version takes no pointers.
    unsafe { libc::syscall(CREATE_RULESET, std::ptr::null::<Ruleset>(), 0_usize, 1_u32) }.max(0)
}

/// Whether [`load`] keeps abstract Unix sockets inside the sandbox.
pub(crate) fn scopes_sockets() -> bool {
    version() >= 6
}

/// Irreversibly restricts this process and its descendants. There are only three allow rules:
/// - Files may be renamed and linked across directories, which Landlock forbids by default.
/// - With `proc_is_writable`, files may be opened for writing everywhere except below `/proc`.
/// - Otherwise `/dev` is the runner's own, and allows ioctls, which pseudo-terminals need.
pub(crate) fn load(proc_is_writable: bool) -> Result<()> {
    let version = version();
    if version < 1 {
        return Ok(());
    }
    let devices = if version >= 5 { IOCTL_DEVICE } else { 0 };
    let writing = if proc_is_writable { WRITE_FILE } else { 0 };
    let moving = if version >= 2 { REFER } else { 0 };
    let ruleset = Ruleset {
        files: MAKE_CHAR | MAKE_BLOCK | devices | writing | moving,
        network: 0,
        scoped: if version >= 6 {
            SCOPE_ABSTRACT_UNIX | SCOPE_SIGNAL
        } else {
            0
        },
    };
    let size = if version >= 6 {
        size_of::<Ruleset>()
    } else if version >= 4 {
        16
    } else {
        8
    };
    // SAFETY: the pointer is to at least `size` bytes laid out as the kernel's attribute.
    let fd = unsafe { libc::syscall(CREATE_RULESET, &raw const ruleset, size, 0_u32) };
    let fd = sys::owned(libc::c_int::try_from(fd).unwrap_or(-1))?;
    if moving != 0 {
        allow(&fd, "/", moving)?;
    }
    if proc_is_writable {
        for entry in std::fs::read_dir("/")? {
            let entry = entry?;
            if entry.file_name() != "proc" && !entry.file_type()?.is_symlink() {
                let path = entry.path();
                allow(&fd, &path.to_string_lossy(), WRITE_FILE)?;
            }
        }
    } else if devices != 0 {
        allow(&fd, "/dev", devices)?;
    }
    restrict(&fd)
}

pub(crate) fn restrict(ruleset: &OwnedFd) -> Result<()> {
    // SAFETY: no pointers.
    let result = unsafe { libc::syscall(RESTRICT_SELF, ruleset.as_raw_fd(), 0_u32) };
    if result == 0 {
        Ok(())
    } else {
        Err(Error::last_os_error())
    }
}

/// Restricts this process and its descendants to the given paths and everything below them.
/// `readable` paths can be read and executed, and `writable` paths can be read and written. Open
/// files and memfds are not affected. Missing paths are skipped. Needs Linux 5.13.
pub(crate) fn show_only(readable: &[&str], writable: &[&str]) -> Result<()> {
    let everything = Ruleset {
        files: ALL_OF_VERSION_1,
        network: 0,
        scoped: 0,
    };
    // SAFETY: the first eight bytes are the attribute's first field, the only one in ABI version 1.
    let fd = unsafe { libc::syscall(CREATE_RULESET, &raw const everything, 8_usize, 0_u32) };
    let ruleset = sys::owned(libc::c_int::try_from(fd).unwrap_or(-1))?;
    let readable = readable
        .iter()
        .map(|path| (*path, EXECUTE | READ_FILE | READ_DIRECTORY));
    let writable = writable.iter().map(|path| (*path, READ_FILE | WRITE_FILE));
    for (path, allowed) in readable.chain(writable) {
        allow(&ruleset, path, allowed)?;
    }
    restrict(&ruleset)
}

/// Returns the rights to use and change a directory, without the right to create devices.
pub(crate) fn all_but_devices(abi: u32) -> u64 {
    let truncating = if abi >= 3 { TRUNCATE } else { 0 };
    (ALL_OF_VERSION_1 | REFER | truncating) & !(MAKE_CHAR | MAKE_BLOCK)
}

/// Creates a ruleset that denies access to all files, with the features of version `abi`.
pub(crate) fn deny_all(abi: u32) -> Result<OwnedFd> {
    let ruleset = Ruleset {
        files: all_but_devices(abi) | MAKE_CHAR | MAKE_BLOCK,
        network: 0,
        scoped: if abi >= SCOPES_ABI {
            SCOPE_ABSTRACT_UNIX | SCOPE_SIGNAL
        } else {
            0
        },
    };
    // SAFETY: the pointer is to a whole attribute. Older kernels accept unknown fields that are 0.
    let fd = unsafe {
        libc::syscall(
            CREATE_RULESET,
            &raw const ruleset,
            size_of::<Ruleset>(),
            0_u32,
        )
    };
    sys::owned(libc::c_int::try_from(fd).unwrap_or(-1))
}

/// Adds a rule that grants `allowed` at and below `path`, if that exists.
fn allow(ruleset: &OwnedFd, path: &str, allowed: u64) -> Result<()> {
    match sys::open(path, libc::O_PATH) {
        Ok(file) => grant(ruleset, file.as_raw_fd(), applicable(&file, allowed)?),
        Err(_) => Ok(()),
    }
}

/// Removes the right to list a file that is not a directory, which the kernel would refuse.
pub(crate) fn applicable(file: &OwnedFd, allowed: u64) -> Result<u64> {
    let is_directory = sys::fstat(file.as_raw_fd())?.st_mode & libc::S_IFMT == libc::S_IFDIR;
    Ok(if is_directory {
        allowed
    } else {
        allowed & !READ_DIRECTORY
    })
}

/// Adds a rule that grants `allowed` at and below an open file.
pub(crate) fn grant(ruleset: &OwnedFd, parent: RawFd, allowed: u64) -> Result<()> {
    #[repr(C, packed)]
    struct PathBeneath {
        allowed: u64,
        parent: RawFd,
    }
    let rule = PathBeneath { allowed, parent };
    // SAFETY: the rule has the layout of `landlock_path_beneath_attr` and lives until the call
    // returns.
    let added = unsafe {
        libc::syscall(
            ADD_RULE,
            ruleset.as_raw_fd(),
            RULE_BENEATH,
            &raw const rule,
            0_u32,
        )
    };
    sys::check_long(added)?;
    Ok(())
}
