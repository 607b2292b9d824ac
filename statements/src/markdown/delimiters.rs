//! Takes the formulas out of Markdown before it is parsed, so that their bars, asterisks and line
//! breaks are not read as markup. Each leaves a placeholder.
//!
//! The delimiters are ambiguous: `$` is also a currency, and `\(` is also an escaped bracket. What
//! does not look like a formula stays text.

use std::ops::Range;

use pulldown_cmark::{Event, Parser, Tag};

use super::OPTIONS;
use crate::budget;
use crate::patterns::pattern;

/// A placeholder is the index of its formula between these noncharacters.
pub(super) const FORMULA_START: char = '\u{fdd0}';
pub(super) const FORMULA_END: char = '\u{fdd1}';
/// Stands for a `|` in inline code, which would end a table cell.
pub(super) const BAR: char = '\u{fdd2}';
/// How far the end of a formula or of inline code is searched. It is more than can be converted, so
/// that a long formula is reported as one.
const MAX_SEARCHED_BYTES: usize = 8000;

pub(super) struct Formula {
    pub(super) tex: String,
    pub(super) is_display: bool,
    /// The source with its delimiters.
    pub(super) written: String,
}

/// Returns the source with placeholders, and its formulas. With `has_tildes`, `~x~` is one too.
pub(super) fn extract(source: &str, has_tildes: bool) -> (String, Vec<Formula>) {
    let source = source.replace([FORMULA_START, FORMULA_END, BAR], "\u{fffd}");
    let mut scanner = Scanner {
        source: &source,
        layout: Layout::of(&source),
        has_tildes,
        uses_parentheses: false,
    };
    let (text, formulas) = scanner.scan();
    let is_evidence = |it: &Formula| it.written.starts_with(r"\(") && has_tex_syntax(&it.tex);
    scanner.uses_parentheses = formulas.iter().any(is_evidence);
    match scanner.uses_parentheses {
        true => scanner.scan(),
        false => (text, formulas),
    }
}

/// The places that formulas and inline code cannot cross. All lists are sorted.
#[derive(Default)]
struct Layout {
    /// Code blocks and link definitions.
    verbatim: Vec<Range<usize>>,
    /// The starts of those, blank lines, and the borders of table rows and cells.
    block_ends: Vec<usize>,
    /// The same, and the starts of list items and headings. Only displayed formulas cross these.
    inline_ends: Vec<usize>,
}

impl Layout {
    fn of(source: &str) -> Self {
        let mut layout = Self::default();
        let parser = Parser::new_ext(source, OPTIONS);
        let definitions = parser.reference_definitions().iter();
        layout.verbatim = definitions.map(|(_, it)| it.span.clone()).collect();
        for (event, range) in parser.into_offset_iter() {
            if matches!(event, Event::Start(Tag::CodeBlock(_))) {
                layout.verbatim.push(range);
            }
        }
        layout.verbatim.sort_by_key(|range| range.start);
        layout.block_ends = layout.verbatim.iter().map(|range| range.start).collect();
        layout.add_lines(source);
        layout.block_ends.push(source.len());
        layout.block_ends.sort_unstable();
        layout.inline_ends.extend_from_slice(&layout.block_ends);
        layout.inline_ends.sort_unstable();
        layout
    }

    fn add_lines(&mut self, source: &str) {
        let mut lines = source.split_inclusive('\n').peekable();
        let mut start = 0;
        let mut columns = None;
        while let Some(line) = lines.next() {
            let content = line.trim_start_matches([' ', '\t', '>']).trim_end();
            let end = start + line.len();
            if content.is_empty() {
                self.block_ends.push(start);
                columns = None;
            } else if content.starts_with('#') {
                self.inline_ends.extend([start, end]);
            } else if pattern!(r"^(?:[-+*]|\d{1,9}[.)])[ \t]").is_match(content) {
                self.inline_ends.push(start);
            }
            // The parser cannot tell, because a bar in the heading's formulas hides the table.
            if let Some(next) = lines.peek().filter(|next| is_table_rule(next)) {
                columns = Some(count_cells(next));
            }
            if columns.is_some() {
                self.block_ends.extend([start, end]);
            }
            // In `| 5$ | 6$ |`, every bar is needed for the columns.
            if columns.is_some_and(|columns| columns == count_cells(line)) {
                self.block_ends.extend(bars(line).map(|at| start + at));
            }
            start = end;
        }
    }
}

