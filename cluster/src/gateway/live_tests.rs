//! Tests which announcements are trusted and which judgehosts are available for a job.

use std::collections::BTreeSet;

use actors::pool::PoolKind;
use judging::ids::SubmissionId;
use supervision::clock::{ManualClock, SystemClock};
use uuid::Uuid;

use super::*;
use crate::protocol::PROTOCOL;
use crate::rules::passing::HostAvailability;
use crate::rules::reception::ROUND_MS;

fn announcement(role: Role, name: &str) -> Announcement {
    Announcement {
        role,
        name: name.to_owned(),
        version: String::new(),
        protocol: PROTOCOL,
        architecture: String::new(),
        status: Default::default(),
        url: Some("http://10.0.0.1:8081".to_owned()),
        seq: None,
        tries_uploads: false,
        records: None,
        waiting_builds: 0,
        waiting_trials: 0,
        repairing: false,
        leads: false,
        broken: Vec::new(),
        slots: 2,
        backends: Vec::new(),
        serves: vec![PoolKind::Container],
        languages: vec!["c".to_owned()],
        toolchains: Default::default(),
        testing: false,
        running: Vec::new(),
        resting: Vec::new(),
        load: 0.0,
        draining: false,
        unfit: None,
        sick: None,
        calibration: None,
        memory: Vec::new(),
        inventory: None,
    }
}

/// A judgehost that posed as a gateway would receive the cluster secret and snapshot requests.
#[test]
fn judgehost_cannot_announce_itself_as_a_gateway() {
    let check = |role, under: &str, expected: Option<bool>| {
        let believed = believed(announcement(role, "one"), under);
        assert_eq!(
            believed.map(|announcement| announcement.url.is_some()),
            expected,
            "{under}"
        );
    };
    check(Role::Gateway, "host.gateway.one", Some(true));
    check(Role::Gateway, "host.judgehost.one", None);
    check(Role::Gateway, "host.gateway.two", None);
    check(Role::Judgehost, "host.judgehost.one", Some(false));
    check(Role::Judgehost, "host.gateway.one", None);
}

#[test]
fn only_the_token_of_a_gateway_is_accepted() {
    let new_process = || Members::new(SystemClock::shared(), Vec::new());
    let members = new_process();
    for (role, expected) in [(Role::Judgehost, false), (Role::Gateway, true)] {
        let other = new_process();
        let token = other.own_token();
        assert!(!members.is_gateway_token(token.as_bytes()));
        let mut announced = announcement(role, "other");
        announced.status.token_hash = Some(other.own_token_hash());
        members.record_announcement(announced);
        assert_eq!(members.is_gateway_token(token.as_bytes()), expected);
        // Judgehosts can read the announcement.
        assert!(!members.is_gateway_token(other.own_token_hash().as_bytes()));
    }
    assert!(!members.is_gateway_token(b""));
}

/// Returns the view of a gateway that has heard only itself, for long enough to know all members.
fn listening_gateway() -> (Arc<ManualClock>, Arc<Members>) {
    let clock = Arc::new(ManualClock::new(Timestamp(0)));
    let members = Members::new(clock.clone(), Vec::new());
    members.start_listening(Role::Gateway);
    clock.advance(Duration::from_millis(ROUND_MS));
    let mut own = announcement(Role::Gateway, "own");
    own.status.instance = members.process_instance_id();
    own.languages.clear();
    members.record_announcement(own);
    (clock, members)
}

/// A job that no judgehost can take ends as a judge error.
#[test]
fn judgehost_may_be_available_while_no_announcement_arrives() {
    let (clock, members) = listening_gateway();
    let who = || members.who_judges(PoolKind::Container, &"c".into(), &BTreeSet::new());
    assert_eq!(who().0, HostAvailability::Nobody);
    clock.advance(Duration::from_secs(60));
    assert_eq!(who().0, HostAvailability::Later);
}

#[test]
fn only_the_certificate_that_a_gateway_has_announced_is_trusted() {
    let members = Members::new(SystemClock::shared(), Vec::new());
    let trusts = |fingerprint| members.trusted_listeners().contains(fingerprint);
    let announce = |role, fingerprint: &str| {
        let mut announced = announcement(role, "one");
        announced.status.certificate_fingerprint = Some(fingerprint.to_owned());
        members.record_announcement(announced);
    };
    announce(Role::Gateway, "first");
    announce(Role::Judgehost, "forged");
    assert_eq!(["first", "forged"].map(trusts), [true, false]);
    announce(Role::Gateway, "second");
    members.listeners.set_if_unknown("one", "first");
    members.listeners.set_if_unknown("absent", "stored");
    let trusted = ["first", "forged", "second", "stored"].map(trusts);
    assert_eq!(trusted, [false, false, true, true]);
}

#[test]
fn availability_distinguishes_judging_now_from_judging_later() {
    let (_clock, members) = listening_gateway();
    let unable = BTreeSet::from(["small".to_owned()]);
    let check = |language: &str, expected| {
        let who = members.who_judges(PoolKind::Container, &language.into(), &unable);
        assert_eq!(who, expected, "{language}");
    };
    members.record_announcement(announcement(Role::Judgehost, "small"));
    check("c", (HostAvailability::Nobody, true));
    check("d", (HostAvailability::Nobody, false));
    members.record_announcement(Announcement {
        draining: true,
        ..announcement(Role::Judgehost, "ends")
    });
    check("c", (HostAvailability::Later, true));
    members.record_announcement(Announcement {
        serves: vec![PoolKind::Trusted],
        ..announcement(Role::Judgehost, "elsewhere")
    });
    check("c", (HostAvailability::Later, true));
    members.record_announcement(announcement(Role::Judgehost, "can"));
    check("c", (HostAvailability::Now, true));
    members.record_announcement(Announcement {
        testing: true,
        ..announcement(Role::Judgehost, "new")
    });
    check("d", (HostAvailability::Later, false));
}

#[test]
fn job_held_by_a_gateway_is_neither_running_nor_lost() {
    let members = Members::new(SystemClock::shared(), Vec::new());
    let judgement = JudgementId {
        submission: SubmissionId(Uuid::from_u128(1)),
        generation: 1,
    };
    let twice = [members.rests(judgement), members.rests(judgement)];
    let resting = members.resting.lock().clone();
    assert_eq!(resting.len(), 2);
    members.record_announcement(Announcement {
        resting,
        ..announcement(Role::Gateway, "one")
    });
    assert!(!members.is_judged(judgement));
    assert_eq!(members.running()[0].0, "host.gateway.one");
    drop(twice);
    assert!(members.resting.lock().is_empty());
    members.record_announcement(Announcement {
        running: vec![judgement],
        ..announcement(Role::Judgehost, "one")
    });
    assert!(members.is_judged(judgement));
    assert_eq!(members.running().len(), 2, "two of one name");
}

#[test]
fn a_member_is_foreign_unless_it_announces_this_protocol() {
    let foreign = |message: serde_json::Value| ForeignMember::of(message.to_string().as_bytes());
    let mut own = serde_json::json!(announcement(Role::Gateway, "g1"));
    assert!(foreign(own.clone()).is_none());
    own["protocol"] = (PROTOCOL + 1).into();
    own["slots"] = "another shape".into();
    assert!(foreign(own).is_some());
    let silent = serde_json::json!({"role": "judgehost", "name": "j1", "version": "0.5.0"});
    let message = foreign(silent).unwrap().to_string();
    assert!(
        message.starts_with("judgehost j1 runs Gavel 0.5.0 with protocol 1"),
        "{message}"
    );
}
