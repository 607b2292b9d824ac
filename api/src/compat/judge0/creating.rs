//! Creates submissions, singly (optionally waiting for the result) or in a batch.

use std::time::Duration;

use actix_web::HttpResponse;

use serde_json::{Value, json};
use tokio::time::Instant;

use super::fields::{Wanted, no_text};
use super::validation::draft;
use super::{Call, CompatResult, Failure, error, refused};
use gavel_service::RunDraft;

/// After this timeout, `wait=true` returns the current status.
const WAIT_TIMEOUT: Duration = Duration::from_mins(10);

/// How long the rest of a partly admitted batch is retried. Clients expect all or nothing.
const FOR_THE_REST: Duration = Duration::from_secs(4);

pub(super) async fn one(mut call: Call) -> CompatResult {
    call.check_maintenance()?;
    let awaited = call.params.text("wait").as_deref() == Some("true");
    if awaited {
        call.needs("enable_wait_result", "wait not allowed")?;
    }
    check_queue_size(&call, 1)?;
    let wanted = Wanted::by(&call)?;
    let draft = RunDraft {
        awaited,
        ..draft(
            &call.foreign,
            std::mem::take(&mut call.params),
            wanted.is_base64,
        )?
    };
    let service = call.foreign.service();
    let token = draft.id;
    let caller = &call.caller;
    let reservation = call.reservation.take();
    let accept = async |draft| {
        let receipt = service
            .runs()
            .submit_with_retries(caller, draft, Instant::now())
            .await;
        drop(reservation);
        receipt
    };
    if !awaited {
        accept(draft).await.map_err(refused)?;
        return Ok(HttpResponse::Created().json(json!({"token": token})));
    }
    let run = async |draft| {
        accept(draft).await?;
        crate::v1::runs::waited(&call.foreign.system, caller, token, WAIT_TIMEOUT).await
    };
    let ran = crate::abandoned::watch(&call.request, caller, draft, run)
        .await
        .map_err(refused)?;
    let shown = wanted.of(&call, &ran).await?;
    Ok(HttpResponse::Created().json(
        shown.unwrap_or_else(|| json!({"token": token, "error": no_text("this submission")})),
    ))
}

pub(super) async fn batch(mut call: Call) -> CompatResult {
    call.check_maintenance()?;
    let max = call.foreign.settings.number("max_submission_batch_size") as usize;
    let all = call.params.list("submissions", max).unwrap_or_default();
    call.check_batch(all.len())?;
    check_queue_size(&call, all.len())?;
    let is_base64 = call.is_base64();
    let take = async |params| {
        let taken = call
            .foreign
            .service()
            .runs()
            .submit_with_retries(
                &call.caller,
                draft(&call.foreign, params, is_base64)?,
                Instant::now() + FOR_THE_REST,
            )
            .await;
        Ok::<_, Failure>(json!({"token": taken.map_err(refused)?.submission}))
    };
    let mut answers = Vec::new();
    let mut has_any = false;
    let mut of_all = None;
    for taken in call
        .foreign
        .service()
        .submit_batched(all.into_iter().map(take))
        .await
    {
        has_any |= taken.is_ok();
        answers.push(taken.as_ref().unwrap_or_else(|it| &it.body).clone());
        of_all = of_all.or(taken.err().filter(|it| it.status != 422));
    }
    if has_any {
        return Ok(HttpResponse::Created().json(answers));
    }
    Err(of_all.unwrap_or_else(|| Failure::new(422, Value::Array(answers))))
}

/// Enforces `max_queue_size` per tenant.
fn check_queue_size(call: &Call, more: usize) -> Result<(), Failure> {
    let fits = call.foreign.service().runs().unfinished_count(&call.caller) + more
        <= call.foreign.settings.number("max_queue_size") as usize;
    fits.ok_or_else(|| error(503, "queue is full"))
}
