//! How long the broker keeps the messages of the stream.
//!
//! RabbitMQ deletes a segment when it is closed and its newest message has the stream's maximum
//! age. It closes a segment only when that is full, and 3.10 compares ages only at that moment. So
//! a message leaves in time only if segments are [filled](crate::stream_log::PaddingJob).
//!
//! The arguments of an existing stream cannot change. AMQP reveals them only in the refusal of a
//! declaration with other values.

use std::time::Duration;

use lapin::Connection;
use lapin::types::{AMQPValue, FieldTable};

use super::Topology;
use super::arguments::{MAX_AGE, MAX_BYTES, SEGMENT_BYTES};
use super::declaring::{declare_queue, throw_away};
use crate::broker::BrokerError;

const DAY: Duration = Duration::from_hours(24);
/// The arguments in which an existing stream may differ.
const RETENTION_ARGUMENTS: [&str; 3] = [MAX_AGE, MAX_BYTES, SEGMENT_BYTES];
/// The size of segments in a stream that was declared without one.
const BROKER_SEGMENT_BYTES: u64 = 500_000_000;
/// The longest time between two paddings.
const MAX_PADDING_INTERVAL: Duration = Duration::from_hours(3 * 24);

/// The arguments of a stream that decide when its messages are deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StreamRetention {
    pub(crate) max_age: Duration,
    pub(crate) segment_bytes: u64,
}

impl StreamRetention {
    /// The largest values that a release has declared. They apply while the real ones are unknown.
    pub(crate) const LONGEST: Self = Self {
        max_age: Duration::from_hours(90 * 24),
        segment_bytes: 50_000_000,
    };

    /// Returns how often a segment must be filled.
    pub(crate) fn padding_interval(self) -> Duration {
        (self.max_age / 7).min(MAX_PADDING_INTERVAL)
    }

    /// Returns the time within which a message leaves the broker's files. One padding closes its
    /// segment, one has it deleted when it is old enough, and a third interval is for outages.
    pub(crate) fn deadline(self) -> Duration {
        self.max_age.saturating_add(3 * self.padding_interval())
    }

    fn of(arguments: &FieldTable) -> Option<Self> {
        let AMQPValue::LongString(age) = arguments.inner().get(MAX_AGE)? else {
            return None;
        };
        let segment_bytes = match arguments.inner().get(SEGMENT_BYTES) {
            Some(bytes) => u64::try_from(bytes.as_long_long_int()?).ok()?,
            None => BROKER_SEGMENT_BYTES,
        };
        Some(Self {
            max_age: parse_age(&age.to_string())?,
            segment_bytes,
        })
    }
}

impl Topology {
    /// Asks the broker for the retention of the existing stream, and logs how it differs from that
    /// of a new one.
    pub(crate) async fn stream_retention(
        &self,
        connection: &Connection,
    ) -> Result<StreamRetention, BrokerError> {
        let found = self.stream_arguments(connection).await?;
        let Some((retention, found)) = found.and_then(|it| Some((StreamRetention::of(&it)?, it)))
        else {
            tracing::warn!("the stream's maximum age is unknown; erasures assume 90 days");
            return Ok(StreamRetention::LONGEST);
        };
        let wanted = self.stream().arguments;
        let differs = |name: &str| found.inner().get(name) != wanted.inner().get(name);
        if differs(MAX_BYTES) {
            tracing::warn!("the stream was created with another amqp.stream_size, and keeps it");
        }
        if differs(MAX_AGE) {
            let days = retention.deadline().as_secs().div_ceil(DAY.as_secs());
            tracing::info!(
                "the stream was created with another maximum age: erased text leaves it within \
                 {days} days"
            );
        }
        Ok(retention)
    }

    /// Declares the stream with each value that the broker names, until it agrees. Returns `None`
    /// if it does not tell.
    async fn stream_arguments(
        &self,
        connection: &Connection,
    ) -> Result<Option<FieldTable>, BrokerError> {
        let mut stream = self.stream();
        for _ in 0..=RETENTION_ARGUMENTS.len() {
            let channel = throw_away(connection).await?;
            let reason = match declare_queue(&channel, &stream).await {
                Ok(()) => return Ok(Some(stream.arguments)),
                Err(BrokerError::Topology { reason, .. }) => reason,
                Err(BrokerError::Permission { .. }) => break,
                Err(error) => return Err(error),
            };
            let Some(corrected) = with_current_value(&stream.arguments, &reason) else {
                break;
            };
            stream.arguments = corrected;
        }
        Ok(None)
    }
}

