//! The system call policy of the restricted backend: the judging policy, and rules for what
//! namespaces would otherwise protect. Programs share the host's files, processes and sockets, and
//! may have the server's user.

use super::{
    Action, Call, DenyCondition, JUDGED_PROGRAM_RULES, Rule, enosys, eopnotsupp, eperm, given,
    nothing, rule,
};

const FCHMODAT2: Call = (452, "SYS_fchmodat2");

const ACCESS_MODE: u32 = libc::O_ACCMODE.cast_unsigned();
const TRUNCATE: u32 = libc::O_TRUNC.cast_unsigned();
const THREAD: u32 = libc::CLONE_THREAD.cast_unsigned();
const FILES: u32 = libc::CLONE_FILES.cast_unsigned();

/// TCGETS, TCGETS2, TIOCGWINSZ, FIONREAD, FIONBIO, FIONCLEX, FIOCLEX, and the three requests of the
/// worker's seccomp listener.
const IOCTLS: &[u32] = &[
    0x5401,
    0x802c_542a,
    0x5413,
    0x541b,
    0x5421,
    0x5450,
    0x5451,
    0xc050_2100,
    0xc018_2101,
    0x4008_2102,
];

const fn supervised(call: Call) -> Rule {
    rule(call, DenyCondition::WithoutPassword(5), Action::Supervise)
}

const fn only_runner(call: Call) -> Rule {
    given(call, DenyCondition::WithoutPassword(5))
}

/// Supervises a call unless the process id at this index is 0, which means the caller.
const fn on_process(call: Call, index: u32) -> Rule {
    rule(call, DenyCondition::Unless(index, &[0]), Action::Supervise)
}

const OWN: &[Rule] = &[
    // Landlock does not cover metadata. The worker changes modes and times in the work directory.
    supervised(call!(SYS_fchmod)),
    supervised(call!(SYS_fchmodat)),
    supervised(call!(SYS_utimensat)),
    enosys(FCHMODAT2),
    eperm(call!(SYS_fchown)),
    eperm(call!(SYS_fchownat)),
    rule(
        call!(SYS_ioctl),
        DenyCondition::Unless(1, IOCTLS),
        Action::Enotty,
    ),
    // Before ABI 3, Landlock lets a program truncate a file without opening it for writing. It
    // never checks the access mode 3. The flags of `openat2` are in memory.
    eperm(call!(SYS_truncate)),
    given(
        call!(SYS_openat),
        DenyCondition::Masked(2, ACCESS_MODE | TRUNCATE, TRUNCATE),
    ),
    given(
        call!(SYS_openat),
        DenyCondition::Masked(2, ACCESS_MODE, ACCESS_MODE),
    ),
    enosys(call!(SYS_openat2)),
    // Locks succeed without effect, so F_GETLK and F_OFD_GETLK find none of another program.
    nothing(call!(SYS_flock)),
    rule(
        call!(SYS_fcntl),
        DenyCondition::OneOf(1, &[6, 7, 37, 38]),
        Action::Nothing,
    ),
    rule(
        call!(SYS_fcntl),
        DenyCondition::OneOf(1, &[5, 36]),
        Action::Allow,
    ),
    // The process group identifies a run, and one signal kills all of it.
    eperm(call!(SYS_setsid)),
    only_runner(call!(SYS_setpgid)),
    // Other processes. F_SETOWN and F_SETOWN_EX make a file send signals to one.
    on_process(call!(SYS_prlimit64), 0),
    on_process(call!(SYS_sched_setscheduler), 0),
    on_process(call!(SYS_sched_setparam), 0),
    given(call!(SYS_setpriority), DenyCondition::Unless(0, &[0])),
    on_process(call!(SYS_setpriority), 1),
    enosys(call!(SYS_pidfd_open)),
    enosys(call!(SYS_pidfd_send_signal)),
    given(call!(SYS_fcntl), DenyCondition::OneOf(1, &[8, 15])),
    // Only connected pairs of sockets. SOCK_DGRAM and SOCK_RAW could send to the host's sockets.
    rule(
        call!(SYS_socket),
        DenyCondition::Always,
        Action::Eafnosupport,
    ),
    given(call!(SYS_socketpair), DenyCondition::AnyBit(1, 2)),
    eperm(call!(SYS_bind)),
    eperm(call!(SYS_connect)),
    // The worker has to see every open file to bound disk use. These calls would hide one in a
    // socket, in a thread's own descriptor table, or behind PR_SET_DUMPABLE.
    only_runner(call!(SYS_sendmsg)),
    eperm(call!(SYS_sendmmsg)),
    given(
        call!(SYS_clone),
        DenyCondition::Masked(0, THREAD | FILES, THREAD),
    ),
    rule(
        call!(SYS_close_range),
        DenyCondition::Masked(2, libc::CLOSE_RANGE_UNSHARE, 0),
        Action::Allow,
    ),
    only_runner(call!(SYS_close_range)),
    rule(
        call!(SYS_prctl),
        DenyCondition::OneOf(0, &[4]),
        Action::Nothing,
    ),
    // This could fill a disk between two samples.
    eopnotsupp(call!(SYS_fallocate)),
];

/// The older forms of the calls above, which aarch64 does not have.
#[cfg(target_arch = "x86_64")]
const OLDER: &[Rule] = &[
    supervised(call!(SYS_chmod)),
    eperm(call!(SYS_chown)),
    eperm(call!(SYS_lchown)),
    eperm(call!(SYS_utime)),
    eperm(call!(SYS_utimes)),
    eperm(call!(SYS_futimesat)),
    given(
        call!(SYS_open),
        DenyCondition::Masked(1, ACCESS_MODE | TRUNCATE, TRUNCATE),
    ),
    given(
        call!(SYS_open),
        DenyCondition::Masked(1, ACCESS_MODE, ACCESS_MODE),
    ),
];
#[cfg(not(target_arch = "x86_64"))]
const OLDER: &[Rule] = &[];

/// The calls that send a signal to the process in their first argument.
const SIGNALS: &[Rule] = &[
    supervised(call!(SYS_kill)),
    supervised(call!(SYS_tkill)),
    supervised(call!(SYS_tgkill)),
    supervised(call!(SYS_rt_sigqueueinfo)),
    supervised(call!(SYS_rt_tgsigqueueinfo)),
];

/// Returns the rules. The worker checks signals unless Landlock keeps them inside the run.
#[must_use]
pub fn rules(landlock_scopes_signals: bool) -> Vec<&'static Rule> {
    let signals = if landlock_scopes_signals {
        &[]
    } else {
        SIGNALS
    };
    // The worker sees only calls that the judging policy allows.
    let (supervised, decided): (Vec<_>, Vec<_>) = [OWN, OLDER, signals]
        .into_iter()
        .flatten()
        .partition(|rule| rule.action == Action::Supervise);
    let judging = JUDGED_PROGRAM_RULES
        .iter()
        .chain(super::measuring::MEASUREMENT_INTEGRITY_RULES);
    decided
        .into_iter()
        .chain(judging)
        .chain(supervised)
        .collect()
}
