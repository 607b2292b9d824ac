//! Deletes compiled programs after the erasure of a user. The cache does not know who wrote a
//! program, so all submitted ones go.
//!
//! Each deletion has a growing number, its *round*. Gateways announce theirs and every member
//! follows the highest, so a judgehost that was down catches up when it returns.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use parking_lot::Mutex;
use store::retention::policy::Period;

/// The file in the data directory that has the round.
const ROUND_FILE: &str = "erasure-round";

/// The last round that this process has completed.
pub struct CompiledProgramEraser {
    file: PathBuf,
    delete: Box<dyn Fn() -> io::Result<()> + Send + Sync>,
    round: AtomicI64,
    max_age: Mutex<Option<Period>>,
}

impl CompiledProgramEraser {
    /// Reads the round from a data directory. If it is missing, the next one is done again.
    /// `delete` removes the copies of submitted programs that this process has, and may block.
    #[must_use]
    pub fn open(
        data: &Path,
        delete: impl Fn() -> io::Result<()> + Send + Sync + 'static,
    ) -> Arc<Self> {
        let file = data.join(ROUND_FILE);
        let saved = fs::read_to_string(&file).unwrap_or_default();
        let round = AtomicI64::new(saved.parse().unwrap_or(0));
        Arc::new(Self {
            file,
            delete: Box::new(delete),
            max_age: Mutex::default(),
            round,
        })
    }

    /// Returns how long this process keeps an unused program, once that is known. Gateways announce
    /// it.
    #[must_use]
    pub fn max_age(&self) -> Option<Period> {
        *self.max_age.lock()
    }

    /// Sets [`CompiledProgramEraser::max_age`].
    pub fn set_max_age(&self, period: Period) {
        *self.max_age.lock() = Some(period);
    }

    /// Returns the last completed round, or 0.
    #[must_use]
    pub fn last_erasure_round(&self) -> i64 {
        self.round.load(Ordering::Acquire)
    }

    /// Deletes the submitted programs, unless this round is complete already.
    ///
    /// # Errors
    /// Fails if a program cannot be deleted or the round cannot be saved.
    pub async fn erase_for_round(self: &Arc<Self>, round: i64) -> io::Result<()> {
        if round <= self.last_erasure_round() {
            return Ok(());
        }
        let this = Arc::clone(self);
        let done = supervision::blocking(move || {
            (this.delete)()?;
            let partial = this.file.with_extension("partial");
            fs::write(&partial, round.to_string())?;
            fs::File::open(&partial)?.sync_all()?;
            fs::rename(&partial, &this.file)
        });
        done.await.map_err(io::Error::other)??;
        self.round.fetch_max(round, Ordering::Release);
        Ok(())
    }
}
