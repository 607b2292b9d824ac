//! Tests that the output of other judges' checkers results in the right verdict and score, in
//! native sandboxes.

use judging::verdicts::Verdict::{self, Ac, Je, Wa};

use crate::testing::{Package, World};

/// A CMS checker. It expects the answer as its second argument and reports the submission's output
/// as the score.
const CMS: &str =
    "import sys\nassert open(sys.argv[2]).read() == '1\\n'\nprint(open(sys.argv[3]).read())\n";
/// A testlib checker. It awards as many points as the submission printed, or accepts `ok`.
const POINTS: &str = "import sys\nsaid = open(sys.argv[2]).read().strip()\n\
    print('ok' if said == 'ok' else 'points ' + said, file=sys.stderr)\nsys.exit(0 if said == 'ok' else 7)\n";

const NEWER: &str =
    "problem_format_version: 2025-09\nname: T\ntype: scoring\nvalidator_convention: testlib\n";

fn package(id: &'static str, yaml: &'static str, files: &[(&'static str, &str)]) -> Package {
    Package {
        yaml,
        files: files.iter().map(|it| (it.0, it.1.to_owned())).collect(),
        time_limit: Some("10"),
        ..Package::echo(id, 1)
    }
}

async fn check(world: &World, problem: &str, output: &str, verdict: Verdict, score: Option<f64>) {
    let source = format!("echo {output}");
    let report = world.judge_file(problem, "bash", "a.sh", &source).await;
    let found = (report.verdict, report.score);
    let reason = &report.staff_message;
    assert_eq!(found, (verdict, score), "{problem}, {output}: {reason:?}");
}

#[actix::test]
async fn a_testlib_changed_for_cms_is_a_judge_error_until_it_is_declared() {
    let header = "#include <stdio.h>\nstatic FILE *team;\n\
        static void registerTestlibCmd(int c, char **v) { team = fopen(v[3], \"r\"); }\n";
    let checker = "#include \"testlib.h\"\nint main(int c, char **v) {\n registerTestlibCmd(c, v);\n\
        int good = fgetc(team) == '1';\n printf(\"%d\\n\", good);\n\
        fputs(good ? \"translate:success\" : \"translate:wrong\", stderr);\n}\n";
    let files = [
        ("output_validators/check/testlib.h", header),
        ("output_validators/check/check.c", checker),
    ];
    let declared = "validation: custom\nvalidator_convention: cms\n";
    let world = World::real(&[
        package("guessed", "validation: custom\n", &files),
        package("declared", declared, &files),
    ]);
    let report = world.judge_file("guessed", "bash", "a.sh", "echo 4").await;
    let reason = report.staff_message.unwrap();
    assert!(reason.contains("validator_convention"), "{reason}");
    check(&world, "guessed", "4", Je, None).await;
    check(&world, "declared", "4", Wa, None).await;
    check(&world, "declared", "1", Ac, None).await;
}

#[actix::test]
async fn fractional_result_earns_partial_score_or_wa_in_a_pass_fail_problem() {
    let checker = ("output_validators/check.py", CMS);
    let worth = ("data/secret/testdata.yaml", "accept_score: 8\n");
    let pass_fail = "validation: custom\nvalidator_convention: cms\n";
    let scoring = "type: scoring\nvalidation: custom\nvalidator_convention: cms\n";
    let world = World::real(&[
        package("pass_fail", pass_fail, &[checker]),
        package("scoring", scoring, &[checker, worth]),
    ]);
    check(&world, "pass_fail", "0.99", Wa, None).await;
    check(&world, "scoring", "0.25", Ac, Some(2.0)).await;
    check(&world, "scoring", "1", Ac, Some(8.0)).await;
    check(&world, "scoring", "0", Wa, None).await;
    check(&world, "scoring", "2", Je, None).await;
}

#[actix::test]
async fn points_never_earn_the_full_score_of_a_pass_fail_group() {
    let checker = ("output_validator/check.py", POINTS);
    let group = |settings| ("data/secret/test_group.yaml", settings);
    let world = World::real(&[
        package(
            "all",
            NEWER,
            &[checker, group("score_aggregation: pass-fail\n")],
        ),
        package("sum", NEWER, &[checker, group("score_aggregation: sum\n")]),
    ]);
    check(&world, "all", "ok", Ac, Some(100.0)).await;
    check(&world, "all", "0", Wa, None).await;
    check(&world, "all", "0.5", Je, None).await;
    check(&world, "sum", "0", Ac, Some(0.0)).await;
    check(&world, "sum", "12.5", Ac, Some(12.5)).await;
}

#[actix::test]
async fn points_of_one_checker_survive_acceptance_by_another_and_conflicts_are_errors() {
    let yaml = "type: scoring\nvalidation: custom\nvalidator_convention: testlib\n";
    let points = ("output_validators/b.py", POINTS);
    let first = |source| ("output_validators/a.sh", source);
    let world = World::real(&[
        package("accepts", yaml, &[first("exit 0"), points]),
        package("gives", yaml, &[first("echo points 5 >&2; exit 7"), points]),
    ]);
    check(&world, "accepts", "0", Ac, Some(0.0)).await;
    check(&world, "gives", "5", Ac, Some(5.0)).await;
    check(&world, "gives", "0", Je, None).await;
}

#[actix::test]
async fn a_contestant_is_told_about_an_invisible_character() {
    let custom = [("output_validators/no.sh", "exit 43")];
    let world = World::real(&[
        package("default", "name: T\n", &[]),
        package("custom", "validation: custom\n", &custom),
    ]);
    for problem in ["default", "custom"] {
        let source = r"printf '\xef\xbb\xbf1\n'";
        let report = world.judge_file(problem, "bash", "a.sh", source).await;
        let message = "the output is wrong; it contains a byte order mark (U+FEFF)";
        assert_eq!(report.runs[0].message, message, "{problem}");
    }
}
