//! Requests to a server: posting a submission, reading what there is.

use std::time::Duration;

use anyhow::{Context, bail};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use ureq::http::HeaderValue;
use ureq::tls::{Certificate, TlsConfig};

/// Answers are read up to this; a submission with thousands of runs stays far below.
const ANSWER_CAP: u64 = 64 << 20;

/// A server.
pub(crate) struct Api {
    agent: ureq::Agent,
    base: String,
    user: Option<String>,
    pub(super) key: Option<HeaderValue>,
}

/// What a client posts.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct NewSubmission {
    pub(crate) problem: String,
    /// Answers have none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) language: Option<String>,
    pub(crate) files: Vec<NewFile>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) entry_point: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) contest: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) team: Option<String>,
}

/// One file; bytes travel as base64, since sources need not be UTF-8.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct NewFile {
    pub(crate) name: String,
    pub(crate) content_base64: String,
}

/// What the server makes of a submission.
#[derive(Debug)]
pub(crate) enum Posted {
    /// It is durable and has an id.
    Accepted(String),
    /// Refused for now; the server says when to come back.
    Later { wait: Duration, message: String },
}

/// What a server says.
pub(crate) struct Answer {
    pub(crate) status: u16,
    pub(crate) body: Value,
    retry_after: Option<u64>,
}

impl Answer {
    /// The body of a success.
    ///
    /// # Errors
    /// The refusal, or that the body has another form.
    pub(crate) fn read<T: DeserializeOwned>(self) -> anyhow::Result<T> {
        if self.status >= 300 {
            bail!("{}", self.refusal());
        }
        serde_json::from_value(self.body).context("the server's answer is not understood")
    }

    /// Sentence and code of a refusal.
    pub(crate) fn refusal(&self) -> String {
        match (self.body["message"].as_str(), self.body["code"].as_str()) {
            (Some(message), Some(code)) if self.status == 401 => {
                format!("{message} ({code}); see GAVEL_KEY and --key-file")
            }
            (Some(message), Some(code)) => format!("{message} ({code})"),
            _ => format!("no reason given (status {})", self.status),
        }
    }
}

impl Api {
    /// Talks to the server at `url`, `http://host:port`.
    ///
    /// # Errors
    /// When `url` is not one.
    pub(crate) fn new(
        url: &str,
        user: Option<String>,
        key: Option<HeaderValue>,
    ) -> anyhow::Result<Self> {
        let base = url.trim_end_matches('/').to_owned();
        let is_secure = base.starts_with("https://");
        if !base.starts_with("http://") && !is_secure {
            bail!("{url:?} is not a server's address: expected http://HOST:PORT or https://HOST");
        }
        let agent = ureq::Agent::config_builder()
            .http_status_as_error(false)
            .timeout_global(Some(Duration::from_secs(30)))
            .proxy(None)
            .tls_config(if is_secure {
                tls()
            } else {
                TlsConfig::default()
            })
            .build()
            .new_agent();
        Ok(Self {
            agent,
            base,
            user,
            key,
        })
    }

    /// Where its WebSocket is.
    pub(crate) fn socket_url(&self) -> String {
        format!("ws{}/ws", self.base.trim_start_matches("http"))
    }

    /// Posts a submission; `key` makes a repeated request harmless.
    ///
    /// # Errors
    /// When the server cannot be reached, or refuses for good.
    pub(crate) fn post(&self, submission: &NewSubmission, key: &str) -> anyhow::Result<Posted> {
        let body =
            serde_json::to_value(submission).context("failed to write the submission as JSON")?;
        let headers = [("Idempotency-Key", key)];
        let answer = self.ask("POST", "/api/v1/submissions", Some(&body), &headers)?;
        match (answer.status, answer.retry_after) {
            (200..=299, _) => {
                let id = answer.body["id"]
                    .as_str()
                    .context("the server's answer has no id")?;
                Ok(Posted::Accepted(id.to_owned()))
            }
            (429 | 503, Some(seconds)) => Ok(Posted::Later {
                wait: Duration::from_secs(seconds),
                message: answer.refusal(),
            }),
            _ => bail!("the server refused the submission: {}", answer.refusal()),
        }
    }

    /// Reads a resource; `None` when there is none.
    ///
    /// # Errors
    /// When the server cannot be reached or fails.
    pub(crate) fn get<T: DeserializeOwned>(&self, path: &str) -> anyhow::Result<Option<T>> {
        match self.ask("GET", path, None, &[])? {
            answer if answer.status == 404 => Ok(None),
            answer => answer.read().map(Some),
        }
    }

    /// Makes any request.
    ///
    /// # Errors
    /// When the server cannot be reached.
    pub(crate) fn ask(
        &self,
        method: &str,
        path: &str,
        body: Option<&Value>,
        headers: &[(&str, &str)],
    ) -> anyhow::Result<Answer> {
        let mut request = ureq::http::Request::builder()
            .method(method)
            .uri(format!("{}{path}", self.base))
            .header("Content-Type", "application/json");
        let user = self.user.as_deref().map(|user| ("X-Gavel-User", user));
        for (name, value) in headers.iter().copied().chain(user) {
            request = request.header(name, value);
        }
        if let Some(key) = &self.key {
            request = request.header("Authorization", key);
        }
        let response = match body {
            Some(body) => self.agent.run(request.body(body.to_string())?),
            None => self.agent.run(request.body(())?),
        };
        let mut response = response.with_context(|| format!("failed to reach {}", self.base))?;
        let retry_after = response.headers().get("retry-after");
        let retry_after = retry_after.and_then(|value| value.to_str().ok()?.parse().ok());
        let status = response.status().as_u16();
        let body = response.body_mut().with_config().limit(ANSWER_CAP);
        let body = match status {
            200..=202 => body
                .read_json()
                .context("the server's answer is not JSON")?,
            _ => body.read_json().unwrap_or_default(),
        };
        Ok(Answer {
            status,
            body,
            retry_after,
        })
    }
}

/// Trusts the authorities of this machine, or those of `SSL_CERT_FILE`, as the WebSocket does.
pub(crate) fn tls() -> TlsConfig {
    // It fails where that was done before.
    let _ = rustls::crypto::ring::default_provider().install_default();
    let found = rustls_native_certs::load_native_certs().certs;
    let roots = found
        .iter()
        .map(|der| Certificate::from_der(der).to_owned());
    TlsConfig::builder().root_certs(roots.into()).build()
}
