//! Decides whether a submission may enter a contest, or be made beside one.

use contests::records::team_write;
use contests::{Contest, JURY_TEAM, Phase};
use judging::codes::Code;
use judging::drafts;
use judging::ids::{ContestId, ProblemId, TeamId};
use judging::submissions::Submission;
use judging::tenants::OPERATOR_TENANT;

use super::aggregates::Part;
use super::check_provisional;
use crate::commands::retrying;
use crate::operations::audit;
use crate::operations::audit::Subject;
use crate::{Caller, Refusal, Role, Service};

impl Service {
    /// Checks the contest and the team of a submission. Without a contest, it checks that no
    /// running contest forbids the submission.
    pub(crate) fn may_take_part(
        &self,
        caller: &Caller,
        submission: &Submission,
    ) -> Result<(), Refusal> {
        let (Some(contest), Some(team)) = (&submission.contest, &submission.team) else {
            return self.may_practise(caller, submission);
        };
        let contest = self.visible_contest(caller, contest).map_err(|refusal| {
            drafts::DraftError::new(Code::UnknownContest, refusal.to_string())
        })?;
        let problem = &submission.problem;
        let is_jury = team.as_str() == JURY_TEAM;
        if !is_jury {
            caller.may_enter(&contest, team)?;
            let admitted = contest.check_submission(team, problem, submission.received_at);
            admitted.map_err(drafts::DraftError::from)?;
            self.check_language(&contest, submission)?;
            if contest.is_virtual(team) {
                self.may_practise(caller, submission)?;
            }
        } else if !caller.is_staff_of(&contest) {
            return Err(caller.may_not("submit as the jury"));
        }
        // The operator may have another problem with the same name.
        let listed = contest.problem_entry(problem);
        match listed.is_some_and(|it| self.listed_problem(&contest, &it.id) == *problem) {
            true => self.check_solvable(&contest, problem),
            false => {
                Err(drafts::DraftError::from(contests::SubmissionRejection::UnknownProblem).into())
            }
        }
    }

    /// Checks a submission to a problem that the caller cannot see. The result may depend on the
    /// contest, but not on whether such a problem exists.
    pub(crate) fn may_take_part_blindly(
        &self,
        caller: &Caller,
        submission: &Submission,
    ) -> Result<(), Refusal> {
        let contest = submission
            .contest
            .as_ref()
            .and_then(|id| self.find_contest(id));
        let is_telling = |it: &Contest| {
            let is_early = it.phase(submission.received_at) == Phase::Before
                || caller.awaits_start(it, self.now());
            caller.watches(it)
                && !caller.is_staff_of(it)
                && (is_early || it.has_problem(&submission.problem))
        };
        match contest.is_some_and(|it| is_telling(&it)) {
            true => self.may_take_part(caller, submission),
            false => Ok(()),
        }
    }

    /// Adds the team of a submission if this is its first one, and audits a submission of the jury.
    pub(crate) async fn enter(
        &self,
        caller: &Caller,
        submission: &Submission,
    ) -> Result<(), Refusal> {
        let contest = submission
            .contest
            .as_ref()
            .and_then(|id| self.find_contest(id));
        let (Some(contest), Some(team)) = (contest, &submission.team) else {
            return Ok(());
        };
        if team.as_str() == JURY_TEAM {
            let detail = format!("problem {} ({})", submission.problem_name(), submission.id);
            let subject = Subject::Contest(&contest.id);
            audit::note(&self.contests.records, caller, subject, "submit", &detail).await;
        } else if contest.would_auto_register(team) {
            if self
                .contests
                .registry
                .contests_with_unstored_file_changes()
                .contains(&contest.id)
            {
                self.store_file(&contest.id).await?;
            }
            retrying(|| self.register_team(caller, (&contest.id, team), submission)).await?;
        }
        Ok(())
    }

    async fn register_team(
        &self,
        caller: &Caller,
        (id, team): (&ContestId, &TeamId),
        submission: &Submission,
    ) -> Result<(), Refusal> {
        let mut tx = self.begin_in(id, &[Part::Teams]).await?;
        let contest = self.find_contest(id);
        self.may_take_part(caller, submission)?;
        if let Some(contest) = contest.filter(|it| it.would_auto_register(team)) {
            check_provisional(&contest)?;
            let team = contest
                .teams
                .restored_or_new(team.clone(), contest.teams.next_position());
            tx.write_all([team_write(id, &team)]);
        }
        Ok(tx.commit().await?)
    }

    /// Notes an action on a problem in the log of its owner, and of each contest that it affects.
    pub(crate) fn audit_problem(
        &self,
        tx: &mut store::records::Transaction,
        caller: &Caller,
        id: &ProblemId,
        action: &str,
        detail: &str,
    ) {
        let owner = self.owner_of(id);
        let detail = format!("{} {detail}", id.name_seen_by_tenant(owner));
        if caller.tenant.name().is_some() {
            audit::add(tx, caller, Subject::Tenant(owner), action, &detail);
        }
        for contest in self.contests_with(id) {
            if contest.schedule.finalised.is_none() {
                let subject = Subject::Contest(&contest.id);
                audit::add(tx, caller, subject, action, &detail);
            }
        }
    }

    /// Teams could test solutions without penalty beside a running contest, from any account.
    fn may_practise(&self, caller: &Caller, submission: &Submission) -> Result<(), Refusal> {
        let problem = &submission.problem;
        let contests = self.contests_with(problem);
        let Some(running) = contests
            .iter()
            .find(|it| it.is_open(submission.received_at))
        else {
            // A problem that is only lent to a contest can be tried only there.
            return match submission.contest.is_some() || self.is_released(caller, problem) {
                true => Ok(()),
                false => Err(caller.may_not("submit to this problem outside of its contest")),
            };
        };
        let is_shared =
            caller.rights.role >= Role::Judge && self.owner_of(problem) == OPERATOR_TENANT;
        if is_shared || self.is_problem_staff(caller, problem) {
            return Ok(());
        }
        Err(caller.may_not(&match caller.watches(running) {
            true => format!("submit to this problem outside of contest {}", running.id),
            false => "submit to this problem while a contest uses it".to_owned(),
        }))
    }

    pub(super) fn check_language(
        &self,
        contest: &Contest,
        submission: &Submission,
    ) -> Result<(), Refusal> {
        let allowed = &contest.settings.languages;
        let used = submission.language.as_str();
        let catalogue = &self.contests.catalogue;
        let package = self.contests.library.get(&submission.problem);
        let of_problem = package.as_ref().and_then(|it| it.languages.as_deref());
        let is_used = |name: &String| {
            catalogue.get(name).is_some_and(|it| {
                let selected = catalogue
                    .selected_environment(of_problem.unwrap_or_default(), it.base_language_id());
                it.id == used || selected.is_some_and(|it| it.id == used)
            })
        };
        if allowed.is_empty()
            || allowed.iter().any(is_used)
            || package.is_some_and(|it| it.kind.submit_answer)
        {
            return Ok(());
        }
        let message = format!(
            "this contest allows only these languages: {}",
            allowed.join(", ")
        );
        Err(drafts::DraftError::new(Code::LanguageUnavailable, message)
            .with_pointer("/language")
            .into())
    }
}
