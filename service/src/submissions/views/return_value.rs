//! The value that a submitted function returned for a sample testcase.

use judging::judgements::RunReport;
use judging::outputs::{OutputCompleteness, RETURN_VALUE};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The value that a function returned. Only samples of function problems have one.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ReturnValue {
    /// The returned value, as JSON text.
    #[serde(skip_serializing_if = "Option::is_none")]
    return_value: Option<String>,
    /// Whether the returned value was truncated.
    #[serde(skip_serializing_if = "Option::is_none")]
    return_value_truncated: Option<bool>,
}

impl From<&RunReport> for ReturnValue {
    fn from(run: &RunReport) -> Self {
        let value = run.output(RETURN_VALUE);
        let value = value.filter(|it| it.kept != OutputCompleteness::Expired);
        Self {
            return_value: value.map(|it| String::from_utf8_lossy(it.content).into_owned()),
            return_value_truncated: value.map(|it| it.kept == OutputCompleteness::Cut),
        }
    }
}
