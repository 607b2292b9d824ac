//! A random small problem, the bytes that an editor saves for it, and what Gavel must make of it.
//!
//! The task is to print each line of the input between angle brackets, so a right program fails on
//! any byte-order mark, carriage return or missing last line break.

use serde_json::{Value, json};

use crate::common::random::Random;

const WORDS: [&str; 6] = ["otter", "7", "-12", "Größe", "café", "x=y"];
/// The right program, one that prints everything in one line, and one that fails on the word `far`.
pub(super) const PROGRAMS: [&str; 3] = [
    r#"while read -r word; do echo "<$word>"; done"#,
    r#"while read -r word; do printf '<%s> ' "$word"; done; echo"#,
    r#"while read -r word; do [ "$word" = far ] || echo "<$word>"; done"#,
];
pub(super) const GROUPS: [(&str, u32); 2] = [("near", 30), ("far", 70)];

/// How an editor saves text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Editor {
    encoding: Encoding,
    has_crlf: bool,
    has_last_break: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Encoding {
    Utf8,
    MarkedUtf8,
    Utf16Le,
    Utf16Be,
}

/// A mistake in the saved files. It concerns the last testcase, unless it names another part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mistake {
    AnswerInCodePage,
    StatementInCodePage,
    MissingAnswer,
    /// Notepad has added `.txt` to the names of the input and the answer.
    MisnamedTest,
    /// It has done so to the file with the comparison.
    MisnamedSettings,
}

#[derive(Clone, Debug)]
pub(super) struct Test {
    pub(super) input: String,
    pub(super) answer: String,
    pub(super) is_sample: bool,
    pub(super) group: Option<&'static str>,
    pub(super) input_editor: Editor,
    pub(super) answer_editor: Editor,
}

#[derive(Clone, Debug)]
pub(super) struct Problem {
    pub(super) seed: u64,
    pub(super) time_limit_ms: u32,
    pub(super) memory_mib: u32,
    pub(super) comparison: &'static str,
    pub(super) tests: Vec<Test>,
    pub(super) statement: String,
    /// Saves the settings and the statement.
    pub(super) editor: Editor,
    pub(super) mistake: Option<Mistake>,
}

pub(super) fn pick<T: Copy>(random: &mut Random, all: &[T]) -> T {
    all[random.below(all.len())]
}

impl Editor {
    const LINUX: Self = Self {
        encoding: Encoding::Utf8,
        has_crlf: false,
        has_last_break: true,
    };

    pub(super) fn random(random: &mut Random) -> Self {
        use Encoding::{MarkedUtf8, Utf8, Utf16Be, Utf16Le};
        Self {
            encoding: pick(random, &[Utf8, Utf8, MarkedUtf8, Utf16Le, Utf16Be]),
            has_crlf: random.below(3) > 0,
            has_last_break: random.below(2) == 0,
        }
    }

    /// Returns the text as a script gets it that reads the file and sends it as JSON.
    pub(super) fn typed(self, text: &str) -> String {
        let text = match self.has_last_break {
            true => text,
            false => text.trim_end_matches('\n'),
        };
        let mark = if self.encoding == Encoding::Utf8 {
            ""
        } else {
            "\u{feff}"
        };
        let line_break = if self.has_crlf { "\r\n" } else { "\n" };
        format!("{mark}{}", text.replace('\n', line_break))
    }

    pub(super) fn saved(self, text: &str) -> Vec<u8> {
        let text = self.typed(text);
        match self.encoding {
            Encoding::Utf8 | Encoding::MarkedUtf8 => text.into_bytes(),
            Encoding::Utf16Le => text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            Encoding::Utf16Be => text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        }
    }
}

/// Encodes text in Windows-1252, which has the letters of these problems where Unicode has them.
pub(super) fn in_code_page(text: &str) -> Vec<u8> {
    text.chars().map(|it| u8::try_from(it).unwrap()).collect()
}

