//! Reads the cells of an xlsx workbook as text. The library calamine parses it.
//!
//! **Invariant**: time and memory depend only on the limits here, never on a size or a position
//! that the file declares. A formula counts as its saved value.

use std::collections::HashSet;
use std::io::{self, Cursor, Read, Seek, SeekFrom, Write};

use calamine::{Data, DataRef, Dimensions, Reader, SheetType, SheetVisible, Xlsx};
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipArchive, ZipWriter};

use super::SheetError::{self, NotText, TooMuch};
use super::appearance::{self, Format};
use super::{FAILED_FORMULA, MAX_BYTES, MAX_COLUMNS, MAX_ROWS, Row, TOP_ROWS};

/// For all parts that are kept, together.
const MAX_UNPACKED_BYTES: usize = 32 << 20;
const MAX_SHEETS: usize = 100;
/// The most merged cells in the rows of all sheets.
const MAX_MERGED_CELLS: usize = 1_000_000;
/// The most shared strings, and the most formulas without a value in a sheet. An empty one takes
/// more memory than its XML.
const MAX_ITEMS: usize = 500_000;
/// For a part that lists the sheets or their paths. The library copies a path for each sheet.
const MAX_INDEX_BYTES: usize = 256 << 10;
const INDEX_PARTS: [&str; 3] = [
    "_rels/.rels",
    "xl/workbook.xml",
    "xl/_rels/workbook.xml.rels",
];

/// What all sheets of a workbook share.
#[derive(Default)]
struct Context {
    /// By the index of a cell's style.
    formats: Vec<Format>,
    hides_cells: bool,
    /// Text is counted, because many cells can share one string.
    text_bytes: usize,
    merged_cells: usize,
}

impl Context {
    fn count_text(&mut self, text: &str) -> Result<(), SheetError> {
        self.text_bytes += text.len();
        within(self.text_bytes, MAX_BYTES, "bytes of text")
    }
}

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
/// The second result has warnings.
pub(super) fn read(
    bytes: &[u8],
    is_wanted: impl Fn(&[Row]) -> bool,
) -> Result<(Vec<Row>, Vec<String>), SheetError> {
    let mut context = Context::default();
    let mut book = Xlsx::new(unpack(bytes, &mut context)?).map_err(|_| NotText)?;
    let mut sheets = book.sheets_metadata().to_vec();
    sheets.retain(|it| it.visible == SheetVisible::Visible && it.typ == SheetType::WorkSheet);
    let mut chosen = 1;
    let mut rows = Vec::new();
    for (number, sheet) in (1..).zip(&sheets) {
        let found = rows_of(&mut book, &sheet.name, &mut context)?;
        if rows.is_empty() || is_wanted(&found) {
            (chosen, rows) = (number, found);
        }
        if is_wanted(&rows) {
            break;
        }
    }
    let warning = format!("only sheet {chosen} of {} is read", sheets.len());
    let mut warnings = Vec::from_iter((sheets.len() > 1).then_some(warning));
    if context.hides_cells {
        warnings.push("the workbook has hidden rows or columns, which are read too".to_owned());
    }
    Ok((rows, warnings))
}

/// Copies the parts with values, within the limits. Styles are left out, because the library would
/// expand them.
fn unpack(bytes: &[u8], context: &mut Context) -> Result<Unpacked, SheetError> {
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
        let is_styles = path.ends_with("styles.xml");
        if !is_needed && !is_styles {
            continue;
        }
        let mut part = Vec::new();
        let left = MAX_UNPACKED_BYTES - total;
        let read = file.take(left as u64 + 1).read_to_end(&mut part);
        total += read.map_err(|_| NotText)?;
        within(total, MAX_UNPACKED_BYTES, "unpacked bytes")?;
        if is_styles {
            context.formats = appearance::formats(&String::from_utf8_lossy(&part));
            continue;
        }
        context.hides_cells |= is_sheet && appearance::hides_cells(&String::from_utf8_lossy(&part));
        if is_index {
            within(part.len(), MAX_INDEX_BYTES, "bytes in its list of sheets")?;
            within(count_tags(&part, b"sheet"), MAX_SHEETS, "sheets")?;
        }
        within(count_tags(&part, b"si"), MAX_ITEMS, "different texts")?;
        copy.start_file(path, stored).map_err(|_| NotText)?;
        copy.write_all(&part).map_err(|_| NotText)?;
    }
    Ok(Unpacked {
        archive: copy.finish().map_err(|_| NotText)?,
        // Each sheet is read three times.
        bytes_left: 4 * MAX_UNPACKED_BYTES,
    })
}

