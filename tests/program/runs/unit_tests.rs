//! The test frameworks, through Gavel's own API and SandboxFusion's.

use serde_json::{Value, json};

use super::{RunsFixture, base64, has, merged, rows};

/// Each row has a request and its expected response. A request with `code` is for SandboxFusion.
const PYTEST: &str = r#"
{"source": "import pytest\nfrom sum import add\ndef test_a(): assert add(1, 2) == 3\ndef test_b(): assert add(1, 1) < 2\ndef test_c(): pytest.skip('später')",
    "files": [{"name": "sum.py", "content": "def add(a, b): return a + b"}], "returnFiles": ["*"]}
    {"outcome": "WA", "message": "1 of 2 tests failed, 1 skipped", "testCounts": {"passed": 1, "failed": 1, "skipped": 1}, "files": null,
     "tests": [{"name": "test_a", "suite": "test_main", "status": "passed"}, {"status": "failed", "message": "~assert 2 < 2"}, {"status": "skipped", "message": "~später"}]}
{"source": "def test_a(): pass", "files": [{"name": "test_main.py", "content": "def test_b(): pass"}]}  {"outcome": "OK", "message": "2 tests passed"}
{"source": "def"}                     {"outcome": "WA", "tests": [{"message": "~SyntaxError"}]}
{"source": "import os; os._exit(0)"}  {"outcome": "RTE", "message": "~no test results"}
{"source": "import pytest\ndef test_a(): str(10**5000); pytest.skip()"}  {"outcome": "RTE", "message": "no test ran, 1 skipped"}
{"source": "def test_a(): pass\ndef test_b(): raise KeyboardInterrupt"}  {"outcome": "RTE", "tests": [{"name": "test_a"}]}
{"source": "import pytest\ndef test_a(request): request.addfinalizer(lambda: pytest.exit('x', 0))\ndef test_b(): assert 0"}
    {"outcome": "RTE", "message": "1 test passed; the suite ended early (exit code 0)"}
{"source": "import unittest\nasync def test_a(): pass\ndef test_b(request): request.addfinalizer(lambda: 1 / 0); assert 0\nclass C(unittest.TestCase):\n async def test_c(self): pass\nclass D(unittest.IsolatedAsyncioTestCase):\n async def test_d(self): pass"}
    {"outcome": "WA", "message": "3 of 4 tests failed"}
{"code": "def test_a(): assert 0"}    {"status": "Failed", "compile_result": null, "run_result": {"return_code": 1}}
{"code": "def test_yes(tmp_path, capfd): pass\ndef test_no(): assert 0", "args": ["-k", "yes", "--junitxml=r.xml"]}  {"status": "Success"}
"#;

const JUNIT: &str = r#"
{"source": "import org.junit.jupiter.api.*; @TestMethodOrder(MethodOrderer.MethodName.class) public class Sum { @Test void a() { Assertions.assertEquals(1, 2); } @Disabled @Test void b() {} }",
    "files": [{"name": "src/old/Four.java", "content": "package old; public class Four { @org.junit.Test public void c() {} }"}]}
    {"outcome": "WA", "testCounts": {"passed": 1, "failed": 1, "skipped": 1}, "stdout": "~expected: <1> but was: <2>",
     "tests": [{"suite": "Sum"}, {"suite": "Sum"}, {"name": "c", "suite": "old.Four", "status": "passed"}]}
{"source": "public class A { @org.junit.jupiter.api.Test void a() {} @org.junit.Test public void b() { System.exit(0); } }"}
    {"outcome": "RTE", "exitCode": 0}
{"source": "class A { @org.junit.jupiter.api.Test void a() throws Exception { assert A.class.getResourceAsStream(\"/d/a b\").read() == 't' && A.class.getResource(\"/m\") != null; } @org.junit.jupiter.api.TestFactory java.util.List<org.junit.jupiter.api.DynamicTest> none() { return java.util.List.of(); } }",
    "files": [{"name": "src/test/resources/d/a b", "content": "t"}, {"name": "src/main/resources/d/a b", "content": "m"},
              {"name": "core/src/main/resources/m", "content": ""}, {"name": "src/test/resources/Broken.java", "content": "{"}]}
    {"outcome": "OK", "message": "1 test passed, 1 skipped"}
{"code": "", "files": {"ATest.java": "class ATest { @org.junit.jupiter.api.Test void a() {} }"}}
    {"status": "Success", "compile_result": {"status": "Finished"}, "run_result": {"stdout": "~1 tests successful"}}
