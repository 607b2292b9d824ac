//! Languages as data: what is in `languages/*.toml`, and how it becomes programs in a sandbox.
//!
//! A [`Language`] is a definition. Found on a host it is a [`Toolchain`], which plans compiling ([`CompilePlan`]) and running
//! ([`RunPlan`]); [`compile()`] carries a plan out in a sandbox and [`Artifact`] keeps the result on disk. [`self_test()`] decides
//! whether a language is on. **Invariant:** no code here knows a language by name; a new language is a new file.

mod artifact;
mod catalogue;
mod class_file;
mod compile;
mod content_rule;
mod definition;
mod detection;
mod dialects;
mod entry;
mod malloc_wrappers;
mod normalize;
mod plans;
mod prepared;
mod reading;
mod remembered;
mod self_test;
mod shortage;
mod sources;
mod template;
mod toolchain;
#[cfg(test)]
mod toy;

pub use artifact::{Artifact, ArtifactError, Compiled, Manifest, ManifestFile, Produced};
pub use catalogue::{Catalogue, CatalogueError};
pub use compile::{CompileFailure, CompileReport, compile};
pub use content_rule::{ContentRule, Pattern};
pub use definition::{
    Amount, ArtifactRule, CompileNeeds, CompileStep, EntryKind, EntryRule, Hint, HostNeeds,
    Language, Mount, Packages, Preparation, RunRule, SelfTest, SourceRules, Variant, VersionRule,
};
pub use dialects::Dialect;
pub use normalize::Renamed;
pub use plans::{CompileBounds, CompilePlan, RunPlan};
pub use prepared::{NotPrepared, Prepared};
pub use reading::Mistake;
pub use remembered::Remembered;
pub use self_test::{LanguageState, self_test};
pub use shortage::{OutOfMemory, Shortage};
pub use sources::{SourceError, SourceFile, Sources};
pub use toolchain::{Absent, Toolchain};
