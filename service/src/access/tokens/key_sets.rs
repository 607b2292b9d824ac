//! The keys of an issuer (RFC 7517, 7518, 8037), each with the algorithms that it may verify.

use aws_lc_rs::hmac;
use aws_lc_rs::signature::{
    self, ECDSA_P256_SHA256_FIXED, ECDSA_P384_SHA384_FIXED, ED25519, RsaParameters,
    RsaPublicKeyComponents, UnparsedPublicKey,
};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::Value;

/// The maximum number of keys in a fetched set. A token without `kid` is tried with each.
const MAX_FETCHED_KEYS: usize = 100;

/// All supported algorithms. `Ed25519` is the name of RFC 9864 for `EdDSA` with that curve.
pub(super) const ALGORITHMS: &str =
    "HS256, RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384, EdDSA, Ed25519";

static RSA: [(&str, &RsaParameters); 6] = [
    ("RS256", &signature::RSA_PKCS1_2048_8192_SHA256),
    ("RS384", &signature::RSA_PKCS1_2048_8192_SHA384),
    ("RS512", &signature::RSA_PKCS1_2048_8192_SHA512),
    ("PS256", &signature::RSA_PSS_2048_8192_SHA256),
    ("PS384", &signature::RSA_PSS_2048_8192_SHA384),
    ("PS512", &signature::RSA_PSS_2048_8192_SHA512),
];

/// A key.
pub(super) struct Key {
    id: Option<String>,
    algorithms: Vec<&'static str>,
    material: Material,
}

enum Material {
    Secret(hmac::Key),
    Rsa(RsaPublicKeyComponents<Vec<u8>>),
    Curve(UnparsedPublicKey<Vec<u8>>),
}

impl Key {
    /// Whether the token header selects this key.
    pub(super) fn is_named_by(&self, header: &Value) -> bool {
        let ids = header.get("kid").zip(self.id.as_ref());
        self.algorithms.iter().any(|it| header["alg"] == *it)
            && ids.is_none_or(|(named, own)| named == own)
    }

    /// Whether the token header selects this key and the signature is valid for it.
    pub(super) fn signs(&self, header: &Value, signed: &[u8], signature: &[u8]) -> bool {
        if !self.is_named_by(header) {
            return false;
        }
        let checked = match &self.material {
            Material::Secret(key) => hmac::verify(key, signed, signature),
            Material::Rsa(key) => match RSA.iter().find(|it| header["alg"] == it.0) {
                Some((_, parameters)) => key.verify(parameters, signed, signature),
                None => return false,
            },
            Material::Curve(key) => key.verify(signed, signature),
        };
        checked.is_ok()
    }
}

/// Parses a file that contains an HS256 secret.
pub(super) fn of_secret(content: &[u8]) -> Result<Vec<Key>, String> {
    Ok(vec![Key {
        id: None,
        algorithms: vec!["HS256"],
        material: secret(judging::text::strip_bom(content).trim_ascii_end())?,
    }])
}

/// Parses a JSON Web Key Set file.
pub(super) fn of_file(content: &[u8]) -> Result<Vec<Key>, String> {
    of_list(&list_in(content)?.into())
}

/// Parses a fetched key set. It skips invalid keys (RFC 7517, section 5), which the operator could
/// not correct, and shared secrets, with which every reader of the set could sign.
pub(super) fn of_response(content: &[u8]) -> Result<Vec<Key>, String> {
    let list = list_in(content)?;
    if list.len() > MAX_FETCHED_KEYS {
        return Err(format!("it has more than {MAX_FETCHED_KEYS} keys"));
    }
    let public = list.iter().filter(|key| key["kty"] != "oct");
    let keys = Vec::from_iter(public.filter_map(|key| read(key).ok()?));
    if keys.is_empty() && !list.is_empty() {
        return Err("it has no valid key of the types RSA, P-256, P-384 or Ed25519".to_owned());
    }
    Ok(keys)
}

