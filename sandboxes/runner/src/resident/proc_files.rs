//! The `/proc` of a native workspace.
//!
//! **Invariant:** every entry that is not a process is covered by a read-only mount. The machine's
//! counters would reveal what judged programs do, so `ps` and `free` read substitutes.

use std::fs::{self, File};
use std::io::Result;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::Path;

use runner::workspace::PROC_FILES;

use crate::root::TREE;
use crate::sys;

/// Files that tools read, and that do not change while the machine runs.
const COPIED: [&str; 3] = ["version", "sys/kernel/osrelease", "sys/kernel/pid_max"];

/// The substitutes for the [`PROC_FILES`], open for writing. A container has none.
#[derive(Default)]
pub(super) struct ProcFiles(Vec<File>);

impl ProcFiles {
    /// Mounts `/proc` in the tree. No program may be running yet.
    pub(super) fn mount() -> Result<Self> {
        let proc = format!("{TREE}/proc");
        let covers = format!("{TREE}/box");
        let flags = libc::MS_NODEV | libc::MS_NOEXEC | libc::MS_NOSUID;
        sys::mount("proc", &proc, "proc", flags | libc::MS_RDONLY, "hidepid=2")?;
        sys::mount("tmpfs", &covers, "tmpfs", flags, "size=4m,mode=755")?;
        let cover = |name: &str| format!("{covers}/{name}");
        fs::create_dir_all(cover("sys/kernel"))?;
        fs::create_dir(cover("empty"))?;
        File::create(cover("unreadable"))?.set_permissions(PermissionsExt::from_mode(0o0))?;
        for name in COPIED {
            fs::write(cover(name), fs::read(format!("{proc}/{name}"))?)?;
        }
        let files = PROC_FILES
            .iter()
            .map(|name| File::create(cover(name)))
            .collect::<Result<_>>()?;
        for entry in fs::read_dir(&proc)? {
            let entry = entry?;
            let name = entry.file_name();
            let kind = entry.file_type()?;
            let name = name.to_string_lossy();
            if kind.is_symlink() || name.parse::<u32>().is_ok() {
                continue;
            }
            let source = match cover(&name) {
                own if Path::new(&own).exists() => own,
                _ if kind.is_dir() => cover("empty"),
                _ => cover("unreadable"),
            };
            sys::mount(&source, &format!("{proc}/{name}"), "", libc::MS_BIND, "")?;
        }
        sys::protect(&sys::c(&proc)?, 0, libc::AT_RECURSIVE)?;
        sys::detach(&sys::c(&covers)?)?;
        Ok(Self(files))
    }

    /// Overwrites the files in place, because `top` keeps them open.
    pub(super) fn write(&self, texts: &[String]) -> Result<()> {
        self.0.iter().zip(texts).try_for_each(|(file, text)| {
            file.write_all_at(text.as_bytes(), 0)?;
            file.set_len(text.len() as u64)
        })
    }
}
