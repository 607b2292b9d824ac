//! Reads, pauses, resumes, applies and discards rejudgings.

use std::collections::HashSet;

use judging::ids::{ContentHash, ContestId};
use judging::records::TypedKey;

use super::previewing::Fate;
use super::stored::{
    APPLIED_MARKS, DISCARD_MARKS, End, Head, OPEN_MARKS, PAUSE_MARKS, REJUDGINGS, Reader, Rejudging,
};
use crate::contests::check_provisional;
use crate::jury::views::rejudgings::RejudgingStatus::{Applied, Discarded, Ready};
use crate::jury::views::rejudgings::{RejudgingStatus, RejudgingView, Rejudgings};
use crate::operations::audit;
use crate::operations::audit::Subject;
use crate::views::times;
use crate::{Caller, Refusal, Role, Scope, Service};

/// The length of the list of rejudgings.
const LISTED: usize = 200;

fn not_while(status: RejudgingStatus, what: &str) -> Refusal {
    let status = status.name();
    Refusal::Conflict(format!("the rejudging is {status}, so it cannot be {what}"))
}

impl Service {
    /// Returns a rejudging with its progress.
    pub async fn rejudging(&self, caller: &Caller, id: &str) -> Result<RejudgingView, Refusal> {
        Ok(self.find_rejudging(caller, id, Scope::Read).await?.into())
    }

    /// Lists the newest rejudgings that the caller may see.
    pub async fn rejudgings(
        &self,
        caller: &Caller,
        contest: Option<&ContestId>,
    ) -> Result<Rejudgings, Refusal> {
        self.may_amend(caller, Scope::Read)?;
        if let Some(id) = contest {
            self.staffed(caller, id, Scope::Read)?;
        }
        let all = self.records_below(REJUDGINGS.all()).await?;
        let wanted = all.into_iter().rev().filter(|(_, head)| {
            contest.is_none_or(|id| head.contests.contains(id)) && self.sees_rejudging(caller, head)
        });
        let wanted = Vec::from_iter(wanted.take(LISTED));
        let rejudgings = self.with_reader(|reader| {
            let each = wanted.into_iter();
            each.map(|(id, head)| Ok(reader.load(id, head)?.into()))
                .collect()
        });
        let rejudgings = rejudgings.await?;
        Ok(Rejudgings { rejudgings })
    }

    /// Stops or continues queuing the jobs of a rejudging.
    pub async fn pause_rejudging(
        &self,
        caller: &Caller,
        id: &str,
        is_paused: bool,
    ) -> Result<RejudgingView, Refusal> {
        let found = self.find_rejudging(caller, id, Scope::Judge).await?;
        let (key, records) = (PAUSE_MARKS.key([&id]), &self.jury.records);
        match (found.status, is_paused) {
            (Applied | Discarded, _) => return Err(not_while(found.status, "paused or resumed")),
            (RejudgingStatus::Running, true) => {
                self.audit_rejudging(caller, &found.head, "pause", id)
                    .await?;
                records.set(&key, &true).await?;
            }
            (RejudgingStatus::Paused, false) => {
                self.audit_rejudging(caller, &found.head, "resume", id)
                    .await?;
                records.delete(&key).await?;
            }
            _ => {}
        }
        Ok(self.reloaded(found).await?.into())
    }

    /// Makes the new judgements of a rejudging count, all at once.
    pub async fn apply_rejudging(
        &self,
        caller: &Caller,
        id: &str,
    ) -> Result<RejudgingView, Refusal> {
        self.may_amend(caller, Scope::Judge)?;
        let _turn = self.jury.amending.lock().await;
        let found = self.find_rejudging(caller, id, Scope::Judge).await?;
        match found.status {
            Applied => return Ok(found.into()),
            Ready => {}
            status => return Err(not_while(status, "applied")),
        }
        let contests = found.head.contests.iter();
        for contest in contests.filter_map(|id| self.find_contest(id)) {
            check_provisional(&contest)?;
        }
        self.check_rejudging_support().await?;
        let mut amendments = Vec::new();
        for member in self.rejudged(caller, id).await? {
            match member.fate {
                Fate::Waiting => return Err(not_while(RejudgingStatus::Running, "applied")),
                Fate::Judged { .. } => amendments.push(member.amendment),
                Fate::Failed { .. } => {}
            }
        }
        let detail = format!("{id}: {} submissions", amendments.len());
        self.audit_rejudging(caller, &found.head, "apply", &detail)
            .await?;
        if !amendments.is_empty() {
            self.amend(amendments).await?;
            match self.reader().state(id)?.0 {
                Applied => {}
                Discarded => return Err(not_while(Discarded, "applied")),
                _ => return Err(Refusal::Unconfirmed),
            }
        }
        self.end_rejudging(id, APPLIED_MARKS.key([&id]), &ended(caller, &found))
            .await?;
        Ok(self.reloaded(found).await?.into())
    }

