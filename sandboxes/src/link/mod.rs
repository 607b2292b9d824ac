//! The host side of the runner. It starts the runner, implements its protocol, and exposes it as a
//! [`crate::sandbox::Sandbox`].

pub(crate) mod directories;
pub(crate) mod embedded;
pub(crate) mod faults;
pub(crate) mod holder;
pub(crate) mod pump;
pub(crate) mod sandbox;
pub(crate) mod shim;
pub(crate) mod shown;
pub(crate) mod socket;
pub(crate) mod stream;
pub(crate) mod wire;
