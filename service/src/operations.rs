//! Operating a server: its status, backups, maintenance and audit log.

pub mod audit;
pub mod backup;
pub(crate) mod canary;
pub(crate) mod maintenance;
pub(crate) mod parts;
pub(crate) mod status;
