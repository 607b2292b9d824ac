//! The description of a sandbox root: four lists in no particular order. No entry is below another
//! entry's bind mount or symlink.

use std::path::PathBuf;

/// The contents of the read-only root. The backend adds [`crate::sandbox::BOX_DIR`],
/// [`crate::sandbox::WORK_DIR`], `/proc` and `/dev`.
///
/// Missing parent directories are created with mode 755. Every bind mount is read-only, nosuid and
/// nodev.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RootPlan {
    /// Bind mounts of host directories or files, parents before children.
    pub binds: Vec<Bind>,
    /// Symbolic links.
    pub symlinks: Vec<Symlink>,
    /// Generated or copied files.
    pub files: Vec<GeneratedRootFile>,
    /// Empty directories, mode 755.
    pub directories: Vec<PathBuf>,
}

/// A read-only bind mount of a host path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bind {
    /// The path on the host, with symlinks resolved.
    pub host: PathBuf,
    /// The absolute path in the sandbox.
    pub inside: PathBuf,
    /// Whether `host` is a directory (else a regular file).
    pub is_directory: bool,
}

/// A symbolic link of the root.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Symlink {
    /// The absolute path of the link.
    pub inside: PathBuf,
    /// The target, either absolute or relative to the link's directory.
    pub target: PathBuf,
}

/// A file that is written into the root instead of mounted from the host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GeneratedRootFile {
    /// The absolute path in the sandbox.
    pub inside: PathBuf,
    /// Its content.
    pub bytes: Vec<u8>,
    /// Its permission bits, such as `0o644`.
    pub mode: u32,
}
