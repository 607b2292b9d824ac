//! Tests of the built-in comparisons of other judges.

use super::*;
use crate::checkers::Points;
use crate::validation::FlagError;

/// Returns the fraction of the score, or `None` for a judge error.
fn earned(name: &str, answer: &str, output: &str) -> Option<f64> {
    let preset = ComparisonPreset::named(name).unwrap();
    assert_eq!(preset.to_string(), name);
    let checked = preset.judge(output.as_bytes(), answer.as_bytes());
    match (checked.decision, checked.points) {
        (Decision::Accept, Some(Points::Fraction(part))) => Some(part),
        (Decision::Accept, _) => Some(1.0),
        (Decision::Reject, _) => Some(0.0),
        (Decision::JudgeError(_), _) => None,
    }
}

/// The outputs in `right` and `wrong` are separated by `|`.
fn check(name: &str, answer: &str, right: &str, wrong: &str) {
    for (outputs, expected) in [(answer, 1.0), (right, 1.0), (wrong, 0.0)] {
        for output in outputs.split('|') {
            assert_eq!(
                earned(name, answer, output),
                Some(expected),
                "{name}: {output:?}"
            );
        }
    }
}

#[test]
fn each_preset_treats_white_space_like_its_original_judge() {
    let answer = "a b\nc\n";
    check("identical", answer, answer, "a b\nc|a b\r\nc\r\n|");
    check(
        "cms",
        answer,
        " a\x0b b\r\nc\n \n",
        "\na b\nc|a b\n\nc|a b c|A b\nc",
    );
    check(
        "dmoj",
        answer,
        "\n a  b\n \nc|a b\rc",
        "a b c|a\nb\nc|A b\nc|a b\ncc|",
    );
    check(
        "hydro",
        answer,
        "a b \t\r\nc|a b\nc\n\n",
        " a b\nc|a  b\nc|a b\n\nc|",
    );
    check("hydro-strict", answer, "a b\r\nc", "a b \nc\n|a b\nc\n\n");
    check(
        "dmoj-rstripped",
        answer,
        "a b \nc\t\n",
        "a b\nc|a b\r\nc\n| a b\nc\n",
    );
    check(
        "dmoj-rstripped-nonempty",
        answer,
        "a b \r\n\nc",
        "a b\n \nc",
    );
    check(
        "testlib-fcmp",
        answer,
        "a b\r\nc|a b\nc\n \n",
        "a b\nc |a b\nc\n\nd|a b",
    );
    check("testlib-lcmp", answer, " a  b\nc ", "a b\n\nc|a b c");
    check(
        "testlib-wcmp",
        answer,
        "\u{feff}a\nb c",
        "a\x0cb c|A b c|a b c d",
    );
}

#[test]
fn order_may_be_ignored() {
    check(
        "dmoj-sorted",
        "1 2\n3\n",
        "3\n\n 1  2",
        "2 1\n3|1 2\n3\n \n|12\n3",
    );
    check("dmoj-unordered", "1 2 2\n", "2\n1 2", "1 1 2|1 2");
    check("dmoj-easy", "Ab c\n", "cBa", "abcc|ab");
    check("testlib-uncmp", "-1 10\n", "10\n-1", "010 -1|10|10\x0c -1");
}

#[test]
fn numeric_presets_use_the_tolerances_of_their_original_judges() {
    let answer = "x 1000 0\n";
    check(
        "dmoj-floats:3",
        answer,
        "\nx 1_000.9 1e-3",
        "x 1002 0|x\n1000 0|x nan 0|X 1000 0|x 1000_ 0",
    );
    check(
        "dmoj-floatsabs:3",
        answer,
        "x 1000.0009 -.001",
        "x 1000.9 0",
    );
    check("dmoj-floatsrel:3", answer, "x 1000.9 0", "x 1000 1e-9");
    assert_eq!(earned("dmoj-floats:6", "nan", "nan"), Some(0.0));
    check(
        "testlib-rcmp4",
        "1000 0",
        "1000.1\n1e-4",
        "1000.2 0|nan 0|1e999 0|1000",
    );
    check("testlib-rcmp6", "1", "1.000001", "1.000002");
    check("testlib-rcmp9", "1", "1.000000001", "1.000000002");
    check("testlib-rncmp", "9 9", "9 9.00001", "9 9.00002");
    check("testlib-acmp", "9", "9.000001", "9.000002|9 9");
    check("testlib-dcmp", "9", "9.000008", "9.00001");
    check("testlib-ncmp", "0 5", "0\n5", "-0 5|0 +5|0 05|0 5.0");
    check("testlib-yesno", "YES", "yEs", "no|yes yes|y|");
    check("testlib-nyesno", "YES NO", "yes no", "yes yes");
    let huge = "9".repeat(30);
    check("testlib-hcmp", &huge, &huge, "9");
    assert_eq!(earned("testlib-ncmp", &huge, &huge), None);
    assert_eq!(earned("testlib-icmp", "", ""), None);
    assert_eq!(earned("testlib-icmp", "1 2", "1"), Some(1.0));
    assert_eq!(earned("testlib-hcmp", "1 2", "1"), None);
}

#[test]
fn lines_earn_parts_of_the_score() {
    for (name, output, expected) in [
        ("dmoj-linecount", " a \n", Some(0.5)),
        ("dmoj-linecount", "a\nb\nc", Some(0.0)),
        ("dmoj-linematches:1,3", "a \nb", Some(0.75)),
        ("dmoj-linematches:1,3", "a", Some(0.0)),
        ("dmoj-linematches-any-length:1,3", "a", Some(0.25)),
        ("dmoj-linematches:1", "a\nb", None),
    ] {
        assert_eq!(
            earned(name, "a\nb\n", output),
            expected,
            "{name}: {output:?}"
        );
    }
}

#[test]
fn comparison_flag_needs_a_known_preset_and_no_other_flags() {
    assert_eq!(
        Flags::parse(&ComparisonPreset::Dmoj.to_validator_args())
            .unwrap()
            .preset,
        Some(ComparisonPreset::Dmoj)
    );
    for name in [
        "testlib-x",
        "dmoj-floats",
        "dmoj-floats:999",
        "dmoj-linematches:0",
    ] {
        let unknown = FlagError::UnknownComparison(name.to_owned());
        assert_eq!(Flags::parse(&["comparison", name]), Err(unknown));
    }
    let combined = Flags::parse(&["case_sensitive", "comparison", "cms"]);
    assert_eq!(combined, Err(FlagError::ComparisonNotAlone));
}