fn count_tags(xml: &[u8], name: &[u8]) -> usize {
    let tags = xml.split(|it| matches!(it, b'<' | b':'));
    let after_name = tags.filter_map(|it| it.strip_prefix(name)?.first());
    after_name.filter(|it| !it.is_ascii_alphanumeric()).count()
}

/// Returns the rows that are not blank.
fn rows_of(
    book: &mut Xlsx<Unpacked>,
    sheet: &str,
    context: &mut Context,
) -> Result<Vec<Row>, SheetError> {
    let unsaved = unsaved_formulas(book, sheet)?;
    let merged = book.merge_cells_by_sheet_name(sheet).map_err(|_| NotText)?;
    let mut cells = book.worksheet_cells_reader(sheet).map_err(|_| NotText)?;
    let mut rows = Vec::new();
    let mut row = Row::new(0);
    while let Some((cell, style)) = cells.next_cell_with_style_id().map_err(|_| NotText)? {
        let (index, column) = cell.get_position();
        let number = index as usize + 1;
        let column = column as usize;
        if number != row.number {
            let last = std::mem::replace(&mut row, Row::new(number));
            rows.extend(Some(last).filter(|it| !it.cells.is_empty()));
            within(rows.len().saturating_sub(TOP_ROWS), MAX_ROWS, "rows")?;
        }
        if column < row.width {
            return Err(NotText);
        }
        let format = context.formats.get(style).copied().unwrap_or_default();
        let text = match unsaved.contains(&cell.get_position()) {
            true => Err("has a formula without a saved value"),
            false => text_of(cell.get_value(), format),
        };
        row.faults
            .extend(text.as_ref().err().map(|it| (column, *it)));
        let text = text.as_deref().unwrap_or("###");
        context.count_text(text)?;
        row.width = column;
        row.push(&text.replace('\r', " "))?;
    }
    rows.extend(Some(row).filter(|it| !it.cells.is_empty()));
    for range in merged {
        fill(&mut rows, range, context)?;
    }
    let width = rows.iter().map(|it| it.cells.len()).max().unwrap_or(0);
    Ok(rows.into_iter().map(|row| Row { width, ..row }).collect())
}

