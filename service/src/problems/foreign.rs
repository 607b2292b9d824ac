//! Finds the problems of other systems in an upload, and converts them into packages.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use actors::problems::StagingDir;
use cluster::transfer::builds::PACKAGE_DIR;
use formats::plan::BuildPlan;
use formats::{Options, SourceFormat};
use judging::definitions::ProblemBody;
use judging::ids::{ContentHash, ProblemId};
use judging::packages::TimeLimit;
use judging::packages::report::ImportOrigin;

use super::sources::{broken, stem};
use super::{
    ProblemError, ProblemImportOptions, ReceivedArchive, UploadMode, VersionSource, blocking,
};
use crate::{Caller, Refusal, Service};

/// The maximum number of problems in one archive.
const MAX_PROBLEMS: usize = 1000;
/// The number of bytes by which a file that is not an archive is recognised.
const HEAD_BYTES: usize = 4096;

/// What an archive contains.
#[expect(clippy::large_enum_variant, reason = "each upload has one")]
pub enum ArchiveContents {
    /// A package or a plain folder.
    Native(VersionSource),
    /// One or more problems of other systems.
    Foreign(Vec<ForeignFormatProblem>),
}

/// A problem of another system in an unpacked archive.
pub struct ForeignFormatProblem {
    /// The id that it will get.
    pub name: String,
    dir: PathBuf,
    settings: Box<ProblemBody>,
    choices: ProblemImportOptions,
    archive: Arc<ReceivedArchive>,
    /// A warning about the problems of the archive that are not imported.
    left_out: Option<String>,
}

/// A converted problem that may still lack tests. Dropping it removes its files.
pub struct ConvertedProblem {
    pub(super) id: ProblemId,
    /// Has the package in [`PACKAGE_DIR`].
    pub(super) dir: StagingDir,
    pub(super) source_format: String,
    pub(super) plan: BuildPlan,
    pub(super) settings: Box<ProblemBody>,
    pub(super) warnings: Vec<String>,
    /// A stored job can lack it.
    pub(super) origin: Option<ImportOrigin>,
    /// The client's hash of what it has sent, for a job. The caller may set it.
    pub source_hash: Option<ContentHash>,
    pub(super) mode: UploadMode,
}

impl ConvertedProblem {
    /// Whether programs must run before it can be stored.
    pub fn needs_build(&self) -> bool {
        !self.plan.is_empty()
    }

    pub(super) fn package(&self) -> PathBuf {
        self.dir.path().join(PACKAGE_DIR)
    }
}

impl Service {
    /// Unpacks an archive. `file_name` is what the client called it.
    pub async fn unpack_archive(
        self: &Arc<Self>,
        caller: &Caller,
        archive: ReceivedArchive,
        file_name: Option<String>,
        settings: Box<ProblemBody>,
        choices: ProblemImportOptions,
    ) -> Result<ArchiveContents, Refusal> {
        let service = Arc::clone(self);
        let caller = caller.clone();
        blocking(move || {
            reject_free_problem_set_xml(&archive.head(HEAD_BYTES)?)?;
            let layout = service.unpack(&caller, &archive)?;
            let root = archive.unpacked();
            let found = formats::find_foreign_problems(&root);
            let by_file = file_name.as_deref().and_then(stem);
            let name = layout
                .suggested_problem_id()
                .or(by_file)
                .map(judging::packages::archives::foreign::problem_id_from_base_name);
            let name = settings.id.as_deref().or(name).map(str::to_owned);
            if found.is_empty() {
                let name = name.ok_or_else(missing_id)?;
                return Ok(ArchiveContents::Native(VersionSource::Archive {
                    archive,
                    name,
                    file_name,
                    settings,
                    choices,
                    left_out: layout.skipped_problems_warning([Path::new("")]),
                }));
            }
            let dirs = Vec::from_iter(found.into_iter().map(|(dir, _)| dir));
            let left_out = layout
                .skipped_problems_warning(dirs.iter().flat_map(|dir| dir.strip_prefix(&root)));
            let archive = Arc::new(archive);
            let problem = |(name, dir)| ForeignFormatProblem {
                name,
                dir,
                settings: settings.clone(),
                choices: choices.clone(),
                archive: Arc::clone(&archive),
                left_out: left_out.clone(),
            };
            Ok(ArchiveContents::Foreign(
                named(dirs, name, &settings)?
                    .into_iter()
                    .map(problem)
                    .collect(),
            ))
        })
        .await
    }

