//! Lists and changes the accounts that play for a team in one contest.

use std::collections::HashMap;
use std::sync::Arc;

use contests::records::TEAM_MEMBER_RECORDS;
use judging::ids::{ContestId, TeamId};
use judging::records::Aggregate;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::aggregates::Part;
use crate::access::aggregates::credentials;
use crate::access::importing::ImportedAccount;
use crate::commands::retrying;
use crate::operations::audit::{self, Subject};
use crate::paging::PageQuery;
use crate::{Caller, Refusal, Role, Scope, Service};

/// The accounts that play for a team.
#[derive(Serialize, Deserialize, ToSchema)]
pub struct TeamMembers {
    pub members: Vec<TeamMember>,
    /// Pass this as `cursor` to get the next page. Absent on the last page.
    #[serde(rename = "nextCursor", skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// An account that plays for a team.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct TeamMember {
    /// Its name in the contest's tenant.
    pub name: String,
    /// Whether it plays only because the account has this `team` in all contests.
    pub tenant_wide: bool,
    /// The id that an imported sheet gave its person, such as a student number.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub person_id: Option<String>,
}

/// The members of each team that has any, sorted by name.
pub(crate) type MembersByTeam = HashMap<TeamId, Vec<TeamMember>>;

/// A change of a team's members.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum MemberChange {
    /// The account joins the team, and leaves any other one of the contest.
    Add,
    Remove,
}

impl Service {
    /// Lists the members of a team for staff.
    pub async fn team_members(
        &self,
        caller: &Caller,
        (id, team): (&ContestId, &TeamId),
        page: &PageQuery,
    ) -> Result<TeamMembers, Refusal> {
        let contest = self.staffed(caller, id, Scope::Read)?;
        contest.teams.get(team).ok_or(Refusal::NoSuch("team"))?;
        let access = Arc::clone(self.access());
        let only = team.clone();
        let mut all = self
            .blocking(move |_| Ok(access.members_by_team(&contest, Some(&only))))
            .await??;
        let members = all.remove(team).into_iter().flatten();
        let page = page
            .to_pager("members")?
            .page_of_unsorted(members, |it| it.name.clone());
        Ok(TeamMembers {
            members: page.items,
            next_cursor: page.next_cursor,
        })
    }

    /// Creates an account that plays for a team. Its login is made from the team's id, as in an
    /// import, and has never been in use.
    pub async fn create_member(
        &self,
        caller: &Caller,
        (id, team): (&ContestId, &TeamId),
    ) -> Result<ImportedAccount, Refusal> {
        self.organised(caller, id)?;
        caller.require_scope(Scope::Admin)?;
        self.store_file(id).await?;
        let access = self.access();
        retrying(|| async {
            let accounts = Aggregate::accounts_of(&self.organised(caller, id)?.tenant);
            let aggregates = [accounts, credentials(), Part::Teams.of(id)];
            let mut tx = self.contests.records.begin(aggregates).await?;
            tx.add_read_dependency(Aggregate::contest(id))?;
            let contest = self.organised(caller, id)?;
            let found = contest.teams.get(team).ok_or(Refusal::NoSuch("team"))?;
            let mut plan = [access.plan_member(caller, &contest, found)?];
            access.hash_passwords(&mut plan).await?;
            access.create_accounts(&mut tx, caller, id, &plan)?;
            let [member] = plan;
            tx.set(&TEAM_MEMBER_RECORDS.key([id, &member.id()]), team);
            let created = access.describe_account(&member, &contest.teams, true)?;
            let detail = format!("{}, team {team}", created.login);
            audit::add(&mut tx, caller, Subject::Contest(id), "team.join", &detail);
            tx.set_response(|| Some(&created));
            tx.commit().await?;
            Ok(created)
        })
        .await
    }

    /// Adds or removes a member. This changes no result, so it works in a final contest too.
    pub async fn change_member(
        &self,
        caller: &Caller,
        (id, team): (&ContestId, &TeamId),
        name: &str,
        change: MemberChange,
    ) -> Result<(), Refusal> {
        self.organised(caller, id)?;
        caller.require_scope(Scope::Admin)?;
        self.store_file(id).await?;
        retrying(|| async {
            let accounts = Aggregate::accounts_of(&self.organised(caller, id)?.tenant);
            let mut tx = self
                .contests
                .records
                .begin([accounts, Part::Teams.of(id)])
                .await?;
            tx.add_read_dependency(Aggregate::contest(id))?;
            let contest = self.organised(caller, id)?;
            contest.teams.get(team).ok_or(Refusal::NoSuch("team"))?;
            let (account, role) = self
                .access()
                .managed_member(caller, &contest.tenant, name)?;
            let key = TEAM_MEMBER_RECORDS.key([id, &account]);
            let action = match (change, contest.teams.members.get(&account) == Some(team)) {
                (MemberChange::Add, true) => return Ok(()),
                (MemberChange::Add, false) if !matches!(role, Role::User | Role::Team) => {
                    let message = "only an account with the role user or team can join a team";
                    return Err(Refusal::Conflict(message.to_owned()));
                }
                (MemberChange::Add, false) => {
                    tx.set(&key, team);
                    "team.join"
                }
                (MemberChange::Remove, true) => {
                    tx.delete(&key);
                    "team.leave"
                }
                (MemberChange::Remove, false) => return Err(Refusal::NoSuch("member")),
            };
            audit::add(
                &mut tx,
                caller,
                Subject::Contest(id),
                action,
                &format!("{name}, team {team}"),
            );
            Ok(tx.commit().await?)
        })
        .await
    }
}
