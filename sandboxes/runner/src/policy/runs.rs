//! The system calls that runs may make and judged programs may not.
//!
//! Sandboxes are prepared before their use is known, and loading a filter for each program would be
//! slow. The filter therefore passes these calls to the worker, which knows the program's
//! [`Policy`] (seccomp_unotify(2)). If no worker listens, they fail.

use bincode::{Decode, Encode};

use super::{Action, DenyCondition, Rule, given, rule};

/// What a program may do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub enum Policy {
    /// The strict policy, for submissions and validators.
    #[default]
    Judging,
    /// Adds what ordinary programs expect: file locks, a private loopback interface,
    /// pseudo-terminals, a description of the machine in `/proc`, and a pipe as standard output.
    Runs,
    /// The strict policy, except that `flock` succeeds without effect. `go build` insists on it.
    Compiling,
}

/// The supervised calls, with the results that judged programs get. The [`LOCK_SYSCALLS`] come
/// first.
pub const SUPERVISED_SYSCALLS: &[Rule] = &[
    rule(
        call!(SYS_flock),
        DenyCondition::WithoutPassword(5),
        Action::Enosys,
    ),
    // F_GETLK, F_SETLK, F_SETLKW and their F_OFD_ forms.
    given(
        call!(SYS_fcntl),
        DenyCondition::OneOf(1, &[5, 6, 7, 36, 37, 38]),
    ),
    // AF_INET, AF_INET6, AF_NETLINK.
    rule(
        call!(SYS_socket),
        DenyCondition::OneOf(0, &[2, 10, 16]),
        Action::Eafnosupport,
    ),
    // TIOCSCTTY. The only terminals in a sandbox are those that its programs created.
    given(call!(SYS_ioctl), DenyCondition::OneOf(1, &[0x540e])),
];

/// The supervised calls that lock files.
pub const LOCK_SYSCALLS: &[Rule] = SUPERVISED_SYSCALLS.split_at(2).0;

/// Returns copies of `rules` with another action.
#[must_use]
pub fn with_action(rules: &[Rule], action: Action) -> Vec<Rule> {
    rules.iter().map(|rule| Rule { action, ..*rule }).collect()
}

/// Whether a call is supervised if it has this command or address family.
#[must_use]
pub fn is_supervised(call: libc::c_long, value: u32) -> bool {
    let lists =
        |rule: &Rule| matches!(rule.when, DenyCondition::OneOf(_, all) if all.contains(&value));
    SUPERVISED_SYSCALLS
        .iter()
        .any(|rule| rule.call == call && lists(rule))
}

/// Whether a run may create a socket: TCP, UDP, or netlink as getifaddrs(3) uses it.
#[must_use]
pub fn allows_socket(family: i32, kind: i32, protocol: i32) -> bool {
    use libc::{AF_INET, AF_INET6, AF_NETLINK, SOCK_DGRAM, SOCK_RAW, SOCK_STREAM};
    let kind = kind & !(libc::SOCK_CLOEXEC | libc::SOCK_NONBLOCK);
    matches!(
        (family, kind, protocol),
        (AF_INET | AF_INET6, SOCK_STREAM, 0 | libc::IPPROTO_TCP)
            | (AF_INET | AF_INET6, SOCK_DGRAM, 0 | libc::IPPROTO_UDP)
            | (AF_NETLINK, SOCK_RAW, libc::NETLINK_ROUTE)
    )
}
