//! Judge0's server information endpoints.

use actix_web::web;
use serde_json::{Map, Value, json};

use super::Call;

/// The emulated Judge0 version. The SDK chooses language ids by it.
const VERSION: &str = "1.13.1";
const OURS: &str = concat!("Gavel ", env!("CARGO_PKG_VERSION"));

pub(super) async fn about(call: Call) -> web::Json<Value> {
    web::Json(
        json!({"version": VERSION, "homepage": call.foreign.config.http.public_url, "source_code": "", "maintainer": OURS}),
    )
}

pub(super) async fn version(_: Call) -> &'static str {
    VERSION
}

pub(super) async fn isolate(_: Call) -> String {
    format!("{OURS}, with sandboxes of its own in place of isolate\n")
}

pub(super) async fn license(_: Call) -> &'static str {
    include_str!("../../../../LICENSE")
}

pub(super) async fn config_info(call: Call) -> web::Json<Value> {
    let mut all = call
        .foreign
        .settings
        .0
        .as_object()
        .cloned()
        .unwrap_or_default();
    all.retain(|name, _| {
        !["maintenance_message", "disable_implicit_base64_encoding"].contains(&name.as_str())
    });
    web::Json(all.into())
}

pub(super) async fn workers(call: Call) -> web::Json<Value> {
    let slots = call.foreign.service().slot_count();
    let outstanding = call.foreign.service().unjudged_count();
    let working = slots.min(outstanding);
    web::Json(json!([{
        "queue": VERSION, "size": outstanding - working, "available": slots, "idle": slots - working, "working": working, "paused": 0, "failed": 0,
    }]))
}

/// The usual keys of `lscpu` and `free`.
pub(super) async fn system_info(_: Call) -> web::Json<Value> {
    let text = ["/proc/cpuinfo", "/proc/meminfo"]
        .map(|it| std::fs::read_to_string(it).unwrap_or_default())
        .concat();
    let values = |key| {
        text.lines()
            .filter_map(|it| it.split_once(':'))
            .filter(move |(name, _)| name.trim() == key)
            .map(|(_, it)| it.trim())
    };
    let keys = [
        ("Vendor ID", "vendor_id"),
        ("Model name", "model name"),
        ("CPU family", "cpu family"),
        ("Model", "model"),
        ("CPU MHz", "cpu MHz"),
        ("Core(s) per socket", "cpu cores"),
        ("Mem", "MemTotal"),
        ("Swap", "SwapTotal"),
    ];
    let mut all = Value::Object(Map::from_iter(
        keys.map(|(theirs, key)| (theirs.to_owned(), json!(values(key).next()))),
    ));
    all["Architecture"] = json!(std::env::consts::ARCH);
    all["CPU(s)"] = json!(values("processor").count().to_string());
    web::Json(all)
}
