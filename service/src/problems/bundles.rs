//! Stages the problem packages inside a contest package. All are read before any is stored.

use std::fs::File;
use std::path::{Path, PathBuf};

use judging::definitions::{Editor, ProblemBody};
use judging::ids::ProblemId;
use judging::packages::report::ImportOrigin;
use judging::packages::{self, AllowedDeviations, Originals, ProblemPackage, archives};

use super::quota::disk_bytes;
use super::sources::{BuiltVersion, broken};
use super::uploading::Turn;
use super::{
    ConvertedProblem, PendingVersion, ProblemImportOptions, ReceivedArchive, UploadMode,
    VersionPrecondition, VersionSource,
};
use crate::{Caller, Refusal, Service};

/// An unpacked contest package. Dropping it removes its files.
pub(crate) struct Bundle {
    _archive: ReceivedArchive,
    pub(crate) root: PathBuf,
    /// What the archives inside it may still unpack to, all together.
    left: archives::ArchiveLimits,
    /// The disk space of the new versions so far.
    staged_bytes: u64,
    /// The number of problems so far whose tests must be built.
    jobs: usize,
    choices: ProblemImportOptions,
}

/// A problem of a contest package that differs from the version in use.
pub(crate) enum BundledProblem {
    Ready(PendingVersion),
    /// Its tests must be built by a job.
    Unbuilt(ConvertedProblem),
}

impl Service {
    /// Waits until nobody else changes the problems of a tenant.
    pub(crate) async fn problems_turn(&self, tenant: &str) -> Result<Turn, Refusal> {
        Ok(self.problems.uploading.turn(tenant).await?.into())
    }

    /// Unpacks a contest package. Blocks.
    pub(crate) fn unpack_bundle(
        &self,
        caller: &Caller,
        archive: ReceivedArchive,
        choices: ProblemImportOptions,
    ) -> Result<Bundle, Refusal> {
        let failed = |error| Refusal::internal("open an upload", &error);
        let file = File::open(archive.path());
        let mut left = self.archive_bounds(caller);
        archives::unpack_all(file.map_err(failed)?, &archive.unpacked(), left)?;
        // An archive in an archive must not multiply the compression ratio.
        let packed = disk_bytes(&archive.path()).saturating_mul(left.ratio);
        left.bytes = left.bytes.min(left.free_bytes.saturating_add(packed));
        Ok(Bundle {
            root: archive.unpacked().canonicalize().map_err(failed)?,
            _archive: archive,
            left,
            staged_bytes: 0,
            jobs: 0,
            choices,
        })
    }

    /// Reads the directory or archive `path` of a bundle as a version of a problem. Returns `None`
    /// if that version is in use already. Blocks.
    pub(crate) fn stage_from_bundle(
        &self,
        (bundle, turn): (&mut Bundle, &Turn),
        (id, path): (&ProblemId, &Path),
        time_limit_ms: Option<u32>,
    ) -> Result<Option<BundledProblem>, Refusal> {
        let in_use = self.problems.library.active_version(id);
        let settings = Box::new(ProblemBody {
            time_limit_ms,
            ..ProblemBody::default()
        });
        let source = match self.source_in_bundle(bundle, (id, path), settings)? {
            VersionSource::Converted(problem) if problem.needs_build() => {
                if self.is_imported(&problem)? {
                    return Ok(None);
                }
                bundle.jobs += 1;
                bundle.staged_bytes += disk_bytes(&problem.package());
                self.admit_jobs(self.owner_of(id), bundle.jobs, bundle.staged_bytes)?;
                return Ok(Some(BundledProblem::Unbuilt(problem)));
            }
            source => source,
        };
        let source_format = source.source_format();
        let incoming = self.problems.library.create_staging_dir()?;
        let is_package = source.is_package();
        let current = self.problems.library.get(id);
        let root = incoming.path().join(id.as_str());
        let BuiltVersion {
            staged,
            warnings,
            origin,
        } = self.build_version(source, current.as_deref(), &root)?;
        if let Some(current) = &current
            && self.is_upload_of(current, &staged.package)?
        {
            return Ok(None);
        }
        bundle.staged_bytes +=
            self.check_allowance(self.owner_of(id), &staged.package, bundle.staged_bytes)?;
        let hash = staged.package.hash;
        Ok(Some(BundledProblem::Ready(PendingVersion {
            id: id.clone(),
            files: Some((incoming, staged)),
            base: None,
            expected: in_use.map_or(VersionPrecondition::AbsentOr(hash), |_| {
                VersionPrecondition::Anything
            }),
            visibility: None,
            show_failed_testcase: None,
            is_package,
            source_format,
            source_hash: None,
            mode: UploadMode::default(),
            is_partial: false,
            warnings,
            origin,
            report: None,
            turn: Some(turn.clone()),
        })))
    }

