//! A large edit is whole or absent, together with its audit entry.

use std::time::{Duration, Instant};

use rustix::process::Signal;

use super::Arena;
use crate::common::disk::Disk;
use crate::common::http::Client;
use crate::common::rosters::{read_during, roster, whole_roster};
use crate::common::server::Options;
use crate::common::waiting::within;

const EDIT: &str = "PATCH contests/final";

/// Returns the number of teams, and checks that the newest audit entry is about them.
fn stored_teams(arena: &Arena) -> usize {
    let teams = whole_roster(arena.organiser.get(arena.url(), "contests/final"));
    let log = arena.get(&arena.organiser, "contests/final/audit?limit=1");
    let detail = log["entries"][0]["detail"].as_str().unwrap();
    assert_eq!(
        detail.starts_with("name: 500 -> 3000"),
        teams == 3000,
        "{detail}"
    );
    teams
}

#[test]
fn neither_a_reader_nor_a_kill_finds_half_an_edit() {
    let mut arena = Arena::open();
    let large = roster(3000);
    arena.create(&roster(500));
    let who = arena.organiser.clone();
    let url = arena.url();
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
        arena.edit(&roster(500));
        let url = arena.url();
        let delay = (early + late) / 2;
        let response = std::thread::scope(|scope| {
            let editor = scope.spawn(|| Client::new(url).ask(line, &who.headers(), &large));
            std::thread::sleep(delay);
            arena.server.signal(Signal::KILL);
            editor.join().unwrap()
        });
        arena.server.wait(Duration::from_secs(30));
        arena.server.start_again();
        let outcome = (response.ok().map(|it| it.status), stored_teams(&arena));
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
    let mut arena = Arena::with(Options {
        data: Some(disk.path().join("data")),
        ..Options::default()
    });
    arena.create(&roster(500));
    let large = roster(3000);
    // A part of the edit fits.
    disk.fill(512 << 10);
    let status = arena.send(&arena.organiser, EDIT, &large).status;
    std::fs::remove_file(disk.filler()).unwrap();
    assert_eq!(status, 503);
    within("the store is open", Duration::from_secs(60), || {
        arena
            .organiser
            .get(arena.url(), "contests/final/audit")
            .status
            == 200
    });
    let teams = stored_teams(&arena);
    arena.restart();
    assert_eq!(stored_teams(&arena), teams);
    arena.edit(&large);
    assert_eq!(stored_teams(&arena), 3000);
}
