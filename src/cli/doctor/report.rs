//! The results of `gavel doctor`, printed as text or JSON.

use anstream::println;
use serde::Serialize;

/// The status of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Health {
    /// The check passed.
    Ok,
    /// Everything works, but the setup could be better.
    Warning,
    /// An optional feature is unavailable.
    Off,
    /// A requirement is missing.
    Missing,
}

/// The result of one check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Finding {
    /// The name of the check, such as `kernel` or `language cpp`.
    pub(super) name: String,
    pub(super) health: Health,
    /// A description of the result.
    pub(super) detail: String,
    /// The suggested fix.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) fix: Option<String>,
}

impl Finding {
    /// Creates a finding without a suggested fix.
    pub(super) fn new(name: impl Into<String>, health: Health, detail: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            health,
            detail: detail.into(),
            fix: None,
        }
    }

    /// Adds a suggested fix.
    pub(super) fn with_fix(mut self, command: impl Into<String>) -> Self {
        self.fix = Some(command.into());
        self
    }
}

/// All findings.
#[derive(Debug, Serialize)]
pub(super) struct Report {
    /// Whether all requirements are met.
    pub(super) healthy: bool,
    pub(super) findings: Vec<Finding>,
}

impl Report {
    /// Creates a report, which is healthy unless a requirement is missing.
    pub(super) fn new(findings: Vec<Finding>) -> Self {
        let healthy = findings
            .iter()
            .all(|finding| finding.health != Health::Missing);
        Self { healthy, findings }
    }

    /// Prints the report as text.
    pub(super) fn print(&self) {
        for finding in &self.findings {
            let mark = match finding.health {
                Health::Ok => "\u{1b}[32mok     \u{1b}[0m",
                Health::Warning => "\u{1b}[33mwarning\u{1b}[0m",
                Health::Off => "\u{1b}[33moff    \u{1b}[0m",
                Health::Missing => "\u{1b}[31mmissing\u{1b}[0m",
            };
            println!("{mark}  {:<24} {}", finding.name, finding.detail);
            if let Some(fix) = &finding.fix {
                println!("{:35}fix: {fix}", "");
            }
        }
        let summary = if self.healthy {
            "all requirements are met"
        } else {
            "some requirements are missing"
        };
        println!("{summary}");
        // The languages have pushed the reason off the screen. The last fix is the most general.
        let mut missing = self
            .findings
            .iter()
            .rev()
            .filter(|it| it.health == Health::Missing);
        if let Some(fix) = missing.find_map(|it| it.fix.as_ref()) {
            println!("next: {fix}");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_missing_requirements_make_the_report_unhealthy() {
        let with = |health| Report::new(vec![Finding::new("x", health, "y")]).healthy;
        assert!(with(Health::Ok) && with(Health::Warning) && with(Health::Off));
        assert!(!with(Health::Missing));
    }
}
