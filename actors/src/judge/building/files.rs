//! Stores the files of a build under hashes of what they were made from, and finally links them
//! into the package. All functions but [`Files::open`] block.

use std::collections::HashMap;
use std::fs::{self, File, Permissions};
use std::io::{self, BufWriter, Read, Seek, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::SystemTime;

use formats::plan::{AnswerSource, BuildPlan, Command, PlannedTest};
use judging::ids::ContentHash;
use judging::packages::{self, JurySubmission, ProblemPackage, ProgramSource};
use parking_lot::Mutex;
use sandboxes::outcome::CapturedOutput;
use sandboxes::sandbox::format_error_chain;
use serde::Serialize;
use tempfile::{NamedTempFile, TempPath};

use super::{BuildFailure, BuildRequest, blocking};
use crate::judge::jury;

/// Part of every name. Raise it if the same plan results in other bytes.
const VERSION: u32 = 1;

/// The files of one build.
pub(super) struct Files {
    pub(super) plan: BuildPlan,
    /// The package, with empty files in place of the missing tests.
    pub(super) package: ProblemPackage,
    pub(super) work: PathBuf,
    root: PathBuf,
    cache: PathBuf,
    /// The hashes of the plan's programs.
    programs: Vec<ContentHash>,
    /// The hash of all that an answer depends on, apart from the input.
    solving: ContentHash,
    paths: Vec<OnceLock<Paths>>,
    sizes: Mutex<HashMap<PathBuf, u64>>,
    total_bytes: u64,
}

/// Where the files of a test are, or will be.
#[derive(Clone)]
pub(super) struct Paths {
    pub(super) input: PathBuf,
    pub(super) answer: PathBuf,
    /// An empty file that exists once the input has passed its checks, if it has any.
    pub(super) validated: Option<PathBuf>,
}

/// A complete file that does not have its name yet. Dropping it removes it.
pub(super) struct Staged {
    file: TempPath,
    target: PathBuf,
}

impl Staged {
    /// Makes the file durable and gives it its name.
    pub(super) fn commit(self) -> Result<(), BuildFailure> {
        File::open(&self.file)?.sync_data()?;
        Ok(self.file.persist(&self.target).map_err(|it| it.error)?)
    }
}

impl Files {
    /// Loads the package and hashes the programs.
    pub(super) async fn open(
        request: BuildRequest<'_>,
        cache: &Path,
    ) -> Result<Self, BuildFailure> {
        let plan = request.plan.clone();
        let total_bytes = request.limits.total_bytes;
        let [root, work, cache] = [request.package, request.work, cache].map(Path::to_owned);
        blocking(move || {
            fs::create_dir_all(&cache)?;
            plan.write_placeholders(&root)?;
            let package = packages::load(&root);
            let mut package =
                package.map_err(|error| BuildFailure::Problem(format_error_chain(&error)))?;
            if let Some(files) = plan.solution_files.clone() {
                (package.input_file, package.output_file) = files;
            }
            let mut programs = Vec::new();
            for program in &plan.programs {
                programs.push(key(&program.try_map(|path| hash(&work.join(path)))?)?);
            }
            Ok(Self {
                solving: solving_key(&plan, &package)?,
                paths: vec![OnceLock::new(); plan.tests.len()],
                sizes: Mutex::default(),
                plan,
                package,
                work,
                root,
                cache,
                programs,
                total_bytes,
            })
        })
        .await
    }

    /// Returns the tests that earlier builds have not completed.
    pub(super) fn pending(&self) -> Result<Vec<usize>, BuildFailure> {
        let mut pending = Vec::new();
        for (index, test) in self.plan.tests.iter().enumerate() {
            let input = self.input(index)?;
            if test.answer == AnswerSource::GeneratorStderr && !printed_answer(&input).exists() {
                // Input and answer must come from the same run.
                remove(&input)?;
            }
            let is_complete = input.exists() && {
                let paths = self.paths(index)?;
                self.count_existing(test, &paths)?;
                paths.answer.exists() && paths.validated.is_none_or(|path| path.exists())
            };
            pending.extend((!is_complete).then_some(index));
        }
        Ok(pending)
    }

    /// Returns where the input of a test is, or will be.
    pub(super) fn input(&self, index: usize) -> Result<PathBuf, BuildFailure> {
        let test = &self.plan.tests[index];
        let Some(generation) = &test.generation else {
            return Ok(self.root.join(format!("{}.in", test.stem)));
        };
        let hashed = generation.try_map(|path| hash(&self.work.join(path)))?;
        let programs = self.programs_of(generation.pipeline.iter());
        // The name keeps apart two calls of a generator that seeds itself.
        let key = key(&(&test.name, hashed, programs, test.data, test.answer))?;
        Ok(self.cache.join(format!("{key}.in")))
    }

    /// Returns the paths of a test whose input exists.
    pub(super) fn paths(&self, index: usize) -> Result<Paths, BuildFailure> {
        if let Some(known) = self.paths[index].get() {
            return Ok(known.clone());
        }
        let test = &self.plan.tests[index];
        let input = self.input(index)?;
        let content = hash(&input)?;
        let validators = self.programs_of(test.checks.iter().map(|check| &check.command));
        let validated = format!("{}.valid", key(&(content, &test.checks, validators))?);
        let solved = key(&(&test.name, content, self.solving, test.data))?;
        let paths = Paths {
            answer: match test.answer {
                AnswerSource::Present => self.root.join(format!("{}.ans", test.stem)),
                AnswerSource::Solution => self.cache.join(format!("{solved}.ans")),
                AnswerSource::GeneratorStderr => printed_answer(&input),
            },
            validated: (!test.checks.is_empty()).then(|| self.cache.join(validated)),
            input,
        };
        Ok(self.paths[index].get_or_init(|| paths).clone())
    }

    fn programs_of<'a>(&self, commands: impl Iterator<Item = &'a Command>) -> Vec<ContentHash> {
        commands.map(|it| self.programs[it.program]).collect()
    }

    /// Writes `parts` into one normalised file for the test `index`.
    pub(super) fn stage(
        &self,
        index: usize,
        parts: &[CapturedOutput],
        target: PathBuf,
    ) -> Result<Staged, BuildFailure> {
        let test = &self.plan.tests[index];
        self.count(&target, parts.iter().map(|part| part.len).sum())?;
        let mut content: Box<dyn Read> = Box::new(io::empty());
        for part in parts.iter().filter(|part| part.len > 0) {
            let mut file = part.file()?;
            file.rewind()?;
            content = Box::new(content.chain(file.take(part.len)));
        }
        let (file, path) = NamedTempFile::new_in(&self.cache)?.into_parts();
        // Programs open their input again as /dev/stdin.
        file.set_permissions(Permissions::from_mode(0o644))?;
        let mut writer = BufWriter::new(file);
        test.data.copy(&mut content, &mut writer)?;
        writer.flush()?;
        Ok(Staged { file: path, target })
    }

    fn count_existing(&self, test: &PlannedTest, paths: &Paths) -> Result<(), BuildFailure> {
        for (_, path) in built(test, paths) {
            if let Ok(metadata) = fs::metadata(path) {
                self.count(path, metadata.len())?;
            }
        }
        Ok(())
    }

    /// Adds a file to the total, once however often its step is run.
    fn count(&self, path: &Path, bytes: u64) -> Result<(), BuildFailure> {
        let mut sizes = self.sizes.lock();
        sizes.insert(path.to_owned(), bytes);
        if sizes.values().sum::<u64>() > self.total_bytes {
            let limit = super::running::size(self.total_bytes);
            let message = format!("the built tests are larger than {limit} in all");
            return Err(BuildFailure::Problem(message));
        }
        Ok(())
    }

    /// Replaces the empty files in the package by the built ones.
    pub(super) fn install(&self) -> Result<(), BuildFailure> {
        let touch = |path: &Path| File::open(path)?.set_modified(SystemTime::now());
        for (index, test) in self.plan.tests.iter().enumerate() {
            let paths = self.paths(index)?;
            let marker = paths.validated.as_deref().filter(|path| path.exists());
            marker.map(touch).transpose()?;
            for (extension, path) in built(test, &paths) {
                touch(path)?;
                let target = self.root.join(format!("{}.{extension}", test.stem));
                remove(&target)?;
                if fs::hard_link(path, &target).is_err() {
                    fs::copy(path, &target)?;
                }
            }
        }
        Ok(())
    }
}

