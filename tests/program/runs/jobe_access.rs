//! Keys, rate limits and the privacy of files in the Jobe API.

use serde_json::{Value, json};

use crate::access::Site;
use crate::common::people::Caller;

const RUN: &str = "POST /jobe/index.php/restapi/runs";
const PUT: &str = "PUT /jobe/index.php/restapi/files/abcd1234";
const HEAD: &str = "HEAD /jobe/index.php/restapi/files/abcd1234";
const LANGUAGES: &str = "GET /jobe/index.php/restapi/languages";

fn status(who: &Caller, url: &str, line: &str) -> u16 {
    let body = match line {
        RUN => json!({"run_spec": {"language_id": "python3", "sourcecode": ""}}),
        PUT => json!({"file_contents": "YQ=="}),
        _ => Value::Null,
    };
    who.send(url, line, &body).status
}

#[test]
fn an_api_key_gets_service_rate_limits_and_only_its_tenants_files() {
    let site = Site::open(&[crate::access::NO_CONTESTS]).closed();
    site.admin("user add a/ada");
    let [own, limited, other, user] = [
        "--tenant a",
        "--tenant a --burst 1 --per-second 0.01",
        "--tenant b",
        "--user a/ada",
    ]
    .map(|it| {
        let made = site.admin(&format!("key add {it}"));
        Caller::default().with("x-api-key", made["token"].as_str().unwrap())
    });
    let status = |who: &Caller, line| status(who, site.url(), line);
    for who in [
        Caller::default(),
        Caller::default().with("x-api-key", "wrong"),
    ] {
        assert_eq!(
            [RUN, PUT, HEAD, LANGUAGES].map(|it| status(&who, it)),
            [403; 4]
        );
    }
    // More requests than a user's token bucket holds.
    assert_eq!([RUN; 15].map(|it| status(&user, it)), [200; 15]);
    assert_eq!([RUN; 2].map(|it| status(&limited, it)), [200, 429]);
    assert_eq!(status(&own, PUT), 204);
    assert_eq!(
        [&own, &limited, &other, &user].map(|it| status(it, HEAD)),
        [204, 204, 404, 404]
    );
}

#[test]
fn an_unknown_coderunner_key_falls_back_to_the_configured_account() {
    let site = Site::open(&["jobe.listen=127.0.0.1:0", "jobe.account=admin"]).closed();
    let log = site.server.log();
    let line: Value = log
        .lines()
        .find(|it| it.contains("Jobe"))
        .unwrap()
        .parse()
        .unwrap();
    let address = line.get("fields").unwrap_or(&line)["address"].as_str();
    let url = format!("http://{}", address.unwrap());
    let moodle = Caller::default().with("x-api-key", "of-another-server");
    assert_eq!(
        [PUT, HEAD, RUN, "GET /healthz"].map(|it| status(&moodle, &url, it)),
        [204, 204, 200, 404]
    );
    let page = moodle.with("origin", "https://elsewhere.test");
    assert_eq!(status(&page, &url, RUN), 403);
}
