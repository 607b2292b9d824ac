//! Program output, stored as attachments of its run under `out/STATE/NAME`. Gateways of every
//! version store and forward attachments.

use crate::judgements::{Attachment, RunReport};
use crate::legacy_reports::HIDDEN_ATTACHMENTS;

/// The name of standard output.
pub const STDOUT: &str = "stdout";
/// The name of standard error.
pub const STDERR: &str = "stderr";
/// The name of the value that a submitted function returned.
pub const RETURN_VALUE: &str = "return-value";
/// The name of a test framework's results, which are [`crate::test_reports::TestReport`] as JSON.
pub const TEST_REPORT: &str = "tests";
/// The prefix of a file that the program created.
pub const FILE_PREFIX: &str = "file/";
/// The prefix of an empty output that stands for a file that was too large to return.
pub const OVERSIZED_FILE_PREFIX: &str = "oversized-file/";

/// The prefix of outputs that only the jury's evidence shows. No other view knows these names.
pub const JURY_PREFIX: &str = "jury/";
/// The prefix of what a validator wrote, after [`JURY_PREFIX`].
pub const VALIDATOR_PREFIX: &str = "validator/";

/// Returns the output name of a file that the program created.
#[must_use]
pub fn file_output_name(path: &str) -> String {
    format!("{FILE_PREFIX}{path}")
}

/// How much of an output is kept.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum OutputCompleteness {
    /// The complete output.
    #[default]
    Whole,
    /// Only the beginning, or an excerpt of standard error.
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
    pub kept: OutputCompleteness,
}

impl OutputCompleteness {
    fn prefix(self) -> &'static str {
        match self {
            Self::Whole => "out/whole/",
            Self::Cut => "out/cut/",
            Self::Expired => "out/expired/",
        }
    }

    /// Returns the attachment name for an output in this state.
    #[must_use]
    pub fn attachment_name(self, output: &str) -> String {
        [self.prefix(), output].concat()
    }

    /// Parses an attachment name into the state and name of an output. Returns `None` for other
    /// attachments.
    #[must_use]
    pub fn parse_attachment_name(attachment: &str) -> Option<(Self, &str)> {
        [Self::Whole, Self::Cut, Self::Expired]
            .into_iter()
            .find_map(|kept| Some((kept, attachment.strip_prefix(kept.prefix())?)))
    }
}

/// Creates the attachment for an output. Truncated text stays valid UTF-8, because an incomplete
/// last character is removed.
#[must_use]
pub fn output_attachment(name: &str, mut content: Vec<u8>, is_cut: bool) -> Attachment {
    if is_cut
        && let Err(error) = str::from_utf8(&content)
        && error.error_len().is_none()
    {
        content.truncate(error.valid_up_to());
    }
    let kept = if is_cut {
        OutputCompleteness::Cut
    } else {
        OutputCompleteness::Whole
    };
    Attachment {
        name: kept.attachment_name(name),
        content,
    }
}

impl RunReport {
    /// All outputs with their names.
    pub fn outputs(&self) -> impl Iterator<Item = (&str, Output<'_>)> {
        self.attachments.iter().filter_map(|one| {
            let (kept, name) = OutputCompleteness::parse_attachment_name(&one.name)?;
            Some((
                name,
                Output {
                    content: &one.content,
                    kept,
                },
            ))
        })
    }

    /// The size of all outputs together.
    #[must_use]
    pub fn kept_output_bytes(&self) -> u64 {
        let sizes = self
            .outputs()
            .map(|(_, output)| output.content.len() as u64);
        sizes.sum()
    }

    /// The attachments that staff see as files, such as transcripts and images. Outputs have their
    /// own methods.
    pub fn staff_files(&self) -> impl Iterator<Item = &Attachment> {
        self.attachments.iter().filter(|attachment| {
            let name = attachment.name.as_str();
            OutputCompleteness::parse_attachment_name(name).is_none()
                && !HIDDEN_ATTACHMENTS.contains(&name)
        })
    }

    /// The output of this name, if it was kept.
    #[must_use]
    pub fn output(&self, name: &str) -> Option<Output<'_>> {
        self.outputs()
            .find_map(|(own, output)| (own == name).then_some(output))
    }
}

/// Returns whether a run printed the expected output, ignoring white space at the end of each line
/// and of the text.
#[must_use]
pub fn matches_expected_output(output: &[u8], expected: &[u8]) -> bool {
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
        assert!(matches_expected_output(b"a b \r\n\nc\n\n", b"a b\n\nc"));
        for other in ["a  b\nc", " a b\nc", "a b\n\nc", "A b\nc", "a b"] {
            assert!(
                !matches_expected_output(other.as_bytes(), b"a b\nc"),
                "{other:?}"
            );
        }
    }

    #[test]
    fn a_text_is_cut_between_characters() {
        assert_eq!(
            output_attachment(STDOUT, b"a\xc3".into(), true).content,
            b"a"
        );
        assert_eq!(
            output_attachment(STDOUT, b"a\xc3".into(), false).content,
            b"a\xc3"
        );
        assert_eq!(
            output_attachment(STDOUT, b"\xff\xc3".into(), true).content,
            b"\xff\xc3"
        );
    }
}
