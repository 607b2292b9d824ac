//! Limits what Markdown expands to, before it is parsed. The parser builds its whole tree at once.
//! It fills each short row of a table with cells, and opens an element for each `>` of a line.

use crate::html::MAX_TAGS;

/// Checks that the tables, quotes and lists of a source do not exceed the limit of tags. It also
/// counts what only looks like them, such as a drawing in a code block.
pub(crate) fn check(source: &str) -> Result<(), String> {
    let mut elements = 0;
    let mut columns = 0;
    for line in source.lines().flat_map(|line| line.split('\r')) {
        if line.trim_matches([' ', '\t']).is_empty() {
            columns = 0;
        }
        columns = columns.max(columns_of_rule(line));
        elements += columns + containers(line);
    }
    // An element has two tags.
    match 2 * elements <= MAX_TAGS {
        true => Ok(()),
        false => Err(format!(
            "the tables, quotes and lists exceed {MAX_TAGS} tags"
        )),
    }
}

/// Returns the number of columns if a line can be the rule below a table's heading, and else 0.
fn columns_of_rule(line: &str) -> usize {
    let is_part = |it: char| "|-:>".contains(it) || it.is_whitespace();
    match line.contains('|') && line.chars().all(is_part) {
        true => line.split('|').filter(|cell| cell.contains('-')).count(),
        false => 0,
    }
}

/// Returns how many quotes, lists and list items the markers at the start of a line can open.
fn containers(line: &str) -> usize {
    let mut count = 0;
    for word in line.split_whitespace() {
        let marker = word.trim_start_matches('>');
        count += word.len() - marker.len();
        let after_number = marker.trim_start_matches(|it: char| it.is_ascii_digit());
        match after_number {
            "-" | "+" | "*" | "." | ")" => count += 2,
            _ if marker.is_empty() => {}
            _ => break,
        }
    }
    count
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(columns: usize, rows: usize) -> String {
        let [heading, rule] = ["|a", "|-"].map(|cell| cell.repeat(columns));
        format!("{heading}|\n{rule}|\n{}", "x\n".repeat(rows))
    }

    #[test]
    fn short_rows_count_with_the_columns_of_their_table() {
        let wide = table(300, 3000);
        for source in [
            wide.replace('\n', "\r\n"),
            wide.replace('\n', "\r"),
            wide.replace('\n', "\n> "),
            wide.replace("-|\n", "-|\n|-|\n"),
            format!("{}\n", table(300, 100)).repeat(30),
            wide,
        ] {
            assert!(check(&source).is_err(), "{source:.40}");
        }
        let text_after_table = format!("{}\n{}", table(300, 3), "x\n".repeat(3000));
        for source in [table(1, 3000), table(30, 300), text_after_table] {
            assert_eq!(check(&source), Ok(()));
        }
    }

    #[test]
    fn every_marker_of_a_line_counts() {
        for marker in [">", "> ", "- ", "1. ", ">* "] {
            assert!(check(&marker.repeat(60_000)).is_err(), "{marker}");
            assert_eq!(check(&marker.repeat(1000)), Ok(()));
            assert_eq!(check(&format!("a {}", marker.repeat(60_000))), Ok(()));
        }
    }
}
