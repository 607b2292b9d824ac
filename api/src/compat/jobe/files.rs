//! Support files, which a client uploads under ids of its choice and then lists in runs.

use std::collections::BTreeMap;

use actix_web::{HttpRequest, HttpResponse, web};
use gavel_service::{Caller, Refusal, Service};
use judging::bytes::from_base64;
use judging::run_spec::{File, MAX_TOTAL_FILE_BYTES, RunSpec};

use super::{API, CompatResult, Failure, Foreign, invalid};
use crate::middleware::bodies::Reservation;

pub(super) fn is_id(id: &str) -> bool {
    (8..=255).contains(&id.len()) && id.bytes().all(|byte| byte.is_ascii_alphanumeric())
}

pub(super) async fn put(
    foreign: web::Data<Foreign>,
    request: HttpRequest,
    id: web::Path<String>,
    payload: web::Payload,
) -> CompatResult {
    let (caller, json, _reservation) = foreign
        .authenticate_and_read(API, &request, payload)
        .await?;
    if !is_id(&id) {
        return Err(invalid(
            "put: a file id must be 8 to 255 letters and digits",
        ));
    }
    let text = json["file_contents"].as_str();
    let text = text.ok_or_else(|| invalid("put: missing file_contents parameter"))?;
    let content = from_base64(text)
        .map_err(|_| invalid(format!("put: contents of file {id} are not valid base-64")))?;
    drop(json);
    let max = foreign.config.jobe.daily_uploads.0;
    let runs = foreign.service().runs();
    let stored = runs.put_run_file(&caller, &id, &content, max);
    stored.await.map_err(|it| API.failure(it))?;
    Ok(HttpResponse::NoContent().finish())
}

pub(super) async fn check(
    foreign: web::Data<Foreign>,
    request: HttpRequest,
    id: web::Path<String>,
) -> CompatResult {
    let caller = foreign.caller(API, &request).await?;
    found(foreign.service().runs().run_file(&caller, &id))?;
    Ok(HttpResponse::NoContent().finish())
}

/// Adds the files whose ids are `listed` by name. As in Jobe, one may replace the source.
pub(super) async fn add(
    service: &Service,
    caller: &Caller,
    listed: BTreeMap<String, String>,
    spec: &mut RunSpec,
    reservation: &mut Reservation,
) -> Result<(), Failure> {
    let mut total = 0;
    for (name, id) in listed {
        let file = found(service.runs().run_file(caller, &id))?;
        total += file.bytes as u64;
        if total > MAX_TOTAL_FILE_BYTES {
            return Err(invalid(format!(
                "the files of a run can have at most {MAX_TOTAL_FILE_BYTES} bytes in total"
            )));
        }
        reservation.grow(file.bytes).map_err(|it| API.failure(it))?;
        let content = found(service.runs().read_run_file(&file).await)?;
        match spec.files.first_mut().filter(|it| it.path == name) {
            Some(source) => source.content = content,
            None => spec.files.push(File::data_file(&name, content)),
        }
    }
    Ok(())
}

/// After a 404, CodeRunner uploads its files and tries again.
fn found<T>(result: Result<Option<T>, Refusal>) -> Result<T, Failure> {
    const MISSING: &str = "One or more of the specified files is missing/unavailable";
    let found = result.map_err(|it| API.failure(it))?;
    found.ok_or_else(|| Failure::new(404, MISSING.into()))
}
