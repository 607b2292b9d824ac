//! Limits what idempotency keys may add to the store in a day. Each gateway counts for itself.

use std::collections::HashMap;
use std::time::Duration;

use judging::ids::Timestamp;
use parking_lot::Mutex;

use crate::{Caller, Role};

const DAY_MS: i64 = 86_400_000;
const OF_USER: Allowance = Allowance {
    keys: 10_000,
    bytes: 16 << 20,
};
/// The services and admins of a tenant share this, because they can act as any user.
const OF_TENANT: Allowance = Allowance {
    keys: 500_000,
    bytes: 256 << 20,
};

/// The keys, and the bytes of responses, that are left.
struct Allowance {
    keys: u32,
    bytes: usize,
}

/// The current day, and the allowances of its callers.
#[derive(Default)]
pub(super) struct Quota(Mutex<(i64, HashMap<String, Allowance>)>);

impl Quota {
    /// Counts a key, or returns the time until the next day.
    pub(super) fn take_key(&self, caller: &Caller, now: Timestamp) -> Result<(), Duration> {
        let taken = self.with(caller, now, |it| {
            it.keys.checked_sub(1).map(|left| it.keys = left)
        });
        taken.ok_or(Duration::from_millis(
            (DAY_MS - now.0 % DAY_MS).unsigned_abs(),
        ))
    }

    /// Counts a response if it fits.
    pub(super) fn take_bytes(&self, caller: &Caller, now: Timestamp, bytes: usize) -> bool {
        self.with(caller, now, |it| {
            it.bytes.checked_sub(bytes).map(|left| it.bytes = left)
        })
        .is_some()
    }

    fn with<T>(
        &self,
        caller: &Caller,
        now: Timestamp,
        take: impl FnOnce(&mut Allowance) -> T,
    ) -> T {
        let tenant = caller.tenant.name_or_operator();
        let mut state = self.0.lock();
        if state.0 != now.0 / DAY_MS {
            *state = (now.0 / DAY_MS, HashMap::new());
        }
        take(if caller.rights.role >= Role::Service {
            state.1.entry(tenant.to_owned()).or_insert(OF_TENANT)
        } else {
            state
                .1
                .entry(format!("{tenant}/{}", caller.user))
                .or_insert(OF_USER)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_exhausts_only_their_own_allowance_until_the_next_day() {
        let [ada, bob] =
            ["ada", "bob"].map(|it| Caller::new("school/".into(), it.into(), Role::User.into()));
        let quota = Quota::default();
        let now = Timestamp(DAY_MS - 1000);
        assert!((0..OF_USER.keys).all(|_| quota.take_key(&ada, now).is_ok()));
        assert_eq!(quota.take_key(&ada, now), Err(Duration::from_secs(1)));
        assert!(quota.take_bytes(&ada, now, OF_USER.bytes));
        assert!(!quota.take_bytes(&ada, now, 1));
        assert_eq!(quota.take_key(&bob, now), Ok(()));
        assert_eq!(quota.take_key(&ada, Timestamp(DAY_MS)), Ok(()));
    }
}
