//! Loads the problem packages named on the command line.

use std::cell::{Cell, RefCell};
use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use actors::in_full;
use judging::ids::ProblemId;
use judging::packages::{self, Leniency, ProblemPackage};

use crate::cli::plain::{Located, Opening, Refusal, only_for_plain_folders};
use gavel_server::verify::outcome::Broken;

/// A package ready to be verified.
pub(super) struct Opened {
    /// The package. Its id is unique within this invocation.
    pub(super) package: Arc<ProblemPackage>,
    /// The id shown to the user.
    pub(super) shown: String,
    /// Where it was unpacked or converted.
    pub(super) unpacked: Option<PathBuf>,
}

/// Opens packages.
pub(super) struct Opener {
    scratch: PathBuf,
    opening: Opening,
    opened: Cell<usize>,
    taken: RefCell<HashSet<ProblemId>>,
}

impl Opener {
    /// Archives are unpacked below `scratch`.
    pub(super) fn new(scratch: PathBuf, opening: Opening) -> Self {
        Self {
            scratch,
            opening,
            opened: Cell::default(),
            taken: RefCell::default(),
        }
    }

    /// Opens the package at `path`, reading and hashing it on a blocking thread.
    pub(super) async fn open(&self, path: &Path) -> Result<Opened, Broken> {
        let number = self.opened.get();
        self.opened.set(number + 1);
        let (given, into) = (path.to_owned(), self.scratch.join(number.to_string()));
        let opening = self.opening.clone();
        let read = tokio::task::spawn_blocking(move || read(&given, &into, &opening)).await;
        let (mut package, unpacked) = match read {
            Ok(Ok(read)) => read,
            Ok(Err(why)) => return Err(why),
            // A panic in the loader must not stop the other packages.
            Err(panic) => return Err(broken(path, "package_unreadable", panic.to_string())),
        };
        if let Some(unsupported) = package.unsupported().first() {
            let message = format!("{}: {unsupported}", path.display());
            return Err(broken(path, "package_unsupported", message));
        }
        let shown = package.id.to_string();
        package.id = self.own_id(&shown);
        Ok(Opened {
            package: Arc::new(package),
            shown,
            unpacked,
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

type Read = (ProblemPackage, Option<PathBuf>);

fn read(path: &Path, into: &Path, opening: &Opening) -> Result<Read, Broken> {
    match load(path, into, opening) {
        Ok(package) => Ok((package, into.exists().then(|| into.to_owned()))),
        Err(Refusal { code, message }) => {
            // Any leftovers are removed with the scratch directory.
            let _ = std::fs::remove_dir_all(into);
            Err(broken(path, code, message))
        }
    }
}

fn load(path: &Path, into: &Path, opening: &Opening) -> Result<ProblemPackage, Refusal> {
    let Located { root, was_plain } = opening.locate(path, into)?;
    if !was_plain && opening.time_limit.is_some() {
        return Err(only_for_plain_folders(path));
    }
    let mut leniency = Leniency::default();
    // Archives must be self-contained.
    if root == path {
        leniency.linked.clone_from(&opening.linked);
    }
    let package = packages::load_with(&root, &leniency).map_err(|error| Refusal {
        code: error.code(),
        message: in_full(&error),
    })?;
    if was_plain && package.submissions.is_empty() {
        return Err(Refusal {
            code: "package_rule",
            message: format!(
                "{} has no solution to verify: pass --solution FILE",
                path.display()
            ),
        });
    }
    Ok(package)
}

fn broken(path: &Path, code: &str, message: String) -> Broken {
    Broken {
        problem: path.display().to_string(),
        code: code.to_owned(),
        message,
    }
}
