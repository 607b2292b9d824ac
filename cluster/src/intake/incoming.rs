//! An unparsed message from a producer, and the limits and permissions that apply to it.

use std::collections::BTreeMap;
use std::time::Duration;

use judging::ids::Timestamp;
use judging::run_spec::MaxLimits;
use judging::submissions::Priority;

/// The value of a header. Types that the intake does not use become [`HeaderValue::Other`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HeaderValue {
    /// UTF-8 text.
    Text(String),
    /// A boolean.
    Boolean(bool),
    /// A number, a list, a table, bytes that are not UTF-8, or void.
    Other,
}

/// A message as the broker delivered it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IncomingMessage {
    /// The media type, such as `application/json`.
    pub content_type: Option<String>,
    /// `utf-8` or absent.
    pub content_encoding: Option<String>,
    /// 2 means persistent.
    pub delivery_mode: Option<u8>,
    /// The producer's id of the message, used for deduplication.
    pub message_id: Option<String>,
    /// The `type` property.
    pub kind: Option<String>,
    /// The send time according to the producer, in seconds since the Unix epoch.
    pub timestamp: Option<u64>,
    /// The name of the producing application. Informational only.
    pub app_id: Option<String>,
    /// The publishing user. The broker rejects a `user_id` that differs from that of the
    /// connection.
    pub user_id: Option<String>,
    /// Echoed in replies.
    pub correlation_id: Option<String>,
    /// The reply queue.
    pub reply_to: Option<String>,
    /// The priority, from 0 to 9.
    pub priority: Option<u8>,
    /// The time to live in milliseconds, after which the producer no longer needs a verdict.
    pub expiration: Option<String>,
    /// The application headers.
    pub headers: BTreeMap<String, HeaderValue>,
    /// The raw body.
    pub body: Vec<u8>,
    /// When this process received the message.
    pub arrived_at: Timestamp,
}

impl IncomingMessage {
    /// Returns the value of a header if it is text.
    #[must_use]
    pub fn text_header(&self, header: &str) -> Option<&str> {
        match self.headers.get(header) {
            Some(HeaderValue::Text(text)) => Some(text),
            _ => None,
        }
    }
}

/// The permissions of one producer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProducerPermissions {
    /// The maximum priority. Higher priorities are lowered to it.
    pub highest: Priority,
    /// Whether its messages may name another tenant, as a multi-tenant platform needs.
    pub may_impersonate: bool,
    /// Name prefixes of additional queues that it may use for replies.
    pub reply_prefixes: Vec<String>,
}

impl Default for ProducerPermissions {
    fn default() -> Self {
        Self {
            highest: Priority::High,
            may_impersonate: false,
            reply_prefixes: Vec::new(),
        }
    }
}

/// The intake's size limits and producer permissions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IntakeBounds {
    /// The maximum size of a message body.
    pub body_bytes: usize,
    /// The maximum total size of a submission's files.
    pub source_bytes: usize,
    /// The maximum number of files.
    pub files: usize,
    /// The maximum limits of a run.
    pub run_limits: MaxLimits,
    /// How long a deferred request is held before it is requeued. Must be less than the broker's
    /// consumer timeout (30 minutes), which closes the whole channel.
    pub hold: Duration,
    /// The permissions of producers that are not in `producers`.
    pub default_producer: ProducerPermissions,
    /// Permissions by broker user name.
    pub producers: BTreeMap<String, ProducerPermissions>,
}

impl Default for IntakeBounds {
    fn default() -> Self {
        Self {
            body_bytes: 256 * 1024,
            source_bytes: 128 * 1024,
            files: 64,
            run_limits: MaxLimits {
                time: Duration::from_secs(60),
                memory_bytes: 2 << 30,
            },
            hold: Duration::from_mins(20),
            default_producer: ProducerPermissions::default(),
            producers: BTreeMap::new(),
        }
    }
}

impl IntakeBounds {
    /// Returns the permissions of a broker user.
    #[must_use]
    pub fn producer_permissions(&self, user: &str) -> &ProducerPermissions {
        self.producers.get(user).unwrap_or(&self.default_producer)
    }
}
