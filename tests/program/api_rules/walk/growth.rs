//! Counts the rows that each request reads, on one server with a little unrelated data and on one
//! with ten times as much. `walk.txt` has the requests that read more there, with their reasons.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::{Value, json};

use super::{Operation, Walk, section};
use crate::api_rules::{ok, send};
use crate::common::http::Response;
use crate::common::people::{Caller, try_admin};
use crate::common::waiting::within;

/// The number of unrelated things of each sort on the two servers.
const SIZES: [usize; 2] = [10, 100];
/// Background work and the grouping of rows change a count a little. Reading each thing of one sort
/// adds at least 90.
const SLACK: u64 = 45;
/// Background work can fall into a request, so the larger server is tried again.
const TRIES: usize = 3;

/// The rows that each request has read, by its name.
type Counts = BTreeMap<String, u64>;

struct Meter {
    walk: Walk,
    /// The rows that reading the counter reads.
    overhead: u64,
    counts: Counts,
}

impl Meter {
    fn rows_read(&self) -> u64 {
        self.walk.site.server.rows_read(&self.walk.who)
    }

    /// Reads the counter once the work that earlier requests have started is done.
    fn rows_at_rest(&self) -> u64 {
        let mut last = self.rows_read();
        within("the server rests", Duration::from_mins(2), || {
            let before = std::mem::replace(&mut last, self.rows_read());
            last - before <= self.overhead
        });
        last
    }

    fn measure(&mut self, name: String, who: &Caller, request: &str) -> Response {
        // The first read fills the caches that are meant to be filled once.
        if request.starts_with("GET") {
            send(&self.walk.site, who, request);
        }
        let before = self.rows_at_rest();
        let response = send(&self.walk.site, who, request);
        assert!(response.status < 500, "{request}: {response:?}");
        let count = self.rows_read() - before;
        self.counts.insert(name, count);
        response
    }

    /// Sends the requests of a section, which are named by their method and path.
    fn measure_section(&mut self, name: &str, who: &Caller) {
        for (number, line) in section(name).iter().enumerate() {
            let route = Vec::from_iter(line.split([' ', '?']).take(2)).join(":");
            let request = self.walk.with_ids(line);
            let response = self.measure(format!("{route} {name} {number}"), who, &request);
            assert!(response.status < 300, "{request}: {response:?}");
            self.walk.note_ids(
                &request,
                &serde_json::from_str(&response.text).unwrap_or_default(),
            );
        }
    }

    /// Sends each operation of the OpenAPI document with one of these methods.
    fn measure_operations(&mut self, methods: &[&str], role: &str, who: &Caller) {
        let document = self.walk.document.clone();
        for method in methods {
            for (path, item) in document["paths"].as_object().unwrap() {
                let Some(described) = item.get(method) else {
                    continue;
                };
                let mut operation = Operation {
                    method: method.to_uppercase(),
                    url: self.walk.url_of(path),
                    described,
                };
                operation.url += &operation.example("queries").unwrap_or_default();
                if operation.takes("limit") {
                    let mark = if operation.url.contains('?') {
                        '&'
                    } else {
                        '?'
                    };
                    operation.url += &format!("{mark}limit=2");
                }
                let body = operation.example("own keys").or(operation.example("edits"));
                let request = self
                    .walk
                    .with_ids(&operation.with(body.as_deref().unwrap_or("{}")));
                self.measure(format!("{}/{role}", operation.id()), who, &request);
            }
        }
    }
}

/// Adds tenants with a key and a submission each, and to the tenants of the walk accounts, keys,
/// submissions, problems and finished contests that it has nothing to do with.
fn add_unrelated(walk: &Walk, size: usize) {
    let post =
        |who: &Caller, path: &str, body: Value| ok(&walk.site, who, &format!("POST {path} {body}"));
    let mut accounts = "tenant,name\n".to_owned();
    let owner = walk.site.who("key add --tenant b --role admin");
    let program = json!({"problem": "sum", "language": "bash", "source": "echo 0"});
    let teams = json!([{"id": "x", "name": "X"}, {"id": "y", "name": "Y"}]);
    for number in 0..size {
        let name = format!("x{number}");
        post(&walk.who, "admin/tenants", json!({"name": name}));
        let key = Caller::of(&post(&walk.who, "admin/keys", json!({"tenant": name})));
        let user = walk.who.with("x-gavel-user", &name);
        for who in [&key, &user] {
            post(who, "submissions?wait=60", program.clone());
        }
        let testcases = json!([{"input": "", "output": "1"}]);
        post(
            &owner,
            "problems",
            json!({"id": name, "timeLimitMs": 1000, "testcases": testcases}),
        );
        let contest = json!({"name": name, "startTime": "2020-01-09T09:00:00Z", "duration": "5h",
            "problems": [{"id": name}], "teams": teams});
        post(&owner, "contests", contest);
        // These sort before and after the accounts of the walk.
        accounts += &format!("operator,a{number}\nb,a{number}\nb,x{number}\n");
    }
    let line = format!(
        "user import {}",
        walk.site.file("accounts.csv", accounts).display()
    );
    assert!(try_admin(&walk.site.server.data(), &line).status.success());
}

fn counts_with(size: usize) -> Counts {
    let mut meter = Meter {
        walk: Walk::start(),
        overhead: 0,
        counts: Counts::new(),
    };
    let readings = [(); 8].map(|()| meter.rows_read());
    let differences = readings.windows(2).map(|pair| pair[1] - pair[0]);
    meter.overhead = differences.min().unwrap();
    add_unrelated(&meter.walk, size);
    // A restart leaves the finished contests in the store.
    meter.walk.site.stop_and_start();

    let operator = meter.walk.who.clone();
    meter.measure_section("writes", &operator);
    meter.measure_section("growth requests", &operator);
    let admin = meter.walk.site.who("key add --tenant a --role admin");
    let member = meter.walk.site.who("key add --user operator/cy");
    meter.measure_operations(&["get"], "admin", &admin);
    meter.measure_operations(&["get"], "member", &member);
    meter.measure_operations(
        &["get", "post", "put", "patch", "delete"],
        "operator",
        &operator,
    );
    meter.counts
}

#[test]
fn no_request_reads_more_when_unrelated_data_grows() {
    let mut excepted = BTreeSet::new();
    for line in section("growth exceptions") {
        let (names, _) = line.split_once(": ").expect("it has a reason");
        excepted.extend(names.split(' ').map(str::to_owned));
    }
    let [small, mut large] = SIZES.map(counts_with);
    assert!(small.len() > 300, "{}", small.len());
    for tries_left in (0..TRIES).rev() {
        let mut growing = BTreeMap::new();
        for (name, count) in large
            .iter()
            .filter(|(name, count)| **count > small[*name] + SLACK)
        {
            growing.insert(
                name.split(' ').next().unwrap().to_owned(),
                (small[name], *count),
            );
        }
        let mut obsolete = Vec::new();
        for name in &excepted {
            if growing.remove(name.trim_end_matches('?')).is_none() && !name.ends_with('?') {
                obsolete.push(name);
            }
        }
        if growing.is_empty() && obsolete.is_empty() {
            return;
        }
        let report =
            format!("these read more rows: {growing:?}\nobsolete exceptions: {obsolete:?}");
        // Another try can only lower counts.
        assert!(tries_left > 0 && obsolete.is_empty(), "{report}");
        eprintln!("{report}");
        for (name, count) in counts_with(SIZES[1]) {
            large
                .entry(name)
                .and_modify(|least| *least = count.min(*least));
        }
    }
}
