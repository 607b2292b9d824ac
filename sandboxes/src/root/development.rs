//! What the root of a workspace has in addition to the root for judging.

use std::path::{Path, PathBuf};

use super::copies::Copies;
use super::host::HostFs;
use super::plan::{RootPlan, Symlink};
use crate::languages::Catalogue;

/// The configuration that development tools need. Maven's `settings.xml` is left out, because it
/// may contain passwords.
const CONFIGURATION: [&str; 6] = [
    "/etc/debian_version",
    "/etc/groovy",
    "/etc/java-*",
    "/etc/maven/logging",
    "/etc/maven/m2.conf",
    "/etc/maven/toolchains.xml",
];

impl RootPlan {
    /// Plans the root of workspaces.
    #[must_use]
    pub fn for_workspaces(host: &HostFs, catalogue: &Catalogue) -> Self {
        let mut plan = Self::of_host(host, catalogue, &[]);
        let mut copies = Copies::default();
        for path in CONFIGURATION
            .iter()
            .flat_map(|pattern| host.expand(pattern))
        {
            copies.add(host, &path);
        }
        for file in copies.into_files() {
            if plan
                .files
                .iter()
                .all(|planned| planned.inside != file.inside)
            {
                plan.files.push(file);
            }
        }
        plan.symlinks.push(Symlink {
            inside: "/etc/mtab".into(),
            target: "/proc/self/mounts".into(),
        });
        plan
    }
}

impl HostFs {
    /// Returns the host directories that may contain the programs of a workspace's root. This is
    /// much faster than planning the root.
    #[must_use]
    pub fn program_directories(&self, catalogue: &Catalogue) -> Vec<PathBuf> {
        let mut homes = vec![PathBuf::from("/usr"), PathBuf::from("/")];
        for language in catalogue.all() {
            homes.extend(
                language
                    .host
                    .paths
                    .iter()
                    .flat_map(|pattern| self.expand(pattern)),
            );
            homes.extend(
                language
                    .host
                    .mounts
                    .iter()
                    .filter_map(|mount| self.mount_source(mount)),
            );
        }
        homes.iter().map(|home| Path::join(home, "bin")).collect()
    }
}
