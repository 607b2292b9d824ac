//! Reads CSV, TSV and xlsx files as spreadsheet programs save them, and finds their header.
//!
//! **Invariant**: an error never quotes the file, which may contain passwords.

mod appearance;
mod stray_rows;
#[cfg(test)]
mod tests;
mod workbook;

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeSet;

use judging::text::TextEncoding;

/// The largest file.
pub const MAX_BYTES: usize = 4 << 20;
/// The most rows below the header.
pub const MAX_ROWS: usize = 10_000;
/// The same for a long list as text, which a command reads from a local file.
const MAX_LIST_BYTES: usize = 32 << 20;
const MAX_LIST_ROWS: usize = 200_000;
const MAX_COLUMNS: usize = 200;
/// The header must be among this many rows that are not blank.
const TOP_ROWS: usize = 30;
const WORKBOOK_START: &[u8] = b"PK\x03\x04";
const SEPARATORS: [char; 4] = [',', ';', '\t', '|'];

/// What spreadsheet programs write into a CSV file for a formula that has failed.
const ERROR_VALUES: &str = "#N/A #REF! #VALUE! #NAME? #DIV/0! #NUM! #NULL! #SPILL! #CALC! #ERROR! \
    #NV #BEZUG! #WERT! #ZAHL! #N/D #N/B #VALEUR! #NOM? #Н/Д";
const FAILED_FORMULA: &str = "has the error of a formula";

/// The table in a file.
#[derive(Debug)]
pub struct Sheet {
    /// The names of the columns, as [`normalize_heading`] returns them.
    pub headings: Vec<String>,
    /// The row with the headings. Without one, it is empty and has the number 0.
    pub header: Row,
    /// The rows below the header that are not blank.
    pub rows: Vec<Row>,
    /// What the user should check.
    pub warnings: Vec<String>,
}

/// Which row is the header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HeaderRule {
    /// The one with most known headings.
    Known,
    /// The same, or else the first of the widest rows. Headings may repeat.
    Likely,
    /// The one with this number, or none for 0.
    At(usize),
}

/// A row of trimmed cells.
#[derive(Clone, Debug)]
pub struct Row {
    /// The number that a spreadsheet program shows, starting at 1.
    pub number: usize,
    /// The cells, up to the last one that is not empty.
    pub cells: Vec<String>,
    /// The number of cells, including empty ones at the end.
    width: usize,
    /// The columns whose cells have no usable value, each with the reason.
    faults: Vec<(usize, &'static str)>,
    /// The number of the first row with which it shares a merged cell, or else its own.
    merged_from: usize,
}

/// Why a file is not a usable table.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum SheetError {
    /// It exceeds a limit.
    #[error("it has more than {0} {1}")]
    TooMuch(usize, &'static str),
    /// It is a damaged workbook or another binary file.
    #[error("it is not text or a readable workbook; save it as \"CSV UTF-8\" or as xlsx")]
    NotText,
    /// It is not in the encoding that is expected.
    #[error(
        "it is not {expected} in line {line}: save it as \"CSV UTF-8\" or as xlsx, or name its \
         encoding with --encoding (encoding=NAME)"
    )]
    Encoding {
        /// The encoding that was named, or UTF-8.
        expected: TextEncoding,
        /// The line of the first letter that is lost.
        line: usize,
    },
    /// No row near the top has a known column name.
    #[error("it has no header")]
    NoHeader,
    /// A quoted cell has no end.
    #[error("in row {0}, a quote is not closed")]
    OpenQuote(usize),
    /// A row is wider than the header.
    #[error("row {0} has more cells than the header; put quotes around a cell with a separator")]
    TooWide(usize),
    /// A known column name is repeated.
    #[error("the column name {0:?} appears twice")]
    Twice(String),
    /// Cells that are needed have no usable value.
    #[error("{0}")]
    Unusable(String),
}

impl Sheet {
    /// Reads a file. `weight` rates a [`normalize_heading`], and is 0 for an unknown one. The
    /// header is the first row with the highest sum.
    ///
    /// # Errors
    /// [`SheetError`].
    pub fn read(bytes: &[u8], weight: impl Fn(&str) -> u32) -> Result<Self, SheetError> {
        Self::read_with(bytes, TextEncoding::default(), HeaderRule::Known, weight)
    }

