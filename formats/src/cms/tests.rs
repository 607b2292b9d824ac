//! Tests of the importer for CMS and task-maker.

use std::time::Duration;

use judging::packages::ProcessIo::{Fifos, Stdio};

use crate::model::{Answer, Input, Problem};
use crate::olympiad::testing::{expectations, names, subtasks, text};
use crate::source::ProblemDir;
use crate::testing::{assert_refused, example, folder};

const BASE: [(&str, &str); 4] = [
    ("task.yaml", "name: sum"),
    ("gen/GEN", "1\n2\n3\n"),
    ("gen/generator.py", ""),
    ("sol/solution.c", ""),
];
const ORIG: (&str, &str) = ("task.yaml.orig", "title: Sum");

/// Reads a small task with further files, and returns it with its warnings.
fn read(files: &[(&str, &str)]) -> (Problem, String) {
    let dir = folder(&[&BASE, files].concat());
    let source = ProblemDir::open(dir.path(), &[]).unwrap();
    let problem = super::read(&source).unwrap();
    (problem, format!("{:?}", source.into_warnings()))
}

#[test]
fn italian_keys_and_public_files_are_read() {
    let problem = super::read(&ProblemDir::open(&example("cms/lines"), &[]).unwrap()).unwrap();
    assert_eq!(problem.names["it"], "Due righe");
    assert_eq!(problem.time_limit, Some(Duration::from_millis(1500)));
    assert_eq!(problem.memory_bytes, Some(64 << 20));
    assert_eq!(names(&problem.attachments), ["lines.c"]);
    assert_eq!(names(&problem.statement_files), ["limits.tex"]);
    let ([statement], [sample]) = (&problem.statements[..], &problem.samples[..]) else {
        panic!("{problem:?}");
    };
    assert_eq!(statement.language, "en");
    assert!(!text(&statement.content).contains("editorial"));
    assert_eq!(text(&sample.input), "9\n");
    assert!(problem.tests.iter().all(|test| !test.is_sample));
}

#[test]
fn only_task_yaml_defaults_to_input_txt_and_output_txt() {
    for (file, expected) in [
        (BASE[0], [Some("input.txt"), Some("output.txt")]),
        (("task.yaml", "infile: ''"), [None, Some("output.txt")]),
        (
            ("task.yaml", "infile: a.in\noutfile:"),
            [Some("a.in"), None],
        ),
        (ORIG, [None, None]),
    ] {
        let (problem, _) = read(&[file]);
        assert_eq!(
            [
                problem.input_file.as_deref(),
                problem.output_file.as_deref()
            ],
            expected
        );
    }
}

#[test]
fn subtasks_are_read_from_the_gen_file() {
    let cycle =
        "#ST: 1\n#STNAME: a\n#STDEP: b\n1\n#ST: 2\n#STNAME: b\n#STDEP: a\n2\n#ST: 3\n#STDEP: a";
    for (settings, list, expected) in [
        (
            BASE[0],
            "1 # a note\n\n#2\n#COPY: task.yaml",
            "all Sum 100 [0, 1]",
        ),
        (("task.yaml", "total_value: 30"), "1", "all Sum 30 [0]"),
        (BASE[0], "#ST: 100\n1\n2", "1 Min 100 [0, 1]"),
        (ORIG, "#ST: 100\n1\n# ST: 5\n2", "1 Sum 100 [0, 1]"),
        (
            BASE[0],
            "#ST:0\n#ST:40\n1\n# ST: 60\n2",
            "2 Min 40 [0]; 3 Min 60 [1]",
        ),
        (
            ORIG,
            cycle,
            "a Min 1 [0, 1]; b Min 2 [0, 1]; 3 Min 3 [0, 1]",
        ),
    ] {
        assert_eq!(
            subtasks(&read(&[settings, ("gen/GEN", list)]).0),
            expected,
            "{list}"
        );
    }
}

