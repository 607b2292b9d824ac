//! The life cycle of API keys, passwords and sessions.

use serde_json::{Value, json};

use super::Site;
use crate::common::people::{Caller, assert_disconnected, try_admin};

#[test]
fn a_key_ends_when_it_is_revoked_or_expires_also_on_an_open_socket() {
    let site = Site::open(&[]).closed();
    let url = site.url();
    site.admin("user add a/ada");
    let mut stays = site.who("key add").feed(url).unwrap();
    for (line, ending) in [
        ("--tenant a", "key revoke ID"),
        ("--user a/ada", "user remove ada"),
        ("--expires 3s", "key list"),
    ] {
        let made = site.admin(&format!("key add {line}"));
        let feed = Caller::of(&made).feed(url).unwrap();
        let almost = format!("{}x", made["token"].as_str().unwrap());
        assert_eq!(Caller::bearer(&almost).role(url), "unauthorized");
        site.admin(&ending.replace("ID", made["id"].as_str().unwrap()));
        assert_disconnected(feed);
        assert_eq!(Caller::of(&made).role(url), "unauthorized");
        assert!(Caller::of(&made).feed(url).is_none());
    }
    stays.send(&json!({"type": "ping"}));
    stays.until("pong");
}

#[test]
fn api_keys_enforce_scopes_and_limits_and_can_use_a_supplied_token() {
    let site = Site::open(&["pools.judging=false"]).closed();
    let url = site.url();
    let taken = |flags: &str| {
        let key = site.who(&format!("key add --tenant a {flags}"));
        let fresh = uuid::Uuid::now_v7();
        let offer = |n| {
            key.with("x-gavel-user", &format!("{fresh}{}", n % 2))
                .offer(url, &json!({}))
        };
        (0..30).filter(|n| offer(*n).status == 202).count()
    };
    assert_eq!(
        [
            "free",
            "--burst 3 --per-second 0.001",
            "--per-day 2",
            "--scopes read"
        ]
        .map(taken),
        [30, 3, 4, 0]
    );
    for (token, is_made) in [
        ("short", false),
        ("their.own.token-of-some-length", true),
        ("their.own.token-of-some-length", false),
    ] {
        let line = format!(
            "key add --token-file {}",
            site.file("token", format!("{token}\r\n")).display()
        );
        assert_eq!(
            try_admin(&site.server.data(), &line).status.success(),
            is_made
        );
    }
    assert_eq!(
        Caller::bearer("their.own.token-of-some-length").role(url),
        "service"
    );
}

#[test]
fn a_session_survives_a_restart_and_ends_with_signing_out_or_a_new_password() {
    let mut site =
        Site::open(&["http.public_url=https://judge.example", super::NO_CONTESTS]).closed();
    let ada = site.admin("user add a/ada");
    assert_eq!(site.admin("user add b/ada")["login"], "b/ada");
    let [(first, line), (second, _)] = [(); 2].map(|()| Caller::signed_in(site.url(), &ada));
    assert!(line.ends_with("; HttpOnly; SameSite=Lax; Secure"), "{line}");
    site.server.kill();
    site.server.start_again();
    let url = site.url();
    let id = first
        .with("origin", "https://judge.example")
        .submit(url, &json!({"priority": "high"}));
    assert_eq!(
        first.get(url, &format!("submissions/{id}")).json()["priority"],
        "normal"
    );
    for origin in ["https://evil.example", "http://localhost:3000", "null"] {
        let page = first.with("origin", origin);
        page.offer(url, &json!({})).refused(403, "forbidden_origin");
        assert!(page.feed(url).is_none());
        assert_eq!(
            page.get(url, "whoami")
                .header("access-control-allow-origin"),
            None
        );
    }
    let forged = Caller::default().with("cookie", &format!("{}x", first.0[0].1));
    let all = [first, second, Caller::of(&ada), forged];
    let roles = || all.each_ref().map(|who| who.role(url));
    let feeds = [0, 1, 2].map(|at| all[at].feed(url).unwrap());
    assert_eq!(roles(), ["user", "user", "user", "public"]);
    all[0].send(url, "DELETE /api/v1/session", &Value::Null);
    assert_eq!(roles(), ["public", "user", "user", "public"]);
    let again = site.who("password a/ada");
    assert_eq!(roles(), ["public", "public", "unauthorized", "public"]);
    assert_eq!(again.role(url), "user");
    feeds.into_iter().for_each(assert_disconnected);
}

/// Returns callers with the headers of the web UI, of a browser in a secure context, and of a
/// browser over plain HTTP.
fn browsers(base: &Caller) -> [Caller; 3] {
    [
        base.with("x-gavel-client", "web-ui"),
        base.with("sec-fetch-site", "same-origin"),
        base.with("user-agent", "Mozilla/5.0 (X11; Linux) Firefox/140.0")
            .with("accept-language", "en-GB"),
    ]
}

#[test]
fn only_clients_other_than_browsers_get_a_basic_challenge() {
    let site = Site::open(&[]).closed();
    let challenge = |who: &Caller| {
        let response = who.get(site.url(), "system");
        assert_eq!(response.status, 401);
        response.header("www-authenticate").unwrap().to_owned()
    };
    let nobody = Caller::default();
    for browser in browsers(&nobody) {
        assert!(challenge(&browser).starts_with("Bearer"), "{browser:?}");
    }
    let powershell = nobody.with("user-agent", "Mozilla/5.0 (Windows NT) PowerShell/7.4");
    let node = nobody
        .with("user-agent", "node")
        .with("accept-language", "*");
    for client in [nobody, powershell, node] {
        assert!(challenge(&client).starts_with("Basic"), "{client:?}");
    }
}

