//! Makes what a definition wants to have prepared, in a sandbox, and keeps it in a directory that sandboxes show read-only.
//!
//! **Invariants:** only the definition's own commands take part in making it, never a submission, and only the server writes the
//! directory. A thing is there whole or not at all, under a name made of everything that it depends on. Whatever goes wrong, the language
//! works without it.

use std::fs::{self, File, Permissions};
use std::io::{self, Seek};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use super::definition::Preparation;
use super::remembered;
use super::toolchain::{OUT_DIR, Toolchain};
use crate::outcome::{Exit, Outcome};
use crate::root::Bind;
use crate::sandbox::{
    CollectLimits, CollectedFile, Content, PlacedFile, Sandbox, Slot, Wall, WallError,
};

/// Where programs see what is prepared.
pub(super) const INSIDE: &str = "/opt/prepared";
/// More files than anything prepared has.
const MOST_FILES: u32 = 256;

/// The directory of everything that is prepared for the toolchains of one pool.
#[derive(Clone, Debug)]
pub struct Prepared {
    directory: PathBuf,
}

/// Why something could not be prepared: the language does without it.
#[derive(Debug, thiserror::Error)]
pub enum NotPrepared {
    /// The sandbox failed.
    #[error("the sandbox failed")]
    Sandbox(#[from] WallError),
    /// A command failed.
    #[error("{command} failed ({end}): {said}")]
    Command {
        /// Which.
        command: String,
        /// How it ended.
        end: String,
        /// The beginning of what it said.
        said: String,
    },
    /// The commands were content and left nothing.
    #[error("the commands left nothing")]
    Nothing,
    /// It could not be kept.
    #[error("failed to keep it in {path}")]
    Keep {
        /// Where.
        path: PathBuf,
        /// What the system said.
        #[source]
        source: io::Error,
    },
}

impl Prepared {
    /// Makes the directory if it is not there.
    ///
    /// # Errors
    /// When it cannot be made.
    pub fn new(directory: impl Into<PathBuf>) -> io::Result<Self> {
        let directory = directory.into();
        fs::create_dir_all(&directory)?;
        // Programs are other users, and may not search directories that only the server may.
        fs::set_permissions(&directory, Permissions::from_mode(0o755))?;
        Ok(Self { directory })
    }

    /// How a root shows it.
    #[must_use]
    pub fn bind(&self) -> Bind {
        Bind {
            host: self.directory.clone(),
            inside: PathBuf::from(INSIDE),
            is_directory: true,
        }
    }

    /// The toolchain with everything that is prepared for it by now.
    #[must_use]
    pub fn equip(&self, toolchain: &Toolchain) -> Toolchain {
        let all = toolchain.language().prepare.iter();
        let found = |thing: &Preparation| {
            let home = self.found(toolchain, thing)?;
            let directory = format!("{INSIDE}/{}", home.file_name()?.to_str()?);
            Some((thing.name.clone(), directory))
        };
        toolchain.with_prepared(all.filter_map(found).collect())
    }

    /// Whether something is still to be made for the toolchain.
    #[must_use]
    pub fn lacks(&self, toolchain: &Toolchain) -> bool {
        let mut all = toolchain.language().prepare.iter();
        all.any(|thing| self.found(toolchain, thing).is_none())
    }

    /// Makes what is not there. Dropping the future leaves nothing half made.
    ///
    /// # Errors
    /// The first reason why something cannot be made; the rest is made.
    pub async fn make(
        &self,
        toolchain: &Toolchain,
        wall: &dyn Wall,
        slot: Slot,
    ) -> Result<(), NotPrepared> {
        let mut result = Ok(());
        for thing in &toolchain.language().prepare {
            let home = self.home(toolchain, thing);
            if home.is_dir() {
                continue;
            }
            let made = make(toolchain, thing, wall, slot, &home).await;
            if made.is_ok() {
                self.remove_older(toolchain, thing, &home);
            }
            result = result.and(made);
        }
        result
    }

    fn found(&self, toolchain: &Toolchain, thing: &Preparation) -> Option<PathBuf> {
        let home = self.home(toolchain, thing);
        home.is_dir().then_some(home)
    }

    fn home(&self, toolchain: &Toolchain, thing: &Preparation) -> PathBuf {
        let key = remembered::hash([toolchain.fingerprint(), toolchain.variant()]);
        let prefix = prefix(toolchain, thing);
        self.directory.join(format!("{prefix}{}", &key[..16]))
    }

