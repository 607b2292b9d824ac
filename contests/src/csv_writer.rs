//! Writes all CSV output.
//!
//! **Invariant**: no cell becomes a formula in a spreadsheet program, whether that separates cells
//! by commas or by semicolons.

use std::io::{self, Write};

use judging::one_line;

/// A spreadsheet program evaluates a cell that starts with one of these.
const FORMULA_STARTS: [char; 4] = ['=', '+', '-', '@'];

/// CSV that is being written.
pub struct CsvWriter<W: Write>(csv::Writer<W>);

impl CsvWriter<Vec<u8>> {
    /// Begins a file for spreadsheet programs.
    #[must_use]
    pub fn for_file() -> Self {
        let writer = csv::WriterBuilder::new()
            .quote_style(csv::QuoteStyle::NonNumeric)
            .terminator(csv::Terminator::CRLF)
            // Without the byte-order mark, Excel does not read the file as UTF-8.
            .from_writer("\u{feff}".as_bytes().to_vec());
        Self(writer)
    }

    /// Returns the content of the file.
    #[must_use]
    pub fn into_bytes(self) -> Vec<u8> {
        self.0.into_inner().expect("writing to memory cannot fail")
    }
}

impl<W: Write> CsvWriter<W> {
    /// Begins the output of a command, which has no byte-order mark and only necessary quotes.
    pub fn for_stream(out: W) -> Self {
        Self(csv::Writer::from_writer(out))
    }

    /// Writes a row at once. Cells are [escaped](escape_cell), except negative numbers.
    ///
    /// # Errors
    /// Fails if the output does, or if the row is not as long as the first.
    pub fn add(&mut self, row: impl IntoIterator<Item = impl AsRef<str>>) -> io::Result<()> {
        let cells = row.into_iter().map(|cell| match cell.as_ref() {
            number if is_negative_number(number) => number.to_owned(),
            text => escape_cell(text),
        });
        self.0.write_record(cells)?;
        self.0.flush()
    }
}

/// Returns a cell of one line that spreadsheet programs never evaluate. In many countries they
/// start a new cell after a semicolon. Escaping a cell again does not change it.
#[must_use]
pub fn escape_cell(cell: &str) -> String {
    let cell = one_line::cleaned(cell);
    let parts = cell.split(';').map(|part| match is_formula(part) {
        true => format!("'{part}"),
        false => part.to_owned(),
    });
    Vec::from_iter(parts).join(";")
}

/// Removes the apostrophes that [`escape_cell`] adds.
pub(crate) fn unescape_cell(cell: &str) -> String {
    let parts = cell.split(';').map(|part| {
        let rest = part.strip_prefix('\'');
        rest.filter(|rest| is_formula(rest)).unwrap_or(part)
    });
    Vec::from_iter(parts).join(";")
}

/// Where a semicolon starts a cell, the quotes that follow it are markup.
fn is_formula(part: &str) -> bool {
    part.trim_start_matches('"').starts_with(FORMULA_STARTS)
}

fn is_negative_number(cell: &str) -> bool {
    let digits = cell.strip_prefix('-').unwrap_or_default();
    digits.starts_with(|it: char| it.is_ascii_digit()) && digits.parse::<f64>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_cell_is_a_formula_with_either_separator() {
        let row = [
            "=X",
            "a;=X",
            "a;\"@X",
            "a\n+X",
            "a\u{202e}b",
            "-1+X",
            "-2.5",
            "007",
        ];
        let mut file = CsvWriter::for_file();
        file.add(row).unwrap();
        assert_eq!(
            String::from_utf8(file.into_bytes()).unwrap(),
            "\u{feff}\"'=X\",\"a;'=X\",\"a;'\"\"@X\",\"a +X\",\"a b\",\"'-1+X\",-2.5,007\r\n"
        );
        let mut printed = Vec::new();
        CsvWriter::for_stream(&mut printed).add(row).unwrap();
        assert_eq!(
            String::from_utf8(printed).unwrap(),
            "'=X,a;'=X,\"a;'\"\"@X\",a +X,a b,'-1+X,-2.5,007\n"
        );
    }
}
