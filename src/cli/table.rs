//! Displays judging progress and the table of testcase results.

use std::borrow::Cow;
use std::io::IsTerminal;
use std::time::Duration;

use comfy_table::presets::UTF8_FULL_CONDENSED;
use comfy_table::{Attribute, Cell, CellAlignment, Color, ContentArrangement, Table};
use gavel_service::submissions::views::shapes::{CompileView, RunView};
use indicatif::{ProgressBar, ProgressStyle};

/// Makes untrusted text, such as a compiler message or a team name, safe for a terminal by
/// replacing control characters and text direction overrides with visible symbols.
pub(crate) fn plain(text: &str) -> Cow<'_, str> {
    let is_obeyed =
        |letter: char| judging::one_line::is_forbidden(letter) && !['\n', '\t'].contains(&letter);
    if !text.contains(is_obeyed) {
        return text.into();
    }
    let shown = |letter: char| match u32::from(letter) {
        _ if !is_obeyed(letter) => letter,
        0x7f => '\u{2421}',
        code @ 0..0x20 => char::from_u32(0x2400 + code).unwrap_or('\u{fffd}'),
        _ => '\u{fffd}',
    };
    // Treat CRLF as a plain line ending.
    text.replace("\r\n", "\n").chars().map(shown).collect()
}

/// Adds borders to a table and wraps it to the terminal's width. Serial consoles and terminals
/// without a size report a width of 0.
pub(crate) fn fitted(mut table: Table) -> Table {
    table.load_style(UTF8_FULL_CONDENSED);
    if table.width() != Some(0) {
        table.set_content_arrangement(ContentArrangement::Dynamic);
    }
    table
}

/// Builds the result table: testcase, verdict, CPU time, wall time, memory and message.
pub(crate) fn runs(runs: &[RunView]) -> Table {
    let mut table = fitted(Table::new());
    table.set_header(["testcase", "verdict", "CPU", "wall", "memory", ""]);
    for run in runs {
        let right = |text: String| Cell::new(text).set_alignment(CellAlignment::Right);
        let message = run.judge_message.as_deref().unwrap_or(&run.message);
        table.add_row([
            Cell::new(plain(&run.testcase)),
            match run.partial {
                true => Cell::new("partial").fg(Color::Yellow),
                false => verdict(&run.verdict),
            },
            right(time(run.cpu_ms)),
            right(time(run.wall_ms)),
            right(memory(run.memory_bytes)),
            Cell::new(plain(message.lines().next().unwrap_or_default())),
        ]);
    }
    table
}

pub(crate) fn verdict(verdict: &str) -> Cell {
    let colour = match verdict {
        "AC" => Color::Green,
        "JE" => Color::Magenta,
        _ => Color::Red,
    };
    Cell::new(verdict).fg(colour).add_attribute(Attribute::Bold)
}

/// Formats a duration, such as `3.2 ms` or `1.204 s`.
pub(crate) fn time(millis: f64) -> String {
    if millis < 1_000.0 {
        format!("{millis:.1} ms")
    } else {
        format!("{:.3} s", millis / 1_000.0)
    }
}

/// Formats a size, such as `3.4 MiB`.
pub(crate) fn memory(bytes: u64) -> String {
    format!("{:.1} MiB", bytes as f64 / f64::from(1 << 20))
}

/// Shows judging progress as a bar on a terminal, and otherwise as one line per step.
pub(crate) struct Progress {
    bar: Option<ProgressBar>,
    quiet: bool,
}

impl Progress {
    /// Progress goes to standard error, so that standard output stays clean. `quiet` hides it.
    pub(crate) fn new(quiet: bool) -> Self {
        let bar = (!quiet && std::io::stderr().is_terminal()).then(|| {
            let style = ProgressStyle::with_template("{spinner} {pos}/{len} {bar:30} {msg}")
                .unwrap_or_else(|_| ProgressStyle::default_bar());
            let bar = ProgressBar::new(0).with_style(style);
            bar.enable_steady_tick(Duration::from_millis(100));
            bar
        });
        Self { bar, quiet }
    }

    /// Shows a status message.
    pub(crate) fn step(&self, text: &str) {
        match &self.bar {
            Some(bar) => bar.set_message(text.to_owned()),
            None if self.quiet => (),
            None => anstream::eprintln!("{text}"),
        }
    }

    /// Reports that judging has started, with the number of testcases.
    pub(crate) fn started(&self, testcases: u64) {
        match &self.bar {
            Some(bar) => bar.set_length(testcases),
            None => self.step(&format!("judging {testcases} testcases")),
        }
    }

    /// Reports the result of compilation.
    pub(crate) fn compiled(&self, compile: &CompileView) {
        let how = match (compile.success, compile.cached == Some(true)) {
            (false, _) => "does not compile".to_owned(),
            (true, true) => "compiled (cached)".to_owned(),
            (true, false) => format!("compiled in {}", time(compile.wall_ms)),
        };
        self.step(&how);
    }

    /// Advances the progress bar. Without one it prints nothing, because a table of all testcases
    /// follows.
    pub(crate) fn run(&self, run: &RunView) {
        if let Some(bar) = &self.bar {
            bar.inc(1);
            bar.set_message(format!("{} {}", run.testcase, run.verdict));
        }
    }

    /// Removes the progress bar.
    pub(crate) fn finish(&self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_wrap_only_to_a_known_width() {
        let lines = |width| {
            let mut table = Table::new();
            table.set_width(width).add_row(["eleven letters"]);
            fitted(table).lines().count()
        };
        assert_eq!([lines(80), lines(12), lines(0)], [3, 4, 3]);
    }

    #[test]
    fn terminal_control_characters_are_escaped() {
        assert_eq!(plain("Überläufer\tund\nCo."), "Überläufer\tund\nCo.");
        assert_eq!(
            plain("\u{1b}[31mRed\u{7f}\u{9b}2J\r\n\rx"),
            "␛[31mRed␡\u{fffd}2J\n␍x"
        );
    }
}
