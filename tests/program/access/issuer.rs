//! An identity provider on loopback, whose keys are numbered.

use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use serde_json::{Value, json};

use super::Site;
use super::tokens::{self, Signer, text};
use crate::common::receiver::Receiver;

fn pair(number: u8) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[number; 32]).unwrap()
}

pub(super) fn public_key(number: u8) -> Value {
    json!({"kty": "OKP", "crv": "Ed25519", "kid": number.to_string(), "x": text(pair(number).public_key())})
}

/// Signs the usual claims and `more` with a key.
pub(super) fn signed(number: u8, more: &Value) -> String {
    let sign: Signer = Box::new(move |it| pair(number).sign(it).as_ref().to_vec());
    tokens::token(
        &json!({"alg": "EdDSA", "kid": number.to_string()}),
        more,
        &sign,
    )
}

pub(super) fn response(body: &str) -> &'static str {
    let length = body.len();
    format!("HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}").leak()
}

/// Returns the response with the set of these keys.
pub(super) fn key_set(numbers: &[u8]) -> &'static str {
    let keys = Vec::from_iter(numbers.iter().copied().map(public_key));
    response(&json!({"keys": keys}).to_string())
}

/// Returns an entry of `access.issuers` for the tenant `a`.
pub(super) fn entry(provider: &Receiver, more: &str) -> String {
    let url = provider.url();
    format!(
        "[[access.issuers]]\nissuer = 'them'\naudience = 'us'\ntenant = 'a'\njwks_url = '{url}'\n{more}\n"
    )
}

pub(super) fn site_with(config: &str) -> Site {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("gavel.toml"), config).unwrap();
    Site::of(dir, &[super::NO_CONTESTS, "pools.judging=false"]).closed()
}
