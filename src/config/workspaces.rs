//! The keys of workspaces and of their apps.

use std::net::SocketAddr;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use workspaces::apps::Addresses;
use workspaces::config::Secret;

use super::check::Found;
use super::model::{Config, one_or_many};
use super::units::{Size, Span, socket_address};

const ROLES: [&str; 6] = ["team", "user", "judge", "service", "admin", "operator"];

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Workspaces {
    /// Who may make one. Empty: nobody.
    #[serde(deserialize_with = "one_or_many")]
    pub(crate) roles: Vec<String>,
    /// How many one person has at once; services and admins are no persons.
    pub(crate) per_user: usize,
    /// How many one tenant has at once.
    pub(crate) per_tenant: usize,
    /// The profiles of a race that names none.
    #[serde(deserialize_with = "one_or_many")]
    pub(crate) contenders: Vec<String>,
    /// How long results and recordings stay after the end.
    pub(crate) keep: Span,
    /// In a cluster: whether this judgehost runs them. The keys below are those of the machine that does.
    pub(crate) host: bool,
    /// A directory with profiles of your own.
    pub(crate) profiles: PathBuf,
    /// CPUs that they have to themselves: `4-7`. Empty: the time that nothing else wants.
    #[serde(deserialize_with = "number_or_text")]
    pub(crate) cpus: String,
    /// Of all together, taken from judging's budget. 0: a quarter of the machine's, which judging may use too.
    pub(crate) memory: Size,
    /// How many run at once; as many more may wait.
    pub(crate) at_once: usize,
    /// What may be cloned: beginnings of addresses, and directories.
    #[serde(deserialize_with = "one_or_many")]
    pub(crate) repositories: Vec<String>,
    /// Directories that all see, read-only. They and their `bin` are in `PATH`.
    #[serde(deserialize_with = "one_or_many")]
    pub(crate) tools: Vec<PathBuf>,
    /// Hosts of profiles that need not be public: names, addresses and networks.
    #[serde(deserialize_with = "one_or_many")]
    pub(crate) allow: Vec<String>,
    /// [What profiles may use without seeing it](#secrets).
    pub(crate) secrets: Vec<Secret>,
    /// Docker's socket, for profiles with an image. Empty: `DOCKER_HOST`, or the usual one.
    pub(crate) docker: String,
}

impl Default for Workspaces {
    fn default() -> Self {
        let list = |all: &[&str]| all.iter().map(ToString::to_string).collect();
        Self {
            roles: list(&ROLES[1..]),
            per_user: 8,
            per_tenant: 100,
            contenders: list(&["elide", "standard"]),
            keep: Span::secs(7 * 86_400),
            host: false,
            profiles: PathBuf::new(),
            cpus: String::new(),
            memory: Size(0),
            at_once: 128,
            repositories: list(&["https://"]),
            tools: Vec::new(),
            allow: Vec::new(),
            secrets: Vec::new(),
            docker: String::new(),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Apps {
    /// Where apps are served; port 0 picks a free one.
    #[serde(deserialize_with = "socket_address")]
    pub(crate) listen: SocketAddr,
    /// How that is reached: `https://*.apps.example.org`. Empty: `http://*.localhost:PORT`.
    pub(crate) url: String,
}

impl Default for Apps {
    fn default() -> Self {
        Self {
            listen: ([127, 0, 0, 1], 0).into(),
            url: String::new(),
        }
    }
}

impl Workspaces {
    /// Those that judging leaves alone.
    pub(crate) fn own_cpus(&self) -> Vec<u32> {
        actors::pool::parse_list(&self.cpus)
    }
}

fn number_or_text<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    Ok(serde_json::Value::deserialize(deserializer)?
        .to_string()
        .replace(['"', '[', ']', ' '], ""))
}

pub(super) fn problems(config: &Config, found: &mut Found) {
    let Config {
        workspaces, apps, ..
    } = config;
    let (own, all) = (workspaces.own_cpus(), actors::pool::allowed_cpus());
    let leaves_one =
        !own.is_empty() && own.len() < all.len() && own.iter().all(|it| all.contains(it));
    found.must(
        workspaces.cpus.is_empty() || leaves_one,
        "workspaces.cpus",
        "some of this machine's CPUs, counted from 0, and not all",
    );
    found.must(
        workspaces
            .roles
            .iter()
            .all(|it| ROLES.contains(&it.as_str())),
        "workspaces.roles",
        "some of team, user, judge, service, admin, operator",
    );
    found.must(
        (1..=1024).contains(&workspaces.at_once),
        "workspaces.at_once",
        "between 1 and 1024",
    );
    found.must(
        workspaces.memory.0 < super::machine::Machine::this().for_programs(),
        "workspaces.memory",
        "less than this machine has for programs",
    );
    found.must(
        workspaces.tools.iter().all(|it| it.is_dir()),
        "workspaces.tools",
        "directories that exist",
    );
    found.must(
        !workspaces.host
            || !config.amqp.is_on()
            || !config.cluster.secret_file.as_os_str().is_empty(),
        "workspaces.host",
        "set together with cluster.secret_file",
    );
    found.must(
        apps.url.is_empty() || Addresses::of(&apps.url).is_some(),
        "apps.url",
        "like https://*.apps.example.org",
    );
    for mistake in workspaces.secrets.iter().filter_map(Secret::mistake) {
        found.add("workspaces.secrets".to_owned(), mistake);
    }
}
