//! Limits what one owner's uploads may use: concurrent requests, disk space and time limits.

use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use actors::problems::VersionMark;
use judging::ids::{ContentHash, ProblemId};
use judging::packages::{ProblemPackage, TimeLimit};
use judging::tenants::OPERATOR_TENANT;
use parking_lot::Mutex;
use tokio::sync::{OwnedMutexGuard, OwnedSemaphorePermit, Semaphore};

use super::ProblemError;
use super::footprint::{Footprint, cost};
use crate::{Refusal, Service};

/// The number of archives that one tenant may send at a time. Each may have `http.max_package`.
const ARCHIVES: usize = 2;
/// The number of contest exports that one tenant may download at a time. Each is a temporary file.
const EXPORTS: usize = 4;
/// The number of one owner's import jobs that build tests at a time.
const BUILDS: usize = 2;
/// How long a request waits for the same owner's earlier changes.
const TURN_TIMEOUT: Duration = Duration::from_secs(25);
/// The default time limit of compilers and validators in the package formats.
const DEFAULT_PROGRAM_TIME: Duration = Duration::from_secs(60);

/// The uploads in progress, and the sizes of stored versions.
#[derive(Default)]
pub(crate) struct Uploading {
    tenants: Mutex<HashMap<String, Arc<OfTenant>>>,
}

struct OfTenant {
    archives: Arc<Semaphore>,
    exports: Arc<Semaphore>,
    builds: Arc<Semaphore>,
    turn: Arc<tokio::sync::Mutex<()>>,
    /// Versions never change, so each is measured once.
    sizes: Mutex<HashMap<ProblemId, Size>>,
}

/// The disk space of a problem.
#[derive(Default)]
struct Size {
    footprint: Footprint,
    /// Its versions and their space, if all were on disk. It is measured again when they change.
    settled: Option<(Versions, u64)>,
}

/// The mark tells a version from the same one after a deletion, whose files are other ones.
type Versions = Vec<(ContentHash, Option<VersionMark>)>;

impl Uploading {
    fn of(&self, tenant: &str) -> Arc<OfTenant> {
        let new = || OfTenant {
            archives: Arc::new(Semaphore::new(ARCHIVES)),
            exports: Arc::new(Semaphore::new(EXPORTS)),
            builds: Arc::new(Semaphore::new(BUILDS)),
            turn: Arc::default(),
            sizes: Mutex::default(),
        };
        let mut tenants = self.tenants.lock();
        Arc::clone(
            tenants
                .entry(tenant.to_owned())
                .or_insert_with(|| Arc::new(new())),
        )
    }

    pub(super) fn archive_permit(
        &self,
        tenant: &str,
    ) -> Result<OwnedSemaphorePermit, ProblemError> {
        let permits = Arc::clone(&self.of(tenant).archives);
        permits.try_acquire_owned().map_err(|_| ProblemError::Busy)
    }

    pub(crate) fn export_permit(&self, tenant: &str) -> Result<OwnedSemaphorePermit, ProblemError> {
        let permits = Arc::clone(&self.of(tenant).exports);
        permits
            .try_acquire_owned()
            .map_err(|_| ProblemError::Exporting)
    }

    pub(super) fn build_permits(&self, owner: &str) -> Arc<Semaphore> {
        Arc::clone(&self.of(owner).builds)
    }

    /// Waits until no other request changes a problem of this owner on this server.
    pub(crate) async fn turn(&self, owner: &str) -> Result<OwnedMutexGuard<()>, ProblemError> {
        let turn = Arc::clone(&self.of(owner).turn).lock_owned();
        tokio::time::timeout(TURN_TIMEOUT, turn)
            .await
            .map_err(|_| ProblemError::Busy)
    }
}

impl Service {
    /// Checks that a tenant's new version fits its quota and the server's limits. `pending_bytes`
    /// are those of other versions that will be stored with it. Returns the bytes that it takes
    /// of the quota. Blocks.
    pub(super) fn check_allowance(
        &self,
        owner: &str,
        package: &ProblemPackage,
        pending_bytes: u64,
    ) -> Result<u64, Refusal> {
        if owner == OPERATOR_TENANT {
            return Ok(0);
        }
        self.check_time_limits(package)?;
        let library = &self.problems.library;
        if library.with_inventory(|it| it.has_version(&package.id, package.hash)) {
            return Ok(0);
        }
        library.link_duplicate_files(&package.id, &package.root, &package.known_files);
        self.check_quota(owner, [package], pending_bytes)
    }

