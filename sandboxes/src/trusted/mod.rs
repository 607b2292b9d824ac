//! The trusted backend: a process group with resource limits, for programs from trusted authors.

mod backend;

pub use backend::{TrustedBackend, TrustedConfig};
