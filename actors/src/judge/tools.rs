//! Lists all languages, Python modules and headers that the jury's programs need and a machine
//! lacks. No program is run, so `gavel lint` needs no sandbox for it.

mod python;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use formats::plan::BuildPlan;
use judging::packages::ProblemPackage;
use sandboxes::languages::{Catalogue, Language, SourceFile, Sources, Toolchain};
use sandboxes::root::HostFs;

use super::environment::JudgeEnvironment;
use super::jury;

/// The size above which a file is taken for data and not read.
const MAX_SOURCE_BYTES: u64 = 1 << 20;

/// What a machine has for the jury's programs.
#[derive(Clone)]
pub struct JuryTools {
    /// The languages that it may offer.
    pub catalogue: Catalogue,
    /// The files that its sandboxes see.
    pub host: HostFs,
    /// The configured path of `testlib.h`.
    pub testlib: Option<PathBuf>,
}

/// A program of the jury.
struct Needs<'a> {
    name: &'a str,
    language: Option<&'a Arc<Language>>,
    sources: Sources,
}

impl JuryTools {
    /// Returns the tools of the pool that builds tests.
    #[must_use]
    pub fn of(env: &JudgeEnvironment) -> Self {
        Self {
            catalogue: env.pools.catalogue().clone(),
            host: env.pools.internal_work_pool().toolchains().host().clone(),
            testlib: env.testlib.clone(),
        }
    }

    /// Returns what the validators and solutions of a package lack. Blocks.
    #[must_use]
    pub fn missing_for_package(&self, package: &ProblemPackage) -> BTreeSet<String> {
        programs(&self.catalogue, package)
            .flat_map(|it| self.missing(it))
            .collect()
    }

    /// Returns what the programs lack that judging needs. Blocks.
    pub(super) fn missing_for_judging(&self, package: &ProblemPackage) -> BTreeSet<String> {
        // They come first.
        let needed = programs(&self.catalogue, package).take(jury::sources(package).count());
        needed.flat_map(|it| self.missing(it)).collect()
    }

    /// Returns what the generators and validators in the directory `work` lack. Blocks.
    #[must_use]
    pub fn missing_for_plan(&self, plan: &BuildPlan, work: &Path) -> BTreeSet<String> {
        let file = |(name, path): &(String, String)| read(name, &work.join(path));
        let each = plan.programs.iter().flat_map(|program| {
            let sources = Sources {
                files: program.sources.iter().map(file).collect(),
                beside: program.support.iter().map(file).collect(),
                ..Sources::default()
            };
            let language = language(&self.catalogue, program.language.as_deref(), &sources);
            self.missing(Needs {
                name: &program.name,
                language,
                sources,
            })
        });
        each.collect()
    }

    fn missing(&self, mut program: Needs<'_>) -> Vec<String> {
        let Some(language) = program.language else {
            return vec![format!("the language of {}", program.name)];
        };
        let mut missing = Vec::new();
        if Toolchain::locate(language, &self.host).is_err() {
            missing.push(language.id.clone());
        }
        for module in python::missing_modules(self, language, &program.sources) {
            missing.push(format!("{module} for {}", language.id));
        }
        if program.sources.files.iter().any(jury::includes_testlib)
            && jury::add_testlib(self.testlib.as_deref(), &mut program.sources).is_err()
        {
            missing.push("testlib.h".to_owned());
        }
        missing
    }
}

/// Returns the ids of the languages of a package's programs, for a gateway without tools. Blocks.
#[must_use]
pub fn languages_of(catalogue: &Catalogue, package: &ProblemPackage) -> BTreeSet<String> {
    programs(catalogue, package)
        .filter_map(|it| Some(it.language?.id.clone()))
        .collect()
}

fn programs<'a>(
    catalogue: &'a Catalogue,
    package: &'a ProblemPackage,
) -> impl Iterator<Item = Needs<'a>> {
    let validators = jury::sources(package).chain(&package.input_validators);
    let validators = validators.map(|it| (it, &it.settings.language));
    let solutions = package
        .submissions
        .iter()
        .filter(|_| !package.kind.submit_answer);
    let all = validators.chain(solutions.map(|it| (&it.program, &it.language)));
    all.map(move |(program, declared)| {
        let files = program.files.iter().map(|it| read(&it.name, &it.path));
        let (mut beside, files): (Vec<_>, _) =
            files.partition(|it| program.settings.support.contains(&it.name));
        // A solution may import a part of its grader.
        let included = package.includes.iter().flat_map(|it| &it.program.files);
        beside.extend(included.map(|it| SourceFile::new(it.name.clone(), "")));
        let sources = Sources {
            files,
            beside,
            ..Sources::default()
        };
        Needs {
            name: &program.name,
            language: language(catalogue, declared.as_deref(), &sources),
            sources,
        }
    })
}

fn language<'a>(
    catalogue: &'a Catalogue,
    declared: Option<&str>,
    sources: &Sources,
) -> Option<&'a Arc<Language>> {
    declared.map_or_else(
        || catalogue.detect_package_program(&sources.files),
        |it| catalogue.get(it),
    )
}

/// A file that cannot be read counts as empty. Compiling it reports the cause.
fn read(name: &str, path: &Path) -> SourceFile {
    let is_small = path.metadata().is_ok_and(|it| it.len() <= MAX_SOURCE_BYTES);
    let content = is_small.then(|| std::fs::read(path).ok()).flatten();
    SourceFile::new(name, content.unwrap_or_default())
}
