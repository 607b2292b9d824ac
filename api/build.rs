//! Chooses the directory from which the web UI is embedded.
//!
//! That is `web/dist`, which `deploy/page` builds. If it is missing in an optimised build, as with
//! `cargo install`, the web UI is built here with npm. Without npm the server shows a note instead.

use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

/// The parts of `web/` that a build needs.
const SOURCES: [&str; 8] = [
    ".npmrc",
    "index.html",
    "package-lock.json",
    "package.json",
    "src",
    "svelte.config.js",
    "tsconfig.json",
    "vite.config.ts",
];

/// The parts of the client library that the web UI imports, and its place as seen from `web/`.
const CLIENT_SOURCES: [&str; 2] = ["src", "tsconfig.json"];
const CLIENT: &str = "../clients/typescript";

fn main() -> io::Result<()> {
    // Vite touches this file when it creates `web/dist`.
    println!("cargo::rerun-if-changed=build.rs");
    let out = PathBuf::from(env::var_os("OUT_DIR").unwrap_or_default());
    let web = Path::new(&env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default()).join("../web");
    let is_optimised = env::var("OPT_LEVEL").is_ok_and(|level| level != "0");
    let mut folder = web.join("dist");
    if is_optimised && !folder.join("index.html").exists() {
        match build(&web, &out.join("web")) {
            Ok(()) => folder = out.join("web/dist"),
            Err(error) => println!("cargo::warning=building without the web UI: {error}"),
        }
    }
    let attributes = format!("#[derive(RustEmbed)] #[folder = {folder:?}] #[allow_missing = true]");
    fs::write(out.join("web_ui.rs"), format!("{attributes} struct Built;"))
}

/// Builds a copy of the sources, because a build script must not change the source tree.
fn build(web: &Path, copy: &Path) -> io::Result<()> {
    copy_sources(web, &SOURCES, copy)?;
    copy_sources(&web.join(CLIENT), &CLIENT_SOURCES, &copy.join(CLIENT))?;
    let install = ["ci", "--omit=dev", "--no-audit", "--no-fund"];
    run(Command::new("npm").args(install).current_dir(copy))?;
    run(Command::new("npm").args(["run", "build"]).current_dir(copy))?;
    fs::remove_dir_all(copy.join("node_modules"))
}

fn copy_sources(from: &Path, names: &[&str], copy: &Path) -> io::Result<()> {
    if copy.exists() {
        fs::remove_dir_all(copy)?;
    }
    fs::create_dir_all(copy)?;
    let sources: Vec<PathBuf> = names.iter().map(|name| from.join(name)).collect();
    for source in &sources {
        println!("cargo::rerun-if-changed={}", source.display());
    }
    run(Command::new("cp").arg("-R").args(sources).arg(copy))
}

fn run(command: &mut Command) -> io::Result<()> {
    let failure = match command.output() {
        Ok(output) if output.status.success() => return Ok(()),
        Ok(output) => String::from_utf8_lossy(&output.stderr).replace('\n', " "),
        Err(error) => error.to_string(),
    };
    let program = command.get_program().display();
    Err(io::Error::other(format!("{program} failed: {failure}")))
}
