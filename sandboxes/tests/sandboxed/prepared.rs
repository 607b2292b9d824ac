//! Tests of precompiled toolchain files in native sandboxes. They are built once, shared by all
//! programs and read-only.

use std::assert_matches;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use sandboxes::languages::{
    BaseCompileLimits, Catalogue, LanguageState, PrecompileError, PrecompiledCache, Sources,
    Toolchain, self_test,
};
use sandboxes::root::HostFs;
use sandboxes::sandbox::Backend;

use crate::languages_support::*;

/// A language whose programs get the path of a precompiled file as an argument.
const DEFINITION: &str = r#"
id = "told"
name = "Told"
extensions = ["told"]
programs.sh = ["/bin/sh"]
source.default = "main.told"
entry.kind = "file"
artifact = "sources"
run.args = ["{sh}", "{entry}", "{word}"]
version.args = ["{sh}", "-c", "echo 1"]
self_test = { source = "echo 42" }

[[prepare]]
name = "word"
lists.word = ["{prepared}/word"]
otherwise.word = ["/dev/null"]
files."word" = "from the definition"
commands = [["{sh}", "-euc", 'cp "{box}/word" "{out}/word"']]
"#;

async fn toolchain_from(backend: &dyn Backend, definition: &str) -> Arc<Toolchain> {
    let texts = vec![("told.toml".to_owned(), definition.to_owned())];
    let catalogue = Catalogue::from_texts(texts).unwrap();
    let language = catalogue.get("told").unwrap();
    match self_test(language, &HostFs::local(), backend, *SLOT).await {
        LanguageState::On { toolchain, .. } => toolchain,
        LanguageState::Off { reason } => panic!("{reason}"),
    }
}

/// Compiles and runs a program, and returns its output.
async fn printed(backend: &dyn Backend, toolchain: &Toolchain, sources: &Sources) -> String {
    let home = tempfile::tempdir().unwrap();
    let artifact = artifact(backend, toolchain, sources, home.path()).await;
    let plan = toolchain.run_plan(&artifact, limits().memory_bytes);
    let mut sandbox = backend.prepare(*SLOT).await.unwrap();
    sandbox.place(plan.place.clone()).await.unwrap();
    // Time is not under test here, and Clojure alone takes a second to start.
    let mut roomy = limits();
    (roomy.cpu, roomy.wall) = (roomy.cpu * 10, roomy.wall * 10);
    let outcome = run_in(&mut *sandbox, planned(&plan, "40 2\n", roomy)).await;
    sandbox.destroy().await.unwrap();
    assert_eq!(outcome.stop, None, "{outcome:?}");
    stdout(&outcome)
}

fn names(directory: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(directory).unwrap();
    entries.map(|entry| name(&entry.unwrap().path())).collect()
}

async fn build_missing(
    prepared: &PrecompiledCache,
    toolchain: &Toolchain,
    backend: &dyn Backend,
) -> Result<(), PrecompileError> {
    for entry in prepared.missing(toolchain) {
        prepared.build(toolchain, entry, backend, *SLOT).await?;
    }
    Ok(())
}

#[test]
fn programs_can_read_but_not_change_precompiled_files() {
    let home = tempfile::tempdir().unwrap();
    let prepared = PrecompiledCache::new(home.path().join("prepared")).unwrap();
    with_native_backend_and_binds(vec![prepared.bind_mount()], |backend| async move {
        let backend = &*backend;
        let plain = toolchain_from(backend, DEFINITION).await;
        let program = plain.single_source(
            r#"cat "$1"; echo; cd "$(dirname "$1")"
for attempt in "echo spoilt >word" "rm word" "mv word other" "touch more" "ln word /tmp/link" "mkdir ../told.word.mine" "chmod 777 word"; do
  if sh -c "$attempt" 2>/dev/null; then echo "could $attempt"; fi
done
ls .. | wc -l; ls"#,
        );
        assert_eq!(prepared.missing(&plain).count(), 1);
        let before = printed(backend, &prepared.apply_to(&plain), &program).await;
        assert!(before.starts_with('\n'), "nothing is there yet: {before}");
        build_missing(&prepared, &plain, backend).await.unwrap();
        assert_eq!(prepared.missing(&plain).count(), 0);
        let equipped = prepared.apply_to(&plain);
        for _ in 0..2 {
            let output = printed(backend, &equipped, &program).await;
            assert_eq!(output, "from the definition\n1\nword\n");
        }
    });
}

