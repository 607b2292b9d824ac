//! Comments and a solution's own names never change its verdict.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::subsequence;
use proptest::test_runner::TestRunner;
use serde_json::{Value, json};

use crate::common::functions::identity;
use crate::common::http::post;
use crate::common::server::Server;
use crate::problems::functions::{judge, serve_with};

const SOLUTIONS: &str = include_str!("../../../../../testdata/functions/names.toml");
/// Texts that look like code which a driver cares about.
const COMMENTS: &[&str] = &[
    "package main;",
    "import \"strings\"",
    "func main(",
    "func max(",
    "type ListNode struct {",
    "struct ListNode {",
    "public class A",
    "it.element",
    "_.max",
    "slices.Sort",
    "undefined: os",
    "'",
    "\"",
    "`",
    "é",
];

fn create(server: &Server, mut body: Value) {
    body["timeLimitMs"] = json!(20_000);
    let created = post(server.url(), "/api/v1/problems", &body, &[]);
    assert_eq!(created.status, 201, "{created:?}");
}

fn rewritten(language: &str, solution: &Value, names: &[&str], comments: &[Vec<&str>]) -> String {
    let [source, unused] = ["source", "unused"].map(|it| solution[it].as_str().unwrap());
    let mut source = source.replace("NAME1", names[0]).replace("NAME2", names[1]);
    source.extend(
        names[2..]
            .iter()
            .map(|it| unused.replace("NAME", it) + "\n"),
    );
    for lines in comments {
        let comment = match language {
            "python3" => format!("# {}", lines.join(" ")),
            _ => format!("/*\n{}\n*/", lines.join("\n")),
        };
        source = source.replacen('@', &comment, 1);
    }
    source
        + if language == "python3" {
            "# end"
        } else {
            "/** usage */ // end"
        }
}

fn check(language: &str, cases: u32) -> Server {
    let dir = tempfile::tempdir().unwrap();
    let server = serve_with(dir.path(), language);
    let methods = json!([
        {"name": "move", "parameters": [{"name": "from", "type": "ListNode"}], "returns": "ListNode"},
        {"name": "toString", "returns": "string"},
        {"name": "delete", "parameters": [{"name": "range", "type": "int"}], "returns": "bool"},
    ]);
    let testcase = json!({
        "args": [["Board", "move", "toString", "delete", "delete"], [[], [[1]], [], [2], [0]]],
        "expected": [null, [7, 1], "board", true, false], "sample": true,
    });
    let function = json!({"name": "Board", "parameters": [], "methods": methods});
    create(
        &server,
        json!({"id": "board", "function": function, "testcases": [testcase]}),
    );
    let solution = toml::from_str::<Value>(SOLUTIONS).unwrap()[language].take();
    let names = Vec::from_iter(solution["names"].as_str().unwrap().split(' '));
    let comments = vec(subsequence(COMMENTS, 0..COMMENTS.len()), 8);
    let config = ProptestConfig {
        cases,
        max_shrink_iters: 0,
        failure_persistence: None,
        ..ProptestConfig::default()
    };
    let outcome = TestRunner::new(config).run(
        &(Just(names).prop_shuffle(), comments),
        |(names, comments)| {
            let source = rewritten(language, &solution, &names, &comments);
            let done = judge(&server, "board", language, &source);
            prop_assert_eq!(&done["verdict"], "AC", "{}\n{:#}", source, done);
            Ok(())
        },
    );
    outcome.unwrap_or_else(|error| panic!("{error}"));
    server
}

#[test]
fn python_names_do_not_clash_with_the_driver() {
    check("python3", 8);
}

#[test]
fn javascript_names_do_not_clash_with_the_driver() {
    check("javascript", 8);
}

#[test]
fn cpp_names_do_not_clash_with_the_driver() {
    check("cpp", 1);
}

#[test]
fn java_names_do_not_clash_with_the_driver() {
    check("java", 2);
}

#[test]
fn go_names_do_not_clash_with_the_driver() {
    check("go", 3);
}

#[test]
fn rust_names_do_not_clash_with_the_driver() {
    check("rust", 2);
}

#[test]
fn typescript_names_do_not_clash_with_the_driver() {
    let server = check("typescript", 1);
    let driver = json!({
        "starter": "", "source": "function drive() { return get(new Node()); }",
        "prelude": "class Node { val = 7; } class TreeNode { parent = null; }",
    });
    let function =
        json!({"name": "f", "parameters": [], "returns": "int", "drivers": {"typescript": driver}});
    create(
        &server,
        json!({"id": "own", "function": function, "testcases": [{"args": [], "expected": 7}]}),
    );
    let source = "function get(it: Node) { console.log(it); return it.val; }";
    let done = judge(&server, "own", "typescript", source);
    assert_eq!(done["verdict"], "AC", "{done:#}");
}

#[test]
fn a_problem_selects_the_priority_queue_version_and_old_ones_keep_verdicts() {
    let dir = tempfile::tempdir().unwrap();
    identity(dir.path(), "old", "int", &["0"]);
    let server = serve_with(dir.path(), "javascript");
    let parameters = json!([{"name": "value", "type": "int"}]);
    // The second version of `five` does not repeat the choice.
    for (id, name, version) in [
        ("new", "A", None),
        ("five", "A", Some(5)),
        ("five", "B", None),
    ] {
        let body = json!({
            "id": id, "name": name, "priorityQueueVersion": version,
            "function": {"name": "sameValue", "parameters": parameters, "returns": "int"},
            "testcases": [{"args": [0], "expected": 0}],
        });
        create(&server, body);
    }
    for (result, expected) in [
        ("it", ["AC", "AC", "WA"]),
        ("({ element: it }).element", ["WA", "AC", "WA"]),
        ("it['element']", ["WA", "AC", "AC"]),
        ("it ? it.element : 1", ["AC", "WA", "AC"]),
    ] {
        let front = "const it = new MinPriorityQueue().enqueue(n).front()";
        let source = format!("function sameValue(n) {{ {front}; return {result}; }}");
        let found = ["old", "new", "five"]
            .map(|id| judge(&server, id, "javascript", &source)["verdict"].take());
        assert_eq!(found, expected, "{result}");
    }
}
