//! Turns a spreadsheet into teams and accounts.
//!
//! **Invariant**: an id that is made from a name does not depend on the position of its row, so a
//! sheet can be sorted or extended and imported again.

use std::collections::{HashMap, HashSet};

use judging::ids::ContentHash;

use super::accounts::{LOGIN, PASSWORD, ROLE, role_name};
use super::{AccountKind, Import, ListedAccount, ListedTeam, is_unsupported_account_type};
use crate::sheets::{Row, Sheet, SheetError, heading};
use crate::{TeamBody, TeamStatus, Teams};

/// The headings of each field, separated by spaces. Earlier ones are preferred.
const NAME: &str = "teamname team displayname teams teamnames nameofteam nameoftheteam mannschaft \
    équipe equipe equipo команда name participant contestant student fullname";
const ID: &str = "teamid id teamnumber teamno teamnr";
const ORGANIZATION: &str = "organization organisation institution university school affiliation \
    college company institutionname organizationname universityname schoolname org uni hochschule \
    universität schule université universidad";
const GROUP: &str = "group groups category division site region gruppe kategorie";
const LOCATION: &str = "location room seat table desk workstation raum platz";
const STATUS: &str = "status";
const HIDDEN: &str = "hidden";
const FIELDS: [&str; 10] = [
    NAME,
    ID,
    ORGANIZATION,
    GROUP,
    LOCATION,
    LOGIN,
    PASSWORD,
    STATUS,
    HIDDEN,
    ROLE,
];

/// Latin letters with marks, and how an id spells them.
const LETTERS: [(&str, &str); 18] = [
    ("àáâãäåāăą", "a"),
    ("çćč", "c"),
    ("ďđð", "d"),
    ("èéêëēėęě", "e"),
    ("ğ", "g"),
    ("ìíîïīı", "i"),
    ("łľ", "l"),
    ("ñńň", "n"),
    ("òóôõöøő", "o"),
    ("ř", "r"),
    ("śşšș", "s"),
    ("ťţț", "t"),
    ("ùúûüūůű", "u"),
    ("ýÿ", "y"),
    ("źżž", "z"),
    ("ß", "ss"),
    ("æ", "ae"),
    ("'’", ""),
];

/// A sheet, and the columns of each field that are not empty.
struct Roster {
    sheet: Sheet,
    columns: HashMap<&'static str, Vec<usize>>,
}

/// Gives ids to the teams of a sheet that has none.
struct Ids<'a> {
    /// The contest's teams, by their folded name.
    known: HashMap<String, Vec<(&'a str, Option<&'a str>)>>,
    taken: HashSet<String>,
    /// The ids in this sheet, by folded name and organisation.
    given: HashMap<(String, Option<String>), String>,
    /// The number of different teams in this sheet with each folded name.
    namesakes: HashMap<String, HashSet<Option<String>>>,
}

impl Import {
    /// Reads a spreadsheet for a contest that has the teams `known`.
    #[must_use]
    pub fn of_sheet(bytes: &[u8], known: &Teams) -> Self {
        let mut import = Self::default();
        match Roster::read(bytes) {
            Ok(roster) => import.read_roster(roster, known),
            Err(reason) => import.notes.error("the spreadsheet", reason),
        }
        import
    }

    fn read_roster(&mut self, mut roster: Roster, known: &Teams) {
        for warning in roster.warnings() {
            self.notes.warn(warning);
        }
        if let Some(row) = roster.sheet.rows.pop_if(|row| is_total(row)) {
            self.notes
                .warn(format!("row {} is a total, and is left out", row.number));
        }
        let (mut ids, mut seen) = (Ids::new(&roster, known), HashMap::new());
        for row in &roster.sheet.rows {
            let place = format!("row {}", row.number);
            let account = |kind| ListedAccount {
                place: place.clone(),
                login: roster.cell(row, LOGIN).map(str::to_owned),
                password: roster.cell(row, PASSWORD).map(str::to_owned),
                kind,
            };
            let role = role_name(roster.cell(row, ROLE).unwrap_or_default());
            if role == "judge" {
                self.notes.warn(format!(
                    "{place} is a judge, who sees all secrets of the contest"
                ));
                self.accounts.push(account(AccountKind::Judge));
                continue;
            }
            if ["admin", "operator"].contains(&&*role) || is_unsupported_account_type(&role) {
                self.notes
                    .warn(format!("{place} is left out: its role is {role}"));
                continue;
            }
            let mut body = self.team(&roster, row);
            let Some(id) = body.id.clone().or_else(|| ids.of(&body)) else {
                self.notes.error(&place, "it has no team name");
                continue;
            };
            body.id = Some(id.clone());
            let account = account(AccountKind::Team(id.clone()));
            let Some((first, name)) = seen.get(&id) else {
                seen.insert(id, (row.number, body.name.as_deref().map(folded)));
                self.accounts.push(account);
                self.teams.push(ListedTeam { place, body });
                continue;
            };
            if body.name.is_some() && body.name.as_deref().map(folded) != *name {
                self.notes
                    .error(&place, format!("row {first} has the same id"));
            } else if account.login.is_some() {
                self.accounts.push(account);
            } else {
                self.notes
                    .warn(format!("{place} is the same team as row {first}"));
            }
        }
        if self.accounts.is_empty() && self.notes.check().is_ok() {
            self.notes
                .error("the spreadsheet", "it has no team below its header");
        }
    }

