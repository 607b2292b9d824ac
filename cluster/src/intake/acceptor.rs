//! The interface through which the intake submits requests to its gateway.

use std::time::Duration;

use futures_util::future::BoxFuture;
use judging::ids::{TenantId, Timestamp};

use super::{ProblemDetails, ResultPayload, SubmissionRequest};

/// A request was accepted and is durable.
#[derive(Clone, Debug)]
pub struct AcceptedRequest {
    /// Its sequence number in the event log.
    pub seq: u64,
    /// Whether the message is a duplicate of one that was accepted earlier.
    pub repeated: bool,
    /// The tenant that the producer belongs to.
    pub tenant: TenantId,
    /// The warnings of the request, and those that accepting it added.
    pub warnings: Vec<String>,
    /// The verdict, if a repeated request already has one. It is sent to the producer immediately.
    pub verdict: Option<ResultPayload>,
}

/// A request was not accepted.
#[derive(Clone, Debug)]
pub enum IntakeRefusal {
    /// Temporary: the queue is full, or the broker accepts no messages.
    Later {
        /// The delay before the next attempt.
        retry_after: Duration,
    },
    /// Permanent: the request refers to something that does not exist, or another submission has
    /// its id.
    Never(ProblemDetails),
}

/// Creates submissions from requests. A request may be passed twice, with the same id.
pub trait Acceptor: Send + Sync {
    /// Accepts a request. Returns when it is as durable as after an HTTP `202`.
    fn accept(
        &self,
        request: SubmissionRequest,
    ) -> BoxFuture<'static, Result<AcceptedRequest, IntakeRefusal>>;

    /// Returns the queues of the feeds of a producer's tenant, which get its rejections.
    fn feed_queues(&self, _producer: TenantId) -> BoxFuture<'static, Vec<String>> {
        Box::pin(std::future::ready(Vec::new()))
    }

    /// Whether this gateway can accept requests. If not, the intake leaves them to other gateways.
    fn is_open(&self) -> bool {
        true
    }

    /// Whether a request's time of expiry is over.
    fn has_passed(&self, time: Timestamp) -> bool {
        time <= supervision::clock::wall_now()
    }

    /// Whether this request was accepted earlier. If so, it is passed on even after it has expired,
    /// so that its producer receives the result.
    fn knows(&self, _request: &SubmissionRequest) -> bool {
        false
    }
}
