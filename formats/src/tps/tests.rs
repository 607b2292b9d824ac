//! Tests of the importer for TPS.

use std::assert_matches;

use judging::packages::ProcessIo::{Fifos, Stdio};

use crate::model::{Input, Problem};
use crate::olympiad::testing::{expectations, names, subtasks, text};
use crate::source::ProblemDir;
use crate::testing::{assert_refused, example, folder, import};

const BASE: [(&str, &str); 9] = [
    ("problem.json", r#"{"name": "sum", "type": "Batch"}"#),
    (
        "subtasks.json",
        r#"{"subtasks": {"b": {"index": 0, "score": 40}, "a": {"index": 1, "score": 60}}}"#,
    ),
    ("gen/data", "@subtask b\ngen 1\n@subtask a\ngen 2"),
    ("gen/gen.cpp", ""),
    (
        "solutions.json",
        r#"{"a.cpp": {"verdict": "model_solution"}}"#,
    ),
    ("solution/a.cpp", ""),
    ("grader/manager.cpp", ""),
    ("grader/cpp/grader.cpp", ""),
    ("checker/checker.cpp", ""),
];
const COMMUNICATION: (&str, &str) = ("problem.json", r#"{"type": "Communication"}"#);

fn read_dir(dir: &std::path::Path) -> Problem {
    super::read(&ProblemDir::open(dir, &[]).unwrap()).unwrap()
}

fn read(files: &[(&str, &str)]) -> Problem {
    read_dir(folder(&[&BASE, files].concat()).path())
}

#[test]
fn testsets_are_included_transitively_and_built_once() {
    let problem = read_dir(&example("tps/twice"));
    let tests = Vec::from_iter(problem.tests.iter().map(|test| &test.name));
    assert_eq!(tests, ["0-01", "tiny-01", "1-01", "2-01"]);
    assert_eq!(
        subtasks(&problem),
        "samples Min 0 [0]; n^2 Min 30 [1, 2]; full Min 70 [0, 1, 2, 3]"
    );
    let calls = problem.tests[1]
        .validations
        .iter()
        .map(|it| it.args.join(" "));
    assert_eq!(
        Vec::from_iter(calls),
        ["1000", "10", "1000 n^2", "1000 full"]
    );
    assert_eq!(problem.memory_bytes, Some(128 << 20));
}

#[test]
fn a_task_without_secret_strings_shows_its_judged_samples() {
    let subtasks = r#"{"subtasks": {"samples": {"index": 0, "score": 0},
        "a": {"index": 1, "score": 100}}}"#;
    for (has_grader, header, is_shown) in
        [(false, "", true), (true, "", false), (false, "x", false)]
    {
        let settings = format!(r#"{{"type": "Batch", "has_grader": {has_grader}}}"#);
        let problem = read(&[
            ("problem.json", &settings),
            ("subtasks.json", subtasks),
            ("gen/input.header", header),
            ("gen/data", "@subtask samples\ngen 1\n@subtask a\ngen 2"),
        ]);
        assert_eq!(
            Vec::from_iter(problem.tests.iter().map(|it| it.is_sample)),
            [is_shown, false]
        );
    }
}

#[test]
fn secret_strings_are_not_published() {
    let problem = read_dir(&example("tps/twice"));
    assert!(problem.tests.iter().all(|test| !test.is_sample));
    assert_eq!(text(&problem.samples[0].input), "2\n");
    assert_eq!(
        names(&problem.attachments),
        [
            "cpp/twice.h",
            "cpp/grader.cpp",
            "examples/01.in",
            "examples/01.out"
        ]
    );
    let grader = text(&problem.attachments[1].content);
    assert!(
        grader.contains("int main") && !grader.contains("key"),
        "{grader}"
    );
    for faulty in [
        "// BEGIN SECRET\nkey",
        "// BEGIN  SECRET\nkey\n// END SECRET",
    ] {
        let files = [
            ("public/files", "grader cpp/grader.cpp"),
            ("grader/cpp/grader.cpp", faulty),
        ];
        assert!(read(&files).attachments.is_empty());
    }
}

#[test]
fn a_mapping_is_used_if_its_tests_are_there() {
    let files = [("tests/mapping", "b x\na x\n"), ("tests/x.in", "1")];
    assert_eq!(subtasks(&read(&files[..1])), "b Min 40 [0]; a Min 60 [1]");
    let problem = read(&files);
    assert_eq!(subtasks(&problem), "b Min 40 [0]; a Min 60 [0]");
    assert_matches!(problem.tests[0].input, Input::Given(_));
}

#[test]
fn export_is_read_with_memory_in_bytes_and_either_parameter_format() {
    for parameters in [
        r#"["alone", ["a.in", ""], "diff"]"#,
        r#""{\"task_type_parameters_Batch_io_0_inputfile\": \"a.in\"}""#,
    ] {
        let start =
            r#""code": "a", "name": "A / B", "task_type": "batch", "memory_limit": 2097152"#;
        let json = format!("{{{start}, \"task_type_params\": {parameters}}}");
        let mut files = [
            "tests/10.in",
            "tests/10.out",
            "tests/2.in",
            "tests/2.out",
            "statements/zh_TW.pdf",
        ]
        .map(|it| (it, ""))
        .to_vec();
        files.push(("problem.json", &json));
        let problem = read_dir(folder(&files).path());
        assert_eq!(problem.names["en"], "A / B");
        assert_eq!(problem.memory_bytes, Some(2 << 20));
        assert_eq!(problem.input_file.as_deref(), Some("a.in"));
        assert_eq!(problem.tests[0].name, "2");
        assert_eq!(problem.statements[0].language, "zh-TW");
        assert_eq!(subtasks(&problem), "all Sum 100 [0, 1]");
    }
}

#[test]
fn manager_io_mode_is_inferred_from_the_stub_source() {
    for (stub, expected) in [
        ("fopen(argv[1]); fopen(argv[ 2 ]);", (Fifos, false)),
        ("fopen(argv[2]); atoi(argv[3]);", (Fifos, true)),
        ("atoi(argv[1]); // argv[2]\n/*\nargv[2] */", (Stdio, false)),
    ] {
        let problem = read(&[COMMUNICATION, ("grader/cpp/grader.cpp", stub)]);
        let settings = problem.manager.unwrap().settings;
        assert_eq!((settings.io, settings.index_argument), expected, "{stub}");
        assert!(problem.judging.checker.is_none());
    }
    let old = read(&[COMMUNICATION, ("scripts/templates/run.judge.sh", "")]);
    assert!(old.judging.checker.is_some());
}

#[test]
fn expected_verdicts_can_be_overridden_per_subtask() {
    for (verdict, except, expected) in [
        ("time_limit", r#""b": "correct""#, "* [] [Tle]; b [Ac] []"),
        ("correct", r#""a": "incorrect""#, "a [] [Wa]; b [Ac] []"),
        (
            "failed",
            r#""a": "pc", "b": "ac""#,
            "b [Ac] []; a [Ac] [Wa]",
        ),
        ("memory_limit", "", "* [] [Rte]"),
        ("time_limit_and_runtime_error", "", "* [] [Tle, Rte]"),
        ("partially_correct", "", "* [] [Wa, Tle, Rte]"),
        ("lucky", "", ""),
    ] {
        let entry = format!(r#"{{"verdict": "{verdict}", "except": {{{except}}}}}"#);
        let json = format!(r#"{{"a.cpp": {{"verdict": "model"}}, "b.cpp": {entry}}}"#);
        let problem = read(&[("solutions.json", &json), ("solution/b.cpp", "")]);
        assert_eq!(expectations(&problem.solutions[1]), expected);
    }
}

#[test]
fn invalid_and_unsupported_tasks_are_refused_with_a_reason() {
    let data = |line| format!("{}\n{line}", BASE[2].1);
    for (path, content, expected) in [
        ("problem.json", r#"{"type": "TwoSteps"}"#, "TwoSteps tasks"),
        ("problem.json", "{}", "needs a type"),
        (
            "problem.json",
            r#"{"type": "Communication", "num_processes": 0}"#,
            "from 1 to",
        ),
        (
            "problem.json",
            r#"{"type": "Batch", "type_params": ["zip"]}"#,
            "compilation",
        ),
        ("solutions.json", "{}", "no model_solution"),
        ("solutions.json", r#"{"../../a.cpp": {}}"#, "leads out"),
        ("gen/data", "gen 1", "line 1: this must follow @subtask"),
        ("gen/data", "@subtask b\ngen 1", "a has points but no tests"),
        ("gen/data", &data("@include c"), "line 5: c is not defined"),
        ("gen/data", &data("@subtask c\ngen"), "c has tests but"),
        ("gen/data", &data("copy ../../x"), "leads out"),
        ("gen/data", &data("other 1"), "no generator other"),
        ("gen/data", &data("gen 1 | sort"), "needs a shell"),
        ("gen/data", &data("gen '1"), "a quote is not closed"),
    ] {
        assert_refused(&[&BASE[..], &[(path, content)]].concat(), expected);
    }
    assert_refused(&BASE[..7], "set has_grader to false");
    assert_refused(&BASE[..8], "set has_checker to false");
    let mut files = BASE;
    files[2].0 = "gen/data.py";
    assert_refused(&files, "gen/data.py > gen/data");
}

#[test]
fn an_export_must_count_its_processes_if_the_manager_needs_several() {
    for (manager, is_refused) in [
        ("open(argv[ 4 ]);", true),
        ("if (argc < 5) fail();", true),
        ("registerManager(\"a\", 2, argc, argv);", true),
        ("const int NUM_PROCS = 12;", true),
        ("registerManager(\"a\", 1, argc, argv);", false),
        ("if (argc < 3) fail(); log(argv[3]); // argv[4]", false),
    ] {
        let mut files = [
            ("problem.json", r#"{"task_type": "Communication"}"#),
            ("graders/manager.cpp", manager),
            ("tests/1.in", ""),
        ];
        if is_refused {
            assert_refused(&files, "add their number as num_processes");
            files[0].1 = r#"{"task_type": "Communication", "num_processes": 1}"#;
        }
        assert!(read_dir(folder(&files).path()).manager.is_some());
    }
}

#[test]
fn a_checker_is_ignored_or_compiled_as_in_cms() {
    let json = r#"{"type": "Batch", "has_checker": true, "ignore_checker": true}"#;
    assert!(read(&[("problem.json", json)]).judging.checker.is_none());
    for (header, expected) in [
        ("#ifdef CMS", "-DCMS"),
        ("#if defined(CMS)", "-DCMS"),
        ("int CMS ;", ""),
    ] {
        let problem = read(&[
            ("checker/checker.cpp", "#include \"testlib.h\""),
            ("checker/testlib.h", header),
        ]);
        let program = problem.judging.checker.unwrap().program;
        assert_eq!(program.compiler_args.concat(), expected);
    }
}

#[test]
fn another_score_type_gives_a_warning() {
    let mut files = BASE;
    files[0].1 = r#"{"type": "Batch", "score_type": "Sum"}"#;
    let dir = folder(&files);
    let source = ProblemDir::open(dir.path(), &[]).unwrap();
    super::read(&source).unwrap();
    assert!(format!("{:?}", source.into_warnings()).contains("Sum is ignored"));
}

#[test]
fn settings_for_another_judge_need_no_waiver_but_misnamed_ones_do() {
    for (path, is_accepted) in [("package/meta.json", true), ("tests/mapping.txt", false)] {
        let dir = folder(&[&BASE[..], &[(path, "")]].concat());
        let origin = import(dir.path()).unwrap().converted.origin;
        let checked = origin.check_no_verdict_affecting_loss("p", &Default::default());
        assert_eq!(checked.is_ok(), is_accepted, "{path}: {checked:?}");
    }
}

#[test]
fn old_tests_need_no_waiver_if_both_lists_agree() {
    let tests = "0-01.in 0-01.out 1-01.in 1-01.out 1-02.in 1-02.out".split(' ');
    let tests = Vec::from_iter(tests.map(|name| format!("tests/{name}")));
    let tests = Vec::from_iter(tests.iter().map(|path| (path.as_str(), "")));
    for (data, is_accepted) in [
        ("@subtask b\ngen 1\n@subtask a\ngen 2", true),
        (
            "@subtask b\ngen 1\n@subtask a\ngen 2\n@testset c\ngen 3",
            true,
        ),
        ("@subtask b\ngen 1\n@subtask a\ngen 2\ngen 3", false),
        ("@unknown", false),
    ] {
        let lists = [("gen/data", data), ("tests/mapping", "b 0-01\na 1-01")];
        let dir = folder(&[&BASE[..], &tests, &lists].concat());
        assert_eq!(read_dir(dir.path()).tests.len(), 2);
        let origin = import(dir.path()).unwrap().converted.origin;
        assert!(origin.unused.iter().any(|it| it.path == "tests/1-02.in"));
        let checked = origin.check_no_verdict_affecting_loss("p", &Default::default());
        assert_eq!(checked.is_ok(), is_accepted, "{data}: {checked:?}");
    }
}
