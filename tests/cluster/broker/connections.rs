//! The broker closes the connections of all members.

use std::time::Duration;

use crate::stand::client::{self, Program};
use crate::stand::load::Load;
use crate::stand::rows::row;
use crate::stand::{PATIENCE, Stand, until};

#[test]
fn row_07_no_acknowledgement_goes_to_another_channel() {
    let _row = row(7, "all connections closed by the broker, with jobs in hand");
    let stand = Stand::new();
    let (first, second) = (stand.gateway("g1"), stand.gateway("g2"));
    let hosts = [stand.judgehost("j1"), stand.judgehost("j2")];
    let before = stand.broker.log(1).len();
    let load = Load::start(&stand.directory, Duration::from_millis(100));
    let mut held = Vec::new();
    for round in 0..3 {
        // The job runs long enough to be acknowledged after its delivery channel has closed.
        held.push(stand.submit(&Program::asleep(&format!("round {round}"), 3.0)));
        let ready = stand.topology.job_queue("container", "normal");
        let wire = stand.wire();
        until("it is in hand", Duration::from_secs(30), || {
            wire.ready(&ready) == Some(0)
        });
        stand.broker.ctl(1, &["close_all_connections", "a test"]);
        load.take(8);
    }
    let mut submitted = load.stop();
    submitted.acknowledged.extend(held);
    stand.nothing_lost(&[&first, &second], &submitted);
    let log = stand.broker.log(1);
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
fn row_03_a_replica_that_hears_nothing_attaches_anew() {
    let _row = row(
        3,
        "the stream falls silent at one gateway, and its connection stands",
    );
    let stand = Stand::new();
    let (first, second) = (stand.gateway("g1"), stand.gateway("g2"));
    let _host = stand.judgehost("j1");
    let before = stand.submit(&Program::right("before"));
    stand.all_agree(&[&first, &second], &[before]);
    let silenced = SILENCE.replace("NAME", "gavel-gateway@g1/stream");
    let channels = stand.broker.ctl(1, &["eval", &silenced]);
    assert!(channels.contains("ok"), "{channels}");
    // Submit to the other gateway, so that no request reveals the fault to the silenced one.
    let taken = client::submit_until_taken(&stand.directory, 1, &Program::right("after"), PATIENCE);
    stand.all_agree(&[&first, &second], &[taken.unwrap()]);
    assert!(first.metric("gavel_stream_detached_total") >= 1.0);
}
