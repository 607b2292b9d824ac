//! Generates the tables of error codes. The codes of packages are string literals in the code, so
//! `api/src/openapi/codes_of_packages.txt` describes them, and a test compares the two.

use std::collections::BTreeSet;

use judging::codes::{INVALID_PACKAGE_STATUS, ROWS};

use crate::tree::{shipped, sources};

fn package_errors() -> impl Iterator<Item = (&'static str, &'static str)> {
    let lines = include_str!("../../../api/src/openapi/codes_of_packages.txt").lines();
    lines.filter_map(|line| line.split_once(' '))
}

pub(super) fn sections() -> String {
    let mut text = "\n## Requests\n\n| Status | Code | Meaning |\n|---|---|---|\n".to_owned();
    for (code, status, meaning) in ROWS {
        text += &format!("| {status} | `{code}` | {meaning} |\n");
    }
    text += &format!(
        "\n## Package errors\n\nA refused upload has the status {INVALID_PACKAGE_STATUS}. These \
         codes also appear under `broken` in the list of problems.\n\n| Code | Cause |\n|---|---|\n"
    );
    text.extend(package_errors().map(|(code, cause)| format!("| `{code}` | {cause} |\n")));
    text
}

#[test]
fn every_package_error_is_described() {
    let sources = sources();
    let lines = shipped(&sources).into_iter().flat_map(|it| it.code());
    let used: BTreeSet<&str> = lines
        .flat_map(|(_, line)| line.split('"').skip(1).step_by(2))
        // `package_name` is a rule of `gavel lint`.
        .filter(|text| text.starts_with("package_") && *text != "package_name")
        .collect();
    let described: BTreeSet<&str> = package_errors().map(|it| it.0).collect();
    assert_eq!(&used ^ &described, BTreeSet::new());
}
