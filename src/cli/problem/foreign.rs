//! Lists the files to upload for plain folders and the problems of other systems.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::ensure;
use judging::packages::archives::ArchiveLimits;
use judging::packages::archives::foreign::{is_echo_generator_link, is_safe_to_omit};
use judging::packages::{PackageEntry, PackageEntryKind};

/// Lists the files below the resolved directory `root`. Links may also lead into `linked`. The file
/// `echo` takes the place of a generator that is a link to that program.
pub(super) fn members(
    root: &Path,
    linked: &[PathBuf],
    echo: &Path,
) -> anyhow::Result<Vec<PackageEntry>> {
    let mut allowed = vec![root.to_owned()];
    allowed.extend(linked.iter().flat_map(|it| it.canonicalize()));
    let mut found = Vec::new();
    let mut dirs = vec![(PathBuf::new(), root.to_owned())];
    let max = ArchiveLimits::default().entries;
    while let Some((dir, real_dir)) = dirs.pop() {
        for entry in std::fs::read_dir(&real_dir)? {
            let name = entry?.file_name();
            // Polygon hides its statements. Tasks often link to files that are not built yet.
            let is_hidden = name.as_encoded_bytes().starts_with(b".")
                && ![".pdf", ".html", ".timelimit"].iter().any(|it| name == *it);
            if is_hidden || !real_dir.join(&name).try_exists()? {
                continue;
            }
            let path = dir.join(&name);
            let mut real = real_dir.join(&name).canonicalize()?;
            let target = real_dir.join(&name).read_link().unwrap_or_default();
            if is_echo_generator_link(&path.to_string_lossy(), &target.to_string_lossy()) {
                echo.clone_into(&mut real);
            }
            let is_allowed = real == echo || allowed.iter().any(|it| real.starts_with(it));
            if !is_allowed && is_safe_to_omit(&path.to_string_lossy()) {
                continue;
            }
            ensure!(
                is_allowed,
                "{} is a link out of the problem; allow its target with --linked",
                path.display()
            );
            ensure!(found.len() < max, "it has more than {max} files");
            let metadata = real.metadata()?;
            let kind = if metadata.is_file() {
                let bytes = metadata.len();
                let executable = metadata.permissions().mode() & 0o111 != 0;
                PackageEntryKind::File {
                    real,
                    bytes,
                    executable,
                }
            } else if metadata.is_dir() && !real_dir.starts_with(&real) {
                dirs.push((path.clone(), real));
                PackageEntryKind::Directory
            } else {
                continue;
            };
            found.push(PackageEntry { path, kind });
        }
    }
    Ok(found)
}
