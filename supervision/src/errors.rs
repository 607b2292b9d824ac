//! Formats errors for logs and statuses.

/// Formats an error and all its sources on one line.
#[must_use]
pub fn format_error_chain(error: &dyn std::error::Error) -> String {
    let chain = std::iter::successors(Some(error), |error| error.source());
    Vec::from_iter(chain.map(ToString::to_string)).join(": ")
}
