//! Compiles a package's own programs: output validators, graders, static validators and input
//! validators. They use the same cache and sandboxes as submissions.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use judging::checkers::CallingConvention;
use judging::ids::ContentHash;
use judging::packages::constants::substitute;
use judging::packages::{OutputValidation, ProblemPackage, ProgramSource};
use judging::text::to_compiler_encoding;
use sandboxes::languages::{
    BaseCompileLimits, Catalogue, Language, SourceFile, Sources, Toolchain,
};
use sandboxes::sandbox::Limits;

use super::build::build;
use super::calling::Calling;
use super::environment::JudgeEnvironment;
use super::errors::{AttemptError, JudgingFailure};
use super::evidence::validator_limits;
use super::included::data_among;
use super::program::Program;
use crate::compile_cache::{CompileOutcome, FailedCompilation, JURY_SCOPE};
use crate::pool::{PoolHandle, Pools, SlotLease};
use crate::toolchains::{NoToolchain, ToolchainState};

/// The single header that testlib consists of.
const TESTLIB: &str = "testlib.h";
/// The paths where compilers find testlib if it is installed on the host.
const INSTALLED: [&str; 2] = ["/usr/include/testlib.h", "/usr/local/include/testlib.h"];
/// The header that `build.rs` puts into a release build. It is empty in other builds.
static BUILT_IN: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/testlib.h"));
/// What to do if testlib is missing.
const TESTLIB_ADVICE: &str = "set judging.testlib to its path (or GAVEL_JUDGING_TESTLIB) on every \
    machine that judges, or add it to the problem beside that program's source. You can download \
    it from https://github.com/MikeMirzayanov/testlib";

/// Whether this build contains `testlib.h`.
#[must_use]
pub fn has_built_in_testlib() -> bool {
    !BUILT_IN.is_empty()
}

/// A program of a package, compiled.
pub(super) struct JuryProgram {
    /// Its name in the package.
    pub(super) name: String,
    /// Its calling convention: the arguments it takes and how it reports results.
    pub(super) convention: CallingConvention,
    /// Its arguments and files, if it is an output validator.
    pub(super) calling: Calling,
    pub(super) program: Program,
    /// The bounds of its runs.
    pub(super) limits: Limits,
}

/// Compiles `source`. `what` names the program in messages, such as "the grader". If it does not
/// compile, the package cannot be used for judging.
pub(super) async fn program(
    env: &JudgeEnvironment,
    package: &ProblemPackage,
    what: &str,
    source: &ProgramSource,
    lease: &SlotLease,
) -> Result<JuryProgram, JudgingFailure> {
    let hopeless = |why: &str| JudgingFailure::Permanent(format!("{what} {} {why}", source.name));
    let mut sources = read(package, source).await.map_err(AttemptError::Package)?;
    if source.includes_testlib {
        let lacking = supply_testlib(env, &mut sources).await;
        if let Some(why) = lacking.map_err(AttemptError::Package)? {
            return Err(hopeless(&why));
        }
    }
    let toolchain = match language_of(env.pools.catalogue(), source, &sources) {
        Some(language) => lease.toolchain(&language.id).await,
        None => return Err(hopeless("is in an unknown language")),
    };
    let toolchain: Arc<Toolchain> = toolchain.map_err(|none| match none {
        NoToolchain::Untried { .. } => JudgingFailure::from(none),
        none => hopeless(&format!("cannot be compiled: {none}")),
    })?;
    let bounds = lease.pool().bounds();
    // The package's own limits on compiling are for submissions only.
    let compile_bounds = BaseCompileLimits {
        memory_bytes: BaseCompileLimits::default()
            .memory_bytes
            .min(bounds.max_compile_memory_bytes),
        ..BaseCompileLimits::default()
    };
    JURY_SCOPE.clone_into(&mut sources.cache_scope);
    let declared = source.settings.language.clone();
    sources.dialect = declared.filter(|it| toolchain.language().dialect(it).is_some());
    let mut built = build(env, &toolchain, &sources, &compile_bounds, lease).await?;
    if matches!(built, CompileOutcome::Failed(_)) && sources.dialect.take().is_some() {
        // The author's compiler, or a newer testlib, may go beyond the declared standard.
        built = build(env, &toolchain, &sources, &compile_bounds, lease).await?;
    }
    let artifact = match built {
        CompileOutcome::Ready(artifact, _) => artifact,
        CompileOutcome::Failed(FailedCompilation { report, .. }) => {
            return Err(hopeless(&format!("does not compile: {}", report.message)));
        }
    };
    let memory = package
        .limits
        .validation_memory_bytes
        .min(bounds.max_memory_bytes);
    let program = Program::new(&toolchain, &artifact, memory);
    Ok(JuryProgram {
        name: source.name.clone(),
        convention: source.convention,
        calling: Calling::new(
            package,
            source,
            data_among(env.pools.catalogue(), sources.beside),
        ),
        limits: validator_limits(&package.limits, lease.pool(), program.processes()),
        program,
    })
}

