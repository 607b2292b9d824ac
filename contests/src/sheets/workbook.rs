//! Reads the cells of an xlsx workbook (ECMA-376, part 1, section 18) as text.
//!
//! **Invariant**: time and memory depend only on the limits here, never on a size or a position
//! that the file declares. A formula counts as its saved value.

use std::collections::HashMap;
use std::io::{Cursor, Read};

use quick_xml::escape::unescape;
use quick_xml::events::{BytesStart, Event};
use quick_xml::{Reader, XmlVersion};
use zip::ZipArchive;

use super::SheetError::{self, NotText, TooMuch};
use super::{MAX_BYTES, MAX_ROWS, Row, TOP_ROWS};

/// For all parts that are read, together.
const MAX_UNPACKED_BYTES: usize = 32 << 20;
const MAX_STRINGS: usize = 500_000;
const MAX_SHEETS: usize = 100;
const MAX_DEPTH: usize = 64;

struct Workbook<'a> {
    archive: ZipArchive<Cursor<&'a [u8]>>,
    unpacked_bytes: usize,
    /// Many cells can refer to one long string.
    text_bytes: usize,
}

/// A step through the XML of a part. Names have no namespace.
enum Step<'a> {
    Start(&'a str, &'a BytesStart<'a>),
    /// The end of a cell or of a shared string, with its text.
    Value(String),
}

