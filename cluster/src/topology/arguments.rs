//! Queue arguments. The broker ignores unknown arguments, so each name is spelled only here.

use lapin::types::{AMQPValue, FieldTable};

use super::{
    POOL_KINDS, PRIORITY_QUEUE_SUFFIXES, Topology, UNLIMITED_DELIVERIES, UNSTARTED_JOB_ROUTING_KEY,
};
use crate::protocol::PROTOCOL;

/// Redeliveries of a job before it goes to quarantine.
const JOB_LIMIT: i64 = 3;
/// Redeliveries of a job in quarantine before it is dead-lettered.
const QUARANTINE_LIMIT: i64 = 2;
/// Redeliveries of a producer's message to gateways before it is dead-lettered.
pub(crate) const INTAKE_LIMIT: i64 = 5;
pub(super) const MAX_AGE: &str = "x-max-age";
pub(super) const MAX_BYTES: &str = "x-max-length-bytes";
pub(super) const SEGMENT_BYTES: &str = "x-stream-max-segment-size-bytes";

/// A queue as this version declares it.
#[derive(Clone, Debug)]
pub(crate) struct Queue {
    pub(crate) name: String,
    pub(crate) arguments: FieldTable,
    pub(crate) bindings: Vec<Binding>,
}

/// A queue's binding to an exchange.
#[derive(Clone, Debug)]
pub(crate) struct Binding {
    pub(crate) exchange: String,
    pub(crate) key: String,
}

impl Queue {
    pub(super) fn new(name: String, arguments: Arguments, bindings: Vec<Binding>) -> Self {
        Self {
            name,
            arguments: arguments.0,
            bindings,
        }
    }
}

/// A builder for a table of arguments.
#[derive(Clone, Debug, Default)]
pub(super) struct Arguments(pub(super) FieldTable);

impl Arguments {
    fn text(mut self, name: &str, value: impl Into<String>) -> Self {
        self.0
            .insert(name.into(), AMQPValue::LongString(value.into().into()));
        self
    }

    fn number(mut self, name: &str, value: i64) -> Self {
        self.0.insert(name.into(), AMQPValue::LongLongInt(value));
        self
    }

    fn yes(mut self, name: &str) -> Self {
        self.0.insert(name.into(), AMQPValue::Boolean(true));
        self
    }

    fn quorum(limit: i64) -> Self {
        Self::default()
            .text("x-queue-type", "quorum")
            .number("x-delivery-limit", limit)
    }

    fn stream(bytes: u64) -> Self {
        let bytes = i64::try_from(bytes).unwrap_or(i64::MAX);
        // Retention drops whole segments; the default of 500 MB would be too coarse. The age
        // lets erased text leave the stream as soon as it leaves the store.
        Self::default()
            .text("x-queue-type", "stream")
            .text(MAX_AGE, "21D")
            .number(MAX_BYTES, bytes)
            .number(SEGMENT_BYTES, (bytes / 5).min(50_000_000))
    }

    /// Enables at-least-once dead-lettering, which removes a message only once the target queue has
    /// it. That strategy requires `reject-publish` overflow.
    fn dead_letters(self, topology: &Topology, key: impl Into<String>) -> Self {
        self.text("x-overflow", "reject-publish")
            .text("x-dead-letter-exchange", topology.dead_letter_exchange())
            .text("x-dead-letter-routing-key", key)
            .text("x-dead-letter-strategy", "at-least-once")
    }

    /// Arguments of a queue that is deleted with its connection.
    pub(super) fn transient(max_length: i64, ttl_ms: i64) -> Self {
        Self::default()
            .number("x-max-length", max_length)
            .text("x-overflow", "drop-head")
            .number("x-message-ttl", ttl_ms)
    }
}