    /// Whether the trial has made `current` of this package, with either form of its test data.
    /// Blocks.
    fn is_upload_of(
        &self,
        current: &ProblemPackage,
        package: &ProblemPackage,
    ) -> Result<bool, Refusal> {
        let originals = Originals::beside(&package.root);
        if current.hash == package.hash || !originals.exist() {
            return Ok(current.hash == package.hash);
        }
        let spare = self.problems.library.create_staging_dir()?;
        let restored = originals.restore(package, &spare.path().join(package.id.as_str()));
        Ok(restored.map_err(broken)?.hash == current.hash)
    }

    /// Extracts a problem, and converts it if it is from another system. Blocks.
    fn source_in_bundle(
        &self,
        bundle: &mut Bundle,
        (id, path): (&ProblemId, &Path),
        settings: Box<ProblemBody>,
    ) -> Result<VersionSource, Refusal> {
        let archive = ReceivedArchive::inside_another(self.problems.library.create_staging_dir()?);
        let remaining = bundle.left.bytes;
        let problem = if path.is_dir() && !formats::find_foreign_problems(path).is_empty() {
            self.convert_dir(
                id.clone(),
                (path, &bundle.root),
                settings,
                &bundle.choices,
                remaining,
            )?
        } else {
            bundle.extract(path, &archive.unpacked())?;
            if formats::find_foreign_problems(&archive.unpacked()).is_empty() {
                let name = id.to_string();
                let file_name = None;
                return Ok(VersionSource::Archive {
                    archive,
                    name,
                    file_name,
                    settings,
                    choices: bundle.choices.clone(),
                    left_out: None,
                });
            }
            let dir = archive.rename_after(id)?;
            self.convert_dir(
                id.clone(),
                (&dir, &dir),
                settings,
                &bundle.choices,
                remaining,
            )?
        };
        let left = remaining.saturating_sub(disk_bytes(&problem.package()));
        bundle.left.bytes = bundle.left.bytes.min(left);
        Ok(VersionSource::Converted(problem))
    }
}

impl Bundle {
    fn extract(&mut self, path: &Path, into: &Path) -> Result<(), Refusal> {
        let failed = |error| Refusal::internal("stage a package", &error);
        if path.is_dir() {
            // The problems of a contest often link to shared headers.
            let leniency = AllowedDeviations {
                linked: vec![self.root.clone()],
                ..AllowedDeviations::for_imported()
            };
            packages::check_attachments(path, &leniency).map_err(broken)?;
            let members = packages::list_package_entries(path, &leniency).map_err(broken)?;
            let lost =
                ImportOrigin::from_uncopied_tests(path, &leniency, &members).map_err(broken)?;
            self.choices.check(&lost, path)?;
            let entries = self.left.entries.checked_sub(members.len());
            self.left.entries = entries.ok_or(archives::ArchiveError::TooMuch {
                what: "entries",
                limit: archives::ArchiveLimits::default().entries as u64,
            })?;
            return Editor::copy(&members, into, true).map_err(failed);
        }
        let unpacked = archives::unpack(File::open(path).map_err(failed)?, into, self.left);
        self.left.bytes = self.left.bytes.saturating_sub(disk_bytes(into));
        Ok(unpacked.map(drop)?)
    }
}
