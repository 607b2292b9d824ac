//! The compatible APIs name, compile and start programs as the original products do.

use serde_json::{Value, json};

use super::{RunsFixture, base64, has, merged, rows, zip};

/// Prints the standard, unless it is built or started as in a contest.
const PLAIN_CPP: &str = "#include <iostream>\nint main() {\n#if !__OPTIMIZE__ && !ONLINE_JUDGE\n\
    if (!getenv(\"ONLINE_JUDGE\")) std::cout << __cplusplus;\n#endif\n}";

/// Each row has a language id, a source, additional files and the response.
const JUDGE0: &str = r#"
71 "import main; print(main.x, __file__[-9:])" {"main.py": "x = 5"} {"stdout": "5 script.py\n"}
63 "console.log(require('./main'))" {"main.js": "module.exports = 5"} {"stdout": "5\n"}
46 ". ./main.sh" {"main.sh": "echo 5"} {"stdout": "5\n"}
85 "require './main.pl';" {"main.pl": "print 5;"} {"stdout": "5"}
80 "source('main.R'); x" {"main.R": "x <- 5"} {"stdout": "[1] 5\n"}
54 "int f() {} int main() { f(); }" {} {"status": {"id": 3}}
54 "consteval int f() { return 0; } int main() { return f(); }" {} {"status": {"id": 3}}
50 "int main() { *(volatile int *)0 = 1; }" {}
    {"status": {"id": 11}, "exit_code": 139, "exit_signal": null, "message": "Exited with error status 139", "stderr": "~Segmentation fault"}
"#;

/// Each row has a language, a source, files and the response.
const SANDBOXFUSION: &str = r##"
"csharp" "#define X\nclass A { static void Main() { Console.Write(B.All.Sum()); } }" {"B.cs": "class B { public static List<int> All = new List<int> { 2, 3 }; }"}
    {"status": "Success", "compile_result": null, "run_result": {"stdout": "5"}}
"csharp" "using System;\nclass A { x }" {} {"status": "Failed", "run_result": {"return_code": 1, "stderr": "~.cs(2,"}}
"typescript" "import os from 'os'; import { n } from './d/b'; const s: string = n; console.log(s, os.EOL.length);" {"d/b.ts": "export const n: number = 5;", "unused.ts": "("}
    {"status": "Success", "compile_result": null, "run_result": {"stdout": "5 1\n"}}
"typescript" "let = = 1;" {} {"status": "Failed", "run_result": {"return_code": 1, "stderr": "~main.ts(1,"}}
"cpp" "#include <openssl/sha.h>\nint main() { return *SHA256(0, 0, 0); }" {} {"run_result": {"return_code": 227}}
"##;

fn judge0(open: &RunsFixture, body: &Value) -> Value {
    open.post("/judge0/submissions?wait=true&fields=*", body)
        .json()
}

fn fusion(open: &RunsFixture, body: &Value) -> Value {
    let body = merged(json!({"compile_timeout": 60, "run_timeout": 60}), body);
    open.post("/sandboxfusion/run_code", &body).json()
}

fn piston(open: &RunsFixture, language: &str, source: &str) -> Value {
    let body = json!({"language": language, "version": "*", "files": [{"content": source}]});
    open.post("/piston/execute", &body).json()["run"].take()
}

fn texts(files: &Value) -> impl Iterator<Item = (&String, &str)> {
    let files = files.as_object().unwrap().iter();
    files.map(|(name, text)| (name, text.as_str().unwrap()))
}

/// Runs a script on the host, and returns the file `made` that it writes.
fn made_by(script: &str) -> Vec<u8> {
    let dir = tempfile::tempdir().unwrap();
    let mut shell = std::process::Command::new("sh");
    assert!(
        shell
            .args(["-ec", script])
            .current_dir(&dir)
            .status()
            .unwrap()
            .success()
    );
    std::fs::read(dir.path().join("made")).unwrap()
}

