//! `/statistics`: counts the runs visible to the caller. This reads all of them, so the result is
//! cached for ten minutes, as in Judge0.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use actix_web::HttpResponse;
use gavel_service::Scope;
use gavel_service::views::times;
use judging::ids::Timestamp;
use serde_json::{Map, Value, json};
use store::SubmissionState;
use tokio::sync::Mutex;

use super::languages::Language;
use super::statuses::Status;
use super::{Call, CompatResult, Failure, refused};

const KEPT_FOR: Duration = Duration::from_mins(10);
const DAY_MS: i64 = 86_400_000;

/// The cached response for each caller, with its creation time. The lock allows one computation at
/// a time.
#[derive(Default)]
pub(crate) struct Statistics(Mutex<HashMap<String, (Timestamp, Value)>>);

pub(super) async fn read(call: Call) -> CompatResult {
    let caller = &call.caller;
    let mut kept = call.foreign.statistics.0.lock().await;
    caller.require_scope(Scope::Read).map_err(refused)?;
    let key = format!("{} {} {:?}", caller.tenant, caller.user, caller.rights.role);
    let now = times::now();
    kept.retain(|_, (at, _)| now.since(*at) < KEPT_FOR);
    let must_refresh = call.params.flag("invalidate_cache") == Some(true)
        && caller.require_scope(Scope::Admin).is_ok();
    if must_refresh || !kept.contains_key(&key) {
        kept.insert(key.clone(), (now, counted(&call, now).await?));
    }
    Ok(HttpResponse::Ok().json(&kept[&key].1))
}

async fn counted(call: &Call, now: Timestamp) -> Result<Value, Failure> {
    let service = call.foreign.service();
    let mut days = BTreeMap::new();
    let mut languages = BTreeMap::new();
    let mut statuses = BTreeMap::new();
    let runs = service.runs();
    let all = runs.for_each_run(&call.caller, |found| {
        let status = match found.state {
            SubmissionState::Queued => Status(1),
            SubmissionState::Judging { .. } => Status(2),
            SubmissionState::Judged(summary) => Status::of_verdict(summary.verdict),
        };
        *days
            .entry(now.0 / DAY_MS - found.submission.received_at.0 / DAY_MS)
            .or_insert(0_u64) += 1;
        *languages.entry(found.submission.language).or_insert(0_u64) += 1;
        *statuses.entry(status).or_insert(0_u64) += 1;
    });
    all.await.map_err(refused)?;
    let on = |ago| json!(days.get(&ago).unwrap_or(&0));
    let month = Map::from_iter((1..=30).map(|ago| {
        (
            format!("{:.10}", times::iso(now.plus_millis(-ago * DAY_MS))),
            on(ago),
        )
    }));
    let languages = languages.iter().filter_map(|(id, count)| {
        Some(json!({"language": Language::of_ours(service, id.as_str())?.brief(), "count": count}))
    });
    let statuses = statuses.iter().map(
        |(it, count)| json!({"status": {"id": it.0, "name": it.description()}, "count": count}),
    );
    let bytes = service
        .store_and_admission_status(&call.caller)
        .map_or(0, |(store, _)| store.bytes_on_disk);
    Ok(json!({
        "created_at": times::iso(now), "cached_until": times::iso(now + KEPT_FOR),
        "submissions": {"total": days.values().sum::<u64>(), "today": on(0), "last_30_days": month},
        "languages": Value::from_iter(languages), "statuses": Value::from_iter(statuses),
        "database": {"size_pretty": format!("{} kB", bytes / 1024), "size_in_bytes": bytes},
    }))
}