/// Returns the declared or detected language of a program.
fn language_of<'a>(
    catalogue: &'a Catalogue,
    source: &ProgramSource,
    sources: &Sources,
) -> Option<&'a Arc<Language>> {
    match &source.settings.language {
        Some(name) => catalogue.get(name),
        None => catalogue.detect_package_program(&sources.files),
    }
}

/// The package's output validators; `None` for the default one.
pub(super) async fn output_validators(
    env: &JudgeEnvironment,
    package: &ProblemPackage,
    lease: &SlotLease,
) -> Result<Option<Vec<JuryProgram>>, JudgingFailure> {
    let OutputValidation::Custom { validators, .. } = &package.validation else {
        return Ok(None);
    };
    if let Some(reason) = package.validator_mismatch_reason() {
        return Err(JudgingFailure::Permanent(reason.to_owned()));
    }
    let mut programs = Vec::with_capacity(validators.len());
    // A validator's time is not the contestant's, so contests need not enable its fork. One with
    // several passes or a submission's files could not be repeated with a plain start.
    let may_fork = env.fork_policy.allows_runs()
        && validators.len() == 1
        && !(package.kind.interactive || package.kind.multi_pass || package.file_output);
    for source in validators {
        let mut validator = program(env, package, "the output validator", source, lease).await?;
        validator.program = validator.program.forking(may_fork, package.testcases.len());
        programs.push(validator);
    }
    Ok(Some(programs))
}

/// The hash of the package's output validators; `None` for the default one.
pub(super) fn validator_hash(package: &ProblemPackage) -> Option<ContentHash> {
    match &package.validation {
        OutputValidation::Default(_) => None,
        OutputValidation::Custom { validators, .. } => match validators.as_slice() {
            [only] => Some(only.hash),
            several => {
                let hashes: Vec<u8> = several
                    .iter()
                    .flat_map(|validator| validator.hash.0)
                    .collect();
                Some(ContentHash::of(&hashes))
            }
        },
    }
}

/// Returns the programs that are needed to judge with `package`.
pub(super) fn sources(package: &ProblemPackage) -> impl Iterator<Item = &ProgramSource> {
    let validators = match &package.validation {
        OutputValidation::Custom { validators, .. } => validators.as_slice(),
        OutputValidation::Default(_) => &[],
    };
    // Output-only submissions have no sources for a static validator.
    let of_sources = package.static_validator.iter();
    let of_sources = of_sources.filter(|_| !package.kind.submit_answer);
    validators.iter().chain(&package.grader).chain(of_sources)
}

/// Names a program of `package` whose language is not available in any pool on this machine, if
/// there is one. Blocks.
#[must_use]
pub fn missing_jury_language_reason(pools: &Pools, package: &ProblemPackage) -> Option<String> {
    let has = |id: &str| {
        pools
            .all()
            .iter()
            .any(|it| it.language_works_or_is_being_tested(id))
    };
    first_missing(&languages(pools, package), has)
}

/// The name of a program, and the id of its language if that is known.
type ProgramLanguage<'a> = (&'a str, Option<&'a str>);

/// Returns the languages of the programs that judging needs. Blocks.
pub(super) fn languages<'a>(
    pools: &'a Pools,
    package: &'a ProblemPackage,
) -> Vec<ProgramLanguage<'a>> {
    let each = sources(package).filter_map(|source| {
        // A program that cannot be read is reported when it is needed.
        let sources = read_now(&package.constants, source).ok()?;
        let language = language_of(pools.catalogue(), source, &sources);
        Some((source.name.as_str(), language.map(|it| it.id.as_str())))
    });
    each.collect()
}