    /// Converts a problem of an archive.
    pub async fn convert_problem(
        self: &Arc<Self>,
        caller: &Caller,
        problem: ForeignFormatProblem,
    ) -> Result<ConvertedProblem, Refusal> {
        let id = self.qualify_new_problem_id(caller, &problem.name)?;
        let service = Arc::clone(self);
        let max_bytes = self.archive_bounds(caller).bytes;
        blocking(move || {
            let mut dir = problem.dir;
            let mut top = problem.archive.unpacked();
            if dir == top {
                top = problem.archive.rename_after(&id)?;
                dir.clone_from(&top);
            }
            let mut converted = service.convert_dir(
                id,
                (&dir, &top),
                problem.settings,
                &problem.choices,
                max_bytes,
            )?;
            converted.warnings.extend(problem.left_out);
            Ok(converted)
        })
        .await
    }

    /// Converts the problem in `dir`, whose links may lead anywhere below `top`. Blocks.
    pub(super) fn convert_dir(
        &self,
        id: ProblemId,
        (dir, top): (&Path, &Path),
        settings: Box<ProblemBody>,
        choices: &ProblemImportOptions,
        max_bytes: u64,
    ) -> Result<ConvertedProblem, Refusal> {
        // DMOJ has no limits in its files, so a new version keeps those of the problem.
        let has_no_limits = formats::detect(dir) == Some(SourceFormat::Dmoj);
        let keeps_limits = has_no_limits && choices.mode.replace.is_none();
        let current = self.problems.library.get(&id).filter(|_| keeps_limits);
        let kept_time = current.as_ref().and_then(|it| match it.time_limit {
            TimeLimit::Given { limit, .. } => Some(limit),
            TimeLimit::Infer(_) => None,
        });
        let kept_memory = current.filter(|it| it.limits.memory_given);
        let kept_memory = kept_memory.map(|it| it.limits.memory_bytes);
        let time_limit = settings.time_limit_ms;
        let time_limit = time_limit.map(|it| Duration::from_millis(it.into()));
        let options = Options {
            time_limit: time_limit.or(kept_time),
            memory_bytes: settings.memory_limit_bytes.or(kept_memory),
            max_bytes,
            linked: Vec::from_iter(top.canonicalize()),
            pass_fail: choices.pass_fail,
            ..Options::default()
        };
        let target = self.problems.library.create_staging_dir()?;
        let mut converted =
            formats::convert(dir, &target.path().join(PACKAGE_DIR), &options).map_err(broken)?;
        choices.check(&converted.origin, dir)?;
        converted.origin.waiver = choices.waiver.clone();
        Ok(ConvertedProblem {
            origin: Some(converted.origin),
            source_hash: None,
            mode: choices.mode,
            id,
            dir: target,
            source_format: converted.format.name().to_owned(),
            plan: converted.plan,
            settings,
            warnings: converted.warnings.iter().map(ToString::to_string).collect(),
        })
    }
}

/// Fails if an upload that begins with `head` is FreeProblemSet XML.
pub fn reject_free_problem_set_xml(head: &[u8]) -> Result<(), Refusal> {
    if !formats::is_fps(head) {
        return Ok(());
    }
    let code = "package_unsupported";
    let message = formats::FPS_UNSUPPORTED_MESSAGE.to_owned();
    Err(ProblemError::Package { code, message }.into())
}

fn missing_id() -> ProblemError {
    ProblemError::InvalidId(
        "cannot determine the problem id: give the archive a name ending in .zip, or add ?id=",
    )
}

/// Chooses the ids. A single problem gets `name`. Several are named after their directories, with
/// the requested id as a prefix.
fn named(
    dirs: Vec<PathBuf>,
    name: Option<String>,
    settings: &ProblemBody,
) -> Result<Vec<(String, PathBuf)>, ProblemError> {
    let refused = |message| {
        Err(ProblemError::Package {
            code: "package_rule",
            message,
        })
    };
    match &dirs[..] {
        [only] => return Ok(vec![(name.ok_or_else(missing_id)?, only.clone())]),
        _ if dirs.len() > MAX_PROBLEMS => {
            return refused(format!(
                "the archive has more than {MAX_PROBLEMS} problems; split it"
            ));
        }
        _ if settings.name.is_some() => {
            return refused("the archive has several problems, so it takes no name".to_owned());
        }
        _ => {}
    }
    let prefix = settings
        .id
        .as_ref()
        .map(|id| format!("{id}-"))
        .unwrap_or_default();
    let mut all: Vec<(String, PathBuf)> = Vec::new();
    for dir in dirs {
        let folder = dir
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned();
        let name = format!(
            "{prefix}{}",
            judging::packages::archives::foreign::problem_id_from_base_name(&folder)
        );
        if all.iter().any(|(other, _)| *other == name) {
            return refused(format!(
                "two problems of the archive would get the id {name}"
            ));
        }
        all.push((name, dir));
    }
    Ok(all)
}
