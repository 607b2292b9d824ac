//! Opens a database: inspects its files, lets sled open them, and applies the redo files.
//!
//! **Invariant**: sled does not open files in which the inspection has found damage, and no redo
//! entry is applied or cleared unless the result has every acknowledged commit.

use std::fs::{self, File, Permissions, TryLockError};
use std::os::unix::fs::PermissionsExt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::atomic::AtomicU64;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use supervision::panic_text;

use crate::StoreError;
use crate::database::blobs::Blobs;
use crate::database::checkpoint::{Checkpoint, CheckpointFile, Commit};
use crate::database::disk::Disk;
use crate::database::free_segments::FreeSegments;
use crate::database::inspection::Inspection;
use crate::database::redo::Redo;
use crate::database::rows::{Rows, catching_panics};
use crate::database::sled_files::Snapshot;
use crate::database::tables::{Table, Writes};
use crate::recovery::offline::OfflineDatabase;
use crate::recovery::{audit, damage};
use crate::schema::keys;

/// How long the threads of a closed database may take to release its files.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(2);

/// Opens or creates the database in `dir`. Afterwards sled has everything.
pub(crate) fn open(dir: &Path, cache_bytes: u64) -> Result<(Disk, Redo), StoreError> {
    wait_until_released(dir);
    let inspection = inspect(dir)?;
    let (db, tree) = open_sled(dir, cache_bytes)?;
    let replayed = catching_panics(|| replay(dir, &inspection, db, tree));
    replayed.map_err(|error| damage::classify(dir, error))
}

fn wait_until_released(dir: &Path) {
    let Ok(file) = File::open(dir.join("db")) else {
        return;
    };
    let deadline = Instant::now() + RELEASE_TIMEOUT;
    while matches!(file.try_lock(), Err(TryLockError::WouldBlock)) && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(20));
    }
    // If the lock is still held, sled reports that.
    let _ = file.unlock();
}

fn inspect(dir: &Path) -> Result<Inspection, StoreError> {
    let mut inspection = Inspection::of(dir)?;
    if inspection.has_unreadable_checkpoint {
        tracing::warn!(
            file = %Checkpoint::path(dir).display(),
            "the store's checkpoint is unreadable: checking the whole database instead"
        );
    }
    let mut damage = inspection.first_damage();
    // sled is about to read the snapshot into memory too.
    inspection.snapshot = None;
    if damage.is_none() && (inspection.needs_full_check || inspection.has_unreadable_checkpoint) {
        tracing::info!("checking the whole database before it is opened");
        let database = OfflineDatabase::read(dir, &())?;
        let findings = audit::run(&database, &mut |_, _| Ok(()), &())?;
        damage = database.damage.into_iter().chain(findings.damage()).next();
    }
    damage.map_or(Ok(inspection), |reason| {
        Err(StoreError::damaged(dir, reason))
    })
}

fn open_sled(dir: &Path, cache_bytes: u64) -> Result<(sled::Db, sled::Tree), StoreError> {
    let failed = |source| StoreError::Directory {
        path: dir.to_owned(),
        source,
    };
    fs::create_dir_all(dir).map_err(failed)?;
    // The database holds password hashes. Some file systems have no permissions.
    let _ = fs::set_permissions(dir, Permissions::from_mode(0o700));
    damage::remove_half_written(dir).map_err(failed)?;
    let open = || -> Result<(sled::Db, sled::Tree), sled::Error> {
        let config = sled::Config::new().path(dir).cache_capacity(cache_bytes);
        let db = config.flush_every_ms(None).open()?;
        let tree = db.open_tree("records")?;
        db.flush()?;
        Ok((db, tree))
    };
    match catch_unwind(AssertUnwindSafe(open)) {
        Ok(Ok(opened)) => Ok(opened),
        Ok(Err(sled::Error::Io(source))) if damage::is_environment(&source) => Err(failed(source)),
        Ok(Err(error)) => Err(damage::note(dir, sled_failure(&error.to_string()))),
        Err(panic) => Err(damage::note(dir, sled_failure(&panic_text(&*panic)))),
    }
}

fn sled_failure(text: &str) -> String {
    format!("the database does not open ({text})")
}

/// Gives sled the commits that only the redo files have, and one more commit number. That number
/// is after sled's new snapshot, where the next inspection looks for it.
fn replay(
    dir: &Path,
    inspection: &Inspection,
    db: sled::Db,
    tree: sled::Tree,
) -> Result<(Disk, Redo), StoreError> {
    let failed = StoreError::file(dir);
    let rows = Rows::new(tree);
    let stored = rows.get(&Commit::key())?;
    let stored = stored.as_deref().and_then(Commit::from_bytes);
    let mut writes = inspection
        .replay(stored)
        .map_err(|reason| StoreError::damaged(dir, reason))?;
    let last = Commit::of(&writes).or(stored).unwrap_or_else(Commit::first);
    writes.insert(Commit::key(), Some(last.next().to_bytes()));

    let snapshot = Snapshot::newest(dir).map_err(&failed)?;
    let mut checkpoint = Checkpoint {
        snapshot: snapshot.unwrap_or_default().position,
        ..Checkpoint::default()
    };
    for key in [keys::APPLIED, keys::RECORDS].map(|key| Table::Meta.key(key)) {
        let value = rows.get(&key)?.map(|value| value.to_vec());
        checkpoint.advance(&Writes::from([(key, value)]));
    }
    checkpoint.advance(&writes);

    let mut redo = Redo::open(dir, &inspection.redo).map_err(&failed)?;
    let disk = Disk {
        dir: dir.to_owned(),
        rows,
        db,
        data: File::open(dir.join("db")).map_err(&failed)?,
        blobs: Blobs::of(dir),
        checkpoint: Mutex::new(CheckpointFile::open(dir, checkpoint).map_err(&failed)?),
        free_segments: Mutex::new(FreeSegments::find(dir).map_err(&failed)?),
        before_last_commit: AtomicU64::new(0),
    };
    for path in [&dir.join("conf"), dir, dir.parent().unwrap_or(dir)] {
        let synced = File::open(path).and_then(|file| file.sync_all());
        synced.map_err(&failed)?;
    }
    disk.rows.put(writes);
    disk.rows.send();
    disk.take_over()?;
    redo.clear().map_err(StoreError::Sync)?;
    Ok((disk, redo))
}
