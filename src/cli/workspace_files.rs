//! Transfers files between this machine and a workspace.

use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use base64::prelude::{BASE64_STANDARD, Engine};
use judging::run_spec::MAX_TOTAL_FILE_BYTES;

use super::workspace::ALL;
use crate::client::api::{Api, NewFile};
use gavel_service::workspaces::making::MAX_FILES;

/// Directories that a workspace can fill again.
const INSTALLED: [&str; 3] = ["node_modules", "venv", "__pycache__"];

/// Saves the files of a workspace as an archive. An existing file is not replaced.
pub(super) fn download(api: &Api, id: &str, output: Option<PathBuf>) -> anyhow::Result<()> {
    let output = output.unwrap_or_else(|| format!("{id:.8}.tar.gz").into());
    let failed = || format!("failed to write {}", output.display());
    let dir = output.parent().filter(|it| !it.as_os_str().is_empty());
    let mut file =
        tempfile::NamedTempFile::new_in(dir.unwrap_or(Path::new("."))).with_context(failed)?;
    api.download(&format!("{ALL}/{id}/files"), &mut file)?;
    file.persist_noclobber(&output)
        .map_err(|it| it.error)
        .with_context(failed)?;
    anstream::println!("{}", output.display());
    Ok(())
}

/// Reads a folder. Installed dependencies are left out if it is too large with them.
pub(super) fn read_folder(folder: &Path) -> anyhow::Result<Vec<NewFile>> {
    let read = |excluded: &[&str]| {
        let mut upload = Upload::default();
        upload.add_folder(folder, "", excluded)?;
        anyhow::Ok(upload.finish())
    };
    read(&[]).or_else(|_| read(&INSTALLED))
}

/// Reads files and folders, which keep their paths relative to the current directory.
pub(super) fn read_paths(paths: &[String]) -> anyhow::Result<Vec<NewFile>> {
    let mut upload = Upload::default();
    for name in paths {
        let path = Path::new(name);
        ensure!(
            path.is_relative() && path.iter().all(|it| it != ".."),
            "{name} must be a relative path inside the current directory"
        );
        let added = if path.is_dir() {
            let below = format!("{}/", name.trim_end_matches('/'));
            upload.add_folder(path, &below, &INSTALLED)
        } else {
            upload.add_file(path, name.clone())
        };
        added.with_context(|| format!("failed to read {name}"))?;
    }
    Ok(upload.finish())
}

#[derive(Default)]
struct Upload {
    files: Vec<NewFile>,
    skipped: Vec<String>,
    bytes: u64,
}

impl Upload {
    /// Hidden files are skipped because they can contain version history and keys.
    fn add_folder(&mut self, folder: &Path, below: &str, excluded: &[&str]) -> anyhow::Result<()> {
        for entry in folder.read_dir()? {
            let entry = entry?;
            let own = entry.file_name().display().to_string();
            let kind = entry.file_type()?;
            let name = format!("{below}{own}");
            let is_wanted = !own.starts_with('.') && !excluded.contains(&own.as_str());
            if is_wanted && kind.is_dir() {
                self.add_folder(&entry.path(), &format!("{name}/"), excluded)?;
            } else if is_wanted && kind.is_file() {
                self.add_file(&entry.path(), name)?;
            } else {
                self.skipped.push(name);
            }
        }
        Ok(())
    }

    fn add_file(&mut self, path: &Path, name: String) -> anyhow::Result<()> {
        let about = path.metadata()?;
        self.bytes += about.len();
        ensure!(about.is_file(), "it is not a regular file");
        ensure!(
            self.bytes <= MAX_TOTAL_FILE_BYTES,
            "it has more than 10 MiB"
        );
        ensure!(
            self.files.len() < MAX_FILES,
            "it has more than {MAX_FILES} files"
        );
        self.files.push(NewFile {
            name,
            content_base64: BASE64_STANDARD.encode(std::fs::read(path)?),
        });
        Ok(())
    }

    fn finish(self) -> Vec<NewFile> {
        for name in self.skipped {
            anstream::eprintln!("skipped: {name}");
        }
        self.files
    }
}
