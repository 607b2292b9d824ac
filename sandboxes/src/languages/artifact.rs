//! Stores compiled programs on disk.
//!
//! An artifact is a directory with `manifest.toml` and the program's files. The files are named by
//! number, so that a path chosen by a program is never used on the host. The compile cache stores
//! these directories unchanged.

use std::fs::{self, File, Permissions};
use std::io::{self, Read, Seek, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::definition::ArtifactRule;
use crate::sandbox::{Content, PlacedFile};

const MANIFEST: &str = "manifest.toml";

/// The size of one write. Newer kernels keep each write contiguous in the page cache, and a program
/// in fewer pieces starts faster.
const PIECE_BYTES: u64 = 2 << 20;

/// A compiled program as collected from the sandbox. [`Artifact::write`] stores it.
#[derive(Debug)]
pub struct CompiledProgram {
    /// The language's id.
    pub language: String,
    /// The toolchain's version line.
    pub version: String,
    /// The kind of artifact.
    pub rule: ArtifactRule,
    /// The file or class to start.
    pub entry: Option<String>,
    /// The compiler's output.
    pub message: String,
    /// CPU time.
    pub cpu: Duration,
    /// Wall time.
    pub wall: Duration,
    /// Peak memory.
    pub memory_bytes: u64,
    /// The files.
    pub files: Vec<ProducedFile>,
}

/// A file that the compiler produced.
#[derive(Clone, Debug)]
pub struct ProducedFile {
    /// The file's path in the box directory of later runs.
    pub path: String,
    /// Its content.
    pub content: Content,
    /// Whether it may be executed.
    pub executable: bool,
}

/// A compiled program that can be run any number of times, in any number of concurrent sandboxes.
#[derive(Clone, Debug)]
pub struct Artifact {
    manifest: Arc<Manifest>,
    directory: PathBuf,
    /// For an executable artifact: the program, opened read-only.
    executable: Option<Arc<File>>,
    /// For other artifacts: the files to place in the box directory.
    placed: Arc<Vec<PlacedFile>>,
}

/// The metadata of an artifact.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    /// The language's id.
    pub language: String,
    /// The toolchain's version line at compile time.
    pub version: String,
    /// Whether `files` is a single executable. Otherwise the files go into the box directory.
    pub executable: bool,
    /// The file or class to start, where the language has one.
    pub entry: Option<String>,
    /// The compiler's output, such as warnings.
    pub message: String,
    /// CPU time of compiling.
    pub cpu: Duration,
    /// Wall time of compiling.
    pub wall: Duration,
    /// Peak memory of compiling.
    pub memory_bytes: u64,
    /// The files, in the order of their numbers.
    pub files: Vec<ManifestFile>,
}

/// One file of an artifact.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManifestFile {
    /// The file's path in the box directory.
    pub path: String,
    /// The file's size.
    pub bytes: u64,
    /// Whether it may be executed.
    pub executable: bool,
    /// The BLAKE3 hash of the content, in hexadecimal.
    pub hash: String,
}

/// A failure to store or read an artifact. It is never the program's fault.
#[derive(Debug, thiserror::Error)]
pub enum ArtifactError {
    /// A file operation failed.
    #[error("failed to {step} {path}")]
    Io {
        /// The operation that failed.
        step: &'static str,
        /// The affected file.
        path: PathBuf,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
    /// The directory's content differs from what was written.
    #[error("damaged artifact {path}: {reason}")]
    Damaged {
        /// The damaged file.
        path: PathBuf,
        /// A description of the damage.
        reason: String,
    },
}

impl Artifact {
    /// Stores a compiled program in `directory`, atomically. If an artifact already exists there,
    /// it is kept.
    ///
    /// # Errors
    /// [`ArtifactError::Io`].
    pub fn write(directory: &Path, compiled: &CompiledProgram) -> Result<Self, ArtifactError> {
        static NUMBER: AtomicU64 = AtomicU64::new(0);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let partial = directory.with_extension(format!("partial-{}-{number}", std::process::id()));
        fs::create_dir_all(&partial).map_err(io_error("create", &partial))?;
        let written = write_files(&partial, compiled);
        let kept = written.and_then(|()| match fs::rename(&partial, directory) {
            Err(_) if directory.join(MANIFEST).exists() => Ok(()),
            renamed => renamed.map_err(io_error("rename", &partial)),
        });
        // After a successful rename the directory no longer exists. After a failure it would waste
        // disk space.
        let _ = fs::remove_dir_all(&partial);
        kept?;
        Self::open(directory)
    }

