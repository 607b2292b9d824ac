//! Tests of the Polygon importer. Scores are asserted by the tests of the whole program.

use super::programs::{language, without_windows_integers};
use super::testset::pipeline;
use crate::source::ProblemDir;
use crate::testing::{assert_refused, example, folder, import};

const XML: &str = r#"<problem short-name="x"><judging input-file=""><testset name="tests">
<time-limit>1000</time-limit><memory-limit>268435456</memory-limit>
<input-path-pattern>tests\%02d</input-path-pattern>
<answer-path-pattern>tests/%02d.a</answer-path-pattern>
<tests><test group="a" points="5"/></tests><groups/></testset></judging>
<assets><checker type="testlib"><source path="check.py"/></checker></assets></problem>"#;

fn files(xml: &str) -> Vec<(&str, &str)> {
    vec![
        ("problem.xml", xml),
        ("check.py", ""),
        ("tests/01", "1"),
        ("tests/01.a", "2"),
    ]
}

/// Asserts that the package is refused once `old` is replaced by `new` in its descriptor.
#[track_caller]
fn check(old: &str, new: &str, expected: &str) {
    assert_refused(&files(&XML.replacen(old, new, 1)), expected);
}

#[test]
fn entities_and_oversized_documents_are_refused() {
    for entity in ["SYSTEM 'check.py'", "'&a;&a;'"] {
        let start = format!("<!DOCTYPE problem [<!ENTITY a {entity}>]><problem");
        check(
            "<problem",
            &start,
            "a DOCTYPE and its entities are not allowed",
        );
    }
    check("1000", "&a;", "line 2: the entity &a; is not defined");
    check("\"x\"", "\"&a;\"", "invalid XML in line 1");
    check("<groups/>", &"<a>".repeat(99), "more than 32 levels");
    check("<groups/>", &"<a/>".repeat(50_000), "50000 elements");
    check(
        "</tests>",
        &("<test/>".repeat(10_000) + "</tests>"),
        "10000 tests",
    );
    let tags = "<extra-tag group='a' tag='accepted'/>".repeat(1000);
    let solutions = format!(
        "<solutions><solution tag='main'><source path='check.py'/>\
         <extra-tags>{tags}</extra-tags></solution></solutions></assets>"
    );
    check("</assets>", &solutions, "more than 16 expected results");
    check("</problem>", "", "<problem> is not closed");
}

#[test]
fn no_path_leads_out_of_the_package() {
    const ESCAPES: &str = "leads out of the package";
    for path in ["../x", "/x", "tests\\..\\..\\x", "C:\\x", "&#46;./x"] {
        check("check.py", path, ESCAPES);
        check("tests\\", path, ESCAPES);
        check("tests/", path, ESCAPES);
        for element in [
            "<files><resources><file path='P'/></resources></files>",
            "<materials><material path='P'/></materials>",
            "<statements><statement language='english' type='text/html' path='P'/></statements>",
            "<assets><solutions><solution tag='main'><source path='P'/></solution></solutions></assets>",
        ] {
            check(
                "</problem>",
                &(element.replace('P', path) + "</problem>"),
                ESCAPES,
            );
        }
    }
}

#[test]
fn invalid_and_unsupported_settings_are_refused_with_a_reason() {
    check("input-file=\"\"", "run-count='2'", "imported: run-twice");
    check(
        "</assets>",
        "<scorer><source/></scorer></assets>",
        "<scorer>",
    );
    check("testlib", "ejudge", "checkers of type ejudge");
    check("input-file=\"\"", "input-file='../a'", "\"../a\" must be");
    check("1000", "0", "a time limit must be");
    check("1000", "1s", "<time-limit> must be a whole number");
    check("\"5\"", "'NaN'", "points must be a number");
    check("%02d", "%0999999d", "must be a path like");
    check("\"tests\"", "'pretests'", "needs exactly one <testset");
    check(
        "<groups/>",
        "<test-count>2</test-count>",
        "but 1 tests follow",
    );
    check("</tests>", "<test/></tests>", "02: the file is missing");
    check(
        "</tests>",
        "<test cmd='g 1'/></tests>",
        "test 2 (g 1): the generator g",
    );
    check(".a<", ".b<", "no main solution");
    check("check.py", "other.py", "other.py: the file is missing");
    for (group, expected) in [
        (" points-policy='best'>", "points-policy best"),
        ("/><group name='a'>", "defined twice"),
        (
            "><dependencies><dependency group='b'/></dependencies>",
            "unknown group b",
        ),
    ] {
        check(
            "<groups/>",
            &format!("<groups><group name='a'{group}</group></groups>"),
            expected,
        );
    }
}

#[test]
fn more_than_99_tests_keep_their_order() {
    let xml = XML.replace("</tests>", &("<test/>".repeat(100) + "</tests>"));
    let dir = folder(&files(&xml));
    for number in 2..=101 {
        for name in [format!("tests/{number:02}"), format!("tests/{number:02}.a")] {
            std::fs::write(dir.path().join(name), number.to_string()).unwrap();
        }
    }
    let imported = import(dir.path()).unwrap();
    let testcases = imported.load().testcases.into_iter();
    let inputs = testcases.map(|it| std::fs::read_to_string(it.input).unwrap());
    assert!(inputs.eq((1..=101).map(|number| format!("{number}\n"))));
}

