//! Building tests at import: the kinds of generator, failures, the cache, and yielding slots.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use judging::packages::{AllowedDeviations, list_package_entries, pack};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;
use tempfile::TempDir;

use super::gavel;
use crate::common::http::{get, post, post_bytes};
use crate::common::server::{GAVEL, Options, Server};
use crate::common::waiting::within;

const GENERATOR: &str = r#"#include <stdio.h>
#include <string.h>
#include <unistd.h>
static char block[1 << 20];
int deep(int n) { volatile char pad[1000]; pad[0] = 1; return n ? deep(n - 1) + pad[0] : 0; }
int main(int argc, char **argv) {
#define ON(word) if (!strcmp(argv[1], word))
    ON("say") for (int i = 2; i < argc; i++) printf("[%s]\r\n", argv[i]);
    ON("deep") printf("%d\n", deep(30000));
    ON("files") fputs("one\n", fopen("1", "w")), fputs("two\n", fopen("002", "w"));
    ON("spin") for (;;) {}
    ON("sleep") pause();
    ON("flood") for (;;) fwrite(block, 1, sizeof block, stdout);
    ON("noise") return fputs("first", stderr), fwrite(block, 1, sizeof block, stderr), 3;
    ON("fail") return fputs("no such tree", stderr), 3;
}
"#;
const CHECKER: &str = r#"#include <stdio.h>
int main(int argc, char **argv) {
    int is_wrong = getc(fopen(argv[2], "r")) != getc(fopen(argv[3], "r"));
    fputs(is_wrong ? "wrong answer" : "ok", stderr);
    return is_wrong;
}
"#;
const FILES: [(&str, &str); 7] = [
    ("gen.c", GENERATOR),
    (
        "tag.py",
        "import marks\nprint(marks.MARK + input().strip() + open('word.txt').read())\n",
    ),
    ("marks.py", "MARK = '#'\n"),
    ("word.txt", "word"),
    (
        "val.c",
        "#include <stdio.h>\nint main() { getchar(); return getchar() == '!'; }\n",
    ),
    ("check.c", CHECKER),
    (
        "sol.c",
        "#include <stdio.h>\nint main() { putchar(getchar()); return getchar() == '?'; }\n",
    ),
];

/// A standard Polygon package with its own cache.
struct Problem {
    root: PathBuf,
    cache: PathBuf,
    _dir: TempDir,
}

impl Problem {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let [root, cache] = ["built", "cache"].map(|name| dir.path().join(name));
        fs::create_dir(&root).unwrap();
        for (name, text) in FILES {
            fs::write(root.join(name), text).unwrap();
        }
        Self {
            root,
            cache,
            _dir: dir,
        }
    }

    /// Sets the commands of the tests. `COMMAND@FILE` takes the test from a file.
    fn set_tests(&self, commands: &[&str]) {
        let test = |command: &&str| {
            let command = command.replace('@', "' from-file='");
            format!("<test method='generated' cmd='{command}'/>")
        };
        let tests: String = commands.iter().map(test).collect();
        let text = format!(
            "<problem short-name='built'><judging><testset name='tests'>
            <time-limit>1000</time-limit><memory-limit>268435456</memory-limit>
            <input-path-pattern>%02d</input-path-pattern>
            <answer-path-pattern>%02d.a</answer-path-pattern>
            <tests>{tests}</tests></testset></judging>
            <files><resources><file path='marks.py'/><file path='word.txt'/></resources>
            <executables><executable><source path='gen.c'/></executable>
            <executable><source path='tag.py'/></executable></executables></files>
            <assets><checker><source path='check.c'/></checker>
            <validators><validator><source path='val.c'/></validator></validators>
            <solutions><solution tag='main'><source path='sol.c'/></solution></solutions>
            </assets></problem>"
        );
        fs::write(self.root.join("problem.xml"), text).unwrap();
    }

    #[track_caller]
    fn verify(&self, args: &[&str], code: i32, said: &str) {
        let args = [&["--cache", self.cache.to_str().unwrap()], args].concat();
        let (found, _, output) = gavel("verify", &self.root, &args);
        assert!(found == code && output.contains(said), "{said}: {output}");
    }

    /// Returns the contents and the inodes of the cached files with this extension, sorted.
    fn built(&self, extension: &str) -> (Vec<String>, Vec<u64>) {
        let entries = fs::read_dir(self.cache.join("built-tests"))
            .into_iter()
            .flatten();
        let paths = entries.map(|entry| entry.unwrap().path());
        let read = |it: PathBuf| {
            (
                fs::read_to_string(&it).unwrap(),
                it.metadata().unwrap().ino(),
            )
        };
        let wanted = paths.filter(|it| it.extension().is_some_and(|it| it == extension));
        let mut files: Vec<_> = wanted.map(read).collect();
        files.sort();
        files.into_iter().unzip()
    }
}

