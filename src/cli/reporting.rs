//! Makes and prints the report of an import for `gavel lint`, `gavel judge` and `gavel verify`.

use std::collections::BTreeSet;

use actors::judge::tools::JuryTools;
use judging::packages::Passed;
use judging::packages::report::{ImportOrigin, ProblemReport};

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
    pub(super) fn finish(mut self, passed: &Passed) -> ProblemReport {
        let gated = passed.origin.clone();
        let origin = match self.origin {
            Some(original) => original.with_conversions_of(gated),
            None => gated,
        };
        self.missing
            .extend(self.tools.missing_for_package(&passed.package));
        ProblemReport::new(&passed.package, &origin, self.missing)
    }
}

/// Prints a report on standard error.
pub(super) fn print(name: &str, report: &ProblemReport) {
    for line in report.lines() {
        anstream::eprintln!("{}", plain(&format!("{name}: {line}")));
    }
}
