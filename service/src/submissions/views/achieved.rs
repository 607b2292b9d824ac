//! Looks up what a judgement has achieved, by the rules of the version that judged it.

use actors::problems::ProblemLibrary;
use judging::grading::SolveStatus;
use judging::judgements::VerdictReport;
use judging::submissions::Submission;
use store::VerdictSummary;

pub(crate) fn of_report(
    library: &ProblemLibrary,
    head: &Submission,
    report: &VerdictReport,
) -> SolveStatus {
    let basis = report
        .scoring_scheme_key()
        .filter(|_| !head.is_standalone_run());
    library
        .score_scale(&head.problem, basis)
        .solve_status(head, report.verdict, report.score)
}

pub(crate) fn of_summary(
    library: &ProblemLibrary,
    head: &Submission,
    summary: &VerdictSummary,
) -> SolveStatus {
    let basis = summary
        .scoring_basis()
        .filter(|_| !head.is_standalone_run());
    library
        .score_scale(&head.problem, basis)
        .solve_status(head, summary.verdict, summary.score)
}
