//! The operator's commands for the members of a cluster: drain, resume and remove.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use cluster::gateway::Members;
use cluster::gateway::roster::{forget_gateway, known_gateways};
use cluster::operating::drains::{
    DRAIN_LIST_RECORD, DRAIN_ORDER_RECORD, DrainList, MAX_DRAINED_MEMBERS, MemberName,
    prune_absent_judgehosts,
};
use cluster::rules::presence::Role;
use judging::records::Aggregate;
use serde::{Deserialize, Serialize};
use store::records::{RecordError, Transaction};
use utoipa::{IntoParams, ToSchema};

use super::audit::{self, Subject};
use crate::commands::retrying;
use crate::{Caller, Refusal, Scope, Service};

/// How long a command waits for announcements. Members announce themselves every two seconds.
const ANNOUNCEMENT_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Chooses between a gateway and a judgehost that have the same name.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct RoleQuery {
    /// Only the member with this role. The default is both.
    #[param(inline)]
    role: Option<Role>,
}

/// The result of draining or resuming.
#[derive(Serialize, Deserialize, ToSchema)]
pub struct DrainView {
    /// The members that the request named.
    pub members: BTreeSet<MemberName>,
    /// Whether they are drained now.
    pub drained: bool,
    /// Whether those that are live confirmed it within five seconds. It is stored in any case.
    pub confirmed: bool,
}

impl Service {
    /// Drains or resumes the members with this name. Repeating it changes nothing.
    pub async fn set_drained(
        &self,
        caller: &Caller,
        name: &str,
        query: &RoleQuery,
        drained: bool,
    ) -> Result<DrainView, Refusal> {
        let members = self.members_to_operate(caller).await?;
        let is_named = |role, other: &str| other == name && query.role.is_none_or(|it| it == role);
        let mut live = BTreeSet::new();
        let mut present = BTreeSet::new();
        members.for_each_member(|member| {
            present.insert(MemberName::new(member.role, member.name));
            if is_named(member.role, member.name) {
                live.insert(MemberName::new(member.role, name));
            }
        });
        let named = retrying(|| async {
            let (mut tx, list) = self.begin_drains().await?;
            let listed = list.members.iter().filter(|it| is_named(it.role, &it.name));
            let named = BTreeSet::from_iter(listed.chain(&live).cloned());
            if named.is_empty() {
                return Err(Refusal::NoSuch("member of the cluster"));
            }
            let (action, mut changed) = if drained {
                ("cluster.drain", &list.members | &named)
            } else {
                ("cluster.resume", &list.members - &named)
            };
            for member in &changed ^ &list.members {
                add_audit_entry(&mut tx, caller, action, &member);
            }
            if changed != list.members {
                let key = DRAIN_ORDER_RECORD.key([]);
                let mut order = self.operations.records.get(&key)?.unwrap_or_default();
                order.retain(|it| list.members.contains(it));
                order.extend(&changed - &list.members);
                prune_absent_judgehosts(&mut changed, &order, &present);
                tx.set(&key, &order);
            }
            replace(&mut tx, &list, changed)?;
            tx.commit().await?;
            Ok(named)
        })
        .await?;
        let confirmed = wait_until(|| {
            let mut all = true;
            members.for_each_member(|member| {
                let knows = member.state.status.drained;
                all &= !is_named(member.role, member.name) || knows == drained;
            });
            all
        });
        Ok(DrainView {
            members: named,
            drained,
            confirmed: confirmed.await,
        })
    }

    /// Forgets a gateway that is gone, so that the cluster no longer waits for it.
    pub async fn remove_gateway(&self, caller: &Caller, name: &str) -> Result<MemberName, Refusal> {
        let gateway = MemberName::new(Role::Gateway, name);
        if self.members_to_operate(caller).await?.is_gateway_live(name) {
            return Err(Refusal::Conflict(format!(
                "{gateway} is live; stop it, and remove it 15 seconds later"
            )));
        }
        let records = &self.operations.records;
        if known_gateways(records)?.iter().all(|it| it.0 != name) {
            return Err(Refusal::NoSuch("gateway"));
        }
        retrying(|| async {
            let (mut tx, list) = self.begin_drains().await?;
            add_audit_entry(&mut tx, caller, "cluster.remove", &gateway);
            replace(
                &mut tx,
                &list,
                &list.members - &BTreeSet::from([gateway.clone()]),
            )?;
            Ok(tx.commit().await?)
        })
        .await?;
        forget_gateway(records, name).await?;
        Ok(gateway)
    }

    /// See [`Members::is_discovery_complete`]. A single server has no other members.
    pub(crate) fn knows_all_members(&self) -> bool {
        let members = self.operations.availability.members.as_ref();
        members.is_none_or(|it| it.is_discovery_complete())
    }

    /// Returns whether this process must leave builds to other judgehosts.
    pub(crate) fn is_host_paused(&self) -> bool {
        let members = self.operations.availability.members.as_ref();
        members.is_some_and(|it| it.self_check_results().pause_reason().is_some())
    }

    /// See [`Members::count_own_build_until_dropped`].
    pub(crate) fn begin_build(&self) -> Option<Arc<()>> {
        let members = self.operations.availability.members.as_ref();
        members.map(|it| it.count_own_build_until_dropped())
    }

    /// Authorises a command, and waits until this gateway has heard every member.
    async fn members_to_operate(&self, caller: &Caller) -> Result<&Members, Refusal> {
        caller.require_operator(Scope::Admin)?;
        let Some(members) = self.operations.availability.members.as_deref() else {
            return Err(Refusal::Conflict(
                "this server is not part of a cluster".to_owned(),
            ));
        };
        let are_known = wait_until(|| members.is_discovery_complete()).await;
        Ok(are_known.then_some(members).ok_or(RecordError::CutOff)?)
    }

    async fn begin_drains(&self) -> Result<(Transaction, DrainList), Refusal> {
        let records = &self.operations.records;
        let tx = records
            .begin([Aggregate::new("cluster", "drained")])
            .await?;
        Ok((tx, DrainList::read(records)?))
    }
}

fn add_audit_entry(tx: &mut Transaction, caller: &Caller, action: &str, member: &MemberName) {
    let subject = Subject::Tenant(caller.tenant.name_or_operator());
    audit::add(tx, caller, subject, action, &member.to_string());
}

fn replace(
    tx: &mut Transaction,
    list: &DrainList,
    members: BTreeSet<MemberName>,
) -> Result<(), Refusal> {
    if members.len() > MAX_DRAINED_MEMBERS {
        return Err(Refusal::Conflict(format!(
            "at most {MAX_DRAINED_MEMBERS} members can be drained; resume or stop some"
        )));
    }
    if members != list.members {
        let version = list.version + 1;
        tx.set(&DRAIN_LIST_RECORD.key([]), &DrainList { version, members });
    }
    Ok(())
}

/// Returns whether announcements made the condition true in time.
async fn wait_until(condition: impl Fn() -> bool) -> bool {
    let waiting = async {
        while !condition() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    tokio::time::timeout(ANNOUNCEMENT_TIMEOUT, waiting)
        .await
        .is_ok()
}
