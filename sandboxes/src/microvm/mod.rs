//! The microVM backend. Each submission runs in its own virtual machine (VM), and in a native
//! sandbox inside that.
//!
//! A sandbox is one QEMU process without a writable disk, network or shared folder, and it dies
//! with the server. The guest's init is the runner, which communicates with the host over a serial
//! port. VMs are not booted, but restored from a snapshot taken when the sandbox was ready.

mod accelerator;
mod arguments;
mod artifacts;
mod backend;
mod calibration;
mod config;
mod factory;
mod findings;
mod initramfs;
mod machine;
mod port;
mod processor;
mod qmp;
mod registry;
mod state;
mod template;

pub use accelerator::Accelerator;
pub use backend::MicroVmBackend;
pub use config::{AcceleratorPolicy, MicroVmConfig};
pub use findings::check_prerequisites;
