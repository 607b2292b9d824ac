//! Normalises typed testcases, or lists them in the package so that the gate keeps their bytes.
//! The original of a normalised file is left for the gate, which reports it.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::Path;
use std::{fs, io};

use serde_json::{Value, json};

use super::body::TestcaseBody;
use super::editor::{Editor, read_yaml};
use crate::packages::normalising::copy_test_data;
use crate::packages::plain::copying::{create_package_file, create_parent};
use crate::packages::{EXCEPTIONS_FILE, KEEP_BYTES_KEY, Originals};
use crate::yaml;

/// Returns the paths that the package in `root` lists, unless they lead out of it.
pub(super) fn read(root: &Path) -> io::Result<BTreeSet<String>> {
    let exceptions = read_yaml(&root.join(EXCEPTIONS_FILE))?;
    let listed = match exceptions.get(KEEP_BYTES_KEY) {
        Some(Value::String(text)) => yaml::quoted_words(text),
        list => list.and_then(yaml::list_as_strings),
    };
    let is_inside =
        |path: &String| Path::new(path).is_relative() && !path.split('/').any(|it| it == "..");
    Ok(listed.into_iter().flatten().filter(is_inside).collect())
}

impl Editor<'_> {
    /// Replaces a list of paths in the exceptions of the package in `root`. Blocks.
    pub(crate) fn set_exception(root: &Path, key: &str, paths: &[String]) -> io::Result<()> {
        let editor = Editor::open(root, false, &|_| None)?;
        editor.update_yaml(EXCEPTIONS_FILE, |exceptions| {
            exceptions.remove(key);
            exceptions.extend((!paths.is_empty()).then(|| (key.into(), json!(paths))));
        })
    }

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
        let is_changed = copy_test_data(text.as_bytes(), &mut normal)?;
        if fixes && is_changed {
            let original = self.originals().path_of(path);
            create_package_file(&original, false)?.write_all(text.as_bytes())?;
        }
        let content = if fixes { &normal } else { text.as_bytes() };
        if content == normal {
            self.kept_bytes.remove(path);
        } else {
            self.kept_bytes.insert(path.to_owned());
        }
        self.write(path, content)?;
        Ok(content.len() as u64)
    }

    /// Moves what is known about the bytes of a file that has got another path.
    pub(super) fn move_kept_bytes(&mut self, old: &str, new: String) -> io::Result<()> {
        let [from, to] = [old, &new].map(|path| self.originals().path_of(path));
        if from.exists() {
            create_parent(&to)?;
            fs::rename(from, to)?;
        }
        if self.kept_bytes.remove(old) {
            self.kept_bytes.insert(new);
        }
        Ok(())
    }

    fn originals(&self) -> Originals {
        Originals::beside(&self.path(""))
    }

    /// Stores the list. The gate removes the files that are gone from it.
    pub(super) fn write_kept_bytes(&self) -> io::Result<()> {
        let root = self.path("");
        if self.kept_bytes == read(&root)? {
            return Ok(());
        }
        let paths = Vec::from_iter(self.kept_bytes.iter().cloned());
        Self::set_exception(&root, KEEP_BYTES_KEY, &paths)
    }
}
