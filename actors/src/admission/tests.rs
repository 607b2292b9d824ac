//! Tests of the gate and the submit path with a real store and a manual clock.

use std::sync::Arc;
use std::time::Duration;

use judging::ids::Timestamp;
use judging::submissions::{Priority, Submission};
use judging::verdicts::Verdict;
use store::event_log::EventLog;
use store::samples::{judged_event, nth_submission_id, submission};
use store::{Store, StoreConfig};
use supervision::clock::{Clock, ManualClock};
use supervision::{Faults, PanicPlace, Supervision};

use super::*;
use crate::breaker::BreakerState;

struct Fixture {
    _dir: tempfile::TempDir,
    clock: Arc<ManualClock>,
    store: Store,
    reception: SubmissionAcceptor,
    tree: Supervision,
}

fn fixture(config: AdmissionConfig) -> Fixture {
    let dir = tempfile::tempdir().expect("a directory");
    let tree = Supervision::new(Faults::on(), |_| {});
    let clock = Arc::new(ManualClock::new(Timestamp(100_000_000)));
    let shared: Arc<dyn Clock> = Arc::clone(&clock) as _;
    let store =
        Store::open(StoreConfig::new(dir.path()), &tree, Arc::clone(&shared)).expect("it opens");
    let gate = Arc::new(AdmissionGate::new(config, &store, shared));
    let reception = SubmissionAcceptor::new(gate, Arc::new(store.event_log()), &store);
    Fixture {
        _dir: dir,
        clock,
        store,
        reception,
        tree,
    }
}

fn free() -> AdmissionClient {
    AdmissionClient {
        bucket: LimitPolicy::Off,
        quota: LimitPolicy::Off,
        ..AdmissionClient::default()
    }
}

fn bucket_only() -> AdmissionClient {
    AdmissionClient {
        quota: LimitPolicy::Off,
        ..AdmissionClient::default()
    }
}

impl Fixture {
    fn by(&self, n: u64, user: &str) -> Submission {
        Submission {
            received_at: self.clock.now(),
            ..submission(n, user)
        }
    }

    async fn accept(
        &self,
        n: u64,
        user: &str,
        client: &AdmissionClient,
    ) -> Result<Receipt, AdmissionError> {
        self.reception.accept(self.by(n, user).into(), client).await
    }
}

#[tokio::test]
async fn flooding_user_is_rate_limited_while_others_are_admitted() {
    let fixture = fixture(AdmissionConfig::default());
    for n in 0..10 {
        fixture
            .accept(n, "flood", &bucket_only())
            .await
            .expect("the burst passes");
    }
    let refusal = fixture
        .accept(10, "flood", &bucket_only())
        .await
        .expect_err("it is refused");
    assert_eq!(
        (refusal.code.name(), refusal.code.status()),
        ("rate_limited", 429)
    );
    assert_eq!(refusal.retry_after, Some(Duration::from_millis(500)));
    fixture
        .accept(11, "other", &bucket_only())
        .await
        .expect("another user passes");
    fixture.clock.advance(Duration::from_millis(499));
    assert!(fixture.accept(12, "flood", &bucket_only()).await.is_err());
    fixture.clock.advance(Duration::from_millis(1));
    fixture
        .accept(13, "flood", &bucket_only())
        .await
        .expect("exactly as promised");
}

#[tokio::test]
async fn known_clients_are_admitted_when_the_client_table_is_full() {
    let fixture = fixture(AdmissionConfig {
        remembered_clients: 2,
        ..AdmissionConfig::default()
    });
    let mut numbers = 0..;
    let mut code = |user, client: &AdmissionClient| {
        let asked = fixture
            .reception
            .gate()
            .check(&fixture.by(numbers.next().unwrap(), user), client);
        asked.map_or_else(|refusal| refusal.code.name(), |_| "")
    };
    let default = AdmissionClient::default();
    assert_eq!(
        ["ada", "once", "new", "ada"].map(|user| code(user, &default)),
        ["", "", "too_many_clients", ""]
    );
    assert_eq!(code("a service", &free()), "", "it needs no place");
    fixture.clock.advance(Duration::from_secs(30));
    fixture.reception.gate().tick();
    assert_eq!(
        ["new", "newer", "ada"].map(|user| code(user, &default)),
        ["", "too_many_clients", ""]
    );
}

