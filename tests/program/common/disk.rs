//! A small file system that a test can fill.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A small, separate file system.
pub(crate) struct Disk(tempfile::TempDir);

impl Disk {
    pub(crate) fn new(mib: u32) -> Self {
        let at = tempfile::tempdir().unwrap();
        let size = format!("-osize={mib}m,mode=755");
        let mut mount = Command::new("mount");
        let mounted = mount.args(["-ttmpfs", &size, "tmpfs"]).arg(at.path());
        assert!(mounted.status().unwrap().success(), "only root may mount");
        Self(at)
    }

    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }

    pub(crate) fn filler(&self) -> PathBuf {
        self.0.path().join("filler")
    }

    /// Fills the disk until `left` bytes are free.
    pub(crate) fn fill(&self, left: u64) {
        let disk = rustix::fs::statvfs(self.0.path()).unwrap();
        let free = disk.f_bavail * disk.f_frsize;
        let mut bytes = fs::read(self.filler()).unwrap_or_default();
        bytes.resize(
            bytes.len() + usize::try_from(free.saturating_sub(left)).unwrap(),
            0,
        );
        // Another process may have taken the last page by now.
        fs::write(self.filler(), bytes).ok();
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        Command::new("umount")
            .arg("-l")
            .arg(self.0.path())
            .status()
            .ok();
    }
}
