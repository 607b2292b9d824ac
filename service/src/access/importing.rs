//! Creates the accounts of an imported contest, in two steps: a plan that changes nothing, and its
//! execution.
//!
//! **Invariants**: an existing account gets a new password only on request, and never if it is an
//! admin's. It is never moved to another team of the contest, and never made a judge or an admin.

use std::collections::{BTreeSet, HashMap, HashSet};

use contests::imports::{AccountKind, ImportDiagnostics, ListedAccount};
use contests::{Contest, Teams, check_id};
use judging::ids::{ContestId, TeamId, Timestamp};
use judging::one_line;
use judging::records::{Aggregate, Write};
use serde::{Deserialize, Serialize};
use store::records::Transaction;
use utoipa::ToSchema;

use super::accounts::{Account, blank, check_password, generated_password};
use super::aggregates::{credentials, validity_of};
use super::records::{ACCOUNTS, CHANGED_RIGHTS, PASSWORDS, SESSIONS};
use super::{Access, Secret};
use crate::operations::audit::{self, Subject};
use crate::{Caller, Refusal, Rights, Role, Scope};

/// The most passwords from a file. Each takes about 20 ms to hash.
const MAX_GIVEN_PASSWORDS: usize = 2000;
const MAX_PERSON_ID_BYTES: usize = 255;

/// Which existing accounts get a new password.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Passwords {
    /// None.
    #[default]
    Keep,
    /// Those that have never signed in.
    Unused,
    /// All team and judge accounts of the import.
    All,
}

/// What an import does to an account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum AccountState {
    Created,
    /// It gets a new password.
    Reset,
    /// It keeps its password.
    Kept,
}

/// An account of an import, with all that its password slip needs.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ImportedAccount {
    pub login: String,
    pub role: Role,
    pub state: AccountState,
    /// The new password. It is shown only once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<Secret>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub team: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub team_name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub organization: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub location: Option<String>,
}

/// An account as it will be.
pub(crate) struct PlannedAccount {
    account: Account,
    /// The rights and password stamp that an existing account had when the plan was made.
    before: Option<(Rights, String)>,
    state: AccountState,
    password: Option<Secret>,
    /// The team of which it becomes a member.
    joins: Option<TeamId>,
}

impl PlannedAccount {
    /// Makes the account a member of its team.
    pub(crate) fn join(&self, teams: &mut Teams) -> Result<(), Refusal> {
        let (Some(team), Account { id, name, .. }) = (&self.joins, &self.account) else {
            return Ok(());
        };
        if teams
            .members
            .get(id)
            .is_some_and(|it| it != team && teams.get(it).is_some())
        {
            return Err(Refusal::Conflict(format!(
                "the account {name} plays for another team"
            )));
        }
        teams.members.set(id, Some(team.clone()));
        Ok(())
    }
}

/// Returns the role that an import reports. Its users are members of teams.
fn reported(role: Role) -> Role {
    if role == Role::User { Role::Team } else { role }
}

/// The accounts that a tenant has.
struct Existing<'a> {
    tenant: &'a str,
    /// The contest before the import.
    contest: Option<&'a Contest>,
    by_name: HashMap<&'a str, &'a Account>,
    now: Timestamp,
}

