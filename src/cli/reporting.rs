//! Makes and prints the report of an import for `gavel lint`, `gavel judge` and `gavel verify`.

use std::collections::BTreeSet;

use actors::judge::tools::JuryTools;
use judging::packages::report::{ImportOrigin, ProblemReport};
use judging::packages::{PackageError, ProblemPackage};

use super::plain::Located;
use super::table::plain;

/// What a report needs from a problem before it is finished, which removes its generators.
pub(super) struct PendingReport {
    tools: JuryTools,
    origin: Option<ImportOrigin>,
    /// What its generators and validators lack.
    pub(super) missing: BTreeSet<String>,
}

impl PendingReport {
    /// Blocks.
    pub(super) fn new(tools: JuryTools, located: &Located) -> Self {
        let work = located.root.join(formats::WORK_DIR);
        let plans = located.converted.iter().map(|it| &it.plan);
        Self {
            missing: plans
                .flat_map(|it| tools.missing_for_plan(it, &work))
                .collect(),
            origin: located.origin.clone(),
            tools,
        }
    }

    /// Blocks.
    pub(super) fn finish(
        mut self,
        package: &ProblemPackage,
    ) -> Result<ProblemReport, PackageError> {
        let origin = self
            .origin
            .map_or_else(|| ImportOrigin::of_package(package), Ok)?;
        self.missing.extend(self.tools.missing_for_package(package));
        Ok(ProblemReport::new(package, &origin, self.missing))
    }
}

/// Prints a report on standard error.
pub(super) fn print(name: &str, report: &ProblemReport) {
    for line in report.lines() {
        anstream::eprintln!("{}", plain(&format!("{name}: {line}")));
    }
}
