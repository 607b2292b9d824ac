//! Edits that replace the name and all teams of a contest, and a check that none is half done.

use serde_json::{Value, json};

use super::http::Response;
use super::rejudging::expect;

/// Returns the body of an edit. With 3,000 teams, it has more than 1 MB.
pub(crate) fn roster(teams: usize) -> Value {
    let text = "x".repeat(190);
    let team = |n| json!({"id": format!("of{teams}-{n}"), "name": text, "organization": text});
    json!({"name": teams.to_string(), "teams": Vec::from_iter((0..teams).map(team))})
}

/// Asserts that a contest has the name and the teams of one [`roster`], and returns their number.
pub(crate) fn whole_roster(contest: Response) -> usize {
    let contest = expect(200, contest);
    let teams = contest["teams"].as_array().unwrap();
    assert_eq!(contest["name"], teams.len().to_string());
    for (n, team) in teams.iter().enumerate() {
        assert_eq!(team["id"], format!("of{}-{n}", teams.len()));
    }
    teams.len()
}

/// Reads a contest again and again while `edit` replaces its 500 teams by 3,000.
pub(crate) fn read_during(edit: impl FnOnce() -> Response + Send, read: impl Fn() -> Response) {
    let mut seen = vec![whole_roster(read())];
    std::thread::scope(|scope| {
        let editor = scope.spawn(edit);
        while !editor.is_finished() {
            seen.push(whole_roster(read()));
        }
        seen.push(whole_roster(read()));
        assert_eq!(whole_roster(editor.join().unwrap()), 3000);
    });
    seen.dedup();
    assert_eq!(seen, [500, 3000]);
}
