//! `POST /api/v1/problems/{id}/verify`: judges a problem's jury submissions and compares them with
//! their expected verdicts. The response streams one JSON object per line and ends with a summary.

use std::sync::Arc;

use actix_web::error::Error;
use actix_web::{HttpResponse, web};
use futures_util::stream;
use judging::ids::ProblemId;
use judging::packages::ProblemPackage;
use serde::Serialize;
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinHandle;
use utoipa::ToSchema;

use crate::error::{ApiError, Code};
use crate::middleware::identity::Authenticated;
use gavel_server::system::System;
use gavel_server::verify::ledger::{Cost, Ledger};
use gavel_server::verify::outcome::{Line, Verified};
use gavel_server::verify::package::{Bench, PackageVerifier};
use gavel_server::verify::wishes::Wishes;
use gavel_service::Scope;

/// Allows one verification at a time, because it occupies the slots that contestants leave free.
static VERIFY_PERMITS: Semaphore = Semaphore::const_new(1);

/// The summary, which is the last line.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct Sums {
    summary: bool,
    ok: bool,
    #[serde(flatten)]
    verified: Verified,
    #[serde(flatten)]
    cost: Cost,
}

/// The last line if verification was aborted by an error.
#[derive(Serialize, ToSchema)]
struct BrokenOff<'a> {
    summary: bool,
    ok: bool,
    code: &'a str,
    message: &'a str,
}

/// One line of the response.
#[derive(Serialize, ToSchema)]
#[serde(untagged)]
enum VerifyLine<'a> {
    Submission(Line),
    Sums(Sums),
    BrokenOff(BrokenOff<'a>),
}

/// Aborts the verification when the response is dropped.
struct Working {
    lines: mpsc::UnboundedReceiver<String>,
    work: JoinHandle<()>,
}

impl Drop for Working {
    fn drop(&mut self) {
        self.work.abort();
    }
}

/// Judges all jury submissions of a problem, and streams one line per result.
#[utoipa::path(post, path = "/api/v1/problems/{id}/verify", tag = "problems", params(("id" = String, Path, description = "a problem's id")),
    responses((status = 200, body = VerifyLine<'_>, content_type = "application/x-ndjson", description = "a line per submission, then a summary"),
        (status = 404, body = crate::error::ErrorBody), (status = 501, body = crate::error::ErrorBody), (status = 503, body = crate::error::ErrorBody)))]
pub(crate) async fn verify(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> Result<HttpResponse, ApiError> {
    caller.operates(Scope::Upload)?;
    let package = system
        .problems
        .get(&ProblemId(id.into_inner()))
        .ok_or_else(|| ApiError::new(Code::ProblemNotFound, "there is no problem with this id"))?;
    if system.judging().is_none() {
        let sentence = "a gateway cannot verify packages; run gavel verify on a judgehost";
        return Err(ApiError::new(Code::NotHere, sentence));
    }
    let permit = VERIFY_PERMITS
        .try_acquire()
        .map_err(|_| ApiError::new(Code::Busy, "another problem is being verified"))?;
    let (sender, lines) = mpsc::unbounded_channel();
    let work = actix_web::rt::spawn(async move {
        let _permit = permit;
        work(&system, package, &sender).await;
    });
    let working = Working { lines, work };
    let body = stream::unfold(working, |mut working| async {
        let line = working.lines.recv().await?;
        Some((Ok::<_, Error>(web::Bytes::from(line)), working))
    });
    Ok(HttpResponse::Ok()
        .content_type("application/x-ndjson")
        .streaming(body))
}

/// Sends the result lines. The number of jury submissions bounds the channel.
async fn work(
    system: &System,
    package: Arc<ProblemPackage>,
    lines: &mpsc::UnboundedSender<String>,
) {
    let bench = Bench {
        system,
        // Contestants go first: jury submissions have low priority, and only this many are queued
        // at a time.
        permits: Semaphore::new(system.judges().pools.slots()),
        ledger: Ledger::default(),
        wishes: Wishes::default(),
    };
    let send = |line: VerifyLine<'_>| {
        // A disconnected client is noticed when the response is dropped.
        let _ = lines.send(serde_json::to_string(&line).unwrap_or_default() + "\n");
    };
    let notify = |line: Line| send(VerifyLine::Submission(line));
    let shown = package.id.to_string();
    match PackageVerifier::new(&bench, package, shown, &notify)
        .verify()
        .await
    {
        Ok(verified) => send(VerifyLine::Sums(Sums {
            summary: true,
            ok: verified.is_ok(),
            verified,
            cost: bench.ledger.cost(system.judges().pools.slots()),
        })),
        Err(error) => {
            let error = ApiError::internal("verify a problem", &error);
            send(VerifyLine::BrokenOff(BrokenOff {
                summary: true,
                ok: false,
                code: error.code(),
                message: error.message(),
            }));
        }
    }
}