    fn team(&mut self, roster: &Roster, row: &Row) -> TeamBody {
        let status = roster
            .cell(row, STATUS)
            .and_then(|text| match &*heading(text) {
                "ranked" | "official" => Some(TeamStatus::Ranked),
                "unranked" | "guest" | "unofficial" => Some(TeamStatus::Unranked),
                "hidden" => Some(TeamStatus::Hidden),
                "disqualified" => Some(TeamStatus::Disqualified),
                _ => {
                    let warning =
                        format!("the status \"{text:.40}\" is ignored; such teams take part");
                    self.notes.warn(warning);
                    None
                }
            });
        let is_hidden = match &*heading(roster.cell(row, HIDDEN).unwrap_or_default()) {
            "yes" | "y" | "true" | "1" | "x" | "ja" | "wahr" | "oui" | "vrai" => true,
            "no" | "n" | "false" | "0" | "" | "nein" | "falsch" | "non" | "faux" => false,
            _ => {
                self.notes
                    .error(&format!("row {}", row.number), "hidden must be yes or no");
                false
            }
        };
        let groups = roster.cells(row, GROUP).flat_map(|(heading, cell)| {
            let parts = cell.split(move |it| heading == "groups" && ",;".contains(it));
            parts.map(one_line).filter(|it| !it.is_empty())
        });
        let groups = Vec::from_iter(groups);
        let location = Vec::from_iter(roster.cells(row, LOCATION).map(|it| one_line(it.1)));
        TeamBody {
            id: roster.cell(row, ID).map(str::to_owned),
            name: roster.name(row),
            organization: roster.cell(row, ORGANIZATION).map(one_line),
            status: is_hidden.then_some(TeamStatus::Hidden).or(status),
            groups: Some(groups).filter(|it| !it.is_empty()),
            location: Some(location.join(", ")).filter(|it| !it.is_empty()),
            logo: None,
        }
    }
}

impl Roster {
    fn read(bytes: &[u8]) -> Result<Self, String> {
        const ADVICE: &str = "name the columns in a row above the teams, such as: Team name, Login";
        let is_known = |name: &str| FIELDS.iter().any(|it| it.split(' ').any(|it| it == name));
        // "Teams" is a usual title too.
        let weight = |name: &str| u32::from(is_known(name)) * if name == "teams" { 1 } else { 2 };
        let sheet = Sheet::read(bytes, weight).map_err(|error| match error {
            SheetError::NoHeader => format!("{error}; {ADVICE}"),
            _ => error.to_string(),
        })?;
        let columns = FIELDS.map(|field| {
            let all = field.split(' ').filter_map(|name| sheet.column(name));
            let all = all.filter(|at| sheet.rows.iter().any(|row| row.cell(*at).is_some()));
            let most = if [GROUP, LOCATION].contains(&field) {
                usize::MAX
            } else {
                1
            };
            (field, Vec::from_iter(all.take(most)))
        });
        let columns = HashMap::from(columns);
        if !sheet.rows.is_empty() && [NAME, ID, LOGIN].iter().all(|it| columns[it].is_empty()) {
            return Err(format!("it has no column with the teams' names; {ADVICE}"));
        }
        Ok(Self { sheet, columns })
    }

    fn warnings(&self) -> Vec<String> {
        let is_ignored = |at: usize| {
            !self.columns.values().any(|it| it.contains(&at))
                && self.sheet.rows.iter().any(|row| row.cell(at).is_some())
        };
        let all = self.sheet.headings.iter().enumerate();
        let ignored = all.filter(|(at, name)| !name.is_empty() && is_ignored(*at));
        let ignored = ignored.map(|(_, name)| format!("the column \"{name:.60}\" is ignored"));
        self.sheet.warnings.iter().cloned().chain(ignored).collect()
    }

