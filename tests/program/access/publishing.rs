//! Who sees a problem, for each visibility and each kind of contest, and that responses say so.

use serde_json::{Value, json};

use super::{NO_CONTESTS, Site};
use crate::common::http::post_bytes;
use crate::common::packages::{Package, zipped};
use crate::common::people::Caller;

/// The values of `seenBy`. Each adds one of the [`School::readers`].
const AUDIENCES: [&str; 5] = ["staff", "teams", "tenant", "accounts", "everybody"];

struct School {
    site: Site,
    /// An admin, a team, another account of the tenant, another tenant and a visitor.
    readers: [Caller; 5],
}

impl School {
    fn start() -> Self {
        let site = Site::open(&[NO_CONTESTS, "access.public_problems=true"]).closed();
        let readers = [
            site.who("key add --tenant a --role admin"),
            site.who("user add a/ada --team otters"),
            site.who("user add a/bob"),
            site.who("key add --tenant b --role admin"),
            Caller::default(),
        ];
        Self { site, readers }
    }

    fn change(&self, line: &str, body: &Value) -> Value {
        let line = line.replace(' ', " /api/v1/");
        let response = self.readers[0].send(self.site.url(), &line, body);
        assert!(response.status < 300, "{response:?}");
        response.json()
    }

    /// Creates a problem and an upcoming contest that lists it. Returns the contest's path.
    fn contest(&self, problem: &str, visibility: Value, public: Value) -> String {
        let testcases = json!([{"input": "1", "output": "1"}]);
        let body = json!({"id": problem, "visibility": visibility, "testcases": testcases});
        self.change("POST problems", &body);
        let body = json!({"name": problem, "startTime": "2099-01-09T09:00:00Z", "duration": "1h",
            "public": public, "problems": [{"id": problem}], "teams": [{"id": "otters"}]});
        format!(
            "contests/{}",
            self.change("POST contests", &body)["id"].as_str().unwrap()
        )
    }

    /// Returns the widest audience that reads a path. All narrower ones must read it too.
    fn audience(&self, path: &str) -> &'static str {
        let reads = |who: &Caller| who.get(self.site.url(), path).status == 200;
        let all = self.readers.each_ref().map(reads);
        assert!(all.is_sorted_by(|one, next| one >= next), "{path}: {all:?}");
        AUDIENCES[all.iter().filter(|it| **it).count() - 1]
    }

    /// Returns who reads a problem, and checks that its owner is told the same.
    fn seen_by(&self, problem: &str) -> &'static str {
        let path = format!("problems/a~{problem}");
        let audience = self.audience(&path);
        assert_eq!(
            self.readers[0].get(self.site.url(), &path).json()["seenBy"],
            audience
        );
        audience
    }
}

#[test]
fn a_contest_shows_a_problem_to_its_teams_and_to_others_only_if_both_allow_it() {
    let school = School::start();
    let all = [
        (Value::Null, Value::Null, "teams", "teams"),
        (Value::Null, json!(true), "teams", "teams"),
        (json!("tenant"), Value::Null, "teams", "tenant"),
        (json!("tenant"), json!(true), "tenant", "tenant"),
        (json!("public"), Value::Null, "teams", "everybody"),
        (json!("public"), json!(true), "everybody", "everybody"),
    ];
    for (number, (visibility, public, during, afterwards)) in all.into_iter().enumerate() {
        let problem = format!("p{number}");
        let watchers = if public == true { "everybody" } else { "teams" };
        let contest = school.contest(&problem, visibility, public);
        let told = school.change(&format!("GET {contest}/readers"), &Value::Null);
        assert_eq!(told["problems"][0]["during"], during, "{told}");
        assert_eq!(told["problems"][0]["afterwards"], afterwards, "{told}");
        assert_eq!(school.seen_by(&problem), "staff");
        for (action, expected) in [("start", during), ("end", afterwards)] {
            school.change(&format!("POST {contest}/{action}"), &json!({}));
            assert_eq!(
                school.seen_by(&problem),
                expected,
                "{problem} after its {action}"
            );
            assert_eq!(school.audience(&format!("{contest}/scoreboard")), watchers);
        }
    }
}

#[test]
fn a_clone_is_private_and_a_tenant_sees_a_contest_that_it_may_join() {
    let school = School::start();
    let original = school.contest("p", Value::Null, json!(true));
    let body = json!({"name": "Next", "startTime": "2099-02-09T09:00:00Z"});
    let clone = school.change(&format!("POST {original}/clone?teams=true"), &body);
    let clone = format!("contests/{}", clone["id"].as_str().unwrap());
    assert_eq!(school.audience(&clone), "teams");
    school.change(
        &format!("PATCH {clone}"),
        &json!({"openRegistration": true}),
    );
    assert_eq!(school.audience(&clone), "tenant");
}

#[test]
fn an_embargo_hides_a_public_problem_until_its_date() {
    let school = School::start();
    let dir = tempfile::tempdir().unwrap();
    for (id, date, expected) in [
        ("over", "2020-01-01", "everybody"),
        ("due", "2099-01-01", "staff"),
    ] {
        Package::new(dir.path(), id, 64).testcase("secret/1", "1\n", "1\n");
        let root = dir.path().join(id);
        let settings = std::fs::read_to_string(root.join("problem.yaml")).unwrap();
        std::fs::write(
            root.join("problem.yaml"),
            format!("{settings}\nembargo_until: {date}\n"),
        )
        .unwrap();
        let headers = school.readers[0].headers();
        let path = format!("/api/v1/problems?id={id}&visibility=public");
        let uploaded = post_bytes(
            school.site.url(),
            &path,
            &zipped(&root, ""),
            "application/zip",
            &headers,
        );
        assert_eq!(uploaded.status, 201, "{uploaded:?}");
        assert_eq!(uploaded.text.contains("its embargo"), expected == "staff");
        assert_eq!(school.seen_by(id), expected);
    }
}
