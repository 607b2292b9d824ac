//! Waits for the verdict of a submission, and lists a tenant's verdicts in the order of the log.

use std::sync::Arc;

use actors::sessions::Topic;

use futures_util::StreamExt;
use judging::ids::{SubmissionId, TenantId};
use serde::Serialize;
use store::event_log::EventLog;
use store::{LoggedVerdict, State, Store, StoreError};
use utoipa::ToSchema;

use super::views::lists::{SubmissionLine, line_for};
use crate::paging::{PageQuery, Pager};
use crate::views::{Seen, times};
use crate::{Caller, Refusal, Role, Scope, Service};

const USUAL_PAGE: usize = 100;
/// The verdicts that are read at once, and the number of such reads for a page.
const CHUNK: usize = 256;
const MAX_CHUNKS: usize = 80;

/// The sequence number of a verdict, and a hash of its id unless the caller cannot see it.
type Position = (u64, String);

/// Verdicts and their changes, oldest first.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct VerdictPage {
    verdicts: Vec<VerdictEntry>,
    /// Pass this as `cursor` to get the next page, even if this one is empty. Absent on the last.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
    /// Store this, and pass it as `cursor` later to get what followed this page.
    resume_cursor: String,
}

/// A submission as it was in one generation.
#[derive(Serialize, ToSchema)]
pub struct VerdictEntry {
    /// 1 for the first verdict, and one more for each applied rejudging or decision.
    generation: u32,
    /// When this generation began.
    at: String,
    #[serde(flatten)]
    #[schema(value_type = SubmissionLine)]
    submission: Seen<SubmissionLine>,
}

impl Service {
    /// Returns when the caller can see a verdict of a submission. A frozen one does not count.
    pub async fn await_verdict(&self, caller: &Caller, id: SubmissionId) -> Result<(), Refusal> {
        caller.needs(Scope::Read)?;
        let (mut session, mut inbox) = self.submissions.hub.open();
        // Subscribe before reading the store, so that no verdict is missed.
        session.subscribe(Topic::Submission(id), None)?;
        while !matches!(self.find(caller, id)?.0.state, State::Judged(_)) {
            inbox.next().await.ok_or(Refusal::StoreAway)?;
        }
        Ok(())
    }

    /// Lists the verdicts and rejudges of the caller's tenant. Operators get those of all tenants.
    pub async fn verdict_page(
        self: &Arc<Self>,
        caller: &Caller,
        page: &PageQuery,
    ) -> Result<VerdictPage, Refusal> {
        caller.needs(Scope::Read)?;
        if caller.rights.role < Role::Service {
            return Err(caller.may_not("read the verdicts of other users"));
        }
        let pager = page.open::<Position>("verdicts")?.or_size(USUAL_PAGE);
        let (service, caller) = (Arc::clone(self), caller.clone());
        self.blocking(move |store| service.read_verdicts(store, &caller, &pager))
            .await
    }

    fn read_verdicts(
        &self,
        store: &Store,
        caller: &Caller,
        pager: &Pager<Position>,
    ) -> Result<VerdictPage, StoreError> {
        let mut position = pager.after.clone().unwrap_or_default();
        position.0 = locate(store, &position)?;
        let (mut verdicts, mut has_more, mut read) = (Vec::new(), true, position.0);
        let mut tenants = vec![caller.tenant.clone()];
        tenants.extend(caller.inherits.map(|_| TenantId::from("")));
        'page: for _ in 0..MAX_CHUNKS {
            let chunk = if caller.is_operator() {
                store.verdicts_after(read, CHUNK)?
            } else {
                store.verdicts_of_tenants(&tenants, read, CHUNK)?
            };
            for one in &chunk {
                let Some(entry) = self.verdict_entry(store, caller, one)? else {
                    continue;
                };
                if verdicts.len() == pager.limit {
                    break 'page;
                }
                verdicts.push(entry);
                position = (one.seq, hash_of(one));
            }
            let Some(last) = chunk.get(CHUNK - 1) else {
                has_more = false;
                break;
            };
            // The cursor passes hidden verdicts late and in whole chunks, so that it does
            // not tell when one of them was made.
            if position.0 < read {
                position = (read, String::new());
            }
            read = last.seq;
        }
        let resume_cursor = pager.cursor(&position);
        Ok(VerdictPage {
            verdicts,
            next_cursor: has_more.then(|| resume_cursor.clone()),
            resume_cursor,
        })
    }

    fn verdict_entry(
        &self,
        store: &Store,
        caller: &Caller,
        one: &LoggedVerdict,
    ) -> Result<Option<VerdictEntry>, StoreError> {
        let found = store
            .view_at(one.judgement)?
            .filter(|it| {
                it.submission
                    .tenant
                    .name()
                    .is_none_or(|name| caller.is_of(name))
            })
            .filter(|it| !it.submission.is_snippet() && !it.submission.tenant.is_for_reruns());
        let Some((found, visibility)) = found.and_then(|it| self.seen(caller, it)) else {
            return Ok(None);
        };
        Ok(Some(VerdictEntry {
            generation: one.judgement.generation,
            at: times::iso(one.at),
            submission: line_for(store, &self.submissions.library, visibility, found)?,
        }))
    }
}

/// Returns the sequence number after which to continue. A position from before a restore, or from a
/// part of the history that was lost, starts the list again, so that no verdict is skipped.
fn locate(store: &Store, (seq, hash): &Position) -> Result<u64, StoreError> {
    let is_known = match store
        .log()
        .read(seq.saturating_sub(1), 1)
        .map_err(|it| StoreError::Broken(it.to_string()))?
        .first()
    {
        Some(event) if event.seq == *seq => {
            let there = store.verdicts_after(seq - 1, 1)?.pop();
            there.is_some_and(|it| it.seq == *seq && hash_of(&it).starts_with(hash))
        }
        // Retention or an erasure may have deleted it.
        _ => *seq <= store.log().last_seq() && !store.is_foreign_number(*seq)?,
    };
    Ok(if is_known { *seq } else { 0 })
}

/// Identifies an event by its judgement and its time. Cursors of 0.3.0 have only the first part.
fn hash_of(verdict: &LoggedVerdict) -> String {
    let judgement = blake3::hash(verdict.judgement.to_string().as_bytes()).to_hex();
    format!("{}{:x}", &judgement[..12], verdict.at.0)
}
