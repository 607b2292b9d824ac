//! The catalogue of languages: the embedded definitions, plus definitions from a directory, which
//! may replace embedded ones.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::definition::Language;
use super::extending::{self, Parsed};
use super::reading::{self, DefinitionError};
use crate::environments::{self, EnvironmentList, EnvironmentStore};
use crate::revisions::Revisions;
use crate::root::HostFs;

/// Embeds all of `languages/*.toml`, so adding a language only requires adding a file.
#[derive(rust_embed::RustEmbed)]
#[folder = "languages/"]
pub(super) struct Embedded;

type Languages = BTreeMap<String, Arc<Language>>;

/// The languages with the environments of one list.
#[derive(Debug, Default)]
struct Offered {
    languages: Languages,
    list: EnvironmentList,
    /// When they replaced those of another list.
    changed_at: Option<Instant>,
}

/// The languages, by id. Clones see the same environments.
#[derive(Clone, Debug)]
pub struct Catalogue {
    /// The definitions, without environments.
    languages: Languages,
    /// The definitions with the environments, if there is a store of those.
    offered: Option<(EnvironmentStore, Arc<Revisions<Offered>>)>,
    /// Maps lower-case ids and aliases to ids.
    names: BTreeMap<String, String>,
}

/// Why a catalogue could not be loaded.
#[derive(Debug, thiserror::Error)]
pub enum CatalogueError {
    /// Some definitions are invalid.
    #[error("{} in the language definitions:\n{}", count(errors), lines(errors))]
    Mistakes {
        /// All errors, in file order.
        errors: Vec<DefinitionError>,
    },
    /// The directory or a file in it cannot be read.
    #[error("failed to read the language definitions in {path}")]
    Unreadable {
        /// The path that cannot be read.
        path: String,
        /// The underlying I/O error.
        #[source]
        source: io::Error,
    },
}

impl Catalogue {
    /// Loads the embedded languages.
    ///
    /// # Errors
    /// Fails only if an embedded definition is invalid, which the tests rule out.
    pub fn load() -> Result<Self, CatalogueError> {
        Self::from_texts(Self::embedded())
    }

    /// Loads the embedded languages and those in `directory`, using `read` to read the files. A
    /// definition with the same file name or id replaces the embedded one.
    ///
    /// # Errors
    /// [`CatalogueError`], with all errors in all files.
    pub fn load_with_overrides(
        directory: &Path,
        read: impl Fn(&Path) -> io::Result<String>,
    ) -> Result<Self, CatalogueError> {
        let failed = |path: &Path| {
            let path = path.display().to_string();
            move |source| CatalogueError::Unreadable { path, source }
        };
        let mut texts = Self::embedded();
        let mut own: Vec<(String, String)> = Vec::new();
        for entry in std::fs::read_dir(directory).map_err(failed(directory))? {
            let entry = entry.map_err(failed(directory))?;
            let path = entry.path();
            let name = entry.file_name();
            let name = name.to_string_lossy();
            let plain = name.to_lowercase();
            if plain.ends_with(".toml") {
                own.push((name.into_owned(), read(&path).map_err(failed(&path))?));
            } else if plain.contains(".toml") {
                tracing::warn!(file = %path.display(), "skipped: the name of a language definition must end in .toml");
            }
        }
        own.sort();
        let bundled = texts.len();
        texts.extend(own);
        Self::read(texts, bundled)
    }

    /// Loads definitions from `(file name, text)` pairs.
    ///
    /// # Errors
    /// [`CatalogueError::Mistakes`].
    pub fn from_texts(texts: Vec<(String, String)>) -> Result<Self, CatalogueError> {
        Self::read(texts, 0)
    }