impl Existing<'_> {
    /// Returns an unused login for each team whose account has none.
    fn new_logins<'a>(&self, listed: &'a [ListedAccount]) -> HashMap<&'a String, String> {
        let mut taken: HashSet<_> = listed.iter().filter_map(|it| it.login.clone()).collect();
        let teams = listed.iter().filter_map(|it| match (&it.login, &it.kind) {
            (None, AccountKind::Team(team)) => Some(team),
            _ => None,
        });
        let mut logins = HashMap::new();
        for team in BTreeSet::from_iter(teams) {
            let has_letters = team.contains(|it: char| it.is_ascii_alphabetic());
            let stem = if has_letters {
                team.clone()
            } else {
                format!("team{team}")
            };
            let mut name = stem.clone();
            let mut number = 1;
            while self.by_name.contains_key(name.as_str()) || !taken.insert(name.clone()) {
                name = if number == 1 {
                    format!("team-{team}")
                } else {
                    format!("{stem}-{number}")
                };
                number += 1;
            }
            logins.insert(team, name);
        }
        logins
    }

    fn plan(&self, name: &str, kind: &AccountKind) -> Result<PlannedAccount, Refusal> {
        let (rights, joins): (Rights, _) = match kind {
            AccountKind::Team(team) => {
                check_id("the id of its team", team)?;
                (Role::User.into(), Some(TeamId(team.clone())))
            }
            AccountKind::Balloon => (Role::Balloon.into(), None),
            AccountKind::Judge => (Role::Judge.into(), None),
            AccountKind::Admin => (Role::Admin.into(), None),
        };
        let Some(&known) = self.by_name.get(name) else {
            return Ok(PlannedAccount {
                account: blank(self.tenant.to_owned(), name.to_owned(), rights, self.now)?,
                before: None,
                state: AccountState::Created,
                password: None,
                joins,
            });
        };
        let exists = |with: String| {
            let advice = "change it, or use another login";
            Refusal::Conflict(format!("the account {name} exists with {with}; {advice}"))
        };
        let current = self
            .contest
            .and_then(|it| it.teams.get(&known.team_in(it)?));
        if let Some(other) = current.filter(|it| joins.as_ref().is_some_and(|id| *id != it.id)) {
            return Err(exists(format!("the team {} in this contest", other.id)));
        }
        let mut account = known.clone();
        match (rights.role, known.rights.role, &known.rights.team) {
            (Role::Team, Role::User, None) => account.rights = rights,
            (_, Role::User | Role::Team, _) if joins.is_some() => {}
            (Role::Team, Role::User | Role::Team, team) if *team == rights.team => {}
            (Role::Balloon, role, _) if !matches!(role, Role::User | Role::Team) => {}
            (Role::Judge | Role::Admin, role, _) if role >= rights.role => {}
            _ => return Err(exists(known.rights.describe())),
        }
        Ok(PlannedAccount {
            account,
            before: Some((known.rights.clone(), known.stamp())),
            state: AccountState::Kept,
            password: None,
            joins,
        })
    }
}

impl Access {
    /// Decides what happens to each account. Errors in the list go to `notes`. Blocks.
    pub(crate) fn plan_accounts(
        &self,
        (caller, tenant, contest): (&Caller, &str, Option<&Contest>),
        listed: &[ListedAccount],
        passwords: Passwords,
        notes: &mut ImportDiagnostics,
    ) -> Result<Vec<PlannedAccount>, Refusal> {
        if self.is_authentication_disabled()? {
            notes.warn("no account was created: the server has none yet; run gavel admin init with its --data");
            return Ok(Vec::new());
        }
        if caller.require_scope(Scope::Admin).is_err() {
            return Err(caller.may_not("create accounts; ask an admin, or import without accounts"));
        }
        self.managed(caller, Some(tenant), Role::Admin)?;
        let all = self.accounts_of(tenant)?;
        let existing = Existing {
            now: self.now(),
            tenant,
            contest,
            by_name: all.iter().map(|it| (&*it.name, it)).collect(),
        };
        let mut plan = Vec::new();
        let mut seen = HashSet::new();
        let logins = existing.new_logins(listed);
        for entry in listed {
            let given = entry.password.clone().map(Secret);
            let name = match (&entry.login, &entry.kind) {
                (None, AccountKind::Team(team)) => logins[team].clone(),
                (login, _) => login.clone().unwrap_or_default(),
            };
            let planned = check_password(given.as_ref());
            match planned.and_then(|()| existing.plan(&name, &entry.kind)) {
                Err(refusal) => notes.error(&entry.place, format!("the account: {refusal}")),
                Ok(_) if !seen.insert(name.clone()) => {
                    notes.error(&entry.place, format!("the login {name} is listed twice"));
                }
                Ok(_) if entry.person_id.as_ref().map(String::len) > Some(MAX_PERSON_ID_BYTES) => {
                    let rule = format!("a person's id has at most {MAX_PERSON_ID_BYTES} bytes");
                    notes.error(&entry.place, rule);
                }
                Ok(_) if !entry.person_id.as_deref().is_none_or(one_line::is_valid) => {
                    let rule = format!("a person's id must be {}", one_line::RULE);
                    notes.error(&entry.place, rule);
                }
                Ok(mut one) => {
                    one.account.person_id.clone_from(&entry.person_id);
                    plan.push(self.with_password(one, &given, passwords, notes)?);
                }
            }
        }
        if plan.iter().filter(|it| it.password.is_some()).count() > MAX_GIVEN_PASSWORDS {
            let rule = format!("at most {MAX_GIVEN_PASSWORDS} can have a password in the file");
            notes.error("the accounts", rule);
        }
        Ok(plan)
    }

