//! Converts the examples of `olymp.sty`: `\exmp{INPUT}{OUTPUT}` and `\exmpfile{FILE}{FILE}`.
//!
//! **Invariant**: an example is left out only if the page shows it among the package's samples.

use regex_lite::Captures;

use crate::directory::{self, Directory};
use crate::patterns::{in_tex, pattern};
use crate::samples::Sample;
use crate::words;

/// Replaces the examples by TeX that pandoc knows.
pub(crate) fn expand(source: &str, language: &str, directory: &mut Directory<'_, '_>) -> String {
    if !source.contains(r"\exmp") {
        return source.to_owned();
    }
    let commands = in_tex!(
        r"(?<frame>\\(?:begin|end)\{example\w*\})|\\exmp(?<files>file)?[\s%]*\{(?<input>(?:\\[\s\S]|[^\\{}]|\{[^{}]*\})*)\}[\s%]*\{(?<output>(?:\\[\s\S]|[^\\{}]|\{[^{}]*\})*)\}"
    );
    let [input_word, output_word, ..] = words::of(language);
    let mut number = 0;
    let replace = |it: &Captures<'_>| {
        let Some((input, output)) = it.name("input").zip(it.name("output")) else {
            return it.name("frame").map_or(&it[0], |_| r"\relax ").to_owned();
        };
        number += 1;
        let arguments = [input.as_str(), output.as_str()];
        let has_files = it.name("files").is_some();
        let texts = arguments.map(|argument| match has_files {
            true => directory::text(&directory.find(argument)?).ok(),
            false => plain_text(argument),
        });
        let is_shown = match &texts {
            [Some(input), Some(output)] => {
                directory.samples.iter().any(|it| shows(it, input, output))
            }
            // Importers turn such files into samples.
            _ => has_files && number <= directory.samples.len(),
        };
        if is_shown {
            return r"\relax ".to_owned();
        }
        let [input, output] = [0, 1].map(|side| match &texts[side] {
            Some(text) => format!(
                "\\begin{{verbatim}}\n{}\n\\end{{verbatim}}",
                text.trim_end()
            ),
            None if has_files => {
                directory
                    .record_missing(&format!("the example {} cannot be read", arguments[side]));
                String::new()
            }
            None => arguments[side].trim().replace('\n', "\n\n"),
        });
        let caption = |word: &str| format!("\n\n\\textbf{{{word} {number}}}\n\n");
        format!(
            "{}{input}{}{output}\n\n",
            caption(input_word),
            caption(output_word)
        )
    };
    commands.replace_all(source, replace).into_owned()
}

/// Returns the text of an argument, or `None` if it has formulas or commands.
fn plain_text(argument: &str) -> Option<String> {
    if let Some(included) = argument.trim().strip_prefix("\\begin{verbatim}\n") {
        return included.strip_suffix(r"\end{verbatim}").map(str::to_owned);
    }
    let mut is_plain = true;
    let pieces = pattern!(r"\\([#$%&_{} ])|(\\\\ *\r?\n?)|(~)|%.*\n?|[{}]|([\\$])");
    let text = pieces.replace_all(argument, |it: &Captures<'_>| {
        is_plain &= it.get(4).is_none();
        let escaped = it.get(1).map(|found| found.as_str());
        let space = it.get(2).map(|_| "\n").or(it.get(3).map(|_| " "));
        escaped.or(space).unwrap_or_default().to_owned()
    });
    is_plain.then(|| text.trim_start_matches(['\r', '\n']).to_owned())
}

/// Whether a sample has these texts, apart from white space.
pub(crate) fn shows(sample: &Sample, input: &str, output: &str) -> bool {
    let is_same = |shown: Option<&str>, text: &str| {
        shown
            .unwrap_or_default()
            .split_whitespace()
            .eq(text.split_whitespace())
    };
    is_same(sample.input.as_deref(), input) && is_same(sample.output.as_deref(), output)
}
