//! Cluster settings: the RabbitMQ connection and this process's identity in the cluster.

use std::net::SocketAddr;
use std::path::PathBuf;

use judging::submissions::Priority;
use serde::{Deserialize, Serialize, Serializer};

use super::check::Found;
use super::model::one_or_many;
use super::units::{Size, TimeSpan, parse_address};

/// RabbitMQ settings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Amqp {
    /// RabbitMQ node URLs: `amqp://user:password@host:5672/vhost` or `amqps://`. Empty: no cluster.
    /// Passwords are redacted in output.
    #[serde(deserialize_with = "one_or_many", serialize_with = "without_secrets")]
    pub urls: Vec<String>,
    /// File containing the password. Overrides the password in the URLs.
    pub password_file: PathBuf,
    /// PEM file with the CA certificate for the broker. Empty: use the system's CA certificates.
    pub ca_file: PathBuf,
    /// Name prefix of all exchanges and queues.
    pub prefix: String,
    /// RabbitMQ users that may submit for other tenants (header `x-gavel-tenant`).
    #[serde(deserialize_with = "one_or_many")]
    pub trusted_producers: Vec<String>,
    /// Maximum priority per RabbitMQ user: `USER=normal` or `USER=low`. Other users may use `high`.
    #[serde(deserialize_with = "one_or_many")]
    pub(crate) producer_priorities: Vec<String>,
    /// Additional reply queues that a RabbitMQ user may specify, by name prefix: `USER=PREFIX`.
    #[serde(deserialize_with = "one_or_many")]
    pub(crate) producer_replies: Vec<String>,
    /// How long a reply is retried while its queue is absent or full.
    pub reply_retry: TimeSpan,
    /// Disk space for the event stream on each broker node, at least 64KiB. Applies when the stream
    /// is created.
    pub stream_size: Size,
}

impl Default for Amqp {
    fn default() -> Self {
        Self {
            urls: Vec::new(),
            password_file: PathBuf::new(),
            ca_file: PathBuf::new(),
            prefix: ::cluster::topology::DEFAULT_NAME_PREFIX.to_owned(),
            trusted_producers: Vec::new(),
            producer_priorities: Vec::new(),
            producer_replies: Vec::new(),
            reply_retry: TimeSpan::secs(3600),
            stream_size: Size(::cluster::topology::DEFAULT_STREAM_BYTES),
        }
    }
}

/// This process's identity in the cluster, and how members communicate.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Cluster {
    /// Name of this process, unique within its role. Empty: the hostname.
    pub name: String,
    /// Gateways: address that serves packages to judgehosts and other gateways, over TLS. Port 0
    /// picks a free port. Requires `cluster.secret_file`. Only a `gavel serve` that is the sole
    /// gateway can do without it.
    #[serde(deserialize_with = "address", serialize_with = "address_or_nothing")]
    pub listen: Option<SocketAddr>,
    /// Gateways: URL at which other members reach that address. Empty: derived from
    /// `cluster.listen`, which then must not be a wildcard address such as `0.0.0.0`.
    pub advertise: String,
    /// File containing the secret shared by gateways and judgehosts, at least 16 characters.
    pub secret_file: PathBuf,
    /// Gateways: file containing the next or the previous secret during a rotation. It is
    /// accepted, but never sent.
    pub accepted_secret_file: PathBuf,
    /// Judgehosts: gateway URLs (`https://host:port`) to use in addition to those that are
    /// announced.
    #[serde(deserialize_with = "one_or_many")]
    pub gateways: Vec<String>,
    /// Disk space for packages in transit and packages fetched by judgehosts.
    pub package_cache: Size,
    /// Judgehosts: address that serves `/healthz`, `/readyz` and `/metrics`. Empty: disabled.
    #[serde(deserialize_with = "address", serialize_with = "address_or_nothing")]
    pub health: Option<SocketAddr>,
    /// Gateways: become ready without the events that the stream no longer has, if no other gateway
    /// provides a snapshot within 30 seconds. It also ends the wait for absent gateways.
    pub accept_missing_history: bool,
    /// Gateways: stay ready and serve reads without the broker, even if another gateway may be
    /// ahead. Revoked keys and old scoreboards then remain in use until the broker is back.
    pub stale_reads: bool,
}

