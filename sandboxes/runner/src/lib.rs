//! The protocol between a host and the runner inside a sandbox: the messages ([`protocol`]), their
//! framing ([`frames`]), and their encoding on transports that cannot pass descriptors
//! ([`stream`]).
//!
//! This crate also defines the forbidden system calls ([`policy`]), from which both the runner and
//! hosts build seccomp filters.
//!
//! The daemon and the runner are built together from this code, and the runner is embedded in the
//! daemon, so their versions always match.

pub mod excerpt;
pub mod filter;
pub mod frames;
pub mod machine;
pub mod markers;
pub mod policy;
pub mod protocol;
pub mod stream;
mod user_map;
pub mod workspace;
