//! Reports unknown body fields in `warnings`, or rejects them with `Prefer: handling=strict` (RFC
//! 7240, 4.4).

use actix_web::HttpRequest;
use judging::drafts::{prefers_strict_handling, unknown_field_warnings};
use judging::metadata::INVALID_METADATA_WARNING;

use crate::error::{ApiError, Code};

/// The warnings for these fields, which are JSON pointers.
pub(crate) fn warnings(request: &HttpRequest, unknown: &[String]) -> Result<Vec<String>, ApiError> {
    let warnings = unknown_field_warnings(unknown);
    let preferences = request.headers().get_all("prefer");
    if !warnings.is_empty()
        && prefers_strict_handling(preferences.filter_map(|it| it.to_str().ok()))
    {
        let field = if unknown[0] == INVALID_METADATA_WARNING {
            "/metadata"
        } else {
            &unknown[0]
        };
        return Err(ApiError::new(Code::InvalidRequest, warnings.join("; ")).at(field));
    }
    Ok(warnings)
}
