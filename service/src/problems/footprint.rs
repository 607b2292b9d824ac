//! Measures the disk space of a problem's versions. A file that they share counts once.

use std::collections::HashSet;
use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use actors::problems::walk_tree;

/// Sizes are rounded up to this, so that they do not depend on the file system.
const BLOCK_BYTES: u64 = 4096;
/// The cost of another name for a file.
const LINK_BYTES: u64 = 64;

/// The disk space of some directory trees that never change.
#[derive(Default)]
pub(super) struct Footprint {
    /// The modification time tells a tree from an earlier one with the same path.
    trees: HashSet<(PathBuf, i64, i64)>,
    inodes: HashSet<u64>,
    bytes: u64,
}

impl Footprint {
    /// Returns the space of these trees. Only new ones are read, unless one is gone. Blocks.
    pub(super) fn measure(&mut self, dirs: Vec<PathBuf>) -> u64 {
        let identify = |dir: PathBuf| {
            let found = dir.metadata().ok()?;
            Some((dir, found.mtime(), found.mtime_nsec()))
        };
        let trees: HashSet<_> = dirs.into_iter().filter_map(identify).collect();
        if !self.trees.is_subset(&trees) {
            *self = Self::default();
        }
        for (dir, ..) in trees.difference(&self.trees) {
            self.bytes += cost(dir, |inode| self.inodes.insert(inode));
        }
        self.trees = trees;
        self.bytes
    }

    /// Returns the space that another tree adds to the measured ones. Blocks.
    pub(super) fn growth(&self, dir: &Path) -> u64 {
        let mut own = HashSet::new();
        cost(dir, |inode| {
            !self.inodes.contains(&inode) && own.insert(inode)
        })
    }
}

/// Returns the space of a tree whose inodes are counted if `is_new` is true of them. Blocks.
pub(super) fn cost(path: &Path, mut is_new: impl FnMut(u64) -> bool) -> u64 {
    let mut bytes = 0;
    walk_tree(path, &mut |_: &Path, found: &Metadata| {
        bytes += if found.is_dir() {
            BLOCK_BYTES
        } else if is_new(found.ino()) {
            found.len().max(1).next_multiple_of(BLOCK_BYTES)
        } else {
            LINK_BYTES
        };
    });
    bytes
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_shared_file_counts_once_until_its_last_version_is_gone() {
        let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let [old, new] = [0, 1].map(|it| dirs[it].path().to_owned());
        fs::write(old.join("1.in"), [0; 5000]).unwrap();
        fs::hard_link(old.join("1.in"), new.join("2.in")).unwrap();
        let alone = 3 * BLOCK_BYTES;
        let more = BLOCK_BYTES + LINK_BYTES;
        let mut footprint = Footprint::default();
        assert_eq!(footprint.measure(vec![old.clone()]), alone);
        assert_eq!(footprint.growth(&new), more);
        assert_eq!(footprint.measure(vec![old, new.clone()]), alone + more);
        assert_eq!(footprint.measure(vec![new]), alone);
        assert_eq!(footprint.measure(Vec::new()), 0);
    }
}
