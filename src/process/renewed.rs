//! Something made of files that are replaced while the process runs: certificates, keys of issuers.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// The files are read at most so often, when somebody needs what is made of them.
const EVERY: Duration = Duration::from_secs(1);

/// From the contents of the files. What it says of a failure is logged, so it must not quote them.
type Make<T> = fn(&[Vec<u8>]) -> Result<T, String>;

/// Why nothing can be made of the files.
#[derive(Debug, PartialEq, thiserror::Error)]
#[error("{} cannot be used: {reason}", path.display())]
pub(crate) struct Unusable {
    path: PathBuf,
    reason: String,
}

/// The latest that could be made.
pub(crate) struct Renewed<T> {
    paths: Vec<PathBuf>,
    make: Make<T>,
    latest: Mutex<Latest<T>>,
}

struct Latest<T> {
    made: Arc<T>,
    of: Result<Vec<Vec<u8>>, Unusable>,
    at: Instant,
}

impl<T> Renewed<T> {
    /// Makes the first one.
    pub(crate) fn open(paths: Vec<PathBuf>, make: Make<T>) -> Result<Self, Unusable> {
        let contents = read(&paths)?;
        let made = make(&contents).map_err(|reason| Unusable {
            path: paths[0].clone(),
            reason,
        })?;
        let latest = Mutex::new(Latest {
            made: Arc::new(made),
            of: Ok(contents),
            at: Instant::now(),
        });
        Ok(Self {
            paths,
            make,
            latest,
        })
    }

    /// What the files say; while they are missing or half replaced, what they said before.
    pub(crate) fn get(&self) -> Arc<T> {
        let mut latest = self.latest.lock();
        if latest.at.elapsed() >= EVERY {
            let contents = read(&self.paths);
            if contents != latest.of {
                let file = self.paths[0].display();
                match contents
                    .as_deref()
                    .map_err(ToString::to_string)
                    .and_then(self.make)
                {
                    Ok(made) => {
                        tracing::info!(%file, "took over a renewed file");
                        latest.made = Arc::new(made);
                    }
                    Err(reason) => {
                        tracing::warn!(%file, reason, "what it said before stays in use")
                    }
                }
            }
            (latest.of, latest.at) = (contents, Instant::now());
        }
        Arc::clone(&latest.made)
    }
}

fn read(paths: &[PathBuf]) -> Result<Vec<Vec<u8>>, Unusable> {
    let one = |path: &PathBuf| {
        std::fs::read(path).map_err(|error| Unusable {
            path: path.clone(),
            reason: error.to_string(),
        })
    };
    paths.iter().map(one).collect()
}
