//! Loads the problem packages named on the command line.

use std::cell::{Cell, RefCell};
use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use actors::in_full;
use judging::ids::ProblemId;
use judging::packages::{self, Leniency, PackageError, ProblemPackage, archives};

use crate::cli::built_in;
use gavel_server::verify::outcome::Broken;

/// A package ready to be verified.
pub(super) struct Opened {
    /// The package. Its id is unique within this invocation.
    pub(super) package: Arc<ProblemPackage>,
    /// The id shown to the user.
    pub(super) shown: String,
    /// Where its archive was unpacked.
    pub(super) unpacked: Option<PathBuf>,
}

/// Opens packages.
pub(super) struct Opener {
    scratch: PathBuf,
    /// Options for loading directories. Archives must be self-contained.
    leniency: Leniency,
    opened: Cell<usize>,
    taken: RefCell<HashSet<ProblemId>>,
}

impl Opener {
    /// Archives are unpacked below `scratch`.
    pub(super) fn new(scratch: PathBuf, leniency: Leniency) -> Self {
        Self {
            scratch,
            leniency,
            opened: Cell::default(),
            taken: RefCell::default(),
        }
    }

    /// Opens the package at `path`, reading and hashing it on a blocking thread.
    pub(super) async fn open(&self, path: &Path) -> Result<Opened, Broken> {
        let number = self.opened.get();
        self.opened.set(number + 1);
        let (given, into) = (path.to_owned(), self.scratch.join(number.to_string()));
        let leniency = self.leniency.clone();
        let read = tokio::task::spawn_blocking(move || read(&given, &into, &leniency)).await;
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

fn read(path: &Path, into: &Path, leniency: &Leniency) -> Result<Read, Broken> {
    if path.is_file() {
        return read_archive(path, into);
    }
    let root = built_in::resolve(path, into)
        .map_err(|error| broken(path, "package_unreadable", format!("{error:#}")))?;
    if !packages::is_package(&root) {
        let message = format!(
            "{} is not a problem package: {}",
            path.display(),
            built_in::why_no_package(path)
        );
        return Err(broken(path, "package_not_found", message));
    }
    match packages::load_with(&root, leniency) {
        Ok(package) => Ok((package, (root != path).then(|| into.to_owned()))),
        Err(error) => Err(refused(path, &error)),
    }
}

fn read_archive(path: &Path, into: &Path) -> Result<Read, Broken> {
    if !archives::is_archive(path) {
        let message = format!("{} is neither a directory nor an archive", path.display());
        return Err(broken(path, "package_not_found", message));
    }
    let read = archives::unpack_file(path, into, archives::Bounds::default())
        .map_err(|error| broken(path, error.code(), in_full(&error)))
        .and_then(|root| packages::load(&root).map_err(|error| refused(path, &error)));
    match read {
        Ok(package) => Ok((package, Some(into.to_owned()))),
        Err(why) => {
            // Any leftovers are removed with the scratch directory.
            let _ = std::fs::remove_dir_all(into);
            Err(why)
        }
    }
}

fn refused(path: &Path, error: &PackageError) -> Broken {
    broken(path, error.code(), in_full(error))
}

fn broken(path: &Path, code: &str, message: String) -> Broken {
    Broken {
        problem: path.display().to_string(),
        code: code.to_owned(),
        message,
    }
}
