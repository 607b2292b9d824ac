//! `POST /api/v1/problems/{id}/verify`: judges a problem's jury submissions and compares them with
//! their expected verdicts. The response streams one JSON object per line and ends with a summary.

use std::collections::BTreeSet;
use std::sync::Arc;

use actix_web::error::Error;
use actix_web::{HttpResponse, web};
use futures_util::stream;
use gavel_server::system::System;
use gavel_server::verify::ledger::{Cost, CostTracker};
use gavel_server::verify::options::VerifyOptions;
use gavel_server::verify::outcome::{Line, Verified};
use gavel_server::verify::package::{PackageVerifier, VerifyContext};
use gavel_service::Scope;
use judging::ids::ProblemId;
use judging::packages::ProblemPackage;
use judging::packages::report::ImportOrigin;
use parking_lot::Mutex;
use serde::Serialize;
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinHandle;
use utoipa::ToSchema;

use crate::error::{ApiError, Code};
use crate::middleware::identity::Authenticated;

/// The tenants that are verifying a problem. Each may verify one at a time, because a verification
/// occupies the slots that contestants leave free.
static VERIFYING: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// Counts a tenant as verifying until it is dropped.
struct Verifying(String);

impl Verifying {
    fn begin(tenant: &str) -> Result<Self, ApiError> {
        match VERIFYING.lock().insert(tenant.to_owned()) {
            true => Ok(Self(tenant.to_owned())),
            false => Err(ApiError::new(
                Code::Busy,
                "another problem is being verified",
            )),
        }
    }
}

impl Drop for Verifying {
    fn drop(&mut self) {
        VERIFYING.lock().remove(&self.0);
    }
}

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
#[expect(clippy::large_enum_variant, reason = "a line is serialised at once")]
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
        (status = 404, body = crate::error::ErrorBody), (status = 503, body = crate::error::ErrorBody)))]
pub(crate) async fn verify(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> Result<HttpResponse, ApiError> {
    let service = system.service();
    let package = service
        .problem_managed_by_caller(&caller, &ProblemId(id.into_inner()), Scope::Upload)
        .await?;
    let shown = service.shortest_problem_id(&caller, &package.id);
    let permit = Verifying::begin(caller.tenant.name_or_operator())?;
    let (sender, lines) = mpsc::unbounded_channel();
    let work = actix_web::rt::spawn(async move {
        let _permit = permit;
        work(&system, package, shown, &sender).await;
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
    shown: String,
    lines: &mpsc::UnboundedSender<String>,
) {
    let slots = system.service().slot_count().max(1);
    let context = VerifyContext {
        system,
        // Contestants go first: jury submissions have low priority, and only this many are queued
        // at a time.
        permits: Semaphore::new(slots),
        ledger: CostTracker::default(),
        options: VerifyOptions::default(),
    };
    let send = |line: VerifyLine<'_>| {
        // A disconnected client is noticed when the response is dropped.
        let _ = lines.send(serde_json::to_string(&line).unwrap_or_default() + "\n");
    };
    let examined = Arc::clone(&package);
    let unused = match supervision::blocking(move || ImportOrigin::of_package(&examined)).await {
        Ok(Ok(origin)) => origin.warnings(),
        _ => vec!["the package could not be searched for unused files".to_owned()],
    };
    let notify = |line: Line| send(VerifyLine::Submission(line));
    match PackageVerifier::new(&context, package, shown, &notify)
        .verify()
        .await
    {
        Ok(verified) => send(VerifyLine::Sums(Sums {
            summary: true,
            ok: verified.is_ok() && !verified.is_untested(),
            verified: Verified {
                warnings: [unused, verified.warnings].concat(),
                ..verified
            },
            cost: context.ledger.cost(slots),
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
