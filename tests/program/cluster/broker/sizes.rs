//! A broker that refuses messages for their size.

use serde_json::json;

use crate::cluster::fixture::Fixture;
use crate::common::http::post;

/// Restores the limit even if the test fails, because other tests share the broker.
struct SizeLimit<'a> {
    fixture: &'a Fixture,
    before: String,
}

impl<'a> SizeLimit<'a> {
    fn set(fixture: &'a Fixture, bytes: usize) -> Self {
        let swap = format!(
            "{{ok, Old}} = application:get_env(rabbit, max_message_size), {}, Old.",
            setting(&bytes.to_string())
        );
        Self {
            fixture,
            before: fixture.broker.ctl(1, &["eval", &swap]),
        }
    }
}

impl Drop for SizeLimit<'_> {
    fn drop(&mut self) {
        self.fixture
            .broker
            .ctl(1, &["eval", &(setting(self.before.trim()) + ".")]);
    }
}

/// RabbitMQ 3 reads the first place, and RabbitMQ 4 the second.
fn setting(bytes: &str) -> String {
    format!(
        "application:set_env(rabbit, max_message_size, {bytes}), \
         persistent_term:put(max_message_size, {bytes})"
    )
}

#[test]
fn refused_messages_are_shortened_or_reported_and_block_nothing() {
    let fixture = Fixture::new();
    let _limit = SizeLimit::set(&fixture, 200_000);
    let gateway = fixture.gateway("g1");
    let _host = fixture.judgehost("j1");
    let run = |source: &str, stdin: &str| {
        let body = json!({"language": "bash", "source": source, "stdin": stdin,
            "outputLimitBytes": 1_000_000});
        post(gateway.url(), "/api/v1/runs?wait=60", &body, &[])
    };
    for _ in 0..3 {
        let done = run("printf %0900000d 0", "").json();
        assert_eq!(done["outcome"], "OK", "{:.600}", done.to_string());
        assert!((50_000..200_000).contains(&done["stdout"].as_str().unwrap().len()));
    }
    run("true", &"x".repeat(300_000)).refused(413, "source_too_large");
    assert_eq!(run("echo small", "").json()["stdout"], "small\n");
    assert_eq!(gateway.metric("gavel_broker_oversized_total"), 1.0);
    assert_eq!(gateway.metric("gavel_broker_up"), 1.0);
}