impl Default for Cluster {
    fn default() -> Self {
        Self {
            name: String::new(),
            listen: None,
            advertise: String::new(),
            secret_file: PathBuf::new(),
            accepted_secret_file: PathBuf::new(),
            gateways: Vec::new(),
            package_cache: Size(20 << 30),
            health: None,
            accept_missing_history: false,
            stale_reads: false,
        }
    }
}

impl Amqp {
    /// Whether a cluster is configured.
    pub fn is_on(&self) -> bool {
        !self.urls.is_empty()
    }

    /// Returns the maximum priority of each listed producer, or `None` if an entry is invalid.
    pub fn max_priority_by_producer(&self) -> Option<Vec<(String, Priority)>> {
        let read = |(user, word): (String, String)| {
            let priority = match word.as_str() {
                "high" => Priority::High,
                "normal" => Priority::Normal,
                "low" => Priority::Low,
                _ => return None,
            };
            Some((user, priority))
        };
        let entries = self.producer_priorities.iter();
        entries.map(|entry| read(of_user(entry)?)).collect()
    }

    /// Returns each producer with a queue name prefix that it may use for replies. Returns `None`
    /// if an entry is invalid or would let a producer send replies to the cluster's own queues.
    pub fn reply_queues(&self) -> Option<Vec<(String, String)>> {
        let is_foreign =
            |name: &str| !self.prefix.starts_with(name) && !name.starts_with(&self.prefix);
        let entries = self.producer_replies.iter();
        let entries = entries.map(|entry| of_user(entry).filter(|(_, name)| is_foreign(name)));
        entries.collect()
    }
}

/// Splits `USER=VALUE`.
fn of_user(entry: &str) -> Option<(String, String)> {
    let (user, value) = entry.split_once('=')?;
    let user = user.trim();
    let value = value.trim();
    (!user.is_empty() && !value.is_empty()).then(|| (user.to_owned(), value.to_owned()))
}

/// Validates the `[amqp]` and `[cluster]` sections.
pub(super) fn problems(amqp: &Amqp, cluster: &Cluster, found: &mut Found) {
    for url in &amqp.urls {
        if let Err(error) = ::cluster::broker::NodeUrl::parse(url) {
            found.add("amqp.urls".to_owned(), error.to_string());
        }
    }
    let sound = |byte: u8| byte.is_ascii_alphanumeric() || b".-_".contains(&byte);
    found.must(
        !amqp.prefix.is_empty() && amqp.prefix.bytes().all(sound) && amqp.prefix.len() <= 64,
        "amqp.prefix",
        "must be 1 to 64 letters, digits, '.', '-' and '_'",
    );
    found.must(
        amqp.max_priority_by_producer().is_some(),
        "amqp.producer_priorities",
        "expected USER=high, USER=normal or USER=low",
    );
    found.must(
        amqp.reply_queues().is_some(),
        "amqp.producer_replies",
        "expected USER=PREFIX, with a queue name prefix that does not overlap amqp.prefix",
    );
    found.must(
        amqp.reply_retry.0 <= TimeSpan::secs(7 * 24 * 3600).0,
        "amqp.reply_retry",
        "must be at most 7 days",
    );
    found.must(
        amqp.stream_size.0 >= 64 << 10,
        "amqp.stream_size",
        "must be at least 64KiB",
    );
    found.must(
        cluster.name.bytes().all(sound) && cluster.name.len() <= 128,
        "cluster.name",
        "must be at most 128 letters, digits, '.', '-' and '_'",
    );
    found.must(
        cluster.listen.is_none() || !cluster.secret_file.as_os_str().is_empty(),
        "cluster.secret_file",
        "must be set when cluster.listen is set: without a secret, anyone who can connect could read the problems",
    );
    let is_named = |file: &PathBuf| !file.as_os_str().is_empty();
    found.must(
        !is_named(&cluster.accepted_secret_file) || is_named(&cluster.secret_file),
        "cluster.accepted_secret_file",
        "requires cluster.secret_file, the secret shared with judgehosts",
    );
    check_urls(cluster, found);
}

