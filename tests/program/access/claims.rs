//! The claims of tokens: their shapes, requirements, user names, and the guide's configurations.

use serde_json::{Value, json};

use super::issuer::{entry, key_set, response, signed, site_with};
use super::{Site, tokens};
use crate::common::people::{Caller, gavel};
use crate::common::receiver::Receiver;

/// Checks rows of `CLAIMS => EXPECTED`. `EXPECTED` is the end of `TENANT/USER ROLE TEAM CONTESTS`,
/// or `!` and a part of the error message.
fn check(site: &Site, sign: impl Fn(&Value) -> String, table: &str) {
    for row in table.trim().lines() {
        let (claims, expected) = row.split_once(" => ").unwrap();
        let token = sign(&serde_json::from_str(claims).unwrap());
        let response = Caller::bearer(&token).get(site.url(), "whoami");
        if let Some(message) = expected.strip_prefix('!') {
            response.refused(401, "unauthorized");
            assert!(response.text.contains(message), "{row}: {response:?}");
            continue;
        }
        let it = response.json();
        let found = format!(
            "{}/{} {} {} {}",
            it["tenant"], it["user"], it["role"], it["team"], it["judgeOf"]
        );
        assert!(found.replace('"', "").ends_with(expected), "{row}: {it}");
    }
}

#[test]
fn valid_claims_map_to_an_identity_and_malformed_ones_are_refused() {
    let site = site_with(&entry(&Receiver::with(key_set(&[1])), ""));
    let table = r#"
        {"team": 7} => team 7 []
        {"team": ["7"]} => team 7 []
        {"team": null, "judge_of": []} => user null []
        {"judge_of": "final"} => judge null [final]
        {"judge_of": "one, two three"} => judge null [one,two,three]
        {"judge_of": ["final", 2027]} => judge null [final,2027]
        {"sub": "b/ada"} => a/sub:b%2Fada user null []
        {"sub": "b%2Fada"} => a/b%2Fada user null []
        {"sub": "sub:b%2Fada"} => a/sub:sub:b%252Fada user null []
        {"sub": 12} => a/12 user null []
        {"team": ["7", "8"]} => !/team has several values
        {"team": {"id": "7"}} => !/team must be a string
        {"team": true} => !/team must be a string
        {"team": 7.5} => !/team must be a string
        {"team": ""} => !1 to 256 bytes
        {"team": "a\nb"} => !one line
        {"judge_of": ["final", null]} => !/judge_of must be a string
        {"judge_of": "[\"final\"]"} => !JSON inside a string
        {"_claim_names": {"team": "src1"}} => !left the claim /team out
        {"sub": "key:backend"} => !reserved
        {"exp": "99999999999"} => !must be numbers"#;
    check(&site, |claims| signed(1, claims), table);
}

#[test]
fn requirements_choose_the_tenant() {
    let provider = Receiver::with(key_set(&[1]));
    let entries = [
        (
            "'a'",
            "require = [{ claim = '/org', equals = 1 }, { claim = '/team' }]",
        ),
        (
            "'b'",
            "require = [{ claim = '/org', equals = 2 }]\nclaims.judge_of = ''",
        ),
        ("'c'", "require = [{ claim = '/org', equals = 3 }]"),
    ];
    let site = site_with(
        &entries
            .map(|(tenant, more)| entry(&provider, more).replace("'a'", tenant))
            .concat(),
    );
    let table = r#"
        {"org": 1, "team": "x"} => a/idp|ada team x []
        {"org": "2", "judge_of": "final"} => b/idp|ada user null []
        {"org": 1, "team": []} => !/team is missing or empty
        {"org": [1, 2]} => !/org does not have the value
        {"org": 3} => !tenant c, which does not exist
        {} => !/org is missing"#;
    check(&site, |claims| signed(1, claims), table);
}

/// For each provider of the guide: the algorithm, the usual claims, and a table of changes to them.
const PROVIDERS: [(&str, &str, &str); 5] = [
    (
        "RS256",
        r#"{"iss": "https://acme.eu.auth0.com/", "sub": "auth0|123",
            "aud": ["https://judge.example.org", "https://acme.eu.auth0.com/userinfo"]}"#,
        r#"{"https://judge.example.org/team": 7} => acme/auth0|123 team 7 []
           {"https://judge.example.org/judge_of": ["final"]} => judge null [final]
           {"aud": "client"} => !another audience"#,
    ),
    (
        "RS256",
        r#"{"iss": "https://login.microsoftonline.com/DIRECTORY_ID/v2.0", "aud": "CLIENT_ID",
            "oid": "0a-1b", "scp": "other Gavel.Use"}"#,
        r#"{"roles": ["Reader", "team.otters"]} => acme/0a-1b team otters []
           {"roles": ["judge.final"]} => judge null [final]
           {"scp": "Gavel.Useless"} => !/scp does not have
           {"scp": null} => !/scp is missing"#,
    ),
    (
        "RS256",
        r#"{"iss": "https://securetoken.google.com/PROJECT_ID", "aud": "PROJECT_ID", "sub": "Xy1",
            "firebase": {"identities": {}, "sign_in_provider": "password"}}"#,
        r#"{"team": "otters"} => acme/Xy1 team otters []
           {"firebase": {"sign_in_provider": "anonymous"}} => !does not have the value
           {"firebase": {"sign_in_provider": {"id": "anonymous"}}} => !does not have the value
           {"firebase": {}} => !is missing"#,
    ),
    (
        "RS256",
        r#"{"iss": "https://login.example.org/realms/acme", "aud": ["gavel", "account"],
            "sub": "f:0a:ada", "typ": "Bearer", "realm_access": {"roles": ["offline_access"]}}"#,
        r#"{"groups": ["/staff"]} => acme/f:0a:ada user null []
           {"groups": ["/staff", "/teams/otters"]} => team otters []
           {"realm_access": {"roles": ["offline_access", "judge:final"]}} => judge null [final]
           {"groups": ["/teams/newts", "/teams/otters"]} => !several values
           {"typ": "ID"} => !/typ does not have"#,
    ),
    (
        "ES256",
        r#"{"iss": "https://PROJECT_REF.supabase.co/auth/v1", "aud": "authenticated", "sub": "0a-1b",
            "is_anonymous": false, "user_metadata": {"judge_of": ["final"]}}"#,
        r#"{"app_metadata": {"provider": "email", "team": "otters"}} => acme/0a-1b team otters []
           {"app_metadata": [{"team": "otters"}]} => !/app_metadata must be an object
           {"is_anonymous": true} => !/is_anonymous does not have"#,
    ),
];

