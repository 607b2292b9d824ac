//! Finds a part of a text, whatever its case and accents.

use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

use crate::{EditError, Team};

const MAX_BYTES: usize = 200;

/// The text to look for. The default matches everything.
#[derive(Clone, Debug, Default)]
pub struct Search(String);

impl Search {
    /// Checks the parameter `search`.
    ///
    /// # Errors
    /// If it is too long.
    pub fn new(text: Option<&str>) -> Result<Self, EditError> {
        match text.unwrap_or_default() {
            text if text.len() <= MAX_BYTES => Ok(Self(folded(text.trim()))),
            _ => Err(EditError::field(
                "search",
                &format!("may have at most {MAX_BYTES} bytes"),
            )),
        }
    }

    /// Returns whether it matches everything.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether a text contains it.
    #[must_use]
    pub fn matches(&self, text: &str) -> bool {
        self.is_empty() || folded(text).contains(&self.0)
    }

    /// Returns whether the name, id or organisation of a team contains it.
    #[must_use]
    pub fn matches_team(&self, team: &Team) -> bool {
        [&team.name, &team.id.0]
            .into_iter()
            .chain(&team.organization)
            .any(|it| self.matches(it))
    }
}

fn folded(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let letters = text.nfkd().filter(|it| !is_combining_mark(*it));
    // Upper case first, so that both forms of the Greek sigma match.
    letters
        .flat_map(char::to_uppercase)
        .flat_map(char::to_lowercase)
        .collect()
}
