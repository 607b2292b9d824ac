//! Checks repositories against the allowlist and clones them in a separate sandbox. The host only
//! passes on the resulting archive.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use hyper::body::Bytes;
use sandboxes::root::Bind;
use tokio::sync::Semaphore;
use url::Url;
use uuid::Uuid;

use super::Shared;
use super::failure::Failure;
use super::room::{ActiveSandbox, Limits};
use crate::egress_proxy::EgressProxy;
use crate::link::Refused;
use crate::metered::Meter;
use crate::profiles::{CLONE, Profile};
use crate::state::printable;
use crate::terminal::Terminal;

const MOST_BYTES: usize = 256 << 20;
/// Limits concurrent clones, because each archive is briefly held in memory.
static CLONE_PERMITS: Semaphore = Semaphore::const_new(4);

pub(super) enum Repository {
    Remote(Url),
    Local(PathBuf),
}

#[derive(Clone)]
pub(super) struct Cloned {
    pub(super) archive: Bytes,
    pub(super) commit: String,
}

impl Repository {
    pub(super) fn on_list(asked: &str, list: &[String]) -> Result<Self, Refused> {
        let never = |why: &str| Refused::Never(why.to_owned());
        let path = match Url::parse(asked) {
            Ok(url) if !url.username().is_empty() || url.password().is_some() => {
                return Err(never(
                    "the repository URL must not contain a user name or password, because builds could read it",
                ));
            }
            Ok(url) if url.scheme() == "https" => {
                let below = |entry: &String| {
                    url.as_str().strip_prefix(entry).is_some_and(|rest| {
                        entry.ends_with('/') || rest.is_empty() || rest.starts_with('/')
                    })
                };
                let is_listed = list
                    .iter()
                    .filter(|it| url.port().is_none() || *it != "https://")
                    .any(below);
                return is_listed
                    .then_some(Self::Remote(url))
                    .ok_or(never("this URL is not listed in workspaces.repositories"));
            }
            Ok(url) if url.scheme() == "file" => url.to_file_path().unwrap_or_default(),
            _ if asked.starts_with('/') => asked.into(),
            _ => {
                return Err(never(
                    "the repository must be an https:// URL or an absolute path on the server",
                ));
            }
        };
        let real = path
            .join(".git/")
            .canonicalize()
            .or_else(|_| path.join("").canonicalize())
            .ok();
        let is_listed = |real: &PathBuf| {
            list.iter()
                .filter_map(|it| Path::new(it).canonicalize().ok())
                .any(|it| real.starts_with(it))
        };
        real.filter(is_listed).map(Self::Local).ok_or(never(
            "there is no such repository in the directories listed in workspaces.repositories",
        ))
    }

    pub(super) async fn fetch(self, shared: Arc<Shared>, id: Uuid) -> Result<Cloned, Failure> {
        let _turn = CLONE_PERMITS.acquire().await;
        let mut profile = Profile::clone(&shared.profiles[CLONE]);
        let (url, bind) = match self {
            Self::Local(host) => (
                "file:///repository".to_owned(),
                Some(Bind {
                    host,
                    inside: "/repository".into(),
                    is_directory: true,
                }),
            ),
            Self::Remote(url) => {
                profile.hosts.push(format!(
                    "{}:{}",
                    url.host_str().unwrap_or_default().replace('*', ""),
                    url.port().unwrap_or(443)
                ));
                (url.into(), None)
            }
        };
        let (profile, terminal) = (Arc::new(profile), Terminal::new(None, false, false));
        let (made, master) = shared.supply.make(&profile, bind).await?;
        let master = terminal
            .plug(master)
            .map_err(Failure::step("open the terminal"))?;
        let limits = Limits {
            memory_bytes: profile.memory.0,
            processes: profile.processes,
            cpus: shared.config.cpus.clone(),
        };
        let egress_proxy = EgressProxy {
            id,
            profile: Arc::clone(&profile),
            config: Arc::clone(&shared.config),
            meter: Meter::new(profile.traffic.0),
            requests: 0.into(),
            progress: Box::new(|_| {}),
        };
        let mut room = ActiveSandbox::open(made, limits, egress_proxy)?;
        room.set("REPOSITORY", &url);
        // Remote repositories always need the proxy, even if the operator allows one on localhost.
        ["NO_PROXY", "no_proxy"]
            .iter()
            .for_each(|name| room.set(name, ""));
        let work = async {
            let cloned = tokio::time::timeout(profile.ttl(false).0, clone(&room, &profile)).await;
            room.sandbox.destroy().await;
            cloned.unwrap_or_else(|_| {
                Err(Failure::Described(format!(
                    "it took more than {}",
                    profile.ttl(false)
                )))
            })
        };
        let (cloned, ()) = tokio::join!(work, terminal.pump(master, || {}));
        cloned.map_err(|why| {
            Failure::Described(format!(
                "the repository could not be cloned: {}. {}",
                why.sentence(),
                terminal.lines().join(" ")
            ))
        })
    }
}

async fn clone(room: &ActiveSandbox, profile: &Profile) -> Result<Cloned, Failure> {
    if let code @ 1.. = room.run(&profile.command).await? {
        return Err(Failure::Described(format!("exit code {code}")));
    }
    let commit = room
        .output(&["git", "rev-parse", "--verify", "HEAD"], 100)
        .await?;
    Ok(Cloned {
        commit: printable(&String::from_utf8_lossy(&commit), 64),
        archive: room.collect(MOST_BYTES).await?,
    })
}
