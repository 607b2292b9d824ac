//! The CPU time that is charged for a design problem with 200,000 calls. The baseline is the same
//! class in an ordinary Python program on the same data.

use serde_json::{Value, json};

use super::cases::random;
use super::{ROUNDS, cpu_ms, start};
use crate::contestant::Contestant;
use crate::figures::{Figure, Output, median};
use crate::http_load::on_this_thread;
use crate::problems;

const CALLS: usize = 200_000;
const CAPACITY: usize = 100;

const CLASS: &str = "from collections import OrderedDict

class LRUCache:
    def __init__(self, capacity):
        self.capacity, self.items = capacity, OrderedDict()

    def get(self, key):
        if key not in self.items:
            return -1
        self.items.move_to_end(key)
        return self.items[key]

    def put(self, key, value):
        self.items[key] = value
        self.items.move_to_end(key)
        if len(self.items) > self.capacity:
            self.items.popitem(last=False)
";

const MAIN: &str = "
import json, sys
names, args = json.load(sys.stdin)
cache = LRUCache(*args[0])
results = [getattr(cache, name)(*values) for name, values in zip(names[1:], args[1:])]
print(json.dumps([None] + results, separators=(',', ':')))
";

pub(super) fn measure(output: &mut Output) -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let testcase = testcase();
    let root = dir.path().join("problems");
    for id in ["ordinary", "design"] {
        problems::write_cases(&root, id, 10, std::iter::once(testcase.clone()))?;
    }
    let int = |name: &str| json!({"name": name, "type": "int"});
    let signature = json!({"name": "LRUCache", "parameters": [int("capacity")], "methods": [
        {"name": "get", "parameters": [int("key")], "returns": "int"},
        {"name": "put", "parameters": [int("key"), int("value")]},
    ]});
    std::fs::write(root.join("design/function.json"), signature.to_string())?;
    let gavel = start(dir.path(), "python3", &[])?;
    let charged = |problem: &str, source: &str| {
        let body = json!({"problem": problem, "language": "python3", "source": source});
        on_this_thread(async {
            let contestant = Contestant::connect(gavel.address).await?;
            Ok(cpu_ms(&contestant.judged("bench", &body, "AC").await?.1))
        })
    };
    let mut baselines = Vec::new();
    let mut figures = Vec::new();
    for _ in 0..ROUNDS.div_ceil(output.divisor) {
        baselines.push(charged("ordinary", &[CLASS, MAIN].concat())?);
        figures.push(charged("design", CLASS)?);
    }
    let baseline = median(&mut baselines);
    let figure = median(&mut figures);
    output.show(&Figure::new("typical", "design", "ms", baseline, figure))
}

fn testcase() -> (String, String) {
    let mut names = vec!["LRUCache"];
    let mut args = vec![json!([CAPACITY])];
    let mut results = vec![Value::Null];
    let mut cache = Vec::<(u64, u64)>::new();
    for number in random(1).take(CALLS) {
        let key = number % 200;
        let value = number / 10_000;
        let found = cache
            .iter()
            .position(|it| it.0 == key)
            .map(|at| cache.remove(at));
        if value % 2 == 0 {
            names.push("get");
            args.push(json!([key]));
            results.push(found.map_or(json!(-1), |it| json!(it.1)));
            cache.extend(found);
        } else {
            names.push("put");
            args.push(json!([key, value]));
            results.push(Value::Null);
            cache.push((key, value));
            cache.drain(..cache.len().saturating_sub(CAPACITY));
        }
    }
    (
        format!("{}\n", json!([names, args])),
        format!("{}\n", json!(results)),
    )
}
