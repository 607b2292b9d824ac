//! The settings for the interactions of one testcase, and their results other than the verdict.

use std::fmt::Write;

use judging::judgements::Attachment;

use crate::judge::judgement_runs::Judged;

/// How much is kept of the transcripts of all passes of a testcase.
const TRANSCRIPTS_BYTES: usize = 256 << 10;

/// The settings and transcripts of a testcase's interactions.
pub(in crate::judge) struct Conditions {
    /// The multiplier for the wall-time limit.
    pub(in crate::judge) wall_factor: u32,
    /// Whether the interaction is recorded.
    pub(super) recorded: bool,
    /// The transcripts so far.
    transcripts: String,
    /// Set if timing noise may have caused the verdict.
    pub(in crate::judge) doubtful: bool,
}

impl Conditions {
    pub(super) fn new(wall_factor: u32, recorded: bool) -> Self {
        Self {
            wall_factor,
            recorded,
            transcripts: String::new(),
            doubtful: false,
        }
    }

    /// Adds the transcript of a pass.
    pub(super) fn add(&mut self, pass: u32, transcript: &str) {
        let all = &mut self.transcripts;
        if pass > 1 {
            // Writing into a string cannot fail.
            let _ = writeln!(all, "--- pass {pass}");
        }
        let remaining = TRANSCRIPTS_BYTES.saturating_sub(all.len());
        all.push_str(&transcript[..transcript.floor_char_boundary(remaining)]);
    }

    /// Attaches the transcripts, if any were recorded. `of` is a heading that names the run.
    pub(super) fn attach(self, judged: &mut Judged, of: &str) {
        if self.recorded {
            let legend = "seconds since the start; < the validator, > the submission";
            judged.report.attachments.push(Attachment {
                name: "interaction.txt".to_owned(),
                content: format!("# {of}\n# {legend}\n{}", self.transcripts).into_bytes(),
            });
        }
    }
}
