//! Prints one line per attack and backend, then a matrix with a row per attack category and a
//! column per backend.

use std::collections::BTreeMap;

use comfy_table::{Table, presets};
use sandboxes::hostile::{AttackResult, CATEGORIES, MixedReport};
use serde::Serialize;

/// Prints attack results as text or JSON.
pub(super) struct Show {
    pub(super) json: bool,
}

/// The data of the result matrix.
#[derive(Default, Serialize)]
pub(super) struct Cells {
    backends: Vec<String>,
    absent: BTreeMap<String, String>,
    /// Counts by category, then by backend.
    rows: BTreeMap<&'static str, BTreeMap<String, Counts>>,
    /// Totals by backend.
    sums: BTreeMap<String, Counts>,
    /// Attacks that a backend is exempt from. `known` lists partial exemptions.
    excepted: Reasons,
    known: Reasons,
    off: Reasons,
}

/// Program names, grouped by backend and reason.
#[derive(Default)]
struct Reasons(BTreeMap<(String, String), Vec<String>>);

impl Serialize for Reasons {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let lines = self.0.iter().map(|((backend, reason), programs)| {
            serde_json::json!({ "wall": backend, "reason": reason, "programs": programs })
        });
        serializer.collect_seq(lines)
    }
}

/// The results of one backend in one attack category.
#[derive(Clone, Copy, Default, Serialize)]
struct Counts {
    /// All checks passed, apart from known limitations listed in the program's header.
    held: usize,
    /// A check failed.
    open: usize,
    /// The program's header exempts this backend.
    excepted: usize,
    /// The program's language is unavailable.
    off: usize,
}

impl Cells {
    pub(super) fn add(&mut self, attack_result: &AttackResult) {
        if !self.backends.contains(&attack_result.backend) {
            self.backends.push(attack_result.backend.clone());
        }
        let row = self.rows.entry(attack_result.row).or_default();
        for counts in [
            row.entry(attack_result.backend.clone()).or_default(),
            self.sums.entry(attack_result.backend.clone()).or_default(),
        ] {
            counts.add(attack_result);
        }
        for (reasons, reason) in [
            (&mut self.excepted, &attack_result.exception),
            (&mut self.known, &attack_result.known),
            (&mut self.off, &attack_result.off),
        ] {
            let Some(reason) = reason else { continue };
            let key = (attack_result.backend.clone(), reason.clone());
            reasons
                .0
                .entry(key)
                .or_default()
                .push(attack_result.program.clone());
        }
    }

    pub(super) fn absent(&mut self, backend: &str, reason: &anyhow::Error) {
        self.absent
            .insert(backend.to_owned(), format!("{reason:#}"));
    }

    fn open(&self) -> usize {
        self.sums.values().map(|counts| counts.open).sum()
    }

    /// Builds the matrix: attack categories as rows, backends as columns, and totals in the last
    /// row.
    fn table(&self) -> Table {
        let mut table = Table::new();
        table.load_style(presets::ASCII_MARKDOWN);
        let line = |first: &str, cell: &dyn Fn(&String) -> String| {
            let cells = self.backends.iter().map(cell);
            std::iter::once(first.to_owned())
                .chain(cells)
                .collect::<Vec<_>>()
        };
        table.set_header(line("attacks", &|backend| backend.clone()));
        for row in CATEGORIES {
            if let Some(counts) = self.rows.get(row.name) {
                let cell =
                    |backend: &String| counts.get(backend).copied().unwrap_or_default().text();
                table.add_row(line(row.name, &cell));
            }
        }
        let sum = |backend: &String| self.sums.get(backend).copied().unwrap_or_default().text();
        table.add_row(line("all", &sum));
        table
    }
}

impl Counts {
    fn add(&mut self, attack_result: &AttackResult) {
        let count = if attack_result.exception.is_some() {
            &mut self.excepted
        } else if attack_result.off.is_some() {
            &mut self.off
        } else if attack_result.is_contained() {
            &mut self.held
        } else {
            &mut self.open
        };
        *count += 1;
    }

    fn text(self) -> String {
        let parts = [
            (self.open, "NOT HELD"),
            (self.held, "held"),
            (self.excepted, "excepted"),
            (self.off, "off"),
        ];
        let parts = parts.iter().filter(|(count, _)| *count > 0);
        let parts: Vec<String> = parts
            .map(|(count, what)| format!("{count} {what}"))
            .collect();
        parts.join(", ")
    }
}