/// Whether a declaration failed because the stream exists with another size or age. Such a stream
/// is usable, unless it has no age at all and so would keep erased text.
pub(super) fn is_other_retention(topology: &Topology, error: &BrokerError) -> bool {
    let BrokerError::Topology { queue, reason } = error else {
        return false;
    };
    let is_usable = |argument| argument != MAX_AGE || !reason.ends_with("current is none");
    *queue == topology.event_stream() && differing_argument(reason).is_some_and(is_usable)
}

fn differing_argument(reason: &str) -> Option<&'static str> {
    let mut all = RETENTION_ARGUMENTS.into_iter();
    all.find(|argument| reason.contains(&format!("arg '{argument}'")))
}

/// Returns the arguments with the value that a refusal names as the current one.
fn with_current_value(arguments: &FieldTable, reason: &str) -> Option<FieldTable> {
    let argument = differing_argument(reason)?;
    let (_, current) = reason.rsplit_once("current is ")?;
    let mut arguments = arguments.inner().clone();
    if current == "none" {
        arguments.remove(argument);
        return Some(arguments.into());
    }
    let text = current.split('\'').nth(1)?;
    let value = match argument {
        MAX_AGE => AMQPValue::LongString(text.into()),
        _ => AMQPValue::LongLongInt(text.parse().ok()?),
    };
    arguments.insert(argument.into(), value);
    Some(arguments.into())
}

/// Parses an age such as `90D`, with RabbitMQ's units.
fn parse_age(text: &str) -> Option<Duration> {
    let (count, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    let unit = match unit {
        "Y" => 365 * DAY,
        "M" => 30 * DAY,
        "D" => DAY,
        "h" => Duration::from_hours(1),
        "m" => Duration::from_mins(1),
        "s" => Duration::from_secs(1),
        _ => return None,
    };
    unit.checked_mul(count.parse().ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(argument: &str, current: &str) -> String {
        format!(
            "PRECONDITION_FAILED - inequivalent arg '{argument}' for queue 'gavel.v1.events' in \
             vhost '/': received '1' but current is {current}"
        )
    }

    fn retention_after(argument: &str, current: &str) -> Option<StreamRetention> {
        let declared = Topology::default().stream().arguments;
        StreamRetention::of(&with_current_value(&declared, &refusal(argument, current))?)
    }

    #[test]
    fn erased_text_leaves_a_new_stream_as_soon_as_it_leaves_the_store() {
        let new = StreamRetention::of(&Topology::default().stream().arguments).unwrap();
        let deadline_ms = i64::try_from(new.deadline().as_millis()).unwrap();
        assert_eq!(deadline_ms, store::ERASED_TEXT_DEADLINE_MS);
        assert_eq!(StreamRetention::LONGEST.deadline(), 99 * DAY);
    }

    #[test]
    fn current_values_are_read_from_a_refusal() {
        let age = |current| Some(retention_after(MAX_AGE, current)?.max_age);
        assert_eq!(age("'90D'"), Some(90 * DAY));
        assert_eq!(age("'1Y'"), Some(365 * DAY));
        assert_eq!(age("'7s'"), Some(Duration::from_secs(7)));
        for unknown in ["none", "'9", "''", "'9é'", "'-1D'", "..."] {
            assert_eq!(age(unknown), None, "{unknown}");
        }
        let bytes = |current| Some(retention_after(SEGMENT_BYTES, current)?.segment_bytes);
        assert_eq!(bytes("'20480'"), Some(20_480));
        assert_eq!(bytes("the value '7' of type 'signedint'"), Some(7));
        assert_eq!(bytes("none"), Some(BROKER_SEGMENT_BYTES));
    }

    #[test]
    fn stream_may_differ_only_in_its_retention_and_must_have_an_age() {
        let topology = Topology::default();
        let is_usable = |argument, current| {
            let error = BrokerError::Topology {
                queue: topology.event_stream(),
                reason: refusal(argument, current),
            };
            is_other_retention(&topology, &error)
        };
        assert!(is_usable(MAX_AGE, "'90D'") && is_usable(MAX_BYTES, "none"));
        assert!(!is_usable(MAX_AGE, "none") && !is_usable("x-queue-type", "'quorum'"));
    }
}