#[tokio::test]
async fn broker_failures_open_the_breaker_until_a_probe_succeeds() {
    let fixture = fixture(AdmissionConfig::default());
    let gate = fixture.reception.gate();
    gate.set_broker_outage(None);
    (0..5).for_each(|_| gate.record_outcome(BreakerOutcome::Failed));
    let ask = |n| gate.check(&fixture.by(n, "user"), &free());
    let refusal = ask(0).unwrap_err();
    assert_eq!(refusal.code.name(), "broker_unavailable");
    assert_eq!(refusal.retry_after, Some(Duration::from_secs(1)));
    fixture.clock.advance(Duration::from_secs(1));
    assert!(ask(1).is_ok() && ask(2).is_err());
    gate.record_outcome(BreakerOutcome::Succeeded);
    assert!(ask(3).is_ok() && ask(4).is_ok());
}

#[tokio::test]
async fn the_quota_is_counted_from_the_store_after_a_restart() {
    let fixture = fixture(AdmissionConfig::default());
    let client = AdmissionClient {
        bucket: LimitPolicy::Off,
        ..AdmissionClient::default()
    };
    for n in 0..5 {
        fixture
            .accept(n, "eager", &client)
            .await
            .expect("within the quota");
        fixture.clock.advance(Duration::from_secs(1));
    }
    let refusal = fixture
        .accept(5, "eager", &client)
        .await
        .expect_err("it is refused");
    assert_eq!(
        (refusal.code.name(), refusal.retry_after),
        ("quota_minute", Some(Duration::from_secs(55)))
    );
    let clock: Arc<dyn Clock> = Arc::clone(&fixture.clock) as _;
    let fresh = AdmissionGate::new(AdmissionConfig::default(), &fixture.store, clock);
    let refusal = fresh
        .check(&fixture.by(6, "eager"), &client)
        .expect_err("a fresh gate knows it too");
    assert_eq!(
        (refusal.code.name(), refusal.retry_after),
        ("quota_minute", Some(Duration::from_secs(55)))
    );
    assert!(
        fresh.check(&fixture.by(6, "eager"), &free()).is_ok(),
        "a key may be without quota"
    );
}

#[tokio::test]
async fn refused_request_uses_no_rate_limit_token() {
    let fixture = fixture(AdmissionConfig::default());
    let client = AdmissionClient::default();
    for n in 0..5 {
        fixture
            .accept(n, "eager", &client)
            .await
            .expect("within quota and bucket");
    }
    for n in 5..50 {
        fixture
            .accept(n, "eager", &client)
            .await
            .expect_err("the quota is full");
    }
    fixture.clock.advance(Duration::from_secs(60));
    fixture
        .accept(50, "eager", &client)
        .await
        .expect("no token was lost to refusals");
}

#[tokio::test]
async fn the_same_key_gives_the_same_receipt_and_another_body_a_conflict() {
    let fixture = fixture(AdmissionConfig::default());
    let keyed = |n: u64, text: &str| {
        let mut one = fixture.by(n, "user");
        one.idempotency_key = Some("once".to_owned());
        one.files[0].content = text.as_bytes().to_vec();
        one
    };
    let first = fixture
        .reception
        .accept(keyed(1, "a").into(), &free())
        .await
        .expect("it passes");
    let again = fixture
        .reception
        .accept(keyed(2, "a").into(), &free())
        .await
        .expect("it passes");
    assert_eq!(
        again,
        Receipt {
            repeated: true,
            ..first
        }
    );
    let conflict = fixture
        .reception
        .accept(keyed(3, "b").into(), &free())
        .await
        .expect_err("it is refused");
    assert_eq!(
        (conflict.code.name(), conflict.code.status()),
        ("idempotency_conflict", 409)
    );
    assert_eq!(fixture.store.event_log().last_seq(), 1);
}

