//! Current toolchains: those of the recipe `current`, and those of a Debian 13 system.
//!
//! Each language runs its `actions` program, and programs in `testdata/current` that print 42.

mod standards;

use std::fs;
use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::fork_server::results::check_behaviours;
use super::fork_server::{self, finished};
use crate::common::environments::env;
use crate::common::http::{get, post};
use crate::common::server::{Options, Server};
use crate::common::waiting::within;

/// A server with one language.
struct Judge {
    server: Server,
    language: &'static str,
    _environments: Option<TempDir>,
}

/// Builds an environment as the default of its language.
fn environment(arguments: &str) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    env(
        dir.path(),
        dir.path(),
        &format!("add --default {arguments}"),
    )
    .unwrap();
    dir
}

fn start(mut options: Options, environments: Option<&TempDir>) -> Server {
    let paths = environments.map(|it| it.path().join("environments"));
    options
        .set
        .extend(paths.map(|it| format!("languages.environments={}", it.display())));
    options.tests_languages = true;
    // On a quick machine, one small program after another would exceed the rate of a user.
    let options = options.with("admission.user_bucket.burst=1000");
    Server::start(options.with("canary.interval=0s"))
}

fn read(path: &str) -> String {
    fs::read_to_string(
        Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("testdata")
            .join(path),
    )
    .unwrap()
}

impl Judge {
    fn new(language: &'static str, recipe: Option<&str>) -> Self {
        let environments = recipe.map(|name| environment(&format!("{name} --recipe current")));
        let options = Options::default().with(&format!("languages.only={language}"));
        Self {
            server: start(options, environments.as_ref()),
            language,
            _environments: environments,
        }
    }

    fn run(&self, body: Value) -> Value {
        self.run_as(self.language, body)
    }

    fn run_as(&self, language: &str, mut body: Value) -> Value {
        body["language"] = json!(language);
        body["wallTimeLimitMs"] = json!(30_000);
        body["timeLimitMs"] = json!(10_000);
        body["memoryLimitBytes"] = json!(256 << 20);
        let created = post(self.server.url(), "/api/v1/runs", &body, &[]);
        assert_eq!(created.status, 202, "{created:?}");
        finished(&self.server, &created.json())
    }

    fn accepts(&self, name: &str) -> Value {
        let run = self.run(json!({"source": read(&format!("current/{name}"))}));
        assert!(
            run["stdout"] == "42\n" && run["stderr"] == "",
            "{name}: {run}"
        );
        run
    }

    fn check_verdicts(&self, directory: &str, extension: &str) {
        let source = |stem| read(&format!("languages/{directory}/{stem}.{extension}"));
        let cases = [
            ("sum 40 2", "AC"),
            ("deep 500000", "WA"),
            ("crash", "RTE"),
            ("memory", "MLE"),
        ];
        let inputs =
            cases.map(|it| json!({"stdin": format!("{}\n", it.0), "expectedOutput": "42"}));
        let run = self.run(json!({"source": source("actions"), "inputs": inputs}));
        for (index, (input, outcome)) in cases.into_iter().enumerate() {
            assert_eq!(run["results"][index]["outcome"], outcome, "{input}: {run}");
        }
        assert_eq!(run["results"][1]["stdout"], "500000\n");
        assert_eq!(self.run(json!({"source": source("ce")}))["outcome"], "CE");
    }

    /// Checks that its garbage does not cause `MLE`, and that live data fits.
    fn check_memory(self) {
        crate::runs::runtimes::check_memory_of(self.server, self.language);
    }

    /// Waits until a `[[prepare]]` entry has been built.
    fn await_prepared(&self, name: &str) {
        let directory = self.server.data().join("prepared/container");
        let prefix = format!("{}.{name}.", self.language);
        within(name, Duration::from_mins(9), || {
            let mut names = fs::read_dir(&directory)
                .unwrap()
                .map(|it| it.unwrap().file_name().into_string().unwrap());
            names.any(|it| it.starts_with(&prefix) && !it.contains("partial"))
        });
    }
}

fn check_c(recipe: Option<&str>) {
    let judge = Judge::new("c", recipe);
    judge.check_verdicts("c", "c");
    judge.accepts("textbook.c");
    judge.check_older_c();
    judge.check_c23();
}

fn check_cpp(recipe: Option<&str>) {
    let judge = Judge::new("cpp", recipe);
    judge.await_prepared("headers");
    judge.await_prepared("debug_headers");
    judge.check_verdicts("cpp", "cpp");
    judge.accepts("recursive_lambda.cpp");
    judge.accepts("textbook.cpp");
}

fn check_go(recipe: Option<&str>) -> Judge {
    let judge = Judge::new("go", recipe);
    // Even the first compilation does not build the standard library.
    let run = judge.accepts("iterators.go");
    assert!(run["compile"]["cpuMs"].as_f64().unwrap() < 4000.0, "{run}");
    judge.check_verdicts("go", "go");
    judge
}

fn check_java(recipe: Option<&str>) -> Judge {
    let judge = Judge::new("java", recipe);
    judge.await_prepared("archives");
    judge.check_verdicts("java", "java");
    assert_eq!(judge.accepts("Patterns.java")["compile"]["message"], "");
    judge
}

