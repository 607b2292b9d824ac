//! Checkers, interactors, comparisons and graders that a package declares with Gavel's own keys.

use std::fs;

use serde_json::json;
use tempfile::TempDir;

use super::formats::gavel;
use crate::contests::ContestFixture;

/// Reads the submission's number into `$n`, after checking the files `$i` and `$a`.
const READ: &str = "[ $(<$i)$(<$a) = 34 ] || exit 9; read n <$o";

/// A problem with one testcase of 40 points, whose input is 3 and whose answer is 4.
struct Problem(TempDir);

impl Problem {
    fn new(yaml: &str) -> Self {
        let head = "problem_format_version: 2025-09-gavel.1\nname: T\n\
            limits: {time_limit: 10, output_includes_stderr: false}\n";
        Self(TempDir::new().unwrap())
            .with("problem.yaml", &format!("{head}{yaml}"))
            .with("data/secret/test_group.yaml", "max_score: 40")
            .with("data/secret/1.in", "3\n")
            .with("data/secret/1.ans", "4\n")
    }

    fn with(self, path: &str, text: &str) -> Self {
        let path = self.0.path().join("p").join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
        self
    }

    fn with_script(self, role: &str, convention: &str, script: &str) -> Self {
        let settings = format!("role: {role}\nlanguage: bash\nconvention: {convention}");
        self.with(&format!("output_validator/{role}/gavel.yaml"), &settings)
            .with(&format!("output_validator/{role}/program"), script)
    }

    /// Judges submissions, each given by its file name, source, and score or verdict. Returns the
    /// output of `gavel verify`.
    #[track_caller]
    fn check(mut self, submissions: &[(&str, &str, &str)]) -> String {
        for (name, source, _) in submissions {
            self = self.with(&format!("submissions/accepted/{name}"), source);
        }
        let (_, lines, output) = gavel("verify", &self.0.path().join("p"), &[]);
        for (name, _, expected) in submissions {
            let line = lines
                .iter()
                .find(|it| it["submission"] == format!("accepted/{name}"));
            let found = line.and_then(|it| match it["verdict"].as_str()? {
                "AC" => Some(it["score"].as_f64()?.to_string()),
                verdict => Some(verdict.to_owned()),
            });
            assert_eq!(found.as_deref(), Some(*expected), "{name}\n{output}");
        }
        output
    }

    /// Judges `command N` for 4, 1 and 0, which are right, a quarter right and wrong.
    #[track_caller]
    fn check_numbers(self, command: &str, partial: &str) {
        let [right, part, wrong] = [4, 1, 0].map(|it| format!("{command} {it}"));
        self.check(&[
            ("a.sh", &right, "40"),
            ("b.sh", &part, partial),
            ("c.sh", &wrong, "WA"),
        ]);
    }
}

#[test]
fn checkers_get_their_files_and_give_their_points() {
    // The convention, where the files are, how it reports, and the result of a quarter.
    for row in [
        "testlib-percent # i=$1 o=$2 a=$3 # echo points $((25*n)) >&2; exit 7 # 10",
        "cms # i=$1 a=$2 o=$3 # echo $((25*n))e-2 # 10",
        "dmoj\narguments: ['{answer}', -x, '{input}', '{output}'] # a=$1 i=$3 o=$4 # ((n==4)) # WA",
        "peg # a=$1 o=$2 i=$3 # echo $n; echo 4; exit 1 # 10",
        "hydro-testlib # i=$1 o=$2 a=$3 # grep -q echo user_code && echo points $((25*n)) >&2 # 10",
        "hydro-kattis # i=$1 a=$2 o=/tmp/o; cat >$o # echo ${n/4}0 >$3score.txt; exit $((43-n/4)) # 10",
        "hustoj # i=$1 a=$2 o=$3 # ((n==4)) || kill -SEGV $$ # WA",
        "qduoj # i=$1 o=$2 a=${1%in}ans # (($#==2 && n==4)) # WA",
        "syzoj # i=input o=user_out a=answer # grep -q echo code && echo $((25*n)) # 10",
        "lemon # i=$1 o=$2 a=$3 # echo $(($4*n/4)) >$5; echo note >$6 # 10",
    ] {
        println!("{row}");
        let row = Vec::from_iter(row.split(" # "));
        Problem::new("type: scoring\ninput_file: a.in\noutput_file: a.out")
            .with_script(
                "checker",
                row[0],
                &format!("{}\n{READ}\n{}", row[1], row[2]),
            )
            .check_numbers("read n <a.in && echo >a.out", row[3]);
    }
}

