//! The credentials for an object store. Each kind is complete, so the library looks for no others.

use std::io::Read;
use std::path::{Path, PathBuf};

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey};

use super::BucketError;

const MAX_KEY_BYTES: usize = 1024;
/// The longest token that AWS accepts.
const MAX_TOKEN_BYTES: usize = 20_000;

/// What requests are signed with.
#[derive(Clone, Debug)]
pub enum Credentials {
    /// An access key. Its files are read once.
    Key {
        /// The id of the key.
        id: String,
        /// The file with its secret.
        secret_file: PathBuf,
        /// The file with the session token, if the key is temporary.
        session_token_file: Option<PathBuf>,
    },
    /// Temporary keys from `AssumeRoleWithWebIdentity`, which are renewed before they expire.
    WebIdentity {
        /// The file with the identity token. It is read for each renewal.
        token_file: PathBuf,
        /// The role to assume.
        role_arn: String,
        /// The HTTPS URL of the token service.
        sts_endpoint: String,
    },
}

impl Credentials {
    pub(super) fn add_to(&self, builder: AmazonS3Builder) -> Result<AmazonS3Builder, BucketError> {
        // The library's last resort gets no address, should a later version of it try that.
        let mut builder = builder.with_metadata_endpoint("");
        match self {
            Self::Key {
                id,
                secret_file,
                session_token_file,
            } => {
                if let Some(file) = session_token_file {
                    builder = builder.with_token(read(file, "session token", MAX_TOKEN_BYTES)?);
                }
                let secret = read(secret_file, "secret key", MAX_KEY_BYTES)?;
                Ok(builder
                    .with_access_key_id(id)
                    .with_secret_access_key(secret))
            }
            Self::WebIdentity {
                token_file,
                role_arn,
                sts_endpoint,
            } => {
                read(token_file, "identity token", MAX_TOKEN_BYTES)?;
                Ok(builder
                    .with_config(
                        AmazonS3ConfigKey::WebIdentityTokenFile,
                        token_file.to_string_lossy(),
                    )
                    .with_config(AmazonS3ConfigKey::RoleArn, role_arn)
                    .with_config(AmazonS3ConfigKey::RoleSessionName, "gavel")
                    .with_config(AmazonS3ConfigKey::StsEndpoint, sts_endpoint))
            }
        }
    }
}

fn read(path: &Path, what: &str, max_bytes: usize) -> Result<String, BucketError> {
    let file = path.display();
    let text = std::fs::File::open(path)
        .and_then(|file| std::io::read_to_string(file.take(4 * max_bytes as u64)))
        .map_err(|error| BucketError(format!("failed to read {file}: {error}")))?;
    let secret = text.trim_start_matches('\u{feff}').trim();
    if !(1..=max_bytes).contains(&secret.len()) || secret.contains(char::is_control) {
        return Err(BucketError(format!(
            "{file} must contain only the {what}: one line of UTF-8, up to {max_bytes} bytes"
        )));
    }
    Ok(secret.to_owned())
}
