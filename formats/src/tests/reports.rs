//! Tests of what an import reports: leftovers, unknown keys and the limits in force.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::symlink;
use std::time::Duration;

use judging::definitions::{ProblemBody, RequestedSettings};
use judging::packages::report::{ImportOrigin, ProblemReport};
use judging::packages::{self, plain};
use proptest::prelude::*;

use super::variants::files;
use crate::testing::{assert_refused, example, folder, import};
use crate::{Options, convert, finish_conversion};

pub(super) type Files<'a> = &'a [(&'a str, &'a str)];

pub(super) const PAIRS: Files<'_> = &[("1.in", ""), ("1.out", ""), ("2.in", ""), ("2.out", "")];
const CMS: Files<'_> = &[
    ("task.yaml", "name: a"),
    ("input/input0.txt", ""),
    ("output/output0.txt", ""),
];
const POLYGON: &str = "<problem short-name='a'><judging><testset name='tests'>\
    <input-path-pattern>%d.in</input-path-pattern><answer-path-pattern>%d.out</answer-path-pattern>\
    <tests><test/></tests></testset></judging><assets><checker name='std::wcmp.cpp'/></assets>\
    </problem>";
/// What makes [`PAIRS`] a problem of each format.
pub(super) const FORMATS: [Files<'_>; 7] = [
    &[],
    &[
        ("problem.yaml", "name: a"),
        ("data/secret/0.in", ""),
        ("data/secret/0.ans", ""),
    ],
    &[("problem.xml", POLYGON)],
    CMS,
    &[
        ("problem.json", r#"{"code": "a", "task_type": "Batch"}"#),
        (
            "subtasks/00-all.json",
            r#"{"score": 100, "testcases": ["0"]}"#,
        ),
        ("tests/0.in", ""),
        ("tests/0.out", ""),
    ],
    &[("init.yml", "test_cases: [{in: 1.in, out: 1.out}]")],
    &[("config.yaml", "time: 1s")],
];
const STEMS: &str = "(|tests/|input/|extra/|gen/|data/|x/y/)(-|é )?(3|04|a5|input6|chk|notes)";
const ENDINGS: [&[&str]; 8] = [
    &[".in", ".ans"],
    &["", ".a"],
    &[".in.1a", ".out.1a"],
    &[".inp", ".res"],
    &[".cpp"],
    &[".yml"],
    &[".pdf"],
    &[".bak"],
];

/// Returns the origin of a problem, and the contents of the files that its package uses.
pub(super) fn imported(
    all: Files<'_>,
) -> Result<(ImportOrigin, Vec<Vec<u8>>), packages::PackageError> {
    let dir = folder(all);
    if crate::detect(dir.path()).is_some() {
        let done = import(dir.path())?;
        return Ok((
            done.converted.origin.clone(),
            files(&done.root).into_values().collect(),
        ));
    }
    let origin = match plain::is_plain_test_folder(dir.path()) {
        true => plain::convert_to_package(dir.path(), plain::DEFAULT_TIME_LIMIT)?,
        false => ImportOrigin::of_package(&packages::load(dir.path())?)?,
    };
    let tests = packages::load(dir.path())?.testcases.into_iter();
    let tests = tests.flat_map(|it| [it.input, it.answer]);
    Ok((origin, tests.map(|it| fs::read(it).unwrap()).collect()))
}

proptest! {
    #[test]
    fn every_file_is_imported_or_reported_unless_it_is_harmless(
        format in 0..FORMATS.len(),
        added in prop::collection::btree_map(STEMS, 0..ENDINGS.len(), 0..6),
    ) {
        let named = added.iter().flat_map(|(stem, at)| {
            ENDINGS[*at].iter().map(move |ending| format!("{stem}{ending}"))
        });
        let added = Vec::from_iter(named.map(|path| (format!("{path}\n"), path)));
        let harmless = [("README.md", ""), (".git/config", "")];
        let mut all = [PAIRS, FORMATS[format], &harmless].concat();
        all.extend(added.iter().map(|(text, path)| (path.as_str(), text.as_str())));
        match imported(&all) {
            Ok((origin, used)) => {
                let is_named = |path: &str| origin.unused.iter().any(|it| it.path == path);
                for (text, path) in &added {
                    let is_used = used.iter().any(|it| it == text.as_bytes());
                    prop_assert_ne!(is_used, is_named(path), "{}", path);
                }
                prop_assert!(!harmless.iter().any(|it| is_named(it.0)));
            }
            Err(error) => {
                let message = error.to_string();
                prop_assert!(added.iter().any(|it| message.contains(&it.1)), "{}", message);
            }
        }
    }
}

#[test]
fn unused_files_and_unknown_keys_are_reported_in_every_format() {
    for (format, file, expected) in [
        (
            1,
            ("data/secrets/1.in", ""),
            "data/secrets/1.in (looks like a test)",
        ),
        (
            1,
            ("output_validators/v.py", ""),
            "v.py (looks like a checker)",
        ),
        (2, ("tests/02.a", ""), "tests/02.a (looks like a test)"),
        (
            3,
            ("cor/checker.cpp", ""),
            "cor/checker.cpp (looks like a checker)",
        ),
        (
            5,
            ("a.cpp", "registerTestlibCmd"),
            "a.cpp (looks like a checker)",
        ),
        (6, ("data.yml", ""), "data.yml (looks like settings)"),
    ] {
        let (origin, _) = imported(&[PAIRS, FORMATS[format], &[file]].concat()).unwrap();
        let message = origin
            .check_no_verdict_affecting_loss("p", &Default::default())
            .unwrap_err()
            .to_string();
        assert!(message.contains(expected), "{message}");
    }
    for base in &FORMATS[1..] {
        let (path, text) = base[0];
        let text = match &text[..1] {
            "<" => text.replace("<assets>", "<typo/><assets>"),
            "{" => text.replace('}', r#", "typo": 1}"#),
            _ => format!("{text}\ntypo: 1"),
        };
        let (origin, _) = imported(&[PAIRS, *base, &[(path, text.as_str())]].concat()).unwrap();
        let keys = origin
            .unused
            .iter()
            .filter_map(|it| Some((it.path.as_str(), it.key.as_deref()?)));
        assert_eq!(Vec::from_iter(keys), [(path, "typo")]);
    }
}

#[test]
fn explicit_settings_outrank_the_name_of_a_file() {
    let listed = "test_cases: [{in: 1.in, out: 1.out}, {in: 2.in, out: 2.out}]";
    let floats = format!("{listed}\nchecker: floats");
    let runs = "import subprocess";
    for (format, more, is_refused) in [
        (
            1,
            &[
                ("problem.yaml", "validation: default"),
                ("output_validators/v.py", ""),
            ][..],
            false,
        ),
        (
            1,
            &[("check", "#!/bin/sh\nmake test"), ("judge.py", runs)],
            false,
        ),
        (1, &[("check.py", "exit(42)")], true),
        (1, &[("check.cpp", "")], true),
        (0, &[("judge.py", runs)], false),
        (0, &[("judge.py", "")], true),
        (
            5,
            &[("init.yml", listed), ("Settings.cfg", ""), ("data.yml", "")],
            false,
        ),
        (5, &[("init.yml", listed), ("checker.cpp", "")], true),
        (5, &[("init.yml", &floats), ("checker.cpp", "")], false),
        (
            6,
            &[("config.yaml", "checker_type: default"), ("spj.cpp", "")],
            false,
        ),
    ] {
        let (origin, _) = imported(&[PAIRS, FORMATS[format], more].concat()).unwrap();
        assert_eq!(
            origin
                .check_no_verdict_affecting_loss("p", &Default::default())
                .is_err(),
            is_refused,
            "{more:?}"
        );
        assert!(
            origin
                .unused
                .iter()
                .any(|it| it.path == more[more.len() - 1].0)
        );
    }
}

#[test]
fn untouched_polygon_export_has_no_unused_files() {
    let listed = "><binary path='check.exe'/><copy path='check.cpp'/></checker></assets>";
    let descriptor = POLYGON.replace("/></assets>", listed);
    let others = "1.in 1.out check.exe check.cpp tags files/tests/validator-tests/01 \
        statements/english/problem-properties.json statement-sections/english/tutorial.tex";
    let mut all = Vec::from_iter(others.split(' ').map(|it| (it, "")));
    all.push(("problem.xml", &descriptor));
    assert_eq!(imported(&all).unwrap().0.unused, []);
}

fn report(config: &str, options: &Options) -> (ProblemReport, u64) {
    let dir = folder(&[PAIRS, &[("config.yaml", config)]].concat());
    let target = folder(&[]);
    let converted = convert(dir.path(), target.path(), options).unwrap();
    finish_conversion(target.path()).unwrap();
    let package = packages::load(target.path()).unwrap();
    (
        ProblemReport::new(&package, &converted.origin, BTreeSet::new()),
        package.limits.memory_bytes >> 20,
    )
}

#[test]
fn import_report_shows_the_effective_limits() {
    let config = "subtasks:\n- {time: 3s, memory: 64m, cases: [{input: 1.in, output: 1.out}]}\n\
        - {time: 2s, memory: 64m, cases: [{input: 2.in, output: 2.out}]}";
    let (own, mib) = report(config, &Options::default());
    assert_eq!(
        (own.time_limits_ms, mib, own.scored),
        (vec![2000, 3000], 64, true)
    );
    let options = Options {
        time_limit: Some(Duration::from_secs(5)),
        memory_bytes: Some(512 << 20),
        pass_fail: true,
        ..Options::default()
    };
    let expected = "format: hydro, pass-fail; testcases: 2 (samples: 0); time: 5 s; \
        memory: 512 MiB; comparison: hydro";
    assert_eq!(report(config, &options).0.lines(), [expected]);
}

#[test]
fn a_checker_with_absolute_points_prevents_pass_fail() {
    let options = Options {
        pass_fail: true,
        ..Options::default()
    };
    let error = convert(&example("dmoj/testlib"), folder(&[]).path(), &options).unwrap_err();
    assert!(error.to_string().contains("cannot be pass-fail"), "{error}");
}

#[test]
fn generator_linked_to_echo_turns_each_gen_line_into_an_input() {
    let dir = folder(&[CMS[0], CMS[2], ("gen/GEN", " 1  2 # small")]);
    symlink("/bin/echo", dir.path().join("gen/generatore.sh")).unwrap();
    let done = import(dir.path()).unwrap();
    assert_eq!(done.text("data/secret/000.in"), "1 2\n");
    assert_eq!(done.converted.origin.unused, []);
}

#[test]
fn task_maker_subtask_syntax_is_read_and_terry_tasks_are_refused() {
    let maps = "n_input: 2\nscore_type: GroupMin\nscore_type_parameters:\n\
        - {max_score: 30, testcases: ['000', '001']}\n- {max_score: 70, testcases: ['001']}";
    for file in [
        ("task.yaml", maps),
        ("gen/GEN", "#ST: 30\n#STDEP: *\n1\n#ST: 70\n2"),
    ] {
        let more = [("input/input1.txt", ""), ("output/output1.txt", ""), file];
        let dir = folder(&[CMS, &more].concat());
        let source = crate::source::ProblemDir::open(dir.path(), &[]).unwrap();
        let found = crate::olympiad::testing::subtasks(&crate::cms::read(&source).unwrap());
        assert_eq!(found, "1 Min 30 [0, 1]; 2 Min 70 [1]");
    }
    assert_refused(
        &[("task.yaml", "max_score: 9"), ("managers/checker.py", "")],
        "Terry",
    );
}

#[test]
fn an_edit_warns_of_tests_that_keep_their_own_limit() {
    let config = "cases: [{input: 1.in, output: 1.out, time: 3s}, {input: 2.in, output: 2.out}]";
    let dir = folder(&[PAIRS, &[("config.yaml", config)]].concat());
    let body = ProblemBody {
        time_limit_ms: Some(1000),
        memory_limit_bytes: Some(256 << 20),
        ..ProblemBody::default()
    };
    let warnings =
        RequestedSettings::of(&body).warnings(None, &import(dir.path()).unwrap().load(), &|_| None);
    assert_eq!(
        warnings,
        ["timeLimitMs: has no effect on the testcases that have their own limit"]
    );
}
