//! Tests packing and the rules for files.

use std::io::{Cursor, Write};

use proptest::prelude::*;

use super::*;
use crate::codes::Code;

fn zipped(files: &[(&str, usize)]) -> RunSpec {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (path, bytes) in files {
        zip.start_file(*path, zip::write::SimpleFileOptions::default())
            .unwrap();
        zip.write_all(&vec![7; *bytes]).unwrap();
    }
    RunSpec {
        archive: zip.finish().unwrap().into_inner(),
        files: vec![File::source("main.c", "own")],
        ..RunSpec::default()
    }
}

#[test]
fn an_archive_stays_below_the_working_directory_and_within_its_bound() {
    let check = |files: &[_]| zipped(files).check_files().map_err(|it| it.code);
    for path in ["../x", "/x", "a/../../x", "..\\x", "a\nb", "main.c/x"] {
        assert_eq!(check(&[(path, 1)]), Err(Code::InvalidFileName), "{path}");
    }
    assert_eq!(check(&[("a", 1), ("./a", 1)]), Err(Code::InvalidFileName));
    assert_eq!(
        check(&[("a", 5 << 20), ("b", 5 << 20)]),
        Err(Code::SourceTooLarge)
    );
    let mut sound = zipped(&[("a\\b c", 1), ("main.c", 2), ("__MACOSX/x", 1)]);
    sound.check_files().unwrap();
    sound.extract_archive().unwrap();
    assert_eq!(
        sound.files,
        [File::source("main.c", "own"), File::data_file("a/b c", [7])]
    );
}

#[test]
fn dos_names_are_decoded_and_hidden_files_are_kept() {
    let mut spec = RunSpec {
        archive: crate::zips::tests::with_raw_names(&[b"\x81.txt", b"\x84.txt", b".env"]),
        ..RunSpec::default()
    };
    spec.check_files().unwrap();
    spec.extract_archive().unwrap();
    let paths = Vec::from_iter(spec.files.iter().map(|file| &*file.path));
    assert_eq!(paths, ["ü.txt", "ä.txt", ".env"]);
}

#[test]
fn version_1_encoding_is_still_read() {
    let content = b"[[1,2,3,0],{\"files\":[{\"path\":\"a\",\"isSource\":true}],\"inputs\":[{\"expected\":[]}]}]\nxyyzzz".to_vec();
    let read = RunSpec::unpack(&[SourceFile {
        name: "run.1".into(),
        content,
    }])
    .unwrap();
    assert_eq!(read.files, [File::source("a", "x")]);
    assert_eq!(
        read.inputs,
        [Input {
            stdin: "zzz".into(),
            expected: Some("yy".into())
        }]
    );
}

/// A request that is repeated after an upgrade is recognised by its packed bytes.
#[test]
fn newer_fields_are_packed_only_if_they_are_set() {
    let packed = RunSpec::default().pack();
    let text = String::from_utf8_lossy(&packed[0].content);
    for field in ["launch", "ignoresTestReport"] {
        assert!(!text.contains(field), "{text}");
    }
}

proptest! {
    #[test]
    fn run_spec_round_trips_through_packing(path: String, content: Vec<u8>, stdin: Vec<u8>, expected: Option<Vec<u8>>, archive: Vec<u8>) {
        let files = vec![File::source(&path, content)];
        let inputs = vec![Input { stdin, expected }; 2];
        let spec = RunSpec { files, archive, inputs, args: vec!["\n".into()], ..RunSpec::default() };
        prop_assert_eq!(RunSpec::unpack(&spec.clone().pack()), Some(spec));
    }
}