fn is_table_rule(line: &str) -> bool {
    line.contains('|') && line.contains('-') && line.chars().all(|it| "|-:> \t\n".contains(it))
}

/// Returns the positions of the bars that are not escaped.
fn bars(line: &str) -> impl Iterator<Item = usize> {
    let all = line.match_indices('|').map(|(at, _)| at);
    all.filter(move |at| !line[..*at].ends_with('\\'))
}

fn count_cells(row: &str) -> usize {
    let row = row.trim_start_matches([' ', '\t', '>']).trim_end();
    let inner = bars(row).filter(|at| *at > 0 && at + 1 < row.len());
    inner.count() + 1
}

struct Scanner<'a> {
    source: &'a str,
    layout: Layout,
    has_tildes: bool,
    /// Whether the author evidently writes formulas between `\(` and `\)`.
    uses_parentheses: bool,
}

/// The text between two delimiters, with its surroundings.
struct Candidate<'a> {
    before: &'a str,
    written: &'a str,
    inner: &'a str,
    after: &'a str,
    is_display: bool,
}

impl<'a> Scanner<'a> {
    fn scan(&self) -> (String, Vec<Formula>) {
        let mut text = String::with_capacity(self.source.len());
        let mut formulas = Vec::new();
        let mut verbatim = self.layout.verbatim.iter().peekable();
        let mut at = 0;
        while at < self.source.len() {
            if let Some(range) = verbatim.next_if(|range| range.start <= at) {
                let end = range.end.max(at);
                text.push_str(&self.source[at..end]);
                at = end;
            } else if let Some(found) = self.formula_at(at) {
                text.push_str(&format!("{FORMULA_START}{}{FORMULA_END}", formulas.len()));
                at += found.written.len();
                formulas.push(found.into_formula());
            } else {
                at += copy_text(self.rest(at, &self.layout.inline_ends), &mut text);
            }
        }
        (text, formulas)
    }

    /// Returns the source from `at` to the next of `ends`. It is not empty.
    fn rest(&self, at: usize, ends: &[usize]) -> &'a str {
        &self.source[at..ends[ends.partition_point(|end| *end <= at)]]
    }

    fn formula_at(&self, at: usize) -> Option<Candidate<'a>> {
        let rest = &self.source[at..];
        let inline = |open, close| self.between(at, open, close, false);
        let display = |open, close| self.between(at, open, close, true);
        match rest.as_bytes() {
            [b'$', b'$', b'$', b'$', ..] => None,
            [b'$', b'$', b'$', ..] => inline("$$$", "$$$").filter(Candidate::fits_dollars),
            [b'$', b'$', ..] => display("$$", "$$").filter(Candidate::fits_dollars),
            [b'$', b'`', ..] => inline("$`", "`$"),
            [b'$', ..] => inline("$", "$").filter(Candidate::fits_dollars),
            [b'~', b'~', ..] => None,
            [b'~', ..] if self.has_tildes => inline("~", "~").filter(|it| !it.is_prose()),
            [b'\\', b'(', ..] => {
                inline(r"\(", r"\)").filter(|it| it.fits_parentheses(self.uses_parentheses))
            }
            [b'\\', b'[', ..] => display(r"\[", r"\]").filter(Candidate::fits_brackets),
            [b'\\', b'b', ..] => {
                let begin = pattern!(r"^\\begin(\{(?:equation|align|gather|eqnarray)\*?\})");
                let begin = begin.captures(rest)?;
                let found = self.between(at, &begin[0], &format!(r"\end{}", &begin[1]), true)?;
                Some(Candidate {
                    inner: found.written,
                    ..found
                })
            }
            _ => None,
        }
    }

    fn between(
        &self,
        at: usize,
        open: &str,
        close: &str,
        is_display: bool,
    ) -> Option<Candidate<'a>> {
        let rest = match is_display {
            true => self.rest(at, &self.layout.block_ends),
            false => self.rest(at, &self.layout.inline_ends),
        };
        // A source can consist of nothing but opening delimiters.
        let inside = rest.strip_prefix(open).filter(|_| !budget::is_spent())?;
        let inner = &inside[..find_end(inside.as_bytes(), close.as_bytes())?];
        let end = at + open.len() + inner.len() + close.len();
        (!inner.trim().is_empty()).then(|| Candidate {
            before: &self.source[..at],
            written: &self.source[at..end],
            inner,
            after: &self.source[end..],
            is_display,
        })
    }
}

