//! The system call policy for workspaces: the judging policy, with exceptions that build tools
//! need.
//!
//! File locks are allowed, because judged programs can neither take nor observe them. Watches
//! remain forbidden, because a judged program could leak its secret input to a workspace through
//! the files that it opens.

use super::{Action, RULES, Rule, When, given, rule};

const REPLACED: [libc::c_long; 4] = [
    libc::SYS_flock,
    libc::SYS_fcntl,
    libc::SYS_socket,
    libc::SYS_ioctl,
];

const OWN: &[Rule] = &[
    // F_SETLEASE and F_NOTIFY are watches too.
    given(call!(SYS_fcntl), When::OneOf(1, &[1024, 1026, 1036, 1038])),
    // AF_UNIX, AF_INET, AF_INET6; streams and datagrams; TCP and UDP. There is no interface but
    // loopback.
    rule(
        call!(SYS_socket),
        When::Unless(0, &[1, 2, 10]),
        Action::Eafnosupport,
    ),
    given(call!(SYS_socket), When::AnyBit(1, 0xc)),
    given(call!(SYS_socket), When::Unless(2, &[0, 6, 17])),
    // As in judging, without TIOCSCTTY, which tmux needs, and with TIOCSETD, which loads line
    // disciplines.
    given(
        call!(SYS_ioctl),
        When::OneOf(
            1,
            &[
                0x5412,
                0x541c,
                0x5423,
                0x4008_6602,
                0x4004_6602,
                0x401c_5820,
            ],
        ),
    ),
];

/// Returns the rules for workspaces.
#[must_use]
pub fn rules() -> Vec<&'static Rule> {
    RULES
        .iter()
        .filter(|rule| !REPLACED.contains(&rule.call))
        .chain(OWN)
        .collect()
}
