//! Compatibility with released versions, which `deploy/test upgrade` builds.

mod histories;
mod previous;

use serde_json::json;

use super::looks::view;
use super::records::{agree, digest, of_the_future, write_concurrently};
use super::uploads::{all_have, upload, versions};
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::load::Load;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::http::post;
use crate::common::server::GAVEL;
use crate::common::waiting::within;

fn released(fixture: &Fixture, role: &'static str, name: &str) -> Member {
    let mut start = fixture.member(role, name);
    let program = std::env::var_os("GAVEL_TEST_RELEASED");
    start.program = program
        .expect("GAVEL_TEST_RELEASED is what deploy/released prints")
        .into();
    let member = fixture.start(start);
    member.ready();
    member
}

fn upgrade(member: &mut Member) {
    assert!(member.terminate(WAIT_TIMEOUT).success());
    member.start.program = GAVEL.into();
    member.start_again();
    member.ready();
}

#[test]
fn a_rolling_upgrade_loses_nothing_and_ends_with_the_same_records() {
    let fixture = Fixture::new();
    let [mut first, mut last] = ["g1", "g2"].map(|name| released(&fixture, "gateway", name));
    let mut host = released(&fixture, "judgehost", "j1");
    let early = upload(&fixture, &first, "early", "42");
    let taken = [Program::right("old"), Program::wrong("old")].map(|one| fixture.submit(&one));
    let before = fixture.all_agree(&[&first, &last], &taken);

    // One opens the old store, one reads the old stream.
    upgrade(&mut first);
    let fresh = fixture.gateway("g3");
    let mut upgraded = fixture.all_agree(&[&first, &fresh], &taken);
    // These fields are newer than the first release.
    for submission in upgraded.submissions.values_mut() {
        let is_accepted = submission["verdict"] == "AC";
        let fields = submission.as_object_mut().unwrap();
        assert_eq!(fields.remove("solved"), Some(json!(is_accepted)));
        assert_eq!(fields.remove("maxScore"), Some(json!(null)));
    }
    for after in [upgraded, fixture.all_agree(&[&last], &taken)] {
        assert_eq!(after.submissions, before.submissions);
        assert_eq!(after.events, before.events);
        assert_eq!(after.last_seq, before.last_seq);
    }

    let load = Load::start(&fixture.directory, std::time::Duration::from_millis(300));
    write_concurrently(&fixture, &[&first, &fresh, &last], "mixed");
    within("uploads travel the old way", WAIT_TIMEOUT, || {
        [&first, &fresh, &last]
            .iter()
            .all(|one| versions(one, "mixed").len() == 10)
    });
    within(
        "the new gateways have the same records",
        WAIT_TIMEOUT,
        || digest(&first) == digest(&fresh),
    );
    super::access::waits_for_the_upgrade_of(&first, "g2");
    super::rejudging::waits_for_the_upgrade_of(&first, &["gateway g2", "judgehost j1"]);
    let id = fixture.submit(&Program::asleep("cancelled", 5.0)).id;
    let cancelled = post(
        first.url(),
        &format!("/api/v1/submissions/{id}/cancel"),
        &json!({}),
        &[],
    );
    assert_eq!(cancelled.status, 200, "{cancelled:?}");
    assert_eq!(verdict(&last, &id, WAIT_TIMEOUT), "JE");

    post(
        first.url(),
        "/api/v1/runs",
        &json!({"language": "bash", "source": ""}),
        &[],
    )
    .refused(503, "upgrade_unfinished");
    upgrade(&mut last);
    // The run waits for a judgehost that supports runs.
    let run = super::runs::submit_run(&last, "kept");
    upgrade(&mut host);
    assert_eq!(super::runs::stdout(&last, &run), "kept");
    let all = [&first, &fresh, &last];
    write_concurrently(&fixture, &all, "late");
    agree(&all, "late", 10);
    agree(&all, "mixed", 10);
    all_have(&all, "early", &[&early]);
    assert_eq!(view(&last, &id), cancelled.json());
    fixture.nothing_lost(&all, &load.stop());
}

#[test]
fn what_a_gateway_passed_over_is_read_before_it_is_ready() {
    let fixture = Fixture::new();
    let (first, mut late) = (fixture.gateway("g1"), released(&fixture, "gateway", "g2"));
    of_the_future(&fixture, "ev.record");
    let id = fixture.submit(&Program::right("behind the record")).id;
    for gateway in [&first, &late] {
        view(gateway, &format!("{id}?min_offset=1"));
    }
    drop(first);
    for _ in 0..2 {
        upgrade(&mut late);
        assert!(late.log().contains("a record of an unknown kind is kept"));
        assert_eq!(late.log().matches("reading the stream again").count(), 1);
    }
}
