//! Provides the `testlib.h` that is embedded in the program.
//!
//! That is the file `TESTLIB_HEADER`. Without this variable, a release build, as with
//! `cargo install`, gets it from `deploy/testlib`. Other builds embed an empty file.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-env-changed=TESTLIB_HEADER");
    let header = PathBuf::from(env::var_os("OUT_DIR").unwrap_or_default()).join("testlib.h");
    if let Some(given) = env::var_os("TESTLIB_HEADER") {
        return fs::write(header, fs::read(given)?);
    }
    fs::write(&header, "")?;
    if env::var("PROFILE").is_ok_and(|profile| profile == "release")
        && let Err(error) = download(&header)
    {
        println!("cargo::warning=building without testlib.h: deploy/testlib failed: {error}");
    }
    Ok(())
}

fn download(header: &Path) -> io::Result<()> {
    let output = Command::new("../deploy/testlib").arg(header).output()?;
    let failure = || io::Error::other(String::from_utf8_lossy(&output.stderr).replace('\n', " "));
    output.status.success().ok_or_else(failure)
}
