//! Checks that every problem in `testdata/formats` gives the same package however it was saved.

use std::collections::BTreeMap;
use std::fs;
use std::io::{Cursor, Write};
use std::path::Path;

use judging::packages::archives::{ArchiveLimits, unpack};
use zip::write::SimpleFileOptions;

use crate::testing::{example, import};

pub(super) type Files = BTreeMap<String, Vec<u8>>;
type Encode = fn(&str) -> Vec<u8>;

/// The name of each variant, its wrapping folder, its path separator, and how it saves text.
const VARIANTS: [(&str, &str, &str, Encode); 4] = [
    ("nested", "a/My Problem/", "/", |text| text.into()),
    ("CRLF", "problem/", "\\", |text| crlf(text).into()),
    ("BOM", "", "/", |text| format!("\u{feff}{text}").into()),
    ("UTF-16", "", "\\", |text| {
        let marked = format!("\u{feff}{}", crlf(text));
        marked.encode_utf16().flat_map(u16::to_le_bytes).collect()
    }),
];

#[test]
fn line_endings_encodings_and_archives_make_no_difference() {
    let problems = crate::find_foreign_problems(&example(""));
    assert!(problems.len() >= 5);
    let mut differences = Vec::new();
    for (problem, _) in problems {
        let original = files(&problem);
        let expected = converted(&problem);
        for (variant, folder, separator, encode) in VARIANTS {
            let saved = original.iter().map(|(name, bytes)| {
                let saved = as_text(name, bytes).map_or_else(|| bytes.clone(), encode);
                (format!("{folder}{name}").replace('/', separator), saved)
            });
            let litter = ["__MACOSX/._problem.xml", ".DS_Store"].map(|it| (it.to_owned(), vec![0]));
            let archive = Cursor::new(zipped(saved.chain(litter)));
            let dir = tempfile::tempdir().unwrap();
            unpack(archive, dir.path(), ArchiveLimits::default()).unwrap();
            let found = converted(dir.path());
            let mut names = found.keys().chain(expected.keys());
            if let Some(name) = names.find(|it| found.get(*it) != expected.get(*it)) {
                differences.push(format!("{} as {variant}: {name}", problem.display()));
            }
        }
    }
    assert!(differences.is_empty(), "{differences:#?}");
}

/// Returns the files of the package, and its plan.
fn converted(problem: &Path) -> Files {
    let imported = import(problem).unwrap();
    let mut files = files(&imported.root);
    // These are the saved bytes by intent, and never become a part of the package.
    let originals = Path::new(crate::WORK_DIR).join(crate::finishing::ORIGINALS_DIR);
    files.retain(|name, _| !Path::new(name).starts_with(&originals));
    let plan = serde_json::to_vec(&imported.converted.plan).unwrap();
    files.insert("the plan".to_owned(), plan);
    files
}

/// Files that end in `.bin` stand for data that must not be normalised.
fn as_text<'a>(name: &str, bytes: &'a [u8]) -> Option<&'a str> {
    let is_binary = name.ends_with(".bin") || name.ends_with(".pdf") || bytes.contains(&0);
    str::from_utf8(judging::text::strip_bom(bytes))
        .ok()
        .filter(|_| !is_binary)
}

fn crlf(text: &str) -> String {
    text.replace("\r\n", "\n").replace('\n', "\r\n")
}

pub(super) fn files(root: &Path) -> Files {
    let mut files = Files::new();
    let mut pending = vec![root.to_owned()];
    while let Some(path) = pending.pop() {
        if path.is_dir() {
            pending.extend(fs::read_dir(path).unwrap().map(|it| it.unwrap().path()));
        } else {
            let name = path.strip_prefix(root).unwrap().to_str().unwrap();
            files.insert(name.to_owned(), fs::read(&path).unwrap());
        }
    }
    files
}

pub(super) fn zipped(files: impl IntoIterator<Item = (String, Vec<u8>)>) -> Vec<u8> {
    let mut writer = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let stored = SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
    for (name, bytes) in files {
        writer.start_file(name, stored).unwrap();
        writer.write_all(&bytes).unwrap();
    }
    writer.finish().unwrap().into_inner()
}
