//! Decides which IP addresses the server may connect to on behalf of untrusted users.

use std::net::IpAddr;
use std::sync::LazyLock;

use ipnet::IpNet;

/// The blocked networks: those that IANA's registries list as not globally reachable, tunnels that
/// can carry such addresses, and Azure's host address. In IPv6, only 2000::/3 is public.
const BLOCKED_NETWORKS: &str = "0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 168.63.129.16 169.254.0.0/16 172.16.0.0/12 192.0.0.0/24 \
    192.0.2.0/24 192.88.99.0/24 192.168.0.0/16 198.18.0.0/15 198.51.100.0/24 203.0.113.0/24 224.0.0.0/3 \
    ::/3 2001::/23 2001:db8::/32 2002::/16 3fff::/20 4000::/2 8000::/1";

/// Parses an IP address or a network such as `10.0.0.0/8`.
pub fn parse_network(text: &str) -> Option<IpNet> {
    let single = || text.parse::<IpAddr>().ok().map(IpNet::from);
    text.parse().ok().or_else(single)
}

/// Returns whether `address`, to which `host` resolves, is public or matches one of the host names
/// and networks in `allowed`.
pub fn is_address_allowed(allowed: &[String], host: &str, address: IpAddr) -> bool {
    static NETWORKS: LazyLock<Vec<IpNet>> = LazyLock::new(|| {
        BLOCKED_NETWORKS
            .split(' ')
            .filter_map(parse_network)
            .collect()
    });
    let address = address.to_canonical();
    let names = |entry: &String| {
        parse_network(entry).map_or(entry.eq_ignore_ascii_case(host), |it| it.contains(&address))
    };
    allowed.iter().any(names) || !NETWORKS.iter().any(|it| it.contains(&address))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_blocked_network_parses() {
        assert!(
            BLOCKED_NETWORKS
                .split(' ')
                .all(|it| parse_network(it).is_some())
        );
    }
}
