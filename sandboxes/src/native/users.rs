//! Chooses the users that programs run as, once when the backend starts.
//!
//! If the server is root or has subordinate uids, each slot gets its own user. Otherwise programs
//! run as the server's user, in a user namespace that maps only that user.

use std::path::{Path, PathBuf};

use runner::protocol::{UserMap, UserMapping};

use crate::sandbox::BackendError;

/// The minimum number of subordinate uids. Each slot needs one, and fewer do not justify running
/// two set-uid programs.
const MIN_SUBORDINATE_UIDS: u32 = 64;
/// The maximum number of subordinate uids used, which exceeds any number of slots.
const MAX_SUBORDINATE_UIDS: u32 = 4096;

/// How the backend obtains users for programs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UidSource {
    /// The server is root and can use any uid.
    Root,
    /// The server is unprivileged and has subordinate uids. Each slot gets one.
    Subordinate {
        /// The first uid of the range on the host.
        first: u32,
        /// The number of uids.
        count: u32,
        #[doc(hidden)]
        mapping: SubordinateMapping,
    },
    /// The server is unprivileged and has no subordinate uids. Programs run as its user, in a user
    /// namespace.
    Single {
        /// Why subordinate uids are unavailable, and how to fix that.
        reason: String,
    },
}

/// The remaining data needed to map subordinate uids.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubordinateMapping {
    newuidmap: PathBuf,
    newgidmap: PathBuf,
    first_gid: u32,
}

/// The inputs of the decision.
#[derive(Clone, Default)]
struct HostInfo {
    uid: u32,
    gid: u32,
    passwd: String,
    subuid: String,
    subgid: String,
    newuidmap: Option<PathBuf>,
    newgidmap: Option<PathBuf>,
    no_new_privileges: bool,
    groups: Vec<u32>,
}

impl HostInfo {
    fn gather() -> Self {
        let read = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
        let program = |name: &str| {
            ["/usr/bin", "/bin", "/usr/local/bin", "/run/wrappers/bin"]
                .iter()
                .map(|dir| Path::new(dir).join(name))
                .find(|path| path.is_file())
        };
        let groups = rustix::process::getgroups().unwrap_or_default();
        Self {
            uid: rustix::process::geteuid().as_raw(),
            gid: rustix::process::getegid().as_raw(),
            passwd: read("/etc/passwd"),
            subuid: read("/etc/subuid"),
            subgid: read("/etc/subgid"),
            newuidmap: program("newuidmap"),
            newgidmap: program("newgidmap"),
            no_new_privileges: rustix::thread::no_new_privs().unwrap_or(false),
            groups: groups
                .into_iter()
                .map(rustix::process::Gid::as_raw)
                .collect(),
        }
    }
}

impl UidSource {
    /// Detects the best available mode. It never falls back to a single user because a configured
    /// better mode fails.
    #[must_use]
    pub fn detect() -> Self {
        Self::choose(&HostInfo::gather())
    }

    fn choose(host_info: &HostInfo) -> Self {
        if host_info.uid == 0 {
            return Self::Root;
        }
        match subordinate(host_info) {
            Ok(mode) => mode,
            Err(reason) => Self::Single { reason },
        }
    }

    /// Returns why this process cannot use this mode, if it cannot.
    pub(super) fn refusal(&self) -> Option<String> {
        match self {
            Self::Single { .. } => groups_in_the_way(&HostInfo::gather()),
            Self::Root | Self::Subordinate { .. } => None,
        }
    }

    /// Converts the mode for the runner's protocol. Uids in the namespace start at `inside`.
    pub(crate) fn users(&self, inside: u32) -> UserMapping {
        match self {
            Self::Root => UserMapping::Host,
            Self::Single { .. } => UserMapping::Single,
            Self::Subordinate {
                first,
                count,
                mapping,
            } => UserMapping::Subordinate(UserMap {
                newuidmap: mapping.newuidmap.display().to_string(),
                newgidmap: mapping.newgidmap.display().to_string(),
                inside,
                first_uid: *first,
                first_gid: mapping.first_gid,
                count: *count,
            }),
        }
    }

    /// Checks that there is a uid for the slot with this index.
    pub(super) fn has_slot(&self, index: u32) -> Result<(), BackendError> {
        match self {
            Self::Subordinate { count, .. } if index >= *count => Err(BackendError::Missing {
                mechanism: "subordinate user",
                reason: format!(
                    "slot {index} needs one and there are {count}; give the daemon's user more in /etc/subuid"
                ),
            }),
            _ => Ok(()),
        }
    }
}

