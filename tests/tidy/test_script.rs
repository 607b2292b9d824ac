//! `deploy/test` cannot hide a failure. Each test runs a copy of the script in a small repository,
//! with stages of its own and with shell functions in place of the real tools.

mod changes;

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::tree::root;

/// Replaces the tools. The workspace has two tests, and running them always succeeds.
const MOCKS: &str = r#"
install_tools() { :; }
build() { printf '%s\n' 'one rows::first' 'one rows::slow::second' | assign_stages >"$logs/tests"; }
cargo() { echo "$*" && echo "Summary [ 1s] 1 test run: 1 passed"; }
unset -f $(compgen -A function | grep -E '^(tests|check)_' | grep -vxE 'check_(tiers|advisories)')
tests_long() { run_tests; }
TIERS=([core]=example [ci]="tiers advisories" [shard-long]=long)
"#;

const EXAMPLE: &str = "tests_example() { run_tests; }";
const MODULES: &str = "deploy/test.d/modules.txt";
const PATHS: &str = "deploy/test.d/paths.txt";
const NEXTEST: &str = ".config/nextest.toml";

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
        repository.write(MODULES, "long *::slow\nexample one\n");
        repository.write(PATHS, "long deploy\nnone .config .gitignore\n");
        let git =
            "git init -qb main && git add . && git -c user.name=a -c user.email=a commit -qm a";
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

#[test]
fn a_test_belongs_to_the_first_stage_that_matches_its_module() {
    let repository = Repository::new(EXAMPLE);
    repository.check("deploy/test", true, "test(/^(rows::first)$/)");
    repository.check(
        "deploy/test shard-long",
        true,
        "test(/^(rows::slow::second)$/)",
    );
    repository.check("deploy/test core example shard-long", true, "\n2 passed");
    repository.check(
        "deploy/test core other",
        false,
        "no stage or tier is named other",
    );
}

#[test]
fn a_pattern_with_a_plus_repeats_the_tests_that_no_earlier_one_has_taken() {
    let repository = Repository::new(&format!("{EXAMPLE}\ntests_again() {{ run_tests; }}"));
    repository.write(MODULES, "long *::slow\nagain +one\nexample one\n");
    for stage in ["again", "example"] {
        let command = format!("deploy/test {stage}");
        repository.check(&command, true, "test(/^(rows::first)$/)");
    }
}

#[test]
fn every_test_needs_a_stage_and_every_stage_exactly_one_tier() {
    let check = |modules: &str, script: &str, mistake: &str| {
        let repository = Repository::new(&format!("{EXAMPLE}\n{script}"));
        repository.write(MODULES, modules);
        repository.write(NEXTEST, "");
        repository.check("deploy/test tiers", mistake.is_empty(), mistake);
    };
    let right = "long *::slow\nexample one\n";
    check(right, "", "");
    check(
        "long *::slow\nexample *::first\n",
        "",
        "no stage has the test one rows::first",
    );
    check(
        "example one\nlong *::slow\n",
        "",
        "stage long has no test in *::slow",
    );
    check("example one\n", "", "stage long has no tests");
    check(right, "TIERS[core]+=' long'", "stage long is in 2 tiers");
    check(right, "check_new() { :; }", "stage new is in 0 tiers");
    check(right, "TIERS[core]+=' gone'", "stage gone does not exist");
    check(
        right,
        "tests_long() { :; }",
        "stage long does not run its tests",
    );
}

#[test]
fn a_stage_that_runs_no_test_fails() {
    Repository::new("tests_example() { :; }").check("deploy/test", false, "\n0 passed, 1 failed");
}

#[test]
fn script_fails_if_an_only_or_leave_out_filter_matches_no_test() {
    let repository = Repository::new(EXAMPLE);
    repository.check(
        "only=rows:: leave_out=slow deploy/test core long",
        true,
        RAN,
    );
    repository.check("only=slow deploy/test core ci long", true, RAN);
    for (variable, expected) in [
        ("only='rows:: renamed'", "no test matches 'renamed'"),
        (
            "only=slow",
            "no test matches 'slow' in these stages; try: long",
        ),
        ("leave_out=renamed", "no test matches 'renamed'"),
        ("leave_out=rows", "leaves no test"),
    ] {
        repository.check(&format!("{variable} deploy/test"), false, expected);
    }
}

