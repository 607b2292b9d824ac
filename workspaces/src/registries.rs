//! The setting `workspaces.registries`: the hosts from which builds may download packages.

mod clients;

use std::collections::BTreeMap;

use url::Url;

use crate::egress_proxy;

const MAX_ENTRIES: usize = 100;

/// The name of each public registry, and the hosts that its clients use.
const PUBLIC: [(&str, &[&str]); 6] = [
    ("npm", &["registry.npmjs.org", "registry.yarnpkg.com"]),
    ("pypi", &["pypi.org", "files.pythonhosted.org"]),
    ("maven", &["repo.maven.apache.org", "repo1.maven.org"]),
    (
        "gradle",
        &[
            "plugins.gradle.org",
            "plugins-artifacts.gradle.org",
            "services.gradle.org",
        ],
    ),
    ("cargo", &["index.crates.io", "static.crates.io"]),
    ("go", &["proxy.golang.org", "sum.golang.org"]),
];

/// The registries and mirrors that the operator allows.
#[derive(Clone, Debug, Default)]
pub struct AllowedPackageRegistries {
    /// The allowed hosts other than mirrors, in the form of a profile's `hosts`.
    pub(crate) hosts: Vec<String>,
    /// The URLs of mirrors by registry name. Each ends with a slash.
    mirrors: BTreeMap<&'static str, Url>,
}

impl AllowedPackageRegistries {
    /// Parses the setting. An error does not quote the entry, which might contain a password.
    pub fn parse(entries: &[String]) -> Result<Self, String> {
        if entries.len() > MAX_ENTRIES {
            return Err(format!("must have at most {MAX_ENTRIES} entries"));
        }
        let mut all = Self::default();
        for (entry, number) in entries.iter().zip(1..) {
            all.add(entry)
                .map_err(|why| format!("entry {number}: {why}"))?;
        }
        Ok(all)
    }

    fn add(&mut self, entry: &str) -> Result<(), &'static str> {
        let (name, url) = entry
            .split_once('=')
            .map_or((entry, None), |it| (it.0, Some(it.1)));
        let name = name.trim().to_ascii_lowercase();
        let hosts = match (PUBLIC.iter().find(|it| it.0 == name), url) {
            (Some((name, _)), Some(url)) => {
                let earlier = self.mirrors.insert(name, mirror(url)?);
                return earlier.map_or(Ok(()), |_| Err("this registry already has a mirror"));
            }
            (Some((_, hosts)), None) => hosts.to_vec(),
            (None, None) if name == "all" => PUBLIC.map(|it| it.1).concat(),
            (None, None) if is_host(&name) => vec![name.as_str()],
            _ => {
                return Err(
                    "expected all, a registry (npm, pypi, maven, gradle, cargo or go), a mirror such as npm=https://mirror.example.org/npm, or a host name",
                );
            }
        };
        self.hosts.extend(hosts.into_iter().map(str::to_owned));
        Ok(())
    }

    /// Whether this is the address of a mirror, which does not have to be public.
    pub(crate) fn is_mirror(&self, host: &str, port: u16) -> bool {
        self.mirrors
            .values()
            .any(|it| it.host_str() == Some(host) && it.port_or_known_default() == Some(port))
    }

    pub(crate) fn has_https_mirror(&self) -> bool {
        self.mirrors.values().any(|it| it.scheme() == "https")
    }

    /// Returns the mirrors on the host's loopback interface by port. Clients bypass the proxy for
    /// those, so their ports have to be forwarded.
    pub(crate) fn on_loopback(&self) -> BTreeMap<u16, &Url> {
        self.mirrors
            .values()
            .filter(|it| is_loopback(it))
            .filter_map(|it| Some((it.port_or_known_default()?, it)))
            .collect()
    }
}

/// Returns the name of the public registry that uses this host.
pub(crate) fn name_of(host: &str) -> Option<&'static str> {
    PUBLIC.iter().find(|it| it.1.contains(&host)).map(|it| it.0)
}

fn is_loopback(url: &Url) -> bool {
    matches!(url.host_str(), Some("localhost" | "127.0.0.1"))
}

/// A host needs a dot or a port, so that a misspelt registry name is not taken for one.
fn is_host(entry: &str) -> bool {
    let (name, port) = entry.split_once(':').unwrap_or((entry, "443"));
    let name = name.strip_prefix("*.").unwrap_or(name);
    entry.contains(['.', ':'])
        && port.parse::<u16>().is_ok()
        && (1..=253).contains(&name.len())
        && is_made_of(name, "-._")
}

fn is_made_of(text: &str, punctuation: &str) -> bool {
    text.chars()
        .all(|it| it.is_ascii_alphanumeric() || punctuation.contains(it))
}

fn mirror(text: &str) -> Result<Url, &'static str> {
    let url = Url::parse(&format!("{}/", text.trim().trim_end_matches('/')))
        .ok()
        .filter(|it| ["http", "https"].contains(&it.scheme()) && text.len() <= 2000)
        .ok_or("a mirror must be an http:// or https:// URL of at most 2000 bytes")?;
    if !url.username().is_empty() || url.password().is_some() {
        return Err("a mirror's URL must not contain credentials, because builds can read it");
    }
    // The URL is written into XML, TOML and Groovy without escaping.
    if !is_made_of(url.as_str(), "-._~:/[]%+@") {
        return Err(
            "a mirror's URL must have no query, and special characters must be percent-encoded",
        );
    }
    if is_loopback(&url) && url.port() == Some(egress_proxy::PORT) {
        return Err("port 3128 on loopback belongs to the egress proxy");
    }
    Ok(url)
}
