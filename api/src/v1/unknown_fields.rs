//! Reports unknown body fields in `warnings`, or rejects them with `Prefer: handling=strict` (RFC
//! 7240, 4.4).

use actix_web::HttpRequest;

use crate::error::{ApiError, Code};

/// The maximum number of fields to report, and characters of each. This bounds the response size.
const NAMED: (usize, usize) = (16, 80);

/// The warnings for these fields, which are JSON pointers.
pub(crate) fn warnings(request: &HttpRequest, unknown: &[String]) -> Result<Vec<String>, ApiError> {
    let (fields, characters) = NAMED;
    let warn = |field: &String| format!("the field {field:.characters$} is unknown or duplicated");
    let warnings: Vec<_> = unknown.iter().take(fields).map(warn).collect();
    if !warnings.is_empty() && is_strict(request) {
        return Err(ApiError::new(Code::InvalidRequest, warnings.join("; ")));
    }
    Ok(warnings)
}

fn is_strict(request: &HttpRequest) -> bool {
    let lines = request
        .headers()
        .get_all("prefer")
        .filter_map(|it| it.to_str().ok());
    let mut all = lines
        .flat_map(|line| line.split(','))
        .filter_map(|one| one.split(';').next()?.split_once('='));
    let handling = all.find(|(name, _)| name.trim().eq_ignore_ascii_case("handling"));
    handling.is_some_and(|(_, value)| value.trim().trim_matches('"') == "strict")
}
