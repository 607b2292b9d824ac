//! Imports accounts from a spreadsheet's CSV file or from the ICPC tools' `accounts.yaml`.
//!
//! **Invariants**: no account is created unless the whole list is valid. Each password is printed
//! as soon as its account exists. Error messages never quote the file, which may contain passwords.

use std::collections::HashSet;
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, anyhow, ensure};
use clap::ValueEnum;
use contests::imports::accounts::{Account, AccountList};
use contests::imports::is_unsupported_account_type;
use contests::sheets::as_text;
use gavel_service::Role;
use gavel_service::access::Secret;
use gavel_service::access::accounts::NewUser;
use gavel_service::access::admin_requests::AdminRequest;

use super::client::{AdminClient, ServerOptions};
use super::show::text;
use crate::cli::table::plain;

const PRINTED: [&str; 5] = ["login", "password", "tenant", "role", "team"];

/// Creates the accounts listed in a file.
pub(super) fn import(
    place: &ServerOptions,
    file: &Path,
    tenant: Option<&str>,
) -> anyhow::Result<ExitCode> {
    let list = read(file).with_context(|| format!("failed to read {}", file.display()))?;
    for warning in &list.warnings {
        anstream::eprintln!("warning: {warning}");
    }
    let mut client = AdminClient::new(place)?;
    client.ask(AdminRequest::Tenants)?;
    let users = checked(&mut client, list.accounts, tenant)?;
    warn_about_teams(&mut client, &users);
    let mut out = csv::Writer::from_writer(std::io::stdout());
    if !place.json {
        out.write_record(PRINTED)?;
    }
    for user in users {
        let made = client.ask(AdminRequest::AddUser(user))?;
        if place.json {
            anstream::println!("{made}");
        } else {
            out.write_record(PRINTED.map(|column| as_text(&text(&made[column])).into_owned()))?;
            out.flush()?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn checked(
    client: &mut AdminClient,
    accounts: Vec<Account>,
    tenant: Option<&str>,
) -> anyhow::Result<Vec<NewUser>> {
    let (mut users, mut keys, mut errors) = (Vec::new(), HashSet::new(), String::new());
    for (number, account) in (1..).zip(accounts) {
        if let Some(kind) = &account.role
            && is_unsupported_account_type(kind)
        {
            let kind = plain(kind);
            anstream::eprintln!("warning: account {number} is left out: Gavel has no role {kind}");
            continue;
        }
        let sound = user(account, tenant).and_then(|user| {
            let key = client.ask(AdminRequest::CheckUser(user.clone()))?;
            ensure!(keys.insert(key), "{} is listed twice", user.name);
            Ok(user)
        });
        match sound {
            Ok(user) => users.push(user),
            Err(error) => errors += &format!("\n  account {number}: {error}"),
        }
    }
    ensure!(errors.is_empty(), "no account was created:{errors}");
    for user in users
        .iter()
        .filter(|it| it.role == Some(Role::Judge) && it.judge_of.is_none())
    {
        // A plain name may be that of several accounts.
        let tenant = user.tenant.as_deref().unwrap_or(judging::tenants::OPERATOR);
        let login = match user.name.contains('/') {
            true => user.name.clone(),
            false => format!("{tenant}/{}", user.name),
        };
        let arguments = format!(
            "user set {} --judge-of CONTEST",
            judging::shell::word(login)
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
            .unwrap_or(judging::tenants::OPERATOR);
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

fn read(file: &Path) -> anyhow::Result<AccountList> {
    let extension = file.extension().unwrap_or_default().to_ascii_lowercase();
    if ["yaml", "yml", "json"].iter().any(|it| extension == *it) {
        Ok(AccountList::of_yaml(&judging::text::read(file)?)?)
    } else {
        Ok(AccountList::of_sheet(&std::fs::read(file)?)?)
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