    /// Reads definitions, of which the first `bundled` are embedded ones.
    fn read(texts: Vec<(String, String)>, bundled: usize) -> Result<Self, CatalogueError> {
        let mut all = Vec::new();
        let mut errors = Vec::new();
        for (file, text) in texts {
            match Parsed::new(&file, &text) {
                Ok(parsed) => all.push(parsed),
                Err(error) => errors.push(error),
            }
        }
        let mut files: Vec<(String, Language)> = Vec::new();
        for (index, parsed) in all.iter().enumerate() {
            let file = parsed.file.clone();
            if index < bundled && all.iter().skip(bundled).any(|other| other.file == file) {
                continue;
            }
            let merged = extending::resolve(&all, index, bundled.min(all.len()));
            match merged.map_err(|error| vec![error]).and_then(reading::read) {
                Ok(language) => {
                    // A later file wins over an embedded one with the same id.
                    files.retain(|(_, other)| other.id != language.id);
                    files.push((file, language));
                }
                Err(found) => errors.extend(found),
            }
        }
        share_function_templates(&mut files);
        let names = collect_names(&files, &mut errors);
        check_extensions(&files, &mut errors);
        if !errors.is_empty() {
            errors.sort_by(|one, other| one.file.cmp(&other.file));
            errors.dedup();
            return Err(CatalogueError::Mistakes { errors });
        }
        let languages = files
            .into_iter()
            .map(|(_, language)| (language.id.clone(), Arc::new(language)))
            .collect();
        Ok(Self {
            languages,
            names,
            offered: None,
        })
    }

    fn embedded() -> Vec<(String, String)> {
        Embedded::iter()
            .filter(|name| name.ends_with(".toml"))
            .filter_map(|name| {
                let text = String::from_utf8_lossy(&Embedded::get(&name)?.data).into_owned();
                Some((name.into_owned(), text))
            })
            .collect()
    }

    /// Returns the languages that submissions may use, sorted by id.
    pub fn submission_languages(&self) -> impl Iterator<Item = &Arc<Language>> {
        self.all().filter(|language| !language.internal)
    }

    /// Returns all languages, including those used only for programs in problem packages.
    pub fn all(&self) -> impl Iterator<Item = &Arc<Language>> {
        self.current().values()
    }

