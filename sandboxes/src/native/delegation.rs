//! Finds where this process may create cgroups in a v2 hierarchy. Root may use the hierarchy's
//! root, unless that would take sandboxes out of its limits. Other users need a delegated cgroup,
//! such as one from systemd's `Delegate=yes`.
//!
//! A cgroup that enables controllers for its children cannot contain processes. A server in a
//! delegated cgroup therefore moves into the child [`ASIDE`]. A server that starts in that child,
//! because another instance has moved its processes there, uses the parent.

use std::path::{Path, PathBuf};

use rustix::fs::Access;

use crate::resources::CgroupLimits;
use crate::sandbox::BackendError;

/// The leaf cgroup into which the server's own processes move.
pub(super) const ASIDE: &str = "gavel-host";

/// The inputs of the decision.
struct HostInfo<'a> {
    /// The hierarchy's mount point. `root` is the cgroup that is mounted there.
    point: &'a Path,
    root: &'a str,
    /// `/proc/self/cgroup`.
    own: &'a str,
    is_root: bool,
    /// Whether an enclosing cgroup limits CPU time or memory.
    is_limited: bool,
}

/// Returns the cgroup below which this server creates its own.
pub(super) fn base(point: &Path, root: &str) -> Result<PathBuf, BackendError> {
    let own =
        std::fs::read_to_string("/proc/self/cgroup").map_err(|source| BackendError::Step {
            step: "read this process's control groups",
            source,
        })?;
    let host_info = HostInfo {
        point,
        root,
        own: &own,
        is_root: rustix::process::geteuid().is_root(),
        is_limited: CgroupLimits::detect() != CgroupLimits::default(),
    };
    choose(&host_info, is_delegated, is_ours)
}

/// Whether systemd has marked the cgroup as delegated.
fn is_delegated(group: &Path) -> bool {
    ["user.delegate", "trusted.delegate"].iter().any(|name| {
        let mut value = [0_u8; 8];
        let length = rustix::fs::getxattr(group, *name, &mut value);
        length.is_ok_and(|length| value[..length] == *b"1")
    })
}

/// Checks that this user can create cgroups, move processes and enable controllers in `group`.
fn is_ours(group: &Path) -> Result<(), String> {
    for name in [".", "cgroup.procs", "cgroup.subtree_control"] {
        rustix::fs::access(group.join(name), Access::WRITE_OK)
            .map_err(|error| format!("{name} cannot be written ({error})"))?;
    }
    let offered = std::fs::read_to_string(group.join("cgroup.controllers")).unwrap_or_default();
    for controller in ["memory", "pids"] {
        if !offered.split_whitespace().any(|word| word == controller) {
            return Err(format!("it has no {controller} controller"));
        }
    }
    Ok(())
}

fn choose(
    host_info: &HostInfo<'_>,
    delegated: impl Fn(&Path) -> bool,
    ours: impl Fn(&Path) -> Result<(), String>,
) -> Result<PathBuf, BackendError> {
    let own = own_group(host_info);
    if host_info.is_root {
        // At the root of the hierarchy, programs would escape the limits of a pod or a service.
        let must_stay_inside = |own: &Path| host_info.is_limited && ours(own).is_ok();
        let own = own.filter(|own| delegated(own) || must_stay_inside(own));
        return Ok(own.unwrap_or_else(|| host_info.point.to_owned()));
    }
    let missing = |reason: String| BackendError::Missing {
        mechanism: "delegated control group",
        reason: format!("{reason}; {DELEGATE}"),
    };
    let own = own.ok_or_else(|| {
        missing("this process's own group is not in the mounted hierarchy".to_owned())
    })?;
    match ours(&own) {
        Ok(()) => Ok(own),
        Err(reason) => Err(missing(format!(
            "{} is not delegated to this user: {reason}",
            own.display()
        ))),
    }
}

