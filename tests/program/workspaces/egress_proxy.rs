//! The egress proxy, tested against the test's own servers on loopback.

use serde_json::json;

use super::{SHELL, WorkspaceFixture, races};
use crate::common::http::get;
use crate::common::receiver::{OK, Receiver};
use crate::common::waiting::until;

const KEY: &str = "sk-the-real-one";

fn port(receiver: &Receiver) -> u16 {
    url::Url::parse(&receiver.url()).unwrap().port().unwrap()
}

#[test]
fn an_agents_api_key_reaches_the_provider_but_never_enters_the_workspace() {
    let provider = Receiver::with(OK);
    let config = format!(
        "[[workspaces.secrets]]\nname = 'claude'\nurl = 'http://127.0.0.1:{}/base'\nheader = 'x-api-key'\nfile = 'key'",
        port(&provider)
    );
    let agent = r#"#!/bin/sh -e
        env; cat /proc/[0-9]*/environ; grep -rs sk-the /tmp /work /etc || true
        for how in -i --proxytunnel; do curl -fsS $how -H "x-api-key: $ANTHROPIC_API_KEY" -d '{"model": "m"}' "$ANTHROPIC_BASE_URL/v1/messages"; done
        curl -fs -X TRACE "$ANTHROPIC_BASE_URL" || touch /tmp/built
        echo; echo '{"type": "result", "subtype": "success", "is_error": false}'"#;
    let fixture = WorkspaceFixture::with(
        &[
            ("gavel.toml", &config),
            ("key", KEY),
            ("tools/claude", agent),
        ],
        &[],
    );
    let job = races::result(&mut races::start(&fixture, &["claude-code"]).1);
    let cast = get(
        fixture.url(),
        job["results"][0]["recording"].as_str().unwrap(),
    )
    .text;
    assert!(
        job["winner"] == "claude-code" && cast.contains("ANTHROPIC_BASE_URL="),
        "{job} {cast}"
    );
    assert!(
        ![cast, job.to_string(), fixture.server.log()]
            .concat()
            .contains(KEY)
    );
    assert!(
        fixture
            .shell("shell")
            .runs("curl -s -d {} http://claude.internal/")
            .contains("not among the hosts")
    );
    let received = Vec::from_iter(
        provider
            .wait_for_requests(OK, 2)
            .into_iter()
            .map(|it| json!([it.line.trim(), it.headers["x-api-key"], it.body])),
    );
    assert_eq!(
        received,
        vec![json!(["POST /base/v1/messages HTTP/1.1", KEY, {"model": "m"}]); 2]
    );
}

#[test]
fn the_proxy_enforces_the_host_list_private_address_rule_and_request_limit() {
    let listed = Receiver::with(OK);
    let other = Receiver::with(OK);
    let profile = format!("{SHELL}hosts = ['*:{}']\nrequests = 5", port(&listed));
    for (allow, expected) in [
        ("", "000403 000403 403000 000403 403000 000429"),
        ("127.0.0.1", "000204 000204 200204 000403 403000 000429"),
    ] {
        let fixture = WorkspaceFixture::with(
            &[("profiles/shell.toml", &profile)],
            &[&format!("workspaces.allow={allow}")],
        );
        let mut seat = fixture.shell("shell");
        let tries = [
            ("127.0.0.1", &listed),
            ("localhost", &listed),
            ("-p 0x7f.1", &listed),
            ("127.0.0.1", &other),
            ("-p 127.0.0.1", &other),
            ("127.0.0.1", &listed),
        ];
        let codes = tries.map(|(how, to)| seat.runs(&format!("curl --noproxy '' -so /dev/null -w '%{{http_connect}}%{{http_code}}' -d {{}} {how}:{}", port(to))));
        assert_eq!(codes.join(" "), expected);
        until("only an allowed connection is logged", || {
            let log = fixture.server.log();
            log.contains("an outbound workspace connection closed") != allow.is_empty()
        });
    }
}