    /// Checks that a tenant has room for new versions and for `pending_bytes`. Returns the bytes
    /// that the versions add. Blocks.
    pub(super) fn check_quota<'a>(
        &self,
        owner: &str,
        new: impl IntoIterator<Item = &'a ProblemPackage>,
        pending_bytes: u64,
    ) -> Result<u64, Refusal> {
        let used = self.used_bytes(owner);
        let quota = self.problems.problem_quota;
        let tenant = self.problems.uploading.of(owner);
        let sizes = tenant.sizes.lock();
        let none = Size::default();
        let growth = |it: &ProblemPackage| {
            sizes
                .get(&it.id)
                .unwrap_or(&none)
                .footprint
                .growth(&it.root)
        };
        let added: u64 = new.into_iter().map(growth).sum();
        let needed = added + pending_bytes;
        if used + needed > quota {
            return Err(ProblemError::OverQuota {
                needed,
                used,
                quota,
            }
            .into());
        }
        Ok(added)
    }

    /// Returns the disk space of a tenant's versions. Blocks.
    pub(super) fn used_bytes(&self, owner: &str) -> u64 {
        let library = &self.problems.library;
        let tenant = self.problems.uploading.of(owner);
        let mut sizes = tenant.sizes.lock();
        let problems: HashMap<_, Versions> = library.with_inventory(|all| {
            let versions = |id| {
                let hashes = all.versions(id).into_iter();
                hashes
                    .map(|hash| (hash, all.last_operation(id, hash)))
                    .collect()
            };
            all.problems_of(owner)
                .map(|id| (id.clone(), versions(id)))
                .collect()
        });
        sizes.retain(|id, _| problems.contains_key(id));
        let mut used = 0;
        for (id, versions) in problems {
            let size = sizes.entry(id.clone()).or_default();
            if let Some((_, bytes)) = size
                .settled
                .as_ref()
                .filter(|(known, _)| *known == versions)
            {
                used += bytes;
                continue;
            }
            // Versions that have not arrived probably share most of their files with each other.
            let mut dirs = Vec::new();
            let mut largest_absent = None;
            for &(hash, _) in &versions {
                if let Some(dir) = library.version_dir(&id, hash).filter(|it| it.exists()) {
                    dirs.push(dir);
                } else {
                    let recorded = library.summary(&id, hash).and_then(|it| it.bytes);
                    largest_absent = recorded.max(largest_absent);
                }
            }
            let are_all_here = dirs.len() == versions.len();
            let bytes = size.footprint.measure(dirs);
            size.settled = are_all_here.then_some((versions, bytes));
            used += bytes + largest_absent.unwrap_or(0);
        }
        used
    }

    /// A tenant must not be able to occupy a slot for hours with one run.
    fn check_time_limits(&self, package: &ProblemPackage) -> Result<(), ProblemError> {
        let of_runs = self.problems.ceilings.time;
        let of_programs = of_runs.max(DEFAULT_PROGRAM_TIME);
        let given = match package.time_limit {
            TimeLimit::Given { limit, .. } => limit,
            TimeLimit::Infer(_) => Duration::ZERO,
        };
        let factors = package.language_factors.values().filter_map(|it| it.time);
        let highest = package
            .highest_time_limit(given)
            .mul_f64(factors.fold(1.0, f64::max));
        let limits = [
            ("timeLimitMs (limits.time_limit)", given, of_runs),
            ("the time limit of a testcase or language", highest, of_runs),
            (
                "limits.compilation_time",
                package.limits.compilation_time,
                of_programs,
            ),
            (
                "limits.validation_time",
                package.limits.validation_time,
                of_programs,
            ),
        ];
        match limits.into_iter().find(|(_, asked, max)| asked > max) {
            Some((name, _, max)) => Err(ProblemError::Package {
                code: "package_limits",
                message: format!(
                    "{name} may be at most {} s; see runs.max_time",
                    max.as_secs_f64()
                ),
            }),
            None => Ok(()),
        }
    }
}

/// Returns the disk space that a copy of a directory tree would take, in whole blocks.
pub(super) fn disk_bytes(path: &Path) -> u64 {
    cost(path, |_| true)
}
