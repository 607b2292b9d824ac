//! Reads the client's API key from a file or the environment. It is never an argument, which other
//! users could see.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use anyhow::{Context, ensure};
use ureq::http::HeaderValue;

/// Returns the value of the `Authorization` header, if there is a key.
pub(crate) fn find(file: Option<&Path>) -> anyhow::Result<Option<HeaderValue>> {
    let key = match file {
        Some(file) => read(file).with_context(|| format!("{} cannot be used", file.display()))?,
        None => std::env::var("GAVEL_KEY").unwrap_or_default(),
    };
    if key.is_empty() {
        return Ok(None);
    }
    let value = HeaderValue::try_from(format!("Bearer {}", key.trim()));
    let mut value = value.context("the API key must be one line of ASCII")?;
    value.set_sensitive(true);
    Ok(Some(value))
}

fn read(file: &Path) -> anyhow::Result<String> {
    let others = file.metadata()?.permissions().mode() & 0o077;
    ensure!(
        others == 0,
        "others may read or change it; run chmod 600 on it"
    );
    let key = judging::text::read(file)?;
    ensure!(!key.trim().is_empty(), "it is empty");
    Ok(key)
}
