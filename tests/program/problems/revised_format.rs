//! Packages that use the rules of the format's latest revision, judged by `gavel verify`.

use std::fs;

use tempfile::TempDir;

use super::formats::gavel;

const HEAD: &str = "problem_format_version: 2025-09\nname: T\n\
    limits: {time_limit: 10, output: 1}\n";
const VALIDATOR: &str = "output_validator/check.sh";
const GROUP: &str = "data/secret/test_group.yaml";

/// Judges the submissions among `files`, on one testcase whose input is 3 and whose answer is 4.
/// Their paths begin with `@`. `expected` has the name of each, with its score or else its verdict.
#[track_caller]
fn check(settings: &str, files: &[(&str, &str)], expected: &[(&str, &str)]) {
    let dir = TempDir::new().unwrap();
    let root = dir.path().join("p");
    let settings = format!("{HEAD}{settings}\n");
    let usual = [
        ("problem.yaml", settings.as_str()),
        ("data/secret/1.in", "3\n"),
        ("data/secret/1.ans", "4\n"),
    ];
    for (path, text) in usual.iter().chain(files) {
        let path = root.join(path.replace('@', "submissions/other/"));
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    let (_, lines, output) = gavel("verify", &root, &[]);
    for (name, expected) in expected {
        let name = format!("other/{name}");
        let line = lines.iter().find(|it| it["submission"] == name);
        let found = line.and_then(|it| match (it["verdict"].as_str()?, it["score"].as_f64()) {
            ("AC", Some(score)) => Some(score.to_string()),
            (verdict, _) => Some(verdict.to_owned()),
        });
        assert_eq!(found.as_deref(), Some(*expected), "{name}\n{output}");
    }
}

#[test]
fn included_main_file_starts_before_a_requested_or_submitted_one() {
    let cheat = "answer() { echo 0; }; [[ $0 = *Main.sh ]] || echo 4";
    let files = [
        ("include/bash/Main.sh", ". ./own.sh; answer"),
        ("@right/own.sh", "answer() { echo 4; }"),
        ("@alone/own.sh", cheat),
        ("@requested/own.sh", cheat),
        ("@submitted/own.sh", cheat),
        ("@submitted/main.sh", "echo 4"),
        (
            "submissions/submissions.yaml",
            "other/requested: {main_file: own.sh}",
        ),
    ];
    let expected = [
        ("right", "AC"),
        ("alone", "WA"),
        ("requested", "WA"),
        ("submitted", "WA"),
    ];
    check("", &files, &expected);
}

#[test]
fn submission_starts_at_the_requested_file_or_a_main_file_or_the_smallest_path() {
    let files = [
        ("@requested/main.sh", "echo 0"),
        ("@requested/z.sh", "echo 4"),
        ("@nested/a.sh", "echo 0"),
        ("@nested/app/MAIN.sh", "echo 4"),
        ("@smallest/a/z.sh", "echo 4"),
        ("@smallest/b.sh", "echo 0"),
        (
            "submissions/submissions.yaml",
            "other/requested: {main_file: z.sh}",
        ),
    ];
    let expected = [("requested", "AC"), ("nested", "AC"), ("smallest", "AC")];
    check("", &files, &expected);
}

#[test]
fn static_validator_gets_the_path_of_the_main_file() {
    let files = [
        (
            "static_validator/check.sh",
            "[ $2 = src/main.c ] && [ -f $2 ] && exit {{yes}}; exit 43",
        ),
        (GROUP, "static_validation_score: pass-fail"),
        ("@split/a.c", "int four(void) { return 4; }"),
        (
            "@split/src/main.c",
            "#include <stdio.h>\nint four(void); int main() { printf(\"%d\", four()); }",
        ),
    ];
    check("constants: {yes: 42}", &files, &[("split", "AC")]);
}

#[test]
fn constants_are_replaced_in_included_files_and_not_in_submissions() {
    let files = [
        ("include/bash/given.sh", "given={{n.value}}"),
        (
            "@a.sh",
            ". ./given.sh; own='{{n}}'; echo $((${#own} - given))",
        ),
    ];
    check("constants: {n: 1}", &files, &[("a.sh", "AC")]);
}

#[test]
fn validator_must_write_the_file_that_score_mode_names() {
    let validator = "read -r file value; [ -z $file ] || echo $value >$3$file; exit 42";
    for (mode, results) in [
        ("score_mode: none", ["100", "JE", "JE"]),
        ("score_mode: absolute", ["JE", "60", "JE"]),
        ("score_mode: relative", ["JE", "JE", "25"]),
        ("max_score: 100", ["100", "60", "25"]),
    ] {
        let files = [
            (VALIDATOR, validator),
            (GROUP, mode),
            ("@a.sh", "echo"),
            ("@b.sh", "echo score.txt 60"),
            ("@c.sh", "echo score_multiplier.txt 0.25"),
        ];
        let expected = Vec::from_iter(["a.sh", "b.sh", "c.sh"].into_iter().zip(results));
        check("type: scoring", &files, &expected);
    }
}

#[test]
fn validator_finds_exactly_the_files_that_a_submission_has_written() {
    // A submission prints the paths that it expects, and the content of the last.
    let validator = "shopt -s globstar; for f in **; do [ -f $f ] && all+=\"$f \" last=$f; done\n\
        [ \"$all$(<$last)\" = \"$(cat)\" ] && exit 42; exit 43";
    let files = [
        (VALIDATOR, validator),
        ("data/secret/1.files/changed", "1\n"),
        ("data/secret/1.files/deleted", "1\n"),
        ("data/secret/1.files/read", "1\n"),
        (
            "@right.sh",
            "echo 2 >changed; rm deleted; mkdir d; cat read >d/new; echo changed d/new 1",
        ),
        (
            "@many.sh",
            "for i in {100..199}; do echo 4 >$i; done; echo {100..199} 4",
        ),
        ("@too_many.sh", "for i in {0..100}; do : >$i; done"),
        ("@printing.sh", "echo a 4"),
        ("@link.sh", "ln -s /box/testcase.ans a; echo a 4"),
        ("@large.sh", "head -c 600000 /dev/zero | tee a >b"),
        ("@both.sh", "head -c 600000 /dev/zero | tee a"),
    ];
    let expected = [
        ("right.sh", "AC"),
        ("many.sh", "AC"),
        ("too_many.sh", "WA"),
        ("printing.sh", "WA"),
        ("link.sh", "WA"),
        ("large.sh", "OLE"),
        ("both.sh", "OLE"),
    ];
    check("type: file-output", &files, &expected);
}

#[test]
fn each_pass_has_only_its_own_written_files() {
    let validator = "if [ ! -e $3seen ]; then [ -f a/3 ] || exit 43\n\
        : >$3seen; echo 5 >$3nextpass.in; exit 42; fi\n\
        [ -f a ] && [ \"$(echo *)\" = a ] && exit 42; exit 43";
    let submission = "read -r n; [ -e a ] && exit 1\n\
        if [ $n = 3 ]; then mkdir a; : >a/3; : >b; else : >a; fi";
    let files = [(VALIDATOR, validator), ("@a.sh", submission)];
    check("type: [multi-pass, file-output]", &files, &[("a.sh", "AC")]);
}
