//! Normalises typed testcases, or lists them in the package so that the gate keeps their bytes.

use std::collections::BTreeSet;
use std::path::Path;
use std::{fs, io};

use serde_json::{Value, json};

use super::body::TestcaseBody;
use super::editor::{Editor, read_yaml};
use crate::packages::normalising::copy_test_data;
use crate::packages::{EXCEPTIONS_FILE, KEEP_BYTES_KEY};

/// Returns the paths that the package in `root` lists, unless they lead out of it.
pub(super) fn read(root: &Path) -> io::Result<BTreeSet<String>> {
    let exceptions = read_yaml(&root.join(EXCEPTIONS_FILE))?;
    let listed = exceptions.get(KEEP_BYTES_KEY).and_then(Value::as_array);
    let paths = listed.into_iter().flatten().filter_map(Value::as_str);
    let is_inside =
        |path: &&str| Path::new(path).is_relative() && !path.split('/').any(|it| it == "..");
    Ok(paths.filter(is_inside).map(str::to_owned).collect())
}

impl Editor<'_> {
    /// Reads the listed files that `sent` may repeat, so that sending one back does not change it.
    pub(super) fn remember_kept_texts(&mut self, sent: &[TestcaseBody]) {
        let texts = sent.iter().flat_map(|it| [&it.input, &it.output]).flatten();
        let sizes: BTreeSet<u64> = texts.map(|it| it.len() as u64).collect();
        let files = self.kept_bytes.iter().map(|it| self.path(it));
        let files =
            files.filter(|file| fs::metadata(file).is_ok_and(|it| sizes.contains(&it.len())));
        self.kept_texts = files.filter_map(|it| fs::read_to_string(it).ok()).collect();
    }

    /// Writes an input or an answer, and returns its size.
    pub(super) fn write_typed(
        &mut self,
        path: &str,
        text: &str,
        fixes: Option<bool>,
    ) -> io::Result<u64> {
        let fixes = fixes.unwrap_or_else(|| !self.kept_texts.contains(text));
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
