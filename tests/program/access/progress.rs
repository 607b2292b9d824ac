//! Progress follows every change of results, also after the store has summarised the attempts.

use serde_json::{Value, json};

use super::{NO_CONTESTS, Site};
use crate::common::people::Caller;
use crate::common::rejudging::{Jury, LUCKY, RIGHT, expect, text};
use crate::common::waiting::until;

/// More attempts than a reader leaves without a summary.
const MANY: usize = 10;

struct Platform {
    site: Site,
    jury: Jury,
}

impl Platform {
    fn start() -> Self {
        let settings = [
            NO_CONTESTS,
            "retention.every_seconds=1",
            "admission.user_bucket.burst=1000",
        ];
        let site = Site::open(&settings).closed();
        let jury = Jury::new(site.who("key add --tenant a --role admin"), site.url());
        Self { site, jury }
    }

    fn ada(&self) -> Caller {
        self.jury.who.with("x-gavel-user", "ada")
    }

    /// Has several equal submissions judged, and returns their ids.
    fn judged(&self, count: usize, body: &Value) -> Vec<String> {
        Vec::from_iter((0..count).map(|_| self.site.judged_for(&self.ada(), body)))
    }

    /// Returns Ada's progress. The second read finds the summaries that the first has left.
    fn progress(&self) -> Value {
        let url = self.site.url();
        let first = self.jury.get(url, "users/ada/progress");
        // This commit follows that of the summaries.
        expect(201, self.jury.post(url, "admin/keys", &json!({})));
        assert_eq!(self.jury.get(url, "users/ada/progress"), first);
        first
    }

    /// Checks the numbers of attempts, pending submissions and solved problems.
    #[track_caller]
    fn check(&self, expected: [usize; 3]) {
        let progress = self.progress();
        let counts = ["attempts", "pending", "solved"].map(|name| progress[name].clone());
        assert_eq!(counts, expected, "{progress}");
    }

    fn received_at(&self, id: &str) -> Value {
        self.jury.get(self.site.url(), &format!("submissions/{id}"))["receivedAt"].take()
    }

    fn solved_at(&self) -> Value {
        self.progress()["problems"][0]["solvedAt"].take()
    }
}

#[test]
fn progress_follows_rejudgings_overrides_retention_and_erasures() {
    let mut platform = Platform::start();
    let right = platform.judged(MANY, &json!({"problem": "own", "source": RIGHT}));
    platform.check([MANY, 0, 0]);
    let lucky = platform.judged(2, &json!({"problem": "own", "source": LUCKY}));
    assert_eq!(platform.solved_at(), platform.received_at(&lucky[0]));

    let jury = &platform.jury;
    let url = platform.site.url();
    let overridden = json!({"type": "override", "submission": right[4], "verdict": "AC"});
    let decision = jury.decide(url, overridden);
    assert_eq!(platform.solved_at(), platform.received_at(&right[4]));
    jury.undo(url, &decision);
    assert_eq!(platform.solved_at(), platform.received_at(&lucky[0]));

    jury.correct(url);
    let created = expect(
        202,
        jury.post(url, "rejudgings", &json!({"problem": "own"})),
    );
    let rejudging = format!("rejudgings/{}", text(&created["id"]));
    jury.awaits(url, &rejudging, "ready");
    assert_eq!(platform.solved_at(), platform.received_at(&lucky[0]));
    expect(200, jury.act(url, &rejudging, "apply"));
    assert_eq!(platform.solved_at(), platform.received_at(&right[0]));
    jury.decide(
        url,
        json!({"type": "override", "submission": right[0], "verdict": "WA"}),
    );
    assert_eq!(platform.solved_at(), platform.received_at(&right[1]));
    platform.check([MANY + 2, 0, 1]);

    let before = platform.progress();
    platform.site.stop_and_start();
    assert_eq!(platform.progress(), before);
    platform.site.admin("retention set a --practice 1s");
    until("all submissions are deleted", || {
        let url = platform.site.url();
        assert_eq!(platform.jury.get(url, "users/ada/progress"), before);
        platform.jury.get(url, "submissions")["submissions"] == json!([])
    });
    platform.site.admin("retention set a --practice forever");
    platform.judged(MANY, &json!({"problem": "own"}));
    platform.check([2 * MANY + 2, 0, 1]);

    expect(
        200,
        platform
            .jury
            .post(platform.site.url(), "users/ada/erase", &Value::Null),
    );
    assert_eq!(platform.progress()["problems"], json!([]));
    platform.judged(1, &json!({"problem": "own"}));
    platform.check([1, 0, 0]);
}

#[test]
fn progress_follows_a_freeze_that_is_set_after_the_attempts_were_read() {
    let platform = Platform::start();
    let jury = &platform.jury;
    let url = platform.site.url();
    let entry = |source| {
        let contest = &jury.contest;
        json!({"problem": "own", "source": source, "contest": contest, "team": "otters"})
    };
    let wrong = platform.judged(MANY, &entry(RIGHT));
    platform.judged(1, &entry(LUCKY));
    platform.check([MANY + 1, 0, 1]);

    let contest = format!("contests/{}", jury.contest);
    let freeze = json!({"freezeTime": platform.received_at(&wrong[6])});
    expect(
        200,
        jury.who
            .send(url, &format!("PATCH /api/v1/{contest}"), &freeze),
    );
    platform.check([6, MANY + 1 - 6, 0]);
    jury.end(url);
    expect(200, jury.act(url, &contest, "thaw"));
    platform.check([MANY + 1, 0, 1]);
    jury.decide(url, json!({"type": "ignore", "submission": wrong[0]}));
    platform.check([MANY, 0, 1]);
}

#[test]
fn attempts_from_before_the_first_account_move_to_the_tenant_that_adopts_them() {
    let site = Site::open(&[NO_CONTESTS, "admission.user_bucket.burst=1000"]);
    let ada = Caller::default().with("x-gavel-user", "ada");
    for _ in 0..MANY {
        site.judged_for(&ada, &json!({}));
    }
    assert_eq!(
        ada.get(site.url(), "users/ada/progress").json()["attempts"],
        MANY
    );
    let site = site.closed();
    let operator = site.who("key add --role operator");
    let attempts = |tenant: &str| {
        let path = format!("users/ada/progress?tenant={tenant}");
        expect(200, operator.get(site.url(), &path))["attempts"].take()
    };
    assert_eq!(["operator", "a"].map(attempts), [MANY, 0]);
    site.admin("tenant adopt a");
    assert_eq!(["operator", "a"].map(attempts), [0, MANY]);
}
