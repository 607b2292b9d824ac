//! A large edit is whole or absent, together with its audit entry.

use std::time::{Duration, Instant};

use rustix::process::Signal;

use super::ContestFixture;
use crate::common::disk::Disk;
use crate::common::http::Client;
use crate::common::rosters::{read_during, roster, whole_roster};
use crate::common::server::Options;
use crate::common::waiting::within;

const EDIT: &str = "PATCH contests/final";

/// Returns the number of teams, and checks that the newest audit entry is about them.
fn stored_teams(fixture: &ContestFixture) -> usize {
    let teams = whole_roster(fixture.organiser.get(fixture.url(), "contests/final"));
    let log = fixture.get(&fixture.organiser, "contests/final/audit?limit=1");
    let detail = log["entries"][0]["detail"].as_str().unwrap();
    assert_eq!(
        detail.starts_with("name: 500 -> 3000"),
        teams == 3000,
        "{detail}"
    );
    teams
}

#[test]
fn contest_edit_is_atomic_for_readers_and_across_a_kill() {
    let mut fixture = ContestFixture::open();
    let large = roster(3000);
    fixture.create(&roster(500));
    let who = fixture.organiser.clone();
    let url = fixture.url();
    let line = "PATCH /api/v1/contests/final";
    let mut took = Duration::ZERO;
    let edit = || {
        let began = Instant::now();
        let response = who.send(url, line, &large);
        took = began.elapsed();
        response
    };
    read_during(edit, || who.get(url, "contests/final"));

    // A binary search moves the kills towards the moment at which the edit is stored.
    let mut early = Duration::ZERO;
    let mut late = took;
    for _ in 0..6 {
        fixture.edit(&roster(500));
        let url = fixture.url();
        let delay = (early + late) / 2;
        let response = std::thread::scope(|scope| {
            let editor = scope.spawn(|| Client::new(url).ask(line, &who.headers(), &large));
            std::thread::sleep(delay);
            fixture.server.signal(Signal::KILL);
            editor.join().unwrap()
        });
        fixture.server.wait(Duration::from_secs(30));
        fixture.server.start_again();
        let outcome = (response.ok().map(|it| it.status), stored_teams(&fixture));
        eprintln!("killed after {delay:?}: {outcome:?}");
        match outcome {
            (None, 500) => early = delay,
            (None | Some(200), 3000) => late = delay,
            _ => panic!("{outcome:?}"),
        }
    }
}

#[test]
fn a_full_disk_leaves_no_half_edit() {
    let disk = Disk::new(128);
    let mut fixture = ContestFixture::with(Options {
        data: Some(disk.path().join("data")),
        ..Options::default()
    });
    fixture.create(&roster(500));
    let large = roster(3000);
    // A part of the edit fits.
    disk.fill(512 << 10);
    let status = fixture.send(&fixture.organiser, EDIT, &large).status;
    std::fs::remove_file(disk.filler()).unwrap();
    assert_eq!(status, 503);
    within("the store is open", Duration::from_secs(60), || {
        fixture
            .organiser
            .get(fixture.url(), "contests/final/audit")
            .status
            == 200
    });
    let teams = stored_teams(&fixture);
    fixture.restart();
    assert_eq!(stored_teams(&fixture), teams);
    fixture.edit(&large);
    assert_eq!(stored_teams(&fixture), 3000);
}
