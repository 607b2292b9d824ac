//! Imports accounts from a spreadsheet's CSV file or from the ICPC tools' `accounts.yaml`.
//!
//! **Invariants**: no account is created unless the whole list is valid. Each password is printed
//! as soon as its account exists. Error messages never quote the file, which may contain passwords.

use std::collections::{BTreeMap, HashSet};
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, anyhow, ensure};
use clap::ValueEnum;
use contests::imports::is_unsupported_account_type;
use contests::sheets;
use contests::sheets::{Sheet, SheetError, as_text, heading};
use gavel_service::Role;
use gavel_service::access::Secret;
use gavel_service::access::accounts::NewUser;
use gavel_service::access::admin_requests::AdminRequest;
use serde_json::Value;

use super::desk::{AdminClient, ServerOptions};
use super::show::text;
use crate::cli::table::plain;

/// The cells of one account, keyed by column name.
type Row = BTreeMap<String, String>;

const PRINTED: [&str; 5] = ["login", "password", "tenant", "role", "team"];
/// The supported column names, as [`heading`] returns them.
const READ: [&str; 10] = [
    "username", "login", "name", "tenant", "role", "type", "teamid", "team", "judgeof", "password",
];

/// In each of these groups, the first column that the file has is used. For example, `name` is only
/// a display name if the file also has `username`.
const NAME: &[&str] = &["username", "login", "name"];
const ROLE: &[&str] = &["role", "type"];
const TEAM: &[&str] = &["teamid", "team"];

const NO_HEADER: &str = "it has no column name or username in a header above the accounts";

