//! Plain `cargo test` runs the tests of every library, and none that needs root.

use super::report;
use super::tree::{manifest, sources};

const GATE: &str = r#"#[cfg(feature = "system-tests")]"#;

#[test]
fn every_crate_with_tests_is_a_default_member() {
    let root = manifest("Cargo.toml");
    let list = |key: &str| root["workspace"][key].as_array().expect("it is a list");
    let left_out: Vec<_> = list("members")
        .iter()
        .filter(|member| !list("default-members").contains(member))
        .map(toml::Value::as_str)
        .collect();
    assert_eq!(left_out, [Some("fuzz")]);
}

/// CI runs as root, so it would not notice such a test otherwise.
#[test]
fn library_tests_that_need_root_are_behind_the_feature() {
    let mut breaches = Vec::new();
    let sources = sources();
    let libraries = sources
        .iter()
        .filter(|source| source.is_ours() && source.path.contains("src/"));
    for source in libraries {
        let mut is_gated = false;
        for (number, line) in source.lines() {
            // A nested module has the gate of the module around it.
            let is_nested = line.is_empty() || line.starts_with(' ');
            let line = line.trim();
            let needs_root = line.starts_with("mod privileged") || line.starts_with("mod real_");
            if needs_root && !is_gated {
                breaches.push(format!("{}:{number}: {line}", source.path));
            }
            let keeps_gate = is_nested || line.starts_with("#[") || line.ends_with('{');
            is_gated = line == GATE || (is_gated && keeps_gate);
        }
    }
    report(&format!("write {GATE} above this module"), &breaches);
}