#[test]
fn a_score_type_needs_its_parameters_and_n_input() {
    for (kind, parameters, expected) in [
        ("Sum", "2.5", "all Sum 7.5 [0, 1, 2]"),
        (
            "GroupMin",
            "[[40, 1], [60, 2]]",
            "1 Min 40 [0]; 2 Min 60 [1, 2]",
        ),
        ("GroupMin", "'[[9, [\"002\", \"000\"]]]'", "1 Min 9 [0, 2]"),
        (
            "GroupMul",
            "[[1, '1|002'], [2, '00']]",
            "1 Product 1 [2]; 2 Product 2 [0, 1, 2]",
        ),
        (
            "GroupThreshold",
            "[[5, 3, 0.5]]",
            "1 Threshold(0.5) 5 [0, 1, 2]",
        ),
    ] {
        let yaml = format!("score_type: {kind}\nscore_type_parameters: {parameters}\n");
        let (problem, warnings) = read(&[("task.yaml", &yaml)]);
        assert_eq!(subtasks(&problem), "all Sum 100 [0, 1, 2]");
        assert!(warnings.contains("counts only together"), "{warnings}");
        assert_eq!(
            subtasks(&read(&[("task.yaml", &(yaml + "n_input: 3"))]).0),
            expected
        );
    }
}

#[test]
fn shipped_tests_are_used_only_if_all_inputs_are_there() {
    for (list, is_used) in [("1", true), ("1\n2", false)] {
        let files = [
            ("gen/GEN", list),
            ("input/input0.txt", "1"),
            ("output/output0.txt", "1"),
        ];
        let test = &read(&files).0.tests[0];
        assert_eq!(matches!(test.input, Input::Given(_)), is_used);
        assert_eq!(matches!(test.answer, Answer::Given(_)), is_used);
    }
}

#[test]
fn check_annotations_select_subtasks_by_glob_pattern() {
    let list = "#ST: 1\n#STNAME: n<=5\n1\n#ST: 2\n#STNAME: n<=50\n2";
    let checks = "/* @check-accepted: n<=? */\n// @check-runtime-error: *0 x\n// @check-fast: *";
    let (problem, warnings) = read(&[("gen/GEN", list), ("sol/a.c", checks)]);
    assert_eq!(
        expectations(&problem.solutions[0]),
        "n<=5 [Ac] []; n<=50 [] [Rte]"
    );
    assert_eq!(expectations(&problem.solutions[1]), "* [Ac] []");
    assert!(warnings.contains("x matches no subtask") && warnings.contains("fast is unknown"));
}

#[test]
fn a_stub_gets_fifos_unless_the_task_says_otherwise() {
    let stub = ("sol/stub.c", "scanf");
    for (files, io) in [
        (vec![], Stdio),
        (vec![stub], Fifos),
        (vec![stub, ("task.yaml", "user_io: std_io")], Stdio),
        (vec![("task.yaml", "user_io: fifo_io")], Fifos),
        (vec![stub, ORIG], Stdio),
        (vec![("sol/stub.c", "fopen(argv[2])"), ORIG], Fifos),
    ] {
        let (problem, _) = read(&[files, vec![("cor/manager.c", "")]].concat());
        assert_eq!(
            (problem.manager.unwrap().settings.io, problem.input_file),
            (io, None)
        );
    }
}

#[test]
fn programs_bring_only_the_files_that_they_use() {
    let (problem, warnings) = read(&[
        ("gen/generator.py", "import os, limits as l"),
        ("gen/limits.py", "open('words.txt'), open('testo/' + name)"),
        ("gen/words.txt", ""),
        ("gen/valida", "\x7fELF"),
        ("testo/a.txt", ""),
        ("check/checker", "#!/usr/bin/env python3"),
        ("sol/grader.c", "#include \"../gen/io.c\""),
        ("gen/io.c", ""),
        ("sol/grader.pas", "uses sum;"),
        ("sol/sumlib.pas", ""),
        ("sol/other.java", ""),
        ("sol/solution.c", "../att/sum.c"),
        ("att/sum.c", "int sum();"),
    ]);
    assert_eq!(
        names(&problem.generators[0].files),
        ["generator.py", "limits.py", "words.txt", "testo/a.txt"]
    );
    assert_eq!(problem.judging.checker.unwrap().program.main, "checker.py");
    let graders = problem.judging.graders;
    assert_eq!(names(&graders[0].files), ["grader.c", "io.c.h"]);
    assert_eq!(text(&graders[0].files[0].content), "#include \"io.c.h\"\n");
    assert_eq!(names(&graders[1].files), ["grader.pas", "sumlib.pas"]);
    assert_eq!(graders[1].submission_file.as_deref(), Some("sum.pas"));
    let solutions = problem
        .solutions
        .iter()
        .map(|it| it.program.files[0].content.path());
    assert_eq!(Vec::from_iter(solutions), ["att/sum.c"]);
    assert!(warnings.contains("has no grader") && warnings.contains("validator is not run"));
}