/// Returns the ids of those of the [`languages`] that are known, without blocking.
pub(super) async fn language_ids<'a>(pools: &'a Pools, package: &ProblemPackage) -> Vec<&'a str> {
    let mut ids = Vec::new();
    for source in Vec::from_iter(sources(package)) {
        if let Ok(sources) = read(package, source).await {
            let language = language_of(pools.catalogue(), source, &sources);
            ids.extend(language.map(|it| it.id.as_str()));
        }
    }
    ids
}

/// Whether judging with `package` needs programs of its own.
#[must_use]
pub fn has_jury_programs(package: &ProblemPackage) -> bool {
    sources(package).next().is_some()
}

/// Names the first program for whose language `has` is false.
pub(super) fn first_missing(
    programs: &[ProgramLanguage<'_>],
    has: impl Fn(&str) -> bool,
) -> Option<String> {
    let (name, language) = programs.iter().find(|it| !it.1.is_some_and(&has))?;
    let language = language.unwrap_or("the language");
    Some(format!("{language} of the package's {name}"))
}

/// Whether `source` needs a language or testlib, which `pool` lacks and another machine may have.
pub(super) async fn may_work_elsewhere(
    env: &JudgeEnvironment,
    package: &ProblemPackage,
    source: &ProgramSource,
    pool: &PoolHandle,
) -> bool {
    let Ok(mut sources) = read(package, source).await else {
        return false;
    };
    let Some(language) = language_of(env.pools.catalogue(), source, &sources) else {
        // Another machine may have a definition for it.
        return true;
    };
    let state = pool.toolchains().state(&language.id);
    !matches!(state, Some((_, ToolchainState::On { .. })))
        || (source.includes_testlib && !matches!(supply_testlib(env, &mut sources).await, Ok(None)))
}

/// Returns the reason if the output validators of `package` need testlib and this machine lacks it,
/// which is not the package's fault. `configured` is the configured path of the header. Blocks.
#[must_use]
pub fn missing_testlib_reason(
    configured: Option<&Path>,
    package: &ProblemPackage,
) -> Option<String> {
    let OutputValidation::Custom { validators, .. } = &package.validation else {
        return None;
    };
    let mut written_with_it = validators.iter().filter(|source| source.includes_testlib);
    written_with_it.find_map(|source| {
        let missing =
            add_testlib(configured, &mut read_now(&package.constants, source).ok()?).err()?;
        Some(format!("the output validator {} {missing}", source.name))
    })
}

/// Returns the path of testlib's header: the configured one, the installed one, or `built in`.
///
/// # Errors
/// A message if the configured header cannot be read, or if none is configured or installed.
pub fn locate_testlib(configured: Option<&Path>) -> Result<PathBuf, String> {
    let Some(path) = configured else {
        let mut installed = INSTALLED.iter().map(PathBuf::from);
        let built_in = (!BUILT_IN.is_empty()).then(|| PathBuf::from("built in"));
        return installed.find(|path| path.exists()).or(built_in).ok_or_else(|| {
            format!("{TESTLIB} is not installed: checkers and interactors that include it but do not ship it cannot be compiled")
        });
    };
    match fs::File::open(path) {
        Ok(_) => Ok(path.to_owned()),
        Err(error) => Err(format!(
            "judging.testlib cannot be read: {}: {error}",
            path.display()
        )),
    }
}

/// Reads the sources of a package's program from disk and substitutes constants (2025-09,
/// "Constants"). They are small and are read once per judgement.
pub(super) async fn read(package: &ProblemPackage, source: &ProgramSource) -> io::Result<Sources> {
    read_with(&package.constants, source).await
}

/// Like [`read`], with these constants.
pub(super) async fn read_with(
    constants: &BTreeMap<String, String>,
    source: &ProgramSource,
) -> io::Result<Sources> {
    let constants = constants.clone();
    let source = source.clone();
    supervision::blocking(move || read_now(&constants, &source)).await?
}

/// Like [`read`], but blocks.
pub(super) fn read_now(
    constants: &BTreeMap<String, String>,
    source: &ProgramSource,
) -> io::Result<Sources> {
    let mut files = Vec::with_capacity(source.files.len());
    for file in &source.files {
        let content = fs::read(&file.path).map_err(|error| {
            io::Error::new(error.kind(), format!("{}: {error}", file.path.display()))
        })?;
        let content = to_compiler_encoding(content);
        let content = substitute(&content, constants).into_owned();
        files.push(SourceFile::new(file.name.clone(), content));
    }
    let settings = &source.settings;
    let (beside, files) = files
        .into_iter()
        .partition(|it| settings.support.contains(&it.name));
    Ok(Sources {
        files,
        beside,
        entry_point: settings.entry_point.clone(),
        options: settings.compiler_args.clone(),
        ..Default::default()
    })
}

pub(super) fn includes_testlib(file: &SourceFile) -> bool {
    let text = String::from_utf8_lossy(&file.content);
    text.lines()
        .any(|line| line.contains("include") && line.contains(TESTLIB))
}

/// Calls [`add_testlib`] on a thread that may block. Returns the reason if testlib is missing.
pub(super) async fn supply_testlib(
    env: &JudgeEnvironment,
    sources: &mut Sources,
) -> io::Result<Option<String>> {
    let configured = env.testlib.clone();
    let mut own = std::mem::take(sources);
    let add = move || (add_testlib(configured.as_deref(), &mut own).err(), own);
    let (lacking, own) = supervision::blocking(add).await?;
    *sources = own;
    Ok(lacking)
}

/// Makes testlib available to a program that does not ship it. The configured header takes
/// precedence over the installed one, and that over the built-in one.
pub(super) fn add_testlib(configured: Option<&Path>, sources: &mut Sources) -> Result<(), String> {
    let is_testlib =
        |file: &SourceFile| file.name == TESTLIB || file.name.ends_with(&format!("/{TESTLIB}"));
    if sources.files.iter().chain(&sources.beside).any(is_testlib) {
        return Ok(());
    }
    let Some(path) = configured else {
        let installed = INSTALLED.iter().any(|path| Path::new(path).exists());
        if !installed && !BUILT_IN.is_empty() {
            sources.files.push(SourceFile::new(TESTLIB, BUILT_IN));
            return Ok(());
        }
        return installed.ok_or_else(|| {
            format!("includes {TESTLIB}, which is neither in the package nor installed: {TESTLIB_ADVICE}")
        });
    };
    let content = fs::read(path).map_err(|error| {
        format!(
            "includes {TESTLIB}, and judging.testlib cannot be read: {}: {error}",
            path.display()
        )
    })?;
    sources.files.push(SourceFile::new(TESTLIB, content));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn configured_testlib_must_exist() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("elsewhere.h");
        let refused = locate_testlib(Some(&path)).unwrap_err();
        assert!(refused.contains("elsewhere.h"), "{refused}");
        fs::write(&path, "configured").unwrap();
        assert_eq!(locate_testlib(Some(&path)), Ok(path));
    }

    #[test]
    fn testlib_of_the_package_is_preferred_to_the_configured_one() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("elsewhere.h");
        let check = |own: &[&str], configured: Option<&Path>| {
            let mut sources = Sources::default();
            for name in own {
                sources.files.push(SourceFile::new(*name, "own"));
            }
            add_testlib(configured, &mut sources).map(|()| sources.files)
        };
        let refused = check(&["check.cpp"], Some(&path)).unwrap_err();
        assert!(refused.contains("elsewhere.h"), "{refused}");
        fs::write(&path, "configured").unwrap();
        let files = check(&["check.cpp"], Some(&path)).unwrap();
        assert_eq!(files[1], SourceFile::new(TESTLIB, "configured"));
        assert_eq!(
            check(&["check.cpp", TESTLIB], Some(&path)).unwrap().len(),
            2
        );
        if BUILT_IN.is_empty() && !INSTALLED.iter().any(|path| Path::new(path).exists()) {
            let refused = check(&["check.cpp"], None).unwrap_err();
            assert!(refused.contains("GAVEL_JUDGING_TESTLIB"), "{refused}");
        }
    }
}