#[test]
fn zero_points_alone_do_not_make_a_scored_problem() {
    let dir = folder(&files(&XML.replace("\"5\"", "'0.0'")));
    assert!(!import(dir.path()).unwrap().load().kind.scoring);
}

#[test]
fn statements_come_with_their_images_and_without_the_tutorial() {
    let imported = import(&example("polygon/groups")).unwrap();
    assert!(imported.converted.plan.is_empty());
    let package = imported.load();
    assert_eq!(package.warnings, []);
    assert_eq!(
        [&package.name, &package.names["ru"]],
        ["Twice & again", "Дважды"]
    );
    assert_eq!(package.declared_memory_limit(), Some(128 << 20));
    let written = ProblemDir::open(&imported.root, &[]).unwrap();
    let names = |dir| Vec::from_iter(written.files(dir).unwrap().into_iter().map(|it| it.name));
    assert_eq!(
        names("statement").join(" "),
        "1-dot.svg 2-dot.svg 3-dot.svg problem.de.html problem.en.pdf problem.en.tex problem.ru.tex"
    );
    assert_eq!(names("attachments"), ["template.py"]);
    let english = imported.text("statement/problem.en.tex");
    assert!(english.contains("[width=2cm]{1-dot.svg}\n\n\\InputFile\n\nOne number."));
    assert!(!english.contains("Multiply"));
    assert!(
        imported
            .text("statement/problem.ru.tex")
            .contains("{3-dot.svg}")
    );
    assert!(imported.text("statement/3-dot.svg").contains("blue"));
    let sample = &package.testcases[0].name;
    assert_eq!(imported.text(&format!("data/{sample}.ans")), "2\n");
    assert_eq!(
        imported.text(&format!("data/{sample}.ans.statement")),
        "02\n"
    );
}

#[test]
fn solution_tags_map_to_expected_verdicts() {
    for (tag, expected) in [
        ("accepted", "accepted [Ac] []"),
        ("presentation-error", "wrong_answer [Ac, Wa] [Wa]"),
        ("time-limit-exceeded", "time_limit_exceeded [Ac, Tle] [Tle]"),
        ("memory-limit-exceeded", "run_time_error [Ac, Rte] [Rte]"),
        ("time-limit-exceeded-or-accepted", "other [Ac, Tle] []"),
        (
            "time-limit-exceeded-or-memory-limit-exceeded",
            "rejected [Ac, Tle, Rte] [Tle, Rte]",
        ),
        ("failed", "rejected [] [Wa, Tle, Rte]"),
    ] {
        let solution = format!("<solution tag='{tag}'><source path='check.py'/></solution>");
        let xml = XML.replace(
            "</assets>",
            &format!("<solutions>{solution}</solutions></assets>"),
        );
        let mut package = import(folder(&files(&xml)).path()).unwrap().load();
        let only = package.submissions.remove(0);
        let rule = only.expectation.unwrap().requirements.pop().unwrap();
        assert_eq!(
            format!(
                "{} {:?} {:?}",
                only.directory, rule.permitted, rule.required
            ),
            expected
        );
    }
}

