//! Statements, testcases and sources as people save them.

use std::fs;

use serde_json::json;

use crate::common::http::{get, post};
use crate::common::people::gavel;
use crate::common::server::{Options, Server};

/// `<svg><!-- x --></svg>`
const SVG_BASE64: &str = "PHN2Zz48IS0tIHggLS0+PC9zdmc+";

#[test]
fn a_missing_image_is_named_until_it_is_added() {
    let server = Server::start(Options::default().with("languages.only=bash"));
    let url = server.url();
    let mut problem = json!({"id": "fence", "statement": "![](fence.svg)",
        "testcases": [{"input": "1", "output": "1\n"}]});
    let warnings = post(url, "/api/v1/problems", &problem, &[]).json()["warnings"].to_string();
    assert!(warnings.contains("the picture fence.svg"), "{warnings}");
    let contest = json!({"id": "cup", "name": "Cup", "startTime": "3000-01-01 9:00 UTC+8",
        "duration": "2h", "problems": [{"id": "fence"}]});
    assert_eq!(post(url, "/api/v1/contests", &contest, &[]).status, 201);
    let finding = || {
        let check = get(url, "/api/v1/contests/cup/check").json();
        let mut findings = check["findings"].as_array().unwrap().iter();
        let found = findings.find(|finding| finding["code"] == "statement_incomplete");
        found.map(|finding| finding["message"].to_string())
    };
    assert!(finding().unwrap().contains("the picture fence.svg"));

    problem["statementImages"] = json!([{"name": "fence.svg", "contentBase64": SVG_BASE64}]);
    assert_eq!(post(url, "/api/v1/problems", &problem, &[]).status, 201);
    assert_eq!(finding(), None);
    let statement = get(url, "/api/v1/problems/fence/statement").json();
    let html = statement["html"].as_str().unwrap();
    let source = html.split('"').find(|part| part.starts_with("/api/"));
    assert_eq!(get(url, source.unwrap()).text, "<svg></svg>");
}

#[test]
fn sources_from_windows_are_judged() {
    let server = Server::start(Options::default().with("languages.only=python3,java"));
    let problem = json!({"id": "yes", "timeLimitMs": 5000,
        "testcases": [{"input": "", "output": "Да\n"}]});
    assert_eq!(
        post(server.url(), "/api/v1/problems", &problem, &[]).status,
        201
    );
    let utf16 = "\u{feff}print('Да')\r\n".encode_utf16();
    let utf16 = Vec::from_iter(utf16.flat_map(u16::to_le_bytes));
    let java = |literal: &[u8]| {
        let start = b"// \xd5\xfd\xc8\xb7 \x95\\u\npublic class Main {\n\
            public static void main(String[] args) { System.out.println(\"";
        [&start[..], literal, b"\"); } }\n"].concat()
    };
    let dir = tempfile::tempdir().unwrap();
    for (name, content, is_accepted) in [
        ("wide.PY", utf16, true),
        ("Main.JAVA", java(br"\u0414\u0430"), true),
        ("Main.java", java(b"\xc4\xe0"), false),
    ] {
        fs::write(dir.path().join(name), content).unwrap();
        let mut command = gavel(&format!("submit --watch --problem yes {name}"));
        let command = command.env("GAVEL_URL", server.url());
        let output = command.current_dir(dir.path()).output().unwrap();
        assert_eq!(output.status.success(), is_accepted, "{name}: {output:?}");
        let printed = format!("{output:?}");
        assert_eq!(
            printed.contains("Save it as UTF-8"),
            !is_accepted,
            "{printed}"
        );
    }
}