/// Returns the submission that makes the answers.
pub(super) fn main_solution<'a>(
    plan: &BuildPlan,
    package: &'a ProblemPackage,
) -> Option<&'a JurySubmission> {
    let name = plan.solution.as_ref()?;
    package.submissions.iter().find(|it| it.name == *name)
}

/// Returns where the answer is that the generator of `input` printed.
pub(super) fn printed_answer(input: &Path) -> PathBuf {
    input.with_extension("ans")
}

/// Returns the files of a test that the package lacks, with their extensions.
fn built<'a>(test: &PlannedTest, paths: &'a Paths) -> Vec<(&'static str, &'a Path)> {
    let input = test.generation.is_some().then_some(("in", &*paths.input));
    let answer = (test.answer != AnswerSource::Present).then_some(("ans", &*paths.answer));
    input.into_iter().chain(answer).collect()
}

fn solving_key(plan: &BuildPlan, package: &ProblemPackage) -> io::Result<ContentHash> {
    let of = |program: &ProgramSource| (program.hash, format!("{:?}", program.settings));
    let solution = main_solution(plan, package);
    let includes = package.includes.iter();
    let partners = jury::sources(package).filter(|_| package.kind.interactive);
    key(&(
        solution.map(|it| (of(&it.program), &it.language, &it.entry_point)),
        Vec::from_iter(includes.map(|it| (&it.language, of(&it.program)))),
        (
            &package.input_file,
            &package.output_file,
            &package.compiler_args,
        ),
        Vec::from_iter(partners.map(of)),
        package.communication.map(|it| format!("{it:?}")),
    ))
}

fn key(value: &impl Serialize) -> io::Result<ContentHash> {
    Ok(ContentHash::of(&serde_json::to_vec(&(VERSION, value))?))
}

fn hash(path: &Path) -> io::Result<ContentHash> {
    let mut hasher = blake3::Hasher::new();
    io::copy(
        &mut io::BufReader::with_capacity(1 << 16, File::open(path)?),
        &mut hasher,
    )?;
    Ok(ContentHash(*hasher.finalize().as_bytes()))
}

fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}
