//! Converts flat DOMjudge problems.

use std::collections::BTreeSet;

use super::*;
use crate::packages::report::ProblemReport;

/// A flat problem with one testcase, these settings and these other files.
fn flat(ini: &str, files: &[(&str, &str)]) -> TempDir {
    let dir = folder("sum.1.in, sum.1.out");
    for (path, text) in files.iter().chain([&("domjudge-problem.ini", ini)]) {
        let path = dir.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    dir
}

/// Returns the summary of the report, or the refusal.
fn imported(dir: &TempDir, options: &PlainConversionOptions) -> Result<String, PackageError> {
    assert!(is_plain_test_folder(dir.path()));
    let origin = convert_to_package_with(dir.path(), options)?;
    origin.check_no_verdict_affecting_loss("p", &Default::default())?;
    let passed = Gate::default().pass(load(dir.path())?)?;
    let report = ProblemReport::new(&passed.package, &origin, BTreeSet::new());
    Ok(report.lines().remove(0))
}

#[track_caller]
fn check(ini: &str, files: &[(&str, &str)], expected: Result<&str, &str>) {
    let found = imported(&flat(ini, files), &PlainConversionOptions::new(LIMIT));
    match (found.map_err(|error| error.to_string()), expected) {
        (Ok(summary), Ok(end)) => assert!(summary.ends_with(end), "{summary}"),
        (Err(refusal), Err(part)) => assert!(refusal.contains(part), "{refusal}"),
        (found, _) => panic!("{found:?}"),
    }
}

#[test]
fn settings_and_the_statement_are_used() {
    let ini = "[DOMjudge]\r\nname = \"Sum 2\"\r\ntimelimit = 3\r\noutputlimit = 20480\r\n";
    let package = converted(&flat(ini, &[("problem.pdf", "%PDF")]));
    assert_eq!(package.name, "Sum 2");
    assert_eq!(package.statements.len(), 1);
    assert_eq!(package.limits.output_bytes, 20 << 20);
    let summary = "time: 3 s; memory: 64 MiB; comparison: tokens";
    check("timelimit=3\nmemlimit=65536", &[], Ok(summary));
    check("memlimit=64M", &[], Err("a number of KiB"));
    check("time_limit=3", &[], Err("write timelimit in place of"));
}

#[test]
fn a_missing_time_limit_gets_no_default() {
    assert!(converted(&flat("name=Sum", &[])).lacks_time_limit());
}

#[test]
fn options_outrank_the_settings() {
    let options = PlainConversionOptions {
        time_limit: Some(Duration::from_secs(7)),
        validator_flags: vec!["float_tolerance".to_owned(), "0.5".to_owned()],
        ..PlainConversionOptions::new(LIMIT)
    };
    let summary = imported(&flat("timelimit=3\nspecial_compare=float", &[]), &options).unwrap();
    assert!(summary.contains("time: 7 s"), "{summary}");
    assert!(
        summary.ends_with("case with float_tolerance 0.5"),
        "{summary}"
    );
    let with_checker = flat("special_compare=a", &[("check_a.py", "")]);
    let refusal = imported(&with_checker, &options).unwrap_err().to_string();
    assert!(refusal.contains("has its own checker"), "{refusal}");
}

#[test]
fn the_named_comparison_is_used_or_missed() {
    let own = ("check_any.py", "open(argv[3])");
    let rival = ("check_any_judge.py", "open(argv[3])");
    let testlib = "#include \"testlib.h\"\nint main() { registerTestlibCmd(); }";
    let any = "special_compare = any";
    check("special_compare=compare", &[], Ok("tokens"));
    check(
        "special_compare=float",
        &[],
        Ok("tokens with float_tolerance 1e-7"),
    );
    check(
        "special_compare_args=float_tolerance 1",
        &[],
        Ok("with float_tolerance 1"),
    );
    check(any, &[own], Ok("(domjudge-diff)"));
    check(
        any,
        &[("a.cpp", testlib), ("testlib.h", "")],
        Ok("(testlib)"),
    );
    check(
        any,
        &[("output_validators/any/a.py", "")],
        Ok("any (kattis)"),
    );
    check(any, &[], Err("one source check_any.*"));
    check(
        any,
        &[own, ("check_any.c", "")],
        Err("check_any.c (looks like a checker)"),
    );
    check(
        any,
        &[own, rival],
        Err("check_any_judge.py (looks like a checker)"),
    );
    check("", &[own], Err("check_any.py (looks like a checker)"));
    check("special_run=talk", &[], Err("special_run in"));
}

#[test]
fn the_jurys_own_files_need_no_waiver() {
    let files = [("check.py", "assert input()"), ("figure1.txt", "")];
    check("", &files, Ok("tokens"));
}

#[test]
fn loading_without_conversion_says_how_to_convert() {
    let refusal = load(flat("", &[]).path()).unwrap_err().to_string();
    assert!(
        refusal.ends_with("upload it, which converts it"),
        "{refusal}"
    );
}
