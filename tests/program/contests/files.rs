//! Contest files that are edited, spoilt and removed between restarts.

use serde_json::json;

use super::{ContestFixture, RIGHT, in_minutes};
use crate::common::people::Caller;
use crate::common::tasks::panic_after_start;

fn text(start_minutes: i64) -> String {
    format!(
        "id: final\ntenant: a\nname: First\npublic: true\nstart_time: {}\nduration: 5h\n\
         scoreboard_freeze_duration: 1h\nproblems: [{{id: sum}}]\nteams: [{{id: otters}}]\n",
        in_minutes(start_minutes)
    )
}

impl ContestFixture {
    /// Restarts with this file, and waits until its changes are stored.
    pub(super) fn restart_with(&mut self, text: &str) {
        std::fs::write(self.file(), text).unwrap();
        self.restart();
        // An edit first stores the file.
        self.send(&self.operator, "PATCH contests/final", &json!({}));
    }
}

#[test]
fn contest_file_overrides_only_its_changed_fields_and_never_moves_a_freeze() {
    panic_after_start("contest-files migrations");
    let mut fixture = ContestFixture::open();
    let text = text(-250);
    fixture.restart_with(&text);
    let id = fixture.judged(&fixture.otters, "otters", RIGHT);
    let teams = json!([{"id": "otters"}, {"id": "late"}]);
    let edited = fixture.edit(&json!({"name": "Edited", "duration": "310m", "teams": teams}));
    fixture.restart_with(&text);
    assert_eq!(fixture.get(&fixture.organiser, "contests/final"), edited);

    fixture.restart_with(&text.replace("5h", "6h"));
    let merged = fixture.get(&fixture.organiser, "contests/final");
    for field in ["name", "teams", "freezeTime"] {
        assert_eq!(merged[field], edited[field]);
    }
    assert!(merged["endTime"].as_str() > edited["endTime"].as_str());
    let verdict = |fixture: &ContestFixture| {
        fixture.get(&Caller::default(), &format!("submissions/{id}"))["verdict"].take()
    };
    assert!(verdict(&fixture).is_null());

    // A contest that has started goes on while its file is broken.
    fixture.restart_with(&text.replace("5h", "5:00"));
    assert!(fixture.reads(&fixture.otters, "sum") && verdict(&fixture).is_null());
    assert_eq!(fixture.get(&fixture.organiser, "contests/final"), merged);

    std::fs::remove_file(fixture.file()).unwrap();
    fixture.restart();
    assert_eq!(
        fixture.get(&fixture.operator, "contests")["contests"],
        json!([])
    );
    fixture.restart_with(&text.replace("5h", "6h"));
    assert_eq!(fixture.get(&fixture.organiser, "contests/final"), merged);
}

#[test]
fn no_mistake_in_a_file_opens_the_problems_of_an_upcoming_contest() {
    let mut fixture = ContestFixture::open();
    let text = text(3000);
    // The first version is broken already, so the server knows nothing but its text.
    for (version, is_broken) in [
        (text.replace("problems", "problem"), true),
        (text.clone(), false),
        (text.replace("5h", "5:00"), true),
        ("\0".to_owned(), true),
        (text.replace("sum", "smu"), false),
    ] {
        fixture.restart_with(&version);
        assert!(!fixture.reads(&fixture.otters, "sum"), "{version}");
        assert!(fixture.reads(&fixture.otters, "spare"), "{version}");
        let list = fixture.get(&fixture.operator, "contests");
        assert_eq!(
            list["broken"][0]["file"] == "final.yaml",
            is_broken,
            "{list}"
        );
    }
    fixture.restart_with(&text);
    std::fs::remove_file(fixture.file()).unwrap();
    fixture.restart();
    assert!(!fixture.reads(&fixture.otters, "sum"));
    fixture.restart_with(&text.replace("sum", "spare"));
    assert!(fixture.reads(&fixture.otters, "sum") && !fixture.reads(&fixture.otters, "spare"));
}

#[test]
fn a_file_beyond_the_limits_of_requests_loads_with_warnings() {
    let mut fixture = ContestFixture::open();
    let text = text(-1).replace("id: sum", "id: sum, label: ABCDEFGHIJKLMNO");
    std::fs::write(fixture.file(), text + "languages: [python, klingon]\n").unwrap();
    fixture.restart();
    let contest = fixture.get(&fixture.otters, "contests/final");
    assert_eq!(contest["languages"], json!(["python3", "klingon"]));
    assert_eq!(contest["problems"][0]["label"], "ABCDEFGHIJKLMNO");
    let warnings = fixture.get(&fixture.operator, "contests")["warnings"].to_string();
    assert!(
        warnings.contains("klingon") && warnings.contains("problems[0].label"),
        "{warnings}"
    );
}