    /// Opens an artifact and checks its file sizes. Only [`Artifact::verify`] checks the contents.
    ///
    /// # Errors
    /// [`ArtifactError`].
    pub fn open(directory: &Path) -> Result<Self, ArtifactError> {
        let path = directory.join(MANIFEST);
        let text = fs::read_to_string(&path).map_err(io_error("read", &path))?;
        let manifest: Manifest = toml::from_str(&text).map_err(|error| ArtifactError::Damaged {
            path,
            reason: error.message().to_owned(),
        })?;
        let mut artifact = Self {
            executable: None,
            placed: Arc::default(),
            directory: directory.to_owned(),
            manifest: Arc::new(manifest),
        };
        let mut placed = Vec::new();
        for (number, entry) in artifact.manifest.files.iter().enumerate() {
            let file = artifact.open_file(number, entry)?;
            if artifact.manifest.executable {
                artifact.executable = Some(Arc::new(file));
                return Ok(artifact);
            }
            placed.push(artifact.place(number, entry, file)?);
        }
        artifact.placed = Arc::new(placed);
        Ok(artifact)
    }

    /// Checks the hash of every file against the manifest.
    ///
    /// # Errors
    /// [`ArtifactError::Damaged`] names the file.
    pub fn verify(&self) -> Result<(), ArtifactError> {
        for (number, entry) in self.manifest.files.iter().enumerate() {
            let path = self.directory.join(number.to_string());
            let mut hasher = blake3::Hasher::new();
            let file = File::open(&path).map_err(io_error("open", &path))?;
            hasher
                .update_reader(file)
                .map_err(io_error("read", &path))?;
            if hasher.finalize().to_hex().as_str() != entry.hash {
                return Err(ArtifactError::Damaged {
                    path,
                    reason: "its content has changed".to_owned(),
                });
            }
        }
        Ok(())
    }

    /// Returns the manifest.
    #[must_use]
    pub fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    /// Returns the directory in which the artifact is stored.
    #[must_use]
    pub fn directory(&self) -> &Path {
        &self.directory
    }

    /// Returns the total size of the files, excluding the manifest.
    #[must_use]
    pub fn total_bytes(&self) -> u64 {
        self.manifest.files.iter().map(|file| file.bytes).sum()
    }

    /// Returns a BLAKE3 hash of everything that a run depends on: the entry point, paths and
    /// contents.
    #[must_use]
    pub fn content_hash(&self) -> String {
        let mut hasher = blake3::Hasher::new();
        let mut field = |text: &str| {
            hasher.update(&(text.len() as u64).to_le_bytes());
            hasher.update(text.as_bytes());
        };
        field(&self.manifest.language);
        field(self.manifest.entry.as_deref().unwrap_or_default());
        for file in &self.manifest.files {
            field(&file.path);
            field(&file.hash);
            field(if file.executable { "x" } else { "" });
        }
        hasher.finalize().to_hex().to_string()
    }

    pub(crate) fn executable(&self) -> Option<&Arc<File>> {
        self.executable.as_ref()
    }

    pub(crate) fn placed(&self) -> &[PlacedFile] {
        &self.placed
    }

    fn open_file(&self, number: usize, entry: &ManifestFile) -> Result<File, ArtifactError> {
        let path = self.directory.join(number.to_string());
        let file = File::open(&path).map_err(io_error("open", &path))?;
        let bytes = file.metadata().map_err(io_error("stat", &path))?.len();
        if bytes != entry.bytes {
            return Err(ArtifactError::Damaged {
                path,
                reason: format!("{bytes} bytes instead of {}", entry.bytes),
            });
        }
        Ok(file)
    }

    fn place(
        &self,
        number: usize,
        entry: &ManifestFile,
        mut file: File,
    ) -> Result<PlacedFile, ArtifactError> {
        let path = self.directory.join(number.to_string());
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)
            .map_err(io_error("read", &path))?;
        Ok(PlacedFile {
            path: entry.path.clone(),
            content: Content::Bytes(bytes),
            executable: entry.executable,
        })
    }
}

fn write_files(directory: &Path, compiled: &CompiledProgram) -> Result<(), ArtifactError> {
    let mut files = Vec::new();
    for (number, produced) in compiled.files.iter().enumerate() {
        files.push(write_file(&directory.join(number.to_string()), produced)?);
    }
    let manifest = Manifest {
        language: compiled.language.clone(),
        version: compiled.version.clone(),
        executable: compiled.rule == ArtifactRule::Executable,
        entry: compiled.entry.clone(),
        message: compiled.message.clone(),
        cpu: compiled.cpu,
        wall: compiled.wall,
        memory_bytes: compiled.memory_bytes,
        files,
    };
    let path = directory.join(MANIFEST);
    let text = toml::to_string(&manifest).map_err(|error| ArtifactError::Damaged {
        path: path.clone(),
        reason: error.to_string(),
    })?;
    fs::write(&path, text).map_err(io_error("write", &path))
}

