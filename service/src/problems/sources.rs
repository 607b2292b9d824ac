//! Builds the directory of a new version from JSON, from an archive or from an edit.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use actors::problems::{StagedPackage, StagingDir};
use judging::definitions::{Edit, Editor, NewTests, ProblemBody, RequestedSettings, Visibility};
use judging::ids::ProblemId;
use judging::packages::report::ImportOrigin;
use judging::packages::{
    self, AllowedDeviations, Gate, KnownFiles, PackageEntry, ProblemPackage, archives, plain,
};
use judging::tenants::OPERATOR_TENANT;
use tokio::sync::OwnedSemaphorePermit;

use super::{ConvertedProblem, ProblemError, ProblemImportOptions};
use crate::{Caller, Refusal, Scope, Service};

/// What a new version of a problem is made from.
#[expect(clippy::large_enum_variant, reason = "each upload has one")]
pub enum VersionSource {
    /// A whole problem in JSON.
    Json(Box<ProblemBody>),
    /// An unpacked archive for the problem `name`, with settings that override those in it.
    /// `file_name` is what the client called it.
    Archive {
        archive: ReceivedArchive,
        name: String,
        file_name: Option<String>,
        settings: Box<ProblemBody>,
        choices: ProblemImportOptions,
        /// A warning about the other problems of the archive.
        left_out: Option<String>,
    },
    /// A problem of another system that has all its tests.
    Converted(ConvertedProblem),
    /// A change to the version in use.
    Edit { problem: ProblemId, edit: Edit },
}

impl VersionSource {
    /// Whether it is an unpacked archive that is not a plain folder. Blocks.
    pub(super) fn is_package(&self) -> bool {
        let Self::Archive { archive, .. } = self else {
            return false;
        };
        !plain::is_plain_test_folder(&archive.unpacked())
    }

    /// Whether it is an unpacked archive without settings.
    pub(super) fn has_only_tests(&self) -> bool {
        let Self::Archive { archive, .. } = self else {
            return false;
        };
        !packages::has_problem_config_file(&archive.unpacked())
    }

    /// Whether it must keep no part of the version in use.
    fn is_replacement(&self) -> bool {
        match self {
            Self::Archive { choices, .. } => choices.mode.replace.is_some(),
            Self::Converted(problem) => problem.mode.replace.is_some(),
            Self::Json(_) => true,
            Self::Edit { .. } => false,
        }
    }

    pub(super) fn source_format(&self) -> Option<String> {
        match self {
            Self::Converted(problem) => Some(problem.source_format.clone()),
            _ => None,
        }
    }

    pub(super) fn visibility(&self) -> Option<Visibility> {
        self.settings()?.visibility
    }

    /// Returns what is compared with the new version, to warn of unintended effects.
    pub(super) fn requested(&self) -> Option<RequestedSettings> {
        self.settings().map(RequestedSettings::of)
    }

    pub(super) fn settings(&self) -> Option<&ProblemBody> {
        match self {
            Self::Json(body)
            | Self::Archive { settings: body, .. }
            | Self::Edit {
                edit: Edit::Fields(body),
                ..
            } => Some(body),
            Self::Converted(problem) => Some(&problem.settings),
            Self::Edit { .. } => None,
        }
    }
}

/// A new version that has passed the gate.
pub(super) struct BuiltVersion {
    pub(super) staged: StagedPackage,
    pub(super) warnings: Vec<String>,
    /// Set if it was imported, and so gets a report.
    pub(super) origin: Option<ImportOrigin>,
}

/// A place on disk for an archive. Dropping it removes the archive.
pub struct ReceivedArchive {
    dir: StagingDir,
    _permit: Option<OwnedSemaphorePermit>,
}

impl ReceivedArchive {
    /// The file to write the archive to.
    pub fn path(&self) -> PathBuf {
        self.dir.path().join("upload.zip")
    }

    /// A place for a part of another archive, which has the permit.
    pub(super) fn inside_another(dir: StagingDir) -> Self {
        Self { dir, _permit: None }
    }

