//! A Polygon package whose tests must be built, and requests about its import job.

use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::http::{Response, post_bytes};
use super::packages::zipped;
use super::people::Caller;

/// Prints its first argument twice, after sleeping for as many seconds as the second says.
const GENERATOR: &str =
    "import sys, time\ntime.sleep(float(sys.argv[2]))\nprint(sys.argv[1], sys.argv[1])\n";
const CHECKER: &str =
    "import sys\nsys.exit(open(sys.argv[2]).read() != open(sys.argv[3]).read())\n";

/// Writes a file and its directories.
pub(crate) fn write(dir: &Path, name: &str, text: &str) {
    let path = dir.join(name);
    std::fs::create_dir_all(path.parent().unwrap()).unwrap();
    std::fs::write(path, text).unwrap();
}

/// Writes a standard package with one generated test for each delay in seconds.
pub(crate) fn polygon(dir: &Path, delays: &[&str]) {
    let test = |(index, delay)| format!(r#"<test method="generated" cmd="gen {index} {delay}"/>"#);
    let tests = String::from_iter(delays.iter().enumerate().map(test));
    let count = delays.len();
    let source = |path| format!(r#"<source path="{path}.py" type="python.3"/>"#);
    let [generator, checker, solution] = ["files/gen", "files/check", "solutions/sum"].map(source);
    let xml = format!(
        r#"<problem short-name="sum"><names><name language="english" value="Sum"/></names>
        <judging input-file="" output-file=""><testset name="tests">
        <time-limit>2000</time-limit><memory-limit>134217728</memory-limit>
        <test-count>{count}</test-count><input-path-pattern>tests/%02d</input-path-pattern>
        <answer-path-pattern>tests/%02d.a</answer-path-pattern><tests>{tests}</tests>
        </testset></judging>
        <files><executables><executable>{generator}</executable></executables></files>
        <assets><checker type="testlib">{checker}</checker>
        <solutions><solution tag="main">{solution}</solution></solutions></assets></problem>"#
    );
    write(dir, "problem.xml", &xml);
    write(dir, "files/gen.py", GENERATOR);
    write(dir, "files/check.py", CHECKER);
    write(
        dir,
        "solutions/sum.py",
        "print(sum(map(int, input().split())))\n",
    );
}

/// Returns the archive of [`polygon`].
pub(crate) fn archive(delays: &[&str]) -> Vec<u8> {
    let dir = tempfile::tempdir().unwrap();
    polygon(dir.path(), delays);
    zipped(dir.path(), "")
}

impl Caller {
    /// Posts an archive to a path below `/api/v1/`.
    pub(crate) fn post_zip(&self, base: &str, path: &str, archive: &[u8]) -> Response {
        let headers = Vec::from_iter(self.0.iter().map(|(name, value)| (*name, value.as_str())));
        post_bytes(
            base,
            &format!("/api/v1/{path}"),
            archive,
            "application/zip",
            &headers,
        )
    }

    /// Uploads [`polygon`] without waiting, and returns the job's path below `/api/v1/`.
    pub(crate) fn start_import(&self, base: &str, id: &str, delays: &[&str]) -> String {
        let hurried = self.with("prefer", "respond-async");
        let response = hurried.post_zip(base, &format!("problems?id={id}"), &archive(delays));
        assert_eq!(response.status, 202, "{response:?}");
        response.header("location").unwrap().replace("/api/v1/", "")
    }

    /// Waits until a field of a job has a value, and returns the job.
    pub(crate) fn await_import(
        &self,
        base: &str,
        job: &str,
        field: &str,
        value: impl Into<Value>,
    ) -> Value {
        let began = Instant::now();
        let value = value.into();
        loop {
            let view = self.get(base, job).json();
            if view[field] == value {
                return view;
            }
            let has_ended = view.get("error").or(view.get("result")).is_some();
            assert!(
                !has_ended && began.elapsed() < Duration::from_mins(2),
                "{view}"
            );
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    pub(crate) fn cancel_import(&self, base: &str, job: &str) -> Response {
        self.send(base, &format!("POST /api/v1/{job}/cancel"), &json!({}))
    }
}
