//! Decides what each column of a spreadsheet of teams means: by its heading, or as assigned.

use std::collections::HashMap;
use std::time::Duration;

use judging::text::TextEncoding;
use judging::times::parse_human_duration;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use crate::imports::accounts::{LOGIN, PASSWORD, ROLE};
use crate::sheets::{HeaderRule, Row, Sheet, SheetError};

pub(super) const ADVICE: &str =
    "name the columns in a row above the teams, such as: Team name, Login; or assign the columns";
const EXAMPLES: usize = 3;

/// The meaning of a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = ColumnField)]
pub enum Field {
    /// The name of a team, which several rows can share.
    Team,
    /// The name of a person.
    Name,
    /// A person's first name.
    FirstName,
    /// A person's last name.
    LastName,
    /// The id of the team.
    Id,
    /// Identifies a person, such as a student number. It is the default login.
    PersonId,
    /// The team's id at the ICPC.
    IcpcId,
    /// The team's label.
    Label,
    /// The team's organisation.
    Organization,
    /// A group of the team.
    Group,
    /// A part of the team's location.
    Location,
    /// The name of an account.
    Login,
    /// The password of that account.
    Password,
    /// How the team takes part.
    Status,
    /// Whether the team is hidden.
    Hidden,
    /// Whether the row is a contestant or a judge.
    Role,
    /// How much longer the team's clock runs.
    ExtraTime,
    /// The column is not read.
    Ignore,
}

/// The headings of each field, separated by spaces. Earlier ones are preferred.
const HEADINGS: [(Field, &str); 17] = [
    (
        Field::Team,
        "teamname team teams teamnames nameofteam nameoftheteam mannschaft équipe equipe equipo \
         команда",
    ),
    (
        Field::Name,
        "displayname name participant contestant student fullname studentname",
    ),
    (
        Field::FirstName,
        "firstname givenname forename vorname prénom prenom",
    ),
    (
        Field::LastName,
        "lastname surname familyname nachname familienname nom",
    ),
    (Field::Id, "teamid id teamnumber teamno teamnr"),
    (
        Field::PersonId,
        "studentid idnumber studentnumber studentno personid participantid matriculationnumber \
         matrikelnummer matrikelnr",
    ),
    (Field::IcpcId, "icpcid"),
    (Field::Label, "label"),
    (
        Field::Organization,
        "organization organisation institution university school affiliation college company \
         institutionname organizationname universityname schoolname org uni hochschule \
         universität schule université universidad",
    ),
    (
        Field::Group,
        "group groups category division site region class gruppe kategorie klasse",
    ),
    (
        Field::Location,
        "location room seat table desk workstation raum platz",
    ),
    (Field::Login, LOGIN),
    (Field::Password, PASSWORD),
    (Field::Status, "status"),
    (Field::Hidden, "hidden"),
    (Field::Role, ROLE),
    (
        Field::ExtraTime,
        "extratime extraminutes extratimeminutes additionaltime timeextension zeitzuschlag",
    ),
];

/// What the organiser says about a sheet.
#[derive(Clone, Debug, Default)]
pub struct SheetLayout {
    /// The meanings of the first columns. `None` leaves one to its heading.
    columns: Vec<Option<Field>>,
    header_row: Option<usize>,
    encoding: TextEncoding,
}

/// How a sheet is read.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct SheetPreview {
    /// The number of the row with the headings, or 0 if there is none.
    pub header_row: usize,
    /// The columns, from left to right.
    pub columns: Vec<SheetColumn>,
}

/// A column of a sheet.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct SheetColumn {
    /// Its cell in the header.
    pub heading: String,
    /// What it is read as.
    pub field: Field,
    /// Its first cells, unless they are passwords.
    pub examples: Vec<String>,
}

/// A sheet, and the columns of each field.
pub(super) struct Roster {
    pub(super) sheet: Sheet,
    columns: HashMap<Field, Vec<usize>>,
}

impl Field {
    fn may_repeat(self) -> bool {
        matches!(self, Self::Group | Self::Location | Self::Ignore)
    }
}

impl SheetLayout {
    /// `columns` is a list such as `team,,login`. A `header_row` of 0 means that there is none.
    ///
    /// # Errors
    /// Names a field that is unknown or repeated.
    pub fn new(columns: Option<&str>, header_row: Option<usize>) -> Result<Self, String> {
        let mut all = Vec::new();
        for name in columns.into_iter().flat_map(|it| it.split(',')) {
            let name = Some(format!("{:.40}", name.trim())).filter(|it| !it.is_empty());
            let field: Option<Field> =
                serde_json::from_value(json!(name)).map_err(|error| format!("columns: {error}"))?;
            if field.is_some_and(|it| !it.may_repeat()) && all.contains(&field) {
                return Err(format!("columns: {} is assigned twice", json!(field)));
            }
            all.push(field);
        }
        Ok(Self {
            columns: all,
            header_row,
            encoding: TextEncoding::default(),
        })
    }

    /// Names the encoding of a text file, unless it is UTF-8 or has a byte-order mark.
    ///
    /// # Errors
    /// Says that the name is unknown.
    pub fn with_encoding(mut self, name: Option<&str>) -> Result<Self, String> {
        if let Some(name) = name {
            self.encoding = name
                .parse()
                .map_err(|reason| format!("encoding: {reason}"))?;
        }
        Ok(self)
    }

