//! User accounts, each with a name and a password within a tenant.
//!
//! **Invariant**: an account's record is written only once. Later rights and passwords are separate
//! records.

use contests::Holder;
use judging::ids::Timestamp;
use judging::records::Aggregate;
use judging::submissions::{USER_NAME_RULE, is_user_name};
use judging::tenants::OPERATOR_TENANT;
use serde::{Deserialize, Serialize};
use store::records::Transaction;
use utoipa::ToSchema;

use super::aggregates::{credentials, validity_of};
use super::participation::Participation;
use super::records::{ACCOUNTS, CHANGED_RIGHTS, DISABLED_AT, PASSWORDS, SITE_STATE};
use super::secrets::{Hash, Secret, random};
use super::{Access, Site};
use crate::commands::retrying;
use crate::operations::audit::{self, Subject};
use crate::views::times;
use crate::{Caller, Refusal, Rights, Role, Scope};

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Account {
    /// Distinguishes this account from an earlier one with the same name. No view may show it,
    /// because [`super::VerifiedCredentials::draft_encryption_key`] is derived from it.
    pub(super) id: String,
    pub(super) tenant: String,
    pub(super) name: String,
    pub(super) rights: Rights,
    /// The argon2id hash, as a PHC string.
    pub(super) password: String,
    pub(super) created_at: Timestamp,
    /// An id from an imported sheet, such as a student number. It is part of this record, so that
    /// it is erased with the account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) person_id: Option<String>,
    /// Whose it is, according to the last import. This outlasts the account's contests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) imported_as: Option<Holder>,
    /// This is a record of its own.
    #[serde(skip)]
    pub(super) disabled: bool,
}

/// A request to create an account.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NewUser {
    /// 1 to 255 printable ASCII characters without spaces or slashes.
    #[schema(example = "ada")]
    pub name: String,
    /// Defaults to the caller's tenant.
    pub tenant: Option<String>,
    /// Defaults to `judge` if contests are given, `team` if a team is given, and otherwise `user`.
    pub role: Option<Role>,
    pub team: Option<String>,
    pub judge_of: Option<Vec<String>>,
    /// At least 8 characters. If omitted, a password is generated.
    pub password: Option<Secret>,
}

/// Changes to an account's rights.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema, clap::Args)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NewRights {
    /// Role of the account
    #[arg(long)]
    pub role: Option<Role>,
    /// Team id in the tenant's contests; empty for none
    #[arg(long)]
    pub team: Option<String>,
    /// Contests in which the account is a judge
    #[arg(long, value_name = "CONTEST", value_delimiter = ',')]
    pub judge_of: Option<Vec<String>>,
}

/// An account.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct UserView {
    pub(super) tenant: String,
    name: String,
    /// The login name: the account's name, or `TENANT/NAME` if an older account has the same name.
    /// The long form always works.
    pub login: String,
    /// The id that an imported sheet gave its person, such as a student number.
    #[serde(skip_serializing_if = "Option::is_none")]
    person_id: Option<String>,
    /// The name, organisation and groups under which it was last imported.
    #[serde(skip_serializing_if = "Option::is_none")]
    imported_as: Option<Holder>,
    /// Names the rights that have no effect with this role.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    #[serde(flatten)]
    rights: Rights,
    /// Its teams in single contests.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    participations: Vec<Participation>,
    created_at: String,
    /// Whether its credentials are refused.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    disabled: bool,
    /// When it last signed in, to within ten minutes.
    #[serde(skip_serializing_if = "Option::is_none")]
    signed_in_at: Option<String>,
    /// The newly generated password. It is shown only once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<Secret>,
}

impl Account {
    /// Returns the record key. The name comes first, so that an account can be found without its
    /// tenant.
    pub(super) fn key_of(tenant: &str, name: &str) -> String {
        ACCOUNTS.key([&name, &tenant]).text
    }

    pub(super) fn key(&self) -> String {
        Self::key_of(&self.tenant, &self.name)
    }

    /// Whether the caller acts as this account.
    pub(super) fn is(&self, caller: &Caller) -> bool {
        caller.tenant.name() == Some(&self.tenant) && caller.user.as_str() == self.name
    }

    pub(super) fn describe(&self) -> String {
        format!("{} with {}", self.name, self.rights.describe())
    }