fn list(title: &str, reasons: &Reasons) {
    if !reasons.0.is_empty() {
        anstream::println!("\n{title}");
    }
    for ((backend, reason), programs) in &reasons.0 {
        anstream::println!("  {backend}: {reason}: {}", programs.join(" "));
    }
}

impl Show {
    pub(super) fn attack_result(&self, attack_result: &AttackResult) -> anyhow::Result<()> {
        if self.json {
            anstream::println!("{}", serde_json::to_string(attack_result)?);
            return Ok(());
        }
        let why = attack_result
            .exception
            .as_ref()
            .or(attack_result.off.as_ref());
        match why {
            Some(reason) => {
                let what = if attack_result.exception.is_some() {
                    "none"
                } else {
                    "off"
                };
                anstream::println!(
                    "{:<12} {what:<5} {:<32} {reason}",
                    attack_result.backend,
                    attack_result.program
                );
            }
            None => anstream::println!(
                "{:<12} {:<5} {:<32} {:7.3} s CPU {:7.3} s {:7} KiB  {}",
                attack_result.backend,
                attack_result.verdict,
                attack_result.program,
                attack_result.cpu_s,
                attack_result.wall_s,
                attack_result.memory_bytes / 1024,
                if attack_result.is_contained() {
                    "held"
                } else {
                    "NOT HELD"
                }
            ),
        }
        for violation in &attack_result.holes {
            anstream::println!("             {violation}");
        }
        Ok(())
    }

    pub(super) fn absent(&self, backend: &str, reason: &anyhow::Error) -> anyhow::Result<()> {
        if self.json {
            let line = serde_json::json!({ "wall": backend, "absent": format!("{reason:#}") });
            anstream::println!("{}", serde_json::to_string(&line)?);
        } else {
            anstream::println!("{backend:<12} is unavailable: {reason:#}");
        }
        Ok(())
    }

    pub(super) fn matrix(&self, cells: &Cells) -> anyhow::Result<()> {
        if self.json {
            let line = serde_json::json!({ "matrix": cells, "ok": cells.open() == 0 });
            anstream::println!("{}", serde_json::to_string(&line)?);
            return Ok(());
        }
        anstream::println!("\n{}", cells.table());
        list("excepted by the programs' headers:", &cells.excepted);
        list(
            "held, with known limitations from the programs' headers:",
            &cells.known,
        );
        list("off:", &cells.off);
        for (backend, reason) in &cells.absent {
            anstream::println!("{backend} is unavailable: {reason}");
        }
        anstream::println!(
            "\n{}",
            if cells.open() == 0 {
                "all held"
            } else {
                "NOT ALL HELD"
            }
        );
        Ok(())
    }

    pub(super) fn mixed(&self, report: &MixedReport) -> anyhow::Result<()> {
        if self.json {
            anstream::println!("{}", serde_json::to_string(report)?);
            return Ok(());
        }
        let mut table = Table::new();
        table.load_style(presets::ASCII_MARKDOWN);
        table.set_header([
            "honest",
            "runs",
            "alone",
            "beside honest",
            "beside hostile",
            "allowed",
            "",
        ]);
        for series in &report.series {
            let pair = |bound: &sandboxes::hostile::CpuStats| {
                format!("{:.1} / {:.1} ms", bound.median_ms, bound.p95_ms)
            };
            table.add_row([
                series.kind.to_owned(),
                series.beside_hostile.runs.to_string(),
                pair(&series.alone),
                pair(&series.beside_honest),
                pair(&series.beside_hostile),
                pair(&series.allowed),
                if series.has_passed() {
                    "held".to_owned()
                } else {
                    "NOT HELD".to_owned()
                },
            ]);
        }
        anstream::println!(
            "{}: {} hostile and {} honest submissions on 2 slots, seed {}; CPU time, median / 95th percentile",
            report.backend,
            report.hostile,
            report.honest,
            report.seed
        );
        anstream::println!("{table}");
        for wrong in &report.wrong {
            anstream::println!("  {wrong}");
        }
        anstream::println!(
            "{}",
            if report.has_passed() {
                "all held"
            } else {
                "NOT ALL HELD"
            }
        );
        Ok(())
    }
}
