//! Reads the cells of an xlsx workbook as text. The library calamine parses it.
//!
//! **Invariant**: time and memory depend only on the limits here, never on a size or a position
//! that the file declares. A formula counts as its saved value.

use std::io::{self, Cursor, Read, Seek, SeekFrom, Write};

use calamine::{Data, Reader, SheetType, SheetVisible, Xlsx};
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipArchive, ZipWriter};

use super::SheetError::{self, NotText, TooMuch};
use super::{MAX_BYTES, MAX_ROWS, Row, TOP_ROWS};

/// For all parts that are kept, together.
const MAX_UNPACKED_BYTES: usize = 32 << 20;
const MAX_SHEETS: usize = 100;
/// For a part that lists the sheets or their paths. The library copies a path for each sheet.
const MAX_INDEX_BYTES: usize = 256 << 10;
const INDEX_PARTS: [&str; 3] = [
    "_rels/.rels",
    "xl/workbook.xml",
    "xl/_rels/workbook.xml.rels",
];

/// An uncompressed archive with a limit on reading, because many sheets can refer to one part.
struct Unpacked {
    archive: Cursor<Vec<u8>>,
    bytes_left: usize,
}

impl Read for Unpacked {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.archive.read(buffer)?;
        let left = self.bytes_left.checked_sub(count);
        self.bytes_left = left.ok_or(io::ErrorKind::FileTooLarge)?;
        Ok(count)
    }
}

impl Seek for Unpacked {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.archive.seek(position)
    }
}

/// Returns the rows of the first visible sheet that is wanted, or else of the first that has any.
/// The second result is a warning if there are other sheets.
pub(super) fn read(
    bytes: &[u8],
    is_wanted: impl Fn(&[Row]) -> bool,
) -> Result<(Vec<Row>, Option<String>), SheetError> {
    let mut book = Xlsx::new(unpack(bytes)?).map_err(|_| NotText)?;
    let mut sheets = book.sheets_metadata().to_vec();
    sheets.retain(|it| it.visible == SheetVisible::Visible && it.typ == SheetType::WorkSheet);
    let (mut chosen, mut rows, mut text_bytes) = (1, Vec::new(), 0);
    for (number, sheet) in (1..).zip(&sheets) {
        let found = rows_of(&mut book, &sheet.name, &mut text_bytes)?;
        if rows.is_empty() || is_wanted(&found) {
            (chosen, rows) = (number, found);
        }
        if is_wanted(&rows) {
            break;
        }
    }
    let warning = format!("only sheet {chosen} of {} is read", sheets.len());
    Ok((rows, (sheets.len() > 1).then_some(warning)))
}

/// Copies the parts with values, within the limits. Styles are left out: no value needs them, and
/// the library would expand them.
fn unpack(bytes: &[u8]) -> Result<Unpacked, SheetError> {
    let mut packed = ZipArchive::new(Cursor::new(bytes)).map_err(|_| NotText)?;
    let mut copy = ZipWriter::new(Cursor::new(Vec::new()));
    let stored = SimpleFileOptions::default().compression_method(CompressionMethod::Stored);
    let mut total = 0;
    for index in 0..packed.len() {
        let file = packed.by_index(index).map_err(|_| NotText)?;
        let path = String::from_utf8_lossy(file.name_raw()).replace('\\', "/");
        let path = path.to_ascii_lowercase();
        let is_index = INDEX_PARTS.contains(&path.as_str());
        let is_sheet = path.contains("sheet") && path.ends_with(".xml");
        let is_needed = is_index || is_sheet || path == "xl/sharedstrings.xml";
        if !is_needed || path.ends_with("styles.xml") {
            continue;
        }
        let (mut part, left) = (Vec::new(), MAX_UNPACKED_BYTES - total);
        let read = file.take(left as u64 + 1).read_to_end(&mut part);
        total += read.map_err(|_| NotText)?;
        within(total, MAX_UNPACKED_BYTES, "unpacked bytes")?;
        if is_index {
            within(part.len(), MAX_INDEX_BYTES, "bytes in its list of sheets")?;
            within(count_sheets(&part), MAX_SHEETS, "sheets")?;
        }
        copy.start_file(path, stored).map_err(|_| NotText)?;
        copy.write_all(&part).map_err(|_| NotText)?;
    }
    Ok(Unpacked {
        archive: copy.finish().map_err(|_| NotText)?,
        bytes_left: 2 * MAX_UNPACKED_BYTES,
    })
}

fn count_sheets(xml: &[u8]) -> usize {
    let tags = xml.split(|it| matches!(it, b'<' | b':'));
    let after_name = tags.filter_map(|it| it.strip_prefix(b"sheet")?.first());
    after_name.filter(|it| !it.is_ascii_alphanumeric()).count()
}

