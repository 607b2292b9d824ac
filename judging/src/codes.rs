//! The table of error codes that HTTP, WebSocket and RabbitMQ share. The package loader has its own
//! codes for the rules that a package breaks.
//!
//! **Invariant**: a released row does not change, because clients depend on it.

use std::fmt;

/// The HTTP status of all the package loader's codes.
pub const INVALID_PACKAGE_STATUS: u16 = 422;

/// Defines [`Code`] from rows of a variant, a name, an HTTP status and a description.
macro_rules! codes {
    ($($variant:ident: $name:literal, $status:literal, $description:literal;)+) => {
        /// A stable, machine-readable error code.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum Code {
            $(#[doc = $description] $variant,)+
        }

        /// The name, status and description of each code, in the order of the variants.
        pub const ROWS: &[(&str, u16, &str)] = &[$(($name, $status, $description),)+];
    };
}

codes! {
    InvalidId: "invalid_id", 400, "The id is invalid";
    InvalidMessageId: "invalid_message_id", 400, "The message id is invalid";
    InvalidProperty: "invalid_property", 400, "A property is invalid";
    InvalidRequest: "invalid_request", 400, "The request is invalid";
    MalformedJson: "malformed_json", 400, "The body is not JSON";
    NotPersistent: "not_persistent", 400, "The message is not persistent";
    UnknownType: "unknown_type", 400, "The message type is unknown";
    MissingUserId: "missing_user_id", 401, "The producer is not known";
    Unauthorized: "unauthorized", 401, "The credentials are missing or invalid";
    ContestNotStarted: "contest_not_started", 403, "The contest has not started";
    ContestOver: "contest_over", 403, "The contest is over";
    ContestPaused: "contest_paused", 403, "The contest is paused";
    NoTriesLeft: "no_tries_left", 403, "The team has used all its tries for the problem";
    Forbidden: "forbidden", 403, "The caller lacks the permission";
    ForbiddenOrigin: "forbidden_origin", 403, "The origin or the host name of the request is not allowed";
    ForbiddenReplyTo: "forbidden_reply_to", 403, "The reply queue is not allowed";
    ForbiddenTenant: "forbidden_tenant", 403, "The tenant is not allowed";
    ContestNotFound: "contest_not_found", 404, "The contest was not found";
    NotFound: "not_found", 404, "There is no such resource";
    ProblemNotFound: "problem_not_found", 404, "The problem was not found";
    SubmissionNotFound: "submission_not_found", 404, "The submission was not found";
    VersionNotFound: "version_not_found", 404, "The problem has no such version";
    MethodNotAllowed: "method_not_allowed", 405, "The resource does not support the method";
    RequestTimeout: "request_timeout", 408, "The request arrived too slowly";
    AlreadyExecuted: "already_executed", 409,
        "The request with this key was executed, but its response is unavailable";
    AlreadyJudged: "already_judged", 409, "The submission already has a verdict";
    Conflict: "conflict", 409, "The request conflicts with the current state";
    IdConflict: "id_conflict", 409, "The id belongs to another submission";
    IdempotencyConflict: "idempotency_conflict", 409, "The key belongs to another request";
    ImportCancelled: "import_cancelled", 409, "The import job was cancelled";
    ProblemEdited: "problem_edited", 409, "The upload would undo a change on the server";
    ProblemInUse: "problem_in_use", 409, "A contest or a submission needs the problem";
    ProblemNotUploaded: "problem_not_uploaded", 409, "The problem is in a configured directory";
    Expired: "expired", 410, "The message has expired";
    ContestChanged: "contest_changed", 412, "The contest has changed since it was read";
    PreconditionFailed: "precondition_failed", 412, "The resource lacks the ETag in If-Match";
    ProblemChanged: "problem_changed", 412, "The problem has changed since it was read";
    BodyTooLarge: "body_too_large", 413, "The body is too large";
    PackageTooLarge: "package_too_large", 413, "The package is too large";
    QuotaDisk: "quota_disk", 413, "The tenant's disk quota is exceeded";
    SourceTooLarge: "source_too_large", 413, "The source is too large";
    UnsupportedMediaType: "unsupported_media_type", 415,
        "The content type or encoding is not supported";
    InvalidFileName: "invalid_file_name", 422, "The file name is invalid";
    InvalidProblemId: "invalid_problem_id", 422, "The problem id is invalid";
    InvalidSource: "invalid_source", 422, "The source is not text";
    LanguageUnavailable: "language_unavailable", 422, "The language is unavailable";
    ProblemNotInContest: "problem_not_in_contest", 422, "The contest does not have this problem";
    UnknownContest: "unknown_contest", 422, "There is no such contest";
    UnknownLanguage: "unknown_language", 422, "The language is unknown";
    UnknownProblem: "unknown_problem", 422, "There is no such problem";
    UnknownTeam: "unknown_team", 422, "There is no such team";
    QuotaDay: "quota_day", 429, "The quota per day is exceeded";
    QuotaMinute: "quota_minute", 429, "The quota per minute is exceeded";
    RateLimited: "rate_limited", 429, "The client's rate limit is exceeded";
    RateLimitedAddress: "rate_limited_address", 429, "The address's rate limit is exceeded";
    TooManyLogins: "too_many_logins", 429, "There were too many wrong passwords";
    TooManyMessages: "too_many_messages", 429, "The session sends too many messages";
    TooManyTopics: "too_many_topics", 429, "The session has too many subscriptions";
    TooManyWorkspaces: "too_many_workspaces", 429, "Too many workspaces are active";
    Internal: "internal", 500, "An internal error occurred";
    BrokerUnavailable: "broker_unavailable", 503, "The broker is unavailable";
    Busy: "busy", 503, "The server is busy or not ready";
    Draining: "draining", 503, "The server is stopping";
    ImportFailed: "import_failed", 503, "The import job failed";
    IssuerUnavailable: "issuer_unavailable", 503, "The token issuer's keys cannot be fetched";
    ObjectStoreUnavailable: "object_store_unavailable", 503, "The object store is unavailable";
    Overloaded: "overloaded", 503, "The queue is full";
    ProblemUnavailable: "problem_unavailable", 503, "The files of the problem are missing";
    ReplicaBehind: "replica_behind", 503, "The gateway has not caught up yet";
    StoreBusy: "store_busy", 503, "The store has too many pending writes";
    StoreFailed: "store_failed", 503, "The write was not confirmed";
    StoreFull: "store_full", 503, "The store's disk is full";
    StoreTimeout: "store_timeout", 503, "The write was not confirmed in time";
    StoreUnavailable: "store_unavailable", 503, "The store is unavailable";
    TooManyBodies: "too_many_bodies", 503, "The memory for request bodies is full";
    TooManyClients: "too_many_clients", 503, "Too many clients are active";
    TooManySessions: "too_many_sessions", 503, "Too many sessions are open";
    WaitTooLong: "wait_too_long", 503, "The expected time in the queue is too long";
    BackendUnavailable: "wall_unavailable", 503, "No suitable sandbox backend is working";
    WorkspacesUnavailable: "workspaces_unavailable", 503, "No host can serve the workspace";
}

impl Code {
    /// Returns the code as clients see it.
    #[must_use]
    pub const fn name(self) -> &'static str {
        ROWS[self as usize].0
    }

    /// Returns the HTTP status.
    #[must_use]
    pub const fn status(self) -> u16 {
        ROWS[self as usize].1
    }

    /// Returns a one-line description. A rejection on RabbitMQ has it as its `title`.
    #[must_use]
    pub const fn description(self) -> &'static str {
        ROWS[self as usize].2
    }
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::ROWS;

    #[test]
    fn names_are_unique() {
        let mut seen = HashSet::new();
        for (name, ..) in ROWS {
            assert!(seen.insert(name), "{name} has two rows");
        }
    }
}
