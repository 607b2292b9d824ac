//! Tests of the Hydro importer.

use std::time::Duration;

use crate::model::Problem;
use crate::source::ProblemDir;
use crate::testing::{assert_refused, example, folder, import};

fn read(files: &[(&str, &str)]) -> Problem {
    let dir = folder(&[&[("1.in", ""), ("1.out", "")], files].concat());
    super::read(&ProblemDir::open(dir.path(), &[]).unwrap()).unwrap()
}

/// Asserts the subtasks of a problem that has `1.in`, `1.out` and the files in `names`.
#[track_caller]
fn check(config: &str, names: &str, expected: &[&str]) {
    let mut files = Vec::from_iter(names.split_whitespace().map(|name| (name, "")));
    files.push(("config.yaml", config));
    let problem = read(&files);
    let subtasks = problem.scoring.subtasks.iter().map(|subtask| {
        let mut line = format!("{} {:?}", subtask.name, subtask.aggregation);
        for member in &subtask.tests {
            line += &format!(
                " {}={}",
                problem.tests[member.test].name,
                member.points.unwrap()
            );
        }
        subtask
            .requires
            .iter()
            .fold(line, |line, it| line + " if " + it)
    });
    assert_eq!(Vec::from_iter(subtasks), expected);
}

#[test]
fn files_are_paired_and_ordered_by_number() {
    check(
        "",
        "a10.in a10.ans b_2.IN b_2.OUT lonely3.in plain.in plain.out",
        &["1 Sum 1=33 b_2.IN=33 a10=34"],
    );
    check(
        "",
        "input2.txt output2.txt a.in3 a.ou3 4-big.in 4-big.ans",
        &["1 Sum 1=25 input2.txt=25 a.in3=25 4-big=25"],
    );
    check(
        "",
        "a2-1.in a2-1.out a2_2.in a2_2.out 题10-1.in 题10-1.out",
        &["1 Sum 1=33", "2 Min a2-1=33 a2_2=33", "10 Min 题10-1=34"],
    );
}

#[test]
fn unusual_names_count_only_if_there_are_no_others() {
    let names = "题2.in 题2.out input/input3.txt output/output3.txt";
    check("", names, &["1 Sum 1=100"]);
    let names = names.split(' ').map(str::to_owned).collect();
    assert_eq!(super::matching::pairs(&names, true).len(), 2);
}

#[test]
fn declared_subtasks_receive_the_found_cases() {
    check(
        "subtasks: [{id: 2, score: 70, if: [1, 9]}, {id: 1}]",
        "2-1.in 2-1.out",
        &["1 Min 1=30", "2 Min 2-1=70 if 1"],
    );
}

#[test]
fn testcases_without_a_score_share_the_remaining_points() {
    check(
        "cases: [{score: 0}, {score: 95}, {}]",
        "",
        &["1 Sum 1=2 2=95 3=3"],
    );
}

#[test]
fn a_subtask_without_points_only_passes_on_its_requirements() {
    let config = "subtasks:\n- {score: 40, cases: [{}]}\n- {if: [1], cases: [{}]}\n\
        - {score: 60, if: [2], cases: [{}]}";
    check(config, "", &["1 Min 1=40", "3 Min 1=60 if 1"]);
    assert_eq!(read(&[("config.yaml", config)]).tests.len(), 1);
}

#[test]
fn limits_have_units_and_defaults() {
    for (config, millis, mib) in [
        ("", 1000, 256),
        ("time: 0\nmemory: ''", 1000, 256),
        ("time: 1500\nmemory: 64", 1500, 64),
        ("time: 1.5S\nmemory: 0.5g", 1500, 512),
        ("time: 500ms\nmemory: 65537KB", 500, 65),
    ] {
        let problem = read(&[("config.yaml", config)]);
        assert_eq!(problem.time_limit, Some(Duration::from_millis(millis)));
        assert_eq!(problem.memory_bytes, Some(mib << 20));
    }
    let problem = read(&[("config.ini", "1\n1.in|1.out|3|40|65536\n")]);
    assert_eq!(problem.tests[0].time_limit, Some(Duration::from_secs(3)));
    assert_eq!(problem.tests[0].memory_bytes, Some(64 << 20));
    assert_eq!(problem.scoring.subtasks[0].points, Some(40.0));
}

