//! The settings of the S3-compatible object store.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use store::bucket::{Bucket, BucketError, Credentials, Endpoint};
use store::{ObjectStoreTier, bucket};

use super::check::Found;
use super::units::TimeSpan;

/// S3-compatible storage for sources, outputs and backups.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ObjectStore {
    /// URL of the [object store](../operate/storage.md#connect) without a bucket, such as
    /// `https://s3.example.org`. Empty: use local files only.
    pub endpoint: String,
    /// Puts the bucket into the host name instead of the path, as Alibaba and Tencent require.
    pub virtual_hosted: bool,
    /// Region for which requests are signed.
    pub region: String,
    /// Id of the access key. Required unless a web identity is used.
    pub access_key_id: String,
    /// File containing the secret of the access key.
    pub secret_key_file: PathBuf,
    /// File containing the session token of a temporary access key.
    pub session_token_file: PathBuf,
    /// File containing a web identity token, which replaces the access key.
    pub web_identity_token_file: PathBuf,
    /// Role that the web identity assumes.
    pub role_arn: String,
    /// HTTPS URL of the token service for the web identity.
    pub sts_endpoint: String,
    /// Bucket to which sources and outputs are moved. Empty: use the object store only for backups.
    pub bucket: String,
    /// Directory in the bucket for sources and outputs.
    pub prefix: String,
    /// How long sources and outputs stay on disk after their verdict.
    pub keep_local: TimeSpan,
    /// Timeout of one request. Requests for a backup's archive may take ten times as long.
    pub timeout: TimeSpan,
}

impl Default for ObjectStore {
    fn default() -> Self {
        Self {
            endpoint: String::new(),
            virtual_hosted: false,
            region: "us-east-1".to_owned(),
            access_key_id: String::new(),
            secret_key_file: PathBuf::new(),
            session_token_file: PathBuf::new(),
            web_identity_token_file: PathBuf::new(),
            role_arn: String::new(),
            sts_endpoint: String::new(),
            bucket: String::new(),
            prefix: String::new(),
            keep_local: TimeSpan::millis(6 * 3_600_000),
            timeout: TimeSpan::millis(20_000),
        }
    }
}

impl ObjectStore {
    /// Returns the object store, if one is configured.
    pub fn endpoint(&self) -> Option<Endpoint> {
        (!self.endpoint.is_empty()).then(|| Endpoint {
            url: self.endpoint.clone(),
            region: self.region.clone(),
            virtual_hosted: self.virtual_hosted,
            credentials: self.credentials(),
            timeout: self.timeout.0,
        })
    }

    /// Creates the client for sources and outputs, if a bucket is configured.
    pub fn tier(&self) -> Result<Option<ObjectStoreTier>, BucketError> {
        let Some(endpoint) = self.endpoint().filter(|_| !self.bucket.is_empty()) else {
            return Ok(None);
        };
        Ok(Some(ObjectStoreTier {
            bucket: Bucket::new(&endpoint, &self.bucket)?,
            prefix: self.prefix.clone(),
            keep_local: self.keep_local.0,
        }))
    }

    fn has_web_identity(&self) -> bool {
        is_set(&self.web_identity_token_file)
            || !self.role_arn.is_empty()
            || !self.sts_endpoint.is_empty()
    }

    fn credentials(&self) -> Credentials {
        if self.has_web_identity() {
            return Credentials::WebIdentity {
                token_file: self.web_identity_token_file.clone(),
                role_arn: self.role_arn.clone(),
                sts_endpoint: self.sts_endpoint.clone(),
            };
        }
        Credentials::Key {
            id: self.access_key_id.clone(),
            secret_file: self.secret_key_file.clone(),
            session_token_file: Some(self.session_token_file.clone()).filter(|it| is_set(it)),
        }
    }

    fn check_credentials(&self, must: &mut impl FnMut(bool, &str, &str)) {
        if !self.has_web_identity() {
            let key = &self.access_key_id;
            must(
                (1..=256).contains(&key.len()) && key.chars().all(|it| it.is_ascii_graphic()),
                "access_key_id",
                "must be set to the id of an access key: up to 256 ASCII characters without spaces",
            );
            must(
                is_set(&self.secret_key_file),
                "secret_key_file",
                "must be set: Gavel does not look for credentials elsewhere",
            );
            return;
        }
        must(
            is_set(&self.web_identity_token_file),
            "web_identity_token_file",
            "must be set for a web identity",
        );
        must(
            (1..=2048).contains(&self.role_arn.len()),
            "role_arn",
            "must be set for a web identity, to at most 2048 bytes",
        );
        must(
            bucket::is_endpoint(&self.sts_endpoint) && self.sts_endpoint.starts_with("https://"),
            "sts_endpoint",
            "must be set for a web identity, to a URL that begins with https://",
        );
        let has_file = is_set(&self.secret_key_file) || is_set(&self.session_token_file);
        must(
            self.access_key_id.is_empty() && !has_file,
            "access_key_id",
            "set either an access key with its files or a web identity",
        );
    }

    pub(super) fn problems(&self, found: &mut Found) {
        if self.endpoint.is_empty() && self.bucket.is_empty() {
            return;
        }
        let mut must = |holds, key: &str, problem: &str| {
            found.must(holds, &format!("object_store.{key}"), problem);
        };
        must(
            bucket::is_endpoint(&self.endpoint),
            "endpoint",
            "expected a URL without credentials, such as https://s3.example.org",
        );
        self.check_credentials(&mut must);
        let name = "expected a name of up to 255 letters, digits, dots, hyphens and underscores";
        must(
            bucket::is_bucket_or_region_name(&self.region),
            "region",
            name,
        );
        must(
            self.bucket.is_empty() || bucket::is_bucket_or_region_name(&self.bucket),
            "bucket",
            name,
        );
        must(
            bucket::is_object_key(&self.prefix),
            "prefix",
            "expected a path of up to 512 bytes, such as gavel/production",
        );
        must(
            self.keep_local.0.as_secs() >= 1,
            "keep_local",
            "must be at least 1s",
        );
        must(
            (1..=600).contains(&self.timeout.0.as_secs()),
            "timeout",
            "must be between 1s and 10m",
        );
    }
}

fn is_set(path: &Path) -> bool {
    !path.as_os_str().is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn invalid_keys(text: &str) -> String {
        let mut found = Found::default();
        toml::from_str::<ObjectStore>(text)
            .unwrap()
            .problems(&mut found);
        let keys = found.0.iter().map(|it| it.0.replace("object_store.", ""));
        Vec::from_iter(keys).join(" ")
    }

    #[test]
    fn the_endpoint_and_the_credentials_have_no_defaults() {
        assert_eq!(invalid_keys(""), "");
        assert_eq!(
            invalid_keys("bucket = 'b'"),
            "endpoint access_key_id secret_key_file"
        );
        let with = |url| format!("endpoint = '{url}'\naccess_key_id = 'k'\nsecret_key_file = 's'");
        assert_eq!(invalid_keys(&with("http://[::1]:8333/")), "");
        assert_eq!(
            invalid_keys(&(with("http://[::1]") + "\nrole_arn = 'r'")),
            "web_identity_token_file sts_endpoint access_key_id"
        );
        for url in [
            "s3.example.org",
            "https://",
            "https://k:s@example.org",
            "http://a b",
        ] {
            assert_eq!(invalid_keys(&with(url)), "endpoint", "{url}");
        }
    }
}
