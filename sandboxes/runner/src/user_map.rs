//! The mapping of sandbox users to host users, which is part of a shim's setup.

use bincode::{Decode, Encode};

/// How the programs' user, [`crate::protocol::SlotSetup::uid`], maps to a host user.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum UserMapping {
    /// The same user id as on the host. The shim runs as root.
    Host,
    /// One of the daemon's subordinate users, in a user namespace in which the shim is user 0.
    Subordinate(UserMap),
    /// The daemon's own user, in a user namespace that has no other.
    Single,
}

/// Maps the users of a namespace to the daemon's subordinate users.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct UserMap {
    /// The set-uid program that maps users.
    pub newuidmap: String,
    /// The set-uid program that maps groups.
    pub newgidmap: String,
    /// The first user and group id in the namespace. The range covers the users of all slots.
    pub inside: u32,
    /// The first user on the host.
    pub first_uid: u32,
    /// The first group on the host.
    pub first_gid: u32,
    /// The number of mapped ids.
    pub count: u32,
}
