//! Limits the connections of all listeners, so that clients cannot take the descriptors that the
//! store and judging need.

use actors::descriptors::DescriptorLimit;
use gavel_config::model::Config;

/// A socket, its duplicate for timeouts, and a file that is uploaded or downloaded.
const PER_CONNECTION: usize = 3;
/// The runtime of an HTTP worker, and the connection by which its limit is rounded up.
const PER_WORKER: usize = 8;
/// Each listener takes this many connections, however low the limit is.
const MIN_CONNECTIONS: usize = 8;

/// The most connections that each listener has open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConnectionLimits {
    /// Those that a listener of the API serves.
    pub api: usize,
    /// Those that it accepts in addition, to refuse them. Further ones wait to be accepted.
    pub refused: usize,
    /// Those to apps.
    pub apps: usize,
    /// Those of cluster members to a gateway, or of probes to a judgehost.
    pub members: usize,
}

impl ConnectionLimits {
    /// Divides what the store and `slots` slots leave of `limit`.
    pub fn from_descriptor_limit(limit: DescriptorLimit, config: &Config, slots: usize) -> Self {
        let others = [
            config.judge0.listen,
            config.piston.listen,
            config.sandboxfusion.listen,
            config.dify.listen,
            config.jobe.listen,
        ];
        let listeners = 1 + others.iter().flatten().count();
        let workers = match config.http.workers {
            0 => std::thread::available_parallelism().map_or(1, usize::from),
            workers => workers,
        };
        let all = limit
            .available_for_connections(slots)
            .saturating_sub(PER_WORKER * workers * listeners)
            / PER_CONNECTION;
        let share = |max| (all / 16).clamp(MIN_CONNECTIONS, max);
        let apps = share(2048);
        let members = share(1024);
        let refused = share(64);
        let in_use = apps + if config.amqp.is_on() { members } else { 0 };
        let api = (all.saturating_sub(in_use) / listeners).saturating_sub(refused);
        Self {
            api: api.max(MIN_CONNECTIONS).min(config.http.max_connections),
            refused,
            apps,
            members,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connection_limit_leaves_descriptors_for_judging() {
        let mut config = Config::default();
        config.http.workers = 2;
        for limit in [1024, 4096, 20_000, 65_536, usize::MAX].map(DescriptorLimit) {
            let it = ConnectionLimits::from_descriptor_limit(limit, &config, 4);
            assert!(
                PER_CONNECTION * (it.api + it.refused + it.apps)
                    <= limit.available_for_connections(4)
            );
            assert_eq!(it.api == config.http.max_connections, limit.0 >= 65_536);
        }
    }
}
