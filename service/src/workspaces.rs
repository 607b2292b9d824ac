//! Access to workspaces and races. A workspace is visible to its user and to its tenant's services
//! and admins. Other callers get a not-found error.

mod changing;
mod files;
pub mod following;
pub mod making;
pub mod views;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use actors::admission::{self, SubmissionAcceptor};
use futures_util::future::try_join_all;
use judging::codes::Code;
use judging::ids::Timestamp;
use store::records::Records;
use uuid::Uuid;
use workspaces::apps::AppUrlPattern;
use workspaces::directory::{HostOrderError, WorkspaceDirectory};
use workspaces::link::{ByteStream, HostOrder, Refused, StreamTarget};
use workspaces::profiles::Offer;
use workspaces::state::{Workspace, WorkspaceHead, contender_id};

use self::views::{JobView, WorkspaceView};
use super::{Caller, Refusal, Role, Scope};
use crate::paging::{Page, PageQuery};
use crate::requests::claim_key;

/// The maximum number of workspaces in a list that have ended and have no files.
const LISTED: usize = 100;
const MAX_CONTENDERS: u8 = 8;

/// Creates, shows and controls workspaces and races. It calls no other feature of the service.
pub struct Workspaces {
    directory: Arc<WorkspaceDirectory>,
    config: gavel_config::workspaces::Workspaces,
    /// The app URL pattern, set once the port is known.
    addresses: OnceLock<AppUrlPattern>,
    reception: Arc<SubmissionAcceptor>,
    records: Records,
    /// Whether this process is a gateway in a cluster.
    is_replica: bool,
}

/// Returns the default contenders, with the profile `alternative` in place of one whose tool is
/// missing. Requests that name no contenders keep the default, because clients rely on its names.
pub fn suggested_contenders(profiles: &[Offer], default: &[String]) -> Vec<String> {
    const ALTERNATIVE: &str = "alternative";
    let lacks_tool = |name: &str| {
        profiles
            .iter()
            .any(|it| it.name == name && !it.missing.is_empty())
    };
    let mut all = default.to_vec();
    if !all.iter().any(|it| it == ALTERNATIVE)
        && let Some(name) = all.iter_mut().find(|it| lacks_tool(it))
    {
        *name = ALTERNATIVE.to_owned();
    }
    all
}

impl Caller {
    fn sees_workspace(&self, head: &WorkspaceHead) -> bool {
        let is_inside = head.tenant.name().is_some_and(|it| self.is_of(it));
        let is_own = self.user == head.user && head.created_at >= self.holder.since;
        self.is_operator() || is_inside && (self.rights.role >= Role::Service || is_own)
    }
}

impl Workspaces {
    pub fn new(
        config: gavel_config::workspaces::Workspaces,
        directory: Arc<WorkspaceDirectory>,
        reception: Arc<SubmissionAcceptor>,
        records: Records,
        is_replica: bool,
    ) -> Arc<Self> {
        Arc::new(Self {
            directory,
            config,
            addresses: OnceLock::new(),
            reception,
            records,
            is_replica,
        })
    }

    pub fn directory(&self) -> &Arc<WorkspaceDirectory> {
        &self.directory
    }

    pub fn set_app_url_pattern(&self, addresses: AppUrlPattern) {
        self.addresses.get_or_init(|| addresses);
    }

    /// Fails unless the caller may create workspaces. Others may also not type into, change or
    /// extend one that is theirs, but can still read and end it.
    pub fn check_may_create(&self, caller: &Caller) -> Result<(), Refusal> {
        caller.require_scope(Scope::Submit)?;
        let role = format!("{:?}", caller.rights.role).to_lowercase();
        self.config.roles.contains(&role).ok_or_else(|| {
            caller.may_not(&format!(
                "use workspaces, because the setting workspaces.roles lacks the role {role}"
            ))
        })
    }

    /// Returns all profiles and the default contenders. Both are empty if the caller may not create
    /// workspaces.
    pub fn profiles(&self, caller: &Caller) -> (Vec<Offer>, Vec<String>) {
        self.check_may_create(caller)
            .map(|()| (self.directory.profiles(), self.config.contenders.clone()))
            .unwrap_or_default()
    }

    pub fn read(&self, caller: &Caller, id: Uuid) -> Result<WorkspaceView, Refusal> {
        self.find(caller, id, Scope::Read).map(|it| self.view(it))
    }

    /// Lists the workspaces that are active or have files, and then the most recent other ones,
    /// each newest first.
    pub fn list(&self, caller: &Caller, page: &PageQuery) -> Result<Page<WorkspaceView>, Refusal> {
        self.listed(
            caller,
            ("workspaces", page),
            |it| Some(it.id),
            |id| self.read(caller, id),
        )
    }

    pub fn jobs(&self, caller: &Caller, page: &PageQuery) -> Result<Page<JobView>, Refusal> {
        let id = |it: &WorkspaceHead| it.job.filter(|job| contender_id(*job, 0) == it.id);
        self.listed(caller, ("jobs", page), id, |id| self.job(caller, id))
    }

    pub fn job(&self, caller: &Caller, id: Uuid) -> Result<JobView, Refusal> {
        caller.require_scope(Scope::Read)?;
        JobView::of(self.contenders(caller, id), self.now()).ok_or(Refusal::NoSuch("job"))
    }