/// Writes one file. It is never opened for writing again, so that executing it cannot fail with
/// `ETXTBSY`.
fn write_file(path: &Path, produced: &ProducedFile) -> Result<ManifestFile, ArtifactError> {
    let mode = if produced.executable { 0o555 } else { 0o444 };
    let mut out = File::options()
        .write(true)
        .create_new(true)
        .mode(mode)
        .open(path)
        .map_err(io_error("create", path))?;
    // Override the umask, because programs run as other users.
    out.set_permissions(Permissions::from_mode(mode))
        .map_err(io_error("set the permissions of", path))?;
    let mut hasher = blake3::Hasher::new();
    let mut bytes = 0;
    let mut copy = |chunk: &[u8]| {
        hasher.update(chunk);
        bytes += chunk.len() as u64;
        out.write_all(chunk).map_err(io_error("write", path))
    };
    match &produced.content {
        Content::Bytes(content) => copy(content)?,
        Content::File(file) | Content::Shown(file) => {
            let mut file = file.as_ref();
            file.rewind()
                .map_err(io_error("rewind the source of", path))?;
            let size = file
                .metadata()
                .map_err(io_error("stat the source of", path))?
                .len();
            let mut buffer = vec![0; size.clamp(1, PIECE_BYTES) as usize];
            loop {
                match file
                    .read(&mut buffer)
                    .map_err(io_error("read the source of", path))?
                {
                    0 => break,
                    length => copy(&buffer[..length])?,
                }
            }
        }
    }
    Ok(ManifestFile {
        path: produced.path.clone(),
        bytes,
        executable: produced.executable,
        hash: hasher.finalize().to_hex().to_string(),
    })
}

fn io_error(step: &'static str, path: &Path) -> impl FnOnce(io::Error) -> ArtifactError {
    let path = path.to_owned();
    move |source| ArtifactError::Io { step, path, source }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn compiled(rule: ArtifactRule) -> CompiledProgram {
        let file = |path: &str, content: &[u8]| ProducedFile {
            path: path.to_owned(),
            content: Content::Bytes(content.to_vec()),
            executable: rule == ArtifactRule::Executable,
        };
        CompiledProgram {
            language: "toy".to_owned(),
            version: "toy 1.0".to_owned(),
            rule,
            entry: Some("Main".to_owned()),
            message: "a \"warning\"\nin two lines".to_owned(),
            cpu: Duration::from_millis(12),
            wall: Duration::from_millis(34),
            memory_bytes: 56,
            files: match rule {
                ArtifactRule::Executable => vec![file("program", b"\x7fELF")],
                _ => vec![file("../odd\nname", b"a"), file("p/B.class", b"")],
            },
        }
    }

    #[test]
    fn artifact_round_trips_through_its_directory() {
        let home = tempfile::tempdir().unwrap();
        let directory = home.path().join("entry");
        let written = Artifact::write(&directory, &compiled(ArtifactRule::Files)).unwrap();
        let opened = Artifact::open(&directory).unwrap();
        opened.verify().unwrap();
        assert_eq!(opened.manifest(), written.manifest());
        assert_eq!(opened.content_hash(), written.content_hash());
        assert_eq!(opened.placed().len(), 2);
        assert_eq!(opened.placed()[0].path, "../odd\nname");
        let names: Vec<_> = fs::read_dir(home.path())
            .unwrap()
            .map(|entry| entry.unwrap().file_name())
            .collect();
        assert_eq!(names, ["entry"], "nothing else is left or made");
    }

    #[test]
    fn the_first_of_two_writers_wins() {
        let home = tempfile::tempdir().unwrap();
        let directory = home.path().join("entry");
        let first = Artifact::write(&directory, &compiled(ArtifactRule::Executable)).unwrap();
        let second = Artifact::write(&directory, &compiled(ArtifactRule::Files)).unwrap();
        assert_eq!(first.manifest(), second.manifest());
        assert!(second.executable().is_some());
        assert_eq!(fs::read_dir(home.path()).unwrap().count(), 1);
    }

    #[test]
    fn damaged_artifact_is_detected_on_open() {
        let home = tempfile::tempdir().unwrap();
        let directory = home.path().join("entry");
        let artifact = Artifact::write(&directory, &compiled(ArtifactRule::Executable)).unwrap();
        fs::remove_file(directory.join("0")).unwrap();
        fs::write(directory.join("0"), "\x7fELG").unwrap();
        assert_matches!(artifact.verify(), Err(ArtifactError::Damaged { .. }));
        fs::remove_file(directory.join("0")).unwrap();
        fs::write(directory.join("0"), "short").unwrap();
        assert_matches!(
            Artifact::open(&directory),
            Err(ArtifactError::Damaged { .. })
        );
        assert_matches!(Artifact::open(home.path()), Err(ArtifactError::Io { .. }));
    }
}
