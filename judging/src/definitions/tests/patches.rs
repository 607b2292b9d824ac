//! An edit changes only its fields, or says what else happened.

use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use super::{create, edit, fields, grouped, source_name};
use crate::definitions::{Definition, RequestedSettings, parse};
use crate::packages::{self, ProblemPackage};

/// A field and a value that reads back as it is written.
fn change() -> impl Strategy<Value = (&'static str, Value)> {
    let groups = |points: u32| {
        json!([{"name": "small", "points": f64::from(points), "scoring": "each"},
            {"name": "large", "points": 1.0, "scoring": "all"}])
    };
    let texts = select(vec!["name", "statement", "inputFile", "outputFile"]);
    let sizes = select(vec!["memoryLimitBytes", "outputLimitBytes"]);
    prop_oneof![
        (texts, "[a-z]{1,8}").prop_map(|(field, text)| (field, json!(format!("{field}{text}")))),
        (sizes, 1..200_u64).prop_map(|(field, mib)| (field, json!(mib << 20))),
        (1..99_999_u32).prop_map(|ms| ("timeLimitMs", json!(ms))),
        (0.0..1.0_f64).prop_map(|error| ("tolerance", json!(error))),
        select(vec!["lines", "tolerance"]).prop_map(|it| ("comparison", json!(it))),
        any::<bool>().prop_map(|it| ("forkServer", json!(it))),
        any::<bool>().prop_map(|it| ("ignoreCase", json!(it))),
        select(vec![
            json!({}),
            json!({"python3": {"time": 2.5}}),
            json!({"python3": {"time": 1.0, "memory": 2.0}})
        ])
        .prop_map(|it| ("languageFactors", it)),
        select(vec![json!([]), json!(["python3"])]).prop_map(|it| ("languages", it)),
        (1..999_u32).prop_map(move |points| ("groups", groups(points))),
    ]
}

fn definition(package: &ProblemPackage) -> Value {
    let mut all = json!(Definition::of(package));
    all["hash"].take();
    all
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]
    #[test]
    fn an_edit_of_one_field_leaves_all_others(changes in prop::collection::vec(change(), 1..8)) {
        let dir = tempfile::tempdir().unwrap();
        let mut package = create(&dir.path().join("sum"), grouped()).unwrap();
        let mut expected = definition(&package);
        for (field, value) in changes {
            package = edit(&package, &fields(json!({field: value}))).unwrap();
            expected[field] = value;
            prop_assert_eq!(&definition(&package), &expected);
        }
    }
}

#[test]
fn editing_testcases_solutions_or_groups_keeps_the_other_settings() {
    let dir = tempfile::tempdir().unwrap();
    let mut body = grouped();
    body["ignoreCase"] = json!(true);
    body["languageFactors"] = json!({"python3": {"time": 3}});
    let package = create(&dir.path().join("sum"), body).unwrap();
    assert!(package.testcases.iter().all(|it| !it.flags.case_sensitive));
    assert_eq!(package.factors_for("python3", &[]).time, Some(3.0));
    let groups = json!([{"name": "small", "points": 30}, {"name": "large", "points": 70}]);
    for body in [
        json!({"testcases": grouped()["testcases"]}),
        json!({"solutions": grouped()["solutions"]}),
        json!({"groups": groups}),
        json!({"tolerance": null}),
    ] {
        let edited = edit(&package, &fields(body)).unwrap();
        assert_eq!(definition(&edited), definition(&package));
    }
}

/// Edits a package with these flags in `file`. Expects its new flags and warnings, or the error.
#[track_caller]
fn check(file: &str, flags: &str, body: Value, expected: &str) {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().join("sum");
    create(&root, json!({"testcases": [{"input": "", "output": ""}]})).unwrap();
    let yaml = json!({"output_validator_args": Vec::from_iter(flags.split(' '))});
    std::fs::write(
        root.join(format!("data/secret/{file}.yaml")),
        yaml.to_string(),
    )
    .unwrap();
    let old = packages::load(&root).unwrap();
    let requested = RequestedSettings::of(&parse(body.clone()).unwrap());
    let (Ok(found) | Err(found)) = edit(&old, &fields(body)).map(|new| {
        let warnings = requested.warnings(Some(&old), &new, &source_name).concat();
        format!(
            "{} [{warnings}]",
            new.testcases[0].validator_flags.join(" ")
        )
    });
    assert!(found.starts_with(expected), "{found}");
}

#[test]
fn stored_flags_are_kept_or_their_loss_is_reported() {
    const LOOSE: &str = "float_tolerance 1";
    let tolerance = || json!({"tolerance": 0.1});
    for (flags, body, expected) in [
        (
            "float_absolute_tolerance 1",
            tolerance(),
            "float_absolute_tolerance 1e-1 []",
        ),
        ("space_change_sensitive", tolerance(), "tolerance: cannot"),
        (
            LOOSE,
            json!({"comparison": "tokens"}),
            " [comparison: removes",
        ),
        (
            LOOSE,
            json!({"comparison": "lines", "tolerance": null}),
            "line_sensitive []",
        ),
        (
            "case_sensitive",
            json!({"comparison": "lines"}),
            "case_sensitive line_sensitive []",
        ),
        (
            "case_sensitive line_sensitive",
            json!({"ignoreCase": true}),
            "line_sensitive []",
        ),
        (
            LOOSE,
            json!({"ignoreCase": false}),
            "case_sensitive float_tolerance 1e0 []",
        ),
        (
            "line_sensitive",
            json!({"comparison": "exact"}),
            "case_sensitive space_change_sensitive [comparison: letter case matters now]",
        ),
        (
            "comparison testlib-ncmp",
            json!({"ignoreCase": true}),
            "ignoreCase: does not apply",
        ),
        (
            "comparison testlib-ncmp",
            json!({"comparison": "tokens"}),
            "case_sensitive []",
        ),
        (
            LOOSE,
            json!({"languages": ["snake"]}),
            "float_tolerance 1 [languages:",
        ),
    ] {
        check("test_group", flags, body, expected);
    }
    check(
        "0001",
        LOOSE,
        tolerance(),
        "float_tolerance 1 [comparison, tolerance, ignoreCase: have no effect",
    );
}

#[test]
fn case_and_factors_that_could_have_no_effect_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    let compared = create(&dir.path().join("sum"), grouped()).unwrap();
    let checker = json!({"language": "python3", "source": ""});
    let checked = edit(
        &compared,
        &fields(json!({"checker": checker, "ignoreCase": false})),
    )
    .unwrap();
    let unchanged = edit(&checked, &fields(json!({"ignoreCase": false}))).unwrap();
    assert_eq!(unchanged.hash, checked.hash);
    let factors = |all: Value| json!({"languageFactors": all});
    for (package, body, expected) in [
        (
            &checked,
            json!({"ignoreCase": true}),
            "ignoreCase: does not apply",
        ),
        (
            &compared,
            json!({"ignoreCase": true, "checker": checker}),
            "checker: cannot be combined",
        ),
        (
            &compared,
            factors(json!({"snake": {"time": 2}})),
            "languageFactors.snake: this server",
        ),
        (
            &compared,
            factors(json!({"python3": {"time": 0}})),
            "languageFactors.python3: a factor",
        ),
        (
            &compared,
            factors(json!({"python3": {"memory": 101}})),
            "languageFactors.python3: a factor",
        ),
    ] {
        let refusal = edit(package, &fields(body)).unwrap_err();
        assert!(refusal.starts_with(expected), "{refusal}");
    }
}