    /// Removes what was made for the same purpose before the toolchain changed, and what an interrupted server left.
    fn remove_older(&self, toolchain: &Toolchain, thing: &Preparation, newest: &Path) {
        let prefix = prefix(toolchain, thing);
        let Ok(entries) = fs::read_dir(&self.directory) else {
            return;
        };
        for path in entries.flatten().map(|entry| entry.path()) {
            let named = path.file_name().and_then(|name| name.to_str());
            if path != newest && named.is_some_and(|named| named.starts_with(&prefix)) {
                // What stays is in nobody's way and is tried again next time.
                let _ = fs::remove_dir_all(&path);
            }
        }
    }
}

/// A dot is in no id, so no name is the beginning of another one.
fn prefix(toolchain: &Toolchain, thing: &Preparation) -> String {
    format!("{}.{}.", toolchain.language().id, thing.name)
}

async fn make(
    toolchain: &Toolchain,
    thing: &Preparation,
    wall: &dyn Wall,
    slot: Slot,
    home: &Path,
) -> Result<(), NotPrepared> {
    let mut sandbox = wall.prepare(slot).await?;
    let files = carry_out(&mut *sandbox, toolchain, thing).await?;
    sandbox.destroy().await?;
    if files.is_empty() {
        return Err(NotPrepared::Nothing);
    }
    let home = home.to_owned();
    let kept = tokio::task::spawn_blocking(move || {
        keep(files, &home).map_err(|source| NotPrepared::Keep { path: home, source })
    });
    kept.await.unwrap_or(Err(NotPrepared::Nothing))
}

async fn carry_out(
    sandbox: &mut dyn Sandbox,
    toolchain: &Toolchain,
    thing: &Preparation,
) -> Result<Vec<CollectedFile>, NotPrepared> {
    let files = thing.files.iter().map(|(name, text)| PlacedFile {
        path: name.clone(),
        content: Content::Bytes(text.clone().into_bytes()),
        executable: false,
    });
    sandbox.place(files.collect()).await?;
    sandbox.reset_work(&["out"]).await?;
    for run in toolchain.preparing(thing) {
        let command = run.args.join(" ");
        sandbox.start(run).await?;
        let outcome = sandbox.finish().await?;
        if outcome.stop.is_some() || outcome.exit != Exit::Code(0) {
            return Err(failed(&command, &outcome));
        }
    }
    let limits = CollectLimits {
        files: MOST_FILES,
        total_bytes: thing.most_mib << 20,
    };
    Ok(sandbox.collect(OUT_DIR, limits).await?)
}

fn failed(command: &str, outcome: &Outcome) -> NotPrepared {
    let shorten = |text: &str| text.chars().take(300).collect();
    NotPrepared::Command {
        command: shorten(command),
        end: format!("{:?} {:?}", outcome.stop, outcome.exit),
        said: shorten(&String::from_utf8_lossy(&outcome.stderr)),
    }
}

/// Writes the files beside their place and renames them there once they are on the disk.
fn keep(files: Vec<CollectedFile>, home: &Path) -> io::Result<()> {
    let partial = home.with_extension(format!("partial-{}", std::process::id()));
    let _ = fs::remove_dir_all(&partial);
    let kept = write(files, &partial).and_then(|()| fs::rename(&partial, home));
    if kept.is_err() {
        // A full disk gets its room back.
        let _ = fs::remove_dir_all(&partial);
    }
    kept
}

fn write(files: Vec<CollectedFile>, directory: &Path) -> io::Result<()> {
    fs::create_dir_all(directory)?;
    for mut collected in files {
        let path = directory.join(&collected.path);
        if let Some(parent) = path.parent() {
            fs::create_dir_all(parent)?;
        }
        let mut file = File::create_new(&path)?;
        collected.file.rewind()?;
        io::copy(&mut collected.file, &mut file)?;
        file.set_permissions(Permissions::from_mode(0o444))?;
        file.sync_all()?;
    }
    open_up(directory)
}

/// Whatever the umask is: programs are other users.
fn open_up(directory: &Path) -> io::Result<()> {
    fs::set_permissions(directory, Permissions::from_mode(0o755))?;
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.is_dir() {
            open_up(&path)?;
        }
    }
    Ok(())
}
