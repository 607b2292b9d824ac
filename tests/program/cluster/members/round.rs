//! A hundredth of `gavel bench round`. The benchmark checks its own outcome.

use crate::cluster::fixture::Fixture;
use crate::common::people::gavel;

#[test]
fn a_round_with_a_killed_gateway_loses_nothing_and_all_watchers_agree() {
    let fixture = Fixture::new();
    let mut command = gavel("bench round --quick");
    let output = command
        .env("GAVEL_BENCH_AMQP", &fixture.broker.urls()[0])
        .output()
        .unwrap();
    let [figures, errors] = [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it));
    assert!(
        output.status.success() && figures.contains("verdict to watchers"),
        "{figures}{errors}"
    );
    eprintln!("{figures}");
}
