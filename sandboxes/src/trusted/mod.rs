//! The trusted backend: a process group with resource limits, for programs from trusted authors.

mod wall;

pub use wall::{TrustedConfig, TrustedWall};
