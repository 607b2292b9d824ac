//! One tenant floods the cluster while others submit at a normal rate.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use rustix::process::Signal;

use super::looks::submit_as;
use crate::cluster::fixture::client::{Acknowledged, Program, Reply};
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::rows::row;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::tasks::panic_after_start;
use crate::common::waiting::within;

/// How long the flood lasts.
const FLOOD: Duration = Duration::from_secs(20);
/// The limit for the 95th percentile. A judgement takes 0.1 s, but waiting behind the whole flood
/// would take minutes.
const P95: Duration = Duration::from_secs(10);

/// How many submissions the flooder sends when admission accepts everything.
const SURPLUS: usize = 200;

/// Submits as one user without pausing, to all gateways in turn.
fn flood(gateways: &[&Member], end: &AtomicBool) -> Vec<Reply> {
    let mut replies = Vec::new();
    while !end.load(Ordering::Relaxed) {
        let gateway = gateways[replies.len() % gateways.len()];
        let program = Program::right(&format!("flood {}", replies.len()));
        replies.push(submit_as(gateway, "flooder", &program));
    }
    replies
}

/// Submits one program per second as one user and waits for each verdict. Returns each time from
/// the first byte to the verdict.
fn victim(gateways: &[&Member], user: &str, end: &AtomicBool) -> Vec<(Acknowledged, Duration)> {
    let mut taken = Vec::new();
    while !end.load(Ordering::Relaxed) {
        let gateway = gateways[taken.len() % gateways.len()];
        let (one, time) = timely(gateway, user, &format!("{user} {}", taken.len()));
        taken.push((one, time));
        std::thread::sleep(Duration::from_secs(1).saturating_sub(time));
    }
    taken
}

#[test]
fn a_flooding_tenant_is_throttled_and_others_get_timely_verdicts() {
    let _row = row(
        29,
        "one tenant floods: no victim is refused, and the p95 of their verdicts is bounded",
    );
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let gateways = [&first, &second];
    let _host = fixture.judgehost("j1");
    let end = AtomicBool::new(false);
    let (flooded, victims) = std::thread::scope(|scope| {
        let flooders = [0, 1].map(|_| scope.spawn(|| flood(&gateways, &end)));
        let victims = ["ada", "bob", "cyd"].map(|user| {
            let end = &end;
            scope.spawn(move || victim(&gateways, user, end))
        });
        std::thread::sleep(FLOOD);
        end.store(true, Ordering::Relaxed);
        let flooded = flooders.map(|one| one.join().unwrap());
        (
            flooded.concat(),
            victims.map(|one| one.join().unwrap()).concat(),
        )
    });
    let mut times: Vec<Duration> = victims.iter().map(|(_, time)| *time).collect();
    times.sort();
    let p95 = times[times.len() * 95 / 100];
    let refused = flooded.iter().filter(|reply| reply.status != 202);
    let refused: Vec<&Reply> = refused.collect();
    eprintln!(
        "{} requests of the flooder, {} refused; {} of victims, p50 {:?}, p95 {p95:?}",
        flooded.len(),
        refused.len(),
        times.len(),
        times[times.len() / 2]
    );
    assert!(times.len() >= 15, "{} of victims", times.len());
    assert!(p95 < P95, "{p95:?}");
    assert!(flooded.len() > 400, "that was no flood");
    assert!(refused.len() * 2 > flooded.len(), "nothing held it back");
    for reply in refused {
        assert!(matches!(reply.status, 429 | 503), "{reply:?}");
        assert!(reply.retry_after.is_some(), "{reply:?}");
    }
    // The flooder's accepted submissions are judged like any others.
    let mut taken: Vec<Acknowledged> = victims.into_iter().map(|(one, _)| one).collect();
    let of_flooder = flooded.iter().filter(|reply| reply.status == 202);
    taken.extend(of_flooder.map(|reply| Acknowledged {
        id: reply.id(),
        verdict: "AC",
        refused: 0,
    }));
    fixture.all_agree(&gateways, &taken);
}

/// Starts a gateway with practically unlimited token buckets.
fn generous(fixture: &Fixture, name: &str) -> Member {
    let mut start = fixture.member("gateway", name);
    for key in [
        "admission.user_bucket.burst=1000000",
        "admission.user_bucket.refill_per_second=1000000",
    ] {
        start.arguments.extend(["--set".to_owned(), key.to_owned()]);
    }
    let member = fixture.start(start);
    member.ready();
    member
}

/// Submits as a user with nothing else pending, who must not be refused. Also returns the time to
/// the verdict.
fn timely(gateway: &Member, user: &str, mark: &str) -> (Acknowledged, Duration) {
    let began = Instant::now();
    let program = Program::right(mark);
    let reply = submit_as(gateway, user, &program);
    assert_eq!(reply.status, 202, "a victim was refused: {reply:?}");
    let id = reply.id();
    assert_eq!(verdict(gateway, &id, WAIT_TIMEOUT), program.verdict);
    let one = Acknowledged {
        id,
        verdict: program.verdict,
        refused: 0,
    };
    (one, began.elapsed())
}

/// Admission accepts everything here. The other users are protected because the flooder's surplus
/// gets no jobs until its turn.
#[test]
fn jobs_of_a_flood_are_deferred_until_their_turn() {
    panic_after_start("deferred-jobs");
    let _row = row(
        29,
        "one tenant has more than its share accepted: its surplus waits, the others do not, and all is judged",
    );
    let fixture = Fixture::new();
    let mut first = generous(&fixture, "g1");
    let second = generous(&fixture, "g2");
    let took = |gateway: &Member, at: usize| {
        let reply = submit_as(gateway, "flooder", &Program::right(&format!("flood {at}")));
        assert_eq!(reply.status, 202, "{reply:?}");
        Acknowledged {
            id: reply.id(),
            verdict: "AC",
            refused: 0,
        }
    };
    let mut taken: Vec<Acknowledged> = (0..SURPLUS)
        .map(|at| took(if at % 2 == 0 { &first } else { &second }, at))
        .collect();
    let ready = || {
        let queue = fixture.topology.job_queue("container", "normal");
        fixture.wire().ready(&queue).unwrap()
    };
    assert!(ready() <= 12, "{} jobs are queued", ready());
    // Deferred submissions survive a crash, and the other gateway knows them too.
    first.kill();
    let host = fixture.judgehost("j1");
    within(
        "the leader hands out what the dead gateway took",
        WAIT_TIMEOUT,
        || second.metric("gavel_released_total") > 10.0,
    );
    // Freeze the host, so that the flood is still queued however long the gateway takes to start.
    host.signal(Signal::STOP);
    first.start_again();
    first.ready();
    host.signal(Signal::CONT);
    let mut times = Vec::new();
    for turn in 0..12 {
        let gateway = if turn % 2 == 0 { &first } else { &second };
        let (one, time) = timely(gateway, "ada", &format!("ada {turn}"));
        times.push(time);
        taken.push(one);
    }
    times.sort();
    let left = second.metric("gavel_deferred");
    eprintln!(
        "p50 {:?}, worst {:?}, {left} of the flooder still wait",
        times[6], times[11]
    );
    assert!(
        left > 0.0,
        "the flood was over before anybody could be disturbed"
    );
    assert!(times[11] < P95, "{times:?}");
    fixture.all_agree(&[&first, &second], &taken);
    assert_eq!(second.metric("gavel_jobs_resent_total"), 0.0);
}