/// Finds the closing delimiter outside braces. Inline code before it rules out a formula.
fn find_end(text: &[u8], close: &[u8]) -> Option<usize> {
    let mut depth = 0_usize;
    let mut at = 0;
    while at < text.len().min(MAX_SEARCHED_BYTES) {
        match text[at] {
            _ if depth == 0 && text[at..].starts_with(close) => return Some(at),
            b'`' if depth == 0 => return None,
            b'\\' => at += 1,
            b'{' => depth += 1,
            b'}' => depth = depth.saturating_sub(1),
            _ => {}
        }
        at += 1;
    }
    None
}

/// Copies the piece at the start of `rest` in which no formula begins, and returns its length.
fn copy_text(rest: &str, text: &mut String) -> usize {
    let run = |byte: u8| rest.bytes().take_while(|it| *it == byte).count();
    let length = match rest.as_bytes() {
        [b'\\', next, ..] if next.is_ascii_punctuation() => 2,
        [byte @ (b'$' | b'~'), ..] => run(*byte),
        [b'`', ..] => {
            let code = &rest[..code_length(rest, run(b'`'))];
            let mut copied = 0;
            for bar in bars(code) {
                text.push_str(&code[copied..bar]);
                text.push(BAR);
                copied = bar + 1;
            }
            text.push_str(&code[copied..]);
            return code.len();
        }
        [b']', b'(', ..] => {
            let target = pattern!(
                r#"^(\]\([^\s()$\\./]*[./](?:[^\s()]|\([^\s()]*\))*)(?:( =[\d%]*x[\d%]*)| "[^"\n]*")?\)"#
            );
            match target.captures(rest) {
                // The size in Hydro's `![](a.png =200x)` would keep it from being an image.
                Some(found) if found.get(2).is_some() => {
                    text.extend([&found[1], ")"]);
                    return found[0].len();
                }
                Some(found) => found[0].len(),
                None => 1,
            }
        }
        [b'<', ..] => {
            let tag = pattern!(r"(?i)^<(?:img\s[^<>]*|(?:https?|mailto):[^<>\s]*)>");
            tag.find(rest).map_or(1, |found| found.end())
        }
        _ => rest.chars().next().map_or(1, char::len_utf8),
    };
    text.push_str(&rest[..length]);
    length
}

/// Returns the length of inline code that opens with this many backticks, or only theirs if it is
/// never closed.
fn code_length(text: &str, backticks: usize) -> usize {
    let mut at = backticks;
    while at < MAX_SEARCHED_BYTES
        && let Some(distance) = text[at..].find('`')
    {
        let run = text[at + distance..].bytes().take_while(|it| *it == b'`');
        let run = run.count();
        at += distance + run;
        if run == backticks {
            return at;
        }
    }
    backticks
}

