//! Removes what TeX does not typeset: `%` comments, comment environments, the false branches of
//! conditionals, the arguments of macros that discard them, and everything after the document.
//!
//! Macros are not expanded. A conditional is evaluated only if it is `\iffalse`, `\iftrue`, `\if0`
//! or a switch that the source defines with `\newif` or `\let`.

use std::collections::{HashMap, HashSet};

use super::Stripped;
use crate::patterns::pattern;

/// The environments in which `%` is an ordinary character.
const VERBATIM: [&str; 5] = ["verbatim", "verbatim*", "Verbatim", "lstlisting", "minted"];

/// What happens to a line that contains only a comment.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lines {
    /// It becomes `%`, so that line numbers in error messages stay correct.
    Kept,
    Dropped,
}

/// What a source and the files that it includes have defined so far.
struct Definitions {
    /// The conditionals whose values are known, such as `\iffalse`.
    switches: HashMap<String, bool>,
    /// The macros that discard their argument.
    discarding: HashSet<String>,
    /// The names of comment environments.
    excluded: HashSet<String>,
}

struct Scanner<'a> {
    rest: &'a str,
    kept: String,
    lines: Lines,
    is_cut: bool,
    /// The number of open braces.
    depth: usize,
    /// The value of each open conditional, if it is known.
    open: Vec<Option<bool>>,
    definitions: &'a mut Definitions,
    read: &'a dyn Fn(&str) -> Option<String>,
    /// The verbatim environments that do not end in the rest of the source.
    unclosed: HashSet<&'a str>,
}

pub(crate) fn strip(source: &str, lines: Lines) -> Stripped {
    strip_including(source, lines, &|_| None)
}

/// Also applies the definitions of the included files. `read` returns their text, and must bound
/// their number.
pub(super) fn strip_including(
    source: &str,
    lines: Lines,
    read: &dyn Fn(&str) -> Option<String>,
) -> Stripped {
    let switches = [(r"\iffalse", false), (r"\iftrue", true)];
    let mut definitions = Definitions {
        switches: switches.map(|(name, it)| (name.to_owned(), it)).into(),
        discarding: HashSet::new(),
        excluded: HashSet::from(["comment".to_owned()]),
    };
    scan(source, lines, &mut definitions, read)
}

fn scan(
    source: &str,
    lines: Lines,
    definitions: &mut Definitions,
    read: &dyn Fn(&str) -> Option<String>,
) -> Stripped {
    let mut scanner = Scanner {
        rest: source,
        kept: String::with_capacity(source.len()),
        lines,
        is_cut: false,
        depth: 0,
        open: Vec::new(),
        definitions,
        read,
        unclosed: HashSet::new(),
    };
    while let Some(token) = scanner.token() {
        match token.as_bytes()[0] {
            b'%' => scanner.end_line(),
            b'\\' => scanner.command(token),
            first => {
                scanner.depth += usize::from(first == b'{');
                scanner.depth = scanner.depth.saturating_sub(usize::from(first == b'}'));
                scanner.kept.push_str(token);
            }
        }
    }
    Stripped {
        text: scanner.kept,
        is_cut: scanner.is_cut,
    }
}

