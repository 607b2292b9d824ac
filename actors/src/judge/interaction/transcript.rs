//! Formats the transcript of an interaction for staff: each line with its time and sender. The
//! markers are those of a problem package's `.interaction` files: `<` for the validator and `>` for
//! the submission.

use std::fmt::Write;
use std::time::Duration;

use sandboxes::interaction::{RecordedMessage, Recording};

/// The transcript of one pass.
pub(super) fn transcript(record: &Recording) -> String {
    let mut text = String::new();
    for message in &record.head {
        lines(&mut text, message);
    }
    let (messages, bytes) = record.left_out;
    if messages > 0 {
        // Writing into a string cannot fail, here and below.
        let _ = writeln!(text, "... {messages} messages, {bytes} bytes, left out ...");
    }
    for message in &record.tail {
        lines(&mut text, message);
    }
    text
}

fn lines(text: &mut String, message: &RecordedMessage) {
    let mark = if message.first { '>' } else { '<' };
    for line in message.bytes.split_inclusive(|byte| *byte == b'\n') {
        let (line, end) = match line.strip_suffix(b"\n") {
            Some(line) => (line, ""),
            None => (line, " [no end of line]"),
        };
        let _ = writeln!(
            text,
            "{} {mark} {}{end}",
            Moment(message.at),
            printable(line)
        );
    }
}

/// Escapes control characters and invalid UTF-8.
fn printable(line: &[u8]) -> String {
    let mut shown = String::with_capacity(line.len());
    for chunk in line.utf8_chunks() {
        for c in chunk.valid().chars() {
            match c {
                '\t' => shown.push(c),
                c if c.is_control() => shown.extend(c.escape_default()),
                c => shown.push(c),
            }
        }
        for byte in chunk.invalid() {
            let _ = write!(shown, "\\x{byte:02x}");
        }
    }
    shown
}

/// Displays a duration in seconds with microsecond precision.
struct Moment(Duration);

impl std::fmt::Display for Moment {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:4}.{:06}", self.0.as_secs(), self.0.subsec_micros())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transcript_lines_have_a_timestamp_and_a_direction() {
        let message = |at_us, first, bytes: &[u8]| RecordedMessage {
            at: Duration::from_micros(at_us),
            first,
            bytes: bytes.to_vec(),
        };
        let mut record = Recording::default();
        record.head = vec![
            message(120, false, b"10\n20\n"),
            message(1_000_450, true, b"? 1 2"),
            message(1_000_460, true, b"\n\x1b[2J\xff\r\n"),
        ];
        record.left_out = (7, 70);
        record.tail = [message(12_000_000, false, b"ok\n")].into();
        let expected = "   0.000120 < 10\n   0.000120 < 20\n   1.000450 > ? 1 2 [no end of line]\n   1.000460 > \n   \
            1.000460 > \\u{1b}[2J\\xff\\r\n... 7 messages, 70 bytes, left out ...\n  12.000000 < ok\n";
        assert_eq!(transcript(&record), expected);
    }
}
