//! Broker addresses and credentials. No type here prints a secret.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use lapin::uri::AMQPUri;

use super::BrokerError;

/// A secret string. `Debug` and `Display` print asterisks.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(String);

impl Secret {
    /// Wraps a secret, for example the content of a password file.
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// Returns the secret in plain text.
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}

impl fmt::Display for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}

/// The URL of one node. `Debug` and `Display` leave out user, password and query.
#[derive(Clone, PartialEq, Eq)]
pub struct NodeUrl(AMQPUri);

impl NodeUrl {
    /// Parses `amqp://user:password@host:port/vhost` or `amqps://…`.
    ///
    /// # Errors
    /// Returns [`BrokerError::Url`], which does not include the URL.
    pub fn parse(text: &str) -> Result<Self, BrokerError> {
        let wrong = |reason: &str| BrokerError::Url {
            reason: reason.to_owned(),
        };
        let text = text.trim();
        let Some((scheme, rest)) = text.split_once("://") else {
            return Err(wrong(
                "it must look like amqp://user:password@host:5672/vhost",
            ));
        };
        if scheme != "amqp" && scheme != "amqps" {
            // The text before "://" could be a password, so the error does not quote it.
            return Err(wrong("the scheme must be amqp or amqps"));
        }
        let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
        let host = authority.rsplit('@').next().unwrap_or_default();
        if host.is_empty() || host.starts_with(':') {
            return Err(wrong(
                "it names no host (is a character of the password not percent-encoded?)",
            ));
        }
        let mut uri: AMQPUri = text.parse().map_err(|_| {
            wrong("user, host, port or vhost cannot be read (special characters of a password must be percent-encoded)")
        })?;
        // Operators write a bare slash for the default virtual host, but lapin parses it as an
        // empty name.
        if uri.vhost.is_empty() {
            "/".clone_into(&mut uri.vhost);
        }
        // lapin ignores a host that is an IPv4 or IPv6 address and would connect to localhost.
        let bare = host_of(host);
        if uri.authority.host != bare {
            bare.clone_into(&mut uri.authority.host);
        }
        Ok(Self(uri))
    }

    /// Returns `host:port` for use in messages.
    pub fn host_and_port(&self) -> String {
        format!("{}:{}", self.0.authority.host, self.0.authority.port)
    }

    /// Returns this URL with another port.
    pub(super) fn at(&self, port: u16) -> Self {
        let mut there = self.clone();
        there.0.authority.port = port;
        there
    }

    pub(crate) fn uri(&self) -> &AMQPUri {
        &self.0
    }
}

/// The host of `host:port`, without the brackets of an IPv6 address.
fn host_of(authority: &str) -> String {
    let host = match authority.strip_prefix('[') {
        Some(rest) => rest.split(']').next().unwrap_or_default(),
        None => authority.split(':').next().unwrap_or_default(),
    };
    host.to_ascii_lowercase()
}

impl fmt::Display for NodeUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let vhost = if self.0.vhost == "/" {
            ""
        } else {
            &self.0.vhost
        };
        write!(f, "{}://{}/{vhost}", self.0.scheme, self.host_and_port())
    }
}

impl fmt::Debug for NodeUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Settings for connecting to the broker.
#[derive(Clone, Debug)]
pub struct BrokerConfig {
    /// The nodes of one cluster.
    pub urls: Vec<NodeUrl>,
    /// Overrides the password in the URLs, so that it can be read from a file.
    pub password: Option<Secret>,
    /// A PEM file with CA certificates to trust instead of the host's.
    pub ca_file: Option<PathBuf>,
    /// Shown in the broker's list of connections, for example `gavel-gateway@host`.
    pub client_name: String,
    /// The heartbeat interval, used to detect dead connections. The leader's connection uses half
    /// of it.
    pub heartbeat: Duration,
}

impl BrokerConfig {
    /// Parses the URLs and uses defaults for all other settings.
    ///
    /// # Errors
    /// [`BrokerError::Url`] or [`BrokerError::NoNodes`].
    pub fn new(urls: &[String], client_name: &str) -> Result<Self, BrokerError> {
        let urls = urls
            .iter()
            .map(|url| NodeUrl::parse(url))
            .collect::<Result<Vec<_>, _>>()?;
        if urls.is_empty() {
            return Err(BrokerError::NoNodes);
        }
        Ok(Self {
            urls,
            password: None,
            ca_file: None,
            client_name: client_name.to_owned(),
            heartbeat: Duration::from_secs(10),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn check(url: &str, shown: &str, host: &str, vhost: &str) {
        let url = NodeUrl::parse(url).unwrap();
        assert_eq!(url.to_string(), shown);
        assert_eq!(url.uri().authority.host, host);
        assert_eq!(url.uri().vhost, vhost);
    }

    #[test]
    fn urls_are_parsed_and_displayed_without_credentials() {
        check(
            "amqp://u:hunter2@mq.example",
            "amqp://mq.example:5672/",
            "mq.example",
            "/",
        );
        check(
            "amqp://u:hunter2@mq.example/",
            "amqp://mq.example:5672/",
            "mq.example",
            "/",
        );
        check(
            "amqps://u:hunter2@MQ.example:1/judge",
            "amqps://mq.example:1/judge",
            "mq.example",
            "judge",
        );
        check(
            "amqp://u:p%40ss@10.1.2.3:5673/%2f?heartbeat=3",
            "amqp://10.1.2.3:5673/",
            "10.1.2.3",
            "/",
        );
        check("amqp://[::1]:5673", "amqp://::1:5673/", "::1", "/");
    }

    #[test]
    fn no_form_of_a_configuration_shows_a_secret() {
        let urls = [
            "amqp://bob:hunter2@mq/v".to_owned(),
            "amqps://bob:hunter2@mq2?x=hunter2".to_owned(),
        ];
        let mut config = BrokerConfig::new(&urls, "gavel-gateway@here").unwrap();
        config.password = Some(Secret::new("hunter2"));
        for shown in [
            format!("{config:?} {config:#?}"),
            format!("{:?}", super::super::Broker::new(config.clone())),
        ] {
            assert!(shown.contains("mq2:5671"), "{shown}");
            assert!(
                !shown.contains("hunter2") && !shown.contains("bob"),
                "{shown}"
            );
        }
        assert_eq!(
            format!("{} {:?}", Secret::new("x"), Secret::new("x")),
            "*** ***"
        );
    }

    #[test]
    fn wrong_urls_are_refused_without_repeating_them() {
        for url in [
            "",
            "hunter2",
            "hunter2://mq",
            "amqp://",
            "amqp://u:hunter2@",
            "amqp://u:hunter2@mq:port",
            "http://u:hunter2@mq",
            "amqp://u:hunter2@mq?heartbeat=hunter2",
        ] {
            let error = NodeUrl::parse(url).unwrap_err();
            let shown = format!("{error} {error:?}");
            assert!(!shown.contains("hunter2"), "{shown}");
            assert!(matches!(error, BrokerError::Url { .. }), "{url}");
        }
        assert_matches!(BrokerConfig::new(&[], "x"), Err(BrokerError::NoNodes));
    }
}