#[tokio::test]
async fn of_concurrent_requests_with_one_key_one_wins_and_all_get_its_receipt() {
    let fixture = fixture(AdmissionConfig::default());
    let requests = (1..=20).map(|n| {
        let mut one = fixture.by(n, "user");
        one.idempotency_key = Some("once".to_owned());
        one.files[0].content = b"same".to_vec();
        let reception = fixture.reception.clone();
        async move { reception.accept(one.into(), &free()).await }
    });
    let receipts = futures_util::future::join_all(requests).await;
    let ids: Vec<_> = receipts
        .into_iter()
        .map(|receipt| receipt.expect("all are answered").submission)
        .collect();
    assert!(ids.iter().all(|one| *one == ids[0]));
    assert_eq!(fixture.store.event_log().last_seq(), 1);
    assert_eq!(
        fixture.reception.gate().status().outstanding,
        1,
        "what the others took was given back"
    );
}

#[tokio::test]
async fn shedding_hits_the_tenant_with_most_jobs_and_spares_high_priority() {
    let marks = SheddingConfig {
        high_water: 20,
        low_water: 10,
    };
    let fixture = fixture(AdmissionConfig {
        shedding: marks,
        ..AdmissionConfig::default()
    });
    let of = |n: u64, tenant: &str, priority: Priority| {
        let one = Submission {
            tenant: tenant.into(),
            priority,
            ..fixture.by(n, "user")
        };
        let reception = fixture.reception.clone();
        async move { reception.accept(one.into(), &free()).await }
    };
    for n in 0..21 {
        of(n, "flood", Priority::Normal)
            .await
            .expect("up to the mark all pass");
    }
    let refusal = of(21, "flood", Priority::Normal)
        .await
        .expect_err("it is shed");
    assert_eq!(
        (refusal.code.name(), refusal.code.status()),
        ("overloaded", 503)
    );
    assert!(refusal.retry_after.is_some());
    of(22, "victim", Priority::Normal)
        .await
        .expect("a victim passes");
    of(23, "flood", Priority::High)
        .await
        .expect("high is never shed");
    let verdicts = (0..14).map(|n| judged_event(n, Verdict::Ac)).collect();
    fixture
        .store
        .event_log()
        .append(verdicts)
        .await
        .expect("it appends");
    let events = fixture.store.event_log().read(0, 100).expect("it reads");
    fixture.reception.gate().apply_events(&events);
    assert_eq!(fixture.reception.gate().status().outstanding, 9);
    of(24, "flood", Priority::Normal)
        .await
        .expect("below the low mark it ends");
}

#[tokio::test]
async fn run_is_refused_when_its_expected_wait_is_too_long() {
    let fixture = fixture(AdmissionConfig::default());
    let run = AdmissionClient {
        is_run: true,
        ..free()
    };
    for n in 0..20 {
        fixture.accept(n, "user", &run).await.expect("it passes");
    }
    fixture
        .accept(20, "user", &run)
        .await
        .expect("nothing is measured yet");
    // One verdict per second from now on.
    for n in 0..5 {
        fixture.clock.advance(Duration::from_secs(1));
        fixture
            .store
            .event_log()
            .append(vec![judged_event(n, Verdict::Ac)])
            .await
            .expect("it appends");
        let newest = fixture.store.event_log().last_seq();
        fixture.reception.gate().apply_events(
            &fixture
                .store
                .event_log()
                .read(newest - 1, 1)
                .expect("it reads"),
        );
    }
    let refusal = fixture
        .accept(21, "user", &run)
        .await
        .expect_err("16 wait, one per second");
    assert_eq!(refusal.code.name(), "wait_too_long");
    let seconds = refusal.retry_after.expect("it is known").as_secs_f64();
    assert!((10.0..13.0).contains(&seconds), "{seconds}");
    fixture
        .accept(22, "user", &free())
        .await
        .expect("a submission has no bound");
}

