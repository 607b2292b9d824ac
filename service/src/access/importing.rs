//! Creates the accounts of an imported contest, in two steps: a plan that changes nothing, and its
//! execution.
//!
//! **Invariants**: an existing account gets a new password only on request, and never if it is an
//! admin's. It is never moved to another team of the contest, and never made a judge or an admin.

use std::collections::{BTreeSet, HashMap, HashSet};

use contests::imports::{AccountKind, ImportDiagnostics, ListedAccount};
use contests::{Contest, Team, Teams, check_id};
use judging::ids::{ContestId, TeamId, TenantId};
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
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    pub groups: Vec<String>,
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
    /// Returns the permanent id of the account.
    pub(crate) fn id(&self) -> &str {
        &self.account.id
    }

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

impl Account {
    /// Keeps the stored id and name if the import has none.
    fn take_person_from(&mut self, listed: &ListedAccount) {
        if listed.person_id.is_some() {
            self.person_id.clone_from(&listed.person_id);
        }
        let has_name = listed.holder.as_ref().is_some_and(|it| it.name.is_some());
        if has_name || self.imported_as.is_none() {
            self.imported_as.clone_from(&listed.holder);
        }
    }
}

/// Returns the role that an import reports. Its users are members of teams.
fn reported(role: Role) -> Role {
    if role == Role::User { Role::Team } else { role }
}

/// The accounts that a tenant has. Its methods block.
struct Existing<'a> {
    access: &'a Access,
    tenant: &'a str,
    /// The contest before the import.
    contest: Option<&'a Contest>,
}

impl Existing<'_> {
    /// Returns an unused login for each team whose account has none.
    fn new_logins<'a>(
        &self,
        listed: &'a [ListedAccount],
    ) -> Result<HashMap<&'a String, String>, Refusal> {
        let mut taken: HashSet<_> = listed.iter().filter_map(|it| it.login.clone()).collect();
        let teams = listed.iter().filter_map(|it| match (&it.login, &it.kind) {
            (None, AccountKind::Team(team)) => Some(team),
            _ => None,
        });
        let mut logins = HashMap::new();
        for team in BTreeSet::from_iter(teams) {
            let login = self.new_login(team, &taken)?;
            taken.insert(login.clone());
            logins.insert(team, login);
        }
        Ok(logins)
    }

    /// Makes a login from the id of a team: `otters`, `team5`, or `team5-2` if that is in use.
    fn new_login(&self, team: &str, taken: &HashSet<String>) -> Result<String, Refusal> {
        let stem = match team.contains(|it: char| it.is_ascii_alphabetic()) {
            true => team.to_owned(),
            false => format!("team{team}"),
        };
        let mut name = stem.clone();
        let mut number = 1;
        while taken.contains(&name) || self.is_in_use(&name)? {
            number += 1;
            name = format!("{stem}-{number}");
        }
        Ok(name)
    }

    /// Tokens and services name users too, and an account would get the work of its namesake.
    fn is_in_use(&self, name: &str) -> Result<bool, Refusal> {
        if self.access.account_of(self.tenant, name)?.is_some() {
            return Ok(true);
        }
        let store = self.access.records.store();
        let tenants = vec![TenantId::named(self.tenant)];
        let with_data = store.tenants_with_user_data(&name.into(), tenants)?;
        Ok(!with_data.is_empty())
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
        let Some(known) = self.access.account_of(self.tenant, name)? else {
            let now = self.access.now();
            return Ok(PlannedAccount {
                account: blank(self.tenant.to_owned(), name.to_owned(), rights, now)?,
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
        let existing = Existing {
            access: self,
            tenant,
            contest,
        };
        let mut plan = Vec::new();
        let mut seen = HashSet::new();
        let logins = existing.new_logins(listed)?;
        for entry in listed {
            let given = entry.password.clone().map(Secret);
            let name = match (&entry.login, &entry.kind) {
                (None, AccountKind::Team(team)) => logins[team].clone(),
                (login, _) => login.clone().unwrap_or_default(),
            };
            let planned = check_password(given.as_ref());
            match planned.and_then(|()| existing.plan(&name, &entry.kind)) {
                Err(refusal) if refusal.status() >= 500 => return Err(refusal),
                Err(refusal) => notes.error(&entry.place, format!("the account: {refusal}")),
                // Another request has created it since the login was chosen.
                Ok(one) if entry.login.is_none() && one.state != AccountState::Created => {
                    return Err(Refusal::Contended);
                }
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
                    one.account.take_person_from(entry);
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

    /// Plans a new account for a team of a contest. Blocks.
    pub(crate) fn plan_member(
        &self,
        caller: &Caller,
        contest: &Contest,
        team: &Team,
    ) -> Result<PlannedAccount, Refusal> {
        if self.is_authentication_disabled()? {
            let message = "the server has no accounts yet; run gavel admin init with its --data";
            return Err(Refusal::Conflict(message.to_owned()));
        }
        self.managed(caller, Some(&contest.tenant), Role::Admin)?;
        let existing = Existing {
            access: self,
            tenant: &contest.tenant,
            contest: Some(contest),
        };
        let login = existing.new_login(team.id.as_str(), &HashSet::new())?;
        let mut planned = existing.plan(&login, &AccountKind::Team(team.id.0.clone()))?;
        if planned.state != AccountState::Created {
            return Err(Refusal::Contended);
        }
        let mut holders = team.holders_of(&login).into_iter();
        planned.account.imported_as = holders.find(|it| !it.is_empty());
        Ok(planned)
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
        let mut changed_people = Vec::new();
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
            changed_people.extend(self.change_of_person(&account)?);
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
        tx.write_all(changed_people);
        tx.write_all(passwords);
        Ok(())
    }

    /// Returns the write that gives an existing account what an import says about its person.
    fn change_of_person(&self, imported: &Account) -> Result<Option<Write>, Refusal> {
        let key = ACCOUNTS.key_from_stored(imported.key());
        let stored = self.records.get(&key)?;
        let outdated = stored.filter(|it| {
            it.person_id != imported.person_id || it.imported_as != imported.imported_as
        });
        Ok(outdated.map(|stored| {
            key.to_write(&Account {
                person_id: imported.person_id.clone(),
                imported_as: imported.imported_as.clone(),
                ..stored
            })
        }))
    }

    /// Describes an account of a plan. Blocks.
    pub(crate) fn describe_account(
        &self,
        planned: &PlannedAccount,
        teams: &Teams,
        with_password: bool,
    ) -> Result<ImportedAccount, Refusal> {
        let Account { rights, .. } = &planned.account;
        let id = planned.joins.clone().map(|it| it.0).or(rights.team.clone());
        let team = id.as_deref().and_then(|id| teams.get(&id.into()));
        Ok(ImportedAccount {
            login: self.login_of(&planned.account)?,
            role: reported(rights.role),
            state: planned.state,
            password: planned.password.clone().filter(|_| with_password),
            team: id,
            team_name: team.map(|it| it.name.clone()),
            organization: team.and_then(|it| it.organization.clone()),
            groups: team.map(|it| it.groups.clone()).unwrap_or_default(),
            location: team.and_then(|it| it.location.clone()),
        })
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
