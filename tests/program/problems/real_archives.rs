//! Uploads of the forms that the archives of real contests have.

use std::io::{Cursor, Write};

use serde_json::json;
use zip::write::{SimpleFileOptions, ZipWriter};

use crate::common::http::{Response, post_bytes};
use crate::common::server::{Options, Server};
use crate::submissions::answers;

/// Uploads an archive that has no entries for directories.
fn upload(server: &Server, id: &str, files: &[(&str, &str)]) -> Response {
    let mut writer = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, text) in files {
        writer
            .start_file(*name, SimpleFileOptions::default())
            .unwrap();
        writer.write_all(text.as_bytes()).unwrap();
    }
    let archive = writer.finish().unwrap().into_inner();
    let path = format!("/api/v1/problems?id={id}");
    post_bytes(server.url(), &path, &archive, "application/zip", &[])
}

#[test]
fn a_flat_domjudge_problem_is_judged_by_its_checker() {
    let checker = "#!/usr/bin/env python3\nimport sys\n\
        given, output = (open(path, 'rb').read().split() for path in sys.argv[1:3])\n\
        if sorted(given) != sorted(output): print('other numbers')\n";
    let files = [
        (
            "any/domjudge-problem.ini",
            "timelimit = 5\nspecial_compare = any\n",
        ),
        ("any/check_any.py", checker),
        ("any/any.1.in", "1 2\n"),
        ("any/any.1.out", "1 2\n"),
    ];
    let server = Server::start(Options::default());
    let made = upload(&server, "any", &files);
    assert_eq!(made.status, 201, "{made:?}");
    for (source, verdict) in [("print(2, 1)", "AC"), ("print(2, 2)", "WA")] {
        let body = json!({"problem": "any", "language": "python3", "source": source});
        assert_eq!(answers::judged(&server, &body)["verdict"], verdict);
    }
}

#[test]
fn an_archive_whose_secret_tests_are_missing_is_refused() {
    let files = [
        ("problem.yaml", "name: Echo\n"),
        (".timelimit", "5\n"),
        ("data/sample/1.in", "1\n"),
        ("data/sample/1.ans", "1\n"),
        ("data/secret/.gitkeep", ""),
    ];
    let server = Server::start(Options::default());
    let refused = upload(&server, "echo", &files);
    assert_eq!(refused.status, 422, "{refused:?}");
    assert!(refused.text.contains("only the samples would be judged"));
}
