//! Whom to tell of a submission, and what.

use serde::{Deserialize, Serialize};

/// What a receiver can be told of, in the order in which it happens.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Stage {
    /// It is on disk.
    Accepted,
    /// It has its verdict or outcome.
    Finished,
}

/// What a receiver is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Form {
    /// An event with what the submission's owner sees.
    Owner,
    /// An event with what staff see.
    Staff,
    /// A callback of Judge0.
    Judge0,
}

/// A receiver, as it is stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Webhook {
    /// Where it is.
    pub url: String,
    /// What it is told of.
    pub events: Vec<Stage>,
    /// The fields that it wants; all if there are none.
    pub fields: Vec<String>,
    /// What it is sent.
    pub form: Form,
    /// Its signing secret, encrypted; `None` for that of the tenant.
    pub sealed: Option<String>,
}