#[test]
fn grader_files_never_include_a_solution() {
    let (problem, warnings) = read(&[
        ("sol/grader.c", "#include \"solution.c\""),
        ("sol/grader.py", "import other"),
        ("sol/other.py", ""),
    ]);
    let files = problem
        .judging
        .graders
        .iter()
        .flat_map(|it| names(&it.files));
    assert_eq!(Vec::from_iter(files), ["grader.c", "grader.py"]);
    assert!(warnings.contains("does not refer to the submission sum.py"));
}

#[test]
fn invalid_and_unsupported_tasks_are_refused_with_a_reason() {
    let scored =
        |kind, rows| format!("n_input: 3\nscore_type: {kind}\nscore_type_parameters: {rows}");
    for (path, content, expected) in [
        (
            "check/checker",
            "\x7fELF",
            "add its source, such as checker.cpp",
        ),
        ("check/controller.cpp", "", "tasks with a controller"),
        ("task.yaml", "output_only_testcases: '1'", "BatchAndOutput"),
        ("task.yaml", "task_type: TwoSteps", "TwoSteps tasks"),
        (
            "task.yaml",
            "timeout: soon",
            "must be a number of seconds, found \"soon\"",
        ),
        ("task.yaml", "infile: ../x", "the input or output"),
        ("task.yaml", &scored("Best", "[]"), "the score_type Best"),
        (
            "task.yaml",
            &scored("GroupMin", "[[1, 4]]"),
            "more tests than",
        ),
        ("task.yaml", &scored("GroupMin", "[[1, '(']]"), "pattern"),
        ("gen/GEN", "#COPY: ../x", "leads out of the package"),
        ("gen/GEN", "1\n#ST: 5", "line 2: there are tests before"),
        ("gen/GEN", "", "lists no tests"),
        ("gen/GEN", "#ST: NaN", "is not a number of points"),
        ("gen/GEN", "#ST: 5\n#ST: 6\n1", "has points but no tests"),
        ("gen/GEN", "#ST: 5\n#STDEP: x\n1", "unknown subtask x"),
        ("gen/GEN", &"1\n".repeat(10_001), "more than 10000 tests"),
        ("gen/cases.gen", ":SUBTASK 1\n:RUN x", "x is not declared"),
        ("gen/cases.gen", ":GEN a ../a.c\n:SUBTASK 1\n1", "leads out"),
        ("gen/cases.gen", ":COPY x", "inside a subtask"),
        ("gen/cases.gen", ":LOOP 3", ":LOOP is unknown"),
    ] {
        assert_refused(&[&BASE[..], &[(path, content)]].concat(), expected);
    }
    assert_refused(&BASE[..1], "the task has no tests");
    assert_refused(&BASE[..2], "no gen/generator makes it");
    assert_refused(&BASE[..3], "no sol/solution makes it");
    assert_refused(&[("task.yaml", "n_input: 99999999999")], "10000 tests");
}

#[test]
fn a_module_that_is_linked_from_outside_is_named() {
    let shared = folder(&[("graph.py", "")]);
    let dir = folder(&[&BASE[..], &[("gen/generator.py", "import graph")]].concat());
    let link = dir.path().join("gen/graph.py");
    std::os::unix::fs::symlink(shared.path().join("graph.py"), link).unwrap();
    let error = super::read(&ProblemDir::open(dir.path(), &[]).unwrap()).unwrap_err();
    assert!(error.to_string().contains("link out of"), "{error}");
    let source = ProblemDir::open(dir.path(), &[shared.path().to_owned()]).unwrap();
    let problem = super::read(&source).unwrap();
    assert_eq!(
        names(&problem.generators[0].files),
        ["generator.py", "graph.py"]
    );
}
