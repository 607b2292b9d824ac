//! The system calls by which a program could change how its memory and its time are measured.
//!
//! These rules follow the judging policy. Workspaces have no verdict, and do without them.

use super::{Action, DenyCondition, Rule, given, rule};

const DIRECT: u32 = libc::O_DIRECT.cast_unsigned();
const SET_FLAGS: u32 = libc::F_SETFL.cast_unsigned();
const SET_THP_DISABLE: u32 = libc::PR_SET_THP_DISABLE.cast_unsigned();
const RWF_DONTCACHE: u32 = 0x80;
const NEGATIVE: u32 = 1 << 31;

/// The rules.
pub const MEASUREMENT_INTEGRITY_RULES: &[Rule] = &[
    // The pool's setting decides about transparent huge pages.
    rule(
        call!(SYS_prctl),
        DenyCondition::OneOf(0, &[SET_THP_DISABLE]),
        Action::Nothing,
    ),
    // Waiting for a disk counts as withheld, so a program must not bypass the page cache. The calls
    // fail as on a file system without the feature. The flags of `openat2` are in memory.
    #[cfg(target_arch = "x86_64")]
    rule(
        call!(SYS_open),
        DenyCondition::AnyBit(1, DIRECT),
        Action::Einval,
    ),
    rule(
        call!(SYS_openat),
        DenyCondition::AnyBit(2, DIRECT),
        Action::Einval,
    ),
    rule(
        call!(SYS_openat2),
        DenyCondition::WithoutPassword(5),
        Action::Enosys,
    ),
    rule(
        call!(SYS_fcntl),
        DenyCondition::CommandWithBit(SET_FLAGS, DIRECT),
        Action::Einval,
    ),
    rule(
        call!(SYS_preadv2),
        DenyCondition::AnyBit(5, RWF_DONTCACHE),
        Action::Eopnotsupp,
    ),
    // A program with a lower priority would leave the CPU to other work, and seem starved. Raising
    // the priority still fails.
    given(call!(SYS_setpriority), DenyCondition::AnyBit(2, NEGATIVE)),
    rule(
        call!(SYS_setpriority),
        DenyCondition::OneOf(1, &[0]),
        Action::Nothing,
    ),
    rule(
        call!(SYS_sched_setscheduler),
        DenyCondition::OneOf(0, &[0]),
        Action::Nothing,
    ),
];
