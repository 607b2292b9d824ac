//! Looks up what a judgement has achieved, by the rules of the version that judged it.

use actors::problems::ProblemLibrary;
use judging::grading::Achieved;
use judging::judgements::VerdictReport;
use judging::submissions::Submission;
use store::VerdictSummary;

pub(crate) fn of_report(
    library: &ProblemLibrary,
    head: &Submission,
    report: &VerdictReport,
) -> Achieved {
    let basis = report.basis().filter(|_| !head.is_snippet());
    library
        .scale(&head.problem, basis)
        .achieved(head, report.verdict, report.score)
}

pub(crate) fn of_summary(
    library: &ProblemLibrary,
    head: &Submission,
    summary: &VerdictSummary,
) -> Achieved {
    let basis = summary.basis().filter(|_| !head.is_snippet());
    library
        .scale(&head.problem, basis)
        .achieved(head, summary.verdict, summary.score)
}