#[test]
fn judge0_runs_sql_on_the_supplied_database() {
    let open = RunsFixture::with(&["languages.only=sqlite"]);
    let database = made_by("sqlite3 made 'create table t(a); insert into t values (2)'");
    let source = "insert into t values (3);\nwrong;\nselect sum(a) from t;";
    let body = json!({"language_id": 82, "source_code": source, "additional_files": zip([("db.sqlite", database)])});
    has(
        &judge0(&open, &body),
        &json!({"stdout": "5\n", "stderr": "~syntax error", "exit_code": 1}),
    );
    let empty =
        json!({"language_id": 82, "source_code": "create table t(a); select count(*) from t;"});
    has(&judge0(&open, &empty), &json!({"stdout": "0\n"}));
}

#[test]
fn a_plain_build_and_a_contest_build_do_not_share_a_cache_entry() {
    let open = RunsFixture::with(&[]);
    let plain = json!({"stdout": "201703"});
    has(
        &judge0(&open, &json!({"language_id": 54, "source_code": PLAIN_CPP})),
        &plain,
    );
    has(&piston(&open, "c++", PLAIN_CPP), &plain);
    has(
        &fusion(&open, &json!({"language": "cpp", "code": PLAIN_CPP}))["run_result"],
        &plain,
    );
    let own = open.batch("runs", [json!({"language": "cpp", "source": PLAIN_CPP})]);
    has(
        &open.ended(&own[0]),
        &json!({"outcome": "OK", "stdout": ""}),
    );
    let body =
        json!({"language": "python3", "code": "import os; print(os.getenv('ONLINE_JUDGE'))"});
    has(
        &open.post("/dify/v1/sandbox/run", &body).json(),
        &json!({"data": {"stdout": "None\n"}}),
    );
}

#[test]
fn sandboxfusion_has_its_imports_libraries_and_class_path() {
    let open = RunsFixture::with(&["languages.only=cpp,csharp,java,typescript"]);
    for [language, code, files, wanted] in rows(SANDBOXFUSION) {
        let files = Value::from_iter(texts(&files).map(|(name, text)| (name, base64(text))));
        has(
            &fusion(
                &open,
                &json!({"language": language, "code": code, "files": files}),
            ),
            &wanted,
        );
    }
    let class =
        made_by("echo 'class B { static int n = 5; }' >B.java; javac B.java; mv B.class made");
    let jar = zip([("B.class", class)]);
    let code = "class Main { public static void main(String[] a) { System.out.print(B.n); } }";
    let body = json!({"language": "java", "code": code, "files": {"lib/b.jar": jar}});
    has(
        &fusion(&open, &body),
        &json!({"run_result": {"stdout": "5"}}),
    );
    let body = json!({"language_id": 62, "source_code": code, "additional_files": jar});
    has(&judge0(&open, &body), &json!({"stdout": "5"}));
}

mod rare_languages {
    use super::*;

    #[test]
    fn judge0_and_piston_name_files_and_report_crashes() {
        let open = RunsFixture::with(&["languages.only=c,cpp,python3,bash,javascript,perl,r"]);
        for [id, source, files, wanted] in rows(JUDGE0) {
            let body = json!({"language_id": id, "source_code": source, "additional_files": zip(texts(&files))});
            has(&judge0(&open, &body), &wanted);
        }
        has(
            &open.get("/judge0/languages/71"),
            &json!({"source_file": "script.py"}),
        );
        let joined = json!({"language_id": 46, "source_code": "kill -FPE $$", "redirect_stderr_to_stdout": true});
        has(
            &judge0(&open, &joined),
            &json!({"stdout": "~Floating point exception", "stderr": null}),
        );
        has(
            &piston(&open, "bash", "basename $0; kill -SEGV $$"),
            &json!({"stdout": "file0.code\n", "code": 139, "stderr": "~Segmentation fault"}),
        );
    }
}
