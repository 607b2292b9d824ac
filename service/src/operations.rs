//! Operating a server: its status, backups, maintenance and audit log.

pub mod audit;
pub mod backup;
mod canary;
pub mod cluster_status;
mod maintenance;
pub mod members;
pub(crate) mod parts;
pub mod running;
pub(crate) mod status;

pub use self::canary::CanaryJob;
pub use self::maintenance::{FullDiskJob, MaintenanceJob};
