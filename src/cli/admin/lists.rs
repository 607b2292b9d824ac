//! Imports accounts from a spreadsheet's CSV file or from the ICPC tools' `accounts.yaml`.
//!
//! **Invariants**: no account is created unless the whole list is valid. Each password is printed
//! as soon as its account exists. Error messages never quote the file, which may contain passwords.

use std::collections::{BTreeMap, HashSet};
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, anyhow, ensure};
use clap::ValueEnum;
use contests::csv_writer::CsvWriter;
use contests::imports::accounts::{Account, AccountList};
use contests::imports::is_unsupported_account_type;
use gavel_service::Role;
use gavel_service::access::Secret;
use gavel_service::access::accounts::NewUser;
use gavel_service::access::admin_requests::AdminRequest;
use gavel_service::access::bulk_accounts::MAX_NEW_USERS;
use judging::text::TextEncoding;
use serde_json::Value;

use super::client::{AdminClient, ServerOptions};
use super::show::text;
use crate::cli::table::plain;

const PRINTED: [&str; 5] = ["login", "password", "tenant", "role", "team"];
/// The most passwords from the file in one request. Each takes about 20 ms to hash.
const MAX_GIVEN_PASSWORDS: usize = 20;
/// The most bytes of accounts in one request, which is half of what the server reads.
const MAX_BATCH_BYTES: usize = 512 << 10;

