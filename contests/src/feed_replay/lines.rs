//! Decodes a feed, and parses its lines one at a time.

use std::io::{self, BufRead, BufReader, Read};

use flate2::bufread::MultiGzDecoder;
use judging::text;
use serde_json::Value;

use super::objects::SCORED_TYPES;
use super::{Feed, FeedError};

/// One line can hold a whole collection.
const MAX_LINE_BYTES: usize = 64 << 20;
/// The limit for a feed in UTF-16, which is converted in memory.
const MAX_UTF16_BYTES: usize = 512 << 20;
/// The limit after decompression.
const MAX_BYTES: usize = 4 << 30;

impl Feed {
    /// Reads a feed up to its end. It may be compressed with gzip. With `skip_invalid`, every line
    /// that is not an event is only a warning.
    ///
    /// # Errors
    /// Fails if the feed cannot be read, is damaged or is too large.
    pub fn read(mut input: impl BufRead, skip_invalid: bool) -> Result<Self, FeedError> {
        match input.fill_buf().map_err(FeedError::Read)? {
            [0x1f, 0x8b, ..] => read_lines(
                &mut BufReader::new(MultiGzDecoder::new(input)),
                skip_invalid,
            ),
            start if text::is_utf16(start) => {
                read_lines(&mut from_utf16(input)?.as_bytes(), skip_invalid)
            }
            _ => read_lines(&mut input, skip_invalid),
        }
    }
}

/// Windows PowerShell saves redirected output as UTF-16.
fn from_utf16(input: impl Read) -> Result<String, FeedError> {
    let mut bytes = Vec::new();
    let mut input = input.take(MAX_UTF16_BYTES as u64 + 1);
    if input.read_to_end(&mut bytes).map_err(FeedError::Read)? > MAX_UTF16_BYTES {
        return Err(FeedError::TooLarge(MAX_UTF16_BYTES >> 20, "MiB of UTF-16"));
    }
    // The feed may be cut inside a character.
    text::decode(&bytes[..bytes.len() & !1]).map_err(|it| FeedError::Read(io::Error::other(it)))
}

fn read_lines(input: &mut dyn BufRead, skip_invalid: bool) -> Result<Feed, FeedError> {
    let mut feed = Feed::default();
    let mut bytes = Vec::new();
    let mut total = 0;
    // An invalid line is an error only if another line follows it.
    let mut invalid = None;
    for line in 1.. {
        bytes.clear();
        let mut limited = (&mut *input).take(MAX_LINE_BYTES as u64 + 1);
        total += limited
            .read_until(b'\n', &mut bytes)
            .map_err(FeedError::Read)?;
        if bytes.is_empty() {
            break;
        } else if bytes.len() > MAX_LINE_BYTES {
            return Err(FeedError::TooLarge(MAX_LINE_BYTES >> 20, "MiB in one line"));
        } else if total > MAX_BYTES {
            return Err(FeedError::TooLarge(MAX_BYTES >> 30, "GiB"));
        }
        let (text, encoding_error) = text::decode_lossy(&bytes);
        let text = text.trim_ascii();
        // Empty lines keep a connection alive, and saved feeds can have comments.
        if text.is_empty() || text.starts_with(['!', '#']) {
            continue;
        }
        if let Some((line, reason)) = invalid {
            return Err(FeedError::Line { line, reason });
        }
        let event = match encoding_error {
            Some(_) => Err("not UTF-8; save the feed as UTF-8".to_owned()),
            None => parse(text),
        };
        match event.and_then(|event| feed.apply(&event).map_err(str::to_owned)) {
            Ok(()) => feed.check_size()?,
            Err(reason) if skip_invalid || has_unscored_type(text) => {
                feed.warnings
                    .add("skipped an invalid line", format!("line {line}: {reason}"));
            }
            Err(reason) => invalid = Some((line, reason)),
        }
    }
    if let Some((line, _)) = invalid {
        feed.warnings
            .add("skipped the incomplete last line", format!("line {line}"));
    }
    Ok(feed)
}

fn parse(line: &str) -> Result<Value, String> {
    // JSON that is assembled from strings can have unescaped tabs in names.
    let event =
        serde_json::from_str(line).or_else(|_| serde_json::from_str(&line.replace('\t', " ")));
    event.map_err(|error| format!("invalid JSON at column {}", error.column()))
}

/// Whether a damaged line names types, of which none matters for scoring.
fn has_unscored_type(line: &str) -> bool {
    let values = line.split("\"type\"").skip(1);
    let mut types = values.map(|it| it.split('"').nth(1)).peekable();
    let is_unscored = |name: &str| !SCORED_TYPES.iter().any(|it| it.starts_with(name));
    types.peek().is_some() && types.all(|it| it.is_some_and(is_unscored))
}
