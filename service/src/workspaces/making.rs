//! Creates workspaces and races after validation, idempotency, quota and admission checks, in that
//! order.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use actors::admission::{self, AdmissionClient, LimitPolicy};
use cluster::operating::drains::DrainList;
use cluster::rules::presence::Role as MemberRole;
use judging::codes::Code;
use judging::ids::{ContentHash, TenantId, UserId};
use judging::run_spec::{MAX_TOTAL_FILE_BYTES, check_path};
use uuid::Uuid;
use workspaces::link::StartOptions;
use workspaces::profiles::MAX_INSTRUCTIONS_BYTES;
use workspaces::state::{WorkspaceHead, contender_id, sanitize_and_truncate};

use super::views::WorkspaceView;
use super::{MAX_CONTENDERS, Workspaces};
use crate::commands::retrying;
use crate::{Caller, Refusal, Role, Scope};

/// The maximum number of files in a request.
pub const MAX_FILES: usize = 1000;
const LONGEST_PROMPT: usize = 32 << 10;
const LONGEST_CHECK: usize = 4 << 10;
pub(super) const PROMPT_RULE: &str = "the prompt must be non-empty and at most 32 KiB";
/// The bundled profile that uses `apps.model_url`.
const MODEL_PROFILE: &str = "openai";

/// A request for a workspace or a race.
pub struct WorkspaceRequest {
    /// Defaults to the configured contenders for a race, `openai` for a prompt if there is a model,
    /// `static-site` for another prompt or files, and otherwise `shell`.
    pub profiles: Option<Vec<String>>,
    pub is_race: bool,
    pub options: StartOptions,
    pub idempotency_key: Option<String>,
}

impl Workspaces {
    /// Creates the workspaces. Returns the workspace, or a race's first contender, once it is
    /// stored durably.
    pub async fn create(
        &self,
        caller: &Caller,
        mut asked: WorkspaceRequest,
    ) -> Result<WorkspaceView, Refusal> {
        self.check_may_create(caller)?;
        let profiles = asked
            .profiles
            .take()
            .unwrap_or_else(|| match &asked.options {
                _ if asked.is_race => self.config.contenders.clone(),
                options if options.prompt.is_some() && self.has_model() => {
                    vec![MODEL_PROFILE.to_owned()]
                }
                options if options.prompt.is_some() || !options.files.is_empty() => {
                    vec!["static-site".to_owned()]
                }
                _ => vec!["shell".to_owned()],
            });
        check(&profiles, &asked.options)?;
        let has_token = AtomicBool::new(false);
        let id = retrying(|| self.start(caller, &profiles, &asked, &has_token)).await?;
        self.find(caller, id, Scope::Submit).map(|it| self.view(it))
    }

    /// Returns the first of the new workspaces, or an earlier one with the same idempotency key.
    async fn start(
        &self,
        caller: &Caller,
        profiles: &[String],
        asked: &WorkspaceRequest,
        has_token: &AtomicBool,
    ) -> Result<Uuid, Refusal> {
        let directory = &self.directory;
        let _quota = directory.lock_quota(&caller.tenant, &caller.user).await;
        let tx = directory.begin_start_transaction(&caller.tenant).await?;
        let heads = self.heads(caller, profiles, asked)?;
        if let Some(id) = self.earlier(&heads[0])? {
            return Ok(id);
        }
        self.admit(caller, heads.len())?;
        // A commit that lost against another one is retried, and must not take a second token.
        let mut limits = caller.limits.clone();
        if has_token.load(Ordering::Relaxed) {
            limits.bucket = LimitPolicy::Off;
        }
        self.check_limits(caller, &limits, (&caller.tenant, &caller.user))?;
        has_token.store(true, Ordering::Relaxed);
        let id = heads[0].id;
        let mut options = asked.options.clone();
        options.app_host = self.addresses.get().map(|it| it.host(id));
        let started = self.directory.start(tx, heads, options).await;
        started.map_err(|error| Refusal::internal("start a workspace", &error))??;
        Ok(id)
    }

