//! Searches a stream for a few fixed texts, without keeping the stream.
//!
//! A runtime reports a full heap on standard error, possibly between megabytes of other output.

/// How many markers one search can look for: each has one bit in the result.
pub const MAX_MARKERS: usize = u64::BITS as usize;

/// A search in progress. The stream counts as preceded by a line feed, so a marker that begins
/// with one also matches the first line.
#[derive(Debug, Default)]
pub struct MarkerSearch {
    markers: Vec<String>,
    /// The end of the stream so far, where a marker may have begun.
    window: Vec<u8>,
    found: u64,
}

impl MarkerSearch {
    /// Starts a search for the first [`MAX_MARKERS`] of `markers`.
    #[must_use]
    pub fn new(mut markers: Vec<String>) -> Self {
        markers.truncate(MAX_MARKERS);
        Self {
            markers,
            window: Vec::new(),
            found: 0,
        }
    }

    /// Searches the next part of the stream.
    pub fn feed(&mut self, bytes: &[u8]) {
        let Some(longest) = self.markers.iter().map(String::len).max() else {
            return;
        };
        if self.window.is_empty() {
            self.window.push(b'\n');
        }
        self.window.extend_from_slice(bytes);
        for (index, marker) in self.markers.iter().enumerate() {
            if contains(&self.window, marker.as_bytes()) {
                self.found |= 1 << index;
            }
        }
        let searched = self.window.len().saturating_sub(longest.max(1));
        self.window.drain(..searched);
    }

    /// Returns the markers that were found: bit `i` is set for marker `i`.
    #[must_use]
    pub fn found_bitmask(&self) -> u64 {
        self.found
    }
}

fn contains(text: &[u8], part: &[u8]) -> bool {
    // SAFETY: both pointers come with the lengths of their slices, and `memmem` only reads them.
    let position = unsafe {
        libc::memmem(
            text.as_ptr().cast(),
            text.len(),
            part.as_ptr().cast(),
            part.len(),
        )
    };
    !position.is_null()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(stream: &str, expected: u64) {
        for size in 1..=stream.len() {
            let mut search = MarkerSearch::new(vec!["\nFull".to_owned(), "no room".to_owned()]);
            for part in stream.as_bytes().chunks(size) {
                search.feed(part);
            }
            assert_eq!(
                search.found_bitmask(),
                expected,
                "{stream:?} in parts of {size}"
            );
        }
    }

    #[test]
    fn markers_are_found_wherever_the_stream_is_split() {
        check("Full", 0b01);
        check("a long line of other text\nFull, no room\nand more", 0b11);
        check("not at the start: Full; no room", 0b10);
        check("no\nroom", 0);
    }
}