fn list_in(content: &[u8]) -> Result<Vec<Value>, String> {
    let text = judging::text::decode(content).map_err(|error| format!("it {error}"))?;
    let mut set: Value =
        serde_json::from_str(&text).map_err(|error| format!("it is not JSON: {error}"))?;
    let reason = match set.get_mut("keys").map(Value::take) {
        Some(Value::Array(list)) => return Ok(list),
        _ if set.get("jwks_uri").is_some() => {
            "it is an OpenID configuration, not a key set: set jwks_url to its jwks_uri"
        }
        _ if text.contains("BEGIN CERTIFICATE") => {
            "it has certificates, not JSON Web Keys: for Firebase, set jwks_url to \
             https://www.googleapis.com/service_accounts/v1/jwk/securetoken@system.gserviceaccount.com"
        }
        _ => "it has no list of keys",
    };
    Err(reason.to_owned())
}

/// Parses a list of keys. Keys for other algorithms or for encryption are skipped, because issuers
/// publish them in the same set.
pub(super) fn of_list(list: &Value) -> Result<Vec<Key>, String> {
    let list = list.as_array().ok_or("it has no list of keys")?;
    let keys = list.iter().filter_map(|key| read(key).transpose());
    let keys: Vec<Key> = keys.collect::<Result<_, _>>()?;
    if keys.is_empty() && !list.is_empty() {
        return Err(format!("no key is for one of {ALGORITHMS}"));
    }
    Ok(keys)
}

fn read(key: &Value) -> Result<Option<Key>, String> {
    let bytes = |member: &str| {
        let text = key[member].as_str().map(|text| text.trim_end_matches('='));
        let bytes = text.and_then(|text| URL_SAFE_NO_PAD.decode(text).ok());
        bytes.ok_or_else(|| format!("{member} of a key is missing or not base64url"))
    };
    // Some libraries encode numbers with a leading zero byte.
    let number =
        |member| bytes(member).map(|it| it.into_iter().skip_while(|byte| *byte == 0).collect());
    let (mut algorithms, material) = match (key["kty"].as_str(), key["crv"].as_str()) {
        _ if key.get("use").is_some_and(|purpose| purpose != "sig") => return Ok(None),
        (Some("oct"), _) => (vec!["HS256"], secret(&bytes("k")?)?),
        (Some("RSA"), _) => {
            let n = number("n")?;
            let e = number("e")?;
            (
                RSA.iter().map(|it| it.0).collect(),
                Material::Rsa(RsaPublicKeyComponents { n, e }),
            )
        }
        (Some("EC"), Some(curve @ ("P-256" | "P-384"))) => {
            let (name, algorithm) = match curve {
                "P-256" => ("ES256", &ECDSA_P256_SHA256_FIXED),
                _ => ("ES384", &ECDSA_P384_SHA384_FIXED),
            };
            let point = [vec![4], bytes("x")?, bytes("y")?].concat();
            (
                vec![name],
                Material::Curve(UnparsedPublicKey::new(algorithm, point)),
            )
        }
        (Some("OKP"), Some("Ed25519")) => (
            vec!["EdDSA", "Ed25519"],
            Material::Curve(UnparsedPublicKey::new(&ED25519, bytes("x")?)),
        ),
        _ => return Ok(None),
    };
    if let Some(named) = key.get("alg") {
        if !algorithms.iter().any(|it| named == it) {
            return Ok(None);
        }
        // The names of another type of key mean the same algorithm.
        algorithms.retain(|it| named == it || !matches!(material, Material::Rsa(_)));
    }
    Ok(Some(Key {
        id: key["kid"].as_str().map(str::to_owned),
        algorithms,
        material,
    }))
}

/// RFC 7518, 3.2: the secret must be at least as long as the hash.
fn secret(bytes: &[u8]) -> Result<Material, String> {
    if bytes.len() < 32 {
        return Err("the secret must be at least 32 bytes long".to_owned());
    }
    Ok(Material::Secret(hmac::Key::new(hmac::HMAC_SHA256, bytes)))
}
