//! Converts folders in temporary directories and loads the results.

mod flat;

use std::assert_matches;
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};

use tempfile::TempDir;

use super::*;
use crate::packages::{Format, Gate, ProblemPackage, TimeLimit, load};

const LIMIT: Duration = Duration::from_millis(1500);

/// A folder with these files, separated by commas. Each contains its own path.
fn folder(paths: &str) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    for path in paths.split(',').map(str::trim) {
        let file = dir.path().join(path);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, path).unwrap();
    }
    dir
}

fn converted(dir: &TempDir) -> ProblemPackage {
    assert!(is_plain_test_folder(dir.path()));
    convert_to_package(dir.path(), LIMIT).unwrap();
    assert!(!is_plain_test_folder(dir.path()));
    load(dir.path()).unwrap()
}

/// Checks the testcases in judging order, each as `NAME=INPUT+ANSWER`.
fn check(paths: &str, expected: &[&str]) {
    let dir = folder(paths);
    let read = |path| fs::read_to_string(path).unwrap();
    let package = converted(&dir);
    let testcases = package.testcases.iter();
    let found = testcases.map(|it| format!("{}={}+{}", it.name, read(&it.input), read(&it.answer)));
    assert_eq!(found.collect::<Vec<_>>(), expected);
}

#[test]
fn input_and_answer_files_are_paired_by_common_naming_conventions() {
    for (input, answer, name) in [
        ("1.in", "1.out", "1"),
        ("1.IN", "1.ans", "1"),
        ("I.1", "O.1", "1"),
        ("input/input00.txt", "output/output00.txt", "00"),
        ("in/7.txt", "out/7.txt", "7"),
        ("input/1.in", "output/1.out", "1"),
        ("in1.txt", "out1.txt", "1"),
        ("1.in.txt", "1.out.txt", "1"),
        ("input.txt", "output.txt", "1"),
        ("sum.in.3", "sum.out.3", "1-sum-3"),
        ("sum.in.3b", "sum.out.3b", "1-sum-3b"),
        ("tests/01", "tests/01.a", "01"),
        ("all in (2).in", "all in (2).out", "1-all-in-2"),
        ("тест.in", "тест.out", "1"),
        ("data/1.in", "data/1.out", "1"),
        ("SUM.INP", "sum.out", "1-SUM"),
        ("1-sum.in", "1-sum.ok", "1-1-sum"),
        ("1.in", "1.sol", "1"),
        ("1.in", "1.a", "1"),
        ("001.dat", "001.ans", "001"),
        ("001.dat", "001.res", "001"),
        ("01", "01.out", "01"),
        ("test1.txt", "test1.ans", "1-test1"),
        ("input1.in", "output1.out", "1"),
        ("input/1.txt", "expected/1.txt", "1"),
        ("test_in/big.txt", "test_out/big.txt", "1-big"),
        ("test_in/1.in", "test_out/1.in", "1"),
        ("log_in/1.inp", "log_in/1.ok", "1"),
    ] {
        let expected = format!("secret/{name}={input}+{answer}");
        check(&format!("{input}, {answer}"), &[&expected]);
    }
}

#[test]
fn a_folder_for_each_test_is_one_problem() {
    for top in ["Test", "0"] {
        let paths = ["01/A.INP", "01/A.OUT", "02/A.INP", "02/A.OUT"];
        let dir = folder(&paths.map(|path| format!("{top}{path}")).join(","));
        let origin = convert_to_package(dir.path(), LIMIT).unwrap();
        let checked = origin.check_no_verdict_affecting_loss("p", &Default::default());
        checked.unwrap();
        assert_eq!(load(dir.path()).unwrap().testcases.len(), 2);
    }
}

#[test]
fn a_usual_pair_outranks_other_files_with_its_stem() {
    check("1.in, 1.out, 1.sol, 1.txt", &["secret/1=1.in+1.out"]);
}

#[test]
fn testcases_are_in_natural_order() {
    check(
        "10.in, 10.out, 2.in, 2.out",
        &["secret/02=2.in+2.out", "secret/10=10.in+10.out"],
    );
    check(
        "01.in, 01.out, 1.in, 1.out",
        &["secret/1-01=01.in+01.out", "secret/2-1=1.in+1.out"],
    );
    let keys = "1 1b 2-9 2-10 10 99999999999999999999999 a2 a10 B1 g2/1 g2/11 g10/1";
    let paths = keys.split(' ').map(|key| format!("{key}.in, {key}.out"));
    let dir = folder(&paths.collect::<Vec<_>>().join(","));
    let package = converted(&dir);
    let inputs = package.testcases.iter();
    let inputs = inputs.map(|it| fs::read_to_string(&it.input).unwrap().replace(".in", ""));
    assert_eq!(inputs.collect::<Vec<_>>().join(" "), keys);
}

