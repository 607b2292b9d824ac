//! Raw system calls that bypass libc, for a process that shares another's memory. libc would write
//! to the `errno` variable that both share.

use std::ffi::CStr;
use std::io::{Error, Result};
use std::os::fd::RawFd;

use libc::{c_int, c_long, c_void};

use crate::seccomp::password;

/// Makes a system call without touching any memory that the call itself does not.
///
/// # Safety
/// The arguments must be valid for the call, and the memory that they point to must live until it
/// returns.
pub(crate) unsafe fn call(number: c_long, arguments: [c_long; 5]) -> Result<c_long> {
    // SAFETY: guaranteed by the caller.
    unsafe { call_with(number, arguments, 0) }
}

/// Like [`call`], with a sixth argument.
///
/// # Safety
/// As for [`call`].
pub(super) unsafe fn call_with(
    number: c_long,
    arguments: [c_long; 5],
    sixth: u64,
) -> Result<c_long> {
    let [first, second, third, fourth, fifth] = arguments;
    let result: c_long;
    // SAFETY: the caller guarantees valid arguments. The kernel changes only the registers listed
    // here.
    unsafe {
        #[cfg(target_arch = "aarch64")]
        std::arch::asm!(
            "svc 0",
            in("x8") number,
            inlateout("x0") first => result,
            in("x1") second,
            in("x2") third,
            in("x3") fourth,
            in("x4") fifth,
            in("x5") sixth,
            options(nostack),
        );
        #[cfg(target_arch = "x86_64")]
        std::arch::asm!(
            "syscall",
            inlateout("rax") number => result,
            in("rdi") first,
            in("rsi") second,
            in("rdx") third,
            in("r10") fourth,
            in("r8") fifth,
            in("r9") sixth,
            lateout("rcx") _,
            lateout("r11") _,
            options(nostack),
        );
    }
    checked(result)
}

/// Converts a string to a system call argument.
pub(crate) fn at(text: &CStr) -> c_long {
    text.as_ptr() as c_long
}

fn checked(result: c_long) -> Result<c_long> {
    if result < 0 {
        let errno = i32::try_from(-result).unwrap_or(libc::EIO);
        return Err(Error::from_raw_os_error(errno));
    }
    Ok(result)
}

/// A child that runs in this process's memory.
pub(crate) struct Sharing {
    /// The `clone3` flags in addition to `CLONE_VM`.
    pub(crate) flags: c_int,
    /// The directory of the cgroup in which the child is created.
    pub(crate) group: Option<RawFd>,
    pub(crate) stack: *mut [u128],
    /// The child's entry point, which must not return.
    pub(crate) entry: extern "C" fn(*mut c_void) -> c_int,
    pub(crate) argument: *mut c_void,
}

#[repr(C, align(8))]
#[derive(Default)]
struct CloneArgs {
    flags: u64,
    pidfd: u64,
    child_tid: u64,
    parent_tid: u64,
    exit_signal: u64,
    stack: u64,
    stack_size: u64,
    tls: u64,
    set_tid: u64,
    set_tid_size: u64,
    cgroup: u64,
}

impl Sharing {
    /// Starts the child.
    ///
    /// # Safety
    /// Until the child has exited or executed a program, nothing else may use its stack, and its
    /// argument must stay valid.
    pub(crate) unsafe fn start(&self) -> Result<libc::pid_t> {
        const CLONE_INTO_CGROUP: u64 = 0x2_0000_0000;
        let into = self.group.map_or(0, |_| CLONE_INTO_CGROUP);
        let args = CloneArgs {
            flags: u64::from((self.flags | libc::CLONE_VM).cast_unsigned()) | into,
            exit_signal: libc::SIGCHLD.cast_unsigned().into(),
            stack: self.stack.cast::<u128>() as u64,
            stack_size: (self.stack.len() * size_of::<u128>()) as u64,
            cgroup: self.group.map_or(0, |group| group.cast_unsigned().into()),
            ..CloneArgs::default()
        };
        let result: c_long;
        // SAFETY: the kernel reads `args`, which is alive. The child starts on its own stack, calls
        // `entry` with `argument` (kept in registers the kernel preserves) and never returns here.
        unsafe {
            #[cfg(target_arch = "aarch64")]
            std::arch::asm!(
                "svc 0",
                "cbnz x0, 2f",
                "mov x29, xzr",
                "mov x0, x9",
                "blr x10",
                "brk 0",
                "2:",
                in("x8") libc::SYS_clone3,
                inlateout("x0") &raw const args as c_long => result,
                in("x1") size_of::<CloneArgs>(),
                in("x2") password(),
                in("x9") self.argument,
                in("x10") self.entry,
            );
            #[cfg(target_arch = "x86_64")]
            std::arch::asm!(
                "syscall",
                "test rax, rax",
                "jnz 2f",
                "xor ebp, ebp",
                "mov rdi, r12",
                "call r13",
                "ud2",
                "2:",
                inlateout("rax") libc::SYS_clone3 => result,
                in("rdi") &raw const args,
                in("rsi") size_of::<CloneArgs>(),
                in("rdx") password(),
                in("r12") self.argument,
                in("r13") self.entry,
                lateout("rcx") _,
                lateout("r11") _,
            );
        }
        checked(result).map(|pid| libc::pid_t::try_from(pid).unwrap_or(-1))
    }
}