    /// Like [`Sheet::read`], with the encoding of a text file and another rule for the header.
    ///
    /// # Errors
    /// [`SheetError`].
    pub fn read_with(
        bytes: &[u8],
        encoding: TextEncoding,
        rule: HeaderRule,
        weight: impl Fn(&str) -> u32,
    ) -> Result<Self, SheetError> {
        Self::read_within(bytes, encoding, rule, weight, MAX_BYTES, MAX_ROWS)
    }

    /// Like [`Sheet::read`], with higher limits unless the file is a workbook.
    ///
    /// # Errors
    /// [`SheetError`].
    pub fn read_with_higher_limits(
        bytes: &[u8],
        encoding: TextEncoding,
        weight: impl Fn(&str) -> u32,
    ) -> Result<Self, SheetError> {
        if bytes.starts_with(WORKBOOK_START) {
            return Self::read(bytes, weight);
        }
        Self::read_within(
            bytes,
            encoding,
            HeaderRule::Known,
            weight,
            MAX_LIST_BYTES,
            MAX_LIST_ROWS,
        )
    }

    fn read_within(
        bytes: &[u8],
        encoding: TextEncoding,
        rule: HeaderRule,
        weight: impl Fn(&str) -> u32,
        max_bytes: usize,
        max_rows: usize,
    ) -> Result<Self, SheetError> {
        if bytes.len() > max_bytes {
            return Err(SheetError::TooMuch(max_bytes, "bytes"));
        }
        if bytes.starts_with(WORKBOOK_START) {
            let has_header = |rows: &[Row]| HeaderRule::Known.find(rows, &weight).is_some();
            let (all, warning) = workbook::read(bytes, has_header)?;
            let header = rule.find(&all, &weight).ok_or(SheetError::NoHeader)?;
            return Self::below(header, all.into_iter().map(Ok), warning, max_rows)?
                .checked(rule, weight);
        }
        let text = decode(bytes, encoding)?;
        let text = text.replace("\r\n", "\n").replace('\r', "\n");
        let (text, separators) = declared_separator(&text);
        let candidates = separators.into_iter().filter_map(|separator| {
            let top = Vec::from_iter(rows(text, separator).map_while(Result::ok).take(TOP_ROWS));
            let header = rule.find(&top, &weight)?;
            let known = rating(&header, &weight);
            let split = top.iter().filter(|it| known == 0 && it.width > 1).count();
            // A header with one column fits every separator, so the rows decide.
            let mut all = rows(text, separator).filter_map(Result::ok);
            let fits = all.all(|row| row.number < header.number || row.cells.len() <= header.width);
            Some((
                (known, split, fits, Reverse((header.number, separator))),
                header,
            ))
        });
        let best = candidates.max_by_key(|it| it.0);
        let ((.., Reverse((_, separator))), header) = best.ok_or(SheetError::NoHeader)?;
        Self::below(header, rows(text, separator), None, max_rows)?.checked(rule, weight)
    }

    /// Returns the number of columns, up to the last one that is not empty.
    #[must_use]
    pub fn width(&self) -> usize {
        let widths = self.rows.iter().map(|row| row.cells.len());
        widths.fold(self.headings.len(), usize::max)
    }

    /// Whether a column has a cell below the header.
    #[must_use]
    pub fn column_has_data(&self, column: usize) -> bool {
        self.rows
            .iter()
            .any(|row| row.cell(column).is_some() || row.faults.iter().any(|it| it.0 == column))
    }

    /// Checks the cells of the columns that are read.
    ///
    /// # Errors
    /// Names the first cells without a usable value.
    pub fn check_cells(&self, is_read: impl Fn(usize) -> bool) -> Result<(), SheetError> {
        const NAMED: usize = 10;
        let all = self
            .rows
            .iter()
            .flat_map(|row| row.faults.iter().map(move |it| (row, it)));
        let mut all = all
            .filter(|(_, it)| is_read(it.0))
            .map(|(row, it)| format!("cell {} {}", row.address(it.0), it.1));
        let mut named = Vec::from_iter(all.by_ref().take(NAMED));
        named.extend(all.next().map(|_| "and more".to_owned()));
        match named.is_empty() {
            true => Ok(()),
            false => Err(SheetError::Unusable(named.join("; "))),
        }
    }

