//! Hydro problems get the scores that Hydro's rules give.

use std::fs;

use super::{assert_judged, assert_verified, example};

/// Asserts the score of a file in `attempts/`. One without points must get WA.
#[track_caller]
fn check(problem: &str, file: &str, score: f64) {
    let verdict = if score > 0.0 { "AC" } else { "WA" };
    assert_judged(
        problem,
        &[],
        &[(
            &format!("attempts/{file}"),
            verdict,
            (score > 0.0).then_some(score),
        )],
    );
}

/// Like `check`, for the four cases of `hydro/checkers` with other settings.
#[track_caller]
fn check_with(settings: &str, file: &str, score: f64) {
    let original = example("hydro/checkers");
    let temporary = tempfile::tempdir().unwrap();
    let copy = temporary.path().join("twice");
    for dir in ["", "attempts"] {
        fs::create_dir_all(copy.join(dir)).unwrap();
        for entry in fs::read_dir(original.join(dir)).unwrap().flatten() {
            // An interactor that the settings do not name would be refused.
            let is_unused =
                entry.file_name() == "interactor.py" && !settings.contains("interactor");
            if entry.path().is_file() && !is_unused {
                fs::copy(entry.path(), copy.join(dir).join(entry.file_name())).unwrap();
            }
        }
    }
    let config = fs::read_to_string(copy.join("config.yaml")).unwrap();
    let (_, cases) = config.split_once("cases:").unwrap();
    fs::write(
        copy.join("config.yaml"),
        format!("{settings}\ncases:{cases}"),
    )
    .unwrap();
    println!("{settings}");
    check(copy.to_str().unwrap(), file, score);
}

#[test]
fn cases_and_subtasks_are_found_by_their_names() {
    assert_verified("hydro/export", &[], &[("right.py", "AC", Some(100.0))]);
    check("hydro/export", "partial.py", 22.0 + 34.0);
    check("hydro/export", "indented.py", 0.0);
}

#[test]
fn subtasks_share_scores_and_have_their_own_limits() {
    check("hydro/subtasks", "right.py", 100.0);
    check("hydro/subtasks", "partial.py", 5.0 + 30.0 + 30.0);
    check("hydro/subtasks", "slow.py", 11.0 + 29.0 + 30.0);
}

#[test]
fn checkers_follow_their_type_and_scores_are_rounded_down() {
    for (kind, score) in [
        ("testlib", 12.0 + 18.0 + 25.0),
        ("syzoj", 12.0 + 12.0 + 25.0),
        ("lemon", 24.0 + 24.0 + 25.0),
        ("hustoj", 25.0),
        ("qduoj", 25.0),
        ("kattis", 25.0),
    ] {
        check_with(
            &format!("checker_type: {kind}\nchecker: {kind}.py"),
            "mixed.py",
            score,
        );
    }
}

#[test]
fn comparisons_differ_in_white_space() {
    check_with("checker_type: strict", "spaces.py", 25.0);
    check_with("checker_type: default", "spaces.py", 50.0);
    check_with("checker_type: testlib\nchecker: ncmp", "spaces.py", 75.0);
}

#[test]
fn interactive_communication_and_output_only_problems_are_scored() {
    check_with(
        "type: interactive\ninteractor: interactor.py",
        "mixed.py",
        49.0,
    );
    check("hydro/communication", "partial.py", 16.0 + 34.0);
    check("hydro/answers", "partial.zip", 66.0);
}