/// Creates the accounts listed in a file.
pub(super) fn import(
    place: &ServerOptions,
    file: &Path,
    encoding: Option<TextEncoding>,
    tenant: Option<&str>,
) -> anyhow::Result<ExitCode> {
    let list =
        read(file, encoding).with_context(|| format!("failed to read {}", file.display()))?;
    for warning in &list.warnings {
        anstream::eprintln!("warning: {warning}");
    }
    let mut client = AdminClient::new(place)?;
    client.ask(AdminRequest::Tenants)?;
    let users = checked(&mut client, list.accounts, tenant)?;
    warn_about_teams(&mut client, &users);
    let mut out = CsvWriter::for_stream(std::io::stdout());
    if !place.json {
        out.add(PRINTED)?;
    }
    for batch in batches(&users) {
        let made = client.ask(AdminRequest::AddUsers(batch.to_vec()))?;
        for account in serde_json::from_value::<Vec<Value>>(made)? {
            if place.json {
                anstream::println!("{account}");
            } else {
                out.add(PRINTED.map(|column| text(&account[column])))?;
            }
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// Divides accounts into requests. Accounts of different tenants with one name are kept apart.
fn batches(mut users: &[NewUser]) -> impl Iterator<Item = &[NewUser]> {
    std::iter::from_fn(move || {
        let mut names = HashSet::new();
        let mut passwords = 0;
        let mut bytes = 0;
        let fitting = users.iter().take(MAX_NEW_USERS).take_while(|user| {
            passwords += usize::from(user.password.is_some());
            bytes += serde_json::json!(user).to_string().len();
            names.insert(user.name.rsplit('/').next())
                && passwords <= MAX_GIVEN_PASSWORDS
                && bytes <= MAX_BATCH_BYTES
        });
        let (batch, rest) = users.split_at_checked(fitting.count().max(1))?;
        users = rest;
        Some(batch)
    })
}

fn checked(
    client: &mut AdminClient,
    accounts: Vec<Account>,
    tenant: Option<&str>,
) -> anyhow::Result<Vec<NewUser>> {
    let mut users = Vec::new();
    let mut numbers = Vec::new();
    let mut errors = BTreeMap::new();
    for (number, account) in (1..).zip(accounts) {
        if let Some(kind) = &account.role
            && is_unsupported_account_type(kind)
        {
            let kind = plain(kind);
            anstream::eprintln!("warning: account {number} is left out: Gavel has no role {kind}");
            continue;
        }
        match user(account, tenant) {
            Ok(user) => {
                users.push(user);
                numbers.push(number);
            }
            Err(error) => drop(errors.insert(number, error.to_string())),
        }
    }
    let mut results: Vec<Result<String, String>> = Vec::new();
    for batch in batches(&users) {
        let checked = client.ask(AdminRequest::CheckUsers(batch.to_vec()))?;
        results.append(&mut serde_json::from_value(checked)?);
    }
    let mut keys = HashSet::new();
    for ((number, user), result) in numbers.into_iter().zip(&users).zip(results) {
        let error = match result {
            Ok(key) => (!keys.insert(key)).then(|| format!("{} is listed twice", user.name)),
            Err(error) => Some(error),
        };
        errors.extend(error.map(|error| (number, error)));
    }
    let errors = errors
        .iter()
        .map(|(number, error)| format!("\n  account {number}: {error}"));
    let errors = String::from_iter(errors);
    ensure!(errors.is_empty(), "no account was created:{errors}");
    for user in users
        .iter()
        .filter(|it| it.role == Some(Role::Judge) && it.judge_of.is_none())
    {
        // A plain name may be that of several accounts.
        let tenant = user
            .tenant
            .as_deref()
            .unwrap_or(judging::tenants::OPERATOR_TENANT);
        let login = match user.name.contains('/') {
            true => user.name.clone(),
            false => format!("{tenant}/{}", user.name),
        };
        let arguments = format!(
            "user set {} --judge-of CONTEST",
            judging::shell::quote(login)
        );
        let command = client.place.command(&arguments);
        anstream::eprintln!("warning: {} judges no contest: {command}", user.name);
    }
    Ok(users)
}

/// Names the accounts whose team is in no contest. Only a running server of this version knows.
fn warn_about_teams(client: &mut AdminClient, users: &[NewUser]) {
    let place = |user: &NewUser| {
        let in_name = user.name.split_once('/').map(|(tenant, _)| tenant);
        let tenant = in_name
            .or(user.tenant.as_deref())
            .unwrap_or(judging::tenants::OPERATOR_TENANT);
        Some((tenant.to_owned(), user.team.clone()?))
    };
    // One request has a limited size.
    for users in users.chunks(1000) {
        let unknown = client.ask(AdminRequest::UnknownTeams(
            users.iter().filter_map(place).collect(),
        ));
        let unknown = serde_json::from_value(unknown.unwrap_or_default());
        let unknown: HashSet<(String, String)> = unknown.unwrap_or_default();
        for user in users {
            if let Some((tenant, team)) = place(user).filter(|it| unknown.contains(it)) {
                let name = &user.name;
                anstream::eprintln!(
                    "warning: the team {team:?} of {name} is in no contest of {tenant}"
                );
            }
        }
    }
}

fn read(file: &Path, encoding: Option<TextEncoding>) -> anyhow::Result<AccountList> {
    let extension = file.extension().unwrap_or_default().to_ascii_lowercase();
    if ["yaml", "yml", "json"].iter().any(|it| extension == *it) {
        anyhow::ensure!(
            encoding.is_none(),
            "YAML and JSON must be UTF-8, so omit --encoding"
        );
        Ok(AccountList::of_yaml(&judging::text::read(file)?)?)
    } else {
        Ok(AccountList::of_sheet(
            &std::fs::read(file)?,
            encoding.unwrap_or_default(),
        )?)
    }
}

fn user(account: Account, tenant: Option<&str>) -> anyhow::Result<NewUser> {
    let role = account.role.map(|role| Role::from_str(&role, true));
    Ok(NewUser {
        name: account.login.context("it has no name or username")?,
        tenant: account.tenant.or(tenant.map(str::to_owned)),
        role: role.transpose().map_err(|_| {
            anyhow!("the role must be user, team, balloon, judge, admin or operator")
        })?,
        team: account.team,
        judge_of: account.judge_of,
        password: account.password.map(Secret),
    })
}