#[test]
fn languages_are_translated() {
    let config = "langs: [cc, cc.cc14o2, py.pypy3]\ntime_limit_rate: {py.py3: 2}\n\
        checker_type: lemon\nchecker: spj.cc.cc11";
    let problem = read(&[("config.yaml", config), ("spj.cc.cc11", "")]);
    assert_eq!(problem.languages, ["cpp", "pypy3"]);
    assert_eq!(problem.scoring.language_factors["python3"].time, Some(2.0));
    let checker = problem.judging.checker.unwrap().program;
    assert_eq!(checker.main, "spj.cpp");
    assert_eq!(checker.language.unwrap(), "c++11");
}

#[test]
fn statements_bring_their_samples_and_files() {
    let imported = import(&example("hydro/export")).unwrap();
    assert_eq!(imported.load().testcases.len(), 6);
    for (path, expected) in [
        ("problem.yaml", "两倍"),
        ("statement/problem.zh.md", "{{nextsample}}"),
        ("statement/problem.en.md", "{{nextsample}}"),
        ("statement/line.svg", "<svg"),
        ("attachments/line.svg", "<svg"),
        ("data/sample/example-1.in.statement", "21\n"),
        ("data/sample/example-1.ans.statement", "42\n"),
    ] {
        assert!(imported.text(path).contains(expected), "{path}");
    }
}

#[test]
fn images_with_unusual_names_are_renamed_with_their_links() {
    let text = "![](file://图%201.png) ![](file://%E5%9B%BE%201.png?a) [b](file://b.txt)";
    let problem = read(&[("problem.md", text), ("additional_file/图 1.png", "")]);
    let name = &problem.statement_files[0].name;
    assert_eq!(name, "renamed-image-1.png");
    let expected = format!("![](file://{name}) ![](file://{name}?a) [b](file://b.txt)");
    assert_eq!(
        problem.statements[0].content.read_prefix(1000).unwrap(),
        expected.as_bytes()
    );
}

#[test]
fn content_may_hold_several_languages_and_solutions_stay_secret() {
    let problem = read(&[
        (
            "problem.yaml",
            r#"content: '{"zh_TW": "a", "en": "@[pdf](file://a.pdf)"}'"#,
        ),
        ("additional_file/a.pdf", ""),
        ("problem_solution.md", "secret"),
    ]);
    let kinds = problem
        .statements
        .iter()
        .map(|it| (it.language.as_str(), it.extension));
    assert_eq!(Vec::from_iter(kinds), [("en", "pdf"), ("zh-TW", "md")]);
}

#[test]
fn invalid_and_unsupported_settings_are_refused_with_a_reason() {
    for (config, expected) in [
        ("type: objective", "type objective"),
        ("type: remote_judge", "type remote_judge"),
        ("redirect: system/1", "redirect takes"),
        ("multi_pass: 2", "multi_pass runs"),
        ("user_extra_files: [compile.sh]", "has compile.sh"),
        ("checker_type: cplib", "\"cplib\" is unknown"),
        ("checker_type: testlib", "checker is missing"),
        ("checker_type: testlib\nchecker: xcmp", "\"xcmp\" is not"),
        ("checker_type: testlib\nchecker: c.cc", "HYDRO_*"),
        ("time: fast", "time must be a time"),
        ("subtasks: [{type: mul}]", "subtasks[0].type must"),
        ("subtasks: [{cases: [{}]}, {}]", "subtask 2 has no cases"),
        ("subtasks: [{cases: [{}]}, {id: 1}]", "the id 1 twice"),
        ("type: submit_answer\ncases: [{}, {}]", "one submitted file"),
        ("cases: [{input: ../../1.in}]", "leads out of the package"),
        ("cases: [{input: /1.in}]", "leads out of the package"),
        ("cases: [{input: 1.in}]", "1.in: the file is missing"),
        ("time: 1s", "has no tests"),
    ] {
        let checker = ("testdata/c.cc", "getenv(\"HYDRO_TESTCASE\")");
        assert_refused(&[("testdata/config.yaml", config), checker], expected);
    }
}

#[test]
fn only_testlib_checkers_may_read_user_code() {
    for (kind, text, is_read) in [
        ("testlib", "open('user_code')", true),
        ("testlib", "open('/w/user_code')", false),
        ("hustoj", "open('user_code')", false),
    ] {
        let config = format!("checker_type: {kind}\nchecker: c.py\ncases: [{{}}]");
        let dir = folder(&[("config.yaml", config.as_str()), ("c.py", text)]);
        let source = ProblemDir::open(dir.path(), &[]).unwrap();
        assert_eq!(super::read(&source).is_ok(), is_read, "{kind}: {text}");
    }
}
