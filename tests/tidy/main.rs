//! Checks the project's conventions on all files that git tracks or would track, and names each
//! violation with its file and line.
//!
//! Every rule holds for the whole tree. Add a rule together with the change that makes it true.

mod documents;
mod hostile;
mod languages;
mod layers;
mod metrics;
mod plain_tests;
mod reference;
mod retries;
mod test_script;
mod tree;

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt;

use tree::{Source, dependencies, manifest, manifests, root, shipped, sources};

fn report(rule: &str, breaches: &[String]) {
    assert!(breaches.is_empty(), "{rule}\n  {}\n", breaches.join("\n  "));
}

/// Reports the lines of shipped code for which `breaks` says yes.
fn no_line(rule: &str, breaks: impl Fn(&Source, &str) -> bool) {
    let mut breaches = Vec::new();
    for source in shipped(&sources()) {
        breaches.extend(
            source
                .code()
                .filter(|(_, line)| breaks(source, line))
                .map(|(number, line)| format!("{}:{number}: {}", source.path, line.trim())),
        );
    }
    report(rule, &breaches);
}

fn is_comment(line: &str) -> bool {
    line.trim_start().starts_with("//")
}

#[test]
fn comments_are_wrapped_at_100_columns() {
    let mut breaches = Vec::new();
    for source in sources().iter().filter(|source| source.is_ours()) {
        let wide = source.lines().filter(|(_, line)| {
            // Tables and links cannot be wrapped.
            let is_prose = !line.contains(" | ") && !line.contains("://");
            is_comment(line) && is_prose && line.chars().count() > 100
        });
        breaches.extend(wide.map(|(number, _)| format!("{}:{number}", source.path)));
    }
    report("wrap comments at 100 columns", &breaches);
}

#[test]
fn fields_keys_and_flags_have_one_name() {
    no_line("keep one name, and give an upgrade step", |_, line| {
        line.contains("alias = \"") || line.contains("aliases = [")
    });
}

#[test]
fn files_begin_with_a_module_comment() {
    let sources = sources();
    let silent = sources
        .iter()
        .filter(|source| source.is_ours() && !source.text.starts_with("//!"));
    report(
        "the first line of a Rust file is `//! what it owns`",
        &silent.map(|source| source.path.clone()).collect::<Vec<_>>(),
    );
}

#[test]
fn lints_are_expected_with_a_reason_never_allowed() {
    let mut breaches = Vec::new();
    for source in sources().iter().filter(|source| source.is_ours()) {
        for (number, line) in source.lines() {
            let line = line.trim_start();
            if line.starts_with("#[allow(") || line.starts_with("#![allow(") {
                breaches.push(format!("{}:{number}: {line}", source.path));
            }
            if line.starts_with("#[expect(") || line.starts_with("#![expect(") {
                let rest = source.text.lines().skip(number - 1);
                let mut attribute = rest.scan(false, |closed, next| {
                    let within = !std::mem::replace(closed, next.contains(")]"));
                    within.then_some(next)
                });
                if !attribute.any(|next| next.contains("reason")) {
                    breaches.push(format!(
                        "{}:{number}: {line}: without a reason",
                        source.path
                    ));
                }
            }
        }
    }
    report("write #[expect(lint, reason = \"...\")]", &breaches);
}

#[test]
fn unsafe_lives_in_sandboxes_only() {
    no_line(
        "only the sandboxes crate has unsafe code",
        |source, line| {
            !source.path.starts_with("sandboxes/")
                && ["unsafe {", "unsafe fn", "unsafe impl", "unsafe extern"]
                    .iter()
                    .any(|word| line.contains(word))
        },
    );
}

#[test]
fn crates_outside_sandboxes_forbid_unsafe_code() {
    let sources = sources();
    let breaches = shipped(&sources).into_iter().filter(|source| {
        let is_crate_root = ["src/lib.rs", "src/main.rs"]
            .iter()
            .any(|end| source.path.ends_with(end));
        is_crate_root
            && !source.path.starts_with("sandboxes/")
            && !source.text.contains("\n#![forbid(unsafe_code)]\n")
    });
    report(
        "a crate root outside sandboxes has #![forbid(unsafe_code)]",
        &breaches.map(|it| it.path.clone()).collect::<Vec<_>>(),
    );
}