impl Candidate<'_> {
    /// Rules out prices and other dollar signs in a sentence.
    fn fits_dollars(&self) -> bool {
        if has_tex_syntax(self.inner) {
            return true;
        }
        let is_digit = |letter: char| letter.is_ascii_digit();
        let is_price_range = self.inner.starts_with(is_digit) && self.after.starts_with(is_digit);
        let ends_with_space = self.inner.ends_with(char::is_whitespace);
        // In `pay $5 for $n$ items`, the second sign opens something.
        let opens_next = ends_with_space && self.after.starts_with(is_word_or_command);
        let is_padded = ends_with_space || self.inner.starts_with(char::is_whitespace);
        let joins_prices = self.inner.starts_with(is_digit)
            && self.inner.ends_with(is_digit)
            && self.inner.contains(' ');
        let is_sentence = (is_padded || joins_prices) && self.is_prose();
        !(is_price_range || opens_next || is_sentence)
    }

    /// Rules out escaped parentheses, as in `f\(x\)`, `\(1, 2\)` and `\(see below\)`.
    fn fits_parentheses(&self, uses_parentheses: bool) -> bool {
        if has_command(self.inner) {
            return true;
        }
        let follows_name = self.before.ends_with(|it: char| it.is_ascii_alphanumeric());
        if follows_name || self.is_prose() {
            return false;
        }
        let is_variable = pattern!(r"^\s*\|?[a-zA-Z]\|?\s*$").is_match(self.inner);
        uses_parentheses || is_variable || self.is_expression()
    }

    /// Rules out escaped brackets, as in `a\[i\]` and `\[1, 10^9\]`.
    fn fits_brackets(&self) -> bool {
        let before = self.before.trim_end_matches([' ', '\t']);
        let after = self.after.trim_start_matches([' ', '\t']);
        let starts_line = before.is_empty() || before.ends_with('\n');
        let ends_line = after.is_empty() || after.starts_with('\n');
        let is_padded = self.inner.starts_with(char::is_whitespace);
        let stands_apart = is_padded || starts_line && ends_line;
        has_command(self.inner) || stands_apart && self.is_expression() && !self.is_prose()
    }

    fn is_expression(&self) -> bool {
        let operation = pattern!(r"[\w)|\]]\s*(?:[<>]=?|[=+*≤≥])\s*[\w(|-]|\b[a-zA-Z]\s*-\s*\w\b");
        has_tex_syntax(self.inner) || operation.is_match(self.inner)
    }

    /// Whether it has no command, and a word beside another without an operator between them.
    fn is_prose(&self) -> bool {
        let words = pattern!(r"[a-zA-Z]{2}[,.]?\s+[a-zA-Z\d]|[a-zA-Z\d][,.]?\s+[a-zA-Z]{2}");
        // Formulas may have Latin and Greek letters, which come before Cyrillic.
        let is_other_script = |letter: char| letter >= '\u{400}' && letter.is_alphabetic();
        !has_command(self.inner)
            && (words.is_match(self.inner) || self.inner.contains(is_other_script))
    }

    fn into_formula(self) -> Formula {
        let mut tex = self.inner.trim().to_owned();
        if self.inner.contains('\n') {
            let line = self.before.rsplit('\n').next().unwrap_or_default();
            if line.trim_start().starts_with('>') {
                tex = pattern!(r"(?m)^[ \t>]+")
                    .replace_all(self.inner, "")
                    .into_owned();
            }
        }
        // `$30%$` means a percentage, and TeX would drop the rest of the line as a comment.
        let tex = pattern!(r"\\.|%").replace_all(&tex, |found: &regex_lite::Captures<'_>| {
            match &found[0] {
                "%" => r"\%".to_owned(),
                escape => escape.to_owned(),
            }
        });
        Formula {
            tex: tex.into_owned(),
            is_display: self.is_display,
            written: self.written.to_owned(),
        }
    }
}

fn is_word_or_command(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '\\'
}

fn has_command(text: &str) -> bool {
    pattern!(r"\\[a-zA-Z]{2}").is_match(text)
}

/// Whether a text has a command, an index, an exponent or a group.
fn has_tex_syntax(text: &str) -> bool {
    has_command(text) || pattern!(r"(?:^|[^\\])[_^{]").is_match(text)
}