fn check_python(arguments: Option<&str>, version: &str) {
    let environments = arguments.map(environment);
    let [forking, plain] =
        ["runs", "never"].map(|it| start(fork_server::options(it), environments.as_ref()));
    check_behaviours(&forking, &plain);
    let languages = get(forking.url(), "/api/v1/languages").json().to_string();
    assert!(
        languages.contains(&format!("Python {version}.")),
        "{languages}"
    );
}

mod conda_forge {
    use super::*;

    #[test]
    fn c_is_judged_with_gcc_16() {
        check_c(Some("gcc16"));
    }

    #[test]
    fn cpp_is_judged_with_gcc_16() {
        check_cpp(Some("gxx16"));
    }

    #[test]
    fn go_is_judged_with_version_1_26() {
        let judge = check_go(Some("go126"));
        judge.await_prepared("all_packages");
        judge.check_memory();
    }

    #[test]
    fn java_is_judged_with_version_25() {
        let judge = check_java(Some("java25"));
        for name in ["Compact.java", "Inherited.java"] {
            judge.accepts(name);
        }
        judge.check_memory();
    }

    #[test]
    fn rust_is_judged_with_version_1_96() {
        let judge = Judge::new("rust", Some("rust196"));
        judge.check_verdicts("rust", "rs");
        judge.accepts("let_chains.rs");
        for (options, outcome) in [
            (json!(["--edition=2024"]), "OK"),
            (json!(["--edition", "2021"]), "CE"),
        ] {
            let run = judge
                .run(json!({"source": read("current/let_chains.rs"), "compilerOptions": options}));
            assert!(
                run["outcome"] == outcome && !run.to_string().contains("more than once"),
                "{run}"
            );
        }
    }

    #[test]
    fn javascript_is_judged_with_node_26() {
        let judge = Judge::new("javascript", Some("node26"));
        judge.check_verdicts("javascript", "js");
        judge.accepts_all("javascript", "javascript");
        judge.check_memory();
    }

    #[test]
    fn typescript_is_judged_with_version_7() {
        let judge = Judge::new("typescript", Some("typescript7"));
        judge.check_verdicts("typescript", "ts");
        judge.accepts("loose.ts");
        judge.check_typescript_modules();
    }

    #[test]
    fn csharp_is_judged_with_dotnet_10() {
        let judge = Judge::new("dotnet", Some("dotnet10"));
        judge.check_verdicts("csharp", "cs");
        judge.accepts("top_level.cs");
    }

    /// The command is the one that `gavel doctor` gives.
    #[test]
    fn csharp_is_compiled_by_roslyn_once_it_is_installed() {
        let dir = tempfile::tempdir().unwrap();
        env(dir.path(), dir.path(), "add dotnet10 --recipe current").unwrap();
        let judge = Judge {
            server: start(Options::default().with("languages.only=csharp"), Some(&dir)),
            language: "csharp",
            _environments: Some(dir),
        };
        judge.accepts("top_level.cs");
        judge.accepts("tuples.cs");
        let source = "Console.WriteLine(42);";
        let judge0 = json!({"language_id": 51, "source_code": source});
        let judge0 = post(
            judge.server.url(),
            "/judge0/submissions?wait=true",
            &judge0,
            &[],
        );
        assert_eq!(judge0.json()["stdout"], "42\n", "{judge0:?}");
        let code = "System.Diagnostics.Debug.Assert(args.Length > 0);";
        let fusion = json!({"language": "csharp", "code": code, "run_timeout": 60});
        let fusion = post(judge.server.url(), "/sandboxfusion/run_code", &fusion, &[]);
        assert_eq!(fusion.json()["run_result"]["return_code"], -6, "{fusion:?}");
    }

    /// Debian 12 has 3.11, and Debian 13 has 3.13.
    #[test]
    fn forked_and_plain_runs_agree_on_every_python() {
        check_python(Some("python315 --recipe current --replace"), "3.15");
        for version in ["3.10", "3.12"] {
            check_python(
                Some(&format!(
                    "other -l python3 --replace --conda python={version}"
                )),
                version,
            );
        }
    }
}

/// These run inside `deploy/debian-13`.
mod debian_13 {
    use super::*;

    #[test]
    fn c_is_judged_with_the_system_toolchain() {
        check_c(None);
    }

    #[test]
    fn cpp_is_judged_with_the_system_toolchain() {
        check_cpp(None);
    }

    #[test]
    fn go_is_judged_with_the_system_toolchain() {
        check_go(None);
    }

    #[test]
    fn java_is_judged_with_the_system_toolchain() {
        check_java(None);
    }

    #[test]
    fn forked_and_plain_runs_agree_on_the_system_python() {
        check_python(None, "3.13");
    }

    #[test]
    fn test_suites_pass_with_the_system_toolchain() {
        for (language, name) in [
            ("junit", "SumTest.java"),
            ("go_test", "sum_test.go"),
            ("pytest", "test_sum.py"),
        ] {
            let run =
                Judge::new(language, None).run(json!({"source": read(&format!("current/{name}"))}));
            assert!(run["outcome"] == "OK" && run["stderr"] == "", "{run}");
        }
    }
}