/// Returns the rows that are not blank. Text is counted, because many cells can share one string.
fn rows_of(
    book: &mut Xlsx<Unpacked>,
    sheet: &str,
    text_bytes: &mut usize,
) -> Result<Vec<Row>, SheetError> {
    let mut cells = book.worksheet_cells_reader(sheet).map_err(|_| NotText)?;
    let (mut rows, mut row) = (Vec::new(), Row::new(0));
    while let Some(cell) = cells.next_cell().map_err(|_| NotText)? {
        let (index, column) = cell.get_position();
        let (number, column) = (index as usize + 1, column as usize);
        if number != row.number {
            let last = std::mem::replace(&mut row, Row::new(number));
            rows.extend(Some(last).filter(|it| !it.cells.is_empty()));
            within(rows.len().saturating_sub(TOP_ROWS), MAX_ROWS, "rows")?;
        }
        if column < row.width {
            return Err(NotText);
        }
        let text = Data::from(cell.get_value().clone()).to_string();
        *text_bytes += text.len();
        within(*text_bytes, MAX_BYTES, "bytes of text")?;
        row.width = column;
        row.push(&text.replace('\r', " "))?;
    }
    rows.extend(Some(row).filter(|it| !it.cells.is_empty()));
    let width = rows.iter().map(|it| it.cells.len()).max().unwrap_or(0);
    Ok(rows.into_iter().map(|row| Row { width, ..row }).collect())
}

fn within(count: usize, most: usize, what: &'static str) -> Result<(), SheetError> {
    (count <= most).then_some(()).ok_or(TooMuch(most, what))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(strings: &str, rows: &str, expected: Result<&str, SheetError>) {
        let root = r#"<Relationships><Relationship Type="x/relationships/officeDocument"
            Target="xl/workbook.xml"/></Relationships>"#;
        let sheets = r#"<workbook><sheet name="h" state="hidden" r:id="h"/>
            <sheet name="a" r:id="a"/></workbook>"#;
        let links = r#"<Relationships><Relationship Id="h" Type="x/worksheet" Target="h.xml"/>
            <Relationship Id="a" Type="x/worksheet" Target="/xl/worksheets/A.xml"/>
            </Relationships>"#;
        let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
        for (name, xml) in [
            ("_rels/.rels", root),
            ("xl/workbook.xml", sheets),
            ("xl/_rels/workbook.xml.rels", links),
            ("xl/sharedStrings.xml", &format!("<sst>{strings}</sst>")),
            (
                "xl/worksheets/A.xml",
                &format!("<worksheet><sheetData>{rows}</sheetData>"),
            ),
        ] {
            zip.start_file(name, SimpleFileOptions::default()).unwrap();
            zip.write_all(xml.as_bytes()).unwrap();
        }
        let found = read(zip.finish().unwrap().get_ref(), |_| true).map(|(rows, _)| {
            let rows = rows
                .iter()
                .map(|it| format!("{}:{}", it.number, it.cells.join("|")));
            Vec::from_iter(rows).join(" ")
        });
        assert_eq!(found, expected.map(str::to_owned));
    }

    #[test]
    fn every_type_of_cell_is_read() {
        check(
            "<si><r><t xml:space='preserve'>B&#228;r </t></r><r><t>&amp; Co</t></r><rPh><t>x</t></rPh></si>",
            r#"<row r="2"><c t="s"><v>0</v></c><c r="C2"><f>1+1</f><v>1.001E3</v></c></row>
            <x:row><x:c t="inlineStr"><is><t>007</t></is></x:c><c t="b"><v>1</v></c></x:row>
            <row r="1048576"><c><v>1</v></c><c r="XFD1048576"/></row>"#,
            Ok("2:Bär & Co||1001 3:007|true 1048576:1"),
        );
    }

    #[test]
    fn a_small_file_cannot_become_a_large_table() {
        let (cell, long) = (r#"<row><c t="s"><v>0</v></c></row>"#, "a".repeat(1 << 20));
        let text = Err(TooMuch(MAX_BYTES, "bytes of text"));
        check(&format!("<si><t>{long}</t></si>"), &cell.repeat(5), text);
        check(
            "",
            &long.repeat(33),
            Err(TooMuch(MAX_UNPACKED_BYTES, "unpacked bytes")),
        );
        check(
            "<si><t>a</t></si>",
            &cell.repeat(11_000),
            Err(TooMuch(MAX_ROWS, "rows")),
        );
        check(
            "",
            r#"<row><c r="XFD1"><v>1</v></c></row>"#,
            Err(TooMuch(200, "columns")),
        );
        check("", cell, Err(NotText));
        check("", "<row><c><v>1", Err(NotText));
    }
}
