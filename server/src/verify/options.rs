//! Options that select what is verified.

use judging::expectations::Glob;

/// Verification options.
#[derive(Clone, Debug, Default)]
pub struct VerifyOptions {
    /// Only submissions in these languages, by id; all when empty.
    pub languages: Vec<String>,
    /// Only submissions whose path below `submissions/` matches one of these globs; all when empty.
    pub submissions: Vec<Glob>,
    /// Runs every testcase of every submission.
    pub all_testcases: bool,
    /// Skips the input validators.
    pub skip_input_validators: bool,
}

impl VerifyOptions {
    /// Whether the submission at this path below `submissions/` is selected.
    pub fn includes_submission(&self, name: &str) -> bool {
        self.submissions.is_empty()
            || self
                .submissions
                .iter()
                .any(|glob| glob.matches_path_or_ancestor(name))
    }
}