    /// Returns a value that changes whenever the password is set.
    pub(super) fn stamp(&self) -> String {
        Hash::of(&self.password).to_string()
    }
}

impl Rights {
    /// Returns a phrase such as `the role team, team otters`.
    pub(super) fn describe(&self) -> String {
        let mut parts = vec![format!("the role {:?}", self.role).to_lowercase()];
        parts.extend(self.team.iter().map(|team| format!("team {team}")));
        parts.extend(self.judge_of.iter().map(|it| format!("judge of {it}")));
        parts.join(", ")
    }
}

impl NewRights {
    pub(super) fn over(self, old: Rights) -> Result<Rights, Refusal> {
        let implied = Role::of_person(old.team.as_deref(), &old.judge_of);
        let mut new = Rights {
            role: self.role.unwrap_or(old.role),
            team: self.team.or(old.team).filter(|team| !team.is_empty()),
            judge_of: self.judge_of.unwrap_or(old.judge_of),
        };
        new.judge_of.retain(|contest| !contest.is_empty());
        if self.role.is_none() && old.role == implied {
            new.role = Role::of_person(new.team.as_deref(), &new.judge_of);
        }
        let is_id = |id: &String| id.len() <= 256 && judging::one_line::is_valid(id);
        if !new.team.iter().chain(&new.judge_of).all(is_id) {
            return Err(Refusal::invalid(
                "a team or contest id must be one line of at most 256 bytes",
            ));
        }
        match new.role {
            Role::Public | Role::Service => Err(Refusal::invalid(
                "an account's role must be user, team, balloon, judge, admin or operator; create an API key for a service",
            )),
            Role::Team if new.team.is_none() => {
                Err(Refusal::invalid("the role team needs a team").with_field("/team"))
            }
            _ => Ok(new),
        }
    }
}

impl Access {
    /// Creates the first operator, which turns on authentication. Only the owner of the data
    /// directory can call this.
    pub(super) async fn init(
        &self,
        name: String,
        password: Option<Secret>,
    ) -> Result<UserView, Refusal> {
        check_password(password.as_ref())?;
        let mut account = blank(
            OPERATOR_TENANT.to_owned(),
            name,
            Role::Operator.into(),
            self.now(),
        )?;
        let (hash, generated) = self.hash_or_generate(password).await?;
        account.password = hash;
        let caller = &Caller::local_operator("admin");
        retrying(|| async {
            let all = [
                Aggregate::shared_by_all_tenants(),
                Aggregate::accounts_of(OPERATOR_TENANT),
                credentials(),
            ];
            let mut tx = self.records.begin(all).await?;
            if self.site()?.is_some() {
                let message =
                    "there are accounts already; gavel admin password NAME sets a new password";
                return Err(Refusal::Conflict(message.to_owned()));
            }
            self.write_tenant(&mut tx, OPERATOR_TENANT, false)?;
            tx.set(&ACCOUNTS.key_from_stored(account.key()), &account);
            let site = Site {
                since: self.now(),
                heir: None,
            };
            tx.set(&SITE_STATE.key([]), &site);
            audit::add(
                &mut tx,
                caller,
                Subject::Tenant(OPERATOR_TENANT),
                "user.add",
                &account.describe(),
            );
            Ok(tx.commit().await?)
        })
        .await?;
        self.wait_for_first_account().await;
        self.view(account, generated)
    }

    /// Creates an account.
    pub async fn add_user(&self, caller: &Caller, new: NewUser) -> Result<UserView, Refusal> {
        let tenant = self.check_user(caller, new.clone())?.tenant;
        let (hash, generated) = self.hash_or_generate(new.password.clone()).await?;
        retrying(|| async {
            let all = [Aggregate::accounts_of(&tenant), credentials()];
            let mut tx = self.records.begin(all).await?;
            let mut account = self.after_namesakes(self.check_user(caller, new.clone())?)?;
            account.password.clone_from(&hash);
            self.claim_user_name(&mut tx, &account)?;
            tx.set(&ACCOUNTS.key_from_stored(account.key()), &account);
            audit::add(
                &mut tx,
                caller,
                Subject::Tenant(&tenant),
                "user.add",
                &account.describe(),
            );
            tx.set_response(|| self.view(account.clone(), generated.clone()).ok());
            tx.commit().await?;
            self.view(account, generated.clone())
        })
        .await
    }