    /// Returns the index of the column with this heading.
    #[must_use]
    pub fn column(&self, heading: &str) -> Option<usize> {
        self.headings.iter().position(|it| it == heading)
    }

    fn below(
        header: Row,
        mut all: impl Iterator<Item = Result<Row, SheetError>>,
        warning: impl IntoIterator<Item = String>,
        max_rows: usize,
    ) -> Result<Self, SheetError> {
        let mut rows = Vec::new();
        let mut warnings = Vec::from_iter(warning);
        while let Some(row) = all.next().transpose()? {
            // Printed lists repeat their header on each page.
            if row.number <= header.number || row.cells.len() > 1 && row.cells == header.cells {
                continue;
            }
            if row.merged_from <= header.number {
                warnings.push(format!(
                    "row {} is merged with the header, and is left out",
                    row.number
                ));
            } else if !stray_rows::is_fence(&row) {
                rows.push(row);
            } else if !rows.is_empty() {
                let warning = format!("the table ends at row {}; the rest is left out", row.number);
                warnings.extend(all.next().map(|_| warning));
                break;
            }
            if rows.len() > max_rows {
                return Err(SheetError::TooMuch(max_rows, "rows"));
            }
        }
        warnings.extend(stray_rows::remove(&mut rows));
        let headings = header
            .cells
            .iter()
            .map(|it| normalize_heading(it))
            .collect();
        Ok(Self {
            headings,
            header,
            rows,
            warnings,
        })
    }

    fn checked(
        mut self,
        rule: HeaderRule,
        weight: impl Fn(&str) -> u32,
    ) -> Result<Self, SheetError> {
        let Row { width, number, .. } = self.header;
        if let Some(row) = self.rows.iter().find(|row| row.cells.len() > width) {
            return Err(SheetError::TooWide(row.number));
        }
        if rule == HeaderRule::Likely && rating(&self.header, &weight) == 0 {
            self.warnings
                .push(format!("row {number} is taken for the header"));
        }
        let mut seen = BTreeSet::new();
        let mut known = self.headings.iter().filter(|it| weight(it) > 0).cloned();
        match known.find(|it| rule == HeaderRule::Known && !seen.insert(it.clone())) {
            Some(twice) => Err(SheetError::Twice(twice)),
            None => Ok(self),
        }
    }
}

impl HeaderRule {
    fn find(self, rows: &[Row], weight: impl Fn(&str) -> u32) -> Option<Row> {
        let mut top = rows.iter().take(TOP_ROWS);
        let best = top.clone().min_by_key(|row| Reverse(rating(row, &weight)));
        let known = best.filter(|row| rating(row, &weight) > 0);
        let widest = top.clone().min_by_key(|row| Reverse(row.cells.len()));
        match self {
            Self::Known => known.cloned(),
            Self::Likely => known.or(widest).cloned(),
            Self::At(0) => Some(Row {
                width: widest?.width,
                ..Row::new(0)
            }),
            Self::At(number) => top.find(|row| row.number == number).cloned(),
        }
    }
}

impl Row {
    fn new(number: usize) -> Self {
        Self {
            number,
            cells: Vec::new(),
            width: 0,
            faults: Vec::new(),
            merged_from: number,
        }
    }

    fn push(&mut self, cell: &str) -> Result<(), SheetError> {
        let cell =
            &*unguarded(cell.trim_matches(|it: char| it.is_whitespace() || it == '\u{200b}'));
        if !cell.is_empty() {
            if self.width >= MAX_COLUMNS {
                return Err(SheetError::TooMuch(MAX_COLUMNS, "columns"));
            }
            if cell.starts_with('#') && ERROR_VALUES.split(' ').any(|it| it == cell) {
                self.faults.push((self.width, FAILED_FORMULA));
            }
            self.cells.resize(self.width, String::new());
            self.cells.push(cell.to_owned());
        }
        self.width += 1;
        Ok(())
    }

    /// Returns the name of a cell, such as `B3`.
    #[must_use]
    pub fn address(&self, column: usize) -> String {
        format!("{}{}", crate::contest::default_label(column), self.number)
    }

