//! Cancelling, at one gateway, a submission that another process is judging or will judge.

use std::time::Duration;

use serde_json::json;

use super::looks::{duplicates, view};
use crate::cluster::fixture::client::{Acknowledged, Program};
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::http::post;
use crate::common::left::descendants;
use crate::common::waiting::within;

#[test]
fn cancelling_kills_running_jobs_and_drops_queued_ones() {
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let endless = |mark| fixture.submit(&Program::asleep(mark, 4321.0));
    let cancel = |taken: Acknowledged| {
        let path = format!("/api/v1/submissions/{}/cancel", taken.id);
        within("it is cancelled", WAIT_TIMEOUT, || {
            post(second.url(), &path, &json!({}), &[("x-gavel-user", "ada")]).status == 200
        });
        Acknowledged {
            verdict: "JE",
            ..taken
        }
    };
    // No judgehost is running to receive this cancellation.
    let mut taken = vec![cancel(endless("unheard"))];
    let host = fixture.judgehost("j1");
    let sleeps = || {
        descendants(host.pid())
            .iter()
            .any(|(_, line)| line.contains("sleep 4321"))
    };
    taken.push(fixture.submit(&Program::right("behind it")));
    fixture.all_agree(&[&first], &taken);

    let many = ["a", "b", "c", "d", "e"].map(endless);
    within("it runs", WAIT_TIMEOUT, sleeps);
    taken.extend(many.into_iter().rev().map(cancel));
    // Its limits would let it sleep for twenty seconds.
    within("the sandboxes are dead", Duration::from_secs(10), || {
        !sleeps()
    });
    taken.push(fixture.submit(&Program::right("afterwards")));
    fixture.all_agree(&[&first, &second], &taken);
    assert_eq!(view(&first, &taken[0].id)["cancelled"]["by"], "ada");
    assert!(!sleeps());
    assert_eq!(duplicates(&first), 0.0, "nobody judged them to the end");
}