impl Topology {
    /// Returns every durable queue. Dead-letter targets come first, so that they exist before any
    /// queue that uses them.
    pub(crate) fn queues(&self) -> Vec<Queue> {
        let main = self.exchange();
        let dlx = self.dead_letter_exchange();
        let bind = |exchange: &str, key: &str| Binding {
            exchange: exchange.to_owned(),
            key: key.to_owned(),
        };
        let mut queues = vec![
            Queue::new(
                self.dead_letter_queue(),
                Arguments::quorum(UNLIMITED_DELIVERIES),
                vec![bind(&dlx, "dead"), bind(&main, UNSTARTED_JOB_ROUTING_KEY)],
            ),
            Queue::new(
                self.invalid_message_queue(),
                Arguments::quorum(UNLIMITED_DELIVERIES)
                    .number("x-max-length", 100_000)
                    .number("x-message-ttl", 1_209_600_000),
                vec![bind(&dlx, "invalid")],
            ),
            self.stream(),
            Queue::new(
                self.journal_queue(),
                Arguments::quorum(UNLIMITED_DELIVERIES),
                // A submission without a job is in no other queue that survives a power cut.
                vec![bind(&main, "ev.#"), bind(&main, "deferred.#")],
            ),
            Queue::new(
                self.intake_queue(),
                Arguments::quorum(INTAKE_LIMIT)
                    .number("x-max-length", 5000)
                    .number(MAX_BYTES, 268_435_456)
                    .dead_letters(self, "invalid"),
                vec![bind(&self.intake_exchange(), "submit.#")],
            ),
            self.leader_queue_of(PROTOCOL),
        ];
        for pool in POOL_KINDS {
            let key = Self::quarantine_routing_key(pool);
            let arguments = Arguments::quorum(QUARANTINE_LIMIT).dead_letters(self, "dead");
            queues.push(Queue::new(
                self.quarantine_queue(pool),
                arguments,
                vec![bind(&dlx, &key)],
            ));
            for priority in PRIORITY_QUEUE_SUFFIXES {
                // No length limit and no TTL: admission control bounds the queue, and an accepted
                // job is never dropped.
                let arguments = Arguments::quorum(JOB_LIMIT).dead_letters(self, key.clone());
                let bindings = vec![bind(&main, &Self::job_routing_key(pool, priority))];
                queues.push(Queue::new(
                    self.job_queue(pool, priority),
                    arguments,
                    bindings,
                ));
            }
        }
        queues
    }

    /// Returns the event stream as it is created.
    pub(super) fn stream(&self) -> Queue {
        Queue::new(
            self.event_stream(),
            Arguments::stream(self.stream_bytes),
            self.bindings_of_the_stream(),
        )
    }

    /// Returns the leader queue as members with a protocol number declare it. Any short length
    /// serves its ticks, so the length carries that number.
    pub(super) fn leader_queue_of(&self, protocol: u32) -> Queue {
        let arguments = Arguments::quorum(UNLIMITED_DELIVERIES)
            .yes("x-single-active-consumer")
            .number("x-max-length", protocol.into())
            .text("x-overflow", "drop-head")
            .number("x-message-ttl", 2000);
        Queue::new(self.leader_queue(), arguments, Vec::new())
    }

    /// Returns the queue of a verdict feed. When it is full it refuses messages and drops none.
    pub(crate) fn feed_queue(&self, broker_user: &str, max_messages: u32) -> Queue {
        let arguments = Arguments::quorum(UNLIMITED_DELIVERIES)
            .number("x-max-length", max_messages.into())
            .number(MAX_BYTES, 256 << 20)
            .text("x-overflow", "reject-publish");
        Queue::new(self.verdict_feed_queue(broker_user), arguments, Vec::new())
    }

    fn bindings_of_the_stream(&self) -> Vec<Binding> {
        let exact = POOL_KINDS.iter().flat_map(|pool| {
            PRIORITY_QUEUE_SUFFIXES
                .iter()
                .map(move |priority| Self::job_routing_key(pool, priority))
        });
        let mut bindings: Vec<Binding> = exact
            .chain(["deferred.#".to_owned(), "ev.#".to_owned()])
            .map(|key| Binding {
                exchange: self.exchange(),
                key,
            })
            .collect();
        bindings.push(Binding {
            exchange: self.stream_repair_exchange(),
            key: String::new(),
        });
        bindings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The whole topology as text, one line per queue.
    fn shown() -> String {
        let mut lines = Vec::new();
        for queue in Topology::default().queues() {
            let mut line = format!("{}:", queue.name);
            for (name, value) in queue.arguments.inner() {
                line += &match value {
                    AMQPValue::LongString(text) => format!(" {name}={text}"),
                    AMQPValue::LongLongInt(number) => format!(" {name}={number}"),
                    AMQPValue::Boolean(flag) => format!(" {name}={flag}"),
                    other => panic!("{other:?}"),
                };
            }
            lines.push(line);
            lines.extend(
                queue
                    .bindings
                    .iter()
                    .map(|binding| format!("    {} / {}", binding.exchange, binding.key)),
            );
        }
        lines.join("\n")
    }

    #[test]
    fn topology_matches_its_snapshot() {
        insta::assert_snapshot!(shown());
    }

    #[test]
    fn quorum_queues_have_delivery_limits_and_no_catch_all_bindings() {
        for queue in Topology::default().queues() {
            let has = |name: &str| queue.arguments.inner().contains_key(name);
            assert!(
                has("x-delivery-limit") || queue.name.ends_with(".events"),
                "{}",
                queue.name
            );
            assert!(
                queue
                    .bindings
                    .iter()
                    .all(|binding| binding.key != "job.#" && binding.key != "#"),
                "{}",
                queue.name
            );
        }
        assert_eq!(Topology::default().queue_names().len(), 27);
    }
}
