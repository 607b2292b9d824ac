//! The tokens of the event feed. A token describes what its client has received, so every gateway
//! can resume from it. It grants nothing, and its checksum only detects mistakes.
//!
//! A client can return to an earlier position, and some skip a token that they know. Each token
//! therefore also has a serial number.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use judging::ids::{ContestId, TeamId};

use super::objects::{Viewer, short_hash};
use super::sections::SECTIONS;

/// Part of the checksum, so that tokens with another layout are refused.
const FORMAT: u32 = 1;
const WORDS: usize = 11;
/// The serial number is above the flags, in the same word.
const FLAG_BITS: u32 = 3;

/// What a client has received. The default is nothing.
#[derive(Clone, Copy, Default)]
pub(super) struct Position {
    /// The digest of its objects from each section.
    pub(super) sections: [u32; SECTIONS],
    /// The number of its history entries from each partition.
    pub(super) counts: [u32; 2],
    /// The digest of the objects of those entries.
    pub(super) history: u32,
    /// The partition of the last entry.
    pub(super) partition: usize,
    /// The number of lines that it lacks at the end of that entry.
    pub(super) missing_lines: u32,
    /// Whether it was told to delete only a part of its history so far.
    pub(super) is_clearing: bool,
    /// Whether its last line had `end_of_updates`.
    pub(super) is_closed: bool,
}

/// Writes and reads the tokens of one contest, version and audience.
pub(super) struct Tokens {
    seed: u32,
    /// The serial number of the last token.
    serial: u32,
}

impl Tokens {
    pub(super) fn new(contest: &ContestId, viewer: &Viewer, serial: u32) -> Self {
        let team = viewer.team.as_ref().map_or("", TeamId::as_str);
        let version = viewer.version.name();
        let is_staff = viewer.is_staff;
        Self {
            serial,
            seed: short_hash(&format!("{FORMAT} {contest} {version} {is_staff} {team}")),
        }
    }

    pub(super) fn write(&mut self, position: &Position, out: &mut String) {
        self.serial = self.serial.wrapping_add(1);
        let [a, b, c, d, e] = position.sections;
        let [open, frozen] = position.counts;
        let flags = u32::from(position.partition == 1)
            | u32::from(position.is_clearing) << 1
            | u32::from(position.is_closed) << 2
            | self.serial << FLAG_BITS;
        let history = position.history;
        let missing = position.missing_lines;
        let mut words = [flags, a, b, c, d, e, open, frozen, history, missing, 0];
        words[WORDS - 1] = self.checksum(&words);
        let mut text = [0; (WORDS * 16).div_ceil(3)];
        URL_SAFE_NO_PAD
            .encode_slice(words.map(u32::to_le_bytes).as_flattened(), &mut text)
            .expect("the buffer has the length of a token");
        out.push_str(str::from_utf8(&text).expect("base64 is ASCII"));
    }

    /// Returns the position in a token, and continues after its serial number.
    pub(super) fn resume(&mut self, token: &str) -> Option<Position> {
        let bytes: [u8; WORDS * 4] = URL_SAFE_NO_PAD.decode(token).ok()?.try_into().ok()?;
        let word = |index: usize| u32::from_le_bytes([0, 1, 2, 3].map(|it| bytes[index * 4 + it]));
        let words: [u32; WORDS] = std::array::from_fn(word);
        let [
            flags,
            sections @ ..,
            open,
            frozen,
            history,
            missing_lines,
            checksum,
        ] = words;
        self.serial = flags >> FLAG_BITS;
        (checksum == self.checksum(&words)).then_some(Position {
            sections,
            counts: [open, frozen],
            history,
            partition: usize::from(flags & 1 != 0),
            missing_lines,
            is_clearing: flags & 2 != 0,
            is_closed: flags & 4 != 0,
        })
    }

    fn checksum(&self, words: &[u32; WORDS]) -> u32 {
        let mix = |sum: u32, word: &u32| (sum ^ word).wrapping_mul(0x9e37_79b1).rotate_left(15);
        words[..WORDS - 1].iter().fold(self.seed, mix)
    }
}
