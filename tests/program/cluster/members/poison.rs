//! A poison submission, which kills every judgehost that starts to judge it.

use std::time::Duration;

use super::looks::view;
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::load::Load;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::rows::row;
use crate::cluster::fixture::{Fixture, verdict};
use crate::common::tasks::panic_after_start;
use crate::common::waiting::within;

/// The timeout for seven judgehost crashes and restarts.
const SEVEN_DEATHS: Duration = Duration::from_mins(4);

#[test]
fn poison_job_gets_a_judge_error_and_other_jobs_are_unaffected() {
    panic_after_start("dead-letters");
    let _row = row(
        11,
        "poison that kills judgehosts: judge error, 0 innocents among the dead",
    );
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let mut hosts: Vec<Member> = ["j1", "j2"]
        .map(|name| {
            let start = fixture.member("judgehost", name);
            let start = start.set("debug.faults=true");
            let host = fixture.start(start.set("debug.poison=aqua tofana"));
            host.ready();
            host
        })
        .into();
    let load = Load::start(&fixture.directory, Duration::from_millis(250));
    load.take(4);
    let poison = Program {
        verdict: "JE",
        ..Program::right("aqua tofana")
    };
    let poison = fixture.submit(&poison);
    let mut deaths = 0;
    within("the poison has its verdict", SEVEN_DEATHS, || {
        // Check this first, because the last crash may happen while another host is starting.
        let is_over = !view(&first, &poison.id)["verdict"].is_null();
        for host in &mut hosts {
            if !host.lives() {
                // Restart the host, as a service manager would.
                deaths += 1;
                host.start_again();
            }
        }
        is_over
    });
    eprintln!("{deaths} judgehosts died of it");
    // Four deliveries from its queue, three in quarantine.
    assert_eq!(deaths, 7);
    load.take(4);
    fixture.nothing_lost(&[&first, &second], &load.stop());
    assert_eq!(verdict(&second, &poison.id, Duration::from_secs(10)), "JE");
    let dead = [&first, &second].map(|gateway| gateway.metric("gavel_jobs_dead_total"));
    assert_eq!(dead.iter().sum::<f64>(), 1.0, "only the poison is dead");
    let reason = view(&first, &poison.id)["staffMessage"].to_string();
    assert!(reason.contains("quarantine"), "{reason}");
}
