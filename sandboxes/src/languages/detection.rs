//! Detects a program's language from its file names and, if several languages share an extension,
//! from the file contents.
//!
//! The rules are those of the problem package format's tools. Each file counts for at most one
//! language. The language with the most files wins, and priority breaks ties. A `#!` line overrides
//! the name. Headers, data and notes do not count.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::catalogue::Catalogue;
use super::content_rule::top;
use super::definition::Language;
use super::sources::SourceFile;

/// A program in a problem package that has one of these files is built and run by its own scripts.
const SCRIPTS: [&str; 2] = ["build", "run"];

impl Catalogue {
    /// Detects the language of a submission. Returns `None` if no file matches a language.
    #[must_use]
    pub fn detect_submission(&self, files: &[SourceFile]) -> Option<&Arc<Language>> {
        self.winner(
            files
                .iter()
                .map(|file| (file.name.as_str(), file.content.as_slice())),
        )
    }

    /// Detects the language of a program in a problem package. A directory with a `build` or `run`
    /// script is [`Catalogue::script_language`], regardless of its other files.
    #[must_use]
    pub fn detect_package_program(&self, files: &[SourceFile]) -> Option<&Arc<Language>> {
        if files
            .iter()
            .any(|file| SCRIPTS.contains(&file.name.as_str()))
        {
            return self.script_language();
        }
        self.detect_submission(files)
    }

    /// Like [`Catalogue::detect_package_program`], but uses only the file names.
    #[must_use]
    pub fn detect_by_file_names<'a>(
        &self,
        file_names: impl IntoIterator<Item = &'a str>,
    ) -> Option<&Arc<Language>> {
        let names: Vec<&str> = file_names.into_iter().collect();
        if names.iter().any(|name| SCRIPTS.contains(name)) {
            return self.script_language();
        }
        self.winner(names.into_iter().map(|name| (name, &[][..])))
    }

    fn winner<'a>(
        &self,
        files: impl Iterator<Item = (&'a str, &'a [u8])>,
    ) -> Option<&Arc<Language>> {
        let mut votes: BTreeMap<&str, (usize, &Arc<Language>)> = BTreeMap::new();
        for (name, content) in files {
            if let Some(language) = self.speaks_for(name, content) {
                let (count, _) = votes.entry(&language.id).or_insert((0, language));
                *count += 1;
            }
        }
        let overruled: Vec<&String> = votes
            .values()
            .flat_map(|(_, language)| &language.prefer_over)
            .collect();
        votes
            .values()
            .filter(|(_, language)| !overruled.contains(&&language.id))
            .max_by_key(|(count, language)| (*count, language.priority))
            .map(|(_, language)| *language)
    }

    fn speaks_for(&self, name: &str, content: &[u8]) -> Option<&Arc<Language>> {
        let text = top(content);
        let base = name.rsplit('/').next().unwrap_or(name);
        let Some((_, extension)) = base.rsplit_once('.') else {
            return self
                .detectable()
                .find(|language| language.content.has_shebang(&text));
        };
        self.by_extension(extension, &text)
            .or_else(|| self.by_extension(&extension.to_lowercase(), &text))
    }

    fn by_extension(&self, extension: &str, text: &str) -> Option<&Arc<Language>> {
        let owner = self
            .detectable()
            .find(|language| language.extensions.iter().any(|own| own == extension));
        let sharers = || {
            self.detectable().filter(|language| {
                language
                    .shared_extensions
                    .iter()
                    .any(|shared| shared == extension)
            })
        };
        owner
            .into_iter()
            .chain(sharers())
            .find(|language| language.content.has_shebang(text))
            .or_else(|| sharers().find(|language| language.content.claims(text)))
            .or(owner)
    }

    /// Returns the languages that take part in detection.
    fn detectable(&self) -> impl Iterator<Item = &Arc<Language>> {
        self.submission_languages()
            .filter(|language| language.detect)
    }
}

#[cfg(test)]
#[path = "detection_tests.rs"]
mod tests;
