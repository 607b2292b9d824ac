//! Valid JWTs for each algorithm, and invalid ones.

use std::path::Path;

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_FIXED_SIGNING as P256, ECDSA_P384_SHA384_FIXED_SIGNING as P384, EcdsaKeyPair,
    Ed25519KeyPair, KeyPair,
};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Value, json};

use super::issuer::{entry, response, site_with};
use super::{Site, openssl};
use crate::common::people::{Caller, assert_disconnected};
use crate::common::receiver::Receiver;
use crate::common::waiting::until;

const SECRET: &[u8] = b"a secret of thirty-two bytes, or more";

pub(super) type Signer = Box<dyn Fn(&[u8]) -> Vec<u8>>;

pub(super) fn text(bytes: impl AsRef<[u8]>) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

fn hmac(secret: &[u8]) -> Signer {
    let key = aws_lc_rs::hmac::Key::new(aws_lc_rs::hmac::HMAC_SHA256, secret);
    Box::new(move |signed| aws_lc_rs::hmac::sign(&key, signed).as_ref().to_vec())
}

/// Writes an issuer with a key of each kind: one in a file of its own, two in a set, one in the
/// configuration.
pub(super) fn issuer(dir: &Path) -> [(&'static str, Signer); 4] {
    let random = SystemRandom::new();
    let own = dir.to_owned();
    openssl(dir, "genrsa -out rsa.pem 2048");
    let der = openssl(dir, "rsa -in rsa.pem -RSAPublicKey_out -outform DER");
    let made = EcdsaKeyPair::generate_pkcs8(&P256, &random).unwrap();
    let curve = EcdsaKeyPair::from_pkcs8(&P256, made.as_ref()).unwrap();
    let (x, y) = curve.public_key().as_ref()[1..].split_at(32);
    let edwards = Ed25519KeyPair::from_seed_unchecked(&[7; 32]).unwrap();
    let set = json!({"keys": [
        {"kty": "RSA", "kid": "RS256", "n": text(&der[9..265]), "e": "AQAB", "x5c": []},
        {"kty": "EC", "kid": "ES256", "crv": "P-256", "x": text(x), "y": text(y)},
        {"kty": "EC", "crv": "P-521"},
    ]});
    let config = format!(
        "[[access.issuers]]\nissuer = 'them'\naudience = 'us'\ntenant = 'a'\njwks_file = 'keys.json'\nsecret_file = 'secret'\n\
         keys = [{{ kty = 'OKP', crv = 'Ed25519', x = '{}', ext = true, key_ops = ['verify'] }}]",
        text(edwards.public_key())
    );
    std::fs::write(dir.join("keys.json"), set.to_string()).unwrap();
    std::fs::write(dir.join("secret"), [SECRET, b"\n"].concat()).unwrap();
    std::fs::write(dir.join("gavel.toml"), config).unwrap();
    let rsa = move |signed: &[u8]| {
        std::fs::write(own.join("signed"), signed).unwrap();
        openssl(&own, "dgst -sha256 -sign rsa.pem signed")
    };
    [
        ("HS256", hmac(SECRET)),
        ("RS256", Box::new(rsa)),
        (
            "ES256",
            Box::new(move |it| curve.sign(&random, it).unwrap().as_ref().to_vec()),
        ),
        (
            "EdDSA",
            Box::new(move |it| edwards.sign(it).as_ref().to_vec()),
        ),
    ]
}

pub(super) fn now() -> u64 {
    std::time::UNIX_EPOCH.elapsed().unwrap().as_secs()
}

pub(super) fn token(header: &Value, more: &Value, sign: &Signer) -> String {
    let mut claims = json!({"iss": "them", "aud": "us", "sub": "idp|ada", "exp": now() + 600});
    claims
        .as_object_mut()
        .unwrap()
        .extend(more.as_object().unwrap().clone());
    let signed = [header, &claims].map(|it| text(it.to_string())).join(".");
    format!("{signed}.{}", text(sign(signed.as_bytes())))
}

#[test]
fn tokens_with_a_bad_signature_header_or_claim_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    let signers = issuer(dir.path());
    let site = Site::of(dir, &[]).closed();
    site.admin("user add a/boss --role admin");
    let role = |token: &str| Caller::bearer(token).role(site.url());
    let default = json!({});
    let mut bad = vec![
        "..".to_owned(),
        "e30.e30.".to_owned(),
        "W10.MQ.AA".to_owned(),
    ];
    for (algorithm, sign) in &signers {
        let header = json!({"alg": algorithm, "kid": algorithm});
        let [user, judge] = [
            json!({"aud": ["x", "us"], "role": "admin"}),
            json!({"judge_of": ["open"]}),
        ]
        .map(|more| token(&header, &more, sign));
        assert_eq!(
            [role(&user), role(&judge)],
            ["user", "judge"],
            "{algorithm}"
        );
        let claimed = judge.rsplit_once('.').unwrap().0;
        let signature = user.rsplit_once('.').unwrap().1;
        bad.extend([format!("{claimed}.{signature}"), format!("{claimed}.")]);
        let claims = json!([
            {"exp": now() - 1}, {"exp": null}, {"nbf": now() + 600}, {"aud": "others"}, {"aud": null}, {"iss": "others"},
            {"sub": null}, {"sub": "boss"},
        ]);
        bad.extend(
            claims
                .as_array()
                .unwrap()
                .iter()
                .map(|more| token(&header, more, sign)),
        );
        let others = ["none", "HS256", "RS256", "ES256", "EdDSA"]
            .into_iter()
            .filter(|other| other != algorithm);
        bad.extend(others.map(|other| token(&json!({"alg": other}), &default, sign)));
        bad.push(token(
            &json!({"alg": algorithm, "crit": ["b64"]}),
            &default,
            sign,
        ));
    }
    let unsigned: Signer = Box::new(|_| Vec::new());
    let rsa = &signers[1].1;
    let public = openssl(site.dir.path(), "rsa -in rsa.pem -pubout");
    bad.push(token(&json!({"alg": "none"}), &default, &unsigned));
    bad.push(token(
        &json!({"alg": "HS256", "kid": "RS256"}),
        &default,
        &hmac(&public),
    ));
    bad.push(token(
        &json!({"alg": "RS256", "kid": "ES256"}),
        &default,
        rsa,
    ));
    for token in bad {
        assert_eq!(role(&token), "unauthorized", "{token}");
    }
}

