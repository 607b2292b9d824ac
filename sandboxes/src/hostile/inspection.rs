//! Inspects a sandbox from inside, with a program that prints any state an earlier program could
//! have left.
//!
//! The output in a fresh sandbox must equal that of the first fresh sandbox. The output in a used
//! sandbox must equal that of the second run in the first sandbox.

use std::sync::Arc;

use super::suite::SuiteError;
use super::tools::read_back;
use crate::languages::{RunPlan, Sources};
use crate::sandbox::{BackendError, Content, Limits, PlacedFile, Run, Sandbox};

const SOURCE: &str = include_str!("inspection.c");

/// The work directory, followed by other directories in which a program could have left files.
const PLACES: [&str; 3] = ["/tmp", "/dev/shm", "/var/tmp"];

pub(super) fn sources() -> Sources {
    Sources::single("inspection.c", SOURCE)
}

/// Returns the marker file, which no program may modify.
pub(super) fn marker() -> PlacedFile {
    PlacedFile {
        path: "marker".to_owned(),
        content: Content::Bytes(b"untouched".to_vec()),
        executable: false,
    }
}

/// Runs the inspection program. It checks the shared directories only if the backend hides the
/// host's.
pub(super) async fn inspect(
    sandbox: &mut dyn Sandbox,
    plan: &RunPlan,
    limits: Limits,
    site: &super::AttackTarget,
) -> Result<Report, SuiteError> {
    let places = if site.hides_host() {
        &PLACES[..]
    } else {
        &PLACES[..1]
    };
    let mut args = vec!["inspection".to_owned(), "/box".to_owned()];
    args.extend(places.iter().map(|place| (*place).to_owned()));
    let run = Run {
        executable: plan.executable.clone(),
        args,
        env: plan.env.clone(),
        stdin: None,
        interaction: None,
        limits,
        keep_work: false,
        starts_in_box: false,
        options: Default::default(),
    };
    sandbox.start(run).await.map_err(SuiteError::Backend)?;
    let outcome = sandbox.finish().await.map_err(SuiteError::Backend)?;
    let text = String::from_utf8_lossy(&read_back(&outcome)?).into_owned();
    if !text.contains("marker: untouched") || outcome.stop.is_some() {
        return Err(SuiteError::Backend(BackendError::Lost(format!(
            "the inspection ended with {:?} and printed {text:?}",
            outcome.exit
        ))));
    }
    // On that backend, `RLIMIT_NPROC` follows the number of threads on the host.
    let is_fixed = |line: &&str| site.name != "restricted" || !line.starts_with("limit 6:");
    Ok(Report(Arc::new(
        text.lines().filter(is_fixed).map(str::to_owned).collect(),
    )))
}

/// The output of an inspection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Report(Arc<Vec<String>>);

impl Report {
    /// Returns all reported leftovers, and all differences from the baseline `first`.
    pub(super) fn differs_from(&self, first: Option<&Self>) -> Vec<String> {
        let mut wrong: Vec<String> = self
            .0
            .iter()
            .filter(|line| line.starts_with("LEFT"))
            .cloned()
            .collect();
        let Some(first) = first else {
            return wrong;
        };
        let new = self
            .0
            .iter()
            .filter(|line| !first.0.contains(line) && !line.starts_with("LEFT"));
        wrong.extend(new.map(|line| format!("shows {line:?}")));
        let gone = first.0.iter().filter(|line| !self.0.contains(line));
        wrong.extend(gone.map(|line| format!("no longer shows {line:?}")));
        wrong
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(lines: &[&str]) -> Report {
        Report(Arc::new(
            lines.iter().map(|line| (*line).to_owned()).collect(),
        ))
    }

    #[test]
    fn report_lists_its_differences_from_the_first_report() {
        let first = report(&["marker: untouched", "priority 0"]);
        assert!(first.differs_from(None).is_empty());
        assert!(first.differs_from(Some(&first)).is_empty());
        let second = report(&["marker: untouched", "LEFT /tmp/a", "priority 19"]);
        assert_eq!(
            second.differs_from(Some(&first)),
            [
                "LEFT /tmp/a",
                "shows \"priority 19\"",
                "no longer shows \"priority 0\""
            ]
        );
        assert_eq!(second.differs_from(None), ["LEFT /tmp/a"]);
    }
}
