//! Very large contests: the server responds while all teams submit, and the scoreboard is correct
//! afterwards.

use std::collections::HashMap;
use std::fmt::Write as _;
use std::time::{Duration, Instant};

use serde_json::json;

use crate::common::http::{Client, get};
use crate::common::packages;
use crate::common::server::{Options, Server};

const TEAMS: usize = 10_000;
const CLIENTS: usize = 8;

/// Returns the seconds for which teams submit. It is two minutes with `deploy/test --full`.
fn seconds() -> u64 {
    match std::env::var("TEST_FORM").as_deref() {
        Ok("full") => 120,
        _ => 5,
    }
}

#[test]
fn scoreboard_counts_every_submission_of_ten_thousand_teams_under_load() {
    let dir = tempfile::tempdir().unwrap();
    let problems = dir.path().join("problems");
    let contests = dir.path().join("contests");
    packages::sum(&problems);
    std::fs::create_dir(&contests).unwrap();
    let mut yaml = "id: big\nstart_time: now-1:00:00\nduration: 9:00:00\nproblems: [{id: sum, label: A}]\nteams:\n".to_owned();
    (0..TEAMS).for_each(|team| writeln!(yaml, "  - {{id: t{team}, name: Team {team}}}").unwrap());
    std::fs::write(contests.join("big.yaml"), yaml).unwrap();
    let options = Options {
        problems: vec![problems],
        contests: vec![contests],
        ..Options::default()
    };
    let options = options
        .with("pools.judging=false")
        .with("admission.shedding.high_water=10000000");
    let server = Server::start(options);

    let end = Instant::now() + Duration::from_secs(seconds());
    let submit = |client: usize| {
        let http = Client::new(server.url());
        let mut accepted = HashMap::<usize, u64>::new();
        for turn in 0.. {
            if Instant::now() >= end {
                break;
            }
            let team = (turn * CLIENTS + client) * 7 % TEAMS;
            let id = format!("t{team}");
            let body = json!({"problem": "sum", "language": "bash", "source": "x", "contest": "big", "team": id});
            let response = http
                .try_post("/api/v1/submissions", &body, &[("x-gavel-user", &id)])
                .unwrap();
            assert_eq!(response.status, 202, "{response:?}");
            *accepted.entry(team).or_default() += 1;
        }
        accepted
    };
    let accepted: Vec<_> = std::thread::scope(|scope| {
        let clients: Vec<_> = (0..CLIENTS)
            .map(|client| scope.spawn(move || submit(client)))
            .collect();
        let ended = clients.into_iter().map(|client| client.join().unwrap());
        ended.flatten().collect()
    });
    let all: u64 = accepted.iter().map(|(_, count)| count).sum();
    eprintln!("{all} submissions in {} s", seconds());

    let deadline = Instant::now() + Duration::from_secs(30);
    let board = loop {
        let board = get(server.url(), "/api/v1/contests/big/scoreboard").json();
        if board["seq"].as_u64().unwrap() >= all {
            break board;
        }
        assert!(Instant::now() < deadline, "{}", server.log());
        std::thread::sleep(Duration::from_millis(100));
    };
    let mut shown = HashMap::new();
    for row in board["rows"].as_array().unwrap() {
        let team: usize = row["teamId"].as_str().unwrap()[1..].parse().unwrap();
        shown.insert(team, row["problems"][0]["numPending"].as_u64().unwrap());
    }
    assert_eq!(shown.len(), TEAMS);
    let mut expected: HashMap<usize, u64> = (0..TEAMS).map(|team| (team, 0)).collect();
    for (team, count) in accepted {
        *expected.get_mut(&team).unwrap() += count;
    }
    assert!(shown == expected, "the board is wrong");
    let log = server.log();
    assert!(!log.contains("giving up"), "{log}");
}
