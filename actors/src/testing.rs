//! A miniature judgehost for tests, with a scripted sandbox backend and an in-memory event log and
//! job source.

mod backend;
mod doubles;
mod world;

pub(crate) use backend::{Script, ScriptedBackend};
pub(crate) use doubles::{MemoryJobs, MemoryLog};
pub(crate) use world::{Package, World};