#[test]
fn a_timing_test_must_exist() {
    let repository = Repository::new(EXAMPLE);
    repository.write(NEXTEST, "| binary(=one) & test(#*::first)\n");
    repository.check("deploy/test tiers", true, RAN);
    repository.write(NEXTEST, "| binary(=one) & test(=first)\n");
    repository.check("deploy/test tiers", false, "no test is named 'one first'");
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
tests_example() { rm -f "$logs/tried" && retry_timing_failures conformance suite $FAILING; }"#,
    );
    let check = |failing: &str, succeeds: bool, expected: &str| {
        let command = format!("FAILING='{failing}' deploy/test");
        repository.check(&command, succeeds, expected);
    };
    let timing = "native::limits::cpu_limit_is_enforced_promptly";
    let other = "native::hiding::network_is_denied";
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
    repository.check(command, true, " CRASH_SEED=3 ENVIRONMENT_SEED=7 ");
}

#[test]
fn the_quick_tier_installs_nothing_and_needs_no_root() {
    let script = "install_tools() { exit 1; }; require_rust_tools() { :; }; check_example() { :; }
        ! needs root ${ALIASES[quick]} || exit 1
        ALIASES[quick]=example";
    Repository::new(script).check("deploy/test --quick", true, RAN);
}

#[test]
fn a_slice_is_the_named_stage_or_the_shard() {
    let repository = Repository::new(&format!("{EXAMPLE}\nCI_SHARDS=(shard-long)"));
    repository.check("deploy/test slice", true, "Stages: long\n");
    repository.check(
        "TEST_SLICE=example deploy/test slice",
        true,
        "Stages: example\n",
    );
}

#[test]
fn an_unsuitable_machine_is_named_before_the_build() {
    let check = |machine: &str, landlock: u32, flags: &str, expected: &str| {
        let command = format!(
            "uname() {{ case $1 in -s) echo Linux;; -m) echo {machine};; -r) echo 5.4.0;; esac; }}
            id() {{ echo 0; }}; unshare() {{ false; }}; cargo() {{ false; }}
            rustc() {{ echo rustc 9.0; }}; perl() {{ echo {landlock}; }}
            export -f uname id unshare cargo rustc perl; deploy/run {flags}"
        );
        let repository = Repository::new("");
        let script = fs::read_to_string(root().join("deploy/run")).unwrap();
        // The script ends where it would install packages.
        let ending = "need() { die \"flags: ${backend[*]}.\"; }; main \"$@\"";
        repository.write("deploy/run", &script.replace("main \"$@\"", ending));
        repository.check(&command, false, expected);
    };
    // Distributions backport features, so the kernel's number decides nothing.
    check("riscv64", 2, "", "this machine is riscv64");
    check("x86_64", 0, "", "does not offer Landlock");
    check("x86_64", 1, "", "deploy/run --backend trusted");
    check("aarch64", 2, "", "flags: --backend restricted.");
    check("x86_64", 2, "--backend trusted", "flags: .");
    check(
        "x86_64",
        2,
        "--listen 0.0.0.0:80",
        "add: --backend restricted",
    );
}

/// A feature that only tests turn on would compile that crate, and all that use it, a second time.
#[test]
fn the_tests_reuse_every_library_of_the_first_start() {
    let libraries = |selection: &str| {
        let output = Command::new("cargo")
            .args("tree --locked --no-default-features --features gavel/development".split(' '))
            .args(["--prefix", "none", "--format", "{p} {f}"])
            .args(selection.split(' '))
            .current_dir(root())
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
        let text = String::from_utf8(output.stdout).unwrap();
        // The program itself has `gavel bench` only for the tests.
        let libraries = text.lines().filter(|line| !line.starts_with("gavel v"));
        BTreeSet::from_iter(libraries.map(|line| line.replace(" (*)", "")))
    };
    let server = libraries("--package gavel --edges no-dev");
    let tests = libraries("--workspace --features gavel/benches");
    let differing = Vec::from_iter(server.difference(&tests).cloned());
    super::report(
        "add the features that tests need to `development`",
        &differing,
    );
}
