//! The actions on the schedule of a contest. Each responds with the contest.

use actix_web::http::StatusCode;
use actix_web::{HttpRequest, web};
use contests::ScheduleAction;
use gavel_service::contests::views::{ContestForm, ContestView};
use gavel_service::{Caller, Service};
use judging::ids::ContestId;
use judging::times::parse_human_duration;
use serde::Deserialize;
use utoipa::ToSchema;

use super::contest_editing::{ApiResult, MAX_SMALL_BYTES, form_of, read, respond};
use crate::error::{ApiError, Code, ErrorBody};
use crate::middleware::identity::Authenticated;

/// An extension of a contest.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ContestExtension {
    /// A length such as `15m` or `0:15:00`.
    #[schema(example = "15m")]
    by: String,
}

/// Defines the handler of an action that has no request body.
macro_rules! action {
    ($name:ident, $action:ident, $path:tt, $operation:tt, $summary:tt) => {
        #[utoipa::path(post, path = $path, operation_id = $operation, summary = $summary, tag = "contests",
            params(("id" = String, Path, description = "a contest's id"), ContestForm),
            responses((status = 200, body = ContestView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody), (status = 412, body = ErrorBody)))]
        pub(crate) async fn $name(
            service: web::Data<Service>,
            Authenticated(caller): Authenticated,
            request: HttpRequest,
            id: web::Path<ContestId>,
        ) -> ApiResult {
            act(&service, &caller, &request, &id, ScheduleAction::$action).await
        }
    };
}

action!(
    start,
    Start,
    "/api/v1/contests/{id}/start",
    "start_contest",
    "Starts a contest now, and keeps its length."
);
action!(
    pause,
    Pause,
    "/api/v1/contests/{id}/pause",
    "pause_contest",
    "Stops the clock of a contest. Before the start, it holds the countdown."
);
action!(
    resume,
    Resume,
    "/api/v1/contests/{id}/resume",
    "resume_contest",
    "Starts the clock again. All later times move by the length of the pause."
);
action!(
    freeze,
    Freeze,
    "/api/v1/contests/{id}/freeze",
    "freeze_contest",
    "Freezes the public scoreboard now."
);
action!(
    end,
    End,
    "/api/v1/contests/{id}/end",
    "end_contest",
    "Ends a contest now. Extra time goes on until the contest is ended again."
);
action!(
    thaw,
    Thaw,
    "/api/v1/contests/{id}/thaw",
    "thaw_contest",
    "Shows all results of a contest that has ended."
);
action!(
    finalise,
    Finalise,
    "/api/v1/contests/{id}/finalise",
    "finalise_contest",
    "Declares the results final. It fails while anything is unjudged, a judge error or unanswered."
);
action!(
    reopen,
    Reopen,
    "/api/v1/contests/{id}/reopen",
    "reopen_contest",
    "Makes final results provisional again, so that the contest can be changed."
);

/// Moves the end of a contest and of every window. A freeze that has begun stays where it is.
#[utoipa::path(post, path = "/api/v1/contests/{id}/extend", operation_id = "extend_contest", tag = "contests", request_body = ContestExtension,
    params(("id" = String, Path, description = "a contest's id"), ContestForm),
    responses((status = 200, body = ContestView), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody), (status = 412, body = ErrorBody)))]
pub(crate) async fn extend(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    id: web::Path<ContestId>,
    body: web::Payload,
) -> ApiResult {
    service.require_organiser(&caller)?;
    let ContestExtension { by } = read(&request, body, MAX_SMALL_BYTES).await?;
    let invalid = || ApiError::new(Code::InvalidRequest, "by must be like 15m, 1h or 0:15:00");
    let by = parse_human_duration(&by).ok_or_else(invalid)?;
    act(&service, &caller, &request, &id, ScheduleAction::Extend(by)).await
}

async fn act(
    service: &Service,
    caller: &Caller,
    request: &HttpRequest,
    id: &ContestId,
    action: ScheduleAction,
) -> ApiResult {
    let form = form_of(request)?;
    let contest = service
        .apply_schedule_action(caller, id, form, action)
        .await?;
    Ok(respond(StatusCode::OK, &contest))
}
