//! The requests of the `submit` client of `DOMjudge`.

use serde_json::{Value, json};

use super::{Client, contest};
use crate::common::http::post_bytes;
use crate::common::people::Caller;
use crate::contests::{RIGHT, in_minutes};

#[test]
fn a_team_finds_its_contest_and_submits_a_form() {
    let fixture = contest(&json!({"startTime": in_minutes(60)}));
    let client = |base| Client {
        base,
        ..Client::new(&fixture, &fixture.otters)
    };
    let team = client("/domjudge/api");
    let strict = client("/api");
    assert_eq!(team.get("problems"), json!([]));
    fixture.act("start");
    let list = fixture
        .otters
        .send(fixture.url(), "GET /domjudge/api/v4/contests", &Value::Null);
    assert_eq!(list.json()[0]["shortname"], "final");
    assert!(strict.get("")["shortname"].is_null());
    assert_eq!(team.column("problems", "label"), ["A"]);
    assert_eq!(
        team.column("languages", "extensions"),
        [json!(["bash", "sh"])]
    );
    team.expect(415, "POST submissions", &json!({}));

    let submit = |who: &Caller, more: &[(&str, &str)]| {
        let parts = [("\"problem\"", "sum"), ("\"language\"", "bash")]
            .iter()
            .chain(more);
        let parts = parts.map(|(name, text)| {
            format!("--b\r\nContent-Disposition: form-data; name={name}\r\n\r\n{text}\r\n")
        });
        let body = String::from_iter(parts) + "--b--\r\n";
        let path = "/domjudge/api/contests/final/submissions";
        post_bytes(
            fixture.url(),
            path,
            body.as_bytes(),
            "multipart/form-data; boundary=b",
            &who.headers(),
        )
    };
    let code = (r#""code[]"; filename="a.sh""#, RIGHT);
    assert_eq!(submit(&Caller::default(), &[code]).status, 401);
    let other_site = fixture.otters.with("origin", "https://other.test");
    assert_eq!(submit(&other_site, &[code]).status, 403);
    for (parts, status) in [
        (&[][..], 400),
        (&[code, ("time", "0")][..], 400),
        (&[code; 1000][..], 400),
        (&[code, ("team_id", "newts")][..], 403),
    ] {
        let response = submit(&fixture.otters, parts);
        assert_eq!(response.json()["code"], status, "{response:?}");
    }
    let made = submit(&fixture.otters, &[code]).json();
    assert!(
        made["time"]
            .as_str()
            .is_some_and(|it| it.ends_with("+00:00")),
        "{made}"
    );
    fixture.await_verdict(made["id"].as_str().unwrap());
    assert_eq!(strict.column("judgements", "judgement_type_id"), ["AC"]);
}
