//! Decides where a replica starts reading when it attaches to the stream, and whether the stream is
//! still the one that it read before.
//!
//! **Invariant**: a replica resumes only if the message at its offset is the one that it folded
//! there. The offset alone proves nothing, because a stream that lost its tail or was recreated
//! reuses offsets.

/// A replica's position in the stream, stored in the same transaction as the fold.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReplicaPosition {
    /// Offset of the last folded message.
    pub offset: u64,
    /// Identifies the message at `offset`. It must identify one *publish*, not one event. A
    /// handover can republish the same event at the same offset of a recreated stream, with
    /// different messages before it.
    pub anchor: String,
}

/// Where to start reading.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartOffset {
    /// At the first available message.
    FromStart,
    /// At this offset, inclusive. Its message is the anchor.
    At(u64),
}

/// The result of comparing the stream with the replica's position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StreamContinuity {
    /// The stream is the one that the replica knows. Continue reading.
    Resumed,
    /// The stream lost its tail or was recreated. The replica needs a history again.
    Regressed,
    /// Retention has deleted messages that the replica has not read. A recreated stream with a hole
    /// at the replica's offset looks the same.
    Gap,
}

/// Returns where a replica starts reading.
#[must_use]
pub fn start_offset(stored: Option<&ReplicaPosition>) -> StartOffset {
    stored.map_or(StartOffset::FromStart, |stored| {
        StartOffset::At(stored.offset)
    })
}

/// Classifies the stream by its last offset and the first delivery.
///
/// `last_in_stream` is the offset delivered to a consumer at "last", or `None` for an empty stream.
/// `first` holds the offset and anchor of the first delivery. While it is `None`, the last offset
/// alone decides, and the caller calls again after the delivery. The early call matters, because a
/// consumer that attaches past the end never receives a delivery.
#[must_use]
pub fn classify_first_delivery(
    stored: Option<&ReplicaPosition>,
    last_in_stream: Option<u64>,
    first: Option<(u64, &str)>,
) -> StreamContinuity {
    let Some(stored) = stored else {
        return match first {
            // The first message ever has offset 0, so retention must have deleted the start.
            Some((offset, _)) if offset > 0 => StreamContinuity::Gap,
            _ => StreamContinuity::Resumed,
        };
    };
    if last_in_stream.is_none_or(|last| last < stored.offset) {
        return StreamContinuity::Regressed;
    }
    match first {
        None => StreamContinuity::Resumed,
        Some((offset, anchor)) if offset == stored.offset && anchor == stored.anchor => {
            StreamContinuity::Resumed
        }
        Some((offset, _)) if offset > stored.offset => StreamContinuity::Gap,
        Some(_) => StreamContinuity::Regressed,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(offset: u64) -> ReplicaPosition {
        ReplicaPosition {
            offset,
            anchor: format!("m{offset}"),
        }
    }

    fn check(
        stored: Option<u64>,
        last: Option<u64>,
        first: Option<(u64, &str)>,
        found: StreamContinuity,
    ) {
        let stored = stored.map(at);
        assert_eq!(
            classify_first_delivery(stored.as_ref(), last, first),
            found,
            "{stored:?} {last:?} {first:?}"
        );
    }

    #[test]
    fn replica_attaches_at_its_own_last_offset() {
        assert_eq!(start_offset(None), StartOffset::FromStart);
        assert_eq!(start_offset(Some(&at(7))), StartOffset::At(7));
    }

    #[test]
    fn anchor_message_distinguishes_a_recreated_stream() {
        check(Some(7), Some(7), Some((7, "m7")), StreamContinuity::Resumed);
        check(Some(7), Some(9), Some((7, "m7")), StreamContinuity::Resumed);
        check(
            Some(7),
            Some(9),
            Some((7, "other")),
            StreamContinuity::Regressed,
        );
        check(
            Some(7),
            Some(9),
            Some((3, "m3")),
            StreamContinuity::Regressed,
        );
    }

    #[test]
    fn position_past_the_end_is_detected_without_a_delivery() {
        check(Some(7), Some(6), None, StreamContinuity::Regressed);
        check(Some(7), None, None, StreamContinuity::Regressed);
        check(Some(0), None, None, StreamContinuity::Regressed);
        check(Some(7), Some(7), None, StreamContinuity::Resumed);
    }

    #[test]
    fn position_before_the_retained_messages_is_a_gap() {
        check(
            Some(5),
            Some(9000),
            Some((8820, "m8820")),
            StreamContinuity::Gap,
        );
        check(
            None,
            Some(9000),
            Some((8820, "m8820")),
            StreamContinuity::Gap,
        );
    }

    #[test]
    fn fresh_replica_accepts_an_empty_or_complete_stream() {
        check(None, None, None, StreamContinuity::Resumed);
        check(None, Some(3), None, StreamContinuity::Resumed);
        check(None, Some(3), Some((0, "m0")), StreamContinuity::Resumed);
    }
}
