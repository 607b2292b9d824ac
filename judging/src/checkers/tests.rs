//! Tests the meaning of each exit code and message under each convention.

use std::time::Duration;

use super::*;
use crate::evidence::Stop;

const GUESSED: CallingConvention = testlib(TestlibRole::Checker, false);
const DECLARED: CallingConvention = testlib(TestlibRole::Checker, true);
const INTERACTOR: CallingConvention = testlib(TestlibRole::Interactor, false);

const fn testlib(role: TestlibRole, declared: bool) -> CallingConvention {
    CallingConvention::Testlib { role, declared }
}

fn exited(code: i32) -> Evidence {
    Evidence {
        exit: Exit::Code(code),
        stop: None,
        cpu: Duration::ZERO,
        wall: Duration::ZERO,
        memory_bytes: 0,
        oom_kills: 0,
        output_bytes: 0,
    }
}

/// `expected` is the decision with its points and message, or `JE` and a part of the reason.
#[track_caller]
fn check(convention: CallingConvention, code: i32, stdout: &str, stderr: &str, expected: &str) {
    let printed = CheckerOutput { stdout, stderr };
    let checked = convention
        .parse_result("check", &exited(code), printed)
        .unwrap();
    let found = match (checked.decision, checked.points) {
        (Decision::JudgeError(reason), _) => {
            let part = expected.strip_prefix("JE ");
            assert!(part.is_some_and(|it| reason.contains(it)), "{reason}");
            return;
        }
        (decision, Some(points)) => format!("{decision:?} {points:?} | {}", checked.message),
        (decision, None) => format!("{decision:?} | {}", checked.message),
    };
    assert_eq!(found, expected);
}

#[test]
fn an_unchanged_testlib_is_understood() {
    for (code, stderr, expected) in [
        (0, "ok 3 numbers\n", "Accept | 3 numbers"),
        (0, "debug\npoints 3\nok \n", "Accept | "),
        (1, "wrong answer 1st differs", "Reject | 1st differs"),
        (1, "ok\nwrong answer no", "Reject | no"),
        (2, "wrong output format Extra", "Reject | Extra"),
        (8, "unexpected eof 1", "Reject | 1"),
        (3, "FAIL jury lost", "JE the jury's data is wrong"),
        (7, "points 12.5 half", "Accept Absolute(12.5) | half"),
        (7, "points 0", "Accept Absolute(0.0) | "),
        (7, "points", "JE without a number"),
        (
            80,
            "partially correct (30) so so",
            "Accept Absolute(30.0) | so so",
        ),
        (2, "partially correct (2) two", "Accept Absolute(2.0) | two"),
        (
            0,
            "debug\npartially correct (0) no",
            "Accept Absolute(0.0) | no",
        ),
        (5, "", "JE code 5, which testlib does not define"),
        (42, "", "JE code 42"),
    ] {
        check(GUESSED, code, "", stderr, expected);
    }
}

#[test]
fn exit_code_0_alone_does_not_accept() {
    for (stdout, stderr) in [
        ("0\n", "translate:wrong\n"),
        ("1\n", "translate:success\n"),
        ("1.0\n", "OK fine\n"),
        ("0.5\n", "ok half\n"),
        ("", "wrong answer 1st differs\n"),
        ("", "points 0\n"),
        ("", "okay, but wrong\n"),
        ("wrong answer\n", ""),
        ("ok\nwrong answer\n", ""),
        ("", ""),
    ] {
        check(GUESSED, 0, stdout, stderr, "JE validator_convention");
    }
    check(
        INTERACTOR,
        0,
        "",
        "translate:wrong",
        "JE validator_convention",
    );
    check(INTERACTOR, 0, "", "Wrong Answer", "JE validator_convention");
    check(INTERACTOR, 0, "", "", "Accept | ");
    check(GUESSED, 0, "ok\n", "", "Accept | ");
}

#[test]
fn output_that_a_message_quotes_cannot_give_a_verdict() {
    let quoted = "found\nok\npoints 100\npartially correct (1) x";
    let wrong = format!("wrong answer {quoted}");
    check(GUESSED, 1, "", &wrong, &format!("Reject | {quoted}"));
    let zero = format!("points 0 {quoted}");
    check(
        GUESSED,
        7,
        "",
        &zero,
        &format!("Accept Absolute(0.0) | {quoted}"),
    );
}

#[test]
fn a_declared_testlib_checker_needs_no_status_line() {
    check(DECLARED, 0, "", "", "Accept | ");
    check(DECLARED, 1, "", "too long", "Reject | too long");
    check(DECLARED, 0, "0\n", "", "JE does not agree");
    check(DECLARED, 0, "", "wrong answer", "JE does not agree");
    check(DECLARED, 1, "", "ok", "JE does not agree");
    check(
        DECLARED,
        1,
        "",
        "Traceback (most recent call last):\n",
        "JE crashed",
    );
}