impl<'a> Scanner<'a> {
    /// Takes a comment without its line end, a control sequence or a character.
    fn token(&mut self) -> Option<&'a str> {
        let mut letters = self.rest.chars();
        let length = match letters.next()? {
            '%' => self.rest.find(['\n', '\r']).unwrap_or(self.rest.len()),
            '\\' => match letters
                .clone()
                .take_while(char::is_ascii_alphabetic)
                .count()
            {
                0 => 1 + letters.next().map_or(0, char::len_utf8),
                word => 1 + word,
            },
            other => other.len_utf8(),
        };
        Some(self.take(length))
    }

    fn take(&mut self, length: usize) -> &'a str {
        let taken;
        (taken, self.rest) = self.rest.split_at(length);
        taken
    }

    fn copy(&mut self, length: usize) {
        let taken = self.take(length);
        self.kept.push_str(taken);
    }

    /// Ends a line whose last part was removed, without adding a space or a paragraph.
    fn end_line(&mut self) {
        let code = self.kept.trim_end_matches([' ', '\t']);
        if self.lines == Lines::Dropped && (code.is_empty() || code.ends_with(['\n', '\r'])) {
            self.kept.truncate(code.len());
            self.rest = self.rest.strip_prefix('\r').unwrap_or(self.rest);
            self.rest = self.rest.strip_prefix('\n').unwrap_or(self.rest);
        } else if !self.rest.is_empty() {
            self.kept.push('%');
        }
    }

    /// Handles a control sequence that has just been taken.
    fn command(&mut self, name: &'a str) {
        let before = self.rest;
        if self.hide(name) {
            if self.lines == Lines::Kept {
                let hidden = &before[..before.len() - self.rest.len()];
                self.kept += &"%\n".repeat(hidden.matches('\n').count());
            }
            let next = self.rest.trim_start_matches([' ', '\t']);
            if next.starts_with(['\n', '\r']) {
                self.rest = next;
                self.end_line();
            }
            return;
        }
        self.kept.push_str(name);
        match name {
            r"\begin" => self.verbatim_environment(),
            r"\end" if self.argument().is_some_and(|it| it.0 == "document") => {
                self.kept.push_str("{document}");
                self.rest = "";
            }
            r"\verb" | r"\lstinline" | r"\mintinline" => self.verbatim_text(name),
            r"\url" | r"\href" => {
                let url = pattern!(r"^\{[^\s{}]*\}").find(self.rest);
                self.copy(url.map_or(0, |it| it.end()));
            }
            r"\excludecomment" => {
                let name = self.argument().map(|it| it.0.to_owned());
                self.definitions.excluded.extend(name);
            }
            r"\input" | r"\include" => self.read_definitions(),
            r"\newif" | r"\let" => self.define_switch(name),
            r"\newcommand" | r"\renewcommand" | r"\providecommand" | r"\def" => self.define_macro(),
            r"\fi" => drop(self.open.pop()),
            _ if self.is_conditional(name) => self.open.push(None),
            _ => self.set_switch(name),
        }
    }

    /// Skips what the command hides, and returns whether the command itself is removed.
    fn hide(&mut self, name: &str) -> bool {
        let is_if_0 = name == r"\if" && pattern!(r"^ ?0\s").is_match(self.rest);
        let value = self.definitions.switches.get(name).copied();
        match (name, value.or(is_if_0.then_some(false))) {
            (_, Some(true)) => self.open.push(Some(true)),
            (_, Some(false)) => {
                if self.skip_branch() {
                    self.open.push(Some(false));
                }
            }
            (r"\else", _) if self.open.last() == Some(&Some(true)) => {
                while self.skip_branch() {}
                self.open.pop();
            }
            (r"\fi", _) if matches!(self.open.last(), Some(Some(_))) => drop(self.open.pop()),
            (r"\endinput", _) if self.open.is_empty() && self.depth == 0 => self.rest = "",
            (r"\begin", _) => {
                let Some((name, _)) = self
                    .argument()
                    .filter(|it| self.definitions.excluded.contains(it.0))
                else {
                    return false;
                };
                let after = self.rest.split_once(&format!("\\end{{{name}}}"));
                self.is_cut |= after.is_none();
                self.rest = after.map_or("", |it| it.1);
            }
            _ if self.definitions.discarding.contains(name)
                && self.rest.trim_start().starts_with('{') =>
            {
                self.skip_group();
            }
            _ => return false,
        }
        true
    }

    /// Skips through the `\else` or `\fi` of the current conditional. Returns whether it was an
    /// `\else`.
    fn skip_branch(&mut self) -> bool {
        let mut nested = 0_usize;
        while let Some(token) = self.token() {
            match token {
                r"\else" | r"\fi" if nested == 0 => return token == r"\else",
                r"\fi" => nested -= 1,
                r"\newif" => drop(self.token()),
                _ => nested += usize::from(self.is_conditional(token)),
            }
        }
        self.is_cut = true;
        false
    }

    fn skip_group(&mut self) {
        let mut depth = 0_usize;
        while let Some(token) = self.token() {
            match token {
                "{" => depth += 1,
                "}" if depth <= 1 => return,
                "}" => depth -= 1,
                _ => {}
            }
        }
        self.is_cut = true;
    }

    /// Returns whether the token that has just been taken needs a `\fi`. Macros such as
    /// `\ifthenelse` take arguments in braces instead.
    fn is_conditional(&self, token: &str) -> bool {
        token.starts_with(r"\if")
            && (self.definitions.switches.contains_key(token)
                || token != r"\iff" && !self.rest.trim_start().starts_with('{'))
    }

    /// Returns the name in braces that follows, and the length through the closing brace.
    fn argument(&self) -> Option<(&'a str, usize)> {
        let found = pattern!(r"^\s*\{([\w*-]+)\}").captures(self.rest)?;
        Some((found.get(1)?.as_str(), found[0].len()))
    }

    /// Scans the file whose name follows, and drops its text.
    fn read_definitions(&mut self) {
        let name = pattern!(r"^\s*(?:\{([^{}\\]*)\}|([\w./-]+))").captures(self.rest);
        let name = name.and_then(|it| it.get(1).or(it.get(2)));
        if let Some(text) = name.and_then(|it| (self.read)(it.as_str())) {
            scan(&text, self.lines, self.definitions, self.read);
        }
    }

    fn verbatim_environment(&mut self) {
        let Some((name, _)) = self.argument() else {
            return;
        };
        if VERBATIM.contains(&name) && !self.unclosed.contains(name) {
            match self.rest.find(&format!("\\end{{{name}}}")) {
                Some(length) => self.copy(length),
                None => drop(self.unclosed.insert(name)),
            }
        }
    }

    fn verbatim_text(&mut self, command: &str) {
        let options = match command {
            r"\verb" => pattern!(r"^\*?"),
            r"\lstinline" => pattern!(r"^(?:\[[^\[\]\n%]*\])?"),
            _ => pattern!(r"^(?:\[[^\[\]\n%]*\])?\{[\w+-]*\}"),
        };
        self.copy(options.find(self.rest).map_or(0, |it| it.end()));
        let Some(first) = self.rest.chars().next().filter(char::is_ascii_graphic) else {
            return;
        };
        let is_braced = first == '{' && command != r"\verb";
        let last = if is_braced { '}' } else { first };
        // Stopping at the next `first` keeps a line of unclosed braces linear.
        let end = self.rest[1..].find([first, last, '\n', '\r']);
        if let Some(end) = end.filter(|end| self.rest[1 + end..].starts_with(last)) {
            self.copy(end + 2);
        }
    }

    /// Handles `\newif\ifNAME` and `\let\ifNAME\iffalse`.
    fn define_switch(&mut self, command: &str) {
        let operands = match command {
            r"\newif" => pattern!(r"^\s*(\\if[a-zA-Z]+)"),
            _ => pattern!(r"^\s*(\\[a-zA-Z]+)\s*=?\s*(\\[a-zA-Z]+)"),
        };
        let Some(found) = operands.captures(self.rest) else {
            return;
        };
        let value = found.get(2).map_or(Some(false), |it| {
            self.definitions.switches.get(it.as_str()).copied()
        });
        // The web shows the plasTeX branch and the PDF shows the other, so neither is secret.
        if let Some(value) = value.filter(|_| &found[1] != r"\ifplastex") {
            self.definitions.switches.insert(found[1].to_owned(), value);
        }
        self.copy(found[0].len());
    }

    /// Handles `\NAMEfalse` and `\NAMEtrue`. The latter does not count inside braces, where it may
    /// belong to a macro that is never used.
    fn set_switch(&mut self, command: &str) {
        let on = command.strip_suffix("true").filter(|_| self.depth == 0);
        if let Some(name) = on.or(command.strip_suffix("false"))
            && let Some(value) = self
                .definitions
                .switches
                .get_mut(&format!("\\if{}", &name[1..]))
        {
            *value = on.is_some();
        }
    }

    /// Notes whether the macro that is being defined discards its only argument.
    fn define_macro(&mut self) {
        let head = pattern!(r"^\*?\s*\{?(\\[a-zA-Z]+)\}?(\s*(?:\[1\]|#1)\s*\{\s*\})?");
        let Some(found) = head.captures(self.rest) else {
            return;
        };
        let name = found.get(1).map_or("", |it| it.as_str());
        if found.get(2).is_some() {
            self.definitions.discarding.insert(name.to_owned());
        } else {
            self.definitions.discarding.remove(name);
        }
        self.copy(found[0].len());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_and_excluded_text_are_removed() {
        for (source, expected) in [
            ("a % x\n  % x\r\nb\\\\% x", "a %\nb\\\\"),
            ("a % x\rb", "a %\rb"),
            ("a\n\\begin {comment}\nx\n\\end{comment}\nb", "a\nb"),
            (
                r"\excludecomment{note}a\begin{note}x\end{note}b",
                r"\excludecomment{note}ab",
            ),
            (r"a\iffalse x\ifx12 x\else x\fi $\iff$ x\fi b", "a b"),
            ("\\iffalse x % \\fi\nx\\else a\\fi.", " a."),
            (r"\iftrue a\ifx12 b\fi\else x\fi.", r" a\ifx12 b\fi."),
            ("a\n\\if0\nx\n\\fi\nb", "a\nb"),
            (
                r"\newif\ifs a\ifs x\fi\strue\ifs b\fi",
                r"\newif\ifs a\strue b",
            ),
            (
                r"\newif\ifs\def\on{\strue}\ifs x\fi",
                r"\newif\ifs\def\on{\strue}",
            ),
            (r"\let\ifs\iffalse a\ifs x\fi", r"\let\ifs\iffalse a"),
            (
                r"\newcommand{\n}[1]{}a\n{x{x}\}x}b",
                r"\newcommand{\n}[1]{}ab",
            ),
            ("a\\end{document} x\nx", r"a\end{document}"),
            ("a\n\\endinput\nx", "a\n"),
            ("\\verb|a % x\n\\url{%x x}\n", "\\verb|a %\n\\url{%\n"),
            ("\\begin{verbatim} % x\n", "\\begin{verbatim} %\n"),
        ] {
            let stripped = strip(source, Lines::Dropped);
            assert_eq!((&*stripped.text, stripped.is_cut), (expected, false));
        }
    }

    #[test]
    fn typeset_text_is_kept() {
        for source in [
            r"5\% of \ä \verb|%| \verb*+\iffalse+ \lstinline[a]{a%b} \mintinline{c}|%| \",
            r"\href{https://example.org/a%20b}{a} \ifthenelse{a}{b}{c}",
            "\\begin{lstlisting}\na % b\n\\end{document}\n\\end{lstlisting} c",
            r"\newif\ifplastex \ifplastex a\else b\fi",
            r"\def\n#1{}\renewcommand{\n}[1]{#1}\n{a}",
            r"\ifdefined\a\endinput\fi b",
        ] {
            assert_eq!(strip(source, Lines::Dropped).text, source);
        }
    }

    #[test]
    fn an_unclosed_comment_hides_the_rest() {
        for source in [r"a\iffalse x", r"a\begin{comment}x"] {
            let stripped = strip(source, Lines::Dropped);
            assert_eq!((&*stripped.text, stripped.is_cut), ("a", true));
        }
    }

    #[test]
    fn line_numbers_can_be_kept() {
        let stripped = strip("% x\n\\iffalse\nx\n\\fi\na", Lines::Kept);
        assert_eq!(stripped.text, "%\n%\n%\n%\na");
    }
}