    /// Returns a cell, unless it is empty.
    #[must_use]
    pub fn cell(&self, column: usize) -> Option<&str> {
        let cell = self.cells.get(column).map(String::as_str);
        cell.filter(|it| !it.is_empty())
    }
}

/// Returns a column name in lower case, without spaces, punctuation and a remark in brackets.
#[must_use]
pub fn normalize_heading(cell: &str) -> String {
    let name = cell.split_once('(').filter(|it| it.1.ends_with(')'));
    let letters = name.map_or(cell, |it| it.0).chars();
    let counts = |it: &char| it.is_alphanumeric() || SEPARATORS.contains(it);
    letters
        .filter(counts)
        .flat_map(char::to_lowercase)
        .collect()
}

fn rating(row: &Row, weight: impl Fn(&str) -> u32) -> u32 {
    let headings = BTreeSet::from_iter(row.cells.iter().map(|it| normalize_heading(it)));
    headings.iter().map(|it| weight(it)).sum()
}

fn decode(bytes: &[u8], encoding: TextEncoding) -> Result<String, SheetError> {
    let (text, error) = encoding.decode_lossy(bytes);
    if text.contains('\0') {
        return Err(SheetError::NotText);
    }
    if let Some(error) = error {
        return Err(SheetError::Encoding {
            expected: encoding,
            line: error.line,
        });
    }
    // DOS ends a file with Ctrl-Z, and joined files have several byte-order marks.
    Ok(text.replace(['\u{1a}', '\u{feff}'], ""))
}

/// Excel may declare its separator on the first line, which is then no row.
fn declared_separator(text: &str) -> (&str, Vec<char>) {
    let (first, rest) = text.split_once('\n').unwrap_or_default();
    let declared = first.trim_matches('"').strip_prefix("sep=");
    match declared.and_then(|it| it.chars().next()) {
        Some(separator) => (rest, vec![separator]),
        None => (text, SEPARATORS.to_vec()),
    }
}

/// Returns the rows that are not blank. An error is the last item.
fn rows(mut text: &str, separator: char) -> impl Iterator<Item = Result<Row, SheetError>> {
    let all = (1..).map_while(move |number| {
        let rest = Some(std::mem::take(&mut text)).filter(|it| !it.is_empty())?;
        Some(row(rest, separator, number).map(|(row, rest)| {
            text = rest;
            row
        }))
    });
    all.filter(|row| !row.as_ref().is_ok_and(|it| it.cells.is_empty()))
}

/// Reads the first row of `text`, and returns it with the rest.
fn row(mut text: &str, separator: char, number: usize) -> Result<(Row, &str), SheetError> {
    let mut row = Row::new(number);
    loop {
        let (cell, rest) = cell(text, separator).ok_or(SheetError::OpenQuote(number))?;
        row.push(&cell)?;
        let Some(rest) = rest.strip_prefix(separator) else {
            return Ok((row, rest.strip_prefix('\n').unwrap_or(rest)));
        };
        text = rest;
    }
}

/// Reads the first cell of `text`, and returns it with the rest, which starts at its terminator.
/// Google Sheets does not quote TSV, so quotes that do not enclose a cell are part of it.
fn cell(text: &str, separator: char) -> Option<(Cow<'_, str>, &str)> {
    let (bare, rest) = text.split_at(text.find([separator, '\n']).unwrap_or(text.len()));
    let Some(inside) = text.trim_start_matches(' ').strip_prefix('"') else {
        return Some((bare.into(), rest));
    };
    let mut from = 0;
    while let Some(end) = inside[from..].find('"').map(|at| from + at) {
        if inside[end + 1..].starts_with('"') {
            from = end + 2;
            continue;
        }
        let after = inside[end + 1..].trim_start_matches(' ');
        if after.is_empty() || after.starts_with([separator, '\n']) {
            return Some((inside[..end].replace("\"\"", "\"").into(), after));
        }
        break;
    }
    (separator == '\t' || bare.matches('"').count() > 1).then_some((bare.into(), rest))
}

/// Undoes the two ways to keep a cell text: `="0012"`, and that of [`crate::csv_writer`].
fn unguarded(cell: &str) -> String {
    let formula = cell.strip_prefix("=\"").and_then(|it| it.strip_suffix('"'));
    formula.map_or_else(|| crate::csv_writer::unescape_cell(cell), str::to_owned)
}
