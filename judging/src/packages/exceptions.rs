//! Reads `gavel.yaml` in the root of a package, in which its author overrules the gate.

use std::collections::BTreeSet;
use std::path::Path;

use bincode::{Decode, Encode};

use super::error::PackageError;
use super::fields::Fields;
use super::package::ProblemPackage;
use super::report::{ImportOrigin, WaivedImportFindings};
use super::revision::Revision;
use super::tree::{PackageTree, is_name};
use crate::one_line;

/// The name of the file.
pub const EXCEPTIONS_FILE: &str = "gavel.yaml";
/// Its key for the test data that is not normalised.
pub const KEEP_BYTES_KEY: &str = "keep_bytes";
/// Its key for the paths whose findings are accepted.
const WAIVE_KEY: &str = "waive";

/// What the author of a package knows better than the gate.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct Exceptions {
    /// The findings that the package accepts.
    pub waiver: WaivedImportFindings,
    /// The files of test data that keep their bytes, and directories of them.
    pub(super) keep_bytes: BTreeSet<String>,
    /// The revision of the format that the package states.
    pub(super) revision: Option<Revision>,
    /// Why the file cannot be used. A stored version with such a file must still load.
    pub(super) error: Option<String>,
}

/// A path in the file of exceptions.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ListedPath<'a> {
    key: &'static str,
    path: &'a str,
}

impl ListedPath<'_> {
    /// Tells the author that it matches nothing.
    pub(super) fn describe_mismatch(&self) -> String {
        let key = self.key;
        let path = one_line::cleaned(&format!("{:.200}", self.path));
        let what = match key {
            KEEP_BYTES_KEY => "no test data",
            _ => "no file and no finding",
        };
        format!(
            "the entry \"{path}\" of {key} matches {what}; remove it, or give the whole path of a \
             file or directory without wildcards, such as data/secret/1.in or data"
        )
    }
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

    pub(super) fn listed(&self) -> impl Iterator<Item = ListedPath<'_>> {
        let kept = self.keep_bytes.iter().map(|path| (KEEP_BYTES_KEY, path));
        let waived = self.waiver.paths.iter().map(|path| (WAIVE_KEY, path));
        kept.chain(waived)
            .map(|(key, path)| ListedPath { key, path })
    }

    /// Returns the keys that have one of the `removed` paths, each with its other paths.
    pub(super) fn without(&self, removed: &[ListedPath<'_>]) -> Vec<(&'static str, Vec<String>)> {
        let others = |key| {
            let listed = self.listed().filter(|listed| listed.key == key);
            let others = listed.filter(|listed| !removed.contains(listed));
            (key, others.map(|listed| listed.path.to_owned()).collect())
        };
        let keys = BTreeSet::from_iter(removed.iter().map(|listed| listed.key));
        keys.into_iter().map(others).collect()
    }
}

impl ProblemPackage {
    /// Returns the exceptions that have no effect. `origin` has the package's findings. Blocks.
    pub(super) fn unmatched_exceptions(&self, origin: &ImportOrigin) -> Vec<ListedPath<'_>> {
        let is_matched = |listed: &ListedPath<'_>| match listed.key {
            KEEP_BYTES_KEY => Path::new(listed.path).starts_with("data") && self.has(listed.path),
            _ => self.has_use_for_waiver(listed.path, origin),
        };
        let listed = self.exceptions.listed();
        listed.filter(|listed| !is_matched(listed)).collect()
    }

    fn has(&self, path: &str) -> bool {
        let is_plain = path.split('/').all(|part| !matches!(part, "" | "." | ".."));
        is_plain && self.root.join(path).symlink_metadata().is_ok()
    }

    fn has_use_for_waiver(&self, path: &str, origin: &ImportOrigin) -> bool {
        let id = self.id.as_str();
        let name = self.id.split_tenant_and_name().map_or(id, |(_, name)| name);
        let inner = path.strip_prefix(&format!("{name}/"));
        // A copy or a download of the package lacks the files whose names the format forbids.
        let may_be_left_out = |part: &str| {
            !is_name(part) && !matches!(part, "" | "." | "..") && !part.contains(['*', '?', '\\'])
        };
        if self.has(path)
            || inner.is_some_and(|inner| self.has(inner))
            || path.split('/').any(may_be_left_out)
        {
            return true;
        }
        let waiver = WaivedImportFindings {
            all: false,
            paths: vec![path.to_owned()],
        };
        let absent = origin.absent.iter().map(|absent| &absent.path);
        let mut findings = absent.chain(origin.unused.iter().map(|unused| &unused.path));
        findings.any(|finding| waiver.covers(id, finding))
    }
}

fn parse(tree: &PackageTree) -> Result<Exceptions, PackageError> {
    let Some(file) = tree.find_file(&tree.root_dir(), EXCEPTIONS_FILE)? else {
        return Ok(Exceptions::default());
    };
    let (fields, _) = Fields::read(tree, &file)?;
    let paths = |key| -> Result<Vec<String>, PackageError> {
        let written = fields.arguments(key)?.unwrap_or_default();
        Ok(written.iter().map(|path| bare(path).to_owned()).collect())
    };
    let exceptions = Exceptions {
        waiver: WaivedImportFindings {
            all: fields.flag("ignore_leftovers")?.unwrap_or(false),
            paths: paths(WAIVE_KEY)?,
        },
        keep_bytes: paths(KEEP_BYTES_KEY)?.into_iter().collect(),
        revision: Revision::read(&fields)?,
        error: None,
    };
    fields.refuse_unknown()?;
    Ok(exceptions)
}

/// Removes a leading `./` and a trailing `/`.
fn bare(path: &str) -> &str {
    match path.trim_start_matches("./").trim_end_matches('/') {
        // An empty path would be a prefix of every other.
        "" => ".",
        bare => bare,
    }
}
