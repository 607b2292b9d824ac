//! The sources of one program.

/// One source file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SourceFile {
    /// Relative path; a submission's is a bare name.
    pub name: String,
    /// Content, any bytes.
    pub content: Vec<u8>,
    /// Whether the problem adds it to every submission: it is not where a program starts, when there is another.
    pub included: bool,
}

impl SourceFile {
    /// A source from its parts.
    #[must_use]
    pub fn new(name: impl Into<String>, content: impl Into<Vec<u8>>) -> Self {
        Self {
            name: name.into(),
            content: content.into(),
            included: false,
        }
    }
}

/// The sources of one program.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sources {
    /// The files, in the order they came.
    pub files: Vec<SourceFile>,
    /// Where it starts, when somebody said so: a file or a class, by the language's rule.
    pub entry_point: Option<String>,
    /// Files that lie beside the sources, and that the compiler is not given.
    pub beside: Vec<SourceFile>,
    /// Further arguments of the compiler, where its command has `{options}`.
    pub options: Vec<String>,
    /// The name of the dialect that the author asked for, such as `c++17`. No other is tried.
    pub dialect: Option<String>,
}

impl Sources {
    /// One file.
    #[must_use]
    pub fn single(name: impl Into<String>, content: impl Into<Vec<u8>>) -> Self {
        Self {
            files: vec![SourceFile::new(name, content)],
            ..Default::default()
        }
    }

    /// Adds a package's include files; they replace files of the same name, as the package format says.
    #[must_use]
    pub fn with_includes(mut self, includes: impl IntoIterator<Item = SourceFile>) -> Self {
        for include in includes {
            self.files.retain(|file| file.name != include.name);
            self.files.push(SourceFile {
                included: true,
                ..include
            });
        }
        self
    }

    /// Shows `field` all files and options, so that no other sources show the same.
    pub fn describe(&self, mut field: impl FnMut(&[u8])) {
        for files in [&self.files, &self.beside] {
            let mut files: Vec<_> = files.iter().collect();
            files.sort_by(|left, right| left.name.cmp(&right.name));
            field(&files.len().to_le_bytes());
            for file in files {
                field(file.name.as_bytes());
                field(&file.content);
            }
        }
        field(self.dialect.as_deref().unwrap_or_default().as_bytes());
        self.options
            .iter()
            .for_each(|option| field(option.as_bytes()));
    }
}

/// Why sources are refused before they are compiled.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SourceError {
    /// Nothing there.
    #[error("no source file")]
    None,
    /// No file this language compiles.
    #[error("no {language} source file: expected a name ending in {extensions}")]
    NoneOfLanguage {
        /// Name of the language.
        language: String,
        /// `.py, .py3`.
        extensions: String,
    },
    /// The named entry point is not there.
    #[error("there is no entry point {0:?}")]
    NoEntryPoint(String),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn includes_replace_files_of_the_same_name() {
        let sources = Sources::single("grader.h", "theirs")
            .with_includes([SourceFile::new("grader.h", "ours")]);
        let [file] = &sources.files[..] else {
            panic!("{sources:?}");
        };
        assert_eq!((&file.content[..], file.included), (&b"ours"[..], true));
    }
}
