//! The upgrade of a cluster of the last release, which `deploy/test upgrade` builds.

mod rounds;

use super::agreement::compare_equal;
use super::looks::system;
use super::records::{agree, write_concurrently};
use super::uploads::{all_have, upload};
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::server::GAVEL;

fn released(fixture: &Fixture, role: &'static str, name: &str) -> Member {
    let mut start = fixture.member(role, name);
    let program = std::env::var_os("GAVEL_TEST_RELEASED");
    start.program = program
        .expect("GAVEL_TEST_RELEASED is what deploy/released prints")
        .into();
    let member = fixture.start(start.set("admission.address_bucket.burst=1000000"));
    member.ready();
    member
}

/// Stops all members, and then starts each with this version.
fn upgrade(members: &mut [&mut Member]) {
    for member in members.iter_mut() {
        assert!(member.terminate(WAIT_TIMEOUT).success());
    }
    for member in members.iter_mut() {
        member.start.program = GAVEL.into();
        member.start_again();
    }
    members.iter().for_each(|member| member.ready());
}

#[test]
fn a_new_member_beside_the_release_names_it_and_changes_nothing() {
    let fixture = Fixture::new();
    let first = released(&fixture, "gateway", "g1");
    let mut stopped = released(&fixture, "gateway", "g2");
    assert!(stopped.terminate(WAIT_TIMEOUT).success());
    let files = || {
        let names = [
            "store/db",
            "store/redo.0",
            "store/redo.1",
            "store.checkpoint",
        ];
        names.map(|name| std::fs::read(fixture.dir.join("g2").join(name)).unwrap())
    };
    let before = files();
    let records = system(&first)["store"]["records"].take();
    for (role, name) in [("gateway", "g2"), ("judgehost", "j1")] {
        let log = fixture.member(role, name).expect_failure();
        assert!(log.contains("gateway g1 runs Gavel 0.5.0"), "{log}");
    }
    assert!(files() == before);
    assert_eq!(system(&first)["store"]["records"], records);

    stopped.start_again();
    stopped.ready();
    let _host = released(&fixture, "judgehost", "j1");
    let taken = fixture.submit(&Program::right("old"));
    fixture.all_agree(&[&first, &stopped], &[taken]);
}

#[test]
fn a_crashed_gateway_does_not_block_the_upgrade_and_returns_only_when_upgraded() {
    let fixture = Fixture::new();
    let [mut first, mut crashed] = ["g1", "g2"].map(|name| released(&fixture, "gateway", name));
    let mut host = released(&fixture, "judgehost", "j1");
    let early = upload(&fixture, &first, "early", "42");
    let mut taken = vec![fixture.submit(&Program::right("old"))];
    fixture.all_agree(&[&first, &crashed], &taken);
    crashed.kill();
    upgrade(&mut [&mut first, &mut host]);
    taken.push(fixture.submit(&Program::wrong("new")));
    fixture.all_agree(&[&first], &taken);

    let log = crashed.start.expect_failure();
    assert!(log.contains("leader exists with other properties"), "{log}");

    // One opens its old store, and one reads the old stream.
    crashed.start.program = GAVEL.into();
    crashed.start_again();
    crashed.ready();
    let fresh = fixture.gateway("g3");
    let all = [&first, &crashed, &fresh];
    write_concurrently(&fixture, &all, "after");
    agree(&all, "after", 10);
    all_have(&all, "early", &[&early]);
    fixture.all_agree(&all, &taken);
    compare_equal(&first, 3);
    for gateway in all {
        assert!(!gateway.log().contains("snapshot"));
    }
}
