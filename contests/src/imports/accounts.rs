//! Reads a list of accounts from a spreadsheet or from the ICPC tools' `accounts.yaml`. A
//! spreadsheet of teams uses the same headings for logins, passwords and roles.
//!
//! **Invariant**: no message quotes a cell, which may be a password.

use std::collections::{BTreeMap, BTreeSet};

use judging::text::TextEncoding;
use judging::yaml;
use serde_json::Value;

use crate::sheets::{Sheet, SheetError, normalize_heading};

/// The headings of each field, separated by spaces. The first column that is not empty is used.
pub(super) const LOGIN: &str = "username login user account loginname userid benutzername";
pub(super) const PASSWORD: &str = "password pass pw passwort";
pub(super) const ROLE: &str = "role type";
const TEAM: &str = "teamid team";

/// In a list of accounts, `name` is a login too, and is preferred to aliases such as `user`.
const STANDARD_LOGIN: &str = "username login name";
/// The headings that are not aliases.
const STANDARD: [&str; 4] = [STANDARD_LOGIN, ROLE, TEAM, "password tenant judgeof"];

/// The accounts in a file.
pub struct AccountList {
    /// One for each row that is not blank.
    pub accounts: Vec<Account>,
    /// What the user should check.
    pub warnings: Vec<String>,
}

/// The fields of one account, which are not validated yet. An empty cell is `None`.
pub struct Account {
    /// The name with which it signs in.
    pub login: Option<String>,
    /// Its password.
    pub password: Option<String>,
    /// Its tenant.
    pub tenant: Option<String>,
    /// Its role, in lower case.
    pub role: Option<String>,
    /// The id of its team.
    pub team: Option<String>,
    /// The contests that it judges.
    pub judge_of: Option<Vec<String>>,
}

/// Why a file is not a list of accounts.
#[derive(Debug, thiserror::Error)]
pub enum AccountListError {
    /// It is not a usable table.
    #[error(transparent)]
    Sheet(SheetError),
    /// It is not a YAML list of maps.
    #[error("{0}")]
    Yaml(String),
    /// All rows are blank.
    #[error("it has no account")]
    Empty,
    /// No heading means a login.
    #[error("it has no column name or username in a header above the accounts")]
    NoLoginColumn,
    /// No row has a login.
    #[error("its column name or username is empty: every account needs a name")]
    EmptyLoginColumn,
    /// A cell of the account with this number has a line break.
    #[error("account {0} has a cell of several lines: is a quote not closed?")]
    LineBreak(usize),
}

/// The cells of one account, by their [`normalize_heading`].
type Row = BTreeMap<String, String>;

impl AccountList {
    /// Reads a CSV, TSV or xlsx file.
    ///
    /// # Errors
    /// [`AccountListError`].
    pub fn of_sheet(bytes: &[u8], encoding: TextEncoding) -> Result<Self, AccountListError> {
        let sheet = read_sheet(bytes, encoding).map_err(|error| match error {
            SheetError::NoHeader => AccountListError::NoLoginColumn,
            other => AccountListError::Sheet(other),
        })?;
        let rows = Vec::from_iter(sheet.rows.iter().map(|row| {
            let cells = (0..).map(|at| row.cell(at).unwrap_or_default().to_owned());
            Row::from_iter(sheet.headings.iter().cloned().zip(cells))
        }));
        let ignored = ignored_columns(&rows);
        let is_read = |at: usize| {
            sheet.headings.get(at).is_some_and(|it: &String| {
                is_among(it, &STANDARD) || is_among(it, &[LOGIN, PASSWORD]) && !ignored.contains(it)
            })
        };
        sheet
            .check_cells(is_read)
            .map_err(AccountListError::Sheet)?;
        for (number, row) in (1..).zip(&rows) {
            let mut cells = row.iter();
            if cells.any(|(name, cell)| cell.contains('\n') && !ignored.contains(name)) {
                return Err(AccountListError::LineBreak(number));
            }
        }
        Self::of_rows(&rows, sheet.warnings)
    }

