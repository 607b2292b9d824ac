//! Resolves the upstream URL and the secret header for requests to `NAME.internal`.

use std::io;
use std::sync::{Arc, LazyLock};

use hyper::header::{AUTHORIZATION, HeaderName, HeaderValue};
use tokio_rustls::TlsConnector;
use url::Url;

use crate::config::Secret;
use crate::link::ByteStream;

impl Secret {
    /// Validates the secret and returns an error message, which never includes the secret's value.
    pub fn validation_error(&self) -> Option<String> {
        let is_name = self.name != "gavel"
            && self
                .name
                .chars()
                .all(|it| it.is_ascii_lowercase() || it.is_ascii_digit() || it == '-');
        let named = is_name.ok_or(io::Error::other(
            "the name may contain only lowercase letters, digits and -, and must not be gavel",
        ));
        named
            .and(self.target("/"))
            .and(self.line())
            .err()
            .map(|why| format!("{}: {why}", self.name))
    }

    /// Appends `path` to the configured URL. Fails if the result is not below that URL.
    pub(super) fn target(&self, path: &str) -> io::Result<Url> {
        let base = Url::parse(&self.url)
            .ok()
            .filter(|it| ["http", "https"].contains(&it.scheme()));
        let base = base.ok_or(io::Error::other(
            "its url must begin with https:// or http://",
        ))?;
        let base = base.as_str().trim_end_matches('/');
        let url = Url::parse(&format!("{base}{path}"))
            .ok()
            .filter(|it| it.as_str().starts_with(&format!("{base}/")));
        url.ok_or(io::ErrorKind::PermissionDenied.into())
    }

    pub(super) fn line(&self) -> io::Result<(HeaderName, HeaderValue)> {
        if self.is_bearer && self.file.as_os_str().is_empty() {
            return Ok((AUTHORIZATION, HeaderValue::from_static("Bearer none")));
        }
        let mut text = judging::text::read(&self.file)
            .map_err(|error| io::Error::other(format!("its file cannot be read: {error}")))?;
        if self.is_bearer && !text.trim().is_empty() {
            text = format!("Bearer {}", text.trim().trim_start_matches("Bearer "));
        }
        let value = HeaderValue::from_str(text.trim())
            .ok()
            .filter(|it| !it.is_empty());
        let mut value = value.ok_or(io::Error::other(
            "its file must contain exactly one non-empty line",
        ))?;
        value.set_sensitive(true);
        Ok((self.header.parse().map_err(io::Error::other)?, value))
    }
}

/// Wraps the stream in TLS if `url` uses HTTPS.
pub(super) async fn secured(
    stream: impl ByteStream + 'static,
    url: &Url,
) -> io::Result<Box<dyn ByteStream>> {
    static TLS: LazyLock<TlsConnector> = LazyLock::new(|| {
        let mut roots = rustls::RootCertStore::empty();
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        Arc::new(store::tls::client(roots)).into()
    });
    if url.scheme() != "https" {
        return Ok(Box::new(stream));
    }
    let name = url
        .host_str()
        .unwrap_or_default()
        .trim_matches(['[', ']'])
        .to_owned();
    Ok(Box::new(
        TLS.connect(name.try_into().map_err(io::Error::other)?, stream)
            .await?,
    ))
}