#[test]
fn commands_are_split_without_a_shell() {
    let calls = pipeline(r#"g  a\b "c d" "" "|" $x * it's | h 1 > $"#).unwrap();
    assert_eq!(calls[0], ["g", "a\\b", "c d", "", "|", "$x", "*", "it's"]);
    assert_eq!(calls[1..], [["h", "1"]]);
    assert!([" ", "g |", "g \"a"].iter().all(|it| pipeline(it).is_err()));
}

#[test]
fn windows_int64_types_and_formats_are_rewritten_to_standard_c() {
    let portable = without_windows_integers("unsigned __int64 n; scanf(\"%I64u\", &n);");
    assert_eq!(
        portable.unwrap(),
        "unsigned long long n; scanf(\"%llu\", &n);"
    );
    for text in ["typedef long long __int64;", "__int64_t n;", "int n;"] {
        assert_eq!(without_windows_integers(text), None);
    }
}

#[test]
fn delphi_sources_select_their_mode() {
    let xml = XML.replace("\"check.py\"", "'c.pas' type='pas.dpr'");
    let dir = folder(&[files(&xml), vec![("c.pas", "begin end.")]].concat());
    let text = import(dir.path())
        .unwrap()
        .text("output_validator/checker/c.pas");
    assert_eq!(text, "{$mode delphi}begin end.");
}

#[test]
fn language_is_chosen_by_the_prefix_of_the_source_type() {
    let kinds = "cpp.g++11 cpp.ms2017 c.gcc java7 python.2 python.3 python.pypy3-64 pas.dpr \
        kotlin19 csharp.mono unknown";
    let found = Vec::from_iter(kinds.split(' ').map(|it| language(it).unwrap_or("?")));
    assert_eq!(
        found.join(" "),
        "cpp cpp c java python2 python3 pypy3 pascal kotlin csharp ?"
    );
}

#[test]
fn sources_in_a_code_page_compile_and_keep_their_literals() {
    let cases: [(&str, &[u8], &[u8]); 3] = [
        ("cpp", b"f(\"\xe4%I64d\");", b"f(\"\xe4%lld\");"),
        (
            "java",
            b"f(\"a\"); // \xe4",
            "f(\"a\"); // \u{fffd}".as_bytes(),
        ),
        ("java", b"f(\"\xe4\");", b"f(\"\xe4\");"),
    ];
    for (kind, given, expected) in cases {
        let xml = XML.replace("\"check.py\"", &format!("'c.{kind}' type='{kind}'"));
        let dir = folder(&files(&xml));
        std::fs::write(dir.path().join(format!("c.{kind}")), given).unwrap();
        let imported = import(dir.path()).unwrap();
        let path = imported
            .root
            .join(format!("output_validator/checker/c.{kind}"));
        assert_eq!(std::fs::read(path).unwrap(), expected);
    }
}

#[test]
fn a_statement_in_a_code_page_is_refused_unless_it_is_not_used() {
    let html = "<statements><statement language='english' type='text/html' path='s.html'/>\
        </statements></problem>";
    let xml = XML.replace("</problem>", html);
    let legend = "statement-sections/english/legend.tex";
    let dir = folder(&[files(&xml), vec![(legend, "")]].concat());
    std::fs::write(dir.path().join(legend), b"a\r\n\xc4\xe0").unwrap();
    let refused = import(dir.path()).err().unwrap().to_string();
    let expected = "legend.tex: is not UTF-8 in line 2: save it as UTF-8";
    assert!(refused.contains(expected), "{refused}");
    std::fs::write(dir.path().join(legend), "Да").unwrap();
    std::fs::write(dir.path().join("s.html"), b"\xc4\xe0").unwrap();
    let imported = import(dir.path()).unwrap();
    assert!(imported.text("statement/problem.en.tex").contains("Да"));
}

#[test]
fn a_rejected_solution_need_not_fail_if_only_the_checker_has_points() {
    let solutions = "<solutions><solution tag='rejected'><source path='check.py'/></solution>\
        </solutions></assets>";
    let xml = XML.replace("\"5\"", "'0'").replace("</assets>", solutions);
    for (checker, is_scored) in [("quitp(1)", true), ("// quitp(1)\nread_points()", false)] {
        let dir = folder(&[files(&xml), vec![("check.py", checker)]].concat());
        let mut package = import(dir.path()).unwrap().load();
        assert_eq!(package.kind.scoring, is_scored);
        let rules = package
            .submissions
            .remove(0)
            .expectation
            .unwrap()
            .requirements;
        assert_eq!(rules.iter().all(|it| it.required.is_empty()), is_scored);
    }
}

#[test]
fn a_validator_and_the_header_of_a_standard_checker_may_be_missing() {
    let assets = "<validator><source path='v.cpp'/></validator><solutions><solution tag='main'>\
        <source path='check.py'/></solution></solutions><checker name='std::ncmp.cpp'";
    let xml = XML.replace(".a<", ".b<").replace("<checker", assets);
    let dir = folder(&[files(&xml), vec![("files/cms_conf.py", "")]].concat());
    let imported = import(dir.path()).unwrap();
    assert!(!imported.root.join("output_validator").exists());
    let warnings = format!("{:?}", imported.converted.warnings);
    assert!(warnings.contains("validator is missing") && warnings.contains("for CMS"));
}

#[test]
fn a_validator_that_needs_testlib4j_is_left_out() {
    let assets = "<validator><source path='V.java'/></validator><solutions><solution tag='main'>\
        <source path='check.py'/></solution></solutions><checker";
    let xml = XML.replace(".a<", ".b<").replace("<checker", assets);
    let dir = folder(&[files(&xml), vec![("V.java", "import ru.ifmo.testlib.*;")]].concat());
    let converted = import(dir.path()).unwrap().converted;
    assert!(converted.plan.tests[0].checks.is_empty());
    assert!(format!("{:?}", converted.warnings).contains("V.java needs testlib4j"));
}

#[test]
fn the_samples_of_another_testset_are_shown() {
    let other = "<testset name='preliminary'><input-path-pattern>p/%d</input-path-pattern>\
        <answer-path-pattern>p/%d.a</answer-path-pattern>\
        <tests><test/><test sample='true'/></tests></testset></judging>";
    let xml = XML.replace("</judging>", other);
    let tests = vec![("p/1", "3"), ("p/1.a", "6"), ("p/2", "4"), ("p/2.a", "8")];
    let imported = import(folder(&[files(&xml), tests].concat()).path()).unwrap();
    assert_eq!(imported.text("data/sample/example-1.in.statement"), "4\n");
    assert_eq!(imported.load().testcases.len(), 1);
}