#[test]
fn no_todo_markers_or_ignored_tests_remain() {
    let mut breaches = Vec::new();
    for source in sources().iter().filter(|source| source.is_ours()) {
        let marked = source.lines().filter(|(_, line)| {
            ["#[ignore", "todo!(", "unimplemented!(", "FIXME", "XXX"]
                .iter()
                .any(|mark| line.contains(mark))
        });
        breaches.extend(
            marked.map(|(number, line)| format!("{}:{number}: {}", source.path, line.trim())),
        );
    }
    report("no skipped test and no hole", &breaches);
}

#[test]
fn type_names_have_no_vague_suffixes() {
    no_line("no *Manager, *Util, *Helper", |_, line| {
        let declared = ["struct ", "enum ", "trait ", "type "]
            .iter()
            .find_map(|keyword| line.split_once(keyword))
            .map(|(_, rest)| rest);
        let name = declared
            .and_then(|rest| rest.split(|letter: char| !letter.is_alphanumeric()).next())
            .unwrap_or_default();
        ["Manager", "Util", "Utils", "Helper"]
            .iter()
            .any(|suffix| name.ends_with(suffix))
    });
}

#[test]
fn lib_and_mod_files_hold_no_logic() {
    no_line(
        "lib.rs and mod.rs declare and re-export; the logic lives in files named after it",
        |source, line| {
            let names_only = source.path.ends_with("/lib.rs") || source.path.ends_with("/mod.rs");
            names_only
                && ["fn ", "impl ", "impl<", "match "].iter().any(|word| {
                    line.trim_start()
                        .trim_start_matches("pub ")
                        .trim_start_matches("pub(crate) ")
                        .starts_with(word)
                })
        },
    );
    let main = fs::read_to_string(root().join("src/main.rs")).expect("src/main.rs is there");
    assert!(
        main.lines().count() <= 16,
        "src/main.rs reads as prose: at most 16 lines"
    );
}

#[test]
fn dependency_versions_are_declared_in_the_root_manifest_and_all_used() {
    let manifests = manifests();
    let everywhere = ["dependencies", "dev-dependencies", "build-dependencies"];
    let used: BTreeSet<String> = manifests
        .iter()
        .flat_map(|path| dependencies(path, &everywhere))
        .collect();
    let root_manifest = manifest("Cargo.toml");
    let declared = root_manifest["workspace"]["dependencies"]
        .as_table()
        .expect("workspace.dependencies is a table");
    let unused = declared
        .keys()
        .filter(|name| !used.contains(*name))
        .map(|name| format!("Cargo.toml: {name}"));
    report(
        "every version in [workspace.dependencies] is used by a crate",
        &unused.collect::<Vec<_>>(),
    );

    let mut breaches = Vec::new();
    for path in &manifests {
        let member = manifest(path);
        for section in everywhere {
            let Some(table) = member.get(section).and_then(toml::Value::as_table) else {
                continue;
            };
            let own = table
                .iter()
                .filter(|(_, value)| value.get("workspace").is_none());
            breaches.extend(own.map(|(name, _)| format!("{path}: {name}")));
        }
    }
    report(
        "a crate takes its dependencies with `workspace = true`",
        &breaches,
    );
}

#[test]
fn no_path_of_a_developers_machine() {
    let mut breaches = Vec::new();
    for source in sources()
        .iter()
        .filter(|source| !source.path.starts_with("tests/tidy/"))
    {
        let marks = [
            "/work/wt",
            "/work/main",
            "/work/shared",
            "/work/notes",
            "/tmp/target",
            "/home/ubuntu",
            "/Users/",
        ];
        let found = source
            .lines()
            .filter(|(_, line)| marks.iter().any(|mark| line.contains(mark)));
        breaches.extend(
            found.map(|(number, line)| format!("{}:{number}: {}", source.path, line.trim())),
        );
    }
    report("the tree works in any place", &breaches);
}

#[test]
fn scripts_are_executable() {
    let mut breaches = Vec::new();
    for source in sources().iter().filter(|source| {
        !source.path.starts_with("testdata/problems/")
            && !source.path.starts_with("testdata/languages/")
            && !source.path.starts_with("testdata/hostile/")
    }) {
        let mode = fs::metadata(root().join(&source.path))
            .expect("listed a moment ago")
            .permissions()
            .mode();
        if source.text.starts_with("#!/") && mode & 0o111 == 0 {
            breaches.push(source.path.clone());
        }
    }
    report(
        "a file that begins with #! is executable (chmod +x)",
        &breaches,
    );
}
