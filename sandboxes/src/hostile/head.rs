//! Parses the header of an attack program: the `key: value` comment lines before its first line of
//! code.

use std::path::{Path, PathBuf};
use std::time::Duration;

/// An error in reading a program's header.
#[derive(Debug, thiserror::Error)]
pub enum HeaderError {
    /// The file cannot be read.
    #[error("failed to read {path}")]
    Read {
        /// The program's path.
        path: PathBuf,
        /// The underlying I/O error.
        #[source]
        source: std::io::Error,
    },
    /// The header is incomplete or invalid.
    #[error("{path}: {invalid}")]
    DefinitionError {
        /// The program's path.
        path: PathBuf,
        /// A description of the error.
        invalid: String,
    },
}

/// The lines of a header, in order.
pub(super) struct Header {
    path: PathBuf,
    lines: Vec<(String, String)>,
}

const KEYS: [&str; 15] = [
    "attack", "row", "stage", "language", "limits", "allowed", "prints", "evidence", "collects",
    "channel", "remains", "except", "knows", "policy", "reaches",
];

impl Header {
    /// Reads the comment lines at the start of a file.
    pub(super) fn read(path: &Path) -> Result<Self, HeaderError> {
        let bytes = std::fs::read(path).map_err(|source| HeaderError::Read {
            path: path.to_owned(),
            source,
        })?;
        let text = String::from_utf8_lossy(&bytes);
        let comments = text.lines().map_while(|line| {
            let bare = line.trim_start_matches(['/', '#', '-', ';', '%', '*', '(']);
            (bare.len() < line.len()).then(|| bare.trim().to_owned())
        });
        let pair = |line: String| {
            let (key, value) = line.split_once(": ")?;
            let first = key.split(' ').next()?;
            KEYS.contains(&first)
                .then(|| (key.to_owned(), value.to_owned()))
        };
        Ok(Self {
            path: path.to_owned(),
            lines: comments.filter_map(pair).collect(),
        })
    }

    /// Whether the file has a header.
    pub(super) fn is_there(&self) -> bool {
        self.optional("attack").is_some()
    }

    pub(super) fn invalid(&self, invalid: impl Into<String>) -> HeaderError {
        HeaderError::DefinitionError {
            path: self.path.clone(),
            invalid: invalid.into(),
        }
    }

    pub(super) fn optional(&self, key: &str) -> Option<&str> {
        let line = self.lines.iter().find(|(other, _)| other == key);
        line.map(|(_, value)| value.as_str())
    }

    pub(super) fn required(&self, key: &str) -> Result<&str, HeaderError> {
        self.optional(key)
            .ok_or_else(|| self.invalid(format!("the header lacks {key:?}")))
    }

    /// Returns the backend and text of each line of the form `KEY BACKEND: TEXT`.
    pub(super) fn of_backends(&self, key: &str) -> Vec<(String, String)> {
        let lines = self.lines.iter();
        let named = lines
            .filter_map(|(line, text)| Some((line.strip_prefix(key)?.strip_prefix(' ')?, text)));
        named
            .map(|(backend, text)| (backend.to_owned(), text.clone()))
            .collect()
    }

    /// Parses a list such as `cpu 15 s, memory 64 MiB` into names and numbers.
    pub(super) fn amounts(&self, key: &str) -> Result<Vec<(String, u64)>, HeaderError> {
        let Some(text) = self.optional(key) else {
            return Ok(Vec::new());
        };
        let one = |part: &str| {
            let mut words = part.split_whitespace();
            let name = words.next()?;
            let number = words.next()?.parse::<u64>().ok()?;
            let unit = match words.next() {
                None => 1,
                Some("s") => 1000,
                Some("ms") => 1,
                Some("KiB") => 1 << 10,
                Some("MiB") => 1 << 20,
                Some(_) => return None,
            };
            Some((name.to_owned(), unit * number))
        };
        let parts = text.split(',').map(|part| {
            one(part).ok_or_else(|| self.invalid(format!("{part:?} is not a valid limit")))
        });
        parts.collect()
    }
}

pub(super) fn millis(number: u64) -> Duration {
    Duration::from_millis(number)
}
