//! Recognises the lines around a table that are not part of it: fences, rules, totals and notes.

use super::Row;

const TOTALS: [&str; 6] = [
    "total",
    "totals",
    "grandtotal",
    "totalteams",
    "summe",
    "gesamt",
];

/// Whether a row is a Markdown fence, which ends the table.
pub(super) fn is_fence(row: &Row) -> bool {
    only_cell(row).is_some_and(|it| {
        let is_language = |rest: &str| rest.chars().all(|it| it.is_ascii_lowercase());
        it.starts_with("```") || it.starts_with("~~~") && is_language(it.trim_start_matches('~'))
    })
}

/// Removes the stray rows, and returns a warning about each.
pub(super) fn remove(rows: &mut Vec<Row>) -> Vec<String> {
    let is_wide = rows.iter().any(|it| only_cell(it).is_none());
    let mut stray = Vec::new();
    loop {
        let notes = trailing_notes(rows, is_wide);
        match rows.last() {
            Some(last) if is_total(last) || is_decoration(last) => stray.extend(rows.pop()),
            _ if notes > 0 => stray.extend(rows.drain(rows.len() - notes..)),
            _ => break,
        }
    }
    stray.extend(rows.extract_if(.., |row| is_decoration(row)));
    stray.sort_by_key(|row| row.number);
    let warning = |row: &Row| {
        let what = if is_total(row) { "a total" } else { "a note" };
        format!("row {} is {what}, and is left out", row.number)
    };
    stray.iter().map(warning).collect()
}

/// Returns how many rows at the end are notes. A note has one cell, and two of these signs: the
/// table is wider, a blank row comes first, and it reads like a sentence.
fn trailing_notes(rows: &[Row], is_wide: bool) -> usize {
    const MAX_LINES: usize = 5;
    let mut all_are_sentences = true;
    for (count, [above, row]) in (1..=MAX_LINES).zip(rows.array_windows().rev()) {
        let Some(text) = only_cell(row) else {
            break;
        };
        all_are_sentences &= is_sentence(text);
        let is_apart = row.number > above.number + 1;
        let ends_table = is_wide && only_cell(above).is_none();
        if all_are_sentences && (is_wide || is_apart) || is_apart && ends_table {
            return count;
        }
    }
    0
}

fn is_sentence(text: &str) -> bool {
    const STARTS: [&str; 6] = [
        "exported ",
        "generated ",
        "printed ",
        "note:",
        "source:",
        "* ",
    ];
    let text = text.to_lowercase();
    text.split(' ').count() > 4 && text.ends_with(['.', '!', '?', ':'])
        || STARTS.iter().any(|it| text.starts_with(it))
}

/// Whether a row is a rule, a comment, a page number or a count of rows.
fn is_decoration(row: &Row) -> bool {
    let text = row.cells.concat();
    let is_rule = text.len() >= 3 && text.chars().all(|it| "-=_*+|:.… ".contains(it));
    let is_count = text.contains(|it: char| it.is_ascii_digit())
        && ["page", "pageof", "rows", "rowsaffected"].contains(&&*letters(row))
        && text.contains(' ');
    is_rule || only_cell(row).is_some() && (is_count || text.starts_with("# "))
}

/// Whether a row has only a word such as "Total", and numbers.
fn is_total(row: &Row) -> bool {
    TOTALS.contains(&&*letters(row))
}

fn letters(row: &Row) -> String {
    let all = row.cells.iter().flat_map(|it| it.chars());
    String::from_iter(all.filter(|it| it.is_alphabetic())).to_lowercase()
}

/// Returns the first cell, if the others are empty.
fn only_cell(row: &Row) -> Option<&str> {
    row.cell(0).filter(|_| row.cells.len() == 1)
}
