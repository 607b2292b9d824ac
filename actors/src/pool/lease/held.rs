//! What the holder of a lease can do: get sandboxes and memory, set the slot aside, give it back.

use std::sync::atomic::Ordering;

use judging::ids::ContentHash;
use sandboxes::sandbox::{Slot, WallError};

use super::{PoolClosed, PoolHandle, SlotLease};
use crate::pool::reuse::KeepSandbox;
use crate::pool::{MemoryLease, TakeSandbox};
use crate::sandbox::SandboxHandle;

impl SlotLease {
    fn index(&self) -> usize {
        self.index.load(Ordering::Relaxed)
    }

    /// The slot.
    #[must_use]
    pub fn slot(&self) -> Slot {
        self.pool.slots()[self.index()]
    }

    /// The pool it belongs to.
    #[must_use]
    pub fn pool(&self) -> &PoolHandle {
        &self.pool
    }

    /// A fresh sandbox on this slot: the spare one, or a new one.
    ///
    /// # Errors
    /// [`WallError`] when the back end cannot make one.
    pub async fn sandbox(&self) -> Result<SandboxHandle, WallError> {
        self.fresh_sandbox(None).await
    }

    /// Offers a sandbox to the next run of the same `program`. Only a native one: another may have a kernel of its own, and is there
    /// because that may be broken into.
    pub(crate) fn keep(&self, program: ContentHash, sandbox: SandboxHandle) {
        if let Some(addr) = self
            .pool
            .shared
            .addr
            .get()
            .filter(|_| self.pool.wall() == "native")
        {
            // Else it is destroyed.
            let _ = addr.try_send(KeepSandbox {
                slot: self.index(),
                program,
                sandbox,
            });
        }
    }

    /// A fresh sandbox, or the one that is kept of a program.
    pub(crate) async fn fresh_sandbox(
        &self,
        or_of: Option<ContentHash>,
    ) -> Result<SandboxHandle, WallError> {
        let lost = || WallError::Lost("the pool restarted".to_owned());
        let addr = self.pool.shared.addr.get().ok_or_else(lost)?;
        let slot = self.index();
        let answer = addr.send(TakeSandbox { slot, or_of }).await;
        answer.unwrap_or_else(|_| Err(lost()))
    }

    /// Waits for memory that programs of this lease may use, within the budgets of pool and machine. No other memory of this lease may be
    /// held meanwhile, or two that wait for each other's would wait for ever.
    pub async fn memory(&self, bytes: u64) -> MemoryLease {
        let pool = &self.pool;
        pool.host().memory(pool.shared.account, bytes).await
    }

    /// Takes memory at once; `None` when there is not enough or somebody waits for it.
    #[must_use]
    pub fn try_memory(&self, bytes: u64) -> Option<MemoryLease> {
        let pool = &self.pool;
        pool.host().try_memory(pool.shared.account, bytes)
    }

    /// Gives the slot back while `work` is done, which needs another slot or waits for others, and then takes one again, before
    /// everybody who came later. No sandbox of this lease may be in use meanwhile.
    ///
    /// # Errors
    /// [`PoolClosed`] when the pool was closed meanwhile.
    pub async fn set_aside<T>(&self, work: impl Future<Output = T>) -> Result<T, PoolClosed> {
        if self.held.swap(false, Ordering::Relaxed) {
            self.pool.free(self.index());
        }
        let result = work.await;
        let again = self.pool.lease_again(self.urgency).await?;
        // Move the slot of the new lease into this one.
        again.held.store(false, Ordering::Relaxed);
        self.index.store(again.index(), Ordering::Relaxed);
        self.held.store(true, Ordering::Relaxed);
        Ok(result)
    }
}

impl Drop for SlotLease {
    fn drop(&mut self) {
        if self.held.swap(false, Ordering::Relaxed) {
            self.pool.free(self.index());
        }
    }
}
