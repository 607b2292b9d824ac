//! No gateway deletes because of its own settings, clock or files.

use std::time::Duration;

use serde_json::{Value, json};

use super::agreement::compare_equal;
use super::looks::system;
use super::staleness::name;
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::clock::Clock;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::http::get;
use crate::common::people::Caller;
use crate::common::tasks::run_pass;
use crate::common::waiting::within;

const CONTEST_FILE: &str = "id: cup
name: Cup
start_time: 2020-01-01T00:00:00Z
duration: 5:00:00
problems:
  - {id: sum, label: A}
teams:
  - {id: otters, name: Otters}
";

fn status(gateway: &Member, submission: &str) -> u16 {
    get(gateway.url(), &format!("/api/v1/submissions/{submission}")).status
}

fn restart(gateway: &mut Member) {
    assert!(gateway.terminate(WAIT_TIMEOUT).success());
    gateway.start_again();
    gateway.ready();
}

#[test]
fn only_the_leaders_retention_period_applies_even_to_a_returning_gateway() {
    let fixture = Fixture::new();
    let mut patient = fixture.gateway("g1");
    patient.logs("this gateway now leads", WAIT_TIMEOUT);
    let start = fixture.member("gateway", "g2");
    let start = start
        .set("retention.every_seconds=1")
        .set("debug.faults=true");
    let hasty = fixture.start(start.set("retention.keep_seconds=1"));
    hasty.ready();
    let _host = fixture.judgehost("j1");
    let taken = [fixture.submit(&Program::right("kept"))];
    fixture.all_agree(&[&patient, &hasty], &taken);
    let id = &taken[0].id;
    // The submission is older than the period of the other gateway.
    std::thread::sleep(Duration::from_secs(1));
    run_pass(hasty.url(), "janitor");
    assert_eq!([status(&patient, id), status(&hasty, id)], [200; 2]);

    assert!(patient.terminate(WAIT_TIMEOUT).success());
    within("the new leader deletes it", WAIT_TIMEOUT, || {
        status(&hasty, id) == 404
    });
    patient.start_again();
    patient.ready();
    assert_eq!(status(&patient, id), 404);
    compare_equal(&patient, 2);
}

#[test]
fn an_erasure_covers_what_was_accepted_before_it_whatever_the_clocks_show() {
    let fixture = Fixture::new();
    let exact = fixture.gateway("g1");
    let mut start = fixture.member("gateway", "g2");
    let clock = Clock::install(&mut start);
    let skewed = fixture.start(start);
    skewed.ready();
    compare_equal(&exact, 2);
    let ada = Caller::default().with("x-gavel-user", "ada");
    let program = json!({"problem": "sum"});
    clock.skew(&skewed, 120);
    let before = ada.submit(skewed.url(), &program);
    let erased = Caller::default().send(exact.url(), "POST /api/v1/users/ada/erase", &Value::Null);
    assert_eq!(erased.status, 200, "{erased:?}");
    clock.skew(&skewed, -120);
    let after = ada.submit(skewed.url(), &program);
    for gateway in [&exact, &skewed] {
        assert_eq!(
            [status(gateway, &before), status(gateway, &after)],
            [404, 200]
        );
    }
}

#[test]
fn a_contest_is_removed_only_when_all_gateways_lack_its_file() {
    let fixture = Fixture::new();
    let file = |gateway: &str| fixture.dir.join(format!("contests-{gateway}/cup.yaml"));
    let [mut first, mut second] = ["g1", "g2"].map(|gateway| {
        let path = file(gateway);
        let directory = path.parent().unwrap();
        std::fs::create_dir(directory).unwrap();
        std::fs::write(&path, CONTEST_FILE).unwrap();
        let mut start = fixture.member("gateway", gateway);
        let flag = start.arguments.iter().position(|word| word == "--contests");
        start.arguments[flag.unwrap() + 1] = directory.display().to_string();
        let member = fixture.start(start);
        member.ready();
        member
    });
    compare_equal(&first, 2);

    std::fs::remove_file(file("g2")).unwrap();
    restart(&mut second);
    within("the status names the gateway", WAIT_TIMEOUT, || {
        let warnings = system(&first)["cluster"]["warnings"].to_string();
        warnings.contains("contest cup: its file is missing at g2")
    });
    restart(&mut first);
    assert_eq!([name(&first, "cup"), name(&second, "cup")], ["Cup"; 2]);

    std::fs::remove_file(file("g1")).unwrap();
    restart(&mut first);
    within("the contest ends", WAIT_TIMEOUT, || {
        name(&second, "cup") != "Cup"
    });
    assert_ne!(name(&first, "cup"), "Cup");
}
