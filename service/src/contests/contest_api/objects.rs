//! The objects of the Contest API as JSON, with the audiences that see them.

use std::fmt::Display;
use std::ops::RangeInclusive;

use bytestring::ByteString;
use contests::Contest;
use contests::contest_api::Version;
use judging::audiences::Audience;
use judging::ids::{TeamId, Timestamp};

use crate::Caller;

/// The type of an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Kind {
    Contest,
    State,
    JudgementTypes,
    Languages,
    Problems,
    Groups,
    Organizations,
    Teams,
    Submissions,
    Judgements,
    Runs,
    Clarifications,
    Awards,
}

/// All that decides which objects a caller sees.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Viewer {
    pub(super) version: Version,
    pub(super) is_staff: bool,
    pub(super) sees_scoreboard: bool,
    /// See [`Caller::awaits_start`].
    pub(super) awaits_start: bool,
    pub(super) team: Option<TeamId>,
}

/// One form of an object. An object that differs between audiences or versions has several.
#[derive(Clone, PartialEq)]
pub(super) struct Object {
    pub(super) kind: Kind,
    /// The notification about it, without the token and the closing brace.
    pub(super) line: ByteString,
    /// The hash of `line`.
    pub(super) hash: u32,
    data_start: usize,
    audiences: RangeInclusive<Audience>,
    /// The teams that count as its owners. With `None`, all do.
    owners: Option<Box<[TeamId]>>,
    version: Option<Version>,
    /// Whether it is hidden from those who await their own start.
    needs_start: bool,
}

impl Kind {
    pub(super) const ALL: [Self; 13] = [
        Self::Contest,
        Self::State,
        Self::JudgementTypes,
        Self::Languages,
        Self::Problems,
        Self::Groups,
        Self::Organizations,
        Self::Teams,
        Self::Submissions,
        Self::Judgements,
        Self::Runs,
        Self::Clarifications,
        Self::Awards,
    ];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Contest => "contest",
            Self::State => "state",
            Self::JudgementTypes => "judgement-types",
            Self::Languages => "languages",
            Self::Problems => "problems",
            Self::Groups => "groups",
            Self::Organizations => "organizations",
            Self::Teams => "teams",
            Self::Submissions => "submissions",
            Self::Judgements => "judgements",
            Self::Runs => "runs",
            Self::Clarifications => "clarifications",
            Self::Awards => "awards",
        }
    }

    pub(super) fn is_collection(self) -> bool {
        !matches!(self, Self::Contest | Self::State)
    }

    /// Returns a notification about the whole endpoint, up to its data.
    pub(super) fn line_start(self) -> String {
        format!(r#"{{"type":"{}","id":null,"data":"#, self.name())
    }
}

impl Viewer {
    pub(super) fn new(
        caller: &Caller,
        version: Version,
        contest: &Contest,
        now: Timestamp,
    ) -> Self {
        let is_staff = caller.is_staff_of(contest);
        Self {
            version,
            is_staff,
            sees_scoreboard: caller.sees_scoreboard(contest, now),
            awaits_start: caller.awaits_start(contest, now),
            team: caller.team_in(contest).filter(|_| !is_staff),
        }
    }

    /// Returns the viewer's audience for something that belongs to these teams.
    pub(super) fn audience(&self, owners: &[TeamId]) -> Audience {
        match &self.team {
            _ if self.is_staff => Audience::Staff,
            Some(team) if owners.contains(team) => Audience::Owner,
            _ => Audience::Public,
        }
    }

    pub(super) fn sees(&self, object: &Object) -> bool {
        let owners = object.owners.as_deref().unwrap_or(self.team.as_slice());
        let audience = self.audience(owners);
        let is_hidden = match object.kind {
            Kind::Awards => !self.sees_scoreboard,
            Kind::Groups | Kind::Organizations | Kind::Teams => {
                !self.sees_scoreboard && audience == Audience::Public
            }
            _ => self.awaits_start && object.needs_start,
        };
        object.version.is_none_or(|it| it == self.version) && object.is_for(audience) && !is_hidden
    }
}

impl Object {
    /// Creates a public element of a collection. `id` must be a valid identifier.
    pub(super) fn new(kind: Kind, id: &str, data: impl Display) -> Self {
        let start = [
            r#"{"type":""#,
            kind.name(),
            r#"","id":""#,
            id,
            r#"","data":"#,
        ];
        Self::with_start(kind, &start.concat(), data)
    }

    /// Creates the contest or its state.
    pub(super) fn single(kind: Kind, data: impl Display) -> Self {
        Self::with_start(kind, &kind.line_start(), data)
    }

    fn with_start(kind: Kind, start: &str, data: impl Display) -> Self {
        let line = [start, &data.to_string()].concat();
        Self {
            kind,
            hash: short_hash(&line),
            line: line.into(),
            data_start: start.len(),
            audiences: Audience::Public..=Audience::Staff,
            owners: None,
            version: None,
            needs_start: kind == Kind::Problems,
        }
    }

    pub(super) fn seen_by(self, audiences: RangeInclusive<Audience>) -> Self {
        Self { audiences, ..self }
    }

    pub(super) fn owned_by(self, teams: impl IntoIterator<Item = TeamId>) -> Self {
        Self {
            owners: Some(teams.into_iter().collect()),
            ..self
        }
    }

    pub(super) fn needing_start(self, needs_start: bool) -> Self {
        Self {
            needs_start,
            ..self
        }
    }

    pub(super) fn only_in(self, version: Version) -> Self {
        Self {
            version: Some(version),
            ..self
        }
    }

    pub(super) fn is_for(&self, audience: Audience) -> bool {
        self.audiences.contains(&audience)
    }

    /// Returns the part of the line that names the type and the id.
    pub(super) fn key(&self) -> &str {
        &self.line[..self.data_start]
    }

    pub(super) fn data(&self) -> &str {
        &self.line[self.data_start..]
    }

    /// Returns the notification that deletes the object, in the form of [`Object::line`].
    pub(super) fn deletion(&self) -> String {
        [self.key(), "null"].concat()
    }
}

pub(super) fn short_hash(text: &str) -> u32 {
    let [a, b, c, d, ..] = *blake3::hash(text.as_bytes()).as_bytes();
    u32::from_le_bytes([a, b, c, d])
}

/// Returns a hash of a set of objects, which can be updated one object at a time.
pub(super) fn digest<'a>(objects: impl Iterator<Item = &'a Object>) -> u32 {
    objects.fold(0, |sum, it| sum.wrapping_add(it.hash))
}
