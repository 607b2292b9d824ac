//! Reads, lists and deletes submissions.

use std::time::Duration;

use actix_web::{HttpResponse, web};
use judging::ids::SubmissionId;
use serde_json::{Value, json};

use super::fields::{Wanted, no_text};
use super::statuses::Status;
use super::{Call, CompatResult, Failure, error, header, not_found, refused};
use gavel_service::{Refusal, RunState};

/// The maximum page size. Each submission can be megabytes in size.
const PAGE: usize = 100;
/// The maximum response size. A batch with outputs at the default limit fits.
const MAX_RESPONSE_BYTES: usize = 64 << 20;

pub(super) async fn one(call: Call, token: web::Path<String>) -> CompatResult {
    let wanted = Wanted::by(&call)?;
    let ran = find(&call, token.parse().ok())
        .await?
        .ok_or_else(not_found)?;
    let shown = wanted
        .of(&call, &ran)
        .await?
        .ok_or_else(|| error(400, no_text("this submission")))?;
    Ok(HttpResponse::Ok().json(shown))
}

pub(super) async fn batch(call: Call) -> CompatResult {
    let tokens = header(&call.request, "tokens")
        .or_else(|| call.params.text("tokens"))
        .unwrap_or_default();
    let ids: Vec<_> = tokens
        .trim()
        .split_terminator(',')
        .map(|it| it.trim().parse().ok())
        .collect();
    call.check_batch(ids.len())?;
    Ok(HttpResponse::Ok().json(json!({"submissions": many(&call, ids).await?})))
}

pub(super) async fn list(call: Call) -> CompatResult {
    let call = call.authorized().await?;
    let number = |name, default, least| match call
        .params
        .text(name)
        .map_or(default, |it| it.parse().unwrap_or(0_i32))
    {
        value if value < least => Err(error(400, format!("invalid {name}: {value}"))),
        value => Ok(value as usize),
    };
    let page = number("page", 1, 1)?;
    let per_page = number("per_page", 20, 0)?.min(PAGE);
    let mut count = 0_usize;
    let mut ids = Vec::new();
    let runs = call.foreign.service().runs();
    let counted = runs.for_each_run(&call.caller, |found| {
        if count.checked_div(per_page) == Some(page - 1) {
            ids.push(Some(found.submission.id));
        }
        count += 1;
    });
    counted.await.map_err(refused)?;
    let pages = count.div_ceil(per_page.max(1)).max(1);
    let meta = json!({
        "current_page": page, "next_page": (page < pages).then_some(page + 1), "prev_page": (page > 1).then_some(page - 1),
        "total_pages": pages, "total_count": count,
    });
    Ok(HttpResponse::Ok().json(json!({"submissions": many(&call, ids).await?, "meta": meta})))
}

pub(super) async fn delete(call: Call, token: web::Path<String>) -> CompatResult {
    let call = call.authorized().await?;
    call.check_maintenance()?;
    let mut wanted = Wanted::by(&call)?;
    call.needs("enable_submission_delete", "delete not allowed")?;
    let ran = find(&call, token.parse().ok())
        .await?
        .ok_or_else(not_found)?;
    if ran.report.is_none() {
        let status = Status::of(&ran, None);
        return Err(error(
            400,
            format!(
                "submission cannot be deleted because its status is {} ({})",
                status.0,
                status.description()
            ),
        ));
    }
    wanted.is_base64 = true;
    let shown = wanted.of(&call, &ran).await?;
    call.foreign
        .service()
        .runs()
        .delete_run(&call.caller, ran.id)
        .await
        .map_err(refused)?;
    Ok(HttpResponse::Ok().json(shown))
}

async fn find(call: &Call, id: Option<SubmissionId>) -> Result<Option<RunState>, Failure> {
    let Some(id) = id else { return Ok(None) };
    let service = call.foreign.service();

    match service
        .runs()
        .wait_for_run(&call.caller, id, Duration::ZERO)
        .await
    {
        Err(Refusal::NoSuch(_)) => Ok(None),
        found => found.map(Some).map_err(refused),
    }
}

async fn many(call: &Call, ids: Vec<Option<SubmissionId>>) -> Result<Vec<Value>, Failure> {
    let wanted = Wanted::by(call)?;
    let mut all = Vec::new();
    let mut bytes = 0;
    for id in ids {
        let one = match find(call, id).await? {
            Some(ran) => wanted
                .of(call, &ran)
                .await?
                .ok_or_else(|| error(400, no_text("one or more submissions")))?,
            None => Value::Null,
        };
        bytes += one.to_string().len();
        if bytes > MAX_RESPONSE_BYTES {
            return Err(error(
                400,
                "the response is too large, ask for fewer submissions or fields",
            ));
        }
        all.push(one);
    }
    Ok(all)
}
