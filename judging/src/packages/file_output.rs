//! Checks a problem of the type `file-output`, whose validator gets the files that a submission
//! writes (2025-09, "Type").

use std::path::Path;

use super::error::PackageError;
use super::named_files::MAX_IO_FILES_BYTES;
use super::package::ProblemPackage;
use super::tree::PackageTree;

/// Refuses what cannot be combined with the type, and an output limit that no sandbox can hold.
pub(super) fn check(tree: &PackageTree, package: &ProblemPackage) -> Result<(), PackageError> {
    if !package.file_output {
        return Ok(());
    }
    let broken = |rule| {
        let path = tree.display_path(Path::new("problem.yaml"));
        Err(PackageError::Rule { path, rule })
    };
    let conflicts = [
        (package.communication.is_some(), "communication"),
        (package.kind.interactive, "the type interactive"),
        (package.kind.submit_answer, "the type submit-answer"),
        (package.function.is_some(), "a function"),
        (package.output_file.is_some(), "output_file"),
    ];
    if let Some((_, other)) = conflicts.iter().find(|(applies, _)| *applies) {
        return broken(format!(
            "the type file-output cannot be combined with {other}"
        ));
    }
    if package.limits.output_bytes > MAX_IO_FILES_BYTES {
        let max = MAX_IO_FILES_BYTES >> 20;
        return broken(format!(
            "limits.output must be at most {max} for the type file-output"
        ));
    }
    Ok(())
}