/// Instructions for getting a delegated cgroup.
pub(super) const DELEGATE: &str = "run it as a systemd service with Delegate=yes (deploy/systemd/gavel.service), try it out with: \
     systemd-run --user --scope -p Delegate=yes gavel ..., or run it as root";

/// Returns this process's cgroup, or its parent if the process is in `ASIDE`.
fn own_group(host_info: &HostInfo<'_>) -> Option<PathBuf> {
    let path = host_info
        .own
        .lines()
        .find_map(|line| line.strip_prefix("0::"))?;
    let path = Path::new(path);
    let path = match path.file_name() {
        Some(name) if name == ASIDE => path.parent()?,
        _ => path,
    };
    let below = path.strip_prefix(host_info.root).ok()?;
    // Joining an empty path would add a trailing slash.
    Some(if below.as_os_str().is_empty() {
        host_info.point.to_owned()
    } else {
        host_info.point.join(below)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const POINT: &str = "/sys/fs/cgroup";
    const SERVICE: &str = "0::/system.slice/gavel.service\n";

    fn check(own: &str, root: &str, is_root: bool, usable: bool) -> Result<String, String> {
        let host_info = HostInfo {
            point: Path::new(POINT),
            root,
            own,
            is_root,
            is_limited: false,
        };
        let ours = |_: &Path| match usable {
            true => Ok(()),
            false => Err("it has no pids controller".to_owned()),
        };
        match choose(&host_info, |_| usable, ours) {
            Ok(path) => Ok(path.to_str().unwrap().to_owned()),
            Err(error) => Err(error.to_string()),
        }
    }

    fn at(path: &str) -> Result<String, String> {
        Ok(format!("{POINT}{path}"))
    }

    #[test]
    fn unprivileged_user_gets_its_delegated_cgroup() {
        let unit = "/system.slice/gavel.service";
        assert_eq!(check(SERVICE, "/", false, true), at(unit));
        let aside = format!("0::{unit}/gavel-host\n");
        assert_eq!(check(&aside, "/", false, true), at(unit));
        // In a container with its own cgroup namespace.
        assert_eq!(check("0::/\n", "/", false, true), at(""));
        assert_eq!(check("0::/gavel-host\n", "/", false, true), at(""));
        // Only a subtree of the hierarchy is mounted.
        assert_eq!(
            check(SERVICE, "/system.slice", false, true),
            at("/gavel.service")
        );
    }

    #[test]
    fn undelegated_cgroup_is_refused_with_advice() {
        let error = check(SERVICE, "/", false, false).unwrap_err();
        assert!(
            error.starts_with("delegated control group is not available"),
            "{error}"
        );
        assert!(
            error
                .contains("gavel.service is not delegated to this user: it has no pids controller"),
            "{error}"
        );
        assert!(error.contains("Delegate=yes"), "{error}");
        let outside = check("0::/elsewhere\n", "/system.slice", false, true).unwrap_err();
        assert!(
            outside.contains("not in the mounted hierarchy"),
            "{outside}"
        );
        let mixed = check("2:memory:/x\n", "/", false, true).unwrap_err();
        assert!(mixed.contains("not in the mounted hierarchy"), "{mixed}");
    }

    #[test]
    fn root_stays_inside_the_cgroup_of_its_pod() {
        let host_info = HostInfo {
            point: Path::new(POINT),
            root: "/",
            own: "0::/kubepods/pod/judge\n",
            is_root: true,
            is_limited: true,
        };
        let base = choose(&host_info, |_| false, |_| Ok(())).unwrap();
        assert_eq!(base, Path::new(POINT).join("kubepods/pod/judge"));
    }

    #[test]
    fn root_uses_the_root_cgroup_unless_its_service_has_its_own() {
        assert_eq!(check(SERVICE, "/", true, false), at(""));
        assert_eq!(
            check(SERVICE, "/", true, true),
            at("/system.slice/gavel.service")
        );
        assert_eq!(check("0::/\n", "/", true, true), at(""));
    }
}