/// Returns the text of a cell, or why it has none.
fn text_of(value: &DataRef<'_>, format: Format) -> Result<String, &'static str> {
    const DATE: &str = "is a date; format it as text";
    match value {
        DataRef::Error(_) => Err(FAILED_FORMULA),
        DataRef::DateTimeIso(_) => Err(DATE),
        DataRef::Float(number) => format.show(*number).ok_or(DATE),
        other => Ok(Data::from(other.clone()).to_string()),
    }
}

/// Returns the positions of the formulas that no spreadsheet program has computed.
fn unsaved_formulas(
    book: &mut Xlsx<Unpacked>,
    sheet: &str,
) -> Result<HashSet<(u32, u32)>, SheetError> {
    let mut cells = book.worksheet_cells_reader(sheet).map_err(|_| NotText)?;
    let mut all = HashSet::new();
    while let Some(cell) = cells
        .next_cell_with_formula_metadata()
        .map_err(|_| NotText)?
    {
        if cell.formula.is_some() && cell.value == DataRef::Empty {
            all.insert(cell.pos);
            within(all.len(), MAX_ITEMS, "formulas without a saved value")?;
        }
    }
    Ok(all)
}

/// Gives each row of a merged range its value. The value belongs to the first column, and the
/// other columns have no usable one.
fn fill(rows: &mut [Row], range: Dimensions, context: &mut Context) -> Result<(), SheetError> {
    let [top, bottom] = [range.start.0, range.end.0].map(|it| it as usize + 1);
    let [left, right] = [range.start.1, range.end.1].map(|it| (it as usize).min(MAX_COLUMNS));
    let first = rows.partition_point(|it| it.number < top);
    let Some(origin) = rows.get(first).filter(|it| it.number == top) else {
        return Ok(());
    };
    let Some(text) = origin.cell(left).map(str::to_owned) else {
        return Ok(());
    };
    let fault = origin
        .faults
        .iter()
        .take(MAX_COLUMNS)
        .find(|it| it.0 == left)
        .copied();
    context.count_text(&text)?;
    for row in rows[first..]
        .iter_mut()
        .take_while(|it| it.number <= bottom)
    {
        context.merged_cells += 1 + right.saturating_sub(left);
        within(context.merged_cells, MAX_MERGED_CELLS, "merged cells")?;
        row.faults
            .extend((left + 1..=right).map(|it| (it, "is merged with another column")));
        if row.number > top {
            context.count_text(&text)?;
            row.cells
                .resize(row.cells.len().max(left + 1), String::new());
            row.cells[left].clone_from(&text);
            row.faults.extend(fault);
            row.merged_from = row.merged_from.min(top);
        }
    }
    Ok(())
}

fn within(count: usize, max: usize, what: &'static str) -> Result<(), SheetError> {
    (count <= max).ok_or(TooMuch(max, what))
}

#[cfg(test)]
mod tests {
    use super::*;

    const STYLES: &str = r#"<styleSheet><numFmt numFmtId="164" formatCode="00000"/>
        <numFmt numFmtId="165" formatCode="[h]:mm"/><cellStyleXfs><xf numFmtId="14"/></cellStyleXfs>
        <cellXfs><xf/><xf numFmtId="164"/><xf numFmtId="165"/><xf numFmtId="9"/><xf numFmtId="14"/>
        </cellXfs></styleSheet>"#;

    fn workbook(strings: &str, rows: &str, merged: &[&str]) -> Vec<u8> {
        let merged = String::from_iter(merged.iter().map(|it| format!("<mergeCell ref='{it}'/>")));
        let merged = format!("<mergeCells>{merged}</mergeCells>");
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
            ("xl/styles.xml", STYLES),
            ("xl/workbook.xml", sheets),
            ("xl/_rels/workbook.xml.rels", links),
            ("xl/sharedStrings.xml", &format!("<sst>{strings}</sst>")),
            (
                "xl/worksheets/A.xml",
                &format!("<worksheet><sheetData>{rows}</sheetData>{merged}</worksheet>"),
            ),
        ] {
            zip.start_file(name, SimpleFileOptions::default()).unwrap();
            zip.write_all(xml.as_bytes()).unwrap();
        }
        zip.finish().unwrap().into_inner()
    }

    /// Reads the columns with a heading. `rows` is like `a|b / c|d`, where a cell can be XML.
    fn table(rows: &str, merged: &[&str]) -> String {
        let cell = |it: &str| match it.starts_with('<') {
            true => it.to_owned(),
            false => format!("<c t='str'><v>{it}</v></c>"),
        };
        let row = |it: &str| format!("<row>{}</row>", String::from_iter(it.split('|').map(cell)));
        let file = workbook("", &String::from_iter(rows.split(" / ").map(row)), merged);
        let sheet = crate::sheets::Sheet::read(&file, |it| (it == "team").into()).unwrap();
        match sheet.check_cells(|it| it < sheet.headings.len()) {
            Ok(()) => Vec::from_iter(sheet.rows.iter().map(|it| it.cells.join("|"))).join(" / "),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn a_merged_cell_counts_for_each_of_its_rows() {
        let rows = "Cup / Team|Login|Status / Owls|a|guest / |b / Newts|c";
        assert_eq!(
            table(rows, &["A1:C1", "A3:A4", "C3:C1048576"]),
            "Owls|a|guest / Owls|b|guest / Newts|c|guest"
        );
        assert_eq!(table("Team|Place / |Room / Owls|1", &["A1:A2"]), "Owls|1");
        assert_eq!(
            table("Team|Room / Juniors / Owls|1", &["A2:XFD2"]),
            "cell B2 is merged with another column"
        );
    }

    #[test]
    fn cell_is_read_as_displayed_or_reported_as_an_error() {
        for (cell, expected) in [
            ("<c s='1'><v>42</v></c>", "a|00042"),
            ("<c s='2'><v>2.0833333E-2</v></c>", "a|0:30:00"),
            ("<c s='3'><v>0.25</v></c>", "a|25%"),
            ("<c t='str'><f>C1</f><v></v></c>", "a"),
            ("b|#N/A", "a|b|#N/A"),
            ("#NV", "cell B2 has the error of a formula"),
            (
                "<c t='e'><v>#NEW!</v></c>",
                "cell B2 has the error of a formula",
            ),
            (
                "<c><f>C1</f><v/></c>",
                "cell B2 has a formula without a saved value",
            ),
            (
                "<c s='4'><v>46000</v></c>",
                "cell B2 is a date; format it as text",
            ),
        ] {
            assert_eq!(table(&format!("Team|Room / a|{cell}"), &[]), expected);
        }
        let hidden = workbook("", "<row hidden='1'><c><v>1</v></c></row>", &[]);
        assert!(read(&hidden, |_| true).unwrap().1[0].contains("hidden"));
    }

    fn check(strings: &str, rows: &str, expected: Result<&str, SheetError>) {
        let found = read(&workbook(strings, rows, &[]), |_| true).map(|(rows, _)| {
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
        let cell = r#"<row><c t="s"><v>0</v></c></row>"#;
        let long = "a".repeat(1 << 20);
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

    #[test]
    fn shared_strings_are_counted_before_they_are_parsed() {
        let book = workbook(&"<si/>".repeat(MAX_ITEMS + 1), "", &[]);
        let error = read(&book, |_| true).err();
        assert_eq!(error, Some(TooMuch(MAX_ITEMS, "different texts")));
    }
}
