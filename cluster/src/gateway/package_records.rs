//! Synchronises package uploads and deletions with records. Local changes are written to the log,
//! and changes in the log are applied locally.
//!
//! **Invariant**: an upload is stored on disk first. It therefore needs no broker, and packages
//! that were uploaded before records existed are not lost.

use std::time::Duration;

use actors::in_full;
use actors::problems::{Entry, Inventory};
use judging::records::{PACKAGE, RecordType};
use store::records::{RecordError, Records};
use tokio::sync::{Notify, watch};

use super::sharing::{ShareError, Sharing};

/// The last action on each version.
const PACKAGE_VERSIONS: RecordType<Entry, 2> = RecordType::new(PACKAGE, "{problem}/{hash}");

/// Retry delay after a failure, or while an upgrade is unfinished.
const AGAIN: Duration = Duration::from_secs(1);

impl Sharing {
    /// Keeps this gateway's uploaded packages in sync with the records. Retries missing packages
    /// immediately when `gateways` changes. Runs forever.
    pub async fn run_with(self, records: Records, gateways: watch::Receiver<Vec<String>>) {
        let wanted = Notify::new();
        tokio::join!(
            self.fetch_all(&wanted),
            self.hear_records(&records, gateways, &wanted),
            self.write_records(&records)
        );
    }

    async fn hear_records(
        &self,
        records: &Records,
        mut gateways: watch::Receiver<Vec<String>>,
        wanted: &Notify,
    ) {
        let (mut changes, mut heard) = (records.watch(), Inventory::default());
        loop {
            if let Err(error) = self.hear_news(records, &mut heard).await {
                tracing::warn!(
                    error = in_full(&error),
                    "failed to apply package records; retrying"
                );
                tokio::time::sleep(AGAIN).await;
                continue;
            }
            wanted.notify_one();
            tokio::select! {
                Ok(()) = changes.changed() => {}
                Ok(()) = gateways.changed() => heard = Inventory::default(),
                else => return,
            }
        }
    }

    async fn hear_news(&self, records: &Records, heard: &mut Inventory) -> Result<(), ShareError> {
        let all = recorded(records)?;
        let news = Inventory::from(Vec::from_iter(all.beyond(heard)));
        let library = self.library.clone();
        let changed = supervision::blocking(move || Ok(library.hear(&news)?)).await;
        if changed.unwrap_or(Err(ShareError::Ended))? {
            (self.changed)();
        }
        *heard = all;
        Ok(())
    }

    async fn write_records(&self, records: &Records) {
        let Ok(mut own) = self.library.inventory() else {
            return;
        };
        let mut changes = records.watch();
        loop {
            let here = own.borrow_and_update().clone();
            if let Err(error) = write(records, &here).await {
                tracing::debug!(error = in_full(&error), "uploads are not in the log yet");
                tokio::time::sleep(AGAIN).await;
                continue;
            }
            tokio::select! {
                Ok(()) = changes.changed() => {}
                Ok(()) = own.changed() => {}
                else => return,
            }
        }
    }
}

pub(crate) fn recorded(records: &Records) -> Result<Inventory, RecordError> {
    let all = records.all(&PACKAGE_VERSIONS.all())?.into_iter();
    Ok(Vec::from_iter(all.map(|(_, entry)| entry)).into())
}

async fn write(records: &Records, here: &Inventory) -> Result<(), RecordError> {
    for entry in here.entries() {
        let key = PACKAGE_VERSIONS.key([&entry.problem, &entry.hash]);
        let known = records.get(&key)?;
        if known.is_none_or(|known| known.mark < entry.mark) {
            records.set(&key, &entry).await?;
        }
    }
    Ok(())
}