    /// Looks up a language by id or alias, ignoring case.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&Arc<Language>> {
        let current = self.current();
        current.get(name).or_else(|| {
            let name = name.to_lowercase();
            current.get(self.names.get(&name).unwrap_or(&name))
        })
    }

    fn current(&self) -> &Languages {
        let offered = self.latest();
        offered.map_or(&self.languages, |offered| &offered.languages)
    }

    fn latest(&self) -> Option<&Offered> {
        self.offered.as_ref().map(|(_, all)| all.latest())
    }

    /// Adds environments whose builds are in `store`. Change the definitions before this.
    #[must_use]
    pub fn with_environments(mut self, store: EnvironmentStore, list: EnvironmentList) -> Self {
        self.offered = Some((store, Arc::new(Revisions::new(Offered::default()))));
        self.set_environment_list(list, |_| {});
        self
    }

    /// Returns the environments that the languages use.
    #[must_use]
    pub fn environment_list(&self) -> &EnvironmentList {
        static EMPTY: EnvironmentList = EnvironmentList {
            revision: 0,
            environments: Vec::new(),
            removed: BTreeMap::new(),
        };
        self.latest().map_or(&EMPTY, |offered| &offered.list)
    }

    /// Whether a language is an environment, or has one as its default.
    #[must_use]
    pub fn uses_environment(&self, name: &str) -> bool {
        let language = self.get(name);
        language.is_some_and(|language| language.environment.is_some() && !language.internal)
    }

    /// Whether the environments have been replaced a short time ago.
    #[must_use]
    pub fn environments_changed_within(&self, time: Duration) -> bool {
        let changed_at = self.latest().and_then(|offered| offered.changed_at);
        changed_at.is_some_and(|at| at.elapsed() < time)
    }

    /// Returns the store that was given to [`Catalogue::with_environments`].
    #[must_use]
    pub fn environment_store(&self) -> Option<&EnvironmentStore> {
        self.offered.as_ref().map(|(store, _)| store)
    }

    /// Replaces the environments in all clones. `announce` gets the new languages beforehand.
    pub fn set_environment_list(&self, list: EnvironmentList, announce: impl FnOnce(&Languages)) {
        let Some((store, revisions)) = &self.offered else {
            return;
        };
        let (hidden, usable): (Vec<_>, Vec<_>) = list
            .environments
            .iter()
            .partition(|environment| self.names.contains_key(&environment.recipe.name));
        for name in hidden.iter().map(|environment| &environment.recipe.name) {
            tracing::warn!(
                name,
                "skipped an environment that has the name of a language"
            );
        }
        let host = HostFs::local().with_environments(Some(store));
        let mut offered = environments::offer(&self.languages, &usable, &host);
        for (id, language) in &mut offered {
            let recipe = |language: &Language| {
                language
                    .environment
                    .as_ref()
                    .map(|environment| Arc::clone(&environment.recipe))
            };
            if let Some(old) = revisions.latest().languages.get(id)
                && old.digest == language.digest
                && recipe(old) == recipe(language)
            {
                *language = Arc::clone(old);
            }
        }
        announce(&offered);
        let is_first = revisions.latest().languages.is_empty();
        revisions.push(Offered {
            languages: offered,
            list,
            changed_at: (!is_first).then(Instant::now),
        });
    }

    /// Returns the environment that a problem or contest selects for `language`. That is the first
    /// one among its `allowed` languages, unless the language itself is allowed.
    #[must_use]
    pub fn selected_environment(
        &self,
        allowed: &[String],
        language: &str,
    ) -> Option<&Arc<Language>> {
        let mut allowed = allowed.iter().filter_map(|name| self.get(name));
        if allowed.clone().any(|candidate| candidate.id == language) {
            return None;
        }
        let like = self.get(language)?;
        // Detection may choose a language such as Python with NumPy for a Python source.
        let like = like
            .environment_like
            .as_ref()
            .filter(|other| like.prefer_over.contains(other));
        allowed.find(|candidate| {
            let recipe = candidate.as_environment();
            recipe
                .is_some_and(|recipe| recipe.language == language || Some(&recipe.language) == like)
        })
    }

    /// Removes all languages except the named ones (by id or alias) and the internal ones that
    /// problem packages use.
    ///
    /// # Errors
    /// Returns the first name that matches no language.
    pub fn retain_languages<'a>(&mut self, names: &'a [String]) -> Result<(), &'a String> {
        let ids: Vec<String> = names
            .iter()
            .map(|name| {
                self.get(name)
                    .map(|language| language.id.clone())
                    .ok_or(name)
            })
            .collect::<Result<_, _>>()?;
        self.languages
            .retain(|id, language| language.internal || ids.contains(id));
        self.names.retain(|_, id| self.languages.contains_key(id));
        Ok(())
    }

    /// Sets the time factor of a language, by id or alias. Returns whether the language exists.
    pub fn set_time_factor(&mut self, name: &str, factor: f64) -> bool {
        let id = self.names.get(&name.to_lowercase());
        let Some(language) = id.and_then(|id| self.languages.get_mut(id)) else {
            return false;
        };
        Arc::make_mut(language).time_factor = factor;
        true
    }

    /// The language that runs a package's `build` and `run` scripts.
    #[must_use]
    pub fn script_language(&self) -> Option<&Arc<Language>> {
        self.get("scripts")
    }
}

/// Resolves `function_like`. It is not an error if the other language has no templates, because an
/// operator may have replaced that language with a definition that has none.
fn share_function_templates(files: &mut [(String, Language)]) {
    let own = files
        .iter()
        .map(|(_, language)| (language.id.clone(), language.function.clone()));
    let own = BTreeMap::from_iter(own);
    for (file, language) in files {
        if let (None, Some(other)) = (&language.function, &language.function_like) {
            language.function = own.get(other).cloned().flatten();
            if language.function.is_none() {
                tracing::info!(
                    file,
                    other,
                    "function_like names a language without function templates"
                );
            }
        }
    }
}

fn collect_names(
    files: &[(String, Language)],
    errors: &mut Vec<DefinitionError>,
) -> BTreeMap<String, String> {
    let mut names: BTreeMap<String, String> = BTreeMap::new();
    for (file, language) in files {
        for name in std::iter::once(&language.id).chain(&language.aliases) {
            let taken = names.insert(name.to_lowercase(), language.id.clone());
            if let Some(other) = taken.filter(|other| *other != language.id) {
                errors.push(DefinitionError {
                    file: file.clone(),
                    key: "aliases".to_owned(),
                    problem: format!("{name:?} already refers to {other}"),
                });
            }
        }
    }
    names
}