fn check_urls(cluster: &Cluster, found: &mut Found) {
    let Cluster {
        advertise,
        gateways,
        ..
    } = cluster;
    let is_url = ::cluster::transfer::wire::is_url;
    found.must(
        gateways.iter().all(|it| is_url(it)),
        "cluster.gateways",
        "expected URLs like https://gateway:8081",
    );
    found.must(
        advertise.is_empty() || is_url(advertise),
        "cluster.advertise",
        "expected a URL like https://gateway:8081",
    );
    found.must(
        !::cluster::transfer::wire::has_wildcard_host(advertise),
        "cluster.advertise",
        "must have a name or address at which other members reach this machine, not a wildcard address",
    );
}

fn without_secrets<S: Serializer>(urls: &[String], serializer: S) -> Result<S::Ok, S::Error> {
    let shown = urls.iter().map(|url| {
        let node = ::cluster::broker::NodeUrl::parse(url);
        node.map_or_else(|_| "***".to_owned(), |node| node.to_string())
    });
    serializer.collect_seq(shown)
}

pub(super) fn address<'de, D: serde::Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<SocketAddr>, D::Error> {
    let text = String::deserialize(deserializer)?;
    if text.is_empty() {
        return Ok(None);
    }
    parse_address(&text)
        .map(Some)
        .map_err(serde::de::Error::custom)
}

pub(super) fn address_or_nothing<S: Serializer>(
    address: &Option<SocketAddr>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    let text = address.map_or_else(String::new, |address| address.to_string());
    serializer.serialize_str(&text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn producer_priorities_and_reply_prefixes_are_validated() {
        let list = |entries: &[&str]| entries.iter().map(|entry| (*entry).to_owned()).collect();
        let check = |priorities: &[&str], replies: &[&str], expected: &[&str]| {
            let amqp = Amqp {
                producer_priorities: list(priorities),
                producer_replies: list(replies),
                ..Amqp::default()
            };
            let mut found = Found::default();
            problems(&amqp, &Cluster::default(), &mut found);
            let keys: Vec<&str> = found.0.iter().map(|(key, _)| key.as_str()).collect();
            assert_eq!(keys, expected, "{priorities:?} {replies:?}");
        };
        check(&["school=low", "club = normal"], &["school=verdicts."], &[]);
        for wrong in ["school", "school=urgent", "=low"] {
            check(&[wrong], &[], &["amqp.producer_priorities"]);
        }
        for wrong in ["school", "school=", "school=gavel.", "school=gavel.v1.job"] {
            check(&[], &[wrong], &["amqp.producer_replies"]);
        }
    }

    #[test]
    fn gateway_urls_need_a_scheme_and_a_host() {
        let check = |url: &str, expected: &[&str]| {
            let cluster = Cluster {
                advertise: url.to_owned(),
                gateways: vec![url.to_owned()],
                ..Cluster::default()
            };
            let mut found = Found::default();
            problems(&Amqp::default(), &cluster, &mut found);
            let keys: Vec<&str> = found.0.iter().map(|(key, _)| key.as_str()).collect();
            assert_eq!(keys, expected, "{url}");
        };
        check("http://gateway:8081", &[]);
        check("https://gateway:8081", &[]);
        for host in ["0.0.0.0:8081", "[::]:8081/", "[::ffff:0.0.0.0]"] {
            check(&format!("http://{host}"), &["cluster.advertise"]);
        }
        check("http://[::1]:8081", &[]);
        check("gateway:8081", &["cluster.gateways", "cluster.advertise"]);
    }

    #[test]
    fn displayed_amqp_settings_hide_passwords() {
        let amqp = Amqp {
            urls: vec![
                "amqp://me:hush@rabbit:5672/vhost".to_owned(),
                "hush".to_owned(),
            ],
            ..Amqp::default()
        };
        let shown = toml::to_string(&amqp).unwrap();
        assert!(
            shown.contains("rabbit:5672") && !shown.contains("hush"),
            "{shown}"
        );
    }
}
