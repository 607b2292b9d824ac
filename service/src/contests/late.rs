//! Lists and admits the late submissions of a contest's teams: practice submissions to its
//! problems, held ones, and contest submissions that an earlier end has cut off.
//!
//! Admitting submits a copy with a time on the team's clock. The copy is an ordinary submission of
//! the contest, and its id follows from the original's, so nothing is admitted twice.

mod held;

use std::sync::Arc;

use actors::ownership::{id_when_admitted, is_admitted, list_with_held};
use contests::Contest;
use judging::ids::{ContestId, SubmissionId, TeamId, TenantId, Timestamp};
use judging::submissions::{Extras, Priority, Submission};
use serde::{Deserialize, Serialize};
use store::{SubmissionFilter, SubmissionListPage, SubmissionState, SubmissionView as Stored};
use utoipa::ToSchema;

use super::check_provisional;
use crate::jury::amending::checked_reason;
use crate::paging::PageQuery;
use crate::submissions::views::lists::{Sources, source_view};
use crate::views::times::iso;
use crate::{Caller, Refusal, Role, Scope, Service};

const DEFAULT_PAGE: usize = 100;
/// One request looks at this many batches of submissions.
const MAX_BATCHES: usize = 20;
const BATCH: usize = 250;

/// Late submissions, newest first.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct LateSubmissions {
    pub submissions: Vec<LateSubmission>,
    /// Continues the search, even after an empty page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// A submission that the jury can admit.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct LateSubmission {
    pub id: String,
    pub team: String,
    pub problem: String,
    pub language: String,
    pub received_at: String,
    /// How long after the end of the team's clock it arrived. It is 0 if the clock was extended.
    pub late_seconds: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub verdict: Option<String>,
    /// The id of its copy in the contest, once it is admitted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub admitted_as: Option<String>,
}

/// The decision to admit a late submission.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AdmitBody {
    /// For the audit log. At most 500 characters.
    pub reason: String,
    /// Defaults to the author's team. Services and admins name it for users without accounts.
    pub team: Option<String>,
}

impl Service {
    /// Lists the late submissions of a contest's teams.
    pub async fn late_submissions(
        self: Arc<Self>,
        caller: &Caller,
        id: &ContestId,
        page: &PageQuery,
    ) -> Result<LateSubmissions, Refusal> {
        let contest = self.staffed(caller, id, Scope::Read)?;
        let pager = page
            .clone()
            .with_default_limit(DEFAULT_PAGE)
            .to_pager::<u64>("late-submissions")?;
        let service = Arc::clone(&self);
        let tenant = caller
            .tenant
            .name()
            .map(|_| TenantId::named(&contest.tenant));
        let filter = SubmissionFilter {
            tenant,
            standalone_runs: Some(false),
            ..SubmissionFilter::default()
        };
        let before = pager.after;
        let limit = pager.limit;
        let (submissions, next) = self
            .blocking(move |_| Ok(service.search_late(&contest, &filter, before, limit)))
            .await??;
        Ok(LateSubmissions {
            submissions,
            next_cursor: next.map(|it| pager.cursor(&it)),
        })
    }

    /// Returns the source files of a late submission, so that the jury can decide about it.
    pub async fn late_submission_sources(
        &self,
        caller: &Caller,
        (id, which): (&ContestId, SubmissionId),
    ) -> Result<Sources, Refusal> {
        let contest = self.staffed(caller, id, Scope::Read)?;
        let found = self.contests.store.submission_view(which)?;
        let found = found.ok_or_else(absent)?;
        self.as_late(&contest, &found, None)?.ok_or_else(absent)?;
        // Practice is the jury's concern only while it can be admitted.
        if found.submission.contest.is_none() && held::origin(&found.submission, &contest).is_none()
        {
            check_provisional(&contest)?;
        }
        let stored = self.blocking(move |store| store.submission(which)).await?;
        let files = stored.ok_or_else(absent)?.files.into_iter();
        Ok(Sources {
            files: files.map(|it| source_view(it.name, it.content)).collect(),
        })
    }

    /// Makes a late submission count, at the end of its team's clock at the latest.
    pub async fn admit_late_submission(
        &self,
        caller: &Caller,
        (id, which): (&ContestId, SubmissionId),
        body: AdmitBody,
    ) -> Result<LateSubmission, Refusal> {
        let contest = self.staffed(caller, id, Scope::Judge)?;
        let reason = checked_reason(&body.reason)?;
        check_provisional(&contest)?;
        if body.team.is_some() && caller.rights.role < Role::Service {
            return Err(caller.may_not("choose the team of a submission"));
        }
        let found = self
            .contests
            .store
            .submission_view(which)?
            .ok_or_else(absent)?;
        let (mut late, at) = self
            .as_late(&contest, &found, body.team.map(TeamId))?
            .ok_or_else(absent)?;
        if late.admitted_as.is_some() {
            return Ok(late);
        }
        let original = self
            .blocking(move |store| store.submission(which))
            .await?
            .ok_or_else(absent)?;
        self.check_language(&contest, &original)?;
        let mut copy = Box::new(Submission {
            id: id_when_admitted(id, which),
            tenant: held::origin(&original, &contest)
                .map_or_else(|| original.tenant.clone(), |it| it.tenant),
            contest: Some(id.clone()),
            team: Some(late.team.as_str().into()),
            priority: Priority::default_for(true),
            received_at: at,
            idempotency_key: None,
            extras: Extras {
                dialect: original.extras.dialect.clone(),
                metadata: original.extras.metadata.clone(),
                incarnations: original.extras.incarnations,
                fork_server: contest.settings.fork_server,
                ..Extras::default()
            },
            ..original
        });
        if !self.contests.store.must_defer_judging(&copy) {
            copy.extras.accepted_with = self
                .contests
                .library
                .active_version(&copy.problem)
                .map(Box::new);
        }
        let detail = format!("{which} by {} as {}: {reason}", late.team, copy.id);
        self.audit(caller, id, "submit.admit", &detail).await?;
        // The limits of its author do not apply to a decision of the jury.
        let receipt = self
            .pass_to_admission(&Caller::local_operator("server"), copy)
            .await?;
        late.admitted_as = Some(receipt.submission.to_string());
        Ok(late)
    }