    pub async fn cancel_job(&self, caller: &Caller, id: Uuid) -> Result<JobView, Refusal> {
        try_join_all(
            self.contenders(caller, id)
                .iter()
                .map(|it| self.cancel(caller, it.head.id)),
        )
        .await?;
        JobView::of(self.contenders(caller, id), self.now()).ok_or(Refusal::NoSuch("job"))
    }

    /// Cancels a workspace and returns once all of its processes have stopped. An app loses its
    /// files and its recording, also if it has ended before.
    pub async fn cancel(&self, caller: &Caller, id: Uuid) -> Result<WorkspaceView, Refusal> {
        let found = self.find(caller, id, Scope::Submit)?;
        if !found.status.has_ended() {
            self.directory.cancel(found).await?;
        }
        // The app may also have failed while it was being cancelled.
        let ended = self.find(caller, id, Scope::Submit)?;
        if ended.head.is_app && ended.status.has_ended() && !ended.status.destroyed {
            self.directory.destroy_ended_app(ended).await?;
        }
        self.find(caller, id, Scope::Submit).map(|it| self.view(it))
    }

    pub async fn extend_lifetime(
        &self,
        caller: &Caller,
        id: Uuid,
        by: Option<Duration>,
    ) -> Result<WorkspaceView, Refusal> {
        let Workspace { head, status } = self.find(caller, id, Scope::Submit)?;
        self.check_may_create(caller)?;
        if status.has_ended() || status.started_at.is_none() || head.job.is_some() {
            return Err(Refusal::Conflict(
                "only a running workspace that is not part of a race can be extended".to_owned(),
            ));
        }
        self.order_once(&head, HostOrder::Extend(id, by)).await?;
        self.find(caller, id, Scope::Submit).map(|it| self.view(it))
    }

    /// Sends an order that must not be repeated. The idempotency key is claimed first, because the
    /// host may act even if its response is lost.
    async fn order_once(&self, head: &WorkspaceHead, order: HostOrder) -> Result<(), Refusal> {
        self.directory.check_host_connected(head)?;
        claim_key(&self.records).await?;
        Ok(self.directory.send_order(head, order).await?)
    }

    pub async fn recording(
        &self,
        caller: &Caller,
        id: Uuid,
    ) -> Result<Box<dyn ByteStream>, Refusal> {
        let opened = self
            .directory
            .open_stream(
                &self.find(caller, id, Scope::Read)?.head,
                StreamTarget::Recording,
            )
            .await;
        opened.map_err(|error| match error.kind() {
            std::io::ErrorKind::HostUnreachable => {
                Refused::NotNow("the host that has the recording is unreachable".to_owned()).into()
            }
            _ => Refusal::NoSuch("recording"),
        })
    }

    fn find(&self, caller: &Caller, id: Uuid, scope: Scope) -> Result<Workspace, Refusal> {
        let found = self
            .directory
            .get(id)
            .filter(|it| caller.sees_workspace(&it.head))
            .ok_or(Refusal::NoSuch("workspace"))?;
        caller.require_scope(scope).map(|()| found)
    }

    fn contenders(&self, caller: &Caller, job: Uuid) -> Vec<Workspace> {
        (0..MAX_CONTENDERS)
            .map_while(|place| {
                self.directory
                    .get(contender_id(job, place))
                    .filter(|it| caller.sees_workspace(&it.head))
            })
            .collect()
    }

    fn listed<T>(
        &self,
        caller: &Caller,
        (list, page): (&'static str, &PageQuery),
        id: impl Fn(&WorkspaceHead) -> Option<Uuid>,
        view: impl Fn(Uuid) -> Result<T, Refusal>,
    ) -> Result<Page<T>, Refusal> {
        caller.require_scope(Scope::Read)?;
        let all = self.directory.filter_map_workspaces(|it| {
            caller.sees_workspace(&it.head).then(|| {
                Some((
                    it.status.has_ended() && !it.status.has_files,
                    std::cmp::Reverse(it.head.created_at),
                    id(&it.head)?,
                ))
            })?
        });
        let default = all.iter().filter(|it| !it.0).count() + LISTED;
        let page = page
            .to_pager(list)?
            .with_default_size(default)
            .page_of_unsorted(all, |it| *it);
        Ok(Page {
            items: page.items.iter().filter_map(|it| view(it.2).ok()).collect(),
            next_cursor: page.next_cursor,
        })
    }

    fn now(&self) -> Timestamp {
        self.records.store().clock().now()
    }

    pub(crate) fn view(&self, workspace: Workspace) -> WorkspaceView {
        WorkspaceView::of(workspace, self.addresses.get())
    }
}

impl From<Refused> for Refusal {
    fn from(refused: Refused) -> Self {
        match refused {
            Refused::Never(why) => Self::invalid(why),
            Refused::NotNow(message) => admission::AdmissionError {
                code: Code::WorkspacesUnavailable,
                message,
                retry_after: Some(Duration::from_secs(5)),
            }
            .into(),
        }
    }
}

impl From<HostOrderError> for Refusal {
    fn from(error: HostOrderError) -> Self {
        match error {
            HostOrderError::Refused(it) => it.into(),
            HostOrderError::Record(it) => it.into(),
        }
    }
}
