//! Short descriptions of the parts of a problem, for assertions.

use crate::model::{Content, NamedFile, Problem, Solution};

pub(crate) fn text(content: &Content) -> String {
    let bytes = content
        .read_prefix(1 << 20)
        .expect("the test made the file");
    String::from_utf8_lossy(&bytes).into_owned()
}

pub(crate) fn names(files: &[NamedFile]) -> Vec<&str> {
    files.iter().map(|file| file.name.as_str()).collect()
}

/// Lists the name, aggregation, points and tests of each subtask.
pub(crate) fn subtasks(problem: &Problem) -> String {
    let lines = problem.scoring.subtasks.iter().map(|it| {
        let points = it
            .points
            .unwrap_or(it.tests.iter().filter_map(|test| test.points).sum());
        let tests = Vec::from_iter(it.tests.iter().map(|member| member.test));
        format!("{} {:?} {points} {tests:?}", it.name, it.aggregation)
    });
    Vec::from_iter(lines).join("; ")
}

/// Lists the subtask, and the permitted and required verdicts, of each expectation.
pub(crate) fn expectations(solution: &Solution) -> String {
    let lines = solution.expected.iter().map(|it| {
        let subtask = it.subtask.as_deref().unwrap_or("*");
        format!("{subtask} {:?} {:?}", it.permitted, it.required)
    });
    Vec::from_iter(lines).join("; ")
}