    /// Warns of accounts that join a team, and play for a different one elsewhere. Two packages may
    /// use a login such as `team1` for different people.
    pub(crate) fn shared_logins(
        &self,
        plan: &[PlannedAccount],
        contest: &Contest,
    ) -> Result<Option<String>, Refusal> {
        let contests = self.registry.current();
        let mut shared = Vec::new();
        for one in plan.iter().filter(|one| one.state != AccountState::Created) {
            let account = &one.account;
            let ours = one.joins.as_ref().and_then(|team| contest.teams.get(team));
            let Some(ours) = ours.filter(|_| !contest.teams.members.contains_key(&account.id))
            else {
                continue;
            };
            let mut others = match account.rights.team {
                Some(_) => Vec::from_iter(contests.of_tenant(&contest.tenant).cloned()),
                None => {
                    let memberships = self.registry.memberships(&account.id)?;
                    Vec::from_iter(memberships.into_iter().map(|(other, _)| other))
                }
            };
            others.sort_by(|one, other| one.id.cmp(&other.id));
            let mut teams = others
                .iter()
                .filter_map(|other| other.teams.find(&account.team_in(other)?));
            shared.extend(
                teams
                    .find(|team| !team.has_same_name_and_organization(ours))
                    .map(|team| (account, team)),
            );
        }
        Ok(shared.first().map(|(account, team)| {
            format!(
                "check that these logins mean the same people as in other contests: {} (there {}) \
                 and {} more",
                account.name,
                team.name,
                shared.len() - 1
            )
        }))
    }

    /// Holds back this server's other changes to accounts and keys until the result is dropped. A
    /// large import would otherwise lose against each of them.
    pub(crate) async fn turn_for(&self, plan: &[PlannedAccount]) -> Result<Transaction, Refusal> {
        let all = match plan.first() {
            Some(one) => vec![Aggregate::accounts_of(&one.account.tenant), credentials()],
            None => Vec::new(),
        };
        Ok(self.records.begin(all).await?)
    }

    /// Adds a plan to a transaction, after [`Access::hash_passwords`].
    pub(crate) fn create_accounts(
        &self,
        tx: &mut Transaction,
        caller: &Caller,
        contest: &ContestId,
        plan: &[PlannedAccount],
    ) -> Result<(), Refusal> {
        let Some(tenant) = plan.first().map(|it| &it.account.tenant) else {
            return Ok(());
        };
        tx.add_write_dependency(Aggregate::accounts_of(tenant))?;
        tx.add_write_dependency(credentials())?;
        self.managed(caller, Some(tenant), Role::Admin)?;
        let mut accounts = Vec::new();
        let mut rights = Vec::new();
        let mut passwords = Vec::new();
        let mut changed = Vec::new();
        let mut accounts_with_new_ids = Vec::new();
        for one in plan {
            let mut account = one.account.clone();
            let current = self.account(&account.key())?;
            if current.map(|it| (it.rights.clone(), it.stamp())) != one.before {
                let name = &account.name;
                let message = format!("the account {name} has just changed; repeat the import");
                return Err(Refusal::Conflict(message));
            }
            let judge_of = &mut account.rights.judge_of;
            if account.rights.role == Role::Judge && !judge_of.contains(&contest.0) {
                judge_of.push(contest.0.clone());
            }
            let has_new_rights = one.before.as_ref().is_some_and(|it| it.0 != account.rights);
            if has_new_rights {
                rights.push(CHANGED_RIGHTS.key([&account.id]).to_write(&account.rights));
            }
            accounts_with_new_ids.extend(self.change_of_person_id(&account)?);
            match one.state {
                AccountState::Created => {
                    account = self.after_namesakes(account)?;
                    self.claim_user_name(tx, &account)?;
                    accounts.push(ACCOUNTS.key_from_stored(account.key()).to_write(&account));
                }
                AccountState::Reset => {
                    tx.add_write_dependency(validity_of(&account))?;
                    passwords.push(PASSWORDS.key([&account.id]).to_write(&account.password));
                }
                AccountState::Kept if !has_new_rights => continue,
                AccountState::Kept => {}
            }
            changed.push((reported(account.rights.role), account.name.clone()));
        }
        // Long entries are cut off, so the accounts with most rights come first.
        changed.sort_by(|one, other| other.cmp(one));
        let names = changed
            .iter()
            .map(|(role, name)| format!("{name} ({role:?})"));
        let new = accounts.len();
        let reset = passwords.len();
        let names = Vec::from_iter(names);
        if !names.is_empty() {
            let detail = format!(
                "{contest}: {new} created, {reset} reset: {}",
                names.join(", ")
            );
            audit::add(tx, caller, Subject::Tenant(tenant), "user.import", &detail);
        }
        tx.write_all(rights);
        tx.write_all(accounts);
        tx.write_all(accounts_with_new_ids);
        tx.write_all(passwords);
        Ok(())
    }

