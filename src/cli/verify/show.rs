//! Output of `gavel verify`: one line per submission and a summary table, or one JSON object per
//! line.

use std::io::{IsTerminal, Write};
use std::time::Duration;

use comfy_table::{Cell, CellAlignment, Color, Table};
use indicatif::{ProgressBar, ProgressStyle};
use judging::packages::ProblemPackage;

use super::super::table::{fitted, memory, plain, time};
use gavel_server::verify::limits::Measured;
use gavel_server::verify::options::VerifyOptions;
use gavel_server::verify::outcome::{BrokenPackageResult, Line, Summary, Verified};

/// Prints results as text or JSON.
pub(super) struct Show {
    json: bool,
    bar: Option<ProgressBar>,
}

impl Show {
    /// The bar is on standard error, so that standard output stays clean.
    pub(super) fn new(json: bool) -> Self {
        let bar = std::io::stderr().is_terminal().then(|| {
            let style =
                ProgressStyle::with_template("{spinner} {pos}/{len} {bar:30} {elapsed} {msg}")
                    .unwrap_or_else(|_| ProgressStyle::default_bar());
            let bar = ProgressBar::new(0).with_style(style);
            bar.enable_steady_tick(Duration::from_millis(100));
            bar
        });
        Self { json, bar }
    }

    /// Adds the submissions of a loaded package to the progress bar.
    pub(super) fn opened(&self, package: &ProblemPackage, options: &VerifyOptions) {
        if let Some(bar) = &self.bar {
            let selected = package
                .submissions
                .iter()
                .filter(|jury| options.includes_submission(&jury.name));
            bar.inc_length(selected.count() as u64);
            bar.set_message(package.id.to_string());
        }
    }

    /// Prints the result of one submission.
    pub(super) fn line(&self, line: &Line) {
        if let Some(bar) = &self.bar {
            bar.inc(1);
        }
        let text = match self.json {
            true => serde_json::to_string(line).unwrap_or_default(),
            false => plain(&for_people(line)).into_owned(),
        };
        self.print(&text);
    }

    /// Prints the findings of a package's input validators. In JSON they are part of the summary.
    pub(super) fn inputs(&self, done: &Verified) {
        if self.json {
            return;
        }
        let print = |mark: &str, name: String, what: String| {
            let name = format!("{}/{name}", done.problem);
            self.print(&plain(&format!(
                "{mark} {name:<48} {}",
                first_and_last_line(&what)
            )));
        };
        for bad in &done.inputs.invalid_inputs {
            let what = format!("input validator {} {}", bad.validator, bad.reason);
            print("FAIL", format!("data/{}.in", bad.testcase), what);
        }
        for one in &done.inputs.skipped_input_validators {
            let what = format!("input validator not run: {}", one.reason);
            print("skip", format!("input_validators/{}", one.validator), what);
        }
    }

    /// Reports a package that cannot be used.
    pub(super) fn broken(&self, broken: &BrokenPackageResult) {
        let say = || {
            anstream::eprintln!(
                "gavel: {}: {} ({})",
                broken.problem,
                broken.message,
                broken.code
            )
        };
        match &self.bar {
            Some(bar) => bar.suspend(say),
            None => say(),
        }
    }

    /// Prints the final summary.
    pub(super) fn summary(&self, summary: &Summary<'_>) -> anyhow::Result<()> {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
        if self.json {
            self.print(&serde_json::to_string(summary)?);
            return Ok(());
        }
        for done in summary.margins {
            if let Some(report) = &done.report {
                crate::cli::reporting::print(&done.problem, report);
            }
            for warning in &done.warnings {
                anstream::eprintln!("warning: {}: {}", done.problem, lines_of(warning));
            }
        }
        self.print(&table(summary.margins).to_string());
        self.print(&summary_text(summary));
        for broken in summary.broken {
            self.print(&format!("broken: {}: {}", broken.problem, broken.message));
        }
        Ok(())
    }

    /// Prints and flushes a line, so that a reader of a pipe gets it immediately. Write errors,
    /// such as a closed pipe, are ignored.
    fn print(&self, text: &str) {
        let write = || {
            let mut out = anstream::stdout().lock();
            let _ = writeln!(out, "{text}").and_then(|()| out.flush());
        };
        match &self.bar {
            Some(bar) => bar.suspend(write),
            None => write(),
        }
    }
}

/// Shortens a program's message to one line. Python names the error in the last line, and most
/// other languages in the first.
fn first_and_last_line(text: &str) -> String {
    let mut lines = text.lines();
    let first = lines.next().unwrap_or_default();
    match lines.next_back() {
        Some(last) => format!("{first} ... {}", last.trim()),
        None => first.to_owned(),
    }
}

/// Escapes control characters in multi-line text.
fn lines_of(text: &str) -> String {
    Vec::from_iter(text.lines().map(plain)).join("\n")
}

