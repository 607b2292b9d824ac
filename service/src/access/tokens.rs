//! Verifies JSON Web Tokens (RFC 7519) from the configured issuers.
//!
//! **Invariant**: the key determines the signature algorithm, never the token, and keys are never
//! taken from a token (RFC 8725, sections 3.1 and 3.10).

mod key_sets;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use judging::ids::Timestamp;
use serde::Deserialize;
use serde_json::Value;

use self::key_sets::Key;
use crate::renewed::{ReloadError, Reloadable};
use crate::{Rights, Role};
use gavel_config::access;

/// The number of seconds by which an issuer's clock may be ahead.
const LEEWAY: f64 = 30.0;
const FORGED: &str = "this token is not signed by a configured issuer";

/// The identity in a verified token.
#[derive(Clone, Debug)]
pub struct Bearer {
    pub(super) tenant: String,
    pub(super) user: String,
    pub(super) rights: Rights,
    pub(super) expires_at: Timestamp,
}

/// Why the keys of an issuer cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum IssuerError {
    #[error(transparent)]
    File(#[from] ReloadError),
    #[error("the keys of {0} cannot be used: {1}")]
    Keys(String, String),
}

/// All issuers, with their keys.
#[derive(Default)]
pub struct Issuers(Vec<Issuer>);

struct Issuer {
    config: access::Issuer,
    keys: Vec<Key>,
    files: Vec<Reloadable<Vec<Key>>>,
}

impl Issuers {
    /// Loads the issuers' keys.
    pub fn open(configured: &[access::Issuer]) -> Result<Self, IssuerError> {
        configured
            .iter()
            .cloned()
            .map(Issuer::open)
            .collect::<Result<_, _>>()
            .map(Self)
    }

    /// Verifies a token and returns its identity. Errors are specific only if the signature is
    /// valid.
    pub(super) fn verify(&self, token: &str, now: Timestamp) -> Result<Bearer, &'static str> {
        let (signed, signature) = token.rsplit_once('.').ok_or(FORGED)?;
        let (header, claims) = signed.split_once('.').ok_or(FORGED)?;
        let (header, claims) = object(header).zip(object(claims)).ok_or(FORGED)?;
        let signature = URL_SAFE_NO_PAD.decode(signature).map_err(|_| FORGED)?;
        let signs = |key: &Key| key.signs(&header, signed.as_bytes(), &signature);
        let mut genuine = self
            .0
            .iter()
            .filter(|it| claims["iss"] == it.config.issuer && it.has(signs))
            .peekable();
        // RFC 7515, 4.1.11: `crit` lists extensions that must be understood, and none are
        // supported.
        if genuine.peek().is_none() || header.get("crit").is_some() {
            return Err(FORGED);
        }
        let audiences = claims["aud"]
            .as_array()
            .map_or(std::slice::from_ref(&claims["aud"]), Vec::as_slice);
        let issuer = genuine.find(|it| audiences.iter().any(|one| *one == it.config.audience));
        let issuer = issuer.ok_or("this token is for another audience: check its `aud` claim")?;
        bearer(&claims, &issuer.config.tenant, now)
    }
}

impl Issuer {
    fn open(config: access::Issuer) -> Result<Self, IssuerError> {
        let mut files = Vec::new();
        if let Some(path) = &config.jwks_file {
            files.push(Reloadable::open(vec![path.clone()], |it| {
                key_sets::of_file(&it[0])
            })?);
        }
        if let Some(path) = &config.secret_file {
            files.push(Reloadable::open(vec![path.clone()], |it| {
                key_sets::of_secret(&it[0])
            })?);
        }
        let keys = key_sets::of_list(&serde_json::json!(config.keys));
        let keys = keys.map_err(|reason| IssuerError::Keys(config.issuer.clone(), reason))?;
        Ok(Self {
            config,
            keys,
            files,
        })
    }

    fn has(&self, is_it: impl Fn(&Key) -> bool) -> bool {
        self.keys.iter().any(&is_it) || self.files.iter().any(|file| file.get().iter().any(&is_it))
    }
}

fn object(part: &str) -> Option<Value> {
    judging::json::parse(&URL_SAFE_NO_PAD.decode(part).ok()?).ok()
}

fn bearer(claims: &Value, tenant: &str, now: Timestamp) -> Result<Bearer, &'static str> {
    let now = now.0 as f64 / 1000.0;
    let ends = claims["exp"].as_f64().filter(|ends| now < *ends);
    let ends = ends.ok_or("this token has expired, or has no exp")?;
    let has_begun = |begins: &Value| begins.as_f64().is_some_and(|begins| begins <= now + LEEWAY);
    if !claims.get("nbf").is_none_or(has_begun) {
        return Err("the token is not valid yet: check its `nbf` claim and the issuer's clock");
    }
    // Issuers use various subject formats, such as `auth0|123`. `key:NAME` is reserved for
    // services.
    let is_user = |name: &&str| {
        (1..=255).contains(&name.len())
            && !name.starts_with("key:")
            && name.bytes().all(|it| it.is_ascii_graphic() && it != b'/')
    };
    let user = claims["sub"].as_str().filter(is_user);
    let user =
        user.ok_or("the `sub` claim must be 1 to 255 ASCII characters without spaces or slashes")?;
    let team = claims["team"].as_str().map(str::to_owned);
    let judge_of = Vec::<String>::deserialize(&claims["judge_of"]).unwrap_or_default();
    let role = Role::of_person(team.as_deref(), &judge_of);
    Ok(Bearer {
        tenant: tenant.to_owned(),
        user: user.to_owned(),
        rights: Rights {
            role,
            team,
            judge_of,
        },
        expires_at: Timestamp((ends * 1000.0) as i64),
    })
}
