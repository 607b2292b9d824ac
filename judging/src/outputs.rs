//! Program output, stored as attachments of its run under `out/STATE/NAME`. Gateways of every
//! version store and forward attachments.

use crate::judgements::{Attachment, RunReport};

/// The name of standard output.
pub const STDOUT: &str = "stdout";
/// The name of standard error.
pub const STDERR: &str = "stderr";
/// The name of the value that a submitted function returned.
pub const RETURN_VALUE: &str = "return-value";

/// Returns the output name of a file that the program created.
#[must_use]
pub fn file(path: &str) -> String {
    format!("file/{path}")
}

/// How much of an output is kept.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Kept {
    /// The complete output.
    #[default]
    Whole,
    /// Only the beginning.
    Cut,
    /// Nothing, because the output has expired.
    Expired,
}

/// One output.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Output<'a> {
    /// The stored content.
    pub content: &'a [u8],
    /// Whether the content is complete, truncated or expired.
    pub kept: Kept,
}

impl Kept {
    fn prefix(self) -> &'static str {
        match self {
            Self::Whole => "out/whole/",
            Self::Cut => "out/cut/",
            Self::Expired => "out/expired/",
        }
    }

    /// Returns the attachment name for an output in this state.
    #[must_use]
    pub fn name(self, output: &str) -> String {
        [self.prefix(), output].concat()
    }

    /// Parses an attachment name into the state and name of an output. Returns `None` for other
    /// attachments.
    #[must_use]
    pub fn of(attachment: &str) -> Option<(Self, &str)> {
        [Self::Whole, Self::Cut, Self::Expired]
            .into_iter()
            .find_map(|kept| Some((kept, attachment.strip_prefix(kept.prefix())?)))
    }
}

/// Creates the attachment for an output. Truncated text stays valid UTF-8, because an incomplete
/// last character is removed.
#[must_use]
pub fn attach(name: &str, mut content: Vec<u8>, is_cut: bool) -> Attachment {
    if is_cut
        && let Err(error) = str::from_utf8(&content)
        && error.error_len().is_none()
    {
        content.truncate(error.valid_up_to());
    }
    let kept = if is_cut { Kept::Cut } else { Kept::Whole };
    Attachment {
        name: kept.name(name),
        content,
    }
}

impl RunReport {
    /// The output of this name, if it was kept.
    #[must_use]
    pub fn output(&self, name: &str) -> Option<Output<'_>> {
        self.attachments.iter().find_map(|one| {
            let (kept, _) = Kept::of(&one.name).filter(|(_, own)| *own == name)?;
            Some(Output {
                content: &one.content,
                kept,
            })
        })
    }
}

/// Returns whether a run printed the expected output, ignoring white space at the end of each line
/// and of the text.
#[must_use]
pub fn is_expected(output: &[u8], expected: &[u8]) -> bool {
    fn lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
        text.trim_ascii_end()
            .split(|byte| *byte == b'\n')
            .map(<[u8]>::trim_ascii_end)
    }
    lines(output).eq(lines(expected))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_white_space_at_ends_is_ignored() {
        assert!(is_expected(b"a b \r\n\nc\n\n", b"a b\n\nc"));
        for other in ["a  b\nc", " a b\nc", "a b\n\nc", "A b\nc", "a b"] {
            assert!(!is_expected(other.as_bytes(), b"a b\nc"), "{other:?}");
        }
    }

    #[test]
    fn a_text_is_cut_between_characters() {
        assert_eq!(attach(STDOUT, b"a\xc3".into(), true).content, b"a");
        assert_eq!(attach(STDOUT, b"a\xc3".into(), false).content, b"a\xc3");
        assert_eq!(
            attach(STDOUT, b"\xff\xc3".into(), true).content,
            b"\xff\xc3"
        );
    }
}
