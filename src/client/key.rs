//! The key that client commands show: from a file or the environment, never from an argument, which everybody may read.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use anyhow::{Context, ensure};
use ureq::http::HeaderValue;

/// The value of `Authorization`, if there is a key.
pub(crate) fn find(file: Option<&Path>) -> anyhow::Result<Option<HeaderValue>> {
    let key = match file {
        Some(file) => read(file).with_context(|| format!("{} cannot be used", file.display()))?,
        None => std::env::var("GAVEL_KEY").unwrap_or_default(),
    };
    if key.is_empty() {
        return Ok(None);
    }
    let value = HeaderValue::try_from(format!("Bearer {}", key.trim()));
    let mut value = value.context("a key is one line of ASCII")?;
    value.set_sensitive(true);
    Ok(Some(value))
}

fn read(file: &Path) -> anyhow::Result<String> {
    let others = file.metadata()?.permissions().mode() & 0o077;
    ensure!(
        others == 0,
        "others may read or change it; chmod 600 mends that"
    );
    let key = judging::text::read(file)?;
    ensure!(!key.trim().is_empty(), "it is empty");
    Ok(key)
}