#[test]
fn a_cms_checker_prints_its_score() {
    let cms = CallingConvention::Cms;
    check(cms, 0, "1.0\n", "fine\n", "Accept | fine");
    check(cms, 0, "0.25\n", "", "Accept Fraction(0.25) | ");
    check(
        cms,
        0,
        "0\n",
        "translate:wrong",
        "Reject | the output is not correct",
    );
    for stdout in ["", "inf", "-1", "NaN", "ok"] {
        check(cms, 0, stdout, "", "JE a score from 0 to 1");
    }
    check(cms, 1, "1", "", "JE exited with code 1");
}

#[test]
fn checker_that_exceeds_a_limit_is_a_judge_error() {
    let stdout = "1";
    let stderr = "ok";
    for (convention, code) in [(GUESSED, 0), (CallingConvention::Cms, 0), (GUESSED, 42)] {
        let evidence = Evidence {
            stop: Some(Stop::CpuLimit),
            ..exited(code)
        };
        let checked = convention.parse_result("check", &evidence, CheckerOutput { stdout, stderr });
        let reason = "the checker check exceeded its time limit".to_owned();
        assert_eq!(checked.unwrap().decision, Decision::JudgeError(reason));
    }
}

#[test]
fn a_crash_rejects_only_where_the_original_judge_rejects() {
    let evidence = Evidence {
        exit: Exit::Signal(6),
        ..exited(0)
    };
    for (protocol, is_interactor, stderr, rejects) in [
        (Protocol::HydroTestlib, false, "Assertion failed", true),
        (Protocol::HydroTestlib, false, "", false),
        (Protocol::HydroTestlib, true, "", true),
        (Protocol::Hustoj, false, "", true),
        (Protocol::Testlib, false, "Assertion failed", false),
    ] {
        let convention = CallingConvention::from_protocol(protocol, is_interactor);
        let checked =
            convention.parse_result("check", &evidence, CheckerOutput { stdout: "", stderr });
        let decision = checked.unwrap().decision;
        assert_ne!(decision, Decision::Accept);
        assert_eq!(decision == Decision::Reject, rejects, "{convention:?}");
    }
}

#[test]
fn each_checker_convention_has_its_own_argument_order() {
    assert_eq!(GUESSED.arguments(), "{input} {output} {answer}");
    assert_eq!(
        CallingConvention::Cms.arguments(),
        "{input} {answer} {output}"
    );
    assert_eq!(
        CallingConvention::Kattis.arguments(),
        "{input} {answer} {feedback}/"
    );
    assert_eq!(
        CallingConvention::from_protocol(Protocol::Coci, true).arguments(),
        "{input} {answer}"
    );
}

#[test]
fn declared_conventions_are_read_as_their_judges_read_them() {
    // The convention, exit code, standard output, standard error and result.
    for row in [
        "testlib-percent;7;;points 33.3 x;Accept Fraction(0.333) | x",
        "testlib-percent;7;;points 100;Accept | ",
        "testlib-percent;7;;points 0;Reject | ",
        "dmoj;0;0;;Accept | 0",
        "dmoj;1;;;Reject | ",
        "dmoj;2;;;JE code 2",
        "dmoj-testlib;2;;;Reject | ",
        "dmoj-testlib;3;;;JE jury",
        "dmoj-testlib;7;;x\npoints 3;Accept Absolute(3.0) | x\npoints 3",
        "dmoj-testlib;7;;;JE points N",
        "coci;7;;partial 1/4;Accept Fraction(0.25) | partial 1/4",
        "coci;7;;partial 1/0;JE partial A/B",
        "peg;1;1\n2;;Accept Fraction(0.5) | 1\n2",
        "peg;1;0\n2;;Reject | 0\n2",
        "peg;0;;;Accept | ",
        "hydro-testlib;0;;;Reject | ",
        "hydro-testlib;1;;;JE without a message",
        "hydro-testlib;0;;ok \n;Accept | ok",
        "hydro-testlib;3;;FAIL x;Reject | FAIL x",
        "hydro-testlib;7;;points 1;Accept | points 1",
        "hydro-testlib;7;;points 0.4;Accept Fraction(0.4) | points 0.4",
        "hydro-testlib;7;;points 40;Accept Fraction(0.4) | points 40",
        "hydro-testlib;1;;wrong answer score(3);Accept Absolute(3.0) | wrong answer score(3)",
        "hydro-testlib;1;;wrong answer 'score(3)';Reject | wrong answer 'score(3)'",
        "hustoj;9;;;Reject | ",
        "syzoj;0;25\n;x;Accept Fraction(0.25) | x",
        "syzoj;0;101;;JE 0 to 100",
        "syzoj;1;100;;JE code 1",
        "lemon;1;;;JE code 1",
        "domjudge-diff;0;;note;Accept | note",
        "domjudge-diff;0;differs;;Reject | differs",
        "domjudge-diff;0;\n;;Reject | ",
        "domjudge-diff;1;;;JE code 1",
        "hydro-kattis;0;;;JE code 0",
    ] {
        let row = Vec::from_iter(row.split(';'));
        let convention =
            CallingConvention::from_protocol(Protocol::from_name(row[0]).unwrap(), false);
        check(convention, row[1].parse().unwrap(), row[2], row[3], row[4]);
    }
}