    /// Reads a YAML or JSON list.
    ///
    /// # Errors
    /// [`AccountListError`].
    pub fn of_yaml(text: &str) -> Result<Self, AccountListError> {
        let list = yaml::parse_list(text).map_err(AccountListError::Yaml)?;
        let rows = list.iter().map(|map| {
            Row::from_iter(
                map.iter()
                    .map(|(key, it)| (normalize_heading(key), yaml_cell(it))),
            )
        });
        Self::of_rows(&Vec::from_iter(rows), Vec::new())
    }

    fn of_rows(rows: &[Row], mut warnings: Vec<String>) -> Result<Self, AccountListError> {
        let is_filled = |row: &&Row| row.values().any(|cell| !cell.is_empty());
        let [login, password, tenant, role, team, judge_of] = used_columns(rows);
        let accounts = Vec::from_iter(rows.iter().filter(is_filled).map(|row| {
            let field = |column: Option<&str>| cell(row, column?).cloned();
            let split = |all: String| all.split([' ', ',', ';']).map(str::to_owned).collect();
            Account {
                login: field(login),
                password: field(password),
                tenant: field(tenant),
                role: field(role).map(|it| role_name(&it)),
                team: field(team),
                judge_of: field(judge_of).map(split),
            }
        }));
        if accounts.is_empty() {
            return Err(AccountListError::Empty);
        }
        if login.is_none() {
            let mut headings = rows.iter().flat_map(Row::keys);
            let has_column = headings.any(|it| is_among(it, &[STANDARD_LOGIN, LOGIN]));
            return Err(match has_column {
                true => AccountListError::EmptyLoginColumn,
                false => AccountListError::NoLoginColumn,
            });
        }
        let ignored = ignored_columns(rows).into_iter();
        warnings.extend(ignored.map(|name| format!("the column {name:?} is ignored")));
        Ok(Self { accounts, warnings })
    }
}

/// Returns Gavel's spelling of a role. DOMjudge calls a judge `jury`.
pub(super) fn role_name(text: &str) -> String {
    match text.to_lowercase() {
        name if name == "jury" => "judge".to_owned(),
        name => name,
    }
}

/// Looks for a header with standard headings first, because an alias such as `user` is also a usual
/// value in the rows.
fn read_sheet(bytes: &[u8], encoding: TextEncoding) -> Result<Sheet, SheetError> {
    let is_standard = |name: &str| is_among(name, &STANDARD);
    let is_known = |name: &str| is_standard(name) || is_among(name, &[LOGIN, PASSWORD]);
    let is_login = |name: &String| is_among(name, &[STANDARD_LOGIN]);
    match Sheet::read_with_higher_limits(bytes, encoding, |name| is_standard(name).into()) {
        Ok(sheet) if sheet.headings.iter().any(is_login) => Ok(sheet),
        _ => Sheet::read_with_higher_limits(bytes, encoding, |name| is_known(name).into()),
    }
}

/// Returns the heading that is used for each field of [`Account`], in their order.
fn used_columns(rows: &[Row]) -> [Option<&'static str>; 6] {
    let first = |field: &'static str| {
        let mut names = field.split(' ');
        names.find(|name| rows.iter().any(|row| cell(row, name).is_some()))
    };
    [
        first(STANDARD_LOGIN).or_else(|| first(LOGIN)),
        first(PASSWORD),
        first("tenant"),
        first(ROLE),
        first(TEAM),
        first("judgeof"),
    ]
}

/// Returns the headings of the columns that have content, but are neither used nor standard.
fn ignored_columns(rows: &[Row]) -> BTreeSet<&String> {
    let used = used_columns(rows);
    let filled = rows.iter().flatten().filter(|(_, cell)| !cell.is_empty());
    let mut names = BTreeSet::from_iter(filled.map(|(name, _)| name));
    names.retain(|name| !is_among(name, &STANDARD) && !used.contains(&Some(name.as_str())));
    names
}

