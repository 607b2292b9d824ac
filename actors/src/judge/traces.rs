//! Keeps what a program and its validators wrote, as evidence for the jury.
//!
//! **Invariant**: a judgement keeps at most twice [`JUDGEMENT_BYTES`] and twice [`IMAGE_BYTES`], so
//! that its verdict fits into a message of the broker.

use std::cell::Cell;

use judging::judgements::Attachment;
use judging::outputs::{
    JURY_PREFIX, RETURN_VALUE, STDERR, STDOUT, VALIDATOR_PREFIX, output_attachment,
};
use judging::submissions::Submission;
use sandboxes::excerpt::excerpt;
use sandboxes::outcome::{CapturedOutput, Outcome, RunStopReason};

use super::max_min::max_min_shares;

/// The budget for failed testcases, and again for all others.
const JUDGEMENT_BYTES: u64 = 2 << 20;
/// The same for the images that validators draw.
const IMAGE_BYTES: usize = 3 << 20;
/// The budget of a testcase that the jury is likely to look at.
const LARGE_BYTES: u64 = 128 << 10;
/// The budget of other testcases. It fits into a row of the store, so it costs no file.
const SMALL_BYTES: u64 = 3 << 10;
const OUTPUT_BYTES: u64 = 64 << 10;
const VALIDATOR_FILE_BYTES: u64 = 16 << 10;
const VALIDATOR_FILES: usize = 16;

/// Something that a program or a validator wrote.
#[derive(Clone, Debug)]
pub(super) struct Trace {
    name: String,
    content: CapturedOutput,
    /// Whether more was written than `content` has.
    is_cut: bool,
}

impl Trace {
    pub(super) fn stdout(outcome: &Outcome) -> Self {
        Self {
            name: STDOUT.to_owned(),
            content: outcome.stdout.clone(),
            is_cut: outcome.stop == Some(RunStopReason::OutputLimit),
        }
    }

    pub(super) fn stderr(outcome: &Outcome) -> Self {
        let kept = excerpt(&outcome.stderr, VALIDATOR_FILE_BYTES as usize);
        Self {
            name: STDERR.to_owned(),
            is_cut: (kept.len() as u64) < outcome.stderr_len,
            content: CapturedOutput::of_bytes(kept),
        }
    }

    /// A submitted answer, which takes the place of an output.
    pub(super) fn answer(content: CapturedOutput) -> Self {
        Self {
            name: STDOUT.to_owned(),
            content,
            is_cut: false,
        }
    }

    pub(super) fn return_value(content: CapturedOutput) -> Self {
        Self {
            name: RETURN_VALUE.to_owned(),
            content,
            is_cut: false,
        }
    }

    /// A file from a validator's feedback directory, which has `len` bytes in all.
    pub(super) fn feedback(path: &str, content: CapturedOutput, len: u64) -> Self {
        Self {
            name: format!("{VALIDATOR_PREFIX}feedback/{path:.100}"),
            is_cut: content.len < len,
            content,
        }
    }

    /// The standard output and error of a validator, unless they are empty.
    pub(super) fn of_validator(outcome: &Outcome) -> impl Iterator<Item = Self> {
        let both = [Self::stdout(outcome), Self::stderr(outcome)].into_iter();
        both.filter(|it| it.content.len > 0).map(|it| Self {
            name: [VALIDATOR_PREFIX, &it.name].concat(),
            ..it
        })
    }

    pub(super) fn is_of_validator(&self) -> bool {
        self.name.starts_with(VALIDATOR_PREFIX)
    }

    /// Drops what no budget would keep. Returns `None` if the trace cannot be read.
    pub(super) fn shortened(self) -> Option<Self> {
        let bytes = self.wanted_bytes() as u64;
        Some(Self {
            is_cut: self.is_cut || bytes < self.content.len,
            content: CapturedOutput::of_bytes(self.content.read_prefix(bytes).ok()?),
            name: self.name,
        })
    }

    fn wanted_bytes(&self) -> usize {
        let max = match self.is_of_validator() {
            true => VALIDATOR_FILE_BYTES,
            false => OUTPUT_BYTES,
        };
        self.content.len.min(max) as usize
    }
}

/// Decides how much of each testcase's traces one judgement keeps.
pub(super) struct TraceBudget {
    /// The budget of an accepted testcase.
    accepted: u64,
    /// The budget of a failed testcase, once `large_left` is used up.
    failed: u64,
    large_left: Cell<u64>,
    /// The bytes left for the images of failed testcases, and of accepted ones.
    images_left: [Cell<usize>; 2],
    /// Whether the jury asked for this judgement in order to see everything.
    pub(super) is_rerun: bool,
}