#[tokio::test]
async fn a_failing_store_opens_its_breaker_and_one_probe_closes_it() {
    let fixture = fixture(AdmissionConfig::default());
    let gate = fixture.reception.gate();
    for n in 0..5 {
        assert!(
            fixture
                .tree
                .faults()
                .arm_panic_point("store.before_commit", 1)
        );
        let refusal = fixture
            .accept(n, "user", &free())
            .await
            .expect_err("the store fails");
        assert_eq!(refusal.code.name(), "store_failed");
        if n == 2 {
            // The store thread gives up after more than three panics in five seconds, so the other
            // failures are reported directly.
            break;
        }
    }
    gate.record_outcome(BreakerOutcome::Failed);
    gate.record_outcome(BreakerOutcome::Failed);
    assert_eq!(
        gate.status().breakers,
        [("store".to_owned(), BreakerState::Open)]
    );
    let refusal = fixture
        .accept(5, "user", &free())
        .await
        .expect_err("the breaker is open");
    assert_eq!(
        (refusal.code.name(), refusal.retry_after),
        ("store_unavailable", Some(Duration::from_secs(30)))
    );
    fixture.clock.advance(Duration::from_secs(30));
    fixture
        .accept(6, "user", &free())
        .await
        .expect("the probe passes");
    assert_eq!(
        gate.status().breakers,
        [("store".to_owned(), BreakerState::Closed)]
    );
}

#[actix::test]
async fn admission_actor_tracks_outstanding_jobs_after_a_panic() {
    let fixture = fixture(AdmissionConfig::default());
    let log: Arc<dyn EventLog> = Arc::new(fixture.store.event_log());
    let gate = Arc::clone(fixture.reception.gate());
    let addr = fixture
        .tree
        .supervise("admission", 16, |_| AdmissionActor::new(gate, log));
    fixture.accept(1, "user", &free()).await.expect("it passes");
    fixture.accept(2, "user", &free()).await.expect("it passes");
    assert!(fixture.tree.inject_panic("admission", PanicPlace::Spawned));
    fixture
        .store
        .event_log()
        .append(vec![judged_event(1, Verdict::Ac)])
        .await
        .expect("it appends");
    while fixture.reception.gate().status().outstanding != 1 {
        // The message waits in the mailbox until the actor has restarted.
        addr.send(supervision::Ping).await.expect("it comes back");
    }
    assert_eq!(
        fixture.store.pending_judgements().expect("it reads")[0]
            .judgement
            .submission,
        nth_submission_id(2)
    );
    assert_eq!(
        fixture
            .tree
            .registry()
            .get("admission")
            .map(|status| status.restarts),
        Some(1)
    );
}

#[tokio::test]
async fn gateways_share_a_token_bucket_and_a_replay_does_not_empty_it() {
    let fixture = fixture(AdmissionConfig::default());
    let client = bucket_only();
    let gateways = [(); 3].map(|()| {
        let clock = Arc::clone(&fixture.clock);
        let gate = AdmissionGate::new(AdmissionConfig::default(), &fixture.store, clock);
        gate.share_usage_with_other_gateways(Arc::default());
        SubmissionAcceptor::new(
            Arc::new(gate),
            Arc::new(fixture.store.event_log()),
            &fixture.store,
        )
    });
    // The third gateway reads the first round a minute late.
    for (first, used) in [(0, &gateways[..2]), (20, &gateways[2..])] {
        for (n, gateway) in (0..12).zip(used.iter().cycle()) {
            let taken = gateway.accept(fixture.by(first + n, "ada").into(), &client);
            assert_eq!(taken.await.is_ok(), n < 10, "{first} + {n}");
            let events = fixture.store.event_log().read(0, 99).expect("it reads");
            gateway.gate().apply_events(&events);
        }
        fixture.clock.advance(Duration::from_secs(60));
    }
}

#[actix::test]
async fn in_a_cluster_nobody_joins_full_queues_out_of_turn() {
    let fixture = fixture(AdmissionConfig::default());
    let gate = fixture.reception.gate();
    gate.set_broker_outage(None);
    gate.set_cluster_slots(2);
    let is_deferred = |n, tenant: &str, user| {
        let mut submission = fixture.by(n, user);
        submission.tenant = tenant.into();
        gate.check(&submission, &free()).expect("admitted").deferred
    };
    let of_one_user = (0..6).map(|n| is_deferred(n, "site/", "eager"));
    assert_eq!(
        Vec::from_iter(of_one_user),
        [false, false, false, false, true, true]
    );
    assert!(is_deferred(6, "site/", "patient"));
    assert!(is_deferred(7, "school/", "ada"));
}
