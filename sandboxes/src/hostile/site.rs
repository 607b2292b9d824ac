//! Describes the target of the attack suite: a backend, a slot, the available languages, and the
//! backend's resources that are visible from the host.

use std::collections::HashMap;
use std::sync::Arc;

use crate::languages::{Catalogue, LanguageState, Toolchain, self_test};
use crate::root::HostFs;
use crate::sandbox::{Backend, Slot};

/// Returns user ids unique to this process. This avoids disturbing a server on the same machine or
/// counting its leftover processes as ours.
#[must_use]
pub fn first_uid() -> u32 {
    2_000_000 + std::process::id() * 8
}

/// The languages that work on a backend, and the reasons why others do not.
#[derive(Clone, Default)]
pub struct Toolchains(HashMap<String, Result<Arc<Toolchain>, String>>);

impl Toolchains {
    /// Runs the self-tests of these languages in sandboxes of `backend`.
    pub async fn from_self_tests<'a>(
        backend: &dyn Backend,
        slot: Slot,
        host: &HostFs,
        catalogue: &Catalogue,
        languages: impl IntoIterator<Item = &'a str>,
    ) -> Self {
        let mut found = Self::default();
        for id in languages {
            if found.0.contains_key(id) {
                continue;
            }
            let state = match catalogue.get(id) {
                Some(language) => self_test(language, host, backend, slot).await,
                None => LanguageState::Off {
                    reason: "no such language".to_owned(),
                },
            };
            let state = match state {
                LanguageState::On { toolchain, .. } => Ok(toolchain),
                LanguageState::Off { reason } => Err(reason),
            };
            found.0.insert(id.to_owned(), state);
        }
        found
    }

    /// Returns the toolchain of a language.
    ///
    /// # Errors
    /// The reason why the language is unavailable.
    pub fn get(&self, id: &str) -> Result<&Arc<Toolchain>, String> {
        match self.0.get(id) {
            Some(Ok(toolchain)) => Ok(toolchain),
            Some(Err(reason)) => Err(reason.clone()),
            None => Err("its self-test was not run".to_owned()),
        }
    }
}

/// The resources of a backend that are visible from the host. All others are inspected from inside
/// the sandbox.
#[derive(Clone, Copy, Debug, Default)]
pub struct HostVisibleResources {
    /// The host uid of the slot's programs.
    pub uid: Option<u32>,
    /// Whether the backend owns the cgroups below `gavel/` that are named after this process.
    pub groups: bool,
    /// Whether the runner's shims are children of this process.
    pub shims: bool,
    /// The host uid of the slot's virtual machines.
    pub machines: Option<u32>,
    /// Whether the backend owns the Docker containers, volumes and networks with this process's
    /// label.
    pub containers: bool,
}

impl HostVisibleResources {
    /// The uid that must have no processes left once the slot's sandbox is destroyed.
    pub(super) fn anybody(self) -> Option<u32> {
        self.uid.or(self.machines)
    }
}

/// A backend to run attacks against.
#[derive(Clone)]
pub struct AttackTarget {
    /// The backend's name, such as `native` or `docker/runc`.
    pub name: String,
    /// The backend.
    pub backend: Arc<dyn Backend>,
    /// The slot whose sandboxes are used.
    pub slot: Slot,
    /// The languages that work on the backend.
    pub toolchains: Toolchains,
    /// The backend's resources that are visible from the host.
    pub host: HostVisibleResources,
    /// Whether CPU limits are enforced to the millisecond.
    pub is_prompt: bool,
    /// Whether memory is accounted for all of a run's processes together and never exceeds the
    /// limit.
    pub is_exact: bool,
    /// How many times slower programs run than on the host. Time limits are multiplied by this.
    pub slowness: u32,
    /// Another site for compiling run-time attacks. It is used if its compiler has the same
    /// version.
    pub compiles: Option<Arc<AttackTarget>>,
}

impl AttackTarget {
    /// Returns the site and toolchain with which to compile a program.
    pub(super) fn maker<'a>(
        &'a self,
        toolchain: &'a Arc<Toolchain>,
    ) -> (&'a Self, &'a Arc<Toolchain>) {
        if let Some(site) = &self.compiles
            && let Ok(theirs) = site.toolchains.get(&toolchain.language().id)
            && (theirs.version(), theirs.variant()) == (toolchain.version(), toolchain.variant())
        {
            return (site, theirs);
        }
        (self, toolchain)
    }
}