#[test]
fn a_changed_definition_is_prepared_again() {
    let home = tempfile::tempdir().unwrap();
    let directory = home.path().join("prepared");
    let prepared = PrecompiledCache::new(&directory).unwrap();
    with_native_backend_and_binds(vec![prepared.bind_mount()], |backend| async move {
        let backend = &*backend;
        let first = toolchain_from(backend, DEFINITION).await;
        build_missing(&prepared, &first, backend).await.unwrap();
        let before = names(&directory);
        let second = toolchain_from(
            backend,
            &DEFINITION.replace("from the definition", "changed"),
        )
        .await;
        assert_eq!(prepared.missing(&second).count(), 1);
        build_missing(&prepared, &second, backend).await.unwrap();
        let after = names(&directory);
        assert_eq!((before.len(), after.len()), (1, 1), "{before:?} {after:?}");
        assert_ne!(before, after);
        let program = second.single_source("cat \"$1\"");
        let output = printed(backend, &prepared.apply_to(&second), &program).await;
        assert_eq!(output, "changed");
    });
}

/// The JVM prints many warnings while it prepares Kotlin 2.
#[test]
fn long_messages_end_neither_a_preparation_nor_a_compilation() {
    let home = tempfile::tempdir().unwrap();
    let prepared = PrecompiledCache::new(home.path().join("prepared")).unwrap();
    let warnings = "seq 300000; seq 300000 >&2";
    let verbose = DEFINITION.replace("'cp ", &format!("'{warnings}; cp "));
    let verbose = format!("{verbose}\n[[compile]]\nargs = ['{{sh}}', '-ec', '{warnings}']\n");
    with_native_backend_and_binds(vec![prepared.bind_mount()], |backend| async move {
        let backend = &*backend;
        let toolchain = toolchain_from(backend, &verbose).await;
        build_missing(&prepared, &toolchain, backend).await.unwrap();
        let program = toolchain.single_source("cat \"$1\"");
        let output = printed(backend, &prepared.apply_to(&toolchain), &program).await;
        assert_eq!(output, "from the definition");
    });
}

/// g++ crashes like this if a precompiled header is corrupted on disk.
#[test]
fn crashed_compiler_is_retried_without_precompiled_files() {
    let home = tempfile::tempdir().unwrap();
    let prepared = PrecompiledCache::new(home.path().join("prepared")).unwrap();
    let deadly = DEFINITION.replace(
        "lists.word",
        "lists.check = [\"kill -KILL $$\"]\notherwise.check = [\"true\"]\nlists.word",
    ) + "\n[[compile]]\nargs = [\"{sh}\", \"-c\", \"{check}\"]\n";
    with_native_backend_and_binds(vec![prepared.bind_mount()], |backend| async move {
        let backend = &*backend;
        let toolchain = toolchain_from(backend, &deadly).await;
        build_missing(&prepared, &toolchain, backend).await.unwrap();
        let equipped = prepared.apply_to(&toolchain);
        let program = toolchain.single_source("cat \"$1\"");
        let plan = equipped.compile_plan(&program, &BaseCompileLimits::default());
        assert!(plan.unwrap().steps[0].args[2].starts_with("kill"));
        assert_eq!(
            printed(backend, &equipped, &program).await,
            "from the definition"
        );
    });
}

/// A 64 KiB file system that is unmounted on drop.
struct SmallDisk(tempfile::TempDir);

