//! Tests that packages that deviate from the format are still loaded. Each case comes from a public
//! repository.

use super::*;

const DRAFT: &str = "problem_format_version: 2023-07-draft\nname: x\nuuid: 1\n";

fn load(draft: &Draft) -> ProblemPackage {
    draft.load().unwrap()
}

fn says(package: &ProblemPackage, words: &str) {
    let warnings: Vec<String> = package.warnings.iter().map(ToString::to_string).collect();
    assert!(
        warnings.iter().any(|warning| warning.contains(words)),
        "{words} is not in {warnings:#?}"
    );
}

#[test]
fn flags_may_be_quoted() {
    let package = load(
        &Draft::minimal()
            .file("problem.yaml", "name: Hangman\nvalidation: custom multi-pass\nvalidator_flags: --teammessage \"There are more.\"\nlimits:\n  validation_passes: 26\n")
            .file("output_validator/validator.py", "x\n")
            .file("data/secret/testdata.yaml", "output_validator_flags: --secret --judgemessage \"one two\"\n"),
    );
    assert_eq!(
        package.testcases[0].validator_flags,
        [
            "--teammessage",
            "There are more.",
            "--secret",
            "--judgemessage",
            "one two"
        ]
    );
    assert!(package.kind.multi_pass);
    assert_eq!(package.limits.validation_passes, 26);
}

#[test]
fn draft_format_may_use_legacy_grading() {
    let package = load(
        &Draft::minimal()
            .file("problem.yaml", &format!("{DRAFT}type: scoring\n"))
            .without("data/secret/1.in")
            .without("data/secret/1.ans")
            .file("data/secret/a/testdata.yaml", "on_reject: break\naccept_score: 40\nrange: 0 40\ngrader_flags: min\ninput_validator_flags: n=1\n")
            .files(&["data/secret/a/1.in", "data/secret/a/1.ans"]),
    );
    let group = package.groups.last().unwrap();
    assert_eq!(
        (group.config.accept_score, group.config.aggregation),
        (40.0, None)
    );
    assert_eq!(
        package.testcases[0]
            .input_validator_args
            .for_validator("check"),
        ["n=1"]
    );
    says(&package, "uses legacy grading");
}

#[test]
fn draft_format_score_keys_are_accepted() {
    let package = load(
        &Draft::minimal()
            .file(
                "problem.yaml",
                &format!("{DRAFT}type: [pass-fail, scoring]\n"),
            )
            .without("data/secret/1.in")
            .without("data/secret/1.ans")
            .file(
                "data/secret/a/testdata.yaml",
                "scoring:\n  score: 30\n  aggregation: min\n",
            )
            .file(
                "data/secret/b/testdata.yaml",
                "grading:\n  max_score: 70\n  aggregation: sum\n",
            )
            .files(&[
                "data/secret/a/1.in",
                "data/secret/a/1.ans",
                "data/secret/b/1.in",
                "data/secret/b/1.ans",
            ]),
    );
    let scores: Vec<_> = package
        .groups
        .iter()
        .map(|group| (group.config.range.1, group.config.aggregation))
        .collect();
    assert_eq!(
        scores[2..],
        [
            (30.0, Some(ScoreAggregation::Min)),
            (70.0, Some(ScoreAggregation::Sum))
        ]
    );
    assert!(package.kind.scoring);
    says(&package, "scoring is used");
}

#[test]
fn draft_format_validation_map_is_accepted() {
    let draft = |validation: &str| {
        load(
            &Draft::minimal()
                .file("problem.yaml", &format!("{DRAFT}{validation}"))
                .file("output_validator/check.py", "x\n"),
        )
        .kind
    };
    let kind = draft("validation:\n  interactive: true\n  multipass: true\n  scoring: false\n");
    assert!(kind.interactive && kind.multi_pass && !kind.custom_score);
    assert!(draft("validation: custom interactive\n").interactive);
    assert!(draft("type: interactive multi-pass\n").multi_pass);
}

#[test]
fn constants_may_have_variants() {
    let package = load(&Draft::minimal().file(
        "problem.yaml",
        &format!("{DRAFT}constants:\n  FIVE:\n    value: 5\n    WORD: five\n  SIX: 6\n"),
    ));
    let text = constants::substitute(
        b"{{FIVE}} {{FIVE.WORD}} {{SIX}} {{FIVE.X}}",
        &package.constants,
    );
    assert_eq!(String::from_utf8_lossy(&text), "5 five 6 {{FIVE.X}}");
}

#[test]
fn package_with_settings_of_other_judges_loads_with_warnings() {
    let package = load(
        &Draft::minimal()
            .file("problem.yaml", "\u{feff}name: x\r\nlimits:\r\n  memory: 512\r\n  time_multipliers:\r\n    ac_to_time_limit: 3\r\n")
            .file("domjudge-problem.ini", "probid='A'\nallow_submit='1'\ntimelimit='1'\ncolor='#FFFFFF'\nspecial_compare='float'\nspecial_run = ''\nexternalid = x\n")
            .file("data/sample/1.ans", "x\n")
            .file("submissions/expectations.yaml", "x: 1\n"),
    );
    assert_eq!(package.limits.memory_bytes, 512 << 20);
    assert_eq!(package.limits.output_bytes, 8 << 20);
    says(
        &package,
        "special_compare names a program of a DOMjudge server",
    );
    says(&package, "data/sample/1.ans: has no input file");
    assert!(
        package
            .warnings
            .iter()
            .all(|warning| !warning.message.contains("unknown key"))
    );
}

#[test]
fn words_of_the_format_may_be_typed_in_capital_letters() {
    let package = load(
        &Draft::minimal()
            .file(
                "problem.yaml",
                "problem_format_version: Legacy\nname: x\ntype: Scoring\nvalidation: Custom Score\ngrading: {objective: MIN}\n",
            )
            .file("output_validators/v.py", "x\n")
            .file("data/secret/testdata.yaml", "on_reject: CONTINUE\n")
            .file(
                "submissions/submissions.yaml",
                "accepted/hello.py: {use_for_time_limit: FALSE}\n",
            ),
    );
    let kind = package.kind;
    assert!(kind.scoring && kind.custom_score && kind.minimise);
    let secret = package.groups.last().unwrap();
    assert_eq!(secret.config.on_reject, OnReject::Continue);
}

#[test]
fn testcases_with_uppercase_extensions_are_ignored_with_a_warning() {
    let package = load(&Draft::minimal().files(&["data/secret/2.IN", "data/secret/2.ANS"]));
    says(
        &package,
        "2.IN: is ignored because of its name, which ends in capital letters",
    );
    let alone = Draft::minimal()
        .without("data/secret/1.in")
        .without("data/secret/1.ans")
        .files(&["data/secret/2.IN", "data/secret/2.ANS"]);
    let error_text = alone.load().unwrap_err().to_string();
    assert!(
        error_text.contains("data/secret/2.ANS is ignored because of its name"),
        "{error_text}"
    );
}

#[test]
fn text_of_the_user_does_not_change_the_rule() {
    let draft = Draft::minimal().file("problem.yaml", "name: x\nWindows line endings: 1\n");
    let package = load(&draft);
    let [warning] = &package.warnings[..] else {
        panic!("expected one warning: {:?}", package.warnings);
    };
    assert!(!warning.may_change_verdicts());
    assert!(warning.is_about_ineffective_setting());

    let deviations = lint(&draft.root(), &AllowedDeviations::default()).unwrap();
    let deviation = deviations
        .iter()
        .find(|deviation| deviation.message == "unknown key \"Windows line endings\"");
    assert_eq!(deviation.unwrap().rule, "unknown_key");
}
