//! Reads the retention periods from the records of a store.

use std::collections::BTreeMap;

use judging::records::{RETENTION, SITE};

use super::{PERIOD_NAMES, Period, Periods, Policy};
use crate::{Store, StoreError};

impl Policy {
    /// Reads the periods of the tenants. One that is damaged or invalid counts as forever.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn read(store: &Store, defaults: Periods) -> Result<Self, StoreError> {
        let mut tenants = BTreeMap::<_, Periods<_>>::new();
        for (key, value) in store.record_values(RETENTION, "")? {
            if let Some((tenant, name)) = key.split_once('/')
                && let Some(index) = PERIOD_NAMES
                    .iter()
                    .position(|period_name| *period_name == name)
            {
                let period = value
                    .ok()
                    .and_then(|value| serde_json::from_str(&value).ok());
                let period = period.unwrap_or(Period::Forever);
                tenants.entry(tenant.to_owned()).or_default()[index] = Some(period);
            }
        }
        let site = store.record(SITE, "")?;
        Ok(Self {
            defaults,
            tenants,
            adoption: site.and_then(|site| serde_json::from_str(&site.value).ok()),
        })
    }
}