fn check_extensions(files: &[(String, Language)], errors: &mut Vec<DefinitionError>) {
    let mut owners: BTreeMap<&str, &str> = BTreeMap::new();
    for (file, language) in files
        .iter()
        .filter(|(_, language)| language.detect && !language.internal)
    {
        for extension in &language.extensions {
            if let Some(other) = owners.insert(extension, &language.id) {
                errors.push(DefinitionError {
                    file: file.clone(),
                    key: "extensions".to_owned(),
                    problem: format!(
                        "{extension:?} already belongs to {other}; set `detect = false`"
                    ),
                });
            }
        }
    }
}

fn count(errors: &[DefinitionError]) -> String {
    match errors.len() {
        1 => "1 error".to_owned(),
        many => format!("{many} errors"),
    }
}

fn lines(errors: &[DefinitionError]) -> String {
    errors
        .iter()
        .map(ToString::to_string)
        .collect::<Vec<_>>()
        .join("\n")
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use crate::languages::toy::toy;

    fn read(path: &Path) -> io::Result<String> {
        std::fs::read_to_string(path)
    }

    #[test]
    fn core_languages_use_their_contest_api_ids() {
        let catalogue = Catalogue::load().unwrap();
        let ids: Vec<_> = catalogue
            .submission_languages()
            .map(|language| language.id.as_str())
            .collect();
        for id in [
            "bash",
            "c",
            "cpp",
            "go",
            "java",
            "javascript",
            "python3",
            "rust",
        ] {
            assert!(ids.contains(&id), "{id} is missing from {ids:?}");
        }
        assert!(!ids.contains(&"scripts"));
    }

    #[test]
    fn aliases_are_found_case_insensitively() {
        let catalogue = Catalogue::load().unwrap();
        for (name, id) in [
            ("C++", "cpp"),
            ("py", "python3"),
            ("Node", "javascript"),
            ("JAVA", "java"),
        ] {
            assert_eq!(
                catalogue.get(name).map(|language| language.id.as_str()),
                Some(id),
                "{name}"
            );
        }
        assert!(catalogue.get("cobol-but-not-really").is_none());
    }

    #[test]
    fn toml_file_in_the_languages_directory_adds_a_language() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("toy.toml"), toy("toy", "toy")).unwrap();
        std::fs::write(directory.path().join("notes.txt"), "not a definition").unwrap();
        let catalogue = Catalogue::load_with_overrides(directory.path(), read).unwrap();
        assert_eq!(catalogue.detect_by_file_names(["x.toy"]).unwrap().id, "toy");
        assert!(
            catalogue.get("cpp").is_some(),
            "the embedded ones are still there"
        );
    }

    #[test]
    fn a_file_in_a_directory_replaces_an_embedded_language() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("Mine.TOML"), toy("python3", "py")).unwrap();
        let catalogue = Catalogue::load_with_overrides(directory.path(), read).unwrap();
        assert_eq!(catalogue.get("python3").unwrap().name, "Toy");
    }

    #[test]
    fn clashes_and_errors_of_all_files_are_reported_together() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("a.toml"), toy("toy", "cpp")).unwrap();
        std::fs::write(directory.path().join("b.toml"), toy("Toy!", "x")).unwrap();
        std::fs::write(directory.path().join("c.toml"), "id = ").unwrap();
        let error = Catalogue::load_with_overrides(directory.path(), read)
            .unwrap_err()
            .to_string();
        for expected in [
            "3 errors in the language definitions:",
            "a.toml: extensions: \"cpp\" already belongs to cpp; set `detect = false`",
            "b.toml: id: use lower-case letters",
            "c.toml: line 1: ",
        ] {
            assert!(error.contains(expected), "{expected:?} is not in:\n{error}");
        }
        let absent =
            Catalogue::load_with_overrides(&directory.path().join("absent"), read).unwrap_err();
        assert_matches!(absent, CatalogueError::Unreadable { .. });
    }
}