#[test]
fn the_configurations_of_the_guide_fit_their_providers_tokens() {
    let dir = tempfile::tempdir().unwrap();
    let signers = tokens::issuer(dir.path());
    let keys = std::fs::read_to_string(dir.path().join("keys.json")).unwrap();
    let local = format!("jwks_url = '{}'", Receiver::with(response(&keys)).url());
    let mut sections = include_str!("../../../docs/operate/access.md").split("\n## ");
    let section = sections.find(|it| it.starts_with("Identity providers"));
    let blocks = section.unwrap().split("```");
    let lines = blocks
        .filter_map(|it| it.strip_prefix("toml"))
        .flat_map(str::lines);
    let lines = lines.map(|line| {
        if line.contains("jwks_ur") {
            &local
        } else {
            line
        }
    });
    let site = site_with(&Vec::from_iter(lines).join("\n"));
    site.admin("tenant add acme");
    for (algorithm, default, table) in PROVIDERS {
        let (_, signer) = signers.iter().find(|it| it.0 == algorithm).unwrap();
        let sign = |more: &Value| {
            let mut claims: serde_json::Map<_, _> = serde_json::from_str(default).unwrap();
            claims.extend(more.as_object().unwrap().clone());
            tokens::token(
                &json!({"alg": algorithm, "kid": algorithm}),
                &claims.into(),
                signer,
            )
        };
        check(&site, sign, table);
    }
}

#[test]
fn mistakes_in_an_issuer_are_named() {
    let dir = tempfile::tempdir().unwrap();
    let provider = Receiver::down();
    for (more, expected) in [
        ("claims.team = 'team'", r#"write "/team""#),
        ("claims.team = '/https://a.test/t'", "/https:~1~1a.test~1t"),
        ("claims.user = ''", "not the JSON pointer"),
        ("require = [{ claim = '/a', equal = 1 }]", "equal"),
        ("require = [{ claim = '/a', equals = [1] }]", "one string"),
        ("jwks_refresh = '0s'", "between a second and a day"),
    ] {
        std::fs::write(dir.path().join("gavel.toml"), entry(&provider, more)).unwrap();
        let output = gavel("serve --print-config")
            .current_dir(&dir)
            .output()
            .unwrap();
        let message = String::from_utf8(output.stderr).unwrap();
        assert!(
            !output.status.success() && message.contains(expected),
            "{more}: {message}"
        );
    }
}

#[test]
fn valid_token_subjects_are_accepted_as_user_headers_and_account_names() {
    let site = site_with(&entry(&Receiver::with(key_set(&[1])), ""));
    let url = site.url();
    let admin = site.who("key add --tenant a --role admin");
    for name in [
        "auth0|123",
        "a+b@example.org",
        r#".f:a;b="%2F\,#?&<"#,
        &"n".repeat(255),
    ] {
        let holder = Caller::bearer(&signed(1, &json!({"sub": name})));
        let id = admin.with("x-gavel-user", name).submit(url, &json!({}));
        assert_eq!(
            holder.get(url, &format!("submissions/{id}")).json()["user"],
            name
        );
        let (browser, _) = Caller::signed_in(
            url,
            &site.admin(&format!("user add a/{name} --team otters")),
        );
        assert_eq!([holder.role(url), browser.role(url)], ["team"; 2], "{name}");
        let escaped = String::from_iter(url::form_urlencoded::byte_serialize(name.as_bytes()));
        let disabled = admin.send(
            url,
            &format!("POST /api/v1/admin/users/a/{escaped}/disable"),
            &Value::Null,
        );
        assert_eq!(disabled.status, 200, "{name}: {disabled:?}");
        assert_eq!(holder.role(url), "unauthorized");
    }
    for name in ["a b", "..", "key:backend", "é", &"n".repeat(256)] {
        admin
            .send(url, "POST /api/v1/admin/users", &json!({"name": name}))
            .refused(400, "invalid_request");
        assert_eq!(
            Caller::bearer(&signed(1, &json!({"sub": name}))).role(url),
            "unauthorized"
        );
    }
}
