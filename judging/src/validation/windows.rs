//! Compares inputs that are not held in memory. They are read in windows, which are cut where both
//! inputs have the same number of tokens.
//!
//! **Invariant**: The result equals that of [`compare`] on the whole inputs, for any window size.
//! Memory use is one window per input, which grows at most to the longest token and the white space
//! around it.

use std::io::{self, Read};

use super::compare::{CHUNK_BYTES, Comparison, common_prefix, compare, is_space, newlines};
use super::flags::Flags;

/// The number of bytes read from each input at a time. It is small enough to stay in the CPU cache.
const WINDOW: usize = 1 << 16;

/// Compares the output of a submission with the answer file, neither of which is held in memory.
///
/// # Errors
/// When one of them cannot be read.
pub fn compare_readers(
    output: impl Read,
    answer: impl Read,
    flags: &Flags,
) -> io::Result<Comparison> {
    compare_windows(Window::new(output), Window::new(answer), flags, WINDOW)
}

fn compare_windows(
    mut output: Window<impl Read>,
    mut answer: Window<impl Read>,
    flags: &Flags,
    mut window: usize,
) -> io::Result<Comparison> {
    let mut lines = 0;
    let mut tokens = 0;
    // The length of the prefix that is known to be equal and in which no token ends.
    let mut known = 0;
    loop {
        if flags.space_change_sensitive || flags.line_sensitive {
            output.fill(window)?;
            answer.fill(window)?;
        } else {
            lines += output.fill_with_tokens(window)?;
            answer.fill_with_tokens(window)?;
        }
        let both_end = output.ended && answer.ended;
        // Equal bytes imply equal tokens, and comparing bytes is much faster.
        let equal = known + common_prefix(&output.bytes[known..], &answer.bytes[known..]);
        let token = end_of_last_token(&output.bytes[..equal], known);
        if !both_end && token > 0 {
            lines += newlines(&output.bytes[..token]);
            tokens += beginnings(&output.bytes[..token]);
            output.bytes.drain(..token);
            answer.bytes.drain(..token);
            known = 0;
            continue;
        }
        known = equal;
        if !both_end && equal == output.bytes.len() && equal == answer.bytes.len() {
            window = window.saturating_mul(2);
            continue;
        }
        let (mine, theirs, common) = if both_end {
            (output.bytes.len(), answer.bytes.len(), 0)
        } else {
            let common = output.whole_tokens().min(answer.whole_tokens());
            (output.end_of(common), answer.end_of(common), common)
        };
        if !both_end && common == 0 {
            // One input may have no tokens left while the other has a complete token in its window.
            let mine = output.whole_tokens();
            let theirs = answer.whole_tokens();
            if (output.ended && mine == 0 && theirs > 0)
                || (answer.ended && theirs == 0 && mine > 0)
            {
                let result = compare(&output.bytes, &answer.bytes, flags);
                if !result.is_accepted() {
                    return Ok(moved(result, lines, tokens));
                }
            }
            window = window.saturating_mul(2);
            continue;
        }
        let result = compare(&output.bytes[..mine], &answer.bytes[..theirs], flags);
        if both_end || !result.is_accepted() {
            return Ok(moved(result, lines, tokens));
        }
        lines += newlines(&output.bytes[..mine]);
        tokens += common;
        output.bytes.drain(..mine);
        answer.bytes.drain(..theirs);
        known = 0;
    }
}

/// Returns the end of the last token that is followed by white space beyond the first `known`
/// bytes, or 0 if there is none.
fn end_of_last_token(bytes: &[u8], known: usize) -> usize {
    let space = bytes[known..].iter().rposition(|byte| is_space(*byte));
    let before = &bytes[..space.map_or(0, |at| known + at)];
    let token = before.iter().rposition(|byte| !is_space(*byte));
    token.map_or(0, |last| last + 1)
}

/// Counts the tokens that start in `bytes`, which must not begin in the middle of a token.
fn beginnings(bytes: &[u8]) -> u64 {
    let Some((first, rest)) = bytes.split_first() else {
        return 0;
    };
    let pairs = bytes.chunks(CHUNK_BYTES).zip(rest.chunks(CHUNK_BYTES));
    let counts = pairs.map(|(before, after)| {
        let pairs = before.iter().zip(after);
        let begins = pairs.map(|(before, byte)| u8::from(is_space(*before) & !is_space(*byte)));
        begins.sum::<u8>()
    });
    u64::from(!is_space(*first)) + counts.map(u64::from).sum::<u64>()
}

/// Makes the position of a difference relative to the start of the output.
fn moved(result: Comparison, lines: u64, tokens: u64) -> Comparison {
    match result {
        Comparison::Rejected(mut difference) => {
            difference.line += lines;
            difference.token += tokens;
            Comparison::Rejected(difference)
        }
        accepted @ Comparison::Accepted => accepted,
    }
}

/// A part of an input.
struct Window<R> {
    reader: R,
    bytes: Vec<u8>,
    ended: bool,
}

impl<R: Read> Window<R> {
    fn new(reader: R) -> Self {
        Self {
            reader,
            bytes: Vec::new(),
            ended: false,
        }
    }