impl SmallDisk {
    fn new() -> Self {
        let place = tempfile::tempdir().unwrap();
        let mut mount = Command::new("mount");
        mount.args(["-t", "tmpfs", "-o", "size=64k", "gavel-test"]);
        assert!(mount.arg(place.path()).status().unwrap().success());
        Self(place)
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        let _ = Command::new("umount")
            .arg("--lazy")
            .arg(self.0.path())
            .status();
    }
}

#[test]
fn full_disk_disables_only_precompilation() {
    let disk = SmallDisk::new();
    let directory = disk.0.path().join("prepared");
    let prepared = PrecompiledCache::new(&directory).unwrap();
    let large = DEFINITION.replace(
        r#"cp "{box}/word" "{out}/word""#,
        r#"head -c 1000000 /dev/zero >"{out}/word""#,
    );
    with_native_backend_and_binds(vec![prepared.bind_mount()], |backend| async move {
        let backend = &*backend;
        let toolchain = toolchain_from(backend, &large).await;
        let failed = build_missing(&prepared, &toolchain, backend).await;
        assert_matches!(failed, Err(PrecompileError::Keep { .. }));
        assert!(names(&directory).is_empty(), "its room is free again");
        let program = toolchain.single_source("echo works");
        let output = printed(backend, &prepared.apply_to(&toolchain), &program).await;
        assert_eq!(output, "works\n");
    });
}

/// Checks that program output and compiler errors are the same with and without precompiled files.
fn is_the_same_prepared(id: &str) {
    let home = tempfile::tempdir().unwrap();
    let prepared = PrecompiledCache::new(home.path().join("prepared")).unwrap();
    with_native_backend_and_binds(vec![prepared.bind_mount()], |backend| async move {
        let backend = &*backend;
        let plain = toolchain(backend, id).await;
        build_missing(&prepared, &plain, backend).await.unwrap();
        let equipped = prepared.apply_to(&plain);
        let good = plain.single_source(plain.language().self_test.source.as_str());
        assert_eq!(
            printed(backend, &equipped, &good).await.trim_end(),
            "42",
            "{id}"
        );
        let bad = plain.single_source("#include <iostream>\nint main() { int a = \"b\"; }");
        let with = compile_sources(backend, &equipped, &bad).await;
        let without = compile_sources(backend, &plain, &bad).await;
        assert_eq!(
            with.result.unwrap_err(),
            without.result.unwrap_err(),
            "{id}"
        );
        assert_eq!(with.message, without.message, "{id}");
    });
}

#[test]
fn precompiled_headers_do_not_forbid_a_specialisation() {
    let home = tempfile::tempdir().unwrap();
    let prepared = PrecompiledCache::new(home.path().join("prepared")).unwrap();
    with_native_backend_and_binds(vec![prepared.bind_mount()], |backend| async move {
        let plain = toolchain(&*backend, "cpp").await;
        build_missing(&prepared, &plain, &*backend).await.unwrap();
        let source = plain.single_source(
            "#include <bits/stdc++.h>
template <> constexpr const int &std::max<int>(const int &a, const int &) { return a; }
int main() { std::cout << std::max(1, 2); }",
        );
        let equipped = prepared.apply_to(&plain);
        assert_eq!(printed(&*backend, &equipped, &source).await, "1");
    });
}

#[test]
fn precompilation_does_not_change_cpp_results() {
    is_the_same_prepared("cpp");
}

#[test]
fn precompilation_does_not_change_java_results() {
    is_the_same_prepared("java");
}

mod rare_languages {
    use super::*;

    #[test]
    fn precompilation_does_not_change_kotlin_results() {
        is_the_same_prepared("kotlin");
    }

    #[test]
    fn precompilation_does_not_change_scala_results() {
        is_the_same_prepared("scala");
    }

    #[test]
    fn precompilation_does_not_change_clojure_results() {
        is_the_same_prepared("clojure");
    }

    #[test]
    fn precompilation_does_not_change_groovy_results() {
        is_the_same_prepared("groovy");
    }

    #[test]
    fn precompilation_does_not_change_elixir_results() {
        is_the_same_prepared("elixir");
    }
}
