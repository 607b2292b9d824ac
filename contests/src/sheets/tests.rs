//! Tests the reading of CSV and TSV files.

use proptest::prelude::*;

use super::*;

fn read(bytes: &[u8]) -> Result<Sheet, SheetError> {
    Sheet::read(bytes, |it| ["team", "room"].contains(&it).into())
}

fn check(file: impl AsRef<[u8]>, expected: Result<&str, SheetError>) {
    let rows = read(file.as_ref()).map(|sheet| {
        let rows = sheet.rows.iter().map(|row| row.cells.join("|"));
        Vec::from_iter(rows).join(" / ")
    });
    let shown = String::from_utf8_lossy(file.as_ref());
    assert_eq!(rows, expected.map(str::to_owned), "{shown:?}");
}

#[test]
fn a_table_is_found_however_it_was_saved() {
    for file in [
        "Team,Room\n\"Bär, €\",1\n",
        "\u{feff}Cup 2027, final list;\r\n;\r\nTEAM (required);Room:\r\nBär, €;1\r\n;\r\n",
        "sep=|\nTeam|Room\nBär, €|1",
        "\r\rTeam\tRoom\t\r Bär, € \t=\"1\"\t\rTeam\tRoom\r",
        "Team, Room\n \"Bär, €\" , 1\n",
    ] {
        check(file, Ok("Bär, €|1"));
        let units = file.trim_start_matches('\u{feff}').encode_utf16();
        let utf16 = Vec::from_iter(units.flat_map(u16::to_le_bytes));
        check([b"\xff\xfe", &utf16[..]].concat(), Ok("Bär, €|1"));
        check(utf16, Err(SheetError::NotText));
    }
    check("Team\nOne, Two\nteam\n", Ok("One, Two / team"));
    check(
        "Team\tRoom\n\"A\" Team\t1\n\"B\t2\n",
        Ok("\"A\" Team|1 / \"B|2"),
    );
}

#[test]
fn a_table_in_a_code_page_is_refused_with_its_line() {
    let refused = read(b"Team;Room\r\nOwls;1\r\n\xc2\xfb\xe4\xf0\xfb;2\r\n").unwrap_err();
    assert_eq!(
        refused.to_string(),
        "it is not UTF-8 in line 3: save it as \"CSV UTF-8\" or as xlsx, or name its encoding with \
         --encoding (encoding=NAME)"
    );
}

#[test]
fn code_fences_and_trailing_prose_are_not_read_as_rows() {
    for end in [
        "```",
        "~~~\nWell, I hope, \"this helps",
        "-----\n(1 rows)",
        "Total,1\n\nRegistration office",
        "Tell me if you need more.",
        "# the end",
    ] {
        check(format!("```csv\nTeam,Room\nOwls,1\n{end}\n"), Ok("Owls|1"));
    }
    check("| Team |\n|:---|\n| Owls |\n", Ok("|Owls"));
    check("Team,Room\n---,1\n#1\n:-)\n", Ok("---|1 / #1 / :-)"));
    check(
        "Team\nA\n\nB\nWhy is it not AC?\n",
        Ok("A / B / Why is it not AC?"),
    );
}

#[test]
fn a_damaged_table_is_refused() {
    check("Team,Room\na,\"1\nb,2\n", Err(SheetError::OpenQuote(2)));
    check(
        "Team,Room\n\na,\"1\nb,\"2\"\n",
        Err(SheetError::OpenQuote(3)),
    );
    check("Team,Room\n\na,b,1\n", Err(SheetError::TooWide(3)));
    check("Team,team\na,b\n", Err(SheetError::Twice("team".into())));
    check("Otters\nNewts\n", Err(SheetError::NoHeader));
    check("", Err(SheetError::NoHeader));
    check(b"PK\x03\x04\x14\0\xff", Err(SheetError::NotText));
    let long = format!("Team\n{}", "a\n".repeat(MAX_ROWS + 1));
    check(long, Err(SheetError::TooMuch(MAX_ROWS, "rows")));
}

proptest! {
    #[test]
    fn escaped_cell_round_trips_through_csv(cell in "[=@a\",;ä][-=a\",; ä]{0,8}z") {
        let mut file = crate::csv_writer::CsvWriter::for_file();
        file.add(["Team", "Room"]).unwrap();
        file.add([&cell, "1"]).unwrap();
        let sheet = read(&file.into_bytes()).unwrap();
        prop_assert_eq!(&sheet.rows[0].cells, &[cell, "1".to_owned()]);
    }

    #[test]
    fn no_file_causes_a_panic(start in "(Team)?[a\",;\t\n\r ä='\u{0}]{0,30}", rest: Vec<u8>) {
        let _ = read(start.as_bytes());
        let _ = read(&[start.as_bytes(), &rest].concat());
    }
}

#[test]
fn named_encoding_is_used_unless_the_file_has_a_byte_order_mark() {
    let first_cell = |label: &str, bytes: &[u8]| {
        let weight = |heading: &str| (heading == "team").into();
        match Sheet::read_with(bytes, label.parse().unwrap(), HeaderRule::Known, weight) {
            Ok(sheet) => sheet.rows[0].cells[0].clone(),
            Err(error) => error.to_string(),
        }
    };
    assert_eq!(first_cell("cp1252", b"Team\r\nM\xfcller \x80"), "Müller €");
    assert_eq!(first_cell("Windows-1251", b"Team\n\xdf\xed"), "Ян");
    // The second byte is the separator `|` in ASCII.
    assert_eq!(first_cell("shift_jis", b"Team|Room\n\x83\x7c|1"), "ポ");
    assert_eq!(first_cell("cp1252", "\u{feff}Team\nü".as_bytes()), "ü");
    let refusal = first_cell("shift_jis", b"Team\n\xff");
    assert!(
        refusal.starts_with("it is not Shift_JIS in line 2"),
        "{refusal}"
    );
    assert!("ansi".parse::<TextEncoding>().is_err());
}
