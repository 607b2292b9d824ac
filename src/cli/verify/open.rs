//! Loads the problem packages named on the command line.

use std::cell::{Cell, RefCell};
use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use actors::judge::JudgeEnvironment;
use actors::judge::building::BuildReport;
use actors::judge::preflight;
use actors::judge::tools::JuryTools;
use judging::ids::ProblemId;
use judging::packages::report::ProblemReport;
use judging::packages::{self, ProblemPackage};

use crate::cli::importing::Importer;
use crate::cli::plain::{Located, OpenError, Opening, blocking, only_for_plain_folders};
use crate::cli::reporting::PendingReport;
use crate::cli::trial;
use gavel_server::verify::outcome::BrokenPackageResult;

/// A package ready to be verified.
pub(super) struct Opened {
    /// The package. Its id is unique within this invocation.
    pub(super) package: Arc<ProblemPackage>,
    /// The id shown to the user.
    pub(super) shown: String,
    /// Where it was unpacked or converted.
    pub(super) unpacked: Option<PathBuf>,
    /// What the import found, for a problem of another system.
    pub(super) built: BuildReport,
    pub(super) report: ProblemReport,
    /// The warnings of its trial, or why a server would refuse it.
    pub(super) tried: Result<Vec<String>, OpenError>,
}

/// Opens packages.
pub(super) struct Opener {
    scratch: PathBuf,
    opening: Opening,
    importer: Importer,
    opened: Cell<usize>,
    taken: RefCell<HashSet<ProblemId>>,
}

impl Opener {
    /// Archives are unpacked below `scratch`.
    pub(super) fn new(scratch: PathBuf, opening: Opening, importer: Importer) -> Self {
        Self {
            scratch,
            opening,
            importer,
            opened: Cell::default(),
            taken: RefCell::default(),
        }
    }

    /// Opens the package at `path`, reading and hashing it on a blocking thread.
    pub(super) async fn open(
        &self,
        env: &JudgeEnvironment,
        path: &Path,
    ) -> Result<Opened, BrokenPackageResult> {
        let number = self.opened.get();
        self.opened.set(number + 1);
        let into = self.scratch.join(number.to_string());
        let opened = self.read(env, path, &into).await;
        let OpenError { code, message } = match opened {
            Ok(opened) => return Ok(opened),
            Err(error) => error,
        };
        // Any leftovers are removed with the scratch directory.
        let _ = supervision::blocking(move || std::fs::remove_dir_all(into)).await;
        Err(broken(path, code, message))
    }

    async fn read(
        &self,
        env: &JudgeEnvironment,
        path: &Path,
        into: &Path,
    ) -> Result<Opened, OpenError> {
        let given = path.to_owned();
        let scratch = into.to_owned();
        let opening = self.opening.clone();
        let tools = JuryTools::of(env);
        let (pending, located) = blocking(move || {
            let located = opening.locate(&given, &scratch)?;
            Ok((PendingReport::new(tools, &located), located))
        })
        .await?;
        let is_converted = located.origin.is_some();
        let (mut passed, built) = match &located.converted {
            Some(converted) => {
                self.importer
                    .complete(env, &located.root, converted)
                    .await?
            }
            None => {
                let given = path.to_owned();
                let opening = self.opening.clone();
                let scratch = into.to_owned();
                let loading = move || {
                    let package = load(&given, &located, &opening)?;
                    opening.pass(package, located.origin.as_ref(), &scratch)
                };
                (blocking(loading).await?, BuildReport::default())
            }
        };
        if is_converted && passed.package.submissions.is_empty() {
            let shown = path.display();
            return Err(OpenError {
                code: "package_rule",
                message: format!("{shown} has no solution to verify: pass --solution FILE"),
            });
        }
        let waiver = self.opening.args.waiver();
        let tried = match preflight::check_without_sandbox(&passed.package) {
            Ok(()) => trial::run(env, &mut passed, &waiver, into).await,
            Err(refusal) => Err(refusal.into()),
        };
        let finishing = blocking(move || Ok((pending.finish(&passed), passed.package)));
        let (report, mut package) = finishing.await?;
        let shown = package.id.to_string();
        package.id = self.own_id(&shown);
        Ok(Opened {
            package: Arc::new(package),
            shown,
            unpacked: into.exists().then(|| into.to_owned()),
            built,
            report,
            tried,
        })
    }

    /// Makes an id unique. Two packages may have the same name, but the library needs distinct ids.
    fn own_id(&self, shown: &str) -> ProblemId {
        let mut taken = self.taken.borrow_mut();
        let mut id = ProblemId(shown.to_owned());
        let mut number = 1;
        while !taken.insert(id.clone()) {
            number += 1;
            id = ProblemId(format!("{shown}~{number}"));
        }
        id
    }
}

fn load(path: &Path, located: &Located, opening: &Opening) -> Result<ProblemPackage, OpenError> {
    if located.origin.is_none() && opening.time_limit.is_some() {
        return Err(only_for_plain_folders(path));
    }
    let leniency = opening.leniency(path, located);
    let package = packages::load_with(&located.root, &leniency)?;
    packages::check_attachments(&located.root, &leniency)?;
    Ok(package)
}

fn broken(path: &Path, code: &str, message: String) -> BrokenPackageResult {
    BrokenPackageResult {
        problem: path.display().to_string(),
        code: code.to_owned(),
        message,
    }
}
