//! The contest that `gavel demo` creates: its teams, and a plausible history of its first hours.

use std::time::Duration;

use judging::ids::{ContentHash, Timestamp};
use judging::times::format_time;
use serde_json::{Value, json};

/// The name of the contest, by which a later run finds it again.
pub(super) const NAME: &str = "Gavel Demo Finals";
/// How long ago it started.
pub(super) const ELAPSED: Duration = Duration::from_hours(2);

const TEAMS: [(&str, &str); 30] = [
    ("otters", "Overflowing Otters"),
    ("herons", "Hashing Herons"),
    ("badgers", "Branching Badgers"),
    ("moths", "Memoising Moths"),
    ("newts", "Nested Newts"),
    ("wrens", "Wrapping Wrens"),
    ("trie-hard", "Trie Hard"),
    ("abacus", "abacus"),
    ("off-by-one", "Off by One"),
    ("greedy-geese", "Greedy Geese"),
    ("heap-heap", "Heap Heap Hooray"),
    ("null-island", "Null Island"),
    ("segment-fault", "Segment Tree Fault"),
    ("lazy-lynxes", "Lazy Lynxes"),
    ("bit-by-bit", "Bit by Bit"),
    ("convex-gulls", "Convex Gulls"),
    ("max-flow", "Max and the Flows"),
    ("suffix", "Suffix Automata"),
    ("prime-time", "Prime Time"),
    ("kaefer", "Käfer im Code"),
    ("dynamic-duo", "Dynamic Duo Plus One"),
    ("sorted", "Sort of Sorted"),
    ("two-pointers", "Two Pointers"),
    ("big-o", "The Big O"),
    ("rubber-ducks", "Rubber Ducks"),
    ("edge-cases", "Edge Cases"),
    ("union-finches", "Union Finches"),
    ("modulo", "Mod Squad"),
    ("brute-horse", "Brute Horse"),
    ("last-minute", "Last Minute"),
];
/// Each with its group.
const ORGANIZATIONS: [(&str, &str); 7] = [
    ("University of Kessel", "North"),
    ("Port Halcyon Polytechnic", "South"),
    ("Miramar College", "South"),
    ("Institute of Lower Bounds", "North"),
    ("Eastmarch University", "North"),
    ("Tarn Valley Tech", "South"),
    ("Saint Ada's College", "North"),
];

/// One submission of the history.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Attempt {
    /// The time since the start.
    pub(super) at: Duration,
    pub(super) team: &'static str,
    /// The index of the problem.
    pub(super) problem: usize,
    pub(super) is_right: bool,
}

/// Returns the request that creates the contest.
pub(super) fn contest(start: Timestamp, problems: &[Value], player: &str) -> Value {
    let teams = TEAMS.iter().enumerate().map(|(index, (id, name))| {
        let (organization, group) = ORGANIZATIONS[index % ORGANIZATIONS.len()];
        let location = format!("Hall {}, table {}", index / 15 + 1, index % 15 + 1);
        json!({"id": id, "name": name, "organization": organization, "groups": [group], "location": location})
    });
    let is_new = TEAMS.iter().all(|(id, _)| *id != player);
    json!({
        "name": NAME, "startTime": format_time(start), "duration": "5h", "freezeDuration": "1h",
        "public": true, "medals": {"gold": 2, "silver": 2, "bronze": 2},
        "rules": "The teams of this contest are simulated. Their programs are really judged.",
        "problems": problems,
        "teams": Vec::from_iter(teams.chain(is_new.then(|| json!({"id": player})))),
    })
}

/// Whether a team can solve a problem at all. Most teams solve about half of them.
pub(super) fn can_solve(team: &str, problem: usize, problems: usize) -> bool {
    let luck = chance(&format!("{team} {problem} luck")) * 0.4;
    difficulty(problem, problems) < skill(team) * 0.8 + luck
}

/// Returns the submissions before [`ELAPSED`], oldest first. Each team works on one problem at a
/// time, roughly from the easiest to the hardest.
pub(super) fn attempts(problems: usize, player: &str) -> Vec<Attempt> {
    let mut all = Vec::new();
    for (team, _) in TEAMS.into_iter().filter(|(id, _)| *id != player) {
        let roll = |problem: usize, what: &str| chance(&format!("{team} {problem} {what}"));
        let felt = |problem: &usize| difficulty(*problem, problems) + roll(*problem, "order") * 0.3;
        let mut order = Vec::from_iter(0..problems);
        order.sort_by(|one, other| felt(one).total_cmp(&felt(other)));
        let mut minute = 0.0;
        for problem in order {
            let effort = (8.0 + 45.0 * difficulty(problem, problems)) / (0.4 + skill(team));
            minute += effort * (0.6 + roll(problem, "time"));
            let is_solved = can_solve(team, problem, problems);
            let mistakes = (roll(problem, "mistakes").powi(3) * 3.5) as usize;
            for attempt in 0..=mistakes {
                all.push(Attempt {
                    at: Duration::from_secs_f64(minute * 60.0),
                    is_right: is_solved && attempt == mistakes,
                    team,
                    problem,
                });
                minute += 2.0 + 7.0 * roll(problem, &attempt.to_string());
            }
        }
    }
    all.retain(|it| it.at < ELAPSED);
    all.sort();
    all
}

/// From 0 to 1.
fn skill(team: &str) -> f64 {
    chance(team)
}

/// From 0 to 1. The first problem is the easiest, and the others are in no order.
fn difficulty(problem: usize, problems: usize) -> f64 {
    let draw = |it: usize| {
        if it == 0 {
            0.0
        } else {
            chance(&it.to_string())
        }
    };
    let easier = (0..problems).filter(|it| draw(*it) < draw(problem));
    easier.count() as f64 / problems as f64
}

/// Returns a number from 0 to 1 that looks random, and is always the same for a text.
fn chance(text: &str) -> f64 {
    let [high, low, ..] = ContentHash::of(text.as_bytes()).0;
    f64::from(u16::from_be_bytes([high, low])) / 65536.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn demo_attempts_span_two_hours_and_teams_differ_in_solved_problems() {
        let all = attempts(8, "otters");
        let solved = |team: &str| {
            all.iter()
                .filter(|it| it.team == team && it.is_right)
                .count()
        };
        let solved = TEAMS.map(|(team, _)| solved(team));
        assert!((80..200).contains(&all.len()), "{}", all.len());
        assert_eq!(solved[0], 0);
        assert!(
            solved.contains(&2) && (4..8).contains(solved.iter().max().unwrap()),
            "{solved:?}"
        );
        for quarter in 0..8 {
            assert!(all.iter().any(|it| it.at.as_secs() / 900 == quarter));
        }
    }
}