/// Returns the rows of the first visible sheet that is wanted, or else of the first that has any.
/// The second result is a warning if there are other sheets.
pub(super) fn read(
    bytes: &[u8],
    is_wanted: impl Fn(&[Row]) -> bool,
) -> Result<(Vec<Row>, Option<String>), SheetError> {
    let mut book = Workbook {
        archive: ZipArchive::new(Cursor::new(bytes)).map_err(|_| NotText)?,
        unpacked_bytes: 0,
        text_bytes: 0,
    };
    let (sheets, strings) = book.parts()?;
    let strings = strings.map_or(Ok(Vec::new()), |path| book.strings(&path))?;
    let (mut chosen, mut rows) = (1, Vec::new());
    for (number, path) in (1..).zip(&sheets) {
        let found = book.rows(path, &strings)?;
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

impl Workbook<'_> {
    /// Returns the paths of the visible sheets, and that of the shared strings.
    fn parts(&mut self) -> Result<(Vec<String>, Option<String>), SheetError> {
        let (mut ids, mut paths, mut strings) = (Vec::new(), HashMap::new(), None);
        walk(&self.unpack("xl/workbook.xml")?, |step| {
            if let Step::Start("sheet", tag) = step
                && attribute(tag, "state").is_none_or(|it| it == "visible")
            {
                ids.extend(attribute(tag, "id"));
            }
            within(ids.len(), MAX_SHEETS, "sheets")
        })?;
        walk(&self.unpack("xl/_rels/workbook.xml.rels")?, |step| {
            if let Step::Start("Relationship", tag) = step {
                let [id, kind, target] =
                    ["Id", "Type", "Target"].map(|it| attribute(tag, it).unwrap_or_default());
                let absolute = target.strip_prefix('/').map(str::to_owned);
                let path = absolute.unwrap_or_else(|| format!("xl/{target}"));
                if kind.ends_with("/sharedStrings") {
                    strings = Some(path);
                } else if ids.contains(&id) {
                    paths.insert(id, path);
                }
            }
            Ok(())
        })?;
        let sheets = ids.iter().map(|id| paths.remove(id).ok_or(NotText));
        Ok((sheets.collect::<Result<_, _>>()?, strings))
    }

    fn strings(&mut self, path: &str) -> Result<Vec<String>, SheetError> {
        let mut all = Vec::new();
        walk(&self.unpack(path)?, |step| {
            if let Step::Value(text) = step {
                all.push(text);
            }
            within(all.len(), MAX_STRINGS, "different texts")
        })?;
        Ok(all)
    }

    /// Returns the rows that are not blank.
    fn rows(&mut self, path: &str, strings: &[String]) -> Result<Vec<Row>, SheetError> {
        let (mut rows, mut row, mut kind) = (Vec::new(), Row::new(0), None);
        walk(&self.unpack(path)?, |step| {
            match step {
                Step::Start("row", tag) => {
                    let number = attribute(tag, "r").and_then(|it| it.parse::<u32>().ok());
                    let next = Row::new(number.map_or(row.number + 1, |it| it as usize));
                    let last = std::mem::replace(&mut row, next);
                    rows.extend(Some(last).filter(|it| !it.cells.is_empty()));
                }
                Step::Start("c", tag) => {
                    kind = attribute(tag, "t");
                    let at = attribute(tag, "r").map_or(Some(row.width), |it| column(&it));
                    row.width = at.filter(|at| *at >= row.width).ok_or(NotText)?;
                }
                Step::Start(..) => {}
                Step::Value(value) => {
                    let text = shown(kind.as_deref(), value, strings).ok_or(NotText)?;
                    self.text_bytes += text.len();
                    within(self.text_bytes, MAX_BYTES, "bytes of text")?;
                    row.push(&text)?;
                }
            }
            within(rows.len().saturating_sub(TOP_ROWS), MAX_ROWS, "rows")
        })?;
        rows.extend(Some(row).filter(|it| !it.cells.is_empty()));
        let width = rows.iter().map(|it| it.cells.len()).max().unwrap_or(0);
        Ok(rows.into_iter().map(|row| Row { width, ..row }).collect())
    }

    fn unpack(&mut self, path: &str) -> Result<String, SheetError> {
        let (mut bytes, left) = (Vec::new(), MAX_UNPACKED_BYTES - self.unpacked_bytes);
        let file = self.archive.by_name(path).map_err(|_| NotText)?;
        let read = file.take(left as u64 + 1).read_to_end(&mut bytes);
        self.unpacked_bytes += read.map_err(|_| NotText)?;
        within(self.unpacked_bytes, MAX_UNPACKED_BYTES, "unpacked bytes")?;
        String::from_utf8(bytes).map_err(|_| NotText)
    }
}

fn walk(
    xml: &str,
    mut visit: impl FnMut(Step<'_>) -> Result<(), SheetError>,
) -> Result<(), SheetError> {
    let mut reader = Reader::from_str(xml);
    reader.config_mut().expand_empty_elements = true;
    let (mut text, mut depth, mut is_text, mut is_phonetic) = (String::new(), 0, false, false);
    loop {
        match reader.read_event().map_err(|_| NotText)? {
            Event::Start(tag) => {
                let name = tag.local_name().into_inner();
                depth += 1;
                within(depth, MAX_DEPTH, "levels of elements")?;
                is_phonetic |= name == "rPh";
                is_text = !is_phonetic && matches!(name, "t" | "v");
                visit(Step::Start(name, &tag))?;
            }
            Event::End(tag) => {
                (depth, is_text) = (usize::saturating_sub(depth, 1), false);
                match tag.local_name().into_inner() {
                    "rPh" => is_phonetic = false,
                    "c" | "si" => visit(Step::Value(std::mem::take(&mut text)))?,
                    _ => {}
                }
            }
            Event::Text(part) if is_text => text.push_str(&part),
            Event::CData(part) if is_text => text.push_str(&part),
            Event::GeneralRef(name) if is_text => {
                text.push_str(&unescape(&format!("&{};", &*name)).map_err(|_| NotText)?);
            }
            Event::Eof if depth == 0 => return Ok(()),
            Event::Eof => return Err(NotText),
            _ => {}
        }
    }
}

fn attribute(tag: &BytesStart<'_>, name: &str) -> Option<String> {
    let mut all = tag.attributes().map_while(Result::ok);
    let found = all.find(|it| it.key.local_name().into_inner() == name)?;
    let value = found.normalized_value(XmlVersion::Implicit1_0);
    Some(value.ok()?.into_owned())
}

/// Returns the index of the column in a reference such as `AB12`.
fn column(reference: &str) -> Option<usize> {
    let letters = reference.bytes().take_while(u8::is_ascii_uppercase).take(4);
    let number: usize = letters.fold(0, |sum, it| sum * 26 + usize::from(it - b'A') + 1);
    number.checked_sub(1)
}

/// Returns the text of a cell of the given type.
fn shown(kind: Option<&str>, value: String, strings: &[String]) -> Option<String> {
    let text = match kind {
        _ if value.is_empty() => value,
        Some("s") => strings.get(value.trim().parse::<usize>().ok()?)?.clone(),
        Some("b") => (value == "1").to_string(),
        // Google Sheets saves 1001 as 1001.0.
        None | Some("n") if value.contains(['.', 'E', 'e']) => {
            value.parse::<f64>().map_or(value, |it| it.to_string())
        }
        _ => value,
    };
    Some(text.replace("_x000D_", " ").replace("_x005F_", "_"))
}

fn within(count: usize, most: usize, what: &'static str) -> Result<(), SheetError> {
    (count <= most).then_some(()).ok_or(TooMuch(most, what))
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    fn check(strings: &str, rows: &str, expected: Result<&str, SheetError>) {
        let sheets = r#"<w><sheet state="hidden" r:id="h"/><sheet r:id="a"/></w>"#;
        let links = r#"<r><Relationship Id="a" Target="/xl/a.xml"/>
            <Relationship Id="s" Type="x/sharedStrings" Target="s.xml"/></r>"#;
        let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
        for (name, xml) in [
            ("xl/workbook.xml", sheets),
            ("xl/_rels/workbook.xml.rels", links),
            ("xl/s.xml", strings),
            ("xl/a.xml", rows),
        ] {
            zip.start_file(name, zip::write::SimpleFileOptions::default())
                .unwrap();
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
            "<si><r><t>B&#228;r </t></r><r><t>&amp; Co</t></r><rPh><t>x</t></rPh></si>",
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
        check("", "<row>", Err(NotText));
    }
}
