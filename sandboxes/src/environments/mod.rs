//! Environments: read-only directories with libraries or another toolchain version for a language.
//!
//! A [`Recipe`] says what to install, and `gavel env` builds it into an [`Environment`] in the
//! [`EnvironmentStore`]. The catalogue offers each environment as a language.

mod applying;
mod recipe;
mod store;

pub use applying::EnvironmentInUse;
pub(crate) use applying::{elsewhere, offer};
pub use recipe::{Build, Environment, LockedContents, MOUNT_POINT, Recipe};
pub use store::{EnvironmentIndex, EnvironmentStore};
