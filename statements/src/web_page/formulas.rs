//! Finds the formulas that a web page leaves to MathJax or KaTeX.

use quick_xml::escape::escape;

use crate::budget;
use crate::patterns::pattern;

/// The delimiters of a page's formulas.
#[derive(Clone, Copy)]
pub(super) enum Notation {
    /// `$$$x$$$`, and four or six dollar signs for a displayed one, as in Polygon and Code Jam.
    ThreeDollars,
    /// `\(x\)`, `$x$`, `\[x\]` and `$$x$$`.
    Tex,
}

impl Notation {
    pub(super) fn of(source: &str) -> Self {
        match source.contains("$$$") {
            true => Self::ThreeDollars,
            false => Self::Tex,
        }
    }

    /// Escapes a text, and puts its formulas into the spans that [`crate::formulas`] converts.
    pub(super) fn mark_formulas(self, text: &str, is_code: bool) -> String {
        // Groups 1 and 2 are displayed. The `$` of a second price follows a space or precedes a
        // digit.
        let formulas = match self {
            Self::ThreeDollars => pattern!(
                r"(?s)\${6}((?:\\.|[^\\$])+)\${6}|\${4}((?:\\.|[^\\$])+)\${4}|\${3}((?:\\.|[^\\$])+)\${3}"
            ),
            Self::Tex if is_code => return escape(text).into_owned(),
            Self::Tex => pattern!(
                r"(?s)\$\$((?:\\.|[^\\$])+)\$\$|\\\[(.+?)\\\]|\\\((.+?)\\\)|\$([^\s$](?:[^$]*[^\s$])?)\$\B"
            ),
        };
        let mut html = String::new();
        let mut copied = 0;
        for found in formulas.captures_iter(text) {
            let mut groups = found.iter().enumerate();
            let Some((_, Some(whole))) = groups.next() else {
                continue;
            };
            let Some((group, tex)) = groups.find_map(|(group, tex)| Some((group, tex?))) else {
                continue;
            };
            // Each search can read to the end of the text. The caller discards a late result.
            if !budget::allows(html.len()) {
                break;
            }
            let kind = if group <= 2 { "display" } else { "inline" };
            html += &escape(&text[copied..whole.start()]);
            html += &format!(
                "<span class=\"math {kind}\">{}</span>",
                escape(tex.as_str())
            );
            copied = whole.end();
        }
        html + &escape(&text[copied..])
    }
}
