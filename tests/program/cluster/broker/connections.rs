//! The broker closes the connections of all members.

use std::time::Duration;

use crate::cluster::fixture::client::{self, Program};
use crate::cluster::fixture::load::Load;
use crate::cluster::fixture::rows::row;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::waiting::within;

#[test]
fn closed_connections_cause_no_acknowledgement_on_the_wrong_channel() {
    let _row = row(7, "all connections closed by the broker, with jobs in hand");
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let hosts = [fixture.judgehost("j1"), fixture.judgehost("j2")];
    let before = fixture.broker.log(1).len();
    let load = Load::start(&fixture.directory, Duration::from_millis(100));
    let mut held = Vec::new();
    for round in 0..3 {
        // The job runs long enough to be acknowledged after its delivery channel has closed.
        held.push(fixture.submit(&Program::asleep(&format!("round {round}"), 3.0)));
        let ready = fixture.topology.job_queue("container", "normal");
        let wire = fixture.wire();
        within("it is in hand", Duration::from_secs(30), || {
            wire.ready(&ready) == Some(0)
        });
        fixture.broker.ctl(1, &["close_all_connections", "a test"]);
        load.take(8);
    }
    let mut submitted = load.stop();
    submitted.acknowledged.extend(held);
    fixture.nothing_lost(&[&first, &second], &submitted);
    let log = fixture.broker.log(1);
    let since = log.get(before..).unwrap_or(&log);
    assert!(!since.contains("unknown delivery tag"), "{since}");
    let republished: f64 = hosts
        .iter()
        .map(|host| host.metric("gavel_verdicts_republished_total"))
        .sum();
    let duplicates = first.metric("gavel_duplicate_verdicts_total");
    eprintln!("{republished} verdicts published again, {duplicates} duplicates passed over");
}

/// Disables the channels of a client's connection but leaves the connection open.
const SILENCE: &str = r#"
    [sys:suspend(Channel)
     || Connection <- rabbit_networking:connections(),
        {client_properties, Properties} <- rabbit_reader:info(Connection, [client_properties]),
        {<<"connection_name">>, _, <<"NAME">>} <- Properties,
        Channel <- rabbit_channel:list(),
        {connection, Of} <- rabbit_channel:info(Channel, [connection]),
        Of =:= Connection]."#;

#[test]
fn replica_reattaches_to_a_silent_stream() {
    let _row = row(
        3,
        "the stream falls silent at one gateway, and its connection stands",
    );
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let _host = fixture.judgehost("j1");
    let before = fixture.submit(&Program::right("before"));
    fixture.all_agree(&[&first, &second], &[before]);
    let silenced = SILENCE.replace("NAME", "gavel-gateway@g1/stream");
    let channels = fixture.broker.ctl(1, &["eval", &silenced]);
    assert!(channels.contains("ok"), "{channels}");
    // Submit to the other gateway, so that no request reveals the fault to the silenced one.
    let taken = client::submit_until_taken(
        &fixture.directory,
        1,
        &Program::right("after"),
        WAIT_TIMEOUT,
    );
    fixture.all_agree(&[&first, &second], &[taken.unwrap()]);
    assert!(first.metric("gavel_stream_detached_total") >= 1.0);
}