    /// Returns late submissions, and where the search goes on. Blocks.
    fn search_late(
        &self,
        contest: &Contest,
        filter: &SubmissionFilter,
        mut before: Option<u64>,
        limit: usize,
    ) -> Result<(Vec<LateSubmission>, Option<u64>), Refusal> {
        let mut all = Vec::new();
        let mut last = None;
        let owner = filter.tenant.as_ref().and_then(TenantId::name);
        let owners = [owner.unwrap_or_default()];
        for _ in 0..MAX_BATCHES {
            let page = list_with_held(&self.contests.store, (filter, &owners), before, BATCH)?;
            for found in &page.items {
                let Some((late, _)) = self.as_late(contest, found, None)? else {
                    continue;
                };
                if all.len() == limit {
                    return Ok((all, last));
                }
                all.push(late);
                last = Some(found.seq);
            }
            before = next_since_start(&page, contest);
            if before.is_none() {
                break;
            }
        }
        Ok((all, before))
    }

    /// Describes a submission if it is a late one, and returns the time at which it would count.
    fn as_late(
        &self,
        contest: &Contest,
        found: &Stored,
        named: Option<TeamId>,
    ) -> Result<Option<(LateSubmission, Timestamp)>, Refusal> {
        let one = &found.submission;
        let store = &self.contests.store;
        let at = one.received_at;
        let listed = contest.problem_entry(&one.problem);
        let Some(listed) = listed.filter(|it| self.listed_problem(contest, &it.id) == one.problem)
        else {
            return Ok(None);
        };
        let held = held::origin(one, contest).map(|it| it.team);
        let is_candidate = (held.is_some()
            || one.tenant.name_or_operator() == contest.tenant && !one.tenant.is_for_reruns())
            && !one.is_standalone_run()
            && !one.extras.samples_only
            && self.contests.library.is_for_current_problem_with_id(one)
            && !store.is_erased(one)?;
        let team = match &one.contest {
            _ if !is_candidate => None,
            _ if held.is_some() => held.filter(|it| named.as_ref().is_none_or(|named| named == it)),
            Some(id) => one.team.clone().filter(|it| {
                *id == contest.id
                    && !contest.clock(it).includes(at)
                    && named.as_ref().is_none_or(|named| named == it)
            }),
            // Without a tenant, the name of the author is not that of an account.
            None if named.is_some() || one.tenant.name().is_none() => named,
            None if store
                .user_name_holder(&one.tenant, &one.user)?
                .matches_incarnation(one.extras.incarnations.user, at) =>
            {
                self.access().team_of_author(contest, one)?
            }
            None => None,
        };
        let team = team
            .and_then(|id| contest.teams.get(&id))
            .filter(|it| !it.is_virtual);
        let span = team.and_then(|it| contest.schedule.clock_of(it).span);
        let Some((team, (_, end))) = team.zip(span.filter(|it| it.0 <= at)) else {
            return Ok(None);
        };
        let copy = id_when_admitted(&contest.id, one.id);
        let late = LateSubmission {
            id: one.id.to_string(),
            team: team.id.to_string(),
            problem: listed.id.to_string(),
            language: one.language.to_string(),
            received_at: iso(at),
            late_seconds: u64::try_from(at.millis_since(end))
                .unwrap_or(0)
                .div_ceil(1000),
            verdict: match &found.state {
                SubmissionState::Judged(summary) => Some(summary.verdict.code().to_owned()),
                SubmissionState::Queued | SubmissionState::Judging { .. } => None,
            },
            admitted_as: is_admitted(store, &contest.id, one.id)?.then(|| copy.to_string()),
        };
        Ok(Some((late, at.min(end.plus_millis(-1)))))
    }
}

/// Returns the cursor of the next page, unless this one lies before the start of the contest.
fn next_since_start(page: &SubmissionListPage, contest: &Contest) -> Option<u64> {
    let newest = page.items.iter().map(|it| it.submission.received_at).max();
    page.next
        .filter(|_| newest.is_none_or(|at| at >= contest.schedule.start))
}

fn absent() -> Refusal {
    Refusal::NoSuch("late submission by a team of this contest")
}
