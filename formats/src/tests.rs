//! Tests of what all importers share: detection, access to files, the writer and finishing.

mod absences;
mod losses;
mod reports;
mod variants;

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::time::Duration;

use judging::packages;
use judging::packages::archives::foreign::problem_id_from_base_name;
use judging::packages::{PackageError, ProblemPackage};

use super::SourceFormat::{Cms, Dmoj, Fps, Hydro, Pcms, Polygon, Qduoj, Tps};
use super::model::{Answer, Content, Input, Problem, Test};
use super::testing::{assert_refused, example, folder};
use super::*;
use crate::conversion::DEFAULT_TIME_LIMIT;
use crate::source::ProblemDir;

const FPS: &str = "\u{feff}<?xml version='1.0'?>\n<!DOCTYPE fps PUBLIC 'x'>\n<fps version='1.2'>";
const PCMS: &str = "<problem id='a'><judging><script type='%icpc'/></judging></problem>";
const QDUOJ: &str = r#"{"display_id": "1"}"#;

fn formats(files: &[(&str, &str)]) -> Vec<SourceFormat> {
    find_foreign_problems(folder(files).path())
        .iter()
        .map(|it| it.1)
        .collect()
}

#[test]
fn formats_are_recognised_but_never_in_a_kattis_package() {
    let kattis = [("problem.yaml", "title: x"), ("data/secret/1.in", "")];
    for (name, text, format) in [
        ("problem.xml", "<problem short-name='a'/>", Polygon),
        ("problem.xml", PCMS, Pcms),
        ("export.xml", FPS, Fps),
        ("task.yaml.orig", "", Cms),
        ("problem.json", "{}", Tps),
        ("problem.json", QDUOJ, Qduoj),
        ("init.yml", "", Dmoj),
        ("testdata/config.yaml", "", Hydro),
        ("config.yaml", "time: 1s", Hydro),
        ("config.yml", "time: 1s", Hydro),
        ("problem.yaml", "pid: P1", Hydro),
    ] {
        for path in [name.to_owned(), format!("a/b/{name}")] {
            assert_eq!(formats(&[(&path, text)]), [format], "{path}");
            assert_eq!(
                formats(&[kattis[0], kattis[1], (&path, text)]),
                [],
                "{path}"
            );
        }
    }
    assert_eq!(
        formats(&[("problem.xml", PCMS), ("problem.xml.polygon", "")]),
        [Polygon]
    );
}

#[test]
fn plain_folders_stay_plain() {
    for other in [
        "export.xml",
        "old/export.xml",
        "task.toml",
        "attachments/init.yml",
    ] {
        let files = [("testdata/1.in", ""), ("testdata/1.out", ""), (other, FPS)];
        assert_eq!(formats(&files), [], "{other}");
    }
}

#[test]
fn a_cms_task_without_its_settings_is_not_a_plain_folder() {
    let tests = [("a/input/input0.txt", ""), ("a/output/output0.txt", "")];
    assert_eq!(formats(&tests), []);
    for rule in [
        "a/gen/GEN",
        "a/cor/manager.cpp",
        "a/check/checker",
        "a/sol/grader.c",
    ] {
        let files = [tests[0], tests[1], (rule, ""), ("a.yaml", "")];
        assert_refused(&files, "has the files of a CMS task");
    }
}

#[test]
fn other_formats_and_collections_are_refused_by_name() {
    assert_refused(&[("a.xml", FPS)], "cannot be imported: FPS");
    assert_refused(&[("problem.xml", PCMS)], "cannot be imported: PCMS");
    assert_refused(&[("task.toml", "")], "task.toml is not supported");
    assert_refused(
        &[("1/problem.json", QDUOJ), ("2/problem.json", QDUOJ)],
        "QDUOJ",
    );
    assert_refused(
        &[("a/init.yml", ""), ("b/init.yml", "")],
        "contains 2 problems",
    );
}

#[test]
fn problem_id_drops_the_revision_suffix_of_polygon_archives_only() {
    let names = ["a-b-12$linux", "a-1$windows (2)", "a-12", "..-1$linux"];
    assert_eq!(
        names.map(problem_id_from_base_name),
        ["a-b", "a", "a-12", "..-1$linux"]
    );
}

#[test]
fn links_out_of_the_problem_are_never_read() {
    let dir = folder(&[("secret", "x"), ("p/statement/a", ""), ("p/tests/a", "")]);
    for link in ["p/statement/logo.png", "p/tests/1.in"] {
        symlink("../../secret", dir.path().join(link)).unwrap();
    }
    let source = ProblemDir::open(&dir.path().join("p"), &[]).unwrap();
    assert_eq!(source.files("statement").unwrap().len(), 1);
    let errors = [
        source.files("tests").err(),
        source.file("statement/logo.png").err(),
    ];
    assert_eq!(
        errors.map(|it| it.unwrap().code()),
        ["package_escaping_link"; 2]
    );
    assert_eq!(source.into_warnings().len(), 1);
}