#[test]
fn basic_credentials_that_a_browser_remembers_do_not_outrank_its_session() {
    let site = Site::open(&[]).closed();
    let url = site.url();
    let user = |who: &Caller| who.get(url, "whoami").json()["user"].take();
    let remembered = site.who("user add a/ada");
    let (session, _) = Caller::signed_in(url, &site.admin("user add a/bob"));
    let both = Caller([remembered.0.clone(), session.0.clone()].concat());
    for browser in browsers(&both) {
        assert_eq!(user(&browser), "bob", "{browser:?}");
    }
    assert_eq!(user(&both), "ada");
    let key = site.who("key add --user a/ada");
    for browser in browsers(&Caller([key.0, session.0].concat())) {
        assert_eq!(user(&browser), "ada", "{browser:?}");
    }

    // Without a session, only the script of another site can mean them.
    let [web_ui, secure, plain] = browsers(&remembered);
    assert_eq!(web_ui.role(url), "public");
    assert_eq!(user(&secure), "ada");
    assert_eq!(user(&plain), "ada");
    let wrong = Caller::basic("a/ada", "not the password");
    assert!(wrong.feed(url).is_none());
    for browser in browsers(&wrong) {
        assert!(browser.feed(url).is_some(), "{browser:?}");
    }

    let [web_ui, ..] = browsers(&both);
    let response = web_ui.send(url, "DELETE /api/v1/session", &Value::Null);
    assert_eq!(response.status, 204);
    for browser in browsers(&both) {
        assert_eq!(browser.role(url), "public", "{browser:?}");
    }
}

#[test]
fn password_guessing_is_throttled_after_a_few_attempts() {
    let site = Site::proxied(&[]);
    let url = site.url();
    let ada = site.who("user add a/ada");
    let from = |who: &Caller, address| {
        who.with("x-forwarded-for", address)
            .with("x-request-id", "same")
    };
    let answers = ["ada", "nobody"].map(|name| {
        let guess = |n: u32| match n % 2 {
            0 => from(&Caller::basic(name, &n.to_string()), "192.0.2.6").get(url, "whoami"),
            _ => from(&Caller::default(), "192.0.2.6").send(
                url,
                "POST /api/v1/session",
                &json!({"name": name, "password": n.to_string()}),
            ),
        };
        let began = std::time::Instant::now();
        let all: Vec<_> = std::thread::scope(|scope| {
            let threads = [(); 8].map(|()| scope.spawn(|| Vec::from_iter((0..125).map(guess))));
            threads
                .into_iter()
                .flat_map(|one| one.join().unwrap())
                .collect()
        });
        let (wrong, slowed): (Vec<_>, Vec<_>) = all.iter().partition(|it| it.status == 401);
        assert!(
            (5..=5 + began.elapsed().as_secs() / 30).contains(&(wrong.len() as u64)),
            "{}",
            wrong.len()
        );
        for response in &slowed {
            response.refused(429, "too_many_logins");
            assert!(response.header("retry-after").is_some());
        }
        assert!(
            wrong[0]
                .header("www-authenticate")
                .unwrap()
                .starts_with("Basic")
        );
        [wrong[0].text.clone(), slowed[0].text.clone()]
    });
    assert_eq!(answers[0], answers[1]);
    assert_eq!(from(&ada, "192.0.2.1").role(url), "user");
}

#[test]
fn account_import_creates_all_accounts_or_none() {
    let site = Site::open(&[]).closed();
    let import = |name, content: &str| {
        try_admin(
            &site.server.data(),
            &format!(
                "user import --tenant a {}",
                site.file(name, content).display()
            ),
        )
    };
    let refused = import(
        "bad.csv",
        "name,password\nfine,\nfine,\nno name,\nweak,MARKED\n",
    );
    let message = String::from_utf8(refused.stderr).unwrap();
    assert_eq!(message.matches("\n  account ").count(), 3, "{message}");
    assert!(!message.contains("MARKED"));
    assert_eq!(site.admin("user list").as_array().unwrap().len(), 1);

    let sheet =
        "\u{feff}Name;Team ID;Judge of\r\notter ;0012;\r\njudy;;\"open; private\"\r\n;;\r\n";
    let printed = String::from_utf8(import("teams.csv", sheet).stdout).unwrap();
    let rights = printed.lines().skip(1).map(|line| {
        let cells: Vec<_> = line.split(',').collect();
        let seen = Caller::basic(cells[0], cells[1])
            .get(site.url(), "whoami")
            .json();
        json!([seen["role"], seen["team"], seen["judgeOf"]])
    });
    assert_eq!(
        Value::from_iter(rights),
        json!([["team", "0012", []], ["judge", null, ["open", "private"]]])
    );
    let yaml =
        "- {id: x, username: t7, name: Team Seven, type: team, team_id: 007, password: 01234567}";
    assert!(import("accounts.yaml", yaml).status.success());
    assert_eq!(
        Caller::basic("t7", "01234567")
            .get(site.url(), "whoami")
            .json()["team"],
        "007"
    );
}