    /// Ends a rejudging without changing any judgement.
    pub async fn discard_rejudging(
        &self,
        caller: &Caller,
        id: &str,
    ) -> Result<RejudgingView, Refusal> {
        self.may_amend(caller, Scope::Judge)?;
        let _turn = self.jury.amending.lock().await;
        let mut found = self.find_rejudging(caller, id, Scope::Judge).await?;
        if found.status.is_open() {
            self.audit_rejudging(caller, &found.head, "discard", id)
                .await?;
            self.end_rejudging(id, DISCARD_MARKS.key([&id]), &ended(caller, &found))
                .await?;
            // Another gateway's amendments may have come first in the log.
            found = self.reloaded(found).await?;
        }
        match found.status {
            Applied => Err(not_while(Applied, "discarded")),
            _ => Ok(found.into()),
        }
    }

    /// Returns the ids of the open rejudgings that can change a contest.
    pub(crate) async fn open_rejudgings(&self, id: &ContestId) -> Result<Vec<String>, Refusal> {
        let id = id.clone();
        self.with_reader(move |reader| reader.open(|head| head.contests.contains(&id)))
            .await
    }

    /// Returns the versions of problems that open rejudgings judge with.
    pub(crate) async fn versions_of_open_rejudgings(
        &self,
    ) -> Result<HashSet<ContentHash>, Refusal> {
        let versions = self.with_reader(|reader| {
            let mut versions = HashSet::new();
            for id in reader.open(|_| true)? {
                versions.extend(reader.members(&id)?.iter().map(|it| it.version));
            }
            Ok(versions)
        });
        versions.await
    }

    pub(super) async fn end_rejudging(
        &self,
        id: &str,
        key: TypedKey<End>,
        end: &End,
    ) -> Result<(), Refusal> {
        let records = &self.jury.records;
        records.set(&key, end).await?;
        Ok(records.delete(&OPEN_MARKS.key([&id])).await?)
    }

    /// Returns a rejudging if the caller is the staff of all its submissions and has `scope`.
    pub(super) async fn find_rejudging(
        &self,
        caller: &Caller,
        id: &str,
        scope: Scope,
    ) -> Result<Rejudging, Refusal> {
        self.may_amend(caller, scope)?;
        let head = self.reader().head(id)?;
        let head = head.filter(|head| self.sees_rejudging(caller, head));
        let (id, head) = (id.to_owned(), head.ok_or(Refusal::NoSuch("rejudging"))?);
        self.with_reader(move |reader| reader.load(id, head)).await
    }

    async fn reloaded(&self, old: Rejudging) -> Result<Rejudging, Refusal> {
        self.with_reader(move |reader| reader.load(old.id, old.head))
            .await
    }

    fn sees_rejudging(&self, caller: &Caller, head: &Head) -> bool {
        let judges = |id| {
            self.find_contest(id)
                .is_some_and(|it| caller.is_staff_of(&it))
        };
        let judges_all = || match head.contests.is_empty() {
            true => head.total == 0 && head.by == caller.user,
            false => !head.has_others && head.contests.iter().all(judges),
        };
        let is_of_tenant = head.tenant.as_ref().is_some_and(|it| caller.is_of(it));
        caller.is_operator()
            || is_of_tenant && (caller.rights.role >= Role::Service || judges_all())
    }

    /// Writes an entry into the log of each contest, and into the tenant's for other submissions.
    pub(super) async fn audit_rejudging(
        &self,
        caller: &Caller,
        head: &Head,
        action: &str,
        detail: &str,
    ) -> Result<(), Refusal> {
        let tenant = head.tenant.as_deref().unwrap_or(caller.tenant.owner());
        let of_tenant = (head.has_others || head.contests.is_empty()).then_some(tenant);
        let contests = head.contests.iter().map(Subject::Contest);
        let action = format!("rejudging.{action}");
        for subject in Vec::from_iter(contests.chain(of_tenant.map(Subject::Tenant))) {
            audit::write(&self.jury.records, caller, subject, &action, detail).await?;
        }
        Ok(())
    }

    pub(super) fn reader(&self) -> Reader {
        Reader {
            store: self.jury.store.clone(),
            records: self.jury.records.clone(),
        }
    }

    /// Reads rejudgings on a thread that may block.
    pub(super) async fn with_reader<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Reader) -> Result<T, Refusal> + Send + 'static,
    ) -> Result<T, Refusal> {
        let reader = self.reader();
        self.blocking(move |_| Ok(read(&reader))).await?
    }
}

fn ended(caller: &Caller, rejudging: &Rejudging) -> End {
    End {
        at: times::now(),
        by: caller.user.clone(),
        done: rejudging.done,
    }
}
