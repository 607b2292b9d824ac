//! Reads a validator's feedback directory. Only files with known names are read, each up to a size
//! limit.

use std::collections::HashMap;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use judging::checkers::Points;
use judging::invisible::InvisibleChar;
use judging::judgements::Attachment;
use judging::validators::{
    DIFF_POSITION, FEEDBACK_FILES, FEEDBACK_IMAGE_FILES, JUDGE_MESSAGE, NEXT_PASS_FILE, SCORE_FILE,
    SCORE_MULTIPLIER, TEAM_MESSAGE,
};
use sandboxes::excerpt::text_excerpt;
use sandboxes::outcome::CapturedOutput;
use sandboxes::sandbox::{CollectedFile, RequestedFile};

use super::traces::Trace;

/// How much of a message is kept with a verdict.
pub(super) const MESSAGE_BYTES: usize = 4 << 10;

/// What the validators wrote about one output.
#[derive(Clone, Debug, Default)]
pub(super) struct Feedback {
    pub(super) judge_message: Option<String>,
    pub(super) team_message: Option<String>,
    pub(super) score: Option<String>,
    pub(super) score_multiplier: Option<String>,
    /// Whether a checker was involved. Checkers report points instead of writing score files.
    pub(super) is_of_checker: bool,
    /// The points of a checker, if it gave any.
    pub(super) points: Option<Points>,
    /// Whether two validators gave different scores.
    pub(super) scores_differ: bool,
    /// An invisible character in a rejected output. It is reported to the contestant.
    pub(super) invisible: Option<InvisibleChar>,
    /// The input of the next pass.
    pub(super) next_pass: Option<Arc<File>>,
    /// Pictures and the position of the first difference.
    pub(super) attachments: Vec<Attachment>,
    /// Everything else that they wrote.
    pub(super) traces: Vec<Trace>,
}

/// Lists the files to collect from the directory. The input of the next pass is limited to
/// `next_pass_bytes`. It is removed from the directory, because the next pass starts without it
/// (2025-09, "Multi-pass validation").
pub(super) fn wanted(next_pass_bytes: u64) -> Vec<RequestedFile> {
    let named = |name: &str, max_bytes, remove| RequestedFile {
        name: name.to_owned(),
        max_bytes,
        remove,
    };
    let known = FEEDBACK_FILES.iter();
    let known = known.map(|file| named(file.name, file.cap_bytes, false));
    known
        .chain([named(NEXT_PASS_FILE, next_pass_bytes, true)])
        .collect()
}

impl Feedback {
    pub(super) fn read(files: Vec<CollectedFile>) -> Self {
        let mut contents: HashMap<String, (CollectedFile, Vec<u8>)> = HashMap::new();
        let mut next_pass = None;
        for file in files {
            if file.path == NEXT_PASS_FILE {
                next_pass = Some(Arc::new(file.file));
                continue;
            }
            let Some(known) = FEEDBACK_FILES.iter().find(|known| known.name == file.path) else {
                continue;
            };
            let len = usize::try_from(file.len.min(known.cap_bytes)).unwrap_or(0);
            let mut bytes = vec![0; len];
            // The file is a copy that was taken out of the sandbox. One that cannot be read is
            // treated as missing.
            if file.file.read_exact_at(&mut bytes, 0).is_ok() {
                contents.insert(file.path.clone(), (file, bytes));
            }
        }
        let text = |name: &str, cap| {
            let (_, bytes) = contents.get(name)?;
            Some(text_excerpt(String::from_utf8_lossy(bytes).trim_end(), cap))
        };
        let non_empty = |name, cap| text(name, cap).filter(|text| !text.is_empty());
        let texts = [JUDGE_MESSAGE, TEAM_MESSAGE, SCORE_FILE, SCORE_MULTIPLIER].into_iter();
        let traces = texts.filter_map(|known| {
            let (file, bytes) = contents.get(known.name)?;
            let shown_elsewhere = if known == JUDGE_MESSAGE {
                MESSAGE_BYTES
            } else {
                0
            };
            (bytes.len() > shown_elsewhere).then(|| {
                Trace::feedback(
                    known.name,
                    CapturedOutput::of_bytes(bytes.clone()),
                    file.len,
                )
            })
        });
        Self {
            traces: traces.collect(),
            judge_message: non_empty(JUDGE_MESSAGE.name, MESSAGE_BYTES),
            team_message: non_empty(TEAM_MESSAGE.name, MESSAGE_BYTES),
            score: text(SCORE_FILE.name, MESSAGE_BYTES),
            score_multiplier: text(SCORE_MULTIPLIER.name, MESSAGE_BYTES),
            next_pass,
            attachments: FEEDBACK_IMAGE_FILES
                .iter()
                .chain([&DIFF_POSITION])
                .filter_map(|known| {
                    let (file, bytes) = contents.get(known.name)?;
                    let whole = file.len <= known.cap_bytes;
                    Some(Attachment {
                        name: known.name.to_owned(),
                        content: match whole {
                            true => bytes.clone(),
                            // A truncated image would be useless.
                            false => format!("{} bytes, too large to store", file.len).into_bytes(),
                        },
                    })
                })
                .collect(),
            ..Self::default()
        }
    }

    /// Adds the feedback of a later validator.
    pub(super) fn merge(&mut self, later: Self) {
        fn joined(first: Option<String>, second: Option<String>) -> Option<String> {
            match (first, second) {
                (Some(first), Some(second)) => Some(format!("{first}\n{second}")),
                (first, second) => first.or(second),
            }
        }
        fn differ<T: PartialEq>(first: Option<T>, second: Option<T>) -> bool {
            first
                .zip(second)
                .is_some_and(|(first, second)| first != second)
        }
        let number = |text: &Option<String>| text.as_ref().map(|it| it.trim().parse::<f64>().ok());
        self.scores_differ |= later.scores_differ
            || differ(self.points, later.points)
            || differ(number(&self.score), number(&later.score))
            || differ(
                number(&self.score_multiplier),
                number(&later.score_multiplier),
            );
        self.is_of_checker |= later.is_of_checker;
        self.judge_message = joined(self.judge_message.take(), later.judge_message);
        self.team_message = joined(self.team_message.take(), later.team_message);
        self.score = self.score.take().or(later.score);
        self.score_multiplier = self.score_multiplier.take().or(later.score_multiplier);
        self.points = self.points.or(later.points);
        self.next_pass = self.next_pass.take().or(later.next_pass);
        self.attachments.extend(later.attachments);
        self.traces.extend(later.traces);
    }
}
