//! Shortens diagnostics, such as standard error and compiler messages, for a reader.
//!
//! Python names an error last. Compilers and the JVM name it first, which may be after any amount
//! of warnings or debug output. An excerpt therefore has the start, the first error and the end.

/// Stands for the bytes that are left out.
const GAP: &[u8] = b"\n[... left out ...]\n";
/// A shorter excerpt has no room for several parts, and is just the start.
const MIN_BYTES: usize = 256;
/// How compilers and runtimes begin the report of a failure.
const ERRORS: [&str; 7] = [
    "error:",
    "Error:",
    "error[",
    ": error ",
    "Exception in thread",
    "panic",
    "undefined reference",
];
/// How much of each end of a stream is at least searched for an error.
const SEARCHED_BYTES: usize = 256 << 10;

/// Returns at most `max` bytes of `text`. UTF-8 stays valid.
#[must_use]
pub fn excerpt(text: &[u8], max: usize) -> Vec<u8> {
    if text.len() <= max {
        return text.to_vec();
    }
    let is_boundary = |at: &usize| text[*at] & 0xc0 != 0x80;
    let floor = |at: usize| (at.saturating_sub(3)..=at).rfind(is_boundary).unwrap_or(at);
    if max < MIN_BYTES {
        return text[..floor(max)].to_vec();
    }
    let quarter = (max - 2 * GAP.len()) / 4;
    let names_error = |at: &usize| {
        ERRORS
            .iter()
            .any(|word| text[*at..].starts_with(word.as_bytes()))
    };
    let mut kept = Vec::new();
    let last = text.len() - 2 * quarter;
    // An early match may be a debug line, and is a part of the start anyway.
    let line = (quarter / 2..last).find(names_error).map_or(0, |at| {
        let earliest = at - quarter / 2;
        (earliest..at)
            .rfind(|index| text[*index] == b'\n')
            .map_or(floor(earliest), |newline| newline + 1)
    });
    if line <= quarter {
        kept.extend([&text[..floor(2 * quarter)], GAP].concat());
    } else {
        kept.extend([&text[..floor(quarter)], GAP].concat());
        if line < text.len() - (max - kept.len()) {
            kept.extend([&text[line..floor(line + quarter)], GAP].concat());
        }
    }
    let end = text.len() - (max - kept.len());
    kept.extend(&text[(end..end + 4).find(is_boundary).unwrap_or(end)..]);
    kept
}

/// Like [`excerpt`], for text.
#[must_use]
pub fn text_excerpt(text: &str, max: usize) -> String {
    String::from_utf8_lossy(&excerpt(text.as_bytes(), max)).into_owned()
}

/// Appends the next `part` of a stream to `kept`, and drops what is too far from both ends for an
/// excerpt of `max` bytes. `kept` stays below twice `max` plus 768 KiB.
pub fn append_bounded(kept: &mut Vec<u8>, part: &[u8], max: usize) {
    kept.extend_from_slice(part);
    let start = max / 2 + SEARCHED_BYTES;
    if kept.len() / 3 > start {
        kept.drain(start..kept.len() - (start + max / 4));
    }
}

/// Turns what was gathered into its excerpt.
#[must_use]
pub fn into_excerpt(kept: Vec<u8>, max: usize) -> Vec<u8> {
    if kept.len() <= max {
        kept
    } else {
        excerpt(&kept, max)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_start_the_error_and_the_end_are_kept_wherever_the_error_is() {
        let lines = |count| "wärning 世界\n".repeat(count);
        for before in (0..300).step_by(7).chain([100_000]) {
            for after in [0, 30, 45, 60, 1000] {
                let text = format!(
                    "first\n{}a.c:1: error: why\n{}last",
                    lines(before),
                    lines(after)
                );
                let mut kept = Vec::new();
                text.as_bytes()
                    .chunks(5000)
                    .for_each(|chunk| append_bounded(&mut kept, chunk, 1024));
                assert!(kept.len() < 800 << 10);
                let short = String::from_utf8(into_excerpt(kept, 1024)).unwrap();
                assert!(short.len() <= 1024 && (short == text) == (text.len() <= 1024));
                assert!(
                    short.starts_with("first") && short.ends_with("last"),
                    "{short}"
                );
                assert_eq!(short.matches("a.c:1: error: why").count(), 1, "{short}");
            }
        }
        assert_eq!(text_excerpt("abcé", 4), "abc");
    }
}