    /// Removes an account and its keys, which ends its sessions. Its submissions are kept.
    pub async fn remove_user(&self, caller: &Caller, login: &str) -> Result<(), Refusal> {
        retrying(|| async {
            let (mut tx, account) = self.begin_on(caller, login, Some(credentials())).await?;
            self.write_removal(&mut tx, caller, &account)?;
            Ok(tx.commit().await?)
        })
        .await
    }

    pub(super) fn write_removal(
        &self,
        tx: &mut Transaction,
        caller: &Caller,
        account: &Account,
    ) -> Result<(), Refusal> {
        tx.add_write_dependency(validity_of(account))?;
        self.revoke_keys_of(tx, &account.id)?;
        self.end_participations(tx, account)?;
        tx.delete(&ACCOUNTS.key_from_stored(account.key()));
        tx.delete(&CHANGED_RIGHTS.key([&account.id]));
        tx.delete(&PASSWORDS.key([&account.id]));
        if account.disabled {
            tx.delete(&DISABLED_AT.key([&account.id]));
        }
        audit::add(
            tx,
            caller,
            Subject::Tenant(&account.tenant),
            "user.remove",
            &account.name,
        );
        Ok(())
    }

    /// Begins a change to an account that the caller manages, and returns its current state.
    pub(super) async fn begin_on(
        &self,
        caller: &Caller,
        login: &str,
        also: Option<Aggregate>,
    ) -> Result<(Transaction, Account), Refusal> {
        let Account { tenant, name, .. } = self.managed_account(caller, login)?;
        let mut all = vec![Aggregate::accounts_of(&tenant)];
        all.extend(also);
        let tx = self.records.begin(all).await?;
        Ok((
            tx,
            self.managed_account(caller, &format!("{tenant}/{name}"))?,
        ))
    }

    /// Validates a new account and returns it, without a password and without storing it.
    pub(super) fn check_user(&self, caller: &Caller, new: NewUser) -> Result<Account, Refusal> {
        caller.require_scope(Scope::Admin)?;

        let (tenant, name) = match new
            .name
            .split_once('/')
            .filter(|(it, _)| new.tenant.as_ref().is_none_or(|named| named == it))
        {
            Some((tenant, name)) => (Some(tenant), name),
            None => (new.tenant.as_deref(), &*new.name),
        };
        let rights = NewRights {
            role: new.role,
            team: new.team,
            judge_of: new.judge_of,
        };
        let rights = rights.over(Role::User.into())?;
        let tenant = self.managed(caller, tenant, rights.role)?;
        self.check_runner(&rights, &[])?;
        check_password(new.password.as_ref())?;
        let account = blank(tenant, name.to_owned(), rights, self.now())?;
        match self.account(&account.key())? {
            Some(Account { tenant, name, .. }) => Err(Refusal::Conflict(format!(
                "there is an account {tenant}/{name} already"
            ))),
            None => Ok(account),
        }
    }

    pub(super) fn account(&self, key: &str) -> Result<Option<Account>, Refusal> {
        self.records
            .get(&ACCOUNTS.key_from_stored(key))?
            .map(|it| self.current(it))
            .transpose()
    }

    pub(super) fn current(&self, first: Account) -> Result<Account, Refusal> {
        Ok(Account {
            rights: self
                .records
                .get(&CHANGED_RIGHTS.key([&first.id]))?
                .unwrap_or(first.rights),
            password: self
                .records
                .get(&PASSWORDS.key([&first.id]))?
                .unwrap_or(first.password),
            disabled: self.records.get(&DISABLED_AT.key([&first.id]))?.is_some(),
            ..first
        })
    }

    fn namesakes(&self, name: &str) -> Result<Vec<Account>, Refusal> {
        let all = self
            .records
            .all_with_prefix(&ACCOUNTS.with_prefix([&name]))?;
        Ok(all.into_iter().map(|(_, it)| it).collect())
    }

    /// Looks up `TENANT/NAME`. A bare name refers to the oldest account with that name, so that one
    /// tenant cannot take over another's login.
    pub(super) fn account_named(&self, login: &str) -> Result<Option<Account>, Refusal> {
        if let Some((tenant, name)) = login.split_once('/') {
            return self.account(&Account::key_of(tenant, name));
        }
        let oldest = self
            .namesakes(login)?
            .into_iter()
            .min_by_key(|it| it.created_at);
        oldest.map(|it| self.current(it)).transpose()
    }