    /// Reads the first bytes of the upload. Blocks.
    pub(crate) fn head(&self, max: usize) -> Result<Vec<u8>, Refusal> {
        let mut bytes = Vec::new();
        let read =
            File::open(self.path()).and_then(|it| it.take(max as u64).read_to_end(&mut bytes));
        read.map_err(|error| Refusal::internal("open an upload", &error))?;
        Ok(bytes)
    }

    /// Gives the unpacked directory a problem's name, which messages then show. Blocks.
    pub(super) fn rename_after(&self, id: &ProblemId) -> Result<PathBuf, Refusal> {
        let parent = self.dir.path().join("named");
        let dir = parent.join(
            id.split_tenant_and_name()
                .map_or(id.as_str(), |(_, name)| name),
        );
        let renamed =
            std::fs::create_dir(parent).and_then(|()| std::fs::rename(self.unpacked(), &dir));
        renamed.map_err(|error| Refusal::internal("stage a package", &error))?;
        Ok(dir)
    }

    pub(super) fn unpacked(&self) -> PathBuf {
        self.dir.path().join("unpacked")
    }
}

impl Service {
    /// Checks that the caller may create problems.
    pub fn require_uploader(&self, caller: &Caller) -> Result<(), Refusal> {
        caller.require_scope(Scope::Upload)?;
        match self.manages(caller, caller.tenant.name_or_operator()) {
            true => Ok(()),
            false => Err(caller.may_not("upload problems: the operator's are for operators")),
        }
    }

    /// Returns a place for an archive that the caller is about to send.
    pub async fn prepare_archive_upload(
        &self,
        caller: &Caller,
    ) -> Result<ReceivedArchive, Refusal> {
        self.require_uploader(caller)?;
        let library = self.problems.library.clone();
        let create = super::uploading::blocking(move || Ok(library.create_staging_dir()?));
        Ok(ReceivedArchive {
            _permit: Some(
                self.problems
                    .uploading
                    .archive_permit(caller.tenant.name_or_operator())?,
            ),
            dir: self.unless_stalled(create).await??,
        })
    }

