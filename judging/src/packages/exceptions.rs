//! Reads `gavel.yaml` in the root of a package, in which its author overrules the gate.

use std::collections::BTreeSet;
use std::path::Path;

use bincode::{Decode, Encode};

use super::error::PackageError;
use super::fields::Fields;
use super::report::WaivedImportFindings;
use super::revision::Revision;
use super::tree::PackageTree;

/// The name of the file.
pub const EXCEPTIONS_FILE: &str = "gavel.yaml";
/// Its key for the test data that is not normalised.
pub const KEEP_BYTES_KEY: &str = "keep_bytes";

/// What the author of a package knows better than the gate.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct Exceptions {
    /// The findings that the package accepts.
    pub waiver: WaivedImportFindings,
    /// The files of test data that keep their bytes, and directories of them.
    keep_bytes: BTreeSet<String>,
    /// The revision of the format that the package states.
    pub(super) revision: Option<Revision>,
    /// Why the file cannot be used. A stored version with such a file must still load.
    pub(super) error: Option<String>,
}

impl Exceptions {
    pub(super) fn read(tree: &PackageTree) -> Self {
        parse(tree).unwrap_or_else(|error| Self {
            error: Some(error.to_string()),
            ..Self::default()
        })
    }

    pub(super) fn keeps_bytes(&self, path: &str) -> bool {
        let mut places = Path::new(path).ancestors().filter_map(Path::to_str);
        places.any(|it| self.keep_bytes.contains(it))
    }
}

fn parse(tree: &PackageTree) -> Result<Exceptions, PackageError> {
    let Some(file) = tree.find_file(&tree.root_dir(), EXCEPTIONS_FILE)? else {
        return Ok(Exceptions::default());
    };
    let (fields, _) = Fields::read(tree, &file)?;
    let paths = |key| -> Result<Vec<String>, PackageError> {
        let written = fields.arguments(key)?.unwrap_or_default();
        let bare = |it: &String| it.trim_start_matches("./").trim_end_matches('/').to_owned();
        Ok(written
            .iter()
            .map(bare)
            .filter(|it| !it.is_empty())
            .collect())
    };
    let exceptions = Exceptions {
        waiver: WaivedImportFindings {
            all: fields.flag("ignore_leftovers")?.unwrap_or(false),
            paths: paths("waive")?,
        },
        keep_bytes: paths(KEEP_BYTES_KEY)?.into_iter().collect(),
        revision: Revision::read(&fields)?,
        error: None,
    };
    fields.refuse_unknown()?;
    Ok(exceptions)
}
