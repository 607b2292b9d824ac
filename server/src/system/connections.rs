//! Limits the connections of all listeners, so that clients cannot take the descriptors that the
//! store and judging need.

use std::fmt;

use actors::descriptors::DescriptorLimit;
use gavel_config::model::Config;

/// The runtime of an HTTP worker, and the connection by which its limit is rounded up.
const PER_WORKER: usize = 8;
/// Each listener takes this many connections, however low the limit is.
const MIN_CONNECTIONS: usize = 8;
/// One in this many connections is reserved for requests that are no WebSocket sessions.
const RESERVED_ONE_IN: usize = 10;

/// The limit that refuses a further connection or session. It is shown to clients, so it has no
/// numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LimitCause {
    /// The setting `http.max_connections`.
    MaxConnections,
    /// The setting `websocket.max_sessions`.
    MaxSessions,
    /// The hard limit of open files.
    OpenFiles,
}

impl fmt::Display for LimitCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::MaxConnections => "the setting http.max_connections",
            Self::MaxSessions => "the setting websocket.max_sessions",
            Self::OpenFiles => {
                "the server's hard limit of open files, which its operator can raise with \
                 LimitNOFILE or ulimit"
            }
        })
    }
}

/// The most connections that each listener has open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConnectionLimits {
    /// Those that a listener of the API serves, including sessions.
    pub api: usize,
    /// What sets `api`.
    pub api_cause: LimitCause,
    /// The descriptors that those connections may use together.
    pub api_descriptors: usize,
    /// The WebSocket sessions among them.
    pub sessions: usize,
    /// What sets `sessions`.
    pub sessions_cause: LimitCause,
    /// Those that it accepts in addition, to refuse them.
    pub refused: usize,
    /// Those to apps.
    pub apps: usize,
    /// Those of cluster members to a gateway, or of probes to a judgehost.
    pub members: usize,
}

impl ConnectionLimits {
    /// The descriptors of a session: a socket, and its duplicate for timeouts.
    pub const PER_SESSION: usize = 2;
    /// The descriptors of any other connection, which may also upload or download a file.
    pub const PER_CONNECTION: usize = 3;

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
            / Self::PER_CONNECTION;
        let share = |max| (all / 16).clamp(MIN_CONNECTIONS, max);
        let apps = share(2048);
        let members = share(1024);
        let refused = share(64);
        let in_use = apps + if config.amqp.is_on() { members } else { 0 };
        let requests = (all.saturating_sub(in_use) / listeners).saturating_sub(refused);
        let api_descriptors = requests.max(MIN_CONNECTIONS) * Self::PER_CONNECTION;

        // The most connections fit if all but the reserved ones are sessions.
        let per_group = (RESERVED_ONE_IN - 1) * Self::PER_SESSION + Self::PER_CONNECTION;
        let fitting = api_descriptors.saturating_mul(RESERVED_ONE_IN) / per_group;
        let (api, api_cause) = match config.http.max_connections {
            configured if configured <= fitting => (configured, LimitCause::MaxConnections),
            _ => (fitting, LimitCause::OpenFiles),
        };
        let unreserved = (api - api.div_ceil(RESERVED_ONE_IN)).max(1);
        let (sessions, sessions_cause) = match config.websocket.max_sessions {
            configured @ 1.. if configured <= unreserved => (configured, LimitCause::MaxSessions),
            _ => (unreserved, api_cause),
        };
        Self {
            api,
            api_cause,
            api_descriptors,
            sessions,
            sessions_cause,
            refused,
            apps,
            members,
        }
    }

    /// Returns how many connections a listener of the API serves if none is a session.
    pub fn without_sessions(&self) -> usize {
        self.api.min(self.api_descriptors / Self::PER_CONNECTION)
    }

    /// Whether the limit of open files allows fewer connections than the settings do.
    pub fn is_lowered(&self) -> bool {
        self.api_cause == LimitCause::OpenFiles || self.without_sessions() < self.api
    }

    /// Returns a limit of open files that lowers no setting. It is a power of two.
    pub fn sufficient_open_files(config: &Config, slots: usize) -> usize {
        let is_enough = |limit: &usize| {
            !Self::from_descriptor_limit(DescriptorLimit(*limit), config, slots).is_lowered()
        };
        let mut limits = (10..usize::BITS).map(|bits| 1 << bits);
        limits.find(is_enough).unwrap_or(usize::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config() -> Config {
        let mut config = Config::default();
        config.http.workers = 2;
        config
    }

    #[test]
    fn connection_limit_leaves_descriptors_for_judging() {
        for limit in [1024, 4096, 20_000, 65_536, usize::MAX].map(DescriptorLimit) {
            let limits = ConnectionLimits::from_descriptor_limit(limit, &config(), 4);
            let others = ConnectionLimits::PER_CONNECTION * (limits.refused + limits.apps);
            assert!(limits.api_descriptors + others <= limit.available_for_connections(4));
            assert_eq!(limits.is_lowered(), limit.0 < 65_536);
        }
        assert_eq!(
            ConnectionLimits::sufficient_open_files(&config(), 4),
            65_536
        );
    }

    #[test]
    fn sessions_cost_two_descriptors_and_know_their_limit() {
        let check = |open_files, max_connections, expected| {
            let mut config = config();
            config.http.max_connections = max_connections;
            let limit = DescriptorLimit(open_files);
            let limits = ConnectionLimits::from_descriptor_limit(limit, &config, 2);
            assert_eq!((limits.sessions, limits.sessions_cause), expected);
        };
        check(1024, 10_000, (123, LimitCause::OpenFiles));
        check(1024, 50, (45, LimitCause::MaxConnections));
        check(65_536, 10_000, (9000, LimitCause::MaxConnections));
    }
}