fn is_among(name: &str, fields: &[&str]) -> bool {
    fields.iter().any(|it| it.split(' ').any(|it| it == name))
}

fn cell<'a>(row: &'a Row, name: &str) -> Option<&'a String> {
    row.get(name).filter(|cell| !cell.is_empty())
}

fn yaml_cell(value: &Value) -> String {
    match value {
        Value::Array(all) => Vec::from_iter(all.iter().map(yaml_cell)).join(" "),
        other => yaml::scalar_as_string(other).unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::imports::{AccountKind, ExistingRoster, Import, SheetLayout};

    fn read(text: &str) -> Result<AccountList, AccountListError> {
        match text.starts_with('-') {
            true => AccountList::of_yaml(text),
            false => AccountList::of_sheet(text.as_bytes(), TextEncoding::default()),
        }
    }

    /// Expects `login:password:role:team` for each account, and then the warnings.
    fn check(text: &str, expected: &[&str]) {
        let list = read(text).unwrap();
        let accounts = list.accounts.into_iter().map(|it| {
            let fields = [it.login, it.password, it.role, it.team];
            fields.map(Option::unwrap_or_default).join(":")
        });
        assert_eq!(Vec::from_iter(accounts.chain(list.warnings)), expected);
    }

    fn check_error(text: &str, expected: &str) {
        let error = read(text).err().unwrap().to_string();
        assert!(error.contains(expected), "{text:?}: {error}");
    }

    #[test]
    fn lists_of_accounts_and_of_teams_have_the_same_headings() {
        let pairs = LOGIN.split(' ').zip(PASSWORD.split(' ').cycle());
        let sheets = pairs.map(|(login, pass)| format!("{login},{pass},type\nada,secret,Jury"));
        let two_logins = "login,username,pw,role\nbob,ada,secret,judge".to_owned();
        for text in sheets.chain([two_logins]) {
            check(&text, &["ada:secret:judge:"]);
            let import = Import::of_sheet(
                text.as_bytes(),
                &SheetLayout::default(),
                &ExistingRoster::default(),
            );
            let account = &import.accounts[0];
            assert_eq!(account.login.as_deref(), Some("ada"));
            assert_eq!(account.password.as_deref(), Some("secret"));
            assert_eq!(account.kind, AccountKind::Judge);
        }
        check("- {user: ada, pass: 012, team_id: 07}", &["ada:012::07"]);
    }

    #[test]
    fn standard_headings_are_preferred_to_aliases() {
        let ignored = "the column \"user\" is ignored";
        check("user,name,user\nx,ada,\"y\nz\"", &["ada:::", ignored]);
        check("name,role,\naccount,user,pw", &["account::user:"]);
        check("username,name\nq1,Newts\n,Otters", &["q1:::", ":::"]);
    }

    #[test]
    fn tenant_and_contests_are_read() {
        for text in [
            "Name;Tenant;Judge of\njudy;a;x,y",
            "- {name: judy, tenant: a, judge_of: [x, y]}",
        ] {
            let account = read(text).unwrap().accounts.remove(0);
            assert_eq!(account.tenant.unwrap(), "a");
            assert_eq!(account.judge_of.unwrap(), ["x", "y"]);
        }
    }

    #[test]
    fn malformed_sheets_are_refused() {
        check_error("name,team\n", "has no account");
        check_error("name,team\nq1,\"t1\nq2,t2\n", "quote");
        check_error("name,team,Team\nq1,t1,t2\n", "twice");
        check_error("user,pass\nq1,\"a\nq2,b\"\n", "several lines");
    }

    #[test]
    fn empty_name_column_is_reported_as_empty_not_missing() {
        check_error("name,team\n,otters\n", "name or username is empty");
        check_error(
            "- {username: '', team: otters}\n",
            "name or username is empty",
        );
        check_error("who,team\nada,otters\n", "has no column name");
    }
}