#[test]
fn interactors_give_points_or_leave_them_to_a_checker() {
    let with = |convention, script| {
        Problem::new("type: [scoring, interactive]").with_script("interactor", convention, script)
    };
    let checker = format!("i=$1 o=$2 a=$3; {READ}; echo points $((25*n)) >&2; exit 7");
    for problem in [
        with(
            "coci",
            "cat $1; read n; echo partial $n/$(<$2) >&2; exit $((n?7:1))",
        ),
        with(
            "hydro-testlib",
            "cat $1; read n; echo points $((100*n/$(<$3))) >&2",
        ),
        with("testlib-percent", "cat $1; head -1 >$2").with_script(
            "checker",
            "testlib-percent",
            &checker,
        ),
    ] {
        problem.check_numbers("read n && echo", "10");
    }
}

#[test]
fn a_comparison_gives_partial_scores_for_small_and_large_outputs() {
    Problem::new("type: scoring")
        .with(
            "data/secret/1.yaml",
            "output_validator_args: [comparison, dmoj-linecount]",
        )
        .with("data/secret/1.ans", "1\n2\n3\n4\n")
        .check(&[
            ("a.sh", "seq 4; head -c 9M /dev/zero >&2", "40"),
            ("b.sh", "printf '%99999s' 1", "10"),
            ("c.sh", "seq 5", "WA"),
        ]);
}

#[test]
fn jury_programs_are_compiled_as_they_declare() {
    let settings =
        "convention: dmoj\nlanguage: c++98\ncompiler_args: -DN=2\nsupport: [part.cpp, key.txt]";
    let part = "#include <stdio.h>\nint first(const char *p) { return fgetc(fopen(p, \"r\")); }\n";
    let checker = "#include \"part.cpp\"\n\
        int main(int, char **v) { return __cplusplus > 199711 || first(v[N]) != first(\"key.txt\"); }";
    let output = Problem::new("type: scoring")
        .with("output_validator/gavel.yaml", settings)
        .with("output_validator/check.cpp", checker)
        .with("output_validator/part.cpp", part)
        .with("output_validator/key.txt", "7")
        .with(
            "input_validators/lenient/gavel.yaml",
            "convention: testlib\nlanguage: c++98",
        )
        .with(
            "input_validators/lenient/a.cpp",
            "int main() { auto code = 0; return code; }",
        )
        .with("input_validators/strict/gavel.yaml", "convention: testlib")
        .with("input_validators/strict/a.sh", "exit 42")
        .check(&[("a.sh", "echo 7", "40"), ("b.sh", "echo 4", "WA")]);
    assert!(
        output.contains("code 42 instead of 0") && !output.contains("lenient"),
        "{output}"
    );
}

