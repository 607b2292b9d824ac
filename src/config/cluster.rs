//! The keys of a cluster: where the broker is, and who one is among the others.

use std::net::SocketAddr;
use std::path::PathBuf;

use judging::submissions::Priority;
use serde::{Deserialize, Serialize, Serializer};

use super::check::Found;
use super::model::one_or_many;
use super::units::{Size, parse_address};

/// The broker.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Amqp {
    /// Nodes of the broker: `amqp://user:password@host:5672/vhost`, or `amqps://`. Empty: no cluster. Shown without secrets.
    #[serde(deserialize_with = "one_or_many", serialize_with = "without_secrets")]
    pub(crate) urls: Vec<String>,
    /// A file with the password, in place of the one in the URLs.
    pub(crate) password_file: PathBuf,
    /// The certificate authority that signed the broker's certificate, PEM. Empty: those of this machine.
    pub(crate) ca_file: PathBuf,
    /// What the name of every exchange and queue begins with.
    pub(crate) prefix: String,
    /// Users of the broker that may submit for other tenants (header `x-gavel-tenant`).
    #[serde(deserialize_with = "one_or_many")]
    pub(crate) trusted_producers: Vec<String>,
    /// The highest priority that messages of a user of the broker may have, `USER=normal` or `USER=low`; those of others may be
    /// `high`.
    #[serde(deserialize_with = "one_or_many")]
    pub(crate) producer_priorities: Vec<String>,
    /// Queues that a user of the broker may have replies sent to besides its own, `USER=BEGINNING` of their names.
    #[serde(deserialize_with = "one_or_many")]
    pub(crate) producer_replies: Vec<String>,
}

impl Default for Amqp {
    fn default() -> Self {
        Self {
            urls: Vec::new(),
            password_file: PathBuf::new(),
            ca_file: PathBuf::new(),
            prefix: ::cluster::topology::PREFIX.to_owned(),
            trusted_producers: Vec::new(),
            producer_priorities: Vec::new(),
            producer_replies: Vec::new(),
        }
    }
}

/// Who one is among the others, and how they talk.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Cluster {
    /// The name of this process, unique among those of its role. Empty: the machine's.
    pub(crate) name: String,
    /// Gateways: where judgehosts and other gateways fetch packages; port 0 picks a free one. Needs `cluster.secret_file`.
    #[serde(deserialize_with = "address", serialize_with = "address_or_nothing")]
    pub(crate) listen: Option<SocketAddr>,
    /// Gateways: the URL of that listener as others reach it. Empty: made from `cluster.listen`.
    pub(crate) advertise: String,
    /// A file with the secret that gateways and judgehosts share, at least 16 characters.
    pub(crate) secret_file: PathBuf,
    /// Gateways: a file with another secret, which judgehosts do not have, for snapshots. Empty: the same secret.
    pub(crate) gateway_secret_file: PathBuf,
    /// Judgehosts: gateways to ask besides those that announce themselves, `http://host:port`.
    #[serde(deserialize_with = "one_or_many")]
    pub(crate) gateways: Vec<String>,
    /// Disk space for packages on their way and for those that judgehosts fetched.
    pub(crate) package_cache: Size,
    /// Judgehosts: where `/healthz`, `/readyz` and `/metrics` are answered. Empty: nowhere.
    #[serde(deserialize_with = "address", serialize_with = "address_or_nothing")]
    pub(crate) health: Option<SocketAddr>,
}

impl Default for Cluster {
    fn default() -> Self {
        Self {
            name: String::new(),
            listen: None,
            advertise: String::new(),
            secret_file: PathBuf::new(),
            gateway_secret_file: PathBuf::new(),
            gateways: Vec::new(),
            package_cache: Size(20 << 30),
            health: None,
        }
    }
}

impl Amqp {
    /// Whether there is a cluster.
    pub(crate) fn is_on(&self) -> bool {
        !self.urls.is_empty()
    }

    /// The highest priority of each producer that has one of its own; `None` when an entry is none.
    pub(crate) fn highest_priorities(&self) -> Option<Vec<(String, Priority)>> {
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

    /// Beginnings of the names of queues, each with the producer that may have replies sent there; `None` when an entry is none, or would
    /// let a producer have something sent among the jobs.
    pub(crate) fn reply_queues(&self) -> Option<Vec<(String, String)>> {
        let is_foreign =
            |name: &str| !self.prefix.starts_with(name) && !name.starts_with(&self.prefix);
        let entries = self.producer_replies.iter();
        let entries = entries.map(|entry| of_user(entry).filter(|(_, name)| is_foreign(name)));
        entries.collect()
    }
}

/// The two sides of `USER=VALUE`.
fn of_user(entry: &str) -> Option<(String, String)> {
    let (user, value) = entry.split_once('=')?;
    let (user, value) = (user.trim(), value.trim());
    (!user.is_empty() && !value.is_empty()).then(|| (user.to_owned(), value.to_owned()))
}

/// What cannot be meant.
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
        "1 to 64 letters, digits, '.', '-' and '_'",
    );
    found.must(
        amqp.highest_priorities().is_some(),
        "amqp.producer_priorities",
        "USER=high, USER=normal or USER=low",
    );
    found.must(
        amqp.reply_queues().is_some(),
        "amqp.producer_replies",
        "USER=BEGINNING, the beginning of names of queues that are not the cluster's own",
    );
    found.must(
        cluster.name.bytes().all(sound) && cluster.name.len() <= 128,
        "cluster.name",
        "at most 128 letters, digits, '.', '-' and '_'",
    );
    found.must(
        cluster.listen.is_none() || !cluster.secret_file.as_os_str().is_empty(),
        "cluster.secret_file",
        "names the file with the cluster's secret: without one anybody who reaches cluster.listen could read the problems",
    );
    let is_named = |file: &PathBuf| !file.as_os_str().is_empty();
    found.must(
        !is_named(&cluster.gateway_secret_file) || is_named(&cluster.secret_file),
        "cluster.gateway_secret_file",
        "comes beside cluster.secret_file, which judgehosts have too",
    );
    let is_url = |url: &String| url.starts_with("http://") || url.starts_with("https://");
    found.must(
        cluster.gateways.iter().all(is_url),
        "cluster.gateways",
        "URLs like http://gateway:8081",
    );
    found.must(
        cluster.advertise.is_empty() || is_url(&cluster.advertise),
        "cluster.advertise",
        "a URL like http://gateway:8081",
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
    fn what_producers_may_do_is_read_and_nothing_lets_them_write_among_the_jobs() {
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
    fn what_is_shown_has_no_secret() {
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