#[test]
fn a_code_page_is_refused_in_settings_and_kept_in_sources() {
    let dir = folder(&[]);
    fs::write(dir.path().join("file"), b"a: 1\r\nb: \xe4\x80\r\n").unwrap();
    let source = ProblemDir::open(dir.path(), &[]).unwrap();
    let refused = source.yaml("file").unwrap_err().to_string();
    let expected = "file: is not UTF-8 in line 2: save it as UTF-8";
    assert!(refused.ends_with(expected), "{refused}");
    let file = source.file("file").unwrap();
    let edited = source.edit_source(&file, |text| Ok(Some(text.replace('1', "2"))));
    let bytes = edited.unwrap().unwrap().read_prefix(100).unwrap();
    assert_eq!(bytes, b"a: 2\nb: \xe4\x80\n");
}

#[test]
fn an_inner_archive_is_bounded_by_what_it_declares() {
    let dir = folder(&[]);
    let source = ProblemDir::open(dir.path(), &[]).unwrap();
    let read = |name: &str, size: u32| {
        let mut bytes = variants::zipped([(name.to_owned(), b"1 2\r\n".to_vec())]);
        let header = bytes.windows(4).position(|it| it == b"PK\x01\x02").unwrap();
        bytes[header + 24..header + 28].copy_from_slice(&size.to_le_bytes());
        fs::write(dir.path().join("a.zip"), bytes).unwrap();
        let text = source
            .archive("a.zip")
            .and_then(|it| source.text_of(&it.find("a/1").unwrap()));
        text.unwrap_or_else(|error| error.to_string())
    };
    assert_eq!(read("a\\1", 5), "1 2\n");
    assert!(read("a/1", 2).starts_with("failed to read"));
    assert!(read("a/1", 1 << 30).contains("unpacked bytes"));
    assert!(read("../1", 5).contains("leads out of the package"));
}

#[test]
fn options_replace_limits_and_bound_the_size() {
    let dir = folder(&[]);
    let problem = example("polygon/groups");
    let mut options = Options {
        time_limit: Some(Duration::from_millis(1500)),
        memory_bytes: Some(64 << 20),
        ..Options::default()
    };
    convert(&problem, &dir.path().join("a"), &options).unwrap();
    let text = fs::read_to_string(dir.path().join("a/problem.yaml")).unwrap();
    assert!(
        text.contains("  time_limit: 1.5\n") && text.contains("  memory: 64\n"),
        "{text}"
    );
    options.max_bytes = 100;
    let error = convert(&problem, &dir.path().join("b"), &options).unwrap_err();
    assert_eq!(
        error.to_string(),
        "groups has more than 100 bytes after conversion"
    );
}

/// Writes, finishes twice and loads a problem whose `count` tests share an answer of `mib` MiB.
fn written(
    dir: &Path,
    (count, mib): (usize, u64),
    change: fn(&mut Problem),
) -> Result<ProblemPackage, PackageError> {
    let file = fs::File::create(dir.join("answer")).unwrap();
    file.set_len(mib << 20).unwrap();
    let source = ProblemDir::open(dir, &[])?;
    let target = dir.join("package");
    let answer = Answer::Given(source.file("answer")?);
    let mut problem = Problem {
        time_limit: Some(DEFAULT_TIME_LIMIT),
        tests: vec![Test::new("../t", Input::Given(Content::from_bytes("in")), answer); count],
        ..Problem::default()
    };
    change(&mut problem);
    writer::write(problem, &source, &target, u64::MAX)?;
    finish_conversion(&target)?;
    finish_conversion(&target)?;
    packages::load(&target)
}

#[test]
fn total_size_of_repeated_files_is_bounded() {
    let package = written(folder(&[]).path(), (3, 1), |_| ()).unwrap();
    assert_eq!(package.testcases.len(), 3);
    let error = written(folder(&[]).path(), (1000, 1), |_| ()).unwrap_err();
    assert!(error.to_string().ends_with("bytes in repeated files"));
}

#[test]
fn the_output_limit_is_above_the_largest_answer() {
    for (answer, limit) in [(1, 24), (33, 66)] {
        let package = written(folder(&[]).path(), (1, answer), |it| {
            it.output_bytes = Some(24 << 20)
        });
        assert_eq!(package.unwrap().limits.output_bytes, limit << 20);
    }
}

#[test]
fn an_output_only_problem_keeps_its_file_names() {
    let dir = folder(&[]);
    let package = written(dir.path(), (1, 0), |problem| {
        problem.output_only = true;
        problem.tests[0].answer_name = Some("output_000.txt".to_owned());
        problem.tests[0].public_input = Some("input_000.txt".to_owned());
    });
    let package = package.unwrap();
    assert!(package.testcases[0].name.ends_with("/output_000"));
    assert_eq!(package.limits.output_bytes, packages::MAX_SUBMISSION_BYTES);
    assert_eq!(
        fs::read(package.root.join("attachments/input_000.txt")).unwrap(),
        b"in\n"
    );
    assert_eq!(fs::read_dir(&package.root).unwrap().count(), 3);
}

#[test]
fn an_archive_may_hold_several_hydro_problems() {
    let mut archive = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    for name in [
        "x/1/problem.yaml",
        "x/1/testdata/1.in",
        "x/2/problem.yaml",
        "x/2/testdata/1.in",
    ] {
        archive
            .start_file(name, zip::write::SimpleFileOptions::default())
            .unwrap();
    }
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().join("hello");
    packages::archives::unpack(archive.finish().unwrap(), &root, Default::default()).unwrap();
    let found = find_foreign_problems(&root).into_iter().map(|it| it.0);
    assert_eq!(Vec::from_iter(found), [root.join("1"), root.join("2")]);
}