#[test]
fn only_names_that_begin_like_a_sample_are_public() {
    check(
        "a_sample.in, a_sample.out, sample1.in, sample1.out, Examples/I.1, Examples/O.1, \
         sampler.in, sampler.out",
        &[
            "sample/1-Examples-1=Examples/I.1+Examples/O.1",
            "sample/2-sample1=sample1.in+sample1.out",
            "secret/1-a_sample=a_sample.in+a_sample.out",
            "secret/2-sampler=sampler.in+sampler.out",
        ],
    );
    check(
        "README, example/1.in, example/1.out",
        &["secret/1=example/1.in+example/1.out"],
    );
}

#[test]
fn wrapping_and_stray_files_do_not_change_the_package() {
    let clean = folder("1.in, 1.out, submissions/accepted/a.py");
    let dirty = folder(
        ".DS_Store, __MACOSX/sum/1.in, sum/._2.in, sum/Thumbs.db, sum/README.txt, sum/input.cpp, \
         sum/a.out, sum/tests/1.in, sum/tests/1.out, sum/submissions/accepted/a.py",
    );
    let write = |path, text| fs::write(dirty.path().join("sum").join(path), text).unwrap();
    write("tests/1.in", "1.in");
    write("tests/1.out", "1.out");
    write("submissions/accepted/a.py", "submissions/accepted/a.py");
    let executable = fs::Permissions::from_mode(0o755);
    fs::set_permissions(dirty.path().join("sum/a.out"), executable).unwrap();
    let package = converted(&dirty);
    assert_eq!(package.hash, converted(&clean).hash);
    assert_eq!(package.submissions[0].name, "accepted/a.py");
    assert_eq!(fs::read_dir(dirty.path()).unwrap().count(), 3);
}

#[test]
fn text_from_windows_is_converted_and_binary_data_is_not() {
    let long = "x".repeat((64 << 10) - 1);
    let split = format!("{long}\r\ny");
    let joined = format!("{long}\ny\n");
    for (given, expected) in [
        (&b"1\r\n2\r3\r\n\r"[..], &b"1\n2\n3\n\n"[..]),
        (b"\xef\xbb\xbf1\r\n", b"1\n"),
        (b"\xff\xfe1\0\r\0\n\0", b"1\n"),
        (b"\0\r\n", b"\0\r\n"),
        (b"", b""),
        (split.as_bytes(), joined.as_bytes()),
    ] {
        let dir = folder("1.in, 1.out");
        fs::write(dir.path().join("1.in"), given).unwrap();
        let passed = Gate::default().pass(converted(&dir)).unwrap();
        let input = fs::read(&passed.package.testcases[0].input).unwrap();
        assert_eq!(input, expected);
    }
}

#[test]
fn converted_package_has_the_options_and_an_output_limit_that_fits_the_answers() {
    let dir = folder("1.in, 1.out, sample.in, sample.out");
    fs::write(dir.path().join("1.out"), vec![b'7'; 9 << 20]).unwrap();
    let package = converted(&dir);
    assert_eq!(package.format, Format::V2025_09);
    assert_matches!(package.time_limit, TimeLimit::Given { limit: LIMIT, .. });
    assert_eq!(package.limits.output_bytes, 18 << 20);
    assert!(!package.limits.output_includes_stderr);
    assert!(package.testcases.iter().all(|it| it.flags.case_sensitive));

    let dir = folder("1.in, 1.out");
    let options = PlainConversionOptions {
        name: Some("A: \"B\"".to_owned()),
        memory_bytes: Some(64 << 20),
        validator_flags: vec!["line_sensitive".to_owned()],
        input_file: Some("a.in".to_owned()),
        ..PlainConversionOptions::new(LIMIT)
    };
    convert_to_package_with(dir.path(), &options).unwrap();
    let package = load(dir.path()).unwrap();
    assert_eq!(Some(&package.name), options.name.as_ref());
    assert_eq!(package.declared_memory_limit(), options.memory_bytes);
    assert_eq!(package.input_file, options.input_file);
    assert!(package.testcases[0].flags.line_sensitive);
}

fn check_refused(dir: &TempDir, expected: &str) {
    assert!(is_plain_test_folder(dir.path()), "{expected}");
    let count = || fs::read_dir(dir.path()).unwrap().count();
    let before = count();
    let message = convert_to_package(dir.path(), LIMIT)
        .unwrap_err()
        .to_string();
    assert!(message.contains(expected), "{message}");
    assert_eq!(count(), before, "the folder is unchanged");
}