/// Creates the accounts listed in a file.
pub(super) fn import(
    place: &ServerOptions,
    file: &Path,
    tenant: Option<&str>,
) -> anyhow::Result<ExitCode> {
    let rows = read(file).with_context(|| format!("failed to read {}", file.display()))?;
    let mut desk = AdminClient::new(place)?;
    desk.ask(AdminRequest::Tenants)?;
    let users = checked(&mut desk, &rows, tenant)?;
    warn_about_teams(&mut desk, &users);
    let mut out = csv::Writer::from_writer(std::io::stdout());
    if !place.json {
        out.write_record(PRINTED)?;
    }
    for user in users {
        let made = desk.ask(AdminRequest::AddUser(user))?;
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
    desk: &mut AdminClient,
    rows: &[Row],
    tenant: Option<&str>,
) -> anyhow::Result<Vec<NewUser>> {
    let (mut users, mut keys, mut errors) = (Vec::new(), HashSet::new(), String::new());
    for (number, row) in (1..).zip(rows) {
        if let Some(kind) = ROLE.iter().find_map(|it| row.get(*it))
            && is_unsupported_account_type(kind)
        {
            let kind = plain(kind);
            anstream::eprintln!("warning: account {number} is left out: Gavel has no role {kind}");
            continue;
        }
        let sound = user(row, tenant).and_then(|user| {
            let key = desk.ask(AdminRequest::CheckUser(user.clone()))?;
            ensure!(keys.insert(key), "{} is listed twice", user.name);
            Ok(user)
        });
        match sound {
            Ok(user) => users.push(user),
            Err(error) => errors += &format!("\n  account {number}: {error}"),
        }
    }
    ensure!(errors.is_empty(), "no account was created:{errors}");
    let headings: HashSet<_> = rows.iter().flat_map(Row::keys).collect();
    for other in headings.iter().filter(|it| !READ.contains(&it.as_str())) {
        anstream::eprintln!("warning: the column {other:?} is ignored");
    }
    for user in users
        .iter()
        .filter(|it| it.role == Some(Role::Judge) && it.judge_of.is_none())
    {
        anstream::eprintln!(
            "warning: {0} judges no contest: gavel admin user set {0} --judge-of CONTEST",
            user.name
        );
    }
    Ok(users)
}

/// Names the accounts whose team is in no contest. Only a running server of this version knows.
fn warn_about_teams(desk: &mut AdminClient, users: &[NewUser]) {
    let place = |user: &NewUser| {
        let in_name = user.name.split_once('/').map(|(tenant, _)| tenant);
        let tenant = in_name
            .or(user.tenant.as_deref())
            .unwrap_or(judging::tenants::OPERATOR);
        Some((tenant.to_owned(), user.team.clone()?))
    };
    // One request has a limited size.
    for users in users.chunks(1000) {
        let unknown = desk.ask(AdminRequest::UnknownTeams(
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

fn read(file: &Path) -> anyhow::Result<Vec<Row>> {
    let extension = file.extension().unwrap_or_default().to_ascii_lowercase();
    let mut rows = if ["yaml", "yml", "json"].iter().any(|it| extension == *it) {
        of_yaml(&judging::text::read(file)?)?
    } else {
        of_csv(&std::fs::read(file)?)?
    };
    let has_name_column = |row: &Row| NAME.iter().any(|it| row.contains_key(*it));
    let has_name_column = rows.iter().any(has_name_column);
    for row in &mut rows {
        row.retain(|_, cell| !cell.is_empty());
    }
    rows.retain(|row| !row.is_empty());
    ensure!(!rows.is_empty(), "it has no account");
    let has = |rows: &[Row], heading| rows.iter().any(|row| row.contains_key(heading));
    ensure!(has_name_column, NO_HEADER);
    ensure!(
        NAME.iter().any(|it| has(&rows, *it)),
        "its column name or username is empty: every account needs a name"
    );
    for headings in [NAME, ROLE, TEAM] {
        let lesser = Vec::from_iter(headings.iter().filter(|it| has(&rows, **it)).skip(1));
        for row in &mut rows {
            row.retain(|heading, _| !lesser.contains(&&heading.as_str()));
        }
    }
    Ok(rows)
}

fn row<'a>(cells: impl Iterator<Item = (&'a str, String)>) -> Row {
    cells.map(|(name, cell)| (heading(name), cell)).collect()
}

fn of_csv(content: &[u8]) -> anyhow::Result<Vec<Row>> {
    let sheet = match Sheet::read(content, |name| READ.contains(&name).into()) {
        Err(SheetError::NoHeader) => anyhow::bail!(NO_HEADER),
        sheet => sheet?,
    };
    for warning in &sheet.warnings {
        anstream::eprintln!("warning: {warning}");
    }
    let of_row = |(number, cells): (usize, &sheets::Row)| {
        let all = sheet.headings.iter().enumerate();
        let all = row(all.map(|(at, name)| (&**name, cells.cell(at).unwrap_or_default().into())));
        ensure!(
            !READ
                .iter()
                .filter_map(|it| all.get(*it))
                .any(|it| it.contains('\n')),
            "account {number} has a cell of several lines: is a quote not closed?"
        );
        Ok(all)
    };
    (1..).zip(&sheet.rows).map(of_row).collect()
}

fn of_yaml(content: &str) -> anyhow::Result<Vec<Row>> {
    fn cell(value: &Value) -> String {
        match value {
            Value::Array(all) => Vec::from_iter(all.iter().map(cell)).join(" "),
            other => judging::yaml::text(other).unwrap_or_default(),
        }
    }
    let list = judging::yaml::parse_list(content).map_err(anyhow::Error::msg)?;
    Ok(list
        .iter()
        .map(|one| row(one.iter().map(|(key, value)| (key.as_str(), cell(value)))))
        .collect())
}

fn user(row: &Row, tenant: Option<&str>) -> anyhow::Result<NewUser> {
    let cell = |headings: &[&str]| headings.iter().find_map(|it| row.get(*it).cloned());
    let role = cell(ROLE).map(|role| Role::from_str(&role, true));
    let contests = |all: String| all.split([' ', ',', ';']).map(str::to_owned).collect();
    Ok(NewUser {
        name: cell(NAME).context("it has no name or username")?,
        tenant: cell(&["tenant"]).or(tenant.map(str::to_owned)),
        role: role
            .transpose()
            .map_err(|_| anyhow!("the role must be user, team, judge, admin or operator"))?,
        team: cell(TEAM),
        judge_of: cell(&["judgeof"]).map(contests),
        password: cell(&["password"]).map(Secret),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(name: &str, content: &str, expected: &str) {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join(name);
        std::fs::write(&file, content).unwrap();
        let error = read(&file).unwrap_err().to_string();
        assert!(error.contains(expected), "{content:?}: {error}");
    }

    #[test]
    fn an_empty_name_column_is_not_called_missing() {
        check("a.csv", "name,team\n,otters\n", "name or username is empty");
        check(
            "a.yaml",
            "- {username: '', team: otters}\n",
            "name or username is empty",
        );
        check("a.csv", "who,team\nada,otters\n", "has no column name");
    }
}
