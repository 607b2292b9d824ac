//! Builds the runner as a separate static executable, which this crate embeds. The build is a
//! nested cargo invocation with its own target directory.

use std::path::{Path, PathBuf};
use std::process::Command;

/// Environment variables of the outer cargo or the developer's shell that must not affect the
/// nested build.
const LEAKING: [&str; 12] = [
    "RUSTFLAGS",
    "CARGO_ENCODED_RUSTFLAGS",
    "RUSTC_WORKSPACE_WRAPPER",
    "RUSTC_WRAPPER",
    "CLIPPY_ARGS",
    "CLIPPY_CONF_DIR",
    "CARGO_TARGET_DIR",
    "CARGO_BUILD_TARGET",
    "CARGO_BUILD_TARGET_DIR",
    "CARGO_MAKEFLAGS",
    "MAKEFLAGS",
    "CARGO_FEATURE_DEFAULT",
];

fn main() {
    let manifest = PathBuf::from(variable("CARGO_MANIFEST_DIR")).join("runner/Cargo.toml");
    let out = PathBuf::from(variable("OUT_DIR"));
    // Builds, clippy and rustdoc each have their own `OUT_DIR`. They share one nested build.
    let shared = out
        .ancestors()
        .take(4)
        .find(|directory| directory.ends_with("build"));
    let target_directory = shared.unwrap_or(&out).join("gavel-runner-target");
    println!("cargo::rerun-if-changed=build.rs");
    // The workspace decides the runner's dependency versions and its release profile.
    println!("cargo::rerun-if-changed=../Cargo.lock");
    println!("cargo::rerun-if-changed=../Cargo.toml");
    println!("cargo::rerun-if-changed=languages");
    println!("cargo::rerun-if-changed=runner/Cargo.toml");
    println!("cargo::rerun-if-changed=runner/src");
    let architecture = variable("CARGO_CFG_TARGET_ARCH");
    assert!(
        ["x86_64", "aarch64"].contains(&architecture.as_str()),
        "Gavel supports x86_64 and aarch64, not {architecture}"
    );
    let target = format!("{architecture}-unknown-linux-gnu");
    let built = target_directory.join(&target).join("release/gavel-runner");
    build(&manifest, &target, &target_directory);
    let embedded = out.join("gavel-runner");
    std::fs::copy(&built, &embedded)
        .unwrap_or_else(|error| panic!("failed to copy {}: {error}", built.display()));
    println!("cargo::rustc-env=GAVEL_RUNNER={}", embedded.display());
}

fn variable(name: &str) -> String {
    std::env::var(name).unwrap_or_else(|_| panic!("cargo sets {name}"))
}

fn build(manifest: &Path, target: &str, target_directory: &Path) {
    let mut cargo = Command::new(variable("CARGO"));
    cargo.args([
        "build",
        "--release",
        "--locked",
        "--offline",
        "--features",
        "executable",
        "--bin",
        "gavel-runner",
        "--target",
        target,
    ]);
    cargo
        .arg("--manifest-path")
        .arg(manifest)
        .arg("--target-dir")
        .arg(target_directory);
    for name in LEAKING {
        cargo.env_remove(name);
    }
    // Static linking at a fixed address avoids relocations when a shim starts. The executable is
    // kept small because shims fork.
    cargo.env(
        format!(
            "CARGO_TARGET_{}_RUSTFLAGS",
            target.to_uppercase().replace('-', "_")
        ),
        "-Ctarget-feature=+crt-static -Crelocation-model=static",
    );
    cargo.env("CARGO_PROFILE_RELEASE_OPT_LEVEL", "3");
    cargo.env("CARGO_PROFILE_RELEASE_PANIC", "abort");
    cargo.env("CARGO_PROFILE_RELEASE_STRIP", "symbols");
    cargo.env("CARGO_PROFILE_RELEASE_DEBUG", "false");
    cargo.env("CARGO_PROFILE_RELEASE_LTO", "fat");
    cargo.env("CARGO_PROFILE_RELEASE_CODEGEN_UNITS", "1");
    let output = cargo
        .output()
        .unwrap_or_else(|error| panic!("failed to start the nested cargo: {error}"));
    assert!(
        output.status.success(),
        "the nested build of the runner failed:\n{}",
        String::from_utf8_lossy(&output.stderr)
    );
}
