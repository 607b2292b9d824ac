//! Queues that have the wrong type, or are deleted, unbound or full.

use lapin::types::{AMQPValue, FieldTable};

use crate::cluster::fixture::client::{self, Program};
use crate::cluster::fixture::rows::row;
use crate::cluster::fixture::wire::{AmqpClient, PublishResult};
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::tasks::panic_after_start;
use crate::common::waiting::within;

/// The `rabbitmqctl` arguments that list each queue's name, type and arguments.
const LISTED: [&str; 5] = ["--quiet", "list_queues", "name", "type", "arguments"];

#[test]
fn no_durable_queue_is_a_classic_queue() {
    let _row = row(2, "no queue that must not lose anything is classic");
    let fixture = Fixture::new();
    let _gateway = fixture.gateway("g1");
    let listed = fixture.broker.ctl(1, &LISTED);
    let names = fixture.topology.queue_names();
    assert_eq!(names.len(), 27);
    for name in names {
        let line = listed
            .lines()
            .find_map(|line| line.strip_prefix(&format!("{name}\t")));
        let line = line.unwrap_or_else(|| panic!("{name} is not there: {listed}"));
        let (kind, arguments) = line.split_once('\t').unwrap();
        if name == fixture.topology.event_stream() {
            assert_eq!(kind, "stream", "{name}");
            continue;
        }
        assert_eq!(kind, "quorum", "{name}");
        // Its default differs between versions of the broker.
        assert!(
            arguments.contains("x-delivery-limit"),
            "{name}: {arguments}"
        );
        if name.contains(".job.") {
            for wanted in [
                "\"x-delivery-limit\",3}",
                "\"reject-publish\"",
                "\"at-least-once\"",
            ] {
                assert!(
                    arguments.contains(wanted),
                    "{name}: {wanted} is not in {arguments}"
                );
            }
        }
    }
}

/// Requeues every delivery of a queue until the queue is empty.
fn reject_until_gone(wire: &AmqpClient, queue: &str) {
    within("the delivery limit is reached", WAIT_TIMEOUT, || {
        // Check on the same channel, because a requeued message is briefly missing from the counts.
        !wire.fetch_and_requeue(queue)
    });
}

#[test]
fn dead_letter_is_kept_until_its_queue_exists_again() {
    let _row = row(
        12,
        "the queue of dead letters is gone: they wait where they were, and arrive",
    );
    let fixture = Fixture::new();
    // The broker retries a dead letter after three minutes, unless this is set before the queue is
    // created.
    let setting =
        "application:set_env(rabbit, dead_letter_worker_publisher_confirm_timeout, 3000).";
    fixture.broker.ctl(1, &["eval", setting]);
    let mut gateway = fixture.gateway("g1");
    let lost = fixture.submit(&Program::right("nobody can judge this"));
    gateway.kill();
    let wire = fixture.wire();
    let dead = fixture.topology.dead_letter_queue();
    let quarantine = fixture.topology.quarantine_queue("container");
    wire.delete_queue(&dead);
    reject_until_gone(&wire, &fixture.topology.job_queue("container", "normal"));
    within("it is in quarantine", WAIT_TIMEOUT, || {
        wire.ready(&quarantine) == Some(1)
    });
    reject_until_gone(&wire, &quarantine);
    // The dead letter cannot be delivered, and only the broker knows about it.
    let held = format!("{quarantine}\t1");
    within("the broker counts it", WAIT_TIMEOUT, || {
        let what = ["--quiet", "list_queues", "name", "messages"];
        let listed = fixture.broker.ctl(1, &what);
        listed.lines().any(|line| line == held)
    });
    gateway.start_again();
    gateway.ready();
    // The gateway declares the queue and fails the dead-lettered job.
    assert_eq!(verdict(&gateway, &lost.id, WAIT_TIMEOUT * 4), "JE");
    // The queue is also declared again if it is deleted while the gateway runs.
    wire.delete_queue(&dead);
    within("the queue is declared again", WAIT_TIMEOUT, || {
        wire.ready(&dead).is_some()
    });
}

#[test]
fn unroutable_submission_is_not_accepted() {
    let _row = row(
        14,
        "a job that no queue takes: not 202, and it is taken once there is a queue",
    );
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let wire = fixture.wire();
    let queue = fixture.topology.job_queue("container", "normal");
    let stream = fixture.topology.event_stream();
    let exchange = fixture.topology.exchange();
    let key = "job.container.normal";
    for bound in [&queue, &stream] {
        wire.unbind(bound, &exchange, key);
    }
    let nowhere = wire.publish(&exchange, "job.moon.normal", Default::default(), b"{}");
    assert_eq!(
        nowhere,
        PublishResult::Returned,
        "the stream is bound to exact keys only"
    );
    let mark = client::random();
    let program = Program::right("unroutable");
    let reply = client::submit(gateway.url(), &program, Some(&mark)).unwrap();
    assert!(matches!(reply.status, 500 | 503), "{reply:?}");
    let _host = fixture.judgehost("j1");
    for bound in [&queue, &stream] {
        wire.bind(bound, &exchange, key);
    }
    let taken = fixture.submit(&program);
    fixture.all_agree(&[&gateway], &[taken]);
}

#[test]
fn a_job_that_one_of_its_queues_refuses_gets_one_verdict() {
    panic_after_start("unconfirmed-jobs");
    let _row = row(
        15,
        "one of the queues of a job refuses it: stored in the others, one verdict",
    );
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let _host = fixture.judgehost("j1");
    let wire = fixture.wire();
    // Bind an extra queue that is full and rejects publishes.
    let full = format!("{}.full", fixture.topology.prefix());
    let exchange = fixture.topology.exchange();
    let mut arguments = FieldTable::default();
    for (name, value) in [
        ("x-queue-type", AMQPValue::LongString("quorum".into())),
        ("x-overflow", AMQPValue::LongString("reject-publish".into())),
        ("x-max-length", AMQPValue::LongInt(1)),
    ] {
        arguments.insert(name.into(), value);
    }
    wire.declare(&full, arguments);
    within("it is full", WAIT_TIMEOUT, || {
        wire.publish("", &full, Default::default(), b"{}") == PublishResult::Refused
    });
    wire.bind(&full, &exchange, "job.container.normal");
    let mark = client::random();
    let program = Program::right("one of three says no");
    let reply = client::submit(first.url(), &program, Some(&mark)).unwrap();
    assert_ne!(reply.status, 202, "a nack is no confirm: {reply:?}");
    // A retry with the same key at another gateway finds the existing submission.
    let mut taken = None;
    within("it is taken", WAIT_TIMEOUT, || {
        let reply = client::submit(second.url(), &program, Some(&mark)).unwrap();
        taken = (reply.status == 202).then(|| reply.id());
        taken.is_some()
    });
    let taken = client::Acknowledged {
        id: taken.unwrap(),
        verdict: "AC",
        refused: 1,
    };
    let replica = fixture.all_agree(&[&first, &second], &[taken]);
    assert_eq!(replica.submissions.len(), 1, "{replica:#?}");
    wire.delete_queue(&full);
}
