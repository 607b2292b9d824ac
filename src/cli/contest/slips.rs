//! Writes the passwords of an import as printable slips or as CSV.
//!
//! **Invariants**: only its owner can read the file. No existing file is replaced, because it may
//! have the only copy of other passwords.

use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use contests::csv_writer::CsvWriter;
use gavel_service::access::importing::ImportedAccount;
use gavel_service::contests::ImportReport;
use quick_xml::escape::escape;
use tempfile::NamedTempFile;

use super::show::text;

const COLUMNS: [&str; 7] = [
    "login",
    "password",
    "role",
    "team_id",
    "team_name",
    "organization",
    "location",
];

const STYLE: &str = "@page { margin: 12mm }
body { display: grid; grid-template-columns: 1fr 1fr; margin: 0; font: 11pt sans-serif }
section { padding: 6mm; border: 1px dashed #888; break-inside: avoid; overflow-wrap: anywhere }
h2 { margin: 1mm 0; font-size: 14pt }
p { margin: 0; color: #444; font-size: 9pt }
dl { display: grid; grid-template-columns: auto 1fr; gap: 1.5mm 4mm; align-items: baseline }
dd { margin: 0; font: 12pt monospace; white-space: pre-wrap }";

/// A file that is ready to be written. Dropping it leaves nothing behind.
pub(super) struct SlipsFile {
    path: PathBuf,
    temporary: NamedTempFile,
}

impl SlipsFile {
    /// Without a path, the file is the first free one of `passwords.html`, `passwords-2.html`, ...
    pub(super) fn prepare(path: Option<&Path>) -> anyhow::Result<Self> {
        let numbered = (2..).map(|number| format!("passwords-{number}.html"));
        let mut default = ["passwords.html".to_owned()].into_iter().chain(numbered);
        let free = default
            .find(|it| !Path::new(it).exists())
            .unwrap_or_default();
        let path = path.map_or_else(|| free.into(), Path::to_owned);
        let shown = path.display();
        ensure!(
            ["html", "htm", "csv"].contains(&&*extension(&path)),
            "{shown} must end in .html or .csv"
        );
        ensure!(
            !path.exists(),
            "{shown} exists; name another file with --slips"
        );
        let dir = path.parent().filter(|it| !it.as_os_str().is_empty());
        let temporary = NamedTempFile::new_in(dir.unwrap_or(Path::new(".")));
        let temporary =
            temporary.with_context(|| format!("failed to write {shown}; see --slips"))?;
        Ok(Self { path, temporary })
    }

    /// Writes the accounts that have a new password. Returns the path, unless there are none.
    pub(super) fn write(
        mut self,
        report: &ImportReport,
        url: &str,
    ) -> anyhow::Result<Option<PathBuf>> {
        let accounts = report.accounts.iter();
        let accounts = Vec::from_iter(accounts.filter(|it| it.password.is_some()));
        if accounts.is_empty() {
            return Ok(None);
        }
        let content = match &*extension(&self.path) {
            "csv" => csv(&accounts)?,
            _ => html(&accounts, report, url).into_bytes(),
        };
        self.temporary.write_all(&content)?;
        self.temporary.as_file().sync_all()?;
        Ok(Some(match self.temporary.persist_noclobber(&self.path) {
            Ok(_) => self.path,
            Err(error) => error.file.keep()?.1,
        }))
    }
}

fn extension(path: &Path) -> String {
    let extension = path.extension().unwrap_or_default();
    extension.to_string_lossy().to_lowercase()
}

fn password(account: &ImportedAccount) -> &str {
    account.password.as_ref().map_or("", |it| &it.0)
}

fn csv(accounts: &[&ImportedAccount]) -> anyhow::Result<Vec<u8>> {
    let mut out = CsvWriter::for_file();
    out.add(COLUMNS)?;
    for account in accounts {
        let cells = [
            account.login.as_str(),
            password(account),
            &text(&account.role),
            account.team.as_deref().unwrap_or_default(),
            account.team_name.as_deref().unwrap_or_default(),
            account.organization.as_deref().unwrap_or_default(),
            account.location.as_deref().unwrap_or_default(),
        ];
        out.add(cells)?;
    }
    Ok(out.into_bytes())
}

fn html(accounts: &[&ImportedAccount], report: &ImportReport, url: &str) -> String {
    let contest = escape(&report.name);
    let url = escape(url);
    let slips = accounts.iter().map(|account| {
        let login = escape(&account.login);
        let password = escape(password(account));
        let role = text(&account.role);
        let title = escape(account.team_name.as_ref().unwrap_or(&role));
        let place = account.organization.iter().chain(&account.groups);
        let place = place.chain(&account.location);
        let place = Vec::from_iter(place.map(escape)).join(" · ");
        format!(
            "<section><p>{contest}</p><h2 dir=\"auto\">{title}</h2><p>{place}</p><dl>\
             <dt>Address</dt><dd>{url}</dd><dt>Name</dt><dd>{login}</dd>\
             <dt>Password</dt><dd>{password}</dd></dl></section>\n"
        )
    });
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n\
         <title>Passwords for {contest}</title>\n<style>\n{STYLE}\n</style>\n{}</html>\n",
        String::from_iter(slips)
    )
}
