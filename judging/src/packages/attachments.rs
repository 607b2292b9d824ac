//! Keeps secret files from becoming attachments when a package is copied.

use std::collections::HashSet;
use std::path::Path;

use super::error::PackageError;
use super::files::{PackageEntryKind, list_package_entries};
use super::tree::AllowedDeviations;

/// The directories whose files are no secrets. A submission can print the included code.
const PUBLIC: [&str; 3] = ["attachments", "data/sample", "include"];

/// Checks that no attachment links to a file that may be secret, such as a validator. A copy of the
/// package would hold it as an ordinary attachment, which contestants can download. Blocks.
///
/// # Errors
/// [`PackageError`] naming the attachment. Other faults are left for loading to report.
pub fn check_attachments(root: &Path, leniency: &AllowedDeviations) -> Result<(), PackageError> {
    let (true, Ok(root)) = (root.join("attachments").exists(), root.canonicalize()) else {
        return Ok(());
    };
    let members = list_package_entries(&root, leniency).unwrap_or_default();
    let files_in = |directory: &'static str| {
        members.iter().filter_map(move |member| match &member.kind {
            PackageEntryKind::File { real, .. } if member.path.starts_with(directory) => {
                Some((&member.path, real))
            }
            _ => None,
        })
    };
    let is_public = |path: &Path| PUBLIC.iter().any(|it| path.starts_with(it));
    let samples: HashSet<_> = files_in("data/sample").map(|it| it.1).collect();
    let secrets: HashSet<_> = files_in("")
        .filter(|it| !is_public(it.0))
        .map(|it| it.1)
        .collect();
    let leak = files_in("attachments").find(|(_, real)| {
        let is_secret = match real.strip_prefix(&root) {
            Ok(path) => !is_public(path),
            // A file that packages share is secret if a secret part links to it too.
            Err(_) => secrets.contains(real),
        };
        is_secret && !samples.contains(real)
    });
    leak.map_or(Ok(()), |(path, _)| {
        Err(PackageError::Rule {
            path: path.clone(),
            rule: "is a link to a secret file; remove it, or copy the file to publish it".into(),
        })
    })
}
