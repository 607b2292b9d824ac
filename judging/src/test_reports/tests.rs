//! Tests unusual and malformed reports. The whole-program tests read those of the real frameworks.

use proptest::prelude::*;

use super::*;

fn check(report: &TestReport, expected: &[(&str, TestStatus, &str)]) {
    let found = report
        .tests
        .iter()
        .map(|it| (&*it.name, it.status, &*it.message));
    assert_eq!(Vec::from_iter(found), expected);
}

#[test]
fn xml_is_decoded_without_expanding_custom_entities() {
    let mut report = TestReport::default();
    let xml = r#"<!DOCTYPE a [<!ENTITY x "y">]><a><testcase name="&lt;" time="NaN">
        <error message="m">&x;&#65;<![CDATA[&]]></error><skipped/></testcase></a>"#;
    report.read_junit(xml).unwrap();
    check(&report, &[("<", TestStatus::Failed, "m\n\n\u{fffd}A&")]);
    assert_eq!(report.tests[0].time_ms, None);
    assert_eq!(report.read_junit("<a><testcase/>"), None);
    assert_eq!(
        report.read_junit(&("<a>".repeat(65) + &"</a>".repeat(65))),
        None
    );
}

#[test]
fn parallel_and_unfinished_go_tests_keep_their_own_output() {
    let mut report = TestReport::default();
    report.read_go(
        "=== RUN   A\n=== PAUSE A\n=== RUN   B\nx--- PASS: B (0.01s)\n=== RUN   C\n\
         === CONT  A\n    wrong\n--- FAIL: A (0.00s)\nFAIL\n",
    );
    let expected = [
        ("A", TestStatus::Failed, "wrong"),
        ("B", TestStatus::Passed, ""),
        ("C", TestStatus::Failed, "the test did not finish"),
    ];
    check(&report, &expected);
}

#[test]
fn a_jest_file_that_cannot_be_loaded_is_a_failed_test() {
    let mut report = TestReport::default();
    let json = r#"{"testResults": [{"name": "/a/b.js", "status": "failed",
        "message": "\ud83d \\ud", "assertionResults": []}]}"#;
    report.read_jest(json).unwrap();
    check(&report, &[("b.js", TestStatus::Failed, r"\ud83d \ud")]);
}

#[test]
fn tests_that_are_not_listed_are_still_counted() {
    let mut report = TestReport::default();
    report
        .read_junit(&"<testcase name='a'/>".repeat(MAX_TESTS + 1))
        .unwrap();
    assert_eq!(report.tests.len(), MAX_TESTS);
    assert_eq!(report.clone().into_json(10), None);
    let short: TestReport = serde_json::from_slice(&report.into_json(1000).unwrap()).unwrap();
    assert_eq!(short.counts.passed as usize, MAX_TESTS + 1);
    assert!((1..30).contains(&short.tests.len()));
}

#[track_caller]
fn check_decision(report: &TestReport, expected: &str) {
    let (verdict, message) = report.decide(Verdict::Ac, Exit::Code(0)).unwrap();
    assert_eq!(format!("{}: {message}", verdict.code()), expected);
    assert_eq!(report.decide(Verdict::Tle, Exit::Code(0)), None);
}

const ENDED_EARLY: &str = "RTE: 1 test passed; the suite ended early (exit code 0)";

#[test]
fn success_needs_a_passed_test_and_counts_are_exact() {
    let passed = "<testcase name='a'/>";
    let skipped = "<testcase name='a'><skipped/></testcase>";
    let failed = "<testcase name='a'><failure/></testcase>";
    let teardown = "<testcase name='a'><error message='failed on teardown'/></testcase>";
    for (parts, expected) in [
        (
            ["", "<other/>"],
            "RTE: no test results were reported (exit code 0)",
        ),
        (
            [skipped, "<testcase name='b' status='notrun'/>"],
            "RTE: no test ran, 2 skipped",
        ),
        ([passed, skipped], "AC: 1 test passed, 1 skipped"),
        ([passed, "<testcase/>"], ENDED_EARLY),
        ([failed, teardown], "WA: 1 of 1 test failed"),
        ([passed, teardown], "WA: 1 of 2 tests failed"),
        ([failed, failed], "WA: 2 of 2 tests failed"),
    ] {
        let mut report = TestReport::default();
        report.read_junit(&parts.concat()).unwrap();
        check_decision(&report, expected);
    }
}

#[test]
fn each_go_package_must_end_and_skipped_subtests_are_no_success() {
    for (rest, expected) in [
        ("PASS\nok  \ta\nPASS\nok  \tb\n", "AC: 1 test passed"),
        ("", ENDED_EARLY),
        ("ok  \ta\n", ENDED_EARLY),
        ("PASS\nbyeok  \ta\nbyeok  \tb\n", ENDED_EARLY),
        (
            "=== RUN   A/b/c\n--- SKIP: A/b/c (0s)\nPASS\n",
            "RTE: no test ran, 2 skipped",
        ),
    ] {
        let mut report = TestReport::default();
        report.read_go(&format!("=== RUN   A\n--- PASS: A (0s)\n{rest}"));
        check_decision(&report, expected);
    }
}

proptest! {
    #[test]
    fn every_listed_test_is_counted(
        text in r"(</?testcase>|</?error>|=== RUN   a|--- PASS: a \(1s\)|FAIL\t|&#|;|\n|.){0,30}"
    ) {
        let mut report = TestReport::default();
        let _ = (report.read_junit(&text), report.read_jest(&text));
        report.read_go(&text);
        let TestCounts { passed, failed, skipped } = report.counts;
        prop_assert_eq!((passed + failed + skipped) as usize, report.tests.len());
    }
}
