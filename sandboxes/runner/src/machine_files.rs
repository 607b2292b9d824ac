//! The files in `/proc` that describe a run's sandbox as if it were a machine of its own.
//!
//! Files cannot be added to the `/proc` for judging, which has only processes. A complete one
//! therefore takes its place.
//!
//! **Invariant:** before a program starts, every entry that is not a process is covered by a
//! read-only mount. The machine's counters would reveal what other sandboxes do.

use std::fs::{self, File};
use std::io::Result;
use std::os::unix::fs::{FileExt, PermissionsExt};

use runner::workspace::PROC_FILES;

use crate::descriptors::aside;
use crate::init::{Init, TERMINALS};

/// The substitutes for the [`PROC_FILES`], open for writing, with their contents.
pub(crate) struct MachineFiles(Vec<(File, String)>);

impl MachineFiles {
    /// Replaces the sandbox's `/proc`, and mounts its pseudo-terminals.
    pub(crate) fn mount(init: &Init) -> Result<Self> {
        init.reveal_proc()?;
        let cover = |name: &str| format!("{}/{name}", TERMINALS.to_string_lossy());
        fs::create_dir(cover("empty"))?;
        File::create(cover("closed"))?.set_permissions(PermissionsExt::from_mode(0o0))?;
        let mut files = Vec::new();
        for name in PROC_FILES {
            let file = aside(File::create(cover(name))?.into())?;
            files.push((File::from(file), String::new()));
        }
        let mut mounts = Vec::new();
        for entry in fs::read_dir("/proc")? {
            let entry = entry?;
            let name = entry.file_name();
            let kind = entry.file_type()?;
            let name = name.to_string_lossy();
            let source = match &*name {
                name if kind.is_symlink() || name.parse::<u32>().is_ok() => continue,
                name if PROC_FILES.contains(&name) => name,
                _ if kind.is_dir() => "empty",
                _ => "closed",
            };
            mounts.push([cover(source), format!("/proc/{name}")]);
        }
        init.cover_proc(&mounts)?;
        Ok(Self(files))
    }

    /// Sets the contents for the next run.
    pub(crate) fn write(&mut self, texts: &[String]) -> Result<()> {
        for ((file, current), text) in self.0.iter_mut().zip(texts) {
            if current != text {
                file.write_all_at(text.as_bytes(), 0)?;
                file.set_len(text.len() as u64)?;
                current.clone_from(text);
            }
        }
        Ok(())
    }
}