impl Test {
    pub(super) fn new(random: &mut Random, words: &[&str]) -> Self {
        Self {
            input: words.iter().map(|word| format!("{word}\n")).collect(),
            answer: words.iter().map(|word| format!("<{word}>\n")).collect(),
            is_sample: false,
            group: None,
            input_editor: Editor::random(random),
            answer_editor: Editor::random(random),
        }
    }

    pub(super) fn to_json(&self) -> Value {
        json!({"input": self.input_editor.typed(&self.input), "sample": self.is_sample,
            "output": self.answer_editor.typed(&self.answer), "group": self.group})
    }

    /// Returns what Gavel must show of it.
    pub(super) fn expected(&self) -> Value {
        json!({"input": self.input, "output": self.answer, "sample": self.is_sample,
            "group": self.group})
    }
}

impl Problem {
    /// Any [`Problem::KINDS`] consecutive seeds give every mistake, and every comparison with and
    /// without groups.
    pub(super) const KINDS: u64 = 12;

    pub(super) fn new(seed: u64) -> Self {
        use Mistake::{
            AnswerInCodePage, MisnamedSettings, MisnamedTest, MissingAnswer, StatementInCodePage,
        };
        let random = &mut Random::new(seed);
        let (comparison, has_groups, mistake) = match seed % Self::KINDS {
            0 | 1 => ("tokens", false, None),
            2 => ("lines", false, None),
            3 => ("exact", false, None),
            4 => ("tokens", true, None),
            5 => ("lines", true, None),
            6 => ("exact", true, None),
            7 => ("tokens", false, Some(AnswerInCodePage)),
            8 => ("lines", false, Some(StatementInCodePage)),
            9 => ("tokens", false, Some(MissingAnswer)),
            10 => ("lines", false, Some(MisnamedTest)),
            _ => ("lines", false, Some(MisnamedSettings)),
        };
        let samples = random.below(2);
        let count = samples + 2 + random.below(2);
        let mut tests = Vec::new();
        for index in 0..count {
            let is_last = index + 1 == count;
            // The number makes the inputs differ, and line 2 of the last answer is not ASCII.
            let number = index.to_string();
            let mut words = vec![number.as_str()];
            words.extend(if is_last {
                vec!["Größe", "far"]
            } else {
                vec!["near"]
            });
            words.extend((0..random.below(3)).map(|_| pick(random, &WORDS)));
            let mut test = Test::new(random, &words);
            test.is_sample = index < samples;
            test.group = (has_groups && !test.is_sample).then_some(GROUPS[usize::from(is_last)].0);
            // Only here, a comparison of bytes has verdicts that are known.
            if comparison == "exact" && has_groups {
                (test.input_editor, test.answer_editor) = (Editor::LINUX, Editor::LINUX);
            }
            tests.push(test);
        }
        Self {
            seed,
            time_limit_ms: pick(random, &[2000, 3500, 5000]),
            memory_mib: pick(random, &[64, 100, 256]),
            comparison,
            tests,
            statement: format!("Problem {seed}\nGröße zählt.\n"),
            editor: Editor::random(random),
            mistake,
        }
    }

    pub(super) fn has_groups(&self) -> bool {
        self.tests.iter().any(|test| test.group.is_some())
    }

    /// Whether files and typed testcases differ, because a comparison of bytes keeps the files.
    pub(super) fn keeps_bytes(&self) -> bool {
        self.comparison == "exact" && !self.has_groups()
    }

    /// Returns the verdict and the score of each of the [`PROGRAMS`].
    pub(super) fn expected_verdicts(&self) -> Value {
        let ignores_lines = self.comparison == "tokens";
        let one_line = if ignores_lines { "AC" } else { "WA" };
        match self.has_groups() {
            true => json!([100.0, if ignores_lines { 100.0 } else { 0.0 }, 30.0]),
            false => json!(["AC", one_line, "WA"]),
        }
    }
}