    /// Returns the cells of a field that are not empty, with their headings.
    fn cells<'a>(
        &'a self,
        row: &'a Row,
        field: &str,
    ) -> impl Iterator<Item = (&'a str, &'a str)> + use<'a> {
        let columns = self.columns[field].iter();
        columns.filter_map(move |at| Some((&*self.sheet.headings[*at], row.cell(*at)?)))
    }

    fn cell<'a>(&'a self, row: &'a Row, field: &str) -> Option<&'a str> {
        self.cells(row, field).next().map(|(_, cell)| cell)
    }

    /// In a plain list of logins, each is also a team.
    fn name(&self, row: &Row) -> Option<String> {
        let has_teams = [NAME, ID].iter().any(|it| !self.columns[it].is_empty());
        let field = if has_teams { NAME } else { LOGIN };
        self.cell(row, field).map(one_line)
    }
}

impl<'a> Ids<'a> {
    fn new(roster: &Roster, teams: &'a Teams) -> Self {
        let (mut known, mut namesakes) = (HashMap::<_, Vec<_>>::new(), HashMap::new());
        for team in teams.iter() {
            let entry = (team.id.as_str(), team.organization.as_deref());
            known.entry(folded(&team.name)).or_default().push(entry);
        }
        for row in &roster.sheet.rows {
            let name = folded(&roster.name(row).unwrap_or_default());
            let organization = roster.cell(row, ORGANIZATION).map(folded);
            let all: &mut HashSet<_> = namesakes.entry(name).or_default();
            all.insert(organization);
        }
        let written = roster
            .sheet
            .rows
            .iter()
            .filter_map(|it| roster.cell(it, ID));
        let taken = teams.iter().map(|it| it.id.as_str()).chain(written);
        Self {
            known,
            taken: taken.map(str::to_owned).collect(),
            given: HashMap::new(),
            namesakes,
        }
    }

    /// Returns the id of a team that has a name. Organisations only tell namesakes apart.
    fn of(&mut self, team: &TeamBody) -> Option<String> {
        let name = folded(team.name.as_ref()?);
        let organization = team.organization.as_deref().map(folded);
        let known = self.known.get(&name).map_or(&[][..], Vec::as_slice);
        let is_unique =
            known.len() == 1 && self.namesakes.get(&name).is_none_or(|it| it.len() == 1);
        let same = known
            .iter()
            .find(|it| is_unique || it.1.map(folded) == organization);
        let same = same.map(|(id, _)| (*id).to_owned());
        let id = self
            .given
            .entry((name, organization))
            .or_insert_with_key(|key| {
                same.unwrap_or_else(|| {
                    let id = id_from(&key.0, "team");
                    match self.taken.insert(id.clone()) {
                        true => id,
                        false => with_hash(&id, &format!("{key:?}")),
                    }
                })
            });
        Some(id.clone())
    }
}

/// Makes an id from a name. If letters are lost, it ends with a hash of the name.
pub(super) fn id_from(name: &str, fallback: &str) -> String {
    let (name, mut spelled, mut is_lossy) = (folded(name), String::new(), false);
    for letter in name.chars() {
        match LETTERS.iter().find(|(all, _)| all.contains(letter)) {
            Some((_, plain)) => spelled.push_str(plain),
            None if letter.is_ascii_alphanumeric() => spelled.push(letter),
            // A combining accent.
            None if ('\u{300}'..'\u{370}').contains(&letter) => {}
            None => {
                is_lossy |= letter.is_alphanumeric();
                spelled.push(' ');
            }
        }
    }
    match Vec::from_iter(spelled.split_whitespace()).join("-") {
        id if id.is_empty() => with_hash(fallback, &name),
        id if is_lossy || id.len() > 30 => with_hash(&id, &name),
        id => id,
    }
}

fn with_hash(stem: &str, text: &str) -> String {
    let (stem, hash) = (format!("{stem:.23}"), ContentHash::of(text.as_bytes()));
    format!("{}-{:.6}", stem.trim_end_matches('-'), hash.to_string())
}

fn one_line(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

fn folded(text: &str) -> String {
    one_line(text).to_lowercase()
}

/// Whether a row has only a word such as "Total", and numbers.
fn is_total(row: &Row) -> bool {
    let words = row.cells.iter().flat_map(|it| it.chars());
    let words = String::from_iter(words.filter(|it| it.is_alphabetic())).to_lowercase();
    [
        "total",
        "totals",
        "grandtotal",
        "totalteams",
        "summe",
        "gesamt",
    ]
    .contains(&&*words)
}