"#;

const GO_TEST: &str = r#"
{"source": "package m\nimport (\"testing\"; \"example.com/m/sum\")\nfunc TestA(t *testing.T) { t.Run(\"x y\", func(t *testing.T) { t.Error(\"got\", sum.N) }) }\nfunc TestB(t *testing.T) { t.Skip() }",
    "files": [{"name": "go.mod", "content": "module example.com/m\r\n"}, {"name": "sum/sum.go", "content": "package sum\nconst N = 7"},
              {"name": "sum/sum_test.go", "content": "package sum\nimport \"testing\"\nfunc TestA(t *testing.T) {}"}]}
    {"outcome": "WA", "tests": [{"name": "TestA", "status": "failed"}, {"name": "TestA/x_y", "message": "~got 7"}, {"status": "skipped"}, {"suite": "./sum", "status": "passed"}]}
{"source": "package m\nimport \"testing\"\nfunc TestA(t *testing.T) {}",
    "files": [{"name": "b/b_test.go", "content": "package b\nimport \"os\"\nfunc init() { os.Exit(0) }"}]}
    {"outcome": "RTE", "message": "~the suite ended early"}
{"source": "package m\nvar a = b"}  {"outcome": "CE", "compile": {"message": "~undefined: b"}}
{"code": "package main\nimport (\"testing\"; \"github.com/stretchr/testify/assert\")\nfunc TestA(t *testing.T) { assert.Equal(t, 1, 1) }"}
    {"status": "Success", "run_result": {"stdout": "~ok"}}
"#;

const JEST: &str = r#"
{"source": "import { n } from './n'; describe('d', () => { test('a', () => expect(n as number).toBe(7)); test('b', () => expect(n).toBe(8)); test.todo('c'); });",
    "files": [{"name": "n.js", "content": "export const n = 7;"}]}
    {"outcome": "WA", "tests": [{"name": "a", "suite": "d", "status": "passed"}, {"status": "failed", "message": "~Expected: 8"}, {"status": "skipped"}]}
{"source": "test('a', () => expect(1).toMatchSnapshot());"}  {"outcome": "WA"}
{"code": "import { test } from '@jest/globals'; test('a', () => {});", "fetch_files": ["jest-report.json"]}
    {"status": "Success", "files": {"jest-report.json": "~eyJudW1"}}
"#;

fn check(language: &str, table: &str) -> RunsFixture {
    let open = RunsFixture::only(language, &[]);
    for [mut body, wanted] in rows(table) {
        body["language"] = language.into();
        if body["code"].is_null() {
            has(
                &open.run(&merged(body, &json!({"timeLimitMs": 30_000}))),
                &wanted,
            );
            continue;
        }
        for (_, content) in body["files"].as_object_mut().into_iter().flatten() {
            *content = Value::from(base64(content.as_str().unwrap()));
        }
        let body = merged(body, &json!({"run_timeout": 60, "compile_timeout": 60}));
        has(&open.post("/sandboxfusion/run_code", &body).json(), &wanted);
    }
    open
}

#[test]
fn pytest_reports_each_test_and_is_only_for_runs() {
    let open = check("pytest", PYTEST);
    let listed = json!({"languages": [], "testFrameworks": [{"id": "pytest", "state": "on"}]});
    has(&open.get("/api/v1/languages"), &listed);
    let submission = json!({"problem": "sum", "language": "pytest", "source": "pass"});
    let refused = open.post("/api/v1/submissions", &submission).json();
    has(&refused, &json!({"message": "~only runs can use"}));
}

#[test]
fn junit_reports_each_test() {
    check("junit", JUNIT);
}

#[test]
fn go_test_reports_each_test() {
    check("go_test", GO_TEST);
}

#[test]
fn jest_reports_each_test() {
    check("jest", JEST);
}
