//! `deploy/test` cannot hide a failure. Each test runs a copy of the script in a small repository,
//! with stages of its own and with shell functions in place of the real tools.

#![expect(clippy::unwrap_used, reason = "a failing helper is a failing test")]

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;

use super::report;
use super::tree::{dependencies, manifest, manifests, root};

/// Replaces the tools. The workspace has two tests, and running them always succeeds.
const MOCKS: &str = r#"
install_tools() { :; }
dpkg-query() { echo "installed gcc ${MOCK_GCC:-12}"; }
node() { :; }
rustc() { :; }
cargo() {
  case "$1 ${2:-}" in
    "nextest list") printf '%s\n' 'crate::one rows::first' 'crate::bin/two slow' ;;
    "nextest run") echo "Summary [ 1s] 1 test run: 1 passed" ;;
  esac
}
LONG=(slow)
EXCLUDED=([example]=docs)
STAGES=(example)
"#;

struct Repository(tempfile::TempDir);

impl Repository {
    /// Creates a repository whose `deploy/test` runs `script` just before `main`.
    fn new(script: &str) -> Self {
        let repository = Self(tempfile::tempdir().unwrap());
        let helpers = fs::read_dir(root().join("deploy/test.d")).unwrap();
        let helpers = helpers.map(|it| Path::new("deploy/test.d").join(it.unwrap().file_name()));
        for path in helpers.chain(["deploy/machine.sh", ".config/nextest.toml"].map(PathBuf::from))
        {
            repository.write(&path, &fs::read_to_string(root().join(&path)).unwrap());
        }
        let original = fs::read_to_string(root().join("deploy/test")).unwrap();
        let functions = original.strip_suffix("main \"$@\"\n").unwrap();
        let changed = format!("{functions}{MOCKS}{script}\nmain \"$@\"\n");
        repository.write("deploy/test", &changed);
        repository.write(".gitignore", "/.cache/\n");
        repository.write("docs/page.txt", "");
        let git = "git init -q && git add . && git -c user.name=a -c user.email=a commit -qm a";
        let (succeeded, output) = bash(&repository.top(), git);
        assert!(succeeded, "{output}");
        repository
    }

    fn top(&self) -> PathBuf {
        self.0.path().join("repository")
    }

    fn write(&self, path: impl AsRef<Path>, content: &str) {
        let path = self.top().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, content).unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// Runs a command and checks its success and a part of its output.
    #[track_caller]
    fn check(&self, command: &str, succeeds: bool, expected: &str) {
        let (succeeded, output) = bash(&self.top(), command);
        assert!(
            succeeded == succeeds && output.contains(expected),
            "`{command}` should have success {succeeds} and print {expected:?}:\n{output}"
        );
    }
}

/// Runs a command without the variables of the `deploy/test` that runs this test.
fn bash(directory: &Path, command: &str) -> (bool, String) {
    let output = Command::new("bash")
        .args(["-c", &format!("exec 2>&1; {command}")])
        .current_dir(directory)
        .env_clear()
        .env("PATH", std::env::var_os("PATH").unwrap())
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    (output.status.success(), text)
}

const RAN: &str = "\n1 passed, 0 failed\n";
const LEFT_OUT: &str = "left out";

#[test]
fn a_stage_runs_again_after_any_change_that_is_not_excluded() {
    let repository = Repository::new("check_example() { :; }");
    repository.check("deploy/test", true, RAN);
    repository.write("docs/page.txt", "changed");
    repository.check("deploy/test", true, LEFT_OUT);
    for path in ["new/file.rs", "docs.rs"] {
        repository.write(path, "");
        repository.check("deploy/test", true, RAN);
    }
    for setting in ["MOCK_GCC=13", "TEST_SEED=2", "only=first"] {
        repository.check(&format!("{setting} deploy/test"), true, RAN);
        repository.check("deploy/test", true, RAN);
    }
}

#[test]
fn a_symlinked_checkout_has_the_same_inputs() {
    let repository = Repository::new("check_example() { :; }");
    symlink(repository.top(), repository.0.path().join("link")).unwrap();
    repository.check("deploy/test", true, RAN);
    repository.check("cd ../link && deploy/test", true, LEFT_OUT);
    repository.write("src/main.rs", "");
    repository.check("cd ../link && deploy/test", true, RAN);
}