    pub(super) fn managed_account(&self, caller: &Caller, login: &str) -> Result<Account, Refusal> {
        self.managed(caller, None, Role::User)?;
        if caller.is_operator()
            && let [one, other, ..] = &self.namesakes(login)?[..]
        {
            let (one, other) = (&one.tenant, &other.tenant);
            return Err(Refusal::invalid(format!(
                "several accounts have this name: use {one}/{login} or {other}/{login}"
            )));
        }
        let account = self
            .account_named(login)?
            .filter(|it| caller.is_of(&it.tenant));
        let account = account.ok_or(Refusal::NoSuch("account"))?;
        self.managed(caller, Some(&account.tenant), account.rights.role)?;
        Ok(account)
    }

    /// Dates a new account after those with its name, so that a slow clock cannot take a login.
    pub(super) fn after_namesakes(&self, mut new: Account) -> Result<Account, Refusal> {
        for older in self.namesakes(&new.name)? {
            new.created_at = new.created_at.max(older.created_at.plus_millis(1));
        }
        Ok(new)
    }

    /// Returns the shortest login of an account, which need not be stored yet.
    pub(super) fn login_of(&self, account: &Account) -> Result<String, Refusal> {
        Ok(match self.account_named(&account.name)? {
            Some(oldest) if oldest.id != account.id => {
                format!("{}/{}", account.tenant, account.name)
            }
            _ => account.name.clone(),
        })
    }

    pub(super) fn view(
        &self,
        account: Account,
        password: Option<Secret>,
    ) -> Result<UserView, Refusal> {
        let participations = self.participations(&account.id)?;
        let is_idle = account.rights.role < Role::Judge && !account.rights.judge_of.is_empty();
        let warning = is_idle.then(|| "judgeOf has no effect without the role judge".to_owned());
        Ok(UserView {
            warnings: Vec::from_iter(warning),
            login: self.login_of(&account)?,
            signed_in_at: self.signed_in_at(&account)?.map(times::iso),
            disabled: account.disabled,
            tenant: account.tenant,
            name: account.name,
            person_id: account.person_id,
            imported_as: account.imported_as,
            rights: account.rights,
            participations,
            created_at: times::iso(account.created_at),
            password,
        })
    }
}

/// Validates the name of an account or of a token's user. The error completes a sentence.
pub(super) fn check_user_name(name: &str) -> Result<(), String> {
    match name {
        _ if !is_user_name(name) => Err(format!("must be {USER_NAME_RULE}")),
        // Clients remove these segments from the paths of URLs.
        "." | ".." => Err("must not be '.' or '..'".to_owned()),
        _ if name.starts_with("key:") => {
            Err("must not begin with 'key:', which is reserved for API keys".to_owned())
        }
        _ => Ok(()),
    }
}

/// Validates the name of an API key.
pub(super) fn check_name(name: &str) -> Result<(), Refusal> {
    if judging::submissions::is_producer_or_key_name(name)
        && !name.contains(':')
        && !name.starts_with('.')
    {
        return Ok(());
    }
    Err(Refusal::invalid(
        "a name must be 1 to 64 letters, digits, '.', '_', '-' or '@'",
    ))
}

/// Returns a password with 80 random bits.
pub(super) fn generated_password() -> Secret {
    Secret([4; 4].map(random).join("-"))
}

pub(super) fn blank(
    tenant: String,
    name: String,
    rights: Rights,
    now: Timestamp,
) -> Result<Account, Refusal> {
    check_user_name(&name).map_err(|rule| Refusal::invalid(format!("a name {rule}")))?;
    Ok(Account {
        id: random(16),
        tenant,
        name,
        rights,
        password: String::new(),
        created_at: now,
        person_id: None,
        imported_as: None,
        disabled: false,
    })
}

pub(super) fn check_password(password: Option<&Secret>) -> Result<(), Refusal> {
    match password.map(|password| password.0.chars().count()) {
        None | Some(8..=256) => Ok(()),
        Some(_) => Err(Refusal::invalid(
            "the password must be 8 to 256 characters long",
        )),
    }
}