    /// Returns the id of the problem that the caller creates under a name. An operator may give
    /// `TENANT~NAME` to create it for a tenant.
    pub fn qualify_new_problem_id(
        &self,
        caller: &Caller,
        name: &str,
    ) -> Result<ProblemId, Refusal> {
        let given = ProblemId::from(name);
        let (owner, name) = given
            .split_tenant_and_name()
            .unwrap_or((caller.tenant.name_or_operator(), name));
        // This is the rule for directory names (legacy and 2025-09 formats, "Problem package").
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte);
        if !(1..=100).contains(&name.len())
            || name.starts_with(['.', '-'])
            || !name.bytes().all(is_allowed)
        {
            return Err(ProblemError::InvalidId(
                "a problem id must be 1 to 100 letters, digits, '_', '.' and '-', beginning with a letter, digit or '_'",
            ).into());
        }
        if !self.manages(caller, owner) {
            return Err(caller.may_not("create a problem for another owner"));
        }
        if owner != OPERATOR_TENANT && !self.access().has_tenant(owner)? {
            return Err(
                ProblemError::InvalidId("the part of the id before '~' must be a tenant").into(),
            );
        }
        Ok(ProblemId::of_tenant(owner, name))
    }

    /// Unpacks an archive. Blocks.
    pub(super) fn unpack(
        &self,
        caller: &Caller,
        archive: &ReceivedArchive,
    ) -> Result<archives::Layout, Refusal> {
        let bounds = self.archive_bounds(caller);
        let file = File::open(archive.path())
            .map_err(|error| Refusal::internal("open an upload", &error))?;
        Ok(archives::unpack(file, &archive.unpacked(), bounds)?)
    }

    /// Returns the id of a language and the name of its source file.
    pub(super) fn source_name(&self, language: &str) -> Option<(String, String)> {
        let language = self.named(language, false).ok()?;
        Some((language.id.0, language.file_name))
    }

    pub(super) fn archive_bounds(&self, caller: &Caller) -> archives::ArchiveLimits {
        let mut bounds = archives::ArchiveLimits::default();
        if !caller.is_operator() {
            bounds.bytes = bounds.bytes.min(self.problems.problem_quota);
        }
        bounds
    }

    /// Writes the new version to `root`, and passes it through the gate. Blocks.
    pub(super) fn build_version(
        &self,
        source: VersionSource,
        current: Option<&ProblemPackage>,
        root: &Path,
    ) -> Result<BuiltVersion, Refusal> {
        let edited = current.filter(|_| matches!(source, VersionSource::Edit { .. }));
        let completed = current.filter(|_| source.has_only_tests() && !source.is_replacement());
        let stored = edited.filter(|it| self.problems.library.is_uploaded(&it.id));
        let mut known =
            stored.map_or_else(KnownFiles::default, |it| KnownFiles::clone(&it.known_files));
        let (mut warnings, origin) = self.write_version(source, current, root, &mut known)?;
        let waiver = origin.as_ref().map(|it| it.waiver.clone());
        let gate = Gate {
            edited,
            completed,
            ..Gate::waiving(waiver.unwrap_or_default(), origin.as_ref())
        };
        let staged = StagedPackage::through(&gate, root, &mut known).map_err(broken)?;
        let told = origin
            .clone()
            .unwrap_or_default()
            .with_conversions_of(staged.origin.clone());
        warnings.extend(told.warnings());
        Ok(BuiltVersion {
            staged,
            warnings,
            origin: origin.map(|_| told),
        })
    }

    /// Writes the files of the new version to `root`. Returns warnings, and the origin of an
    /// imported problem. Blocks.
    fn write_version(
        &self,
        source: VersionSource,
        current: Option<&ProblemPackage>,
        root: &Path,
        known: &mut KnownFiles,
    ) -> Result<(Vec<String>, Option<ImportOrigin>), Refusal> {
        let source_name = |language: &str| self.source_name(language);
        let failed = |error| Refusal::internal("stage a package", &error);
        // Editing a copy follows no link of the archive.
        let apply = |settings: Box<ProblemBody>, copy: PathBuf, known: &mut KnownFiles| {
            if !changes_files(&settings) {
                return Ok(());
            }
            let package = known
                .load(root, &AllowedDeviations::default())
                .map_err(broken)?;
            let members =
                packages::list_package_entries(root, &package.leniency).map_err(broken)?;
            Editor::copy(&members, &copy, true).map_err(failed)?;
            Editor::edit(&copy, &package, &Edit::Fields(settings), &source_name)?;
            std::fs::remove_dir_all(root)
                .and_then(|()| std::fs::rename(copy, root))
                .map_err(failed)
        };
        let mut warnings = Vec::new();
        let mut origin = None;
        let kept = current.filter(|_| !source.is_replacement());
        let completed = kept.filter(|_| source.has_only_tests());
        let is_plain = completed.is_some() && !source.is_package();
        match source {
            VersionSource::Json(body) => Editor::create(root, *body, &source_name)?,
            VersionSource::Edit { edit, .. } => {
                let current = current.ok_or(Refusal::NoProblem)?;
                packages::check_attachments(&current.root, &current.leniency).map_err(broken)?;
                let members = members(current)?;
                let links = self.problems.library.is_uploaded(&current.id);
                Editor::copy(&members, root, links).map_err(failed)?;
                Editor::edit(root, current, &edit, &source_name)?;
            }
            VersionSource::Archive {
                archive,
                mut settings,
                left_out,
                choices,
                ..
            } => {
                warnings.extend(left_out);
                std::fs::rename(archive.unpacked(), root).map_err(failed)?;
                packages::check_attachments(root, &AllowedDeviations::for_imported())
                    .map_err(broken)?;
                if completed.is_none_or(ProblemPackage::lacks_time_limit) {
                    warnings.extend(default_time_limit(root, &mut settings, known)?);
                }
                origin = Some(choices.examine(root, known)?);
                if let Some(current) = completed {
                    let copy = archive.unpacked();
                    warnings.extend(self.keep_other_parts(current, is_plain, root, &copy)?);
                }
                apply(settings, archive.unpacked(), known)?;
            }
            VersionSource::Converted(problem) => {
                let package = problem.package();
                std::fs::rename(&package, root).map_err(failed)?;
                formats::finish_conversion(root).map_err(broken)?;
                (warnings, origin) = (problem.warnings, problem.origin);
                if let Some(current) = kept {
                    warnings.extend(Editor::keep_description(root, current, &members(current)?)?);
                }
                apply(problem.settings, package, known)?;
            }
        }
        Editor::pin_library_versions(root, current)?;
        Ok((warnings, origin))
    }

    /// Completes the folder of tests in `root` with the other parts of the `current` version, by
    /// way of the new directory `copy`. Returns a warning. Blocks.
    fn keep_other_parts(
        &self,
        current: &ProblemPackage,
        is_plain: bool,
        root: &Path,
        copy: &Path,
    ) -> Result<Option<String>, Refusal> {
        let folder = packages::list_package_entries(root, &AllowedDeviations::default());
        let tests = NewTests {
            folder: folder.map_err(broken)?,
            is_plain,
            current,
            current_members: members(current)?,
        };
        let warning = tests.write(copy, self.problems.library.is_uploaded(&current.id))?;
        let replaced = std::fs::remove_dir_all(root).and_then(|()| std::fs::rename(copy, root));
        replaced.map_err(|error| Refusal::internal("stage a package", &error))?;
        Ok(warning)
    }
}