#[test]
fn a_stage_that_failed_is_not_left_out() {
    let repository = Repository::new(r#"check_example() { [ -z "${FAIL:-}" ]; }"#);
    repository.check("deploy/test", true, RAN);
    repository.check("FAIL=1 deploy/test --all", false, "0 passed, 1 failed");
    repository.check("deploy/test", true, RAN);
}

#[test]
fn an_exclusion_must_match_a_file() {
    let repository = Repository::new("check_example() { :; }; EXCLUDED=([example]=moved)");
    repository.check("deploy/test", false, "moved, which matches no file");
}

#[test]
fn no_crate_excludes_a_crate_that_it_depends_on() {
    let workspace = &manifest("Cargo.toml")["workspace"]["dependencies"];
    let directory = |name: &str| workspace.get(name)?.get("path")?.as_str();
    let mut breaches = Vec::new();
    for path in manifests() {
        let package = manifest(&path);
        let name = package["package"]["name"].as_str().unwrap();
        let command = format!(". deploy/test.d/changes.sh && excluded unit:{name}");
        let (_, excluded) = bash(root(), &command);
        assert!(!excluded.trim().is_empty(), "EXCLUDED lacks crate:{name}");
        let mut needed = BTreeSet::new();
        let mut next = vec![path];
        while let Some(path) = next.pop() {
            if needed.insert(path.clone()) {
                let sections = ["dependencies", "dev-dependencies", "build-dependencies"];
                let names = dependencies(&path, &sections);
                let ours = names.iter().filter_map(|name| directory(name));
                next.extend(ours.map(|directory| format!("{directory}/Cargo.toml")));
            }
        }
        let wrong = excluded
            .split_whitespace()
            .filter(|it| needed.iter().any(|path| Path::new(path).starts_with(it)));
        breaches.extend(wrong.map(|it| format!("crate:{name} excludes {it}")));
    }
    report(
        "the tests of a crate run when a dependency changes",
        &breaches,
    );
}

#[test]
fn every_name_that_selects_tests_must_match() {
    let repository = Repository::new("tests_example() { run_tests --test one; }");
    let check = |variables: &str, succeeds: bool, expected: &str| {
        repository.check(
            &format!("{variables} deploy/test --all"),
            succeeds,
            expected,
        );
    };
    check("only=rows:: leave_out=slow chosen_of='two slow'", true, RAN);
    check("only='rows:: renamed'", false, "no test matches 'renamed'");
    check("only=slow", false, "no test matches 'slow'");
    check("leave_out=renamed", false, "no test matches 'renamed'");
    check(
        "chosen_of='two slow|slo'",
        false,
        "no test is named 'two slo'",
    );
}

#[test]
fn a_timing_test_must_exist() {
    let repository = Repository::new("");
    let config = ".config/nextest.toml";
    repository.write(config, "| binary(=one) & test(#*::first)\n");
    repository.check("deploy/test tidy", true, RAN);
    repository.write(config, "| binary(=one) & test(=first)\n");
    repository.check("deploy/test tidy", false, "no test is named 'one first'");
}

#[test]
fn the_emulated_suite_is_repeated_only_for_timing_tests() {
    let repository = Repository::new(
        r#"
suite() {
  if [ -e "$logs/tried" ]; then
    rm "$logs/tried" && echo "test result: ok. 1 passed; 0 failed; 0 ignored;"
    return
  fi
  : >"$logs/tried"
  [ $# != 0 ] || return 124
  printf 'test %s ... FAILED\n' "$@" && echo failures: && printf '    %s\n' "$@"
  echo "test result: FAILED. 0 passed; $# failed; 0 ignored;" && return 101
}
tests_example() { rm -f "$logs/tried" && retry_timing_failures suite $FAILING; }"#,
    );
    let check = |failing: &str, succeeds: bool, expected: &str| {
        let command = format!("FAILING='{failing}' deploy/test --all");
        repository.check(&command, succeeds, expected);
    };
    let timing = "native::cpu_limit_is_enforced_promptly";
    let other = "native::network_is_denied";
    check(timing, true, "Passed only when tried again");
    check(other, false, "\n0 passed, 1 failed");
    check(&format!("{timing} {other}"), false, "\n0 passed, 2 failed");
    check("", false, "\n0 passed, 1 failed");
}

#[test]
fn an_unreachable_advisory_database_is_not_checked_and_fails_nothing() {
    let repository = Repository::new("");
    let deny = "#!/bin/sh\ncase \"$*\" in *\"$FAILING\"*) exit 1 ;; esac\n";
    repository.write(".cache/tools/deny/bin/cargo-deny", deny);
    let check = |failing: &str, succeeds: bool, expected: &str| {
        let command = format!("FAILING={failing} deploy/test advisories");
        repository.check(&command, succeeds, expected);
    };
    check("fetch", true, "\n0 passed, 0 failed\n");
    check("fetch", true, "Not checked:\nadvisories: the advisory");
    check("advisories", false, "\n0 passed, 1 failed\n");
    check("nothing", true, RAN);
}

#[test]
fn seeds_are_fixed_and_printed() {
    let repository = Repository::new("check_example() { printenv PROPTEST_RNG_SEED; }");
    repository.check("deploy/test", true, "==== example\n1\n");
    repository.check("deploy/test", true, " CRASH_SEED=1 ");
    let command = "TEST_SEED=7 CRASH_SEED=3 deploy/test";
    repository.check(command, true, " CRASH_SEED=3 FUZZ_SEED=7 ");
}

#[test]
fn the_quick_tier_installs_nothing_and_needs_no_root() {
    let script = "install_tools() { exit 1; }; require_rust_tools() { :; }; check_example() { :; }
        for stage in \"${QUICK_STAGES[@]}\"; do ! needs root $stage || exit 1; done
        QUICK_STAGES=(example)";
    Repository::new(script).check("deploy/test --quick", true, RAN);
}

#[test]
fn a_slice_runs_only_in_time_and_its_failure_counts() {
    let repository = Repository::new(
        r#"
check_example() { :; }
tests_long() { sleep "${TAKES:-0}" && run_tests --test one && [ "$partition" = 1/2 ]; }
SLICES=(long:1/2) SLICE_SECONDS=${LIMIT:-60} LATEST_SLICE_START=${LATEST:-600} EXCLUDED=()"#,
    );
    let check = |variables: &str, succeeds: bool, expected: &str| {
        let command = format!("TEST_SLICE=rotate {variables} deploy/test");
        repository.check(&command, succeeds, expected);
    };
    check("", true, "\n2 passed, 0 failed\n");
    check("TEST_SLICE=long:2/2", false, "\n2 passed, 1 failed\n");
    check("LATEST=0", true, "slice: no time is left");
    check("LIMIT=1 TAKES=30", true, "was stopped after 1 seconds");
}
