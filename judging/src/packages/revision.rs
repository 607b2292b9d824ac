//! The revisions of the package format, whose text has changed under the same version names.
//!
//! **Invariant**: a stored version that states no revision is read by the first one. So the gate
//! writes the revision into every new version that the first one would read differently. Other
//! packages keep their files and their hash.

use std::io::{self, Write};
use std::path::Path;
use std::{fmt, fs};

use bincode::{Decode, Encode};
use serde_json::Map;

use super::error::PackageError;
use super::exceptions::EXCEPTIONS_FILE;
use super::fields::Fields;
use super::load::load_knowing;
use super::package::ProblemPackage;
use super::tree::AllowedDeviations;
use crate::reserve::DiskSpaceCheckedFile;
use crate::{text, yaml};

/// The key of [`EXCEPTIONS_FILE`] that states the revision.
pub const REVISION_KEY: &str = "format_revision";

/// A state of the format's text, and of the rules by which Gavel reads a package.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub enum Revision {
    /// The text of December 2025.
    Dec2025,
    /// The text of 3 November 2026 (commit `c26404d`).
    #[default]
    Nov2026,
}

impl Revision {
    /// The revision of the stored versions that state none.
    pub const FIRST: Self = Self::Dec2025;
    /// The revision of new packages that state none.
    pub const LATEST: Self = Self::Nov2026;

    /// Reads the revision that a package states in its [`EXCEPTIONS_FILE`].
    pub(super) fn read(fields: &Fields<'_>) -> Result<Option<Self>, PackageError> {
        match fields.choice(REVISION_KEY)?.as_deref() {
            None => Ok(None),
            Some("2025-12") => Ok(Some(Self::Dec2025)),
            Some("2026-11") => Ok(Some(Self::Nov2026)),
            Some(_) => Err(fields.wrong(REVISION_KEY, "2025-12 or 2026-11")),
        }
    }

    /// States this revision in the package in `root`. Blocks.
    pub(super) fn write(self, root: &Path) -> io::Result<()> {
        let path = root.join(EXCEPTIONS_FILE);
        let mut keys = Map::new();
        if path.exists() {
            keys = yaml::parse_untrusted(&text::read(&path)?).map_err(io::Error::other)?;
            // The file may be a link to that of another version.
            fs::remove_file(&path)?;
        }
        keys.insert(REVISION_KEY.into(), self.to_string().into());
        let content = serde_saphyr::to_string(&keys).map_err(io::Error::other)?;
        DiskSpaceCheckedFile::create(&path)?.write_all(content.as_bytes())
    }
}

impl fmt::Display for Revision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Dec2025 => "2025-12",
            Self::Nov2026 => "2026-11",
        })
    }
}

impl ProblemPackage {
    /// Returns whether its files would be read differently once they are stored. The gate then
    /// writes the revision into them.
    #[must_use]
    pub fn lacks_revision(&self) -> bool {
        self.assumed_revision()
            .is_some_and(|assumed| assumed != Revision::FIRST)
    }

    /// Returns the package as `revision` reads it, unless it states its own. Blocks, but reads no
    /// test data.
    ///
    /// # Errors
    /// [`PackageError`] if that revision cannot read it.
    pub fn read_by(mut self, revision: Revision) -> Result<Self, PackageError> {
        if self.assumed_revision().is_none_or(|it| it == revision) {
            self.leniency.revision = revision;
            return Ok(self);
        }
        let leniency = AllowedDeviations {
            revision,
            ..self.leniency
        };
        load_knowing(&self.root, &leniency, &self.known_files)
    }

    /// Returns the revision that has read it, if that matters and it states none.
    pub(super) fn assumed_revision(&self) -> Option<Revision> {
        let is_assumed = self.depends_on_revision && self.exceptions.revision.is_none();
        is_assumed.then_some(self.leniency.revision)
    }
}
