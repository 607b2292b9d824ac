//! Makes a verdict's report fit into a message.

use crate::judgements::{Attachment, VerdictReport};
use crate::outputs::{OutputCompleteness, output_attachment};

/// No message is cut below this many bytes, and no smaller attachment is removed.
const MIN_PART_BYTES: usize = 64;
const SHORTENED: &str = "the report was too large, so its largest parts were cut or removed";

impl VerdictReport {
    /// Cuts the largest outputs and messages, and removes other large attachments, until the report
    /// has at most `max_bytes` as JSON. Verdicts, scores and measurements stay. Returns whether it
    /// fits.
    pub fn shrink_to(&mut self, max_bytes: usize) -> bool {
        let fits = |it: &Self| serde_json::to_vec(it).is_ok_and(|json| json.len() <= max_bytes);
        let mut part_bytes = max_bytes;
        while !fits(self) {
            while !self.cut_parts(part_bytes.max(MIN_PART_BYTES)) {
                if part_bytes <= MIN_PART_BYTES {
                    return false;
                }
                part_bytes /= 2;
            }
            match &mut self.staff_message {
                Some(note) if note.ends_with(SHORTENED) => {}
                Some(note) => *note = format!("{note}; {SHORTENED}"),
                None => self.staff_message = Some(SHORTENED.to_owned()),
            }
        }
        true
    }

    /// Returns whether a part was larger than `max_bytes`.
    fn cut_parts(&mut self, max_bytes: usize) -> bool {
        let mut has_cut = false;
        let mut texts = Vec::from_iter(self.compile.as_mut().map(|it| &mut it.message));
        for run in &mut self.runs {
            texts.push(&mut run.message);
            texts.extend(&mut run.judge_message);
            run.attachments.retain_mut(|it| {
                let is_large = it.content.len() > max_bytes;
                has_cut |= is_large;
                !is_large || cut_output(it, max_bytes)
            });
        }
        for text in texts.into_iter().filter(|it| it.len() > max_bytes) {
            text.truncate(text.floor_char_boundary(max_bytes));
            has_cut = true;
        }
        has_cut
    }
}

/// Returns false for other attachments, such as pictures, of which a part is useless.
fn cut_output(attachment: &mut Attachment, max_bytes: usize) -> bool {
    let Some((_, name)) = OutputCompleteness::parse_attachment_name(&attachment.name) else {
        return false;
    };
    *attachment = output_attachment(name, attachment.content[..max_bytes].to_vec(), true);
    true
}
