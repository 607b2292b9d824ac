//! Simultaneous changes to accounts, keys and webhooks at two gateways act as if they took turns.

use serde_json::{Value, json};

use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::http::Response;
use crate::common::people::{Caller, admin, try_admin};
use crate::common::receiver::{OK, Receiver};
use crate::common::waiting::within;

/// Runs `work` with each index at the same time.
fn at_once<T: Send, const N: usize>(work: impl Fn(usize) -> T + Sync) -> [T; N] {
    let work = &work;
    let barrier = &std::sync::Barrier::new(N);
    std::thread::scope(|scope| {
        let threads = std::array::from_fn(|index| {
            scope.spawn(move || {
                barrier.wait();
                work(index)
            })
        });
        threads.map(|it| it.join().unwrap())
    })
}

/// Asserts the statuses in any order, and returns the body of the response with the lower one.
#[track_caller]
fn one_wins(mut responses: [Response; 2], expected: [u16; 2]) -> Value {
    responses.sort_by_key(|it| it.status);
    assert_eq!(
        responses.each_ref().map(|it| it.status),
        expected,
        "{responses:?}"
    );
    responses[0].json()
}

struct Site<'a> {
    urls: [&'a str; 2],
    operator: Caller,
}

impl Site<'_> {
    fn post(&self, gateway: usize, path: &str, body: &Value) -> Response {
        self.operator.send(
            self.urls[gateway % 2],
            &format!("POST /api/v1/{path}"),
            body,
        )
    }

    fn delete(&self, gateway: usize, path: &str) {
        let response = self.operator.send(
            self.urls[gateway],
            &format!("DELETE /api/v1/{path}"),
            &Value::Null,
        );
        assert_eq!(response.status, 204, "{response:?}");
    }

    #[track_caller]
    fn created_once(&self, path: &str, body: &Value) -> Value {
        one_wins(at_once(|at| self.post(at, path, body)), [201, 409])
    }

    #[track_caller]
    fn has_role(&self, caller: &Caller, role: &str) {
        assert_eq!(self.urls.map(|url| caller.role(url)), [role; 2]);
    }

    fn check_keys(&self, tenant: &str) {
        let token = format!("an-imported-token-of-{tenant}");
        let import = |at| {
            self.post(
                at,
                "admin/keys",
                &json!({"tenant": ([tenant, "operator"][at]), "token": token}),
            )
        };
        let key = one_wins(at_once(import), [201, 409]);
        self.has_role(&Caller::bearer(&token), "service");
        self.delete(1, &format!("admin/keys/{}", key["id"].as_str().unwrap()));
        self.has_role(&Caller::bearer(&token), "unauthorized");
    }

    fn check_sessions_and_removal(&self, tenant: &str) {
        let login = format!("{tenant}/ada");
        let user = self.created_once("admin/users", &json!({"name": login}));
        let sessions: [_; 16] = at_once(|at| Caller::signed_in(self.urls[at % 2], &user).0);
        sessions.iter().for_each(|it| self.has_role(it, "user"));
        sessions[0].send(self.urls[1], "DELETE /api/v1/session", &Value::Null);
        self.has_role(&sessions[0], "public");
        at_once::<_, 2>(|at| match at {
            0 => {
                let response = self.post(at, "admin/keys", &json!({"user": login}));
                assert!([201, 404].contains(&response.status), "{response:?}");
            }
            _ => self.delete(at, &format!("admin/users/{login}")),
        });
        self.has_role(&sessions[1], "public");
        let keys = self.operator.get(self.urls[0], "admin/keys");
        assert!(
            keys.status == 200 && !keys.text.contains("\"ada\""),
            "{keys:?}"
        );
    }

    fn check_one_admin_remains(&self, tenant: &str) {
        let admins = [0, 1].map(|at| {
            let new = json!({"name": format!("{tenant}/boss{at}"), "role": "admin"});
            Caller::signed_in(
                self.urls[at],
                &self.post(1 - at, "admin/users", &new).json(),
            )
            .0
        });
        let disable = |at: usize| {
            let line = format!("POST /api/v1/admin/users/{tenant}/boss{}/disable", 1 - at);
            admins[at].send(self.urls[at], &line, &Value::Null)
        };
        let loser = one_wins(at_once(disable), [200, 401]);
        let log = admins[usize::from(loser["name"] == "boss0")].get(self.urls[0], "admin/audit");
        let counts =
            ["user.add", "user.remove", "user.disable"].map(|it| log.text.matches(it).count());
        assert_eq!(counts, [3, 1, 1], "{log:?}");
    }

    fn check_deliveries(&self, fixture: &Fixture) {
        let new = json!({"name": "platform", "brokerUsers": ["reader"]});
        self.created_once("admin/tenants", &new);
        let key = json!({"tenant": "platform", "role": "admin"});
        let key = Caller::of(&self.post(0, "admin/keys", &key).json());
        let feed = self.created_once("admin/feeds", &json!({"tenant": "platform"}));
        let receiver = Receiver::with(OK);
        let new = json!({"url": receiver.url()});
        let mut statuses: [_; 18] = at_once(|at| {
            key.send(self.urls[at % 2], "POST /api/v1/webhooks", &new)
                .status
        });
        let id = key.submit(self.urls[1], &json!({}));
        statuses.sort_unstable();
        assert_eq!(statuses[15..], [201, 409, 409]);
        assert!(
            receiver
                .wait_for_requests(OK, 16)
                .iter()
                .all(|it| it.body["data"]["id"] == id)
        );
        let wire = fixture.wire();
        within("the feed has the verdict", WAIT_TIMEOUT, || {
            let message = wire.take(feed["queue"].as_str().unwrap());
            message.is_some_and(|it| String::from_utf8_lossy(&it.1).contains(&id))
        });
        self.delete(1, "admin/feeds/reader");
        self.delete(
            0,
            &format!(
                "admin/keys/{}",
                key.get(self.urls[0], "admin/keys").json()["keys"][0]["id"]
                    .as_str()
                    .unwrap()
            ),
        );
        self.delete(1, "admin/tenants/platform");
    }
}

#[test]
fn concurrent_access_changes_at_two_gateways_are_serialised() {
    let fixture = Fixture::new();
    let gateways = ["g1", "g2"].map(|name| {
        fixture.start(
            fixture
                .member("gateway", name)
                .set("webhooks.allow=127.0.0.1"),
        )
    });
    let _host = fixture.judgehost("j1");
    gateways.iter().for_each(|it| it.ready());
    let data = gateways.each_ref().map(|it| &it.start.data);
    let [one, other] = at_once(|at| try_admin(data[at], "init"));
    assert_ne!(
        one.status.success(),
        other.status.success(),
        "{one:?} {other:?}"
    );
    let site = Site {
        urls: gateways.each_ref().map(|it| it.url()),
        operator: Caller::of(&admin(data[0], "key add --role operator")),
    };
    for tenant in ["a", "b", "c"] {
        site.created_once("admin/tenants", &json!({"name": tenant}));
        site.check_keys(tenant);
        site.check_sessions_and_removal(tenant);
        site.check_one_admin_remains(tenant);
    }
    site.check_deliveries(&fixture);
}