    /// Describes the columns of a file, even if none of its headings is known.
    ///
    /// # Errors
    /// Says why the file is not a table.
    pub fn preview(&self, bytes: &[u8]) -> Result<SheetPreview, String> {
        let roster = self.read_with(bytes, HeaderRule::Likely);
        let roster = roster.map_err(|reason| format!("the spreadsheet: {reason}"))?;
        let sheet = &roster.sheet;
        let column = |at: usize| {
            let field = roster.field(at).unwrap_or(Field::Ignore);
            let cells = sheet.rows.iter().filter_map(|row| row.cell(at));
            let cells = cells.take(EXAMPLES).filter(|_| field != Field::Password);
            SheetColumn {
                heading: format!("{:.60}", sheet.header.cell(at).unwrap_or_default()),
                field,
                examples: cells.map(|it| format!("{it:.60}")).collect(),
            }
        };
        Ok(SheetPreview {
            header_row: sheet.header.number,
            columns: (0..sheet.width()).map(column).collect(),
        })
    }

    pub(super) fn read(&self, bytes: &[u8]) -> Result<Roster, String> {
        match self.columns.is_empty() {
            true => self.read_with(bytes, HeaderRule::Known),
            false => self.read_with(bytes, HeaderRule::Likely),
        }
    }

    fn read_with(&self, bytes: &[u8], default: HeaderRule) -> Result<Roster, String> {
        let is_known = |name: &str| {
            HEADINGS
                .iter()
                .any(|it| it.1.split(' ').any(|it| it == name))
        };
        // "Teams" is a usual title too.
        let weight = |name: &str| u32::from(is_known(name)) * if name == "teams" { 1 } else { 2 };
        let header = self.header_row.map_or(default, HeaderRule::At);
        let sheet =
            Sheet::read_with(bytes, self.encoding, header, weight).map_err(
                |error| match error {
                    SheetError::NoHeader => format!("{error}; {ADVICE}"),
                    _ => error.to_string(),
                },
            )?;
        if self.columns.len() > sheet.width() {
            let width = sheet.width();
            let assigned = self.columns.len();
            return Err(format!(
                "it has {width} columns, but {assigned} are assigned"
            ));
        }
        let mut columns = HashMap::<_, Vec<_>>::new();
        for (at, field) in self.columns.iter().enumerate() {
            if let Some(field) = field {
                columns.entry(*field).or_default().push(at);
            }
        }
        let is_free = |at: &usize| self.columns.get(*at).is_none_or(Option::is_none);
        for (field, names) in HEADINGS {
            let all = names.split(' ').filter_map(|name| sheet.column(name));
            let used = columns.entry(field).or_default();
            used.extend(all.filter(is_free).filter(|at| sheet.column_has_data(*at)));
            if !field.may_repeat() {
                used.truncate(1);
            }
        }
        Ok(Roster { sheet, columns })
    }
}

impl Roster {
    pub(super) fn has(&self, field: Field) -> bool {
        self.columns.get(&field).is_some_and(|it| !it.is_empty())
    }

    /// Fails if a cell that is read has no usable value.
    pub(super) fn check_cells(&self) -> Result<(), String> {
        let is_read = |at| match self.field(at) {
            Some(Field::Name | Field::FirstName | Field::LastName) => !self.has(Field::Team),
            field => field.is_some_and(|it| it != Field::Ignore),
        };
        self.sheet
            .check_cells(is_read)
            .map_err(|it| format!("{it}; correct each value, or enter it as plain text"))
    }

    /// Returns the extra time of a row. A whole number means minutes, unless the heading has
    /// another unit in brackets.
    pub(super) fn extra_time(&self, row: &Row) -> Result<Option<Duration>, String> {
        let column = self
            .columns
            .get(&Field::ExtraTime)
            .and_then(|it| it.first());
        let Some((at, text)) = column.and_then(|at| Some((*at, row.cell(*at)?))) else {
            return Ok(None);
        };
        let heading = self
            .sheet
            .header
            .cell(at)
            .unwrap_or_default()
            .to_lowercase();
        let is_minutes = heading.contains("min") || !heading.contains(['(', '[', '%']);
        // Data libraries write `30.0` in a column with gaps. `1.000` could mean a thousand.
        let whole = match text.split_once(['.', ',']) {
            Some((whole, "0" | "00")) => whole,
            _ => text,
        };
        let minutes = whole
            .parse::<u32>()
            .ok()
            .filter(|it| is_minutes || *it == 0);
        let length = minutes
            .map(|it| Duration::from_secs(60) * it)
            .or_else(|| parse_human_duration(text));
        length
            .map(Some)
            .ok_or_else(|| format!("cell {} must be like 30m or 0:30:00", row.address(at)))
    }

    pub(super) fn warnings(&self) -> Vec<String> {
        let is_ignored = |at: usize| match self.field(at) {
            Some(Field::Name | Field::FirstName | Field::LastName) => self.has(Field::Team),
            Some(_) => false,
            None => self.sheet.column_has_data(at),
        };
        let all = self.sheet.headings.iter().enumerate();
        let ignored = all.filter(|(at, name)| !name.is_empty() && is_ignored(*at));
        let ignored = ignored.map(|(_, name)| format!("the column \"{name:.60}\" is ignored"));
        self.sheet.warnings.iter().cloned().chain(ignored).collect()
    }

    /// Returns the cells of a field that are not empty, with their headings.
    pub(super) fn cells<'a>(
        &'a self,
        row: &'a Row,
        field: Field,
    ) -> impl Iterator<Item = (&'a str, &'a str)> {
        let columns = self.columns.get(&field).into_iter().flatten();
        columns.filter_map(move |at| {
            let heading = self.sheet.headings.get(*at).map_or("", String::as_str);
            Some((heading, row.cell(*at)?))
        })
    }

    pub(super) fn cell<'a>(&'a self, row: &'a Row, field: Field) -> Option<&'a str> {
        self.cells(row, field).next().map(|(_, cell)| cell)
    }

    fn field(&self, column: usize) -> Option<Field> {
        let found = self.columns.iter().find(|(_, all)| all.contains(&column));
        found.map(|(field, _)| *field)
    }
}
