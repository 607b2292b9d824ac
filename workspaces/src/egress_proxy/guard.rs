//! Decides which addresses a workspace may connect to. A name is resolved only once, so the
//! connection uses the addresses that were checked.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};

use url::Host;

pub(super) struct Guard<'a> {
    /// The hosts that the profile allows.
    pub(super) hosts: &'a [String],
    /// The non-public hosts and networks that the operator allows.
    pub(super) allow: &'a [String],
    /// How to allow the host if it is not listed.
    pub(super) advice: &'a str,
}

impl Guard<'_> {
    /// Returns the allowed addresses of a host. An unlisted name is not resolved, because the DNS
    /// query could leak data.
    pub(super) async fn addresses<F: Future<Output = io::Result<Vec<IpAddr>>>>(
        &self,
        host: &str,
        port: u16,
        resolve: impl FnOnce(String) -> F,
    ) -> io::Result<Vec<SocketAddr>> {
        let refused =
            |why: &str| io::Error::new(ErrorKind::PermissionDenied, format!("{host}:{port} {why}"));
        let parsed =
            Host::parse(host.trim_end_matches('.')).map_err(|_| refused("is not a valid host"))?;
        let name = parsed.to_string();
        if !self.hosts.iter().any(|entry| lists(entry, &name, port)) {
            return Err(refused(&format!(
                "is not among the hosts of this workspace's profile; {}",
                self.advice
            )));
        }
        let found = match parsed {
            Host::Ipv4(address) => vec![address.into()],
            Host::Ipv6(address) => vec![address.into()],
            Host::Domain(name) => resolve(name).await?,
        };
        let admitted = Vec::from_iter(
            found
                .into_iter()
                .filter(|it| judging::networks::is_address_allowed(self.allow, &name, *it))
                .map(|it| (it, port).into()),
        );
        if admitted.is_empty() {
            Err(refused(&format!(
                "is not public; add {name} to workspaces.allow"
            )))
        } else {
            Ok(admitted)
        }
    }
}

fn lists(entry: &str, name: &str, port: u16) -> bool {
    let entry = entry.to_ascii_lowercase();
    let pattern = entry
        .strip_suffix(&format!(":{port}"))
        .or([80, 443].contains(&port).then_some(&entry));
    pattern.is_some_and(|it| {
        it == "*" || it == name || it.starts_with("*.") && name.ends_with(&it[1..])
    })
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    /// Checks a decision without connecting. `found` is the mock resolver's result. If it is empty,
    /// the resolver must not be called.
    fn check(listed: &str, host: &str, port: u16, found: &str, expected: &str) {
        let guard = Guard {
            hosts: &[listed.to_owned()],
            advice: "",
            allow: &["10.9.0.0/16".to_owned()],
        };
        let resolve = |_| async { Ok(found.split(' ').map(|it| it.parse().unwrap()).collect()) };
        let decided = guard
            .addresses(host, port, resolve)
            .now_or_never()
            .unwrap()
            .unwrap_or_default();
        assert_eq!(
            String::from_iter(decided.iter().map(ToString::to_string)),
            expected,
            "{host}"
        );
    }

    #[test]
    fn private_addresses_are_refused_in_every_spelling() {
        let spellings = "127.0.0.1 127.1 2130706433 0x7f000001 0177.0.0.1 127.0.0.1. %31%32%37.0.0.1 １２７.0.0.1 0 10.0.0.1 172.16.0.1 192.168.1.1 100.64.0.1 \
            169.254.169.254 0xa9.0xfe.0xa9.0xfe [::1] [::] [::ffff:127.0.0.1] [::ffff:a9fe:a9fe] [64:ff9b::a00:1] [2002:7f00:1::] [fe80::1] [fd00:ec2::254]";
        spellings
            .split(' ')
            .for_each(|host| check("*", host, 80, "", ""));
        check(
            "*",
            "inside.example",
            443,
            "127.0.0.1 ::1 ::ffff:10.0.0.1",
            "",
        );
        check(
            "*",
            "both.example",
            443,
            "10.0.0.1 93.184.216.34",
            "93.184.216.34:443",
        );
        check("*", "mirror.example", 443, "10.9.0.1", "10.9.0.1:443");
    }

    #[test]
    fn only_listed_names_and_ports_pass() {
        check(
            "*.a.example",
            "B.A.example.",
            80,
            "93.184.216.34",
            "93.184.216.34:80",
        );
        check(
            "a.example:22",
            "a.example",
            22,
            "93.184.216.34",
            "93.184.216.34:22",
        );
        for (listed, host, port) in [
            ("*.a.example", "ba.example", 80),
            ("a.example", "a.example.b.example", 80),
            ("a.example", "a.example", 22),
            ("a.example:22", "a.example", 80),
        ] {
            check(listed, host, port, "", "");
        }
    }
}
