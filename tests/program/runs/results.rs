//! Runs with several inputs, and files that runs return.

use serde_json::json;

use super::{RunsFixture, bash, has, merged, rows};
use crate::common::people::gavel;

const RESULTS: &str = r#"
{"inputs": [{"stdin": "a", "expectedOutput": "a"}, {"stdinBase64": "/w=="}, {"stdin": "c", "expectedOutput": "d", "x": 1}]}
    {"outcome": "WA", "stdout": "c", "results": [{"outcome": "AC"}, {"outcome": "OK", "stdoutBase64": "/w=="}, {"outcome": "WA"}]}
{"source": "read n; echo $n >>f; exit $n", "inputs": [{"stdin": "3"}, {"stdin": "0"}], "returnFiles": ["f"]}
    {"exitCode": 3, "results": [{"files": [{"content": "3\n"}]}, {"outcome": "OK", "files": [{"content": "0\n"}]}]}
{"source": "read c; $c", "inputs": [{"stdin": "false"}, {"stdin": "yes 123456789012345"}, {"stdin": "echo a"}], "outputLimitBytes": 8388608, "timeLimitMs": 20000}
    {"results": [{"outcome": "RTE"}, {"outcome": "OLE"}, {"stdout": "a\n"}]}
{"source": "if", "inputs": [{}, {}]}     {"outcome": "CE", "results": []}
{"stdin": "a"}                           {"stdout": "a", "results": null, "files": null, "tests": null}
{"inputs": []}                           {"message": "~1 to 100 inputs"}
{"inputs": ["a"]}                        {"code": "invalid_request"}
{"inputs": [{}], "stdin": "a"}           {"message": "~each input"}
{"source": "mkdir d; printf '\\xff' >d/a-1.png; : >d/a.png; : >d/a-1.pngs; : >'ä b'", "returnFiles": ["./d/a*-*.png", "ä b", "ä*", "none", "none/*"]}
    {"files": [{"name": "d/a-1.png", "contentBase64": "/w=="}, {"name": "ä b", "content": ""}]}
{"source": "echo 2 >b; ln -s a link; mkfifo pipe; mkdir d; ln -s . up", "returnFiles": ["*", "link", "d", "up/*"],
    "files": [{"name": "a", "content": "1"}, {"name": "b", "content": "1"}]}
    {"files": [{"name": "b", "content": "2\n"}]}
{"source": "true\r\n", "returnFiles": ["*"]}  {"outcome": "OK", "files": null}
{"source": "truncate -s 9M a; echo >b", "returnFiles": ["*"]}
    {"files": [{"name": "a", "omitted": "too_large", "content": null}, {"name": "b", "content": "\n"}]}
{"returnFiles": ["../a"]}                {"code": "invalid_file_name"}
{"returnFiles": ["*/a"]}                 {"message": "~not of directories"}
"#;

#[test]
fn each_input_has_its_result_and_its_files() {
    let open = RunsFixture::only("bash", &[]);
    for [body, wanted] in rows(RESULTS) {
        has(&open.run(&merged(bash("cat"), &body)), &wanted);
    }
    let many = open.run(&merged(
        bash("touch {1..200}"),
        &json!({"returnFiles": ["1*", "2*"]}),
    ));
    assert_eq!(many["files"].as_array().unwrap().len(), 100);

    let dir = open.dir.path();
    for (name, content) in [("a.sh", "tee copy.txt"), ("x", "1\n"), ("y", "2\n")] {
        std::fs::write(dir.join(name), content).unwrap();
    }
    let line = format!(
        "run a.sh -i x -i y --return *.txt --url {}",
        open.server.url()
    );
    let ended = gavel(&line)
        .env("GAVEL_KEY", open.add_key("--tenant site"))
        .current_dir(dir)
        .output()
        .unwrap();
    assert!(
        ended.status.success() && ended.stdout == b"1\n2\n",
        "{ended:?}"
    );
    assert_eq!(
        std::fs::read(dir.join("output/2/copy.txt")).unwrap(),
        b"2\n"
    );
}