fn subordinate(host_info: &HostInfo) -> Result<UidSource, String> {
    let Some(name) = user_name(host_info) else {
        return Err(format!("user {} has no name in /etc/passwd", host_info.uid));
    };
    let (Some(newuidmap), Some(newgidmap)) = (&host_info.newuidmap, &host_info.newgidmap) else {
        return Err("newuidmap and newgidmap are not installed: apt-get install uidmap".to_owned());
    };
    if host_info.no_new_privileges {
        return Err("no_new_privs is set, which keeps newuidmap from its privileges: NoNewPrivileges=no and none of the \
                    options that imply it".to_owned());
    }
    let range = |text: &str, file: &str| {
        widest(text, &name, host_info.uid).ok_or_else(|| {
            format!(
                "{file} gives {name} fewer than {MIN_SUBORDINATE_UIDS}: \
                 usermod --add-subuids 200000-265535 --add-subgids 200000-265535 {name}"
            )
        })
    };
    let (first, users) = range(&host_info.subuid, "/etc/subuid")?;
    let (first_gid, groups) = range(&host_info.subgid, "/etc/subgid")?;
    Ok(UidSource::Subordinate {
        first,
        count: users.min(groups).min(MAX_SUBORDINATE_UIDS),
        mapping: SubordinateMapping {
            newuidmap: newuidmap.clone(),
            newgidmap: newgidmap.clone(),
            first_gid,
        },
    })
}

fn user_name(host_info: &HostInfo) -> Option<String> {
    let uid = host_info.uid.to_string();
    let line = host_info
        .passwd
        .lines()
        .find(|line| line.split(':').nth(2) == Some(uid.as_str()))?;
    line.split(':').next().map(str::to_owned)
}

/// Returns the user's largest range, if it is large enough. Lines are `name:first:count` or
/// `uid:first:count` (subuid(5)).
fn widest(text: &str, name: &str, uid: u32) -> Option<(u32, u32)> {
    let uid = uid.to_string();
    text.lines()
        .filter_map(|line| {
            let mut fields = line.trim().split(':');
            let who = fields.next()?;
            let first = fields.next()?.parse().ok()?;
            let count = fields.next()?.parse().ok()?;
            (who == name || who == uid).then_some((first, count))
        })
        .filter(|(_, count)| *count >= MIN_SUBORDINATE_UIDS)
        .max_by_key(|(_, count)| *count)
}

/// Reports supplementary groups. In single-user mode they cannot be dropped, so programs would keep
/// the server's.
fn groups_in_the_way(host_info: &HostInfo) -> Option<String> {
    let others: Vec<String> = host_info
        .groups
        .iter()
        .filter(|group| **group != host_info.gid)
        .map(u32::to_string)
        .collect();
    (!others.is_empty()).then(|| {
        format!(
            "the daemon is in other groups ({}), and programs that run as its user would be too",
            others.join(", ")
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn typical_host() -> HostInfo {
        HostInfo {
            uid: 990,
            gid: 990,
            passwd: "root:x:0:0::/root:/bin/sh\ngavel:x:990:990::/var/lib/gavel:/bin/sh\n"
                .to_owned(),
            subuid: "other:100000:65536\ngavel:165536:65536\n".to_owned(),
            subgid: "990:165600:1000\n".to_owned(),
            newuidmap: Some("/usr/bin/newuidmap".into()),
            newgidmap: Some("/usr/bin/newgidmap".into()),
            ..HostInfo::default()
        }
    }

    /// Returns why subordinate uids are unavailable after `change`.
    fn reason(change: impl FnOnce(&mut HostInfo)) -> String {
        let mut host_info = typical_host();
        change(&mut host_info);
        match UidSource::choose(&host_info) {
            UidSource::Single { reason } => reason,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn root_needs_no_subordinate_ids() {
        let host_info = HostInfo {
            uid: 0,
            ..typical_host()
        };
        assert_eq!(UidSource::choose(&host_info), UidSource::Root);
        assert_eq!(UidSource::Root.users(70_000), UserMapping::Host);
    }

    #[test]
    fn subordinate_users_are_preferred() {
        let mode = UidSource::choose(&typical_host());
        let expected = UserMap {
            newuidmap: "/usr/bin/newuidmap".to_owned(),
            newgidmap: "/usr/bin/newgidmap".to_owned(),
            inside: 70_000,
            first_uid: 165_536,
            first_gid: 165_600,
            count: 1000,
        };
        assert_eq!(mode.users(70_000), UserMapping::Subordinate(expected));
        assert!(mode.has_slot(999).is_ok());
        let error = mode.has_slot(1000).unwrap_err().to_string();
        assert!(error.contains("/etc/subuid"), "{error}");
    }

    #[test]
    fn missing_subordinate_ids_are_explained() {
        assert!(reason(|host_info| host_info.newgidmap = None).contains("apt-get install uidmap"));
        assert!(reason(|host_info| host_info.no_new_privileges = true).contains("NoNewPrivileges"));
        assert!(
            reason(|host_info| host_info.subgid.clear()).contains("/etc/subgid gives gavel fewer")
        );
        let few = "gavel:165536:63\ngavel:7:x\n:\n".to_owned();
        assert!(reason(|host_info| host_info.subuid = few).contains("usermod --add-subuids"));
        assert!(reason(|host_info| host_info.passwd.clear()).contains("no name in /etc/passwd"));
    }

    #[test]
    fn supplementary_groups_prevent_single_user_mode() {
        let with = |groups: &[u32]| {
            groups_in_the_way(&HostInfo {
                groups: groups.to_vec(),
                ..typical_host()
            })
        };
        assert_eq!(with(&[]), None);
        assert_eq!(with(&[990]), None);
        assert!(with(&[990, 27]).unwrap().contains("(27)"));
    }
}