pub(super) fn members(package: &ProblemPackage) -> Result<Vec<PackageEntry>, Refusal> {
    packages::list_package_entries(&package.root, &package.leniency).map_err(broken)
}

/// Gives a folder without settings the default time limit if it has no other. Returns a warning.
fn default_time_limit(
    root: &Path,
    settings: &mut ProblemBody,
    known: &mut KnownFiles,
) -> Result<Option<String>, Refusal> {
    if settings.time_limit_ms.is_some() || packages::has_problem_config_file(root) {
        return Ok(None);
    }
    if !plain::is_plain_test_folder(root) {
        let package = known.load(root, &AllowedDeviations::default());
        if !package.map_err(broken)?.lacks_time_limit() {
            return Ok(None);
        }
        settings.time_limit_ms = Some(plain::DEFAULT_TIME_LIMIT.as_millis() as u32);
    }
    Ok(Some(
        "a plain folder has no time limit, so it is 1 s; set it with --time-limit (timeLimitMs)"
            .to_owned(),
    ))
}

/// Whether a body has a field that is stored in the package.
pub(super) fn changes_files(body: &ProblemBody) -> bool {
    let bare = ProblemBody {
        id: body.id.clone(),
        visibility: body.visibility,
        fix_line_endings: body.fix_line_endings,
        show_failed_testcase: body.show_failed_testcase,
        tolerance: body.tolerance.filter(Option::is_none),
        ..ProblemBody::default()
    };
    *body != bare
}

pub(super) fn broken(error: packages::PackageError) -> Refusal {
    if store::disk_space::is_caused_by_full_disk(&error) {
        return Refusal::DiskFull;
    }
    let code = error.code();
    let message = actors::format_error_chain(&error);
    ProblemError::Package { code, message }.into()
}

/// Returns `hello` for `hello.zip`.
pub(super) fn stem(file_name: &str) -> Option<&str> {
    let base = file_name.rsplit(['/', '\\']).next()?;
    let (stem, extension) = base.rsplit_once('.')?;
    let is_archive = ["zip", "kpp"]
        .iter()
        .any(|it| extension.eq_ignore_ascii_case(it));
    is_archive.then_some(stem)
}
