//! Numbers the figures of a TeX source and resolves references to them. pandoc shows no numbers,
//! and loses captions where a figure has several pictures.

use std::collections::HashMap;

use regex_lite::Captures;

use crate::patterns::in_tex;

#[derive(Default)]
struct Numbering {
    /// For each open environment, whether it is a subfigure.
    open: Vec<bool>,
    figures: u32,
    parts: u8,
    /// The number of the last caption.
    last: String,
    labels: HashMap<String, String>,
}

/// Rewrites `source` to use the environments and captions of `macros.tex`. `word` precedes each
/// figure number.
pub(crate) fn number(source: &str, word: &str) -> String {
    let mut state = Numbering::default();
    let commands = in_tex!(
        r"\\begin\{(?<begin>figure\*?\}(?:\s*\[[^\]]*\])?|(?:wrap|sub)figure\}(?:\[[^\]]*\]|\{[^}]*\})*)|\\end\{(?<end>wrap|sub|)figure\*?\}|\\(?<caption>captionof\{figure\}|(?:sub)?caption\b\*?)(?:\[[^\]]*\])?|\\label\{(?<label>[^}]*)\}"
    );
    let source = commands.replace_all(source, |it: &Captures<'_>| {
        state.meet(it, word).unwrap_or_else(|| it[0].to_owned())
    });
    let references = in_tex!(r"\\(auto|c|C|)ref\{([^}]*)\}");
    let resolve =
        |it: &Captures<'_>| match it.get(2).and_then(|label| state.labels.get(label.as_str())) {
            Some(number) if it[1].is_empty() => number.clone(),
            Some(number) => format!("{word}~{number}"),
            None => it[0].to_owned(),
        };
    references.replace_all(&source, resolve).into_owned()
}

impl Numbering {
    fn meet(&mut self, command: &Captures<'_>, word: &str) -> Option<String> {
        let group = |name| command.name(name).map(|it| it.as_str());
        let environment = |kind: &str| {
            if kind.starts_with("wrap") {
                "sidefigure"
            } else {
                "plainfigure"
            }
        };
        if let Some(kind) = group("begin") {
            self.open.push(kind.starts_with("sub"));
            return Some(format!("\\begin{{{}}}\\relax ", environment(kind)));
        }
        if let Some(kind) = group("end") {
            self.open.pop();
            return Some(format!("\\end{{{}}}", environment(kind)));
        }
        if let Some(label) = group("label").filter(|_| !self.open.is_empty()) {
            self.labels.insert(label.to_owned(), self.last.clone());
            return Some(String::new());
        }
        let caption = group("caption").filter(|it| !self.open.is_empty() || it.ends_with('}'))?;
        let before = if caption.ends_with('*') {
            String::new()
        } else if self.open.last() == Some(&true) || caption.starts_with("sub") {
            let letter = char::from(b'a' + self.parts);
            self.parts = (self.parts + 1) % 26;
            self.last = format!("{}{letter}", self.figures + 1);
            format!("({letter}) ")
        } else {
            (self.figures, self.parts) = (self.figures + 1, 0);
            self.last = self.figures.to_string();
            format!("{word}~{}: ", self.last)
        };
        Some(format!("\\numberedcaption{{{before}}}"))
    }
}
