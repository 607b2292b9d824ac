//! Marks submissions for fair scheduling between the teams and users of a tenant.

use judging::submissions::Submission;

use crate::{Caller, Role, Service};

impl Service {
    /// Records for which team a submission outside of a contest counts, and whether it is a trial
    /// run that must leave a slot to contest submissions.
    pub(crate) fn assign_turn(&self, caller: &Caller, submission: &mut Submission) {
        if submission.contest.is_some() {
            return;
        }
        let team = self.access().current_team(caller);
        let is_trial = submission.is_standalone_run() || submission.extras.samples_only;
        // Users may belong to a team without saying so, and a service may run programs for teams.
        let may_compete =
            || caller.rights.role < Role::Admin && self.has_contest_under_way(submission);
        submission.extras.leaves_slot = is_trial && (team.is_some() || may_compete());
        submission.extras.by_team = team;
    }

    fn has_contest_under_way(&self, submission: &Submission) -> bool {
        let Some(tenant) = submission.tenant.name() else {
            return false;
        };
        let all = self.submissions.registry.current();
        all.has_running_contest(tenant, submission.received_at)
    }
}
