//! Exports the submissions of a tenant in the format of a user's export.
//!
//! **Invariant**: each line has a cursor that continues behind it on any gateway. Submissions are
//! read as the client takes them, so memory does not depend on their number.

use std::sync::Arc;

use futures_util::{Stream, StreamExt, TryStreamExt, stream};
use judging::ids::TenantId;
use serde::Deserialize;
use serde_json::json;
use store::{SubmissionFilter, SubmissionView};
use utoipa::IntoParams;

use super::Owner;
use super::exporting::line;
use crate::operations::audit::{self, Subject};
use crate::paging::{PageQuery, Pager};
use crate::views::times;
use crate::{Caller, Refusal, Scope, Service};

/// Submissions per read of the store, without their sources.
const PAGE: usize = 200;

/// Selects a tenant, and where its export continues.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct TenantExportQuery {
    /// Defaults to your own. Only operators may name another one.
    tenant: Option<String>,
    /// The `cursor` of the last complete line of an export that was cut off.
    cursor: Option<String>,
}

/// An export in progress. A cursor has the tenant, and the sequence number of the last line.
struct Export {
    service: Arc<Service>,
    owner: Owner,
    pager: Pager<(String, u64)>,
}

impl Service {
    /// Returns the lines of a tenant's export. A new export begins with a line of the type
    /// `tenant`, and has the submissions that are stored at that moment.
    pub async fn export_tenant(
        self: Arc<Self>,
        caller: &Caller,
        query: &TenantExportQuery,
    ) -> Result<impl Stream<Item = Result<String, Refusal>> + use<>, Refusal> {
        caller.require_scope(Scope::Admin)?;
        caller.require_scope(Scope::Read)?;
        let owner = self.data_owner(caller, query.tenant.as_deref())?;
        let page = PageQuery {
            limit: None,
            cursor: query.cursor.clone(),
        };
        let pager = page.to_pager::<(String, u64)>("export")?;
        let resumed_at = match &pager.after {
            Some((tenant, _)) if *tenant != owner.name => {
                let message = "the cursor is from the export of another tenant";
                return Err(Refusal::invalid(message).with_field("cursor"));
            }
            Some((_, seq)) => Some(*seq),
            None => None,
        };
        let subject = Subject::Tenant(&owner.name);
        let detail = resumed_at.map_or("all submissions", |_| "the remaining submissions");
        audit::note(
            &self.users.records,
            caller,
            subject,
            "tenant.export",
            detail,
        )
        .await;

        let about = json!({"tenant": owner.name, "exportedAt": times::iso(self.now())});
        let first = resumed_at.is_none().then(|| line("tenant", about));
        let export = Arc::new(Export {
            service: self,
            owner,
            pager,
        });
        let last = line("end", json!({}));
        Ok(stream::iter(first.map(Ok))
            .chain(export.submissions(resumed_at.unwrap_or(u64::MAX)))
            .chain(stream::iter([Ok(last)])))
    }
}

impl Export {
    fn submissions(self: Arc<Self>, before: u64) -> impl Stream<Item = Result<String, Refusal>> {
        let reader = Arc::clone(&self);
        let pages = stream::try_unfold(Some(before), move |before| {
            let reader = Arc::clone(&reader);
            async move {
                let Some(before) = before else {
                    return Ok::<_, Refusal>(None);
                };
                let page = reader.page(before).await?;
                Ok(Some((stream::iter(page.items).map(Ok), page.next)))
            }
        });
        pages.try_flatten().try_filter_map(move |found| {
            let export = Arc::clone(&self);
            async move { export.line_of(found).await }
        })
    }

    async fn page(&self, before: u64) -> Result<store::SubmissionListPage, Refusal> {
        let tenant = Some(TenantId::named(&self.owner.name));
        let has_unnamed = !self.owner.unnamed.is_empty();
        let filter = SubmissionFilter {
            tenant: tenant.clone().filter(|_| !has_unnamed),
            tenant_or_none: tenant.filter(|_| has_unnamed),
            standalone_runs: Some(false),
            ..SubmissionFilter::default()
        };
        let read = move |store: &store::Store| store.list_submissions(&filter, Some(before), PAGE);
        self.service.blocking(read).await
    }

    /// Returns `None` if the submission is another tenant's, is erased, or was deleted meanwhile.
    async fn line_of(&self, found: SubmissionView) -> Result<Option<String>, Refusal> {
        let head = found.submission.clone();
        if !self.owner.owns(&head.tenant, head.received_at) {
            return Ok(None);
        }
        let stored = self
            .service
            .blocking(move |store| match store.is_erased(&head)? {
                true => Ok(None),
                false => store.submission(head.id),
            });
        let Some(submission) = stored.await? else {
            return Ok(None);
        };
        let cursor = self.pager.cursor(&(self.owner.name.clone(), found.seq));
        let Some(data) = self.service.exported_view(found, submission).await? else {
            return Ok(None);
        };
        let line = json!({"type": "submission", "data": data, "cursor": cursor});
        Ok(Some(format!("{line}\n")))
    }
}
