//! The fuzz targets of statements, contest imports and spreadsheets. The first line of an input
//! names a file, and the rest is its content.

use std::fs;
use std::io::{Cursor, Write};
use std::path::Path;

use contests::imports::accounts::AccountList;
use contests::imports::{ExistingRoster, Import, Overrides, SheetLayout};
use contests::{Contest, TeamBody};
use judging::ids::Timestamp;
use statements::{ConverterJob, ConverterOutput, Statements};
use tempfile::TempDir;
use zip::write::SimpleFileOptions;

/// The targets of this module.
pub const DOCUMENT_TARGETS: [&str; 3] = ["statements", "contest_imports", "spreadsheets"];

const SECRET: &str = "the secret answer";
const CONTEST: &str = "id: a\nname: A\nstart_time: now\nduration: 5:00:00\n\
    problems: [{id: p}]\nteams: [{id: t}]\n";
/// The seeds that together are a workbook.
const WORKBOOK: [&[u8]; 5] = [
    include_bytes!("../corpus/spreadsheets/root"),
    include_bytes!("../corpus/spreadsheets/workbook"),
    include_bytes!("../corpus/spreadsheets/relationships"),
    include_bytes!("../corpus/spreadsheets/strings"),
    include_bytes!("../corpus/spreadsheets/sheet"),
];

/// Fuzzes the rendering of a statement. The converters return their input, so the sanitiser gets
/// arbitrary HTML too.
pub fn statement(data: &[u8]) {
    let (name, content) = split(data);
    let dir = TempDir::new().expect("a temporary directory can be made");
    let root = dir.path().join("problem");
    for path in [
        "data/sample/1.in",
        "data/sample/1.ans",
        "data/secret/1.in",
        "problem_statement/a.svg",
    ] {
        write(&root, path, b"1");
    }
    write(&root, "data/secret/1.ans", SECRET.as_bytes());
    let extension = ["md", "html"]
        .into_iter()
        .find(|known| name == *known)
        .unwrap_or("tex");
    write(
        &root,
        &format!("problem_statement/problem.en.{extension}"),
        content,
    );
    let package = judging::packages::load(&root).expect("a statement cannot break a package");
    let mut echo = |job: ConverterJob| {
        Ok(ConverterOutput {
            output: String::from_utf8_lossy(&job.input).into_owned(),
            log: "[]".to_owned(),
        })
    };
    let all = Statements::render(&package, "/files", &mut echo).expect("rendering does not panic");
    for made in all.by_language.values() {
        assert!(
            made.html.is_some() || !made.missing.is_empty(),
            "a loss is reported"
        );
        let html = made.html.as_deref().unwrap_or_default();
        assert!(!html.contains("<script"), "the HTML is sanitised");
        assert!(!html.contains(SECRET) || String::from_utf8_lossy(data).contains(SECRET));
    }
}

/// Fuzzes one file of a contest package, and applies the result to a contest.
pub fn contest_import(data: &[u8]) {
    let (name, content) = split(data);
    let text = String::from_utf8_lossy(content);
    let _ = (
        Contest::parse(&text, Timestamp(0)),
        AccountList::of_yaml(&text),
    );
    let is_word =
        |it: &str| (1..20).contains(&it.len()) && it.bytes().all(|it| it.is_ascii_lowercase());
    let import = if name.splitn(2, '.').all(is_word) {
        let dir = TempDir::new().expect("a temporary directory can be made");
        write(dir.path(), "contest.yaml", CONTEST.as_bytes());
        write(dir.path(), name, content);
        Import::of_package(dir.path(), &Overrides::default())
    } else {
        Import::of_contest_file(content, &Overrides::default())
    };
    let mut body = import.contest;
    body.problems = Some(import.problems.into_iter().map(|it| it.entry).collect());
    body.teams = Some(import.teams.into_iter().map(|it| it.body).collect());
    let mut contest = Contest::parse(CONTEST, Timestamp(0)).expect("it is a valid contest");
    let _ = body.apply(&mut contest, Timestamp(0));
}

/// Fuzzes a list of teams or accounts: text, or a part of a workbook.
pub fn spreadsheet(data: &[u8]) {
    let (name, content) = split(data);
    let bytes = match name.contains('/') {
        true => workbook_with(name, content).expect("an archive can be written to memory"),
        false => content.to_vec(),
    };
    let _ = AccountList::of_sheet(&bytes, Default::default());
    let mut known = ExistingRoster::default();
    // The second import matches the rows with the teams of the first.
    for _ in 0..2 {
        let import = Import::of_sheet(&bytes, &SheetLayout::default(), &known);
        assert!(
            !WORKBOOK.contains(&data) || import.teams.len() == 1,
            "the seeds are valid"
        );
        let teams = import.teams.into_iter().map(|it| it.body).collect();
        let _ = TeamBody::apply_all(teams, &mut known.teams);
    }
}

/// Mutating the archive itself would hardly get past its checksums.
fn workbook_with(name: &str, content: &[u8]) -> zip::result::ZipResult<Vec<u8>> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let stored = SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
    for (part, default) in WORKBOOK.map(split) {
        zip.start_file(part, stored)?;
        zip.write_all(if part == name { content } else { default })?;
    }
    Ok(zip.finish()?.into_inner())
}

fn split(data: &[u8]) -> (&str, &[u8]) {
    let mut parts = data.splitn(2, |byte| *byte == b'\n');
    let [name, content] = [(); 2].map(|()| parts.next().unwrap_or_default());
    (std::str::from_utf8(name).unwrap_or_default(), content)
}

fn write(root: &Path, name: &str, content: &[u8]) {
    let path = root.join(name);
    fs::create_dir_all(path.parent().unwrap_or(root))
        .and_then(|()| fs::write(&path, content))
        .expect("a file can be written");
}