#[test]
fn graders_are_compiled_with_submissions() {
    let mut problem = Problem::new("type: scoring\ncompiler_args: {c: -DONE=1, pascal: -dEVAL}");
    let prefix = r##"submission_prefix: "#include \"task.h\"\n#define main other\n""##;
    for (language, extension, grader) in [
        (
            "c",
            "c",
            "#include <stdio.h>\nint f(int);\nint main() { printf(\"%d\", f(3)); }",
        ),
        ("python3", "py", "import task\nprint(task.f(3))"),
        (
            "pascal",
            "pas",
            "uses task; begin {$ifdef EVAL} writeln(f(3)) {$endif} end.",
        ),
        (
            "java",
            "java",
            "class grader { public static void main(String[] a) { System.out.print(task.f(3)); } }",
        ),
    ] {
        let more = match language {
            "c" => prefix.to_owned(),
            _ => format!("entry_point: grader.{extension}"),
        };
        let settings = format!("submission_file: task.{extension}\n{more}");
        problem = problem
            .with(&format!("include/{language}/gavel.yaml"), &settings)
            .with(&format!("include/{language}/grader.{extension}"), grader);
    }
    let c = "#include <glob.h>\nint main() {}\n\
        number f(number n) { glob_t g; return glob(\"*\", 0, 0, &g) ? n + ONE : 0; }";
    let java = "public class task { static int f(int n) { return n + 1; }\n\
        public static void main(String[] a) {} }";
    let pascal = "unit task; interface function f(n: longint): longint;\n\
        implementation function f(n: longint): longint; begin f := n + 1 end; end.";
    problem
        .with("include/c/task.h", "typedef int number;\n")
        .check(&[
            ("grader.c", c, "40"),
            ("main.py", "def f(n): return n + 1", "40"),
            ("fast.py", "import numpy\ndef f(n): return n + 1", "40"),
            ("Main.java", java, "40"),
            ("main.pas", pascal, "40"),
            ("alone.sh", "echo 4", "40"),
        ]);
}

#[test]
fn wrong_settings_are_refused_with_their_reason() {
    for (convention, reason) in [
        ("other", "must be one of kattis, testlib"),
        ("lemon", "has no interactors"),
        ("dmoj", "the problem is not interactive"),
        ("dmoj\nsupport: [../x]", "not a file of the program"),
        ("dmoj\narguments: [\"\\0\"]", "without zero bytes"),
    ] {
        let problem = Problem::new("type: scoring").with_script("interactor", convention, "");
        let error = judging::packages::load(&problem.0.path().join("p")).unwrap_err();
        assert!(error.to_string().contains(reason), "{error}");
    }
    let problem = Problem::new("").with_script("checker", "dmoj", "");
    let problem = problem.with(
        "problem.yaml",
        "problem_format_version: 2025-09\ntype: scoring",
    );
    let error = judging::packages::load(&problem.0.path().join("p")).unwrap_err();
    assert!(error.to_string().contains("2025-09-gavel.1"), "{error}");
}

#[test]
fn json_problem_has_the_conventions_and_the_minimum_of_packages() {
    let fixture = ContestFixture::open();
    let testcases =
        [1, 2].map(|n| json!({"input": format!("{n}\n"), "output": "4\n", "group": "g"}));
    // The convention, its checker, and the score of the outputs 2 and 4.
    for (convention, checker, score) in [
        ("cms", "echo $((25 * $(<$3)))e-2", 20.25),
        ("hustoj", "(($(<$3) > 0 && $(<$3) <= $(<$2)))", 40.5),
    ] {
        let problem = json!({
            "id": convention, "timeLimitMs": 5000, "testcases": testcases,
            "groups": [{"name": "g", "points": 40.5, "scoring": "min"}],
            "checker": {"language": "bash", "source": checker, "convention": convention},
        });
        let created = fixture.ok(&fixture.organiser, "POST problems", &problem);
        let warnings = created["warnings"].to_string();
        assert!(!warnings.contains("max_score"), "{warnings}");
        let entry = json!({"problem": convention, "source": "read n; echo $((2 * n))"});
        let id = fixture.organiser.submit(fixture.url(), &entry);
        fixture.organiser.follow(fixture.url(), &id);
        let view = fixture.get(&fixture.organiser, &format!("submissions/{id}"));
        assert_eq!(view["score"], score, "{view}");
    }
}
