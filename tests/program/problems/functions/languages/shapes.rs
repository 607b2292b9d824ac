//! Nodes, characters, design problems, changed arguments and a problem's own driver, in every
//! language. The problems and solutions are in `testdata/functions/`. All testcases are samples, so
//! that one compilation is judged on all of them.

use std::time::Duration;

use serde_json::{Value, json};

use crate::common::http::{get, post};
use crate::common::server::Server;
use crate::problems::functions::serve_with;
use crate::submissions::answers::judged_within;

const PROBLEMS: &str = include_str!("../../../../../testdata/functions/problems.toml");
const SOLUTIONS: &str = include_str!("../../../../../testdata/functions/solutions.toml");

fn create(server: &Server, id: &str, problem: &Value) {
    let line = |step: &str| format!("[{}2]", step.repeat(99_999));
    let list = line("1,");
    let tree = line("1,null,");
    let text = |it: &Value| {
        it.as_str()
            .unwrap()
            .replace("LIST", &list)
            .replace("TREE", &tree)
    };
    let testcases = problem["testcases"].as_array().unwrap().iter();
    let testcases =
        testcases.map(|it| json!({"input": text(&it[0]), "output": text(&it[1]), "sample": true}));
    let mut testcases = Vec::from_iter(testcases);
    testcases.insert(0, testcases[0].clone());
    testcases[0]["sample"] = json!(false);
    let body = json!({
        "id": id, "function": problem["function"], "testcases": testcases, "timeLimitMs": 20_000,
    });
    let created = post(server.url(), "/api/v1/problems", &body, &[]);
    assert_eq!(created.status, 201, "{created:?}");
}

fn check_runs(done: &Value, problem: &Value) {
    let testcases = problem["testcases"].as_array().unwrap();
    let runs = done["runs"].as_array().unwrap();
    assert_eq!(runs.len(), testcases.len(), "{done:#}");
    for (run, testcase) in runs.iter().zip(testcases) {
        let message = testcase[2].as_str();
        assert_eq!(run["verdict"], message.map_or("AC", |_| "WA"), "{run:#}");
        let said = ["message", "judgeMessage"].map(|it| run[it].as_str().unwrap_or_default());
        assert!(
            message.is_none_or(|it| said.concat().contains(it)),
            "{run:#}"
        );
    }
}

/// `declaration` is a part of the starter code of the design problem.
fn check(language: &str, declaration: &str) {
    let dir = tempfile::tempdir().unwrap();
    let server = serve_with(dir.path(), language);
    let mut problems: Value = toml::from_str(PROBLEMS).unwrap();
    let mut solutions = toml::from_str::<Value>(SOLUTIONS).unwrap()[language].take();
    solutions["driver"]["starter"] = json!("its own starter");
    problems["peek"]["function"]["drivers"][language] = solutions["driver"].take();
    for (id, problem) in problems.as_object().unwrap() {
        create(&server, id, problem);
    }
    for (id, expected) in [("kit", declaration), ("peek", "its own starter")] {
        let shown = get(server.url(), &format!("/api/v1/problems/{id}")).json();
        let starter = shown["starterCode"][language].as_str().unwrap();
        assert!(starter.contains(expected), "{starter}");
    }
    let nodes = solutions["nodes"].as_str().unwrap();
    for (id, before) in [("kit", ""), ("kit", nodes), ("fill", ""), ("peek", "")] {
        let source = [before, solutions[id].as_str().unwrap()].concat();
        let body =
            json!({"problem": id, "language": language, "source": source, "samplesOnly": true});
        check_runs(
            &judged_within(&server, &body, Duration::from_secs(400)),
            &problems[id],
        );
    }
}

#[test]
fn python_supports_all_signature_shapes() {
    check("python3", "def trees(self, it: List[Optional[TreeNode]])");
}

#[test]
fn javascript_supports_all_signature_shapes() {
    check("javascript", "Kit.prototype.addStep = function(it)");
}

#[test]
fn typescript_supports_all_signature_shapes() {
    check("typescript", "addStep(it: number): number");
}

#[test]
fn cpp_supports_all_signature_shapes() {
    check("cpp", "vector<ListNode*> chains(vector<ListNode*>& it)");
}

#[test]
fn java_supports_all_signature_shapes() {
    check("java", "List<List<Character>> grid(char[][] it)");
}

#[test]
fn go_supports_all_signature_shapes() {
    check("go", "func (this *Kit) Grid(it [][]byte) [][]byte");
}

#[test]
fn rust_supports_all_signature_shapes() {
    check("rust", "fn add_step(&mut self, it: i64) -> i64");
}