fn zip(root: &Path) -> Vec<u8> {
    let mut archive = std::io::Cursor::new(Vec::new());
    let members = list_package_entries(root, &AllowedDeviations::default()).unwrap();
    pack(&members, "built", &mut archive).unwrap();
    archive.into_inner()
}

#[test]
fn tests_are_built_once_and_survive_an_interruption() {
    let problem = Problem::new();
    problem.set_tests(&["gen files@1", "gen files@2", "gen sleep"]);
    let mut judge = Command::new(GAVEL);
    judge
        .arg("judge")
        .args([&problem.root, &problem.root.join("sol.c")]);
    judge
        .arg("--cache")
        .arg(&problem.cache)
        .stderr(Stdio::piped());
    let judge = judge.spawn().unwrap();
    within("two inputs are built", Duration::from_mins(2), || {
        problem.built("in").0.len() == 2
    });
    kill_process(Pid::from_child(&judge), Signal::INT).unwrap();
    let output = judge.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(130));
    assert!(String::from_utf8_lossy(&output.stderr).contains("built: 0 of 3 tests ready"));
    let (_, early) = problem.built("in");

    let others = ["gen deep", "gen say $A * 007", "gen say x | tag"];
    problem.set_tests(&[&["gen files@1", "gen files@2"], &others[..]].concat());
    problem.verify(&[], 0, r#""testcases":5"#);
    let (inputs, inodes) = problem.built("in");
    let expected = [
        "#[x]word\n",
        "30000\n",
        "[$A]\n[*]\n[007]\n",
        "one\n",
        "two\n",
    ];
    assert_eq!(inputs, expected);
    assert_eq!(inodes[3..], early);
    assert_eq!(problem.built("ans").0, ["#\n", "3\n", "[\n", "o\n", "t\n"]);

    fs::write(problem.root.join("sol.c"), "int main() {}\n").unwrap();
    problem.verify(&[], 0, r#""testcases":5"#);
    assert_eq!(problem.built("in").1, inodes);
    assert_eq!(problem.built("ans").0[..5], [""; 5]);
    assert_eq!(
        fs::read_dir(&problem.root).unwrap().count(),
        FILES.len() + 1
    );
}

#[test]
fn a_failure_names_the_test_and_the_command() {
    let problem = Problem::new();
    for (command, limit, said) in [
        (
            "gen spin",
            "200ms",
            "generator `gen.c spin`: did not finish within",
        ),
        (
            "gen sleep",
            "200ms",
            "generator `gen.c sleep`: did not finish within",
        ),
        (
            "gen flood",
            "30s",
            "generator `gen.c flood`: exceeded the output limit of 256 MiB",
        ),
        (
            "gen fail 5",
            "30s",
            "generator `gen.c fail 5`: exited with code 3: no such tree",
        ),
        (
            "gen files@3",
            "30s",
            "generator `gen.c files`: did not write the file 3 or 03",
        ),
        (
            "gen say ?",
            "30s",
            "main solution sol.c: exited with code 1",
        ),
        (
            "gen noise",
            "30s",
            "generator `gen.c noise`: exited with code 3: first",
        ),
        ("gen say !", "30s", "validator `val.c --testset tests"),
    ] {
        problem.set_tests(&[command]);
        problem.verify(
            &["--build-time-limit", limit],
            2,
            &format!("test 1: {said}"),
        );
    }
    problem.verify(&["--skip-input-validators"], 0, r#""ok":true"#);
    problem.verify(&["--ignore-case"], 2, "has its own comparison");
    fs::write(problem.root.join("val.c"), "broken").unwrap();
    problem.verify(
        &[],
        0,
        r#""skippedInputValidators":[{"validator":"val.c","reason":"val.c: does not compile"#,
    );
    fs::write(problem.root.join("gen.c"), "broken").unwrap();
    problem.verify(&[], 2, "gen.c: does not compile");
}

#[test]
fn lint_converts_a_problem_without_building_it() {
    let problem = Problem::new();
    let archive = problem.cache.with_file_name("built-3$linux.zip");
    for (command, code, said) in [
        ("gen spin", 0, "needs a sandbox"),
        ("nosuch 1", 1, "nosuch"),
    ] {
        problem.set_tests(&[command]);
        fs::write(&archive, zip(&problem.root)).unwrap();
        for path in [&problem.root, &archive] {
            let (found, _, output) = gavel("lint", path, &[]);
            assert!(found == code && output.contains(said), "{output}");
        }
    }
}

#[test]
fn a_shared_file_counts_for_each_generator() {
    let problem = Problem::new();
    let names = Vec::from_iter((0..130).map(|number| format!("g{number}")));
    problem.set_tests(&Vec::from_iter(names.iter().map(String::as_str)));
    let mut listed = "<executables>".to_owned();
    for name in &names {
        fs::write(problem.root.join(format!("{name}.py")), "open('word.txt')").unwrap();
        listed.extend(["<executable><source path='", name, ".py'/></executable>"]);
    }
    let path = problem.root.join("problem.xml");
    let text = fs::read_to_string(&path).unwrap();
    fs::write(path, text.replace("<executables>", &listed)).unwrap();
    fs::write(problem.root.join("word.txt"), vec![0; 8 << 20]).unwrap();
    let (code, _, output) = gavel("lint", &problem.root, &[]);
    assert!(code == 1 && output.contains("1 GiB in all"), "{output}");
}

#[test]
fn a_build_uses_every_slot_and_gives_one_back_to_a_submission() {
    let problem = Problem::new();
    problem.set_tests(&["gen sleep 1", "gen sleep 2"]);
    let options = Options::default().with("pools.container.max_concurrent=2");
    let server = Server::start(options.with("judging.build_time_limit=600s"));
    let url = server.url();
    let archive = zip(&problem.root);
    let prefer = [("Prefer", "respond-async")];
    let accepted = post_bytes(
        url,
        "/api/v1/problems",
        &archive,
        "application/zip",
        &prefer,
    );
    assert_eq!(accepted.status, 202, "{accepted:?}");
    let job = accepted.header("location").unwrap();
    let state = || get(url, job).json();
    within("every slot is busy", Duration::from_mins(2), || {
        let is_generating = state()["step"].as_str().unwrap().starts_with("generating");
        is_generating && get(url, "/api/v1/system").json()["pools"][0]["busy"] == 2
    });
    let body = json!({"language": "c", "source": "int main() { return 0; }"});
    let run = post(url, "/api/v1/runs?wait=25", &body, &[]);
    assert_eq!(run.json()["exitCode"], 0, "{run:?}");
    // Had the run waited for a generator to reach its limit, the job would have failed.
    assert_eq!(state()["status"], "running");
    post(url, &format!("{job}/cancel"), &json!({}), &[]);
    within("a slot is free", Duration::from_mins(2), || {
        get(url, "/api/v1/system").json()["pools"][0]["busy"] != 2
    });
    assert_eq!(state()["status"], "cancelled");
}