    /// Returns the write that gives an existing account the person's id of an import. An import
    /// without one leaves the stored id.
    fn change_of_person_id(&self, imported: &Account) -> Result<Option<Write>, Refusal> {
        let key = ACCOUNTS.key_from_stored(imported.key());
        let stored = self.records.get(&key)?;
        let outdated =
            stored.filter(|it| imported.person_id.is_some() && it.person_id != imported.person_id);
        Ok(outdated.map(|stored| {
            key.to_write(&Account {
                person_id: imported.person_id.clone(),
                ..stored
            })
        }))
    }

    /// Describes the accounts of a plan. Blocks.
    pub(crate) fn describe_accounts(
        &self,
        plan: Vec<PlannedAccount>,
        teams: &Teams,
        with_passwords: bool,
    ) -> Result<Vec<ImportedAccount>, Refusal> {
        let describe = |planned: PlannedAccount| {
            let Account { rights, .. } = &planned.account;
            let id = planned.joins.map(|it| it.0).or(rights.team.clone());
            let team = id.as_deref().and_then(|id| teams.get(&id.into()));
            Ok(ImportedAccount {
                login: self.login_of(&planned.account)?,
                role: reported(rights.role),
                state: planned.state,
                password: planned.password.filter(|_| with_passwords),
                team: id,
                team_name: team.map(|it| it.name.clone()),
                organization: team.and_then(|it| it.organization.clone()),
                location: team.and_then(|it| it.location.clone()),
            })
        };
        plan.into_iter().map(describe).collect()
    }

    fn with_password(
        &self,
        mut planned: PlannedAccount,
        given: &Option<Secret>,
        passwords: Passwords,
        notes: &mut ImportDiagnostics,
    ) -> Result<PlannedAccount, Refusal> {
        let account = &planned.account;
        if planned.state == AccountState::Kept && account.rights.role <= Role::Judge {
            let is_due = match passwords {
                Passwords::Keep => false,
                // A stored account can have sessions and no record of a sign-in.
                Passwords::Unused => {
                    self.signed_in_at(account)?.is_none()
                        && self
                            .records
                            .all_with_prefix(&SESSIONS.with_prefix([&account.key()]))?
                            .is_empty()
                }
                Passwords::All => true,
            };
            planned.state = if is_due {
                AccountState::Reset
            } else {
                planned.state
            };
        }
        if account.disabled {
            notes.warn(format!("the account {} is disabled", account.name));
        }
        if account.rights.role == Role::Admin && planned.state == AccountState::Created {
            notes.warn(format!(
                "the account {} is a new admin of the tenant",
                account.name
            ));
        }
        match planned.state {
            AccountState::Kept if given.is_some() => {
                notes
                    .warn("existing accounts keep their passwords, which may differ from the file");
            }
            _ => planned.password.clone_from(given),
        }
        Ok(planned)
    }

    /// Gives a plan its new passwords and their hashes. Each given password waits for its own turn,
    /// so that logins go on meanwhile.
    pub(crate) async fn hash_passwords(&self, plan: &mut [PlannedAccount]) -> Result<(), Refusal> {
        for one in plan.iter_mut().filter(|it| it.state != AccountState::Kept) {
            one.account.password = match &one.password {
                Some(given) => self.logins.hash(given).await?,
                None => {
                    let password = one.password.insert(generated_password());
                    self.logins.hash_generated(password).await?
                }
            };
        }
        Ok(())
    }
}