    /// Returns the names of the drained judgehosts. A single server has none.
    fn drained_hosts(&self) -> Result<Vec<String>, Refusal> {
        if !self.is_replica {
            return Ok(Vec::new());
        }
        let drained = DrainList::read(&self.records)?.members.into_iter();
        Ok(drained
            .filter(|member| member.role == MemberRole::Judgehost)
            .map(|member| member.name)
            .collect())
    }

    fn has_model(&self) -> bool {
        let offers = self.directory.profiles();
        offers
            .iter()
            .any(|it| it.name == MODEL_PROFILE && it.app && it.unavailable.is_none())
    }

    fn heads(
        &self,
        caller: &Caller,
        profiles: &[String],
        asked: &WorkspaceRequest,
    ) -> Result<Vec<WorkspaceHead>, Refusal> {
        let options = &asked.options;
        let job = asked.is_race.then(Uuid::new_v4);
        let now = self.now();
        let title = options
            .repository
            .clone()
            .or(options
                .prompt
                .as_ref()
                .map(|it| sanitize_and_truncate(it, 200)))
            .unwrap_or_default();
        // Prefer the host that generated the same prompt within the last hour, because it has the
        // result.
        let is_alike = |it: &WorkspaceHead| {
            options.prompt.is_some()
                && it.title == title
                && it.tenant == caller.tenant
                && now.since(it.created_at) < Duration::from_hours(1)
        };
        let preferred = self
            .directory
            .filter_map_workspaces(|it| is_alike(&it.head).then(|| it.head.host.clone()))
            .pop();
        let host =
            self.directory
                .choose_host(profiles, preferred.as_deref(), &self.drained_hosts()?)?;
        let hash = || {
            ContentHash::of(
                serde_json::json!([profiles, asked.is_race, options])
                    .to_string()
                    .as_bytes(),
            )
            .to_string()
        };
        let request = asked.idempotency_key.clone().map(|key| (key, hash()));
        let head = |(offer, place): (workspaces::profiles::Offer, u8)| WorkspaceHead {
            id: job.map_or_else(Uuid::new_v4, |job| contender_id(job, place)),
            tenant: caller.tenant.clone(),
            user: caller.user.clone(),
            profile: offer.name,
            title: title.clone(),
            job,
            is_app: offer.app && job.is_none(),
            token: offer.signed.then(Uuid::new_v4),
            request: request.clone(),
            host: host.name.clone(),
            boot: host.boot,
            created_at: now,
        };
        Ok(host.profiles.iter().cloned().zip(0..).map(head).collect())
    }

    /// Returns the workspace created earlier with the same idempotency key.
    fn earlier(&self, new: &WorkspaceHead) -> Result<Option<Uuid>, Refusal> {
        let Some((key, hash)) = &new.request else {
            return Ok(None);
        };
        let same = |old: &WorkspaceHead| {
            old.request
                .as_ref()
                .filter(|it| (&it.0, &old.tenant, &old.user) == (key, &new.tenant, &new.user))
                .map(|it| (old.id, it.1 == *hash))
        };
        match self
            .directory
            .filter_map_workspaces(|it| same(&it.head))
            .pop()
        {
            Some((_, false)) => Err(admission::AdmissionError {
                code: Code::IdempotencyConflict,
                message: "This key was used for another request.".to_owned(),
                retry_after: None,
            }
            .into()),
            found => Ok(found.map(|it| it.0)),
        }
    }

    fn admit(&self, caller: &Caller, more: usize) -> Result<(), Refusal> {
        let config = &self.config;
        let directory = &self.directory;
        let of_tenant = |it: &WorkspaceHead| it.tenant == caller.tenant;
        let of_user = |it: &WorkspaceHead| of_tenant(it) && it.user == caller.user;
        let per_user = if caller.rights.role < Role::Service {
            config.per_user
        } else {
            usize::MAX
        };
        for (who, max, counts) in [
            (
                "user",
                per_user,
                &of_user as &dyn Fn(&WorkspaceHead) -> bool,
            ),
            ("tenant", config.per_tenant, &of_tenant),
        ] {
            let ends = directory.filter_map_workspaces(|it| {
                (!it.status.has_ended() && counts(&it.head)).then_some(it.status.expires_at)
            });
            if ends.len() + more > max {
                let wait = ends
                    .into_iter()
                    .flatten()
                    .min()
                    .map_or(0, |it| it.0.abs_diff(self.now().0));
                let message =
                    format!("A {who} can have at most {max} active workspaces; end one first.");
                return Err(admission::AdmissionError {
                    code: Code::TooManyWorkspaces,
                    message,
                    retry_after: Some(Duration::from_millis(wait)),
                }
                .into());
            }
        }
        Ok(())
    }