impl TraceBudget {
    pub(super) fn new(submission: &Submission, testcases: usize) -> Self {
        let share = JUDGEMENT_BYTES / (testcases as u64).max(1);
        let is_rerun = submission.extras.rerun_with.is_some();
        let original = submission.extras.original.as_ref();
        let in_contest = submission.contest.is_some() || original.is_some_and(|it| it.in_contest);
        let has_jury = is_rerun || in_contest;
        let each = share.min(if is_rerun { LARGE_BYTES } else { SMALL_BYTES });
        Self {
            accepted: if has_jury { each } else { 0 },
            failed: each,
            images_left: [IMAGE_BYTES; 2].map(Cell::new),
            large_left: Cell::new(if has_jury { JUDGEMENT_BYTES } else { 0 }),
            is_rerun,
        }
    }

    /// Replaces the images that exceed the judgement's budget with a note.
    pub(super) fn keep_images(
        &self,
        mut images: Vec<Attachment>,
        is_accepted: bool,
    ) -> Vec<Attachment> {
        let left = &self.images_left[usize::from(is_accepted)];
        for image in &mut images {
            match left.get().checked_sub(image.content.len()) {
                Some(rest) => left.set(rest),
                None => {
                    image.name.push_str(".omitted.txt");
                    image.content = b"the judgement has too many images to keep all\n".to_vec();
                }
            }
        }
        images
    }

    /// Returns the attachments of a testcase. A trace that cannot be read is left out, because
    /// evidence must never cost a verdict.
    pub(super) fn keep(&self, mut traces: Vec<Trace>, is_accepted: bool) -> Vec<Attachment> {
        let is_large = !is_accepted && self.large_left.get() >= LARGE_BYTES;
        let budget = match (is_large, is_accepted) {
            (true, _) => LARGE_BYTES,
            (false, true) => self.accepted,
            (false, false) => self.failed,
        };
        if budget == 0 {
            return Vec::new();
        }
        let mut of_validators = 0;
        traces.retain(|it| {
            of_validators += usize::from(it.is_of_validator());
            !it.is_of_validator() || of_validators <= VALIDATOR_FILES
        });
        let wanted = Vec::from_iter(traces.iter().map(Trace::wanted_bytes));
        let shares = max_min_shares(&wanted, budget as usize);
        if is_large {
            let used = shares.iter().sum::<usize>() as u64;
            self.large_left.set(self.large_left.get() - used);
        }
        let kept = traces.into_iter().zip(shares).filter_map(|(trace, bytes)| {
            let content = match trace.name.ends_with(STDERR) {
                true => excerpt(&trace.content.bytes().ok()?, bytes),
                false => trace.content.read_prefix(bytes as u64).ok()?,
            };
            let is_cut = trace.is_cut || (bytes as u64) < trace.content.len;
            Some(output_attachment(
                &[JURY_PREFIX, &trace.name].concat(),
                content,
                is_cut,
            ))
        });
        kept.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use store::samples::submission;

    /// Returns the bytes that are kept of each of 1,000 testcases with long traces.
    fn kept(contest: Option<&str>, is_accepted: bool) -> Vec<u64> {
        let mut one = submission(1, "ada");
        one.contest = contest.map(Into::into);
        let trace_budget = TraceBudget::new(&one, 1000);
        let long = CapturedOutput::of_bytes(vec![b'x'; 100_000]);
        let mut traces = vec![Trace::feedback("log", long.clone(), long.len); 30];
        traces.push(Trace::return_value(long));
        let sizes = (0..1000).map(|_| {
            let kept = trace_budget.keep(traces.clone(), is_accepted);
            assert!([0, VALIDATOR_FILES + 1].contains(&kept.len()));
            kept.iter().map(|it| it.content.len() as u64).sum()
        });
        sizes.collect()
    }

    #[test]
    fn trace_budget_of_a_judgement_is_bounded_and_covers_every_failed_run() {
        let failed = kept(Some("final"), false);
        assert_eq!(
            (failed[0], failed[999]),
            (LARGE_BYTES, JUDGEMENT_BYTES / 1000)
        );
        assert!(failed.iter().sum::<u64>() <= 2 * JUDGEMENT_BYTES);
        assert_eq!(kept(None, false)[0], JUDGEMENT_BYTES / 1000);
        assert_eq!(kept(None, true)[0], 0);
    }
}