    /// Reads until the window is full or the input ends.
    fn fill(&mut self, window: usize) -> io::Result<()> {
        let wanted = window.saturating_sub(self.bytes.len());
        if self.ended || wanted == 0 {
            return Ok(());
        }
        let read = (&mut self.reader)
            .take(wanted as u64)
            .read_to_end(&mut self.bytes)?;
        self.ended = read < wanted;
        Ok(())
    }

    /// Reads until the window is full or the input ends, skipping white space before the first
    /// token. Returns the number of skipped lines.
    fn fill_with_tokens(&mut self, window: usize) -> io::Result<u64> {
        let mut lines = 0;
        loop {
            self.fill(window)?;
            let space = self.bytes.iter().take_while(|byte| is_space(**byte));
            let space = space.count();
            if space == 0 {
                return Ok(lines);
            }
            let left_out = self.bytes.drain(..space);
            lines += left_out.filter(|byte| *byte == b'\n').count() as u64;
        }
    }

    /// How many tokens end inside the window.
    fn whole_tokens(&self) -> u64 {
        let ends = self.bytes.windows(2);
        let ends = ends.filter(|pair| !is_space(pair[0]) && is_space(pair[1]));
        let last = self.bytes.last().is_some_and(|byte| !is_space(*byte));
        ends.count() as u64 + u64::from(self.ended && last)
    }

    /// Where the `count`th token ends.
    fn end_of(&self, count: u64) -> usize {
        if count == 0 {
            return 0;
        }
        let mut left = count;
        let mut inside = false;
        for (at, byte) in self.bytes.iter().enumerate() {
            let space = is_space(*byte);
            if inside && space {
                left -= 1;
                if left == 0 {
                    return at;
                }
            }
            inside = !space;
        }
        self.bytes.len()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn flags(words: &str) -> Flags {
        let words: Vec<String> = words.split_whitespace().map(str::to_owned).collect();
        Flags::parse(&words).unwrap()
    }

    fn windowed(output: &[u8], answer: &[u8], flags: &Flags, window: usize) -> Comparison {
        compare_windows(Window::new(output), Window::new(answer), flags, window).unwrap()
    }

    #[test]
    fn position_of_a_difference_does_not_depend_on_the_window_size() {
        let output = b"1 2 3\n4 5 6\n7 8 0\n";
        let answer = b"1 2 3 4 5 6 7 8 9";
        for window in [1, 2, 3, 5, 100] {
            let found = windowed(output, answer, &flags(""), window);
            assert_eq!(found, compare(output, answer, &flags("")), "{window}");
        }
    }

    /// Tests lengths near the window size, where a part of an input could be confused with the
    /// whole.
    #[test]
    fn outputs_as_long_as_a_window_are_compared_whole() {
        let texts =
            ["1234567\n", "ab cd\r\n", "x"].map(|part| part.repeat(2 * WINDOW / part.len()));
        for text in &texts {
            for length in [WINDOW - 1, WINDOW, 2 * WINDOW] {
                let whole = &text.as_bytes()[..length.min(text.len())];
                let of = |output: &[u8]| compare_readers(output, whole, &Flags::default()).unwrap();
                assert!(of(whole).is_accepted(), "{length}");
                assert!(of(&[whole, b"\n"].concat()).is_accepted(), "{length}");
                assert!(!of(&[whole, b"\n0"].concat()).is_accepted(), "{length}");
                assert!(!of(&whole[..whole.len() / 2]).is_accepted(), "{length}");
                let mut other = whole.to_vec();
                let last = other.iter().rposition(|byte| !is_space(*byte)).unwrap();
                other[last] = b'!';
                assert_eq!(of(&other), compare(&other, whole, &Flags::default()));
                assert!(!of(&other).is_accepted(), "{length}");
            }
        }
    }

    proptest! {
        #[test]
        fn windows_do_not_change_a_comparison_by_lines(
            gaps in prop::collection::vec((" ?\r?\n?\n? ?", " ?", 0..12), 0..12),
            window in 1_usize..12,
        ) {
            // Most gaps have equal line breaks, so that differences also occur late.
            let mut output = String::new();
            let mut answer = String::new();
            for (gap, padding, dice) in &gaps {
                output += &format!("{gap}{padding}{}a", if *dice == 0 { "\n" } else { " " });
                answer += &format!("{gap} {}", if *dice == 1 { "" } else { "a" });
            }
            let flags = flags("line_sensitive");
            for (output, answer) in [(&output, &answer), (&answer, &output)] {
                let output = output.as_bytes();
                let answer = answer.as_bytes();
                let whole = compare(output, answer, &flags);
                prop_assert_eq!(windowed(output, answer, &flags, window), whole);
            }
        }

        #[test]
        fn comparing_in_chunks_gives_the_result_of_comparing_at_once(
            output in "[ab1.e \n\t-]{0,40}",
            changed in "[ab1.e \n\t-]{0,40}",
            keep in 0.0..1.0,
            window in 1_usize..20,
            which in 0_usize..4,
        ) {
            let flags = flags(["", "space_change_sensitive", "case_sensitive", "float_tolerance 0.5"][which]);
            // Give most answers a common prefix with the output.
            let kept = (output.len() as f64 * keep) as usize;
            for answer in [format!("{}{changed}", &output[..kept]), changed, output.clone()] {
                let whole = compare(output.as_bytes(), answer.as_bytes(), &flags);
                let found = windowed(output.as_bytes(), answer.as_bytes(), &flags, window);
                prop_assert_eq!(found, whole);
            }
        }
    }
}
