//! A small file system that a test can fill or freeze.

use std::fs;
use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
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

    /// Creates one on a loop device, which can be frozen.
    pub(crate) fn with_ext4(mib: u64) -> Self {
        let at = tempfile::tempdir().unwrap();
        let image = tempfile::NamedTempFile::new().unwrap();
        image.as_file().set_len(mib << 20).unwrap();
        run(Command::new("mkfs.ext4").arg("-q").arg(image.path()));
        run(Command::new("mount")
            .arg("-oloop")
            .args([image.path(), at.path()]));
        Self(at)
    }

    /// Blocks all writes while `work` runs.
    pub(crate) fn frozen(&self, work: impl FnOnce()) {
        run(Command::new("fsfreeze").arg("-f").arg(self.path()));
        let ended = catch_unwind(AssertUnwindSafe(work));
        run(Command::new("fsfreeze").arg("-u").arg(self.path()));
        ended.unwrap_or_else(|panic| resume_unwind(panic));
    }

    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }

    pub(crate) fn filler(&self) -> PathBuf {
        self.0.path().join("filler")
    }

    pub(crate) fn free_bytes(&self) -> u64 {
        let disk = rustix::fs::statvfs(self.0.path()).unwrap();
        disk.f_bavail * disk.f_frsize
    }

    /// Fills the disk until `left` bytes are free.
    pub(crate) fn fill(&self, left: u64) {
        let bytes = vec![0; usize::try_from(self.free_bytes().saturating_sub(left)).unwrap()];
        let file = fs::File::options()
            .create(true)
            .append(true)
            .open(self.filler());
        // Another process may have taken the last page by now.
        file.unwrap().write_all(&bytes).ok();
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

fn run(command: &mut Command) {
    assert!(command.status().unwrap().success(), "{command:?}");
}
