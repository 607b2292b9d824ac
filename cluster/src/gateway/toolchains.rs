//! What a judgehost announces about its languages, and the limits of that.
//!
//! **Invariant**: a description has only names and texts for display. It has no commands, paths or
//! variables, so a judgehost cannot make another machine execute anything.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Announcement;

/// The maximum number of languages and environments of a judgehost, and of a cluster.
pub(super) const MAX_LANGUAGES: usize = 256;
const MAX_ID_BYTES: usize = 36;
const MAX_TEXT_BYTES: usize = 256;
const MAX_JUDGE0_IDS: usize = 32;
/// The maximum size of one environment's list of libraries. It fits into a record.
const MAX_LIBRARY_BYTES: usize = 16 << 10;
/// The maximum size of all such lists in an announcement.
const MAX_TOTAL_LIBRARY_BYTES: usize = 128 << 10;
/// The quotes and separators of one library in JSON.
const LIBRARY_OVERHEAD_BYTES: usize = 6;

/// A judgehost's toolchain for one language.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct AnnouncedToolchain {
    /// The output of its version command.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// The name of the compile variant that passed the self-test.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub variant: Option<String>,
    /// The environment that the language is, or that it uses by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub environment: Option<AnnouncedEnvironment>,
}

/// An environment of a judgehost.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct AnnouncedEnvironment {
    /// Its name, which is also a language id.
    pub name: String,
    /// The id of the language that it is for.
    pub language: String,
    /// Whether that language uses it by default.
    pub default: bool,
    /// A hash of its exact contents.
    pub digest: String,
    /// The Judge0 language ids that select it.
    pub judge0_ids: Vec<u32>,
    /// The version under which the Piston API lists it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub piston_version: Option<String>,
    /// The versions of its libraries, by name. A long list is truncated.
    pub libraries: BTreeMap<String, String>,
}

impl Announcement {
    /// Removes the parts of its languages that are invalid or exceed a limit.
    #[must_use]
    pub fn with_valid_languages(mut self) -> Self {
        self.languages.retain(|id| is_id(id));
        self.languages.truncate(MAX_LANGUAGES);
        self.toolchains.retain(|id, _| self.languages.contains(id));
        self.status.listed_versions.take_if(|all| {
            all.len() > MAX_LANGUAGES || !all.iter().all(|entry| is_id(entry.0) && is_text(entry.1))
        });
        let mut total_left = MAX_TOTAL_LIBRARY_BYTES;
        for toolchain in self.toolchains.values_mut() {
            toolchain.version.iter_mut().for_each(shorten);
            toolchain.variant.iter_mut().for_each(shorten);
            toolchain
                .environment
                .take_if(|environment| !environment.is_valid());
            if let Some(environment) = &mut toolchain.environment {
                total_left -= environment.truncate_libraries(total_left.min(MAX_LIBRARY_BYTES));
            }
        }
        self
    }
}

impl AnnouncedEnvironment {
    fn is_valid(&self) -> bool {
        is_id(&self.name)
            && is_id(&self.language)
            && is_text(&self.digest)
            && self.piston_version.as_deref().is_none_or(is_text)
            && self.judge0_ids.len() <= MAX_JUDGE0_IDS
    }

    /// Returns the size of the libraries that remain.
    fn truncate_libraries(&mut self, max_bytes: usize) -> usize {
        let mut used = 0;
        self.libraries.retain(|name, version| {
            let bytes = name.len() + version.len() + LIBRARY_OVERHEAD_BYTES;
            let stays = is_text(name) && is_text(version) && used + bytes <= max_bytes;
            used += if stays { bytes } else { 0 };
            stays
        });
        used
    }
}

fn is_id(id: &str) -> bool {
    let is_allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'-');
    (1..=MAX_ID_BYTES).contains(&id.len()) && id.bytes().all(is_allowed)
}

fn is_text(text: &str) -> bool {
    text.len() <= MAX_TEXT_BYTES && !text.contains(char::is_control)
}

pub(super) fn shorten(text: &mut String) {
    let start = text
        .char_indices()
        .take_while(|(at, character)| at + character.len_utf8() <= MAX_TEXT_BYTES);
    *text = start
        .map(|(_, character)| {
            if character.is_control() {
                ' '
            } else {
                character
            }
        })
        .collect();
}
