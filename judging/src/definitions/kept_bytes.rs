//! Normalises typed testcases, or lists them in the package so that the gate keeps their bytes.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use serde_json::{Value, json};

use super::editor::{Editor, read_yaml};
use crate::packages::normalising::copy_test_data;
use crate::packages::{EXCEPTIONS_FILE, KEEP_BYTES_KEY};

/// Returns the paths that the package in `root` lists.
pub(super) fn read(root: &Path) -> io::Result<BTreeSet<String>> {
    let exceptions = read_yaml(&root.join(EXCEPTIONS_FILE))?;
    let listed = exceptions.get(KEEP_BYTES_KEY).and_then(Value::as_array);
    let paths = listed.into_iter().flatten().filter_map(Value::as_str);
    Ok(paths.map(str::to_owned).collect())
}

impl Editor<'_> {
    /// Writes an input or an answer, and returns its size.
    pub(super) fn write_typed(&mut self, path: &str, text: &str, fixes: bool) -> io::Result<u64> {
        let mut normal = Vec::with_capacity(text.len() + 1);
        copy_test_data(text.as_bytes(), &mut normal)?;
        let content = if fixes { &normal } else { text.as_bytes() };
        if content == normal {
            self.kept_bytes.remove(path);
        } else {
            self.kept_bytes.insert(path.to_owned());
        }
        self.write(path, content)?;
        Ok(content.len() as u64)
    }

    /// Stores the list, without the files that are gone.
    pub(super) fn write_kept_bytes(&self) -> io::Result<()> {
        let existing = self.kept_bytes.iter().filter(|it| self.path(it).exists());
        let existing: BTreeSet<String> = existing.cloned().collect();
        if existing == read(&self.path(""))? {
            return Ok(());
        }
        self.update_yaml(EXCEPTIONS_FILE, |exceptions| {
            exceptions.remove(KEEP_BYTES_KEY);
            exceptions
                .extend((!existing.is_empty()).then(|| (KEEP_BYTES_KEY.into(), json!(existing))));
        })
    }
}
