//! The memory budget that all request bodies of a process share.
//!
//! **Invariants:** a body is charged for bytes that have arrived, never for bytes that it
//! announces. Its [`Reservation`] releases them when it is dropped. No request waits for the
//! budget, so two bodies cannot deadlock.

use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use crate::error::{ApiError, Code};

/// A body up to this size is not charged, and so never refused. Its connection costs as much.
const FREE_BYTES: usize = 16 << 10;
/// A quarter of the budget is kept for bodies up to this size, which any usual source fits into.
const SMALL_BYTES: usize = 512 << 10;

/// The budget of this process. The server sets its limit from `http.body_budget`.
pub(crate) static BUDGET: Budget = Budget::new(usize::MAX);

/// A number of bytes that bodies reserve from.
#[derive(Debug)]
pub(crate) struct Budget {
    limit: AtomicUsize,
    used: AtomicUsize,
}

impl Budget {
    const fn new(limit: usize) -> Self {
        Self {
            limit: AtomicUsize::new(limit),
            used: AtomicUsize::new(0),
        }
    }

    pub(crate) fn set_limit(&self, bytes: usize) {
        self.limit.store(bytes, Relaxed);
    }

    pub(crate) fn used_bytes(&self) -> usize {
        self.used.load(Relaxed)
    }

    /// Starts an empty reservation for a body that announces a length, or 0.
    ///
    /// # Errors
    /// [`Code::TooManyBodies`] if a body of that length does not fit now.
    pub(super) fn reserve(&'static self, announced: usize) -> Result<Reservation, ApiError> {
        if announced > FREE_BYTES && !self.fits(self.used_bytes(), announced, announced) {
            return Err(refusal());
        }
        Ok(Reservation {
            budget: self,
            announced,
            bytes: 0,
        })
    }

    /// Whether a body of `size` may hold `bytes` while the other bodies hold `others`. A body that
    /// is alone always may: the size limit of its route decides what is valid, not the budget.
    fn fits(&self, others: usize, bytes: usize, size: usize) -> bool {
        let limit = self.limit.load(Relaxed);
        let kept = if size > SMALL_BYTES { limit / 4 } else { 0 };
        others == 0 || others.saturating_add(bytes) <= limit - kept
    }
}

/// The share of one body. Keep it for as long as the body, or what was made of it, is in memory.
#[derive(Debug)]
#[must_use]
pub(crate) struct Reservation {
    budget: &'static Budget,
    announced: usize,
    bytes: usize,
}

impl Reservation {
    /// Reserves `more` bytes.
    ///
    /// # Errors
    /// [`Code::TooManyBodies`]; the reservation stays as it was.
    pub(crate) fn grow(&mut self, more: usize) -> Result<(), ApiError> {
        let budget = self.budget;
        let bytes = self.bytes + more;
        if bytes > FREE_BYTES {
            let grown = |used: usize| {
                let others = used - self.charged();
                let fits = budget.fits(others, bytes, bytes.max(self.announced));
                fits.then_some(others + bytes)
            };
            let updated = budget.used.try_update(Relaxed, Relaxed, grown);
            updated.map_err(|_| refusal())?;
        }
        self.bytes = bytes;
        Ok(())
    }

    fn charged(&self) -> usize {
        if self.bytes > FREE_BYTES {
            self.bytes
        } else {
            0
        }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        if self.charged() > 0 {
            self.budget.used.fetch_sub(self.bytes, Relaxed);
        }
    }
}

#[cold]
fn refusal() -> ApiError {
    metrics::counter!("gavel_http_bodies_refused_total").increment(1);
    let message = "other requests use the memory for request bodies; try again in a moment";
    ApiError::new(Code::TooManyBodies, message).retry_after(Duration::from_secs(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1 << 20;

    fn hold(budget: &'static Budget, bytes: usize) -> Result<Reservation, ApiError> {
        let mut reservation = budget.reserve(0)?;
        reservation.grow(bytes)?;
        Ok(reservation)
    }

    #[test]
    fn small_bodies_pass_while_large_ones_fill_the_budget() {
        static BUDGET: Budget = Budget::new(4 * MIB);
        let large = hold(&BUDGET, 3 * MIB).unwrap();
        assert_eq!(hold(&BUDGET, MIB).unwrap_err().code(), "too_many_bodies");
        assert!(BUDGET.reserve(MIB).is_err());
        let small = [(); 2].map(|()| hold(&BUDGET, SMALL_BYTES).unwrap());
        assert!(hold(&BUDGET, FREE_BYTES + 1).is_err());
        assert!(hold(&BUDGET, FREE_BYTES).is_ok());
        drop((large, small));
        assert_eq!(BUDGET.used_bytes(), 0);
    }

    #[test]
    fn an_announced_length_is_not_charged() {
        static BUDGET: Budget = Budget::new(4 * MIB);
        let _silent = [(); 9].map(|()| BUDGET.reserve(3 * MIB).unwrap());
        assert_eq!(BUDGET.used_bytes(), 0);
    }

    #[test]
    fn a_body_that_is_alone_may_exceed_the_budget() {
        static BUDGET: Budget = Budget::new(MIB);
        let mut alone = hold(&BUDGET, 100).unwrap();
        alone.grow(MIB).unwrap();
        alone.grow(MIB).unwrap();
        assert_eq!(BUDGET.used_bytes(), 2 * MIB + 100);
        drop(alone);
        assert_eq!(BUDGET.used_bytes(), 0);
    }
}