#[test]
fn a_token_loses_access_when_it_expires_or_its_signing_key_is_removed() {
    let dir = tempfile::tempdir().unwrap();
    let [_, (_, rsa), ..] = &issuer(dir.path());
    let site = Site::of(dir, &[super::NO_CONTESTS]).closed();
    let default = json!({});
    let role = |token: &str| Caller::bearer(token).role(site.url());
    let brief = token(&json!({"alg": "RS256"}), &json!({"exp": now() + 3}), rsa);
    assert_disconnected(Caller::bearer(&brief).feed(site.url()).unwrap());
    let lasting = token(&json!({"alg": "RS256"}), &default, rsa);
    Caller::bearer(&lasting).submit(site.url(), &default);
    site.file("keys.json", r#"{"keys": []}"#);
    until("a key that was withdrawn counts no more", || {
        role(&lasting) == "unauthorized"
    });
}

#[test]
fn a_key_verifies_only_the_algorithms_that_it_is_for() {
    let dir = tempfile::tempdir().unwrap();
    let random = SystemRandom::new();
    openssl(dir.path(), "genrsa -out rsa.pem 2048");
    let der = openssl(dir.path(), "rsa -in rsa.pem -RSAPublicKey_out -outform DER");
    let made = EcdsaKeyPair::generate_pkcs8(&P384, &random).unwrap();
    let curve = EcdsaKeyPair::from_pkcs8(&P384, made.as_ref()).unwrap();
    let (x, y) = curve.public_key().as_ref()[1..].split_at(48);
    let edwards = Ed25519KeyPair::from_seed_unchecked(&[7; 32]).unwrap();
    let set = json!({"keys": [
        {"kty": "RSA", "kid": "any", "n": text(&der[9..265]), "e": "AQAB"},
        {"kty": "RSA", "kid": "one", "alg": "PS256", "n": text(&der[9..265]), "e": "AQAB"},
        {"kty": "EC", "alg": "ES384", "crv": "P-384", "x": text(x), "y": text(y)},
        {"kty": "OKP", "alg": "Ed25519", "crv": "Ed25519", "x": text(edwards.public_key())},
    ]});
    let provider = Receiver::with(response(&set.to_string()));
    let site = site_with(&entry(&provider, "claims.audience = '/client_id'"));
    let role = |token: String| Caller::bearer(&token).role(site.url());
    let accepts = |alg: &str, kid: &str, sign: &Signer| {
        let claims = json!({"aud": null, "client_id": "us"});
        role(token(&json!({"alg": alg, "kid": kid}), &claims, sign)) == "user"
    };
    for alg in ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512"] {
        let dir = dir.path().to_owned();
        let padding = if alg.starts_with('P') {
            "pss -sigopt rsa_pss_saltlen:digest"
        } else {
            "pkcs1"
        };
        let sign: Signer = Box::new(move |signed| {
            std::fs::write(dir.join("signed"), signed).unwrap();
            let options = format!("-sha{} -sigopt rsa_padding_mode:{padding}", &alg[2..]);
            openssl(&dir, &format!("dgst {options} -sign rsa.pem signed"))
        });
        assert_eq!(
            ["any", "one"].map(|kid| accepts(alg, kid, &sign)),
            [true, alg == "PS256"],
            "{alg}"
        );
    }
    let sign: Signer = Box::new(move |it| curve.sign(&random, it).unwrap().as_ref().to_vec());
    assert!(accepts("ES384", "", &sign) && !accepts("ES256", "", &sign));
    let sign: Signer = Box::new(move |it| edwards.sign(it).as_ref().to_vec());
    assert!(accepts("Ed25519", "", &sign) && accepts("EdDSA", "", &sign));
    // The first has only `aud`, and no fetch can help the second.
    for alg in ["EdDSA", "ES512"] {
        assert_eq!(
            role(token(&json!({"alg": alg}), &json!({}), &sign)),
            "unauthorized"
        );
    }
}