#[test]
fn errors_name_the_file() {
    for (paths, expected) in [
        ("1.in, 1.out, 2.in", "/2.in has no matching answer file"),
        ("I.1, O.1, O.2", "/O.2 has no matching input file"),
        ("input/input0.txt", "/input/input0.txt has no matching"),
        ("1.in, 1.out, 1.ans", "/1.out: has the same role as"),
        ("1.in, 1.ok, 1.sol", "/1.ok in the testcase of"),
        ("1.dat, 1.inp, 1.ans", "/1.inp: has the same role as"),
        ("1.in, 1.x, 1.y, 2.x", "its directory has 1.x, 1.y; name"),
        ("1.in, 1.txt", "answer file; its directory has 1.txt"),
        ("1/A.INP, 1/B.OUT", "input file; its directory has A.INP"),
        ("1.in, main.py, notes.txt", "answer file; name each pair"),
        ("sol2, sol2.out", "/sol2.out has no matching input file"),
    ] {
        check_refused(&folder(paths), expected);
    }
    for (target, expected) in [
        ("/etc/passwd", "/1.out is a symbolic link out of"),
        ("nothing", "/1.out: is a dangling symbolic link"),
    ] {
        let dir = folder("1.in");
        symlink(target, dir.path().join("1.out")).unwrap();
        check_refused(&dir, expected);
    }
    let dir = folder("1.in, 1.out");
    fs::write(dir.path().join("1.out"), b"\xff\xfe1").unwrap();
    let refusal = Gate::default().pass(converted(&dir)).unwrap_err();
    assert!(
        refusal.to_string().contains("data/secret/1.ans"),
        "{refusal}"
    );
}

#[test]
fn a_file_with_several_links_is_stored_once() {
    let dir = folder("1.in, 1.out, 2.out");
    symlink("1.in", dir.path().join("2.in")).unwrap();
    let package = converted(&dir);
    let inode = |index: usize| fs::metadata(&package.testcases[index].input).unwrap().ino();
    assert_eq!(inode(0), inode(1));
}

#[test]
fn packages_and_other_folders_are_not_plain() {
    for paths in [
        "problem.yaml, 1.in, 1.out",
        "data/secret/1.in, data/secret/1.ans",
        "sum/problem.yaml, sum/data/secret/1.in, sum/data/secret/1.ans",
        "domjudge-problem.ini, data/secret/1.in, data/secret/1.ans",
        "domjudge-problem.ini, a/domjudge-problem.ini, a/1.in, a/1.out",
        "1.txt, 2.dat, main.res",
        "README.txt, main.cpp, out/Main.class",
    ] {
        assert!(!is_plain_test_folder(folder(paths).path()), "{paths}");
    }
}

#[test]
fn unused_files_that_could_change_verdicts_are_refused() {
    for (paths, expected) in [
        ("checker.cpp", "checker.cpp (looks like a checker)"),
        ("spj_python3.py", "spj_python3.py (looks like a checker)"),
        ("task.yaml", "task.yaml (looks like settings)"),
        ("problem.conf", "problem.conf (looks like settings)"),
        (".timelimit", ".timelimit (looks like settings)"),
        ("2.inp, 3.res", "2.inp (looks like a test), 3.res"),
        ("a.inp, a.ok, b.inp", "b.inp (looks like a test)"),
        ("-2.in, -2.out", "-2.in (looks like a test)"),
        ("more.zip", "more.zip (looks like a test)"),
        (
            "add/1.in, add/1.out, pow/1.in, pow/1.out",
            "different problems: add, pow",
        ),
        ("group1/1.in, group1/1.out, 02/1.in, 02/1.out", ""),
        ("sol2.cpp, day1.pdf, notes.txt", ""),
    ] {
        let origin =
            convert_to_package(folder(&format!("1.in, 1.out, {paths}")).path(), LIMIT).unwrap();
        let refusal = origin
            .check_no_verdict_affecting_loss("p", &Default::default())
            .err();
        let refusal = refusal.map(|it| it.to_string()).unwrap_or_default();
        assert!(refusal.contains(expected), "{paths}: {refusal}");
        assert_eq!(refusal.is_empty(), expected.is_empty(), "{refusal}");
        assert_eq!(origin.warnings().len(), 1, "{paths}");
    }
}

#[test]
fn coci_file_names_are_paired_into_samples_and_secret_testcases() {
    check(
        "a.dummy.in.1, a.dummy.out.1, a.in.1a, a.out.1a",
        &[
            "sample/1-a-dummy-1=a.dummy.in.1+a.dummy.out.1",
            "secret/1-a-1a=a.in.1a+a.out.1a",
        ],
    );
}
