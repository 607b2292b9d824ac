//! Creates the [`RootPlan`] for a toolchain image. Programs see everything except its system
//! directories.

use std::path::{Path, PathBuf};

use super::host::HostFs;
use super::plan::{Bind, RootPlan, Symlink};

/// Top-level directories that the sandbox provides itself, or that programs must not see.
const NOT_SHOWN: [&str; 17] = [
    "boot",
    "box",
    "dev",
    "gavel",
    "home",
    "lost+found",
    "media",
    "mnt",
    "proc",
    "root",
    "run",
    "sbin",
    "srv",
    "sys",
    "tmp",
    "usr",
    "var",
];
/// Exceptions to `NOT_SHOWN`.
const SHOWN: [&str; 2] = ["/usr", "/var/lib"];

impl RootPlan {
    /// Creates a plan that exposes an image except for its system directories. Paths refer to the
    /// image.
    #[must_use]
    pub fn of_image(image: &HostFs) -> Self {
        let mut plan = Self::default();
        let names = image.names("/").into_iter();
        let names = names.filter(|name| !NOT_SHOWN.iter().any(|not| name == *not));
        let paths = names.map(|name| Path::new("/").join(name));
        for path in paths.chain(SHOWN.map(PathBuf::from)) {
            match image.link(&path) {
                Some(target) => plan.symlinks.push(Symlink {
                    inside: path,
                    target,
                }),
                None if image.resolve(&path).is_some() => plan.binds.push(Bind {
                    host: path.clone(),
                    inside: path,
                    is_directory: true,
                }),
                None => {}
            }
        }
        plan.directories = ["/home", "/root", "/var/tmp"].map(PathBuf::from).to_vec();
        plan
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn image_plan_binds_toolchain_directories_only() {
        let image = tempfile::tempdir().unwrap();
        for directory in [
            "usr/bin",
            "etc",
            "opt",
            "var/lib/ghc",
            "proc",
            "root",
            "gavel",
        ] {
            std::fs::create_dir_all(image.path().join(directory)).unwrap();
        }
        std::os::unix::fs::symlink("usr/bin", image.path().join("bin")).unwrap();
        let plan = RootPlan::of_image(&HostFs::rooted_at(image.path()));
        let shown: Vec<_> = plan
            .binds
            .iter()
            .map(|bind| bind.inside.to_str().unwrap())
            .collect();
        assert_eq!(shown, ["/etc", "/opt", "/usr", "/var/lib"]);
        assert_eq!(plan.symlinks[0].inside, Path::new("/bin"));
        assert_eq!(plan.symlinks[0].target, Path::new("usr/bin"));
    }
}
