//! Protects against server-side request forgery (SSRF) by restricting webhooks to public addresses
//! and the operator's allow list.
//!
//! The guard is the HTTP client's resolver. A name is resolved once per connection, so the client
//! connects to the address that was checked.

use std::io;
use std::net::{IpAddr, SocketAddr};

use ureq::unversioned::resolver::{ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::NextTimeout;
use url::{Host, Url};

const NOT_PUBLIC: &str = "the webhook address must be public or listed in webhooks.allow";
const LONGEST_URL: usize = 2000;

/// The names and networks that are allowed although they are not public.
#[derive(Clone, Debug)]
pub(super) struct Guard(Vec<String>);

impl Guard {
    pub(super) fn new(allowed: &[String]) -> Self {
        Self(allowed.to_vec())
    }

    /// Validates a URL without resolving its host, and returns it in normalised form.
    pub(super) fn check(&self, text: &str) -> Result<String, &'static str> {
        let is_sound = |url: &Url| {
            ["http", "https"].contains(&url.scheme())
                && url.as_str().len() <= LONGEST_URL
                && url.as_str().parse::<ureq::http::Uri>().is_ok()
        };
        let url = Url::parse(text)
            .ok()
            .filter(is_sound)
            .ok_or("the webhook address must be an http or https URL of at most 2000 bytes")?;
        let address = match url.host() {
            Some(Host::Ipv4(address)) => address.into(),
            Some(Host::Ipv6(address)) => address.into(),
            Some(Host::Domain(name))
                if name.trim_end_matches('.').rsplit('.').next() == Some("localhost") =>
            {
                IpAddr::from([127, 0, 0, 1])
            }
            _ => return Ok(url.into()),
        };
        self.admits(url.host_str().unwrap_or_default(), address)
            .then(|| url.into())
            .ok_or(NOT_PUBLIC)
    }

    fn admits(&self, host: &str, address: IpAddr) -> bool {
        judging::networks::is_address_allowed(&self.0, host, address)
    }
}

/// A resolver that returns only the addresses that a guard allows.
#[derive(Debug)]
pub(super) struct Guarded<R>(pub(super) Guard, pub(super) R);

impl<R: Resolver> Resolver for Guarded<R> {
    fn resolve(
        &self,
        uri: &ureq::http::Uri,
        config: &ureq::config::Config,
        timeout: NextTimeout,
    ) -> Result<ResolvedSocketAddrs, ureq::Error> {
        let found = self.1.resolve(uri, config, timeout)?;
        let mut admitted = self.empty();
        let admits =
            |address: &&SocketAddr| self.0.admits(uri.host().unwrap_or_default(), address.ip());
        found
            .iter()
            .filter(admits)
            .for_each(|it| admitted.push(*it));
        if admitted.is_empty() {
            return Err(io::Error::other(NOT_PUBLIC).into());
        }
        Ok(admitted)
    }
}

#[cfg(test)]
mod tests {
    //! These tests check decisions only and open no connections.

    use ureq::unversioned::transport::time::Duration;

    use super::*;

    #[derive(Debug)]
    struct Says(&'static str);

    impl Resolver for Says {
        fn resolve(
            &self,
            _: &ureq::http::Uri,
            _: &ureq::config::Config,
            _: NextTimeout,
        ) -> Result<ResolvedSocketAddrs, ureq::Error> {
            let mut all = self.empty();
            self.0
                .split(' ')
                .for_each(|it| all.push(SocketAddr::new(it.parse().unwrap(), 80)));
            Ok(all)
        }
    }

    #[test]
    fn non_public_addresses_are_refused_in_every_notation() {
        let hosts = "127.0.0.1 127.1 2130706433 0x7f000001 0177.0.0.1 0 127.0.0.1. %31%32%37.0.0.1 １２７。０。０。１ LocalHost a.localhost. \
            public.test@10.0.0.1 172.31.0.1 192.168.0.1 169.254.169.254 0xa9fea9fe 100.100.100.200 168.63.129.16 255.255.255.255 [::] [::1] \
            [::ffff:127.0.0.1] [::ffff:a9fe:a9fe] [::10.0.0.1] [64:ff9b::a00:1] [2002:a00:1::] [2001::1] [fe80::1] [fd00:ec2::254] [ff02::1]";
        let guard = Guard::new(&[]);
        for host in hosts.split(' ') {
            assert_eq!(
                guard.check(&format!("http://{host}/")),
                Err(NOT_PUBLIC),
                "{host}"
            );
        }
        for url in ["file:///x", "ftp://public.test/", "public.test", ""] {
            assert!(guard.check(url).is_err(), "{url}");
        }
        assert_eq!(guard.check("HTTP://0x0b.1").unwrap(), "http://11.0.0.1/");
        assert!(guard.check("https://[2a00::1]/").is_ok());
    }

    #[test]
    fn only_permitted_addresses_of_a_host_name_are_used() {
        let check = |allowed: &str, found| {
            let timeout = NextTimeout {
                after: Duration::NotHappening,
                reason: ureq::Timeout::Global,
                per_read: None,
                per_write: None,
            };
            let guarded = Guarded(Guard::new(&[allowed.to_owned()]), Says(found));
            let used = guarded.resolve(
                &"http://hooks.test/".parse().unwrap(),
                &Default::default(),
                timeout,
            );
            used.map_or("none".to_owned(), |all| {
                all.iter().map(|it| it.ip().to_string()).collect()
            })
        };
        assert_eq!(
            check("other.test", "10.0.0.1 ::1 ::ffff:169.254.169.254"),
            "none"
        );
        assert_eq!(check("other.test", "10.0.0.1 11.0.0.1"), "11.0.0.1");
        assert_eq!(check("10.1.0.0/16", "10.0.0.1 10.1.0.1"), "10.1.0.1");
        assert_eq!(check("Hooks.test", "10.0.0.1"), "10.0.0.1");
    }
}
