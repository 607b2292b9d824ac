//! Polygon packages.

use super::{assert_verified, example, gavel};
use crate::common::packages::zipped;

#[test]
fn groups_follow_their_policies_and_dependencies() {
    let expected = [
        ("main.py", "AC", Some(100.0)),
        ("sample.py", "AC", Some(80.0)),
        ("zero_points.py", "AC", Some(80.0)),
        ("each.py", "AC", Some(47.5)),
        ("later.py", "AC", Some(50.0)),
    ];
    assert_verified("polygon/groups", &[], &expected);
}

#[test]
fn a_standard_package_is_built_and_judged_with_named_files() {
    let expected = [
        ("main.cpp", "AC", None),
        ("table.py", "AC", None),
        ("stdout.py", "WA", None),
        ("slow.py", "TLE", None),
    ];
    assert_verified("polygon/standard", &[], &expected);
}

#[test]
fn percentages_scale_groups_and_cap_those_that_depend_on_them() {
    let expected = [
        ("main.cpp", "AC", Some(100.0)),
        ("capped.py", "AC", Some(10.0 + 2.5 + 15.0 + 10.0)),
        ("each.py", "AC", Some(20.0 + 10.0 + 22.5 + 30.0)),
        ("zero.py", "AC", Some(20.0 + 30.0)),
    ];
    assert_verified("polygon/percent", &[], &expected);
}

#[test]
fn the_checker_gives_points_for_what_the_interactor_wrote() {
    let expected = [
        ("main.py", "AC", Some(50.0)),
        ("wasteful.py", "AC", Some(25.0)),
        ("three.py", "AC", Some(25.0)),
        ("blind.py", "WA", None),
    ];
    assert_verified("polygon/guess", &[], &expected);
}

#[test]
fn a_downloaded_archive_is_named_without_its_revision() {
    let dir = tempfile::tempdir().unwrap();
    let archive = dir.path().join("twice-again-3$linux.zip");
    std::fs::write(&archive, zipped(&example("polygon/groups"), "")).unwrap();
    let (code, lines, output) = gavel("verify", &archive, &["-s", "accepted/*"]);
    assert_eq!(code, 0, "{output}");
    assert_eq!(lines[0]["problem"], "twice-again");
    assert!(
        output.contains("pretests"),
        "the warning is missing: {output}"
    );
}
