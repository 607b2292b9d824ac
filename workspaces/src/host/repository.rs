//! Checks repositories against the allowlist and clones them in a separate sandbox. The host only
//! passes on the resulting archive.

use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use hyper::body::Bytes;
use parking_lot::Mutex;
use rustix::fs::{Mode, OFlags};
use sandboxes::root::Bind;
use tokio::sync::Semaphore;
use url::Url;
use uuid::Uuid;

use super::Shared;
use super::active_sandbox::{ActiveSandbox, Limits};
use super::failure::Failure;
use super::throttling::within;
use crate::egress_proxy::EgressProxy;
use crate::link::Refused;
use crate::metered::Meter;
use crate::profiles::{CLONE, Profile};
use crate::state::sanitize_and_truncate;
use crate::terminal::Terminal;

const CHECKOUT: &str = include_str!("checkout.sh");
const MAX_BYTES: usize = 256 << 20;
/// Limits concurrent clones, because each archive is briefly held in memory.
static CLONE_PERMITS: Semaphore = Semaphore::const_new(4);

pub(super) enum Repository {
    Remote(Url),
    /// A git directory, and the name of one of its linked work trees.
    Local(PathBuf, Option<String>),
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
        let real = real.filter(is_listed).ok_or(never(
            "there is no such repository in the directories listed in workspaces.repositories",
        ))?;
        let Some(linked) = linked_directory(&real) else {
            return Ok(Self::Local(real, None));
        };
        let linked = linked.canonicalize().unwrap_or_default();
        let (common, work_tree) = match linked.parent().filter(|it| it.ends_with("worktrees")) {
            Some(all) => (all.parent(), linked.file_name()),
            None => (Some(&*linked), None),
        };
        let common = common.map(Path::to_owned).filter(is_listed).ok_or(never(
            "the main repository of this work tree is not listed in workspaces.repositories",
        ))?;
        Ok(Self::Local(
            common,
            work_tree.map(|it| it.to_string_lossy().into_owned()),
        ))
    }

    /// Adapts the clone profile to this repository, and returns the mount that it needs.
    fn prepare(self, profile: &mut Profile, list: &[String]) -> Option<Bind> {
        profile.clones = true;
        let mut set = |name: &str, value: &str| profile.env.insert(name.into(), value.into());
        match self {
            Self::Local(host, work_tree) => {
                set("REPOSITORY", "file:///repository");
                set("WORK_TREE", &work_tree.unwrap_or_default());
                Some(Bind {
                    host,
                    inside: "/repository".into(),
                    is_directory: true,
                })
            }
            Self::Remote(url) => {
                set("REPOSITORY", url.as_str());
                // The proxy is needed even if the operator allows a repository on localhost.
                set("NO_PROXY", "");
                set("no_proxy", "");
                // A redirect may lead to any host that the caller could have named.
                let urls = list.iter().map(String::as_str).chain([url.as_str()]);
                profile.hosts.extend(urls.filter_map(host_entry));
                None
            }
        }
    }

    pub(super) async fn fetch(
        self,
        shared: Arc<Shared>,
        members: Vec<Uuid>,
        git_ref: Option<String>,
    ) -> Result<Cloned, Failure> {
        let _turn = CLONE_PERMITS.acquire().await;
        let mut profile = Profile::clone(&shared.profiles[CLONE]);
        let bind = self.prepare(&mut profile, &shared.config.repositories);
        profile.env.extend(git_ref.map(|it| ("REF".to_owned(), it)));
        let profile = Arc::new(profile);
        let terminal = Terminal::new(None, false, false);
        let (made, master) = shared.supply.make(&profile, bind).await?;
        let master = terminal
            .plug(master)
            .map_err(Failure::step("open the terminal"))?;
        let limits = Limits {
            memory_bytes: profile.memory.0,
            processes: profile.processes,
            cpus: shared.config.cpus.clone(),
        };
        let refusal = Arc::new(Mutex::new(None));
        let noted = Arc::clone(&refusal);
        let egress_proxy = EgressProxy {
            id: members[0],
            profile: Arc::clone(&profile),
            config: Arc::clone(&shared.config),
            meter: Meter::new(profile.traffic.0),
            requests: 0.into(),
            progress: Box::new(|_| {}),
            refused: Box::new(move |why| *noted.lock() = Some(why.to_owned())),
        };
        let sandbox = ActiveSandbox::open(made, limits, egress_proxy).await?;
        let work = async {
            let cloned = tokio::select! {
                cloned = within(&sandbox.sandbox, profile.ttl(false).0, clone(&sandbox, &profile)) => cloned,
                () = shared.report_starvation(&sandbox.sandbox, &members) => None,
            };
            sandbox.sandbox.destroy().await;
            cloned.unwrap_or_else(|| {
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
                refusal.lock().take().unwrap_or_else(|| why.full_message()),
                terminal.lines().join(" ")
            ))
        })
    }
}

/// Returns the entry for a profile's `hosts` that allows the host of a URL prefix.
fn host_entry(prefix: &str) -> Option<String> {
    if prefix == "https://" {
        return Some("*:443".to_owned());
    }
    let url = Url::parse(prefix).ok()?;
    let host = url.host_str()?.replace('*', "");
    Some(format!("{host}:{}", url.port().unwrap_or(443)))
}

/// Reads the `.git` file of a linked work tree or a submodule; see gitrepository-layout(5).
fn linked_directory(work_tree: &Path) -> Option<PathBuf> {
    let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    let file = rustix::fs::open(work_tree.join(".git"), flags, Mode::empty()).ok()?;
    let text = std::io::read_to_string(std::fs::File::from(file).take(4096)).ok()?;
    Some(work_tree.join(text.strip_prefix("gitdir: ")?.trim_end()))
}

async fn clone(sandbox: &ActiveSandbox, profile: &Profile) -> Result<Cloned, Failure> {
    let checkout = ["sh", "-ec", CHECKOUT].map(str::to_owned);
    for command in [&profile.command[..], &checkout] {
        if let code @ 1.. = sandbox.run(command).await? {
            return Err(Failure::Described(format!("exit code {code}")));
        }
    }
    let commit = sandbox
        .output(&["git", "rev-parse", "--verify", "HEAD"], 100)
        .await?;
    Ok(Cloned {
        commit: sanitize_and_truncate(&String::from_utf8_lossy(&commit), 64),
        archive: sandbox.collect(MAX_BYTES).await?,
    })
}
