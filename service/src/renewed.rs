//! Reloads values from files that can be replaced at runtime, such as TLS certificates and JWT
//! keys.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// The minimum interval between reads. Files are read only when the value is requested.
const EVERY: Duration = Duration::from_secs(1);

/// Parses the file contents. Its error message is logged, so it must not include them.
type Make<T> = fn(&[Vec<u8>]) -> Result<T, String>;

/// An error in reading or parsing the files.
#[derive(Debug, PartialEq, thiserror::Error)]
#[error("{} cannot be used: {reason}", path.display())]
pub struct ReloadError {
    path: PathBuf,
    reason: String,
}

/// The most recent value that was loaded successfully.
pub struct Reloadable<T> {
    paths: Vec<PathBuf>,
    make: Make<T>,
    latest: Mutex<Latest<T>>,
}

struct Latest<T> {
    made: Arc<T>,
    of: Result<Vec<Vec<u8>>, ReloadError>,
    at: Instant,
}

impl<T> Reloadable<T> {
    /// Loads the initial value.
    pub fn open(paths: Vec<PathBuf>, make: Make<T>) -> Result<Self, ReloadError> {
        let contents = read(&paths)?;
        let made = make(&contents).map_err(|reason| ReloadError {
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

    /// Returns the current value, or the previous one while the files are missing or partly
    /// replaced.
    pub fn get(&self) -> Arc<T> {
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
                        tracing::info!(%file, "reloaded a changed file");
                        latest.made = Arc::new(made);
                    }
                    Err(reason) => {
                        tracing::warn!(%file, reason, "failed to reload a file; its previous content stays in use")
                    }
                }
            }
            (latest.of, latest.at) = (contents, Instant::now());
        }
        Arc::clone(&latest.made)
    }
}

fn read(paths: &[PathBuf]) -> Result<Vec<Vec<u8>>, ReloadError> {
    let one = |path: &PathBuf| {
        std::fs::read(path).map_err(|error| ReloadError {
            path: path.clone(),
            reason: error.to_string(),
        })
    };
    paths.iter().map(one).collect()
}
