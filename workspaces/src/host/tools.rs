//! Mounts the operator's tools in workspaces, and finds out which programs are installed.

use std::path::{Path, PathBuf};

use sandboxes::languages::Catalogue;
use sandboxes::root::{Bind, HostFs};
use sandboxes::workspace::WORK_DIR;

use super::active_sandbox::OWN;
use crate::profiles::Profile;

const NUMBERED: &str = "/opt/tools";
/// Tools are not mounted at, above or below these paths.
const RESERVED: [&str; 7] = [NUMBERED, WORK_DIR, OWN, "/box", "/dev", "/etc", "/proc"];

/// Returns the mounts for `tools` and the value of `PATH`. `root` has the mounts of a native
/// sandbox, and is `None` for an image.
///
/// Every directory appears at `/opt/tools/N`. Installed programs contain absolute paths, so it also
/// appears at its own path, unless it would hide something there.
pub(super) fn mount(tools: &[PathBuf], root: Option<&[Bind]>) -> (Vec<Bind>, String) {
    let mut binds = Vec::new();
    let mut path = Vec::new();
    for (number, host) in tools.iter().enumerate() {
        let bind = |inside| Bind {
            host: host.clone(),
            inside,
            is_directory: true,
        };
        let mut found = bind(format!("{NUMBERED}/{number}").into());
        if is_free(host, root) && !tools[..number].contains(host) {
            binds.push(std::mem::replace(&mut found, bind(host.clone())));
        }
        path.push(found.inside.clone());
        path.extend(programs_of(&found));
        binds.push(found);
    }
    let toolchains = root
        .into_iter()
        .flatten()
        .filter(|it| it.inside.starts_with("/opt") || it.inside.starts_with("/usr/local"));
    path.extend(toolchains.filter_map(programs_of));
    let path = String::from_iter(path.iter().map(|it| format!("{}:", it.display())));
    (binds, path + "/usr/local/bin:/usr/bin:/bin")
}

fn is_free(path: &Path, root: Option<&[Bind]>) -> bool {
    let overlaps = |other: &Path| path.starts_with(other) || other.starts_with(path);
    let hides_root = match root {
        // The root has copies of some files in /var/lib.
        Some(binds) => {
            Path::new("/var/lib").starts_with(path)
                || binds
                    .iter()
                    .any(|it| it.inside != it.host && overlaps(&it.inside))
        }
        None => ["/usr", "/bin", "/lib"]
            .iter()
            .any(|it| path.starts_with(it)),
    };
    !hides_root && !RESERVED.iter().any(|it| overlaps(Path::new(it)))
}

fn programs_of(bind: &Bind) -> Option<PathBuf> {
    if bind.inside.ends_with("bin") {
        return Some(bind.inside.clone());
    }
    bind.host
        .join("bin")
        .is_dir()
        .then(|| bind.inside.join("bin"))
}

/// Returns the host directories that correspond to the `PATH` of a native sandbox.
pub(super) fn on_host(tools: &[PathBuf], catalogue: &Catalogue) -> Vec<PathBuf> {
    let mut all = Vec::from_iter(tools.iter().flat_map(|it| [it.clone(), it.join("bin")]));
    all.extend(HostFs::local().program_directories(catalogue));
    all
}

/// Returns the path of a program in the first directory that has it.
pub(super) fn find(name: &str, directories: &[PathBuf]) -> Option<PathBuf> {
    directories
        .iter()
        .map(|it| it.join(name))
        .find(|it| it.is_file())
}

/// Returns the programs that a profile lacks. The contents of an image are unknown until it runs.
pub(super) fn missing(profile: &Profile, directories: &[PathBuf]) -> Vec<String> {
    profile
        .needs
        .iter()
        .filter(|name| profile.image.is_none() && find(name, directories).is_none())
        .cloned()
        .collect()
}