fn for_people(line: &Line) -> String {
    let mark = match line {
        line if line.skipped => "skip",
        line if line.ok => "ok",
        _ => "FAIL",
    };
    let language = line.language.as_deref().unwrap_or("?");
    let times = match (line.slowest_cpu_ms, line.time_limit_ms) {
        (Some(slowest), Some(limit)) => format!("{} of {}", time(slowest), time(limit)),
        _ => String::new(),
    };
    let score = line
        .score
        .map_or_else(String::new, |score| format!(" score {score}"));
    let expected = line.expected.join("|");
    let why = match (&line.reason, line.ok) {
        (Some(reason), false) => format!("  {}", reason.lines().next().unwrap_or_default()),
        _ => String::new(),
    };
    let name = format!("{}/{}", line.problem, line.submission);
    format!(
        "{mark:<4} {name:<48} {language:<10} {:<7} {expected:<9} {times:>24}{score}{why}",
        line.verdict
    )
}

fn table(all: &[Verified]) -> Table {
    let mut table = fitted(Table::new());
    table.set_header([
        "problem",
        "submissions",
        "ok",
        "violated",
        "skipped",
        "limit",
        "slowest AC",
        "fastest TLE",
    ]);
    let right = |text: String| Cell::new(text).set_alignment(CellAlignment::Right);
    for done in all {
        let counts = &done.counts;
        let margins = &done.margins;
        let colour = |number: usize, colour| match number {
            0 => right(String::new()),
            number => right(number.to_string()).fg(colour),
        };
        let limit = margins.time_limit_ms.map_or_else(String::new, |limit| {
            let how = if margins.inferred { " (inferred)" } else { "" };
            format!("{}{how}", time(limit))
        });
        table.add_row([
            Cell::new(&done.problem),
            right(counts.submissions.to_string()),
            right((counts.as_promised + counts.unpromised).to_string()),
            colour(counts.violated, Color::Red),
            colour(counts.skipped, Color::Yellow),
            right(limit),
            right(margin(margins.slowest_accepted.as_ref())),
            right(margin(margins.fastest_too_slow.as_ref())),
        ]);
    }
    table
}

/// Formats a time and its share of the limit, such as `130.0 ms (13 %)`. For a run that was
/// stopped, the time is a lower bound.
fn margin(measured: Option<&Measured>) -> String {
    measured.map_or_else(String::new, |measured| {
        let least = if measured.stopped { "≥ " } else { "" };
        let percent = measured.of_limit * 100.0;
        format!("{least}{} ({percent:.0} %)", time(measured.slowest_cpu_ms))
    })
}

fn summary_text(summary: &Summary<'_>) -> String {
    let counts = &summary.counts;
    let mut text = format!(
        "{} submissions of {} problems: {} as expected, {} violated",
        counts.submissions, summary.problems, counts.as_promised, counts.violated
    );
    if counts.unpromised > 0 {
        text.push_str(&format!(
            ", {} without an expected verdict",
            counts.unpromised
        ));
    }
    if counts.skipped > 0 {
        text.push_str(&format!(
            ", {} SKIPPED (see the reasons above)",
            counts.skipped
        ));
    }
    let inputs = || summary.margins.iter().map(|done| &done.inputs);
    let invalid: usize = inputs().map(|it| it.invalid_inputs.len()).sum();
    if invalid > 0 {
        text.push_str(&format!(
            "; inputs REJECTED by an input validator: {invalid}"
        ));
    }
    let skipped: usize = inputs().map(|it| it.skipped_input_validators.len()).sum();
    if skipped > 0 {
        text.push_str(&format!("; input validators SKIPPED: {skipped}"));
    }
    if !summary.broken.is_empty() {
        text.push_str(&format!("; {} packages are broken", summary.broken.len()));
    }
    let cost = &summary.cost;
    let ratio = cost
        .overhead_ratio
        .map_or_else(|| "-".to_owned(), |ratio| format!("{ratio:.2}"));
    let peak = summary.peak_rss_bytes.map_or_else(String::new, |bytes| {
        format!(", peak memory {}", memory(bytes))
    });
    text.push_str(&format!(
        "\n{} runs in {} on {} slots: {} of programs, {} of compilers, overhead ratio {ratio}{peak}",
        cost.runs,
        time(cost.wall_ms),
        cost.slots,
        time(cost.runs_cpu_ms),
        time(cost.compile_cpu_ms),
    ));
    text
}

#[cfg(test)]
mod tests {
    use super::first_and_last_line;

    #[test]
    fn a_traceback_keeps_its_error() {
        let traceback = "Traceback:\n  File \"v.py\", line 3\nAssertionError: n is too large\n";
        assert_eq!(
            first_and_last_line(traceback),
            "Traceback: ... AssertionError: n is too large"
        );
        assert_eq!(first_and_last_line("wrong format\n"), "wrong format");
    }
}
