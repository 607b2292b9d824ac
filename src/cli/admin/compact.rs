//! `gavel admin compact`.

use std::path::Path;
use std::process::ExitCode;

use gavel_api::admin_socket::streaming::{self, LongRequest};
use indicatif::HumanBytes;
use store::{CompactionReport, StoppedStore, Store, StoreConfig};
use supervision::clock::SystemClock;
use supervision::{Faults, Supervision};

use super::client::{ServerOptions, ensure_owner};
use super::progress::ProgressDisplay;

/// Compacts the store of a running or a stopped server.
pub(super) fn run(place: &ServerOptions) -> anyhow::Result<ExitCode> {
    let data = place.config()?.paths.data;
    let progress = ProgressDisplay::new();
    let asked =
        streaming::send_request(&data, LongRequest::Compact, &mut std::io::sink(), &progress)?;
    let compacted = asked.map_or_else(|| compact_stopped(&data, &progress), Ok)?;
    drop(progress);
    if place.json {
        anstream::println!("{}", serde_json::to_string(&compacted)?);
    } else {
        let [before, after] = [compacted.bytes_before, compacted.bytes_after].map(HumanBytes);
        anstream::println!("Compacted the store from {before} to {after}.");
    }
    Ok(ExitCode::SUCCESS)
}

fn compact_stopped(data: &Path, progress: &ProgressDisplay) -> anyhow::Result<CompactionReport> {
    ensure_owner(data)?;
    // This refuses a directory without a store, in which opening would create one.
    drop(StoppedStore::lock(data)?);
    let supervision = Supervision::new(Faults::off(), |_| {});
    let store = Store::open(StoreConfig::new(data), &supervision, SystemClock::shared())?;
    let compacted = store.compact(progress);
    store.close();
    Ok(compacted?)
}