    /// Applies the caller's rate limit and quota to a new workspace or a follow-up prompt of
    /// `owner`.
    pub(super) fn check_limits(
        &self,
        caller: &Caller,
        limits: &AdmissionClient,
        (tenant, owner): (&TenantId, &UserId),
    ) -> Result<(), Refusal> {
        let earlier = self.directory.filter_map_workspaces(|it| {
            let is_owned = it.head.tenant == *tenant && it.head.user == *owner;
            is_owned.then(|| it.quota_use_times())
        });
        let gate = self.reception.gate();
        Ok(gate.check_non_submission(&caller.tenant, &caller.user, limits, &earlier.concat())?)
    }
}

/// Excludes what git would read as an option, a refspec or an expression; see
/// git-check-ref-format(1).
fn is_ref(name: &str) -> bool {
    (1..=255).contains(&name.len())
        && !name.starts_with(['-', '+'])
        && !name.contains("..")
        && !name.contains("@{")
        && !name.contains(|it: char| it.is_control() || " ~^:?*[\\".contains(it))
}

pub(super) fn is_prompt(text: &str) -> bool {
    !text.trim().is_empty() && text.len() <= LONGEST_PROMPT
}

/// Whether a text can be passed to a program.
fn is_argument(text: &str, max_bytes: usize) -> bool {
    !text.trim().is_empty() && text.len() <= max_bytes && !text.contains('\0')
}

fn check(profiles: &[String], options: &StartOptions) -> Result<(), Refusal> {
    let rules = [
        (
            (1..=MAX_CONTENDERS.into()).contains(&profiles.len())
                && BTreeSet::from_iter(profiles).len() == profiles.len(),
            "a race must have 1 to 8 contenders, each with a different profile",
        ),
        (options.prompt.as_deref().is_none_or(is_prompt), PROMPT_RULE),
        (
            options
                .check
                .iter()
                .all(|it| is_argument(it, LONGEST_CHECK)),
            "check must be a non-empty shell command of at most 4 KiB",
        ),
        (
            options.instructions.keys().all(|it| profiles.contains(it)),
            "instructions must name contenders of this race",
        ),
        (
            options
                .instructions
                .values()
                .all(|it| is_argument(it, MAX_INSTRUCTIONS_BYTES)),
            "instructions must be non-empty texts of at most 32 KiB",
        ),
        (
            options
                .repository
                .as_ref()
                .is_none_or(|it| it.len() <= 2000 && !it.contains(char::is_control)),
            "the repository URL must be one line of at most 2000 bytes",
        ),
        (
            options.git_ref.as_deref().is_none_or(is_ref),
            "ref must be the name of a branch or tag, or a commit id, of at most 255 bytes",
        ),
    ];
    rules
        .into_iter()
        .try_for_each(|(holds, rule)| holds.ok_or_else(|| Refusal::invalid(rule)))?;
    check_files(&options.files)
}

pub(super) fn check_files(files: &[(String, String)]) -> Result<(), Refusal> {
    let bytes: usize = files.iter().map(|it| it.1.len() / 4 * 3).sum();
    if files.len() > MAX_FILES || bytes as u64 > MAX_TOTAL_FILE_BYTES {
        return Err(
            Refusal::invalid("a request can have at most 1000 files totalling 10 MiB")
                .with_field("/files"),
        );
    }
    if BTreeSet::from_iter(files.iter().map(|it| &it.0)).len() != files.len() {
        return Err(Refusal::invalid("a file path is listed twice").with_field("/files"));
    }
    Ok(files.iter().try_for_each(|it| check_path(&it.0))?)
}
