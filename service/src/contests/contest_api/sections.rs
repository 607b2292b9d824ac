//! Sections hold the objects that have no history in the store. The event feed sends the difference
//! between the current section and the one that its client has.

use std::collections::HashMap;
use std::iter::once;
use std::sync::Arc;

use bytestring::ByteString;

use super::objects::{Kind, Object, Viewer, digest};

pub(super) const SECTIONS: usize = 5;
/// The number of sections that submissions depend on. They precede the history in the feed.
pub(super) const SETUP_SECTIONS: usize = 3;
/// The number of the section with the teams.
pub(super) const TEAMS: usize = 2;
/// The contents of each section, in referential order.
const KINDS: [&[Kind]; SECTIONS] = [
    &[Kind::Contest, Kind::State],
    &[Kind::JudgementTypes, Kind::Languages, Kind::Problems],
    &[Kind::Groups, Kind::Organizations, Kind::Teams],
    &[Kind::Clarifications],
    &[Kind::Awards],
];

pub(super) type Section = Arc<[Object]>;

/// A line of the feed, or a part of one.
pub(super) struct Piece {
    pub(super) text: ByteString,
    /// Set at the end of a line: the digest of what the client then has of the section.
    pub(super) digest: Option<u32>,
}

/// Pieces that are only built when the client reads them.
pub(super) type Pieces = Box<dyn Iterator<Item = Piece> + Send + Sync>;

/// Returns the lines that bring a client's copy of section number `index` up to date. `held` is the
/// digest of that copy, and `sent` is the copy itself if this connection has sent it.
pub(super) fn update(
    viewer: &Viewer,
    (index, new): (usize, &Section),
    held: u32,
    sent: Option<Section>,
) -> Pieces {
    let viewer = viewer.clone();
    let new = Arc::clone(new);
    match (prefix_length(&viewer, &new, held), sent) {
        (Some(length), _) => remainder(viewer, new, length, held),
        (None, Some(old)) => difference(&viewer, old, new, held),
        (None, None) => replacement(viewer, new, KINDS[index]),
    }
}

/// Returns the length of the beginning of a section that has the digest `held`.
fn prefix_length(viewer: &Viewer, section: &[Object], held: u32) -> Option<usize> {
    let sums = section.iter().scan(0_u32, |sum, object| {
        *sum = sum.wrapping_add(if viewer.sees(object) { object.hash } else { 0 });
        Some(*sum)
    });
    once(0).chain(sums).position(|sum| sum == held)
}

fn remainder(viewer: Viewer, section: Section, from: usize, mut held: u32) -> Pieces {
    Box::new((from..section.len()).filter_map(move |index| {
        let object = Some(&section[index]).filter(|it| viewer.sees(it))?;
        held = held.wrapping_add(object.hash);
        Some(Piece::new(object.line.clone(), Some(held)))
    }))
}

/// Sends new and changed objects in order, and then deletes the others in reverse order.
fn difference(viewer: &Viewer, old: Section, new: Section, mut held: u32) -> Pieces {
    let known = old.iter().enumerate().filter(|(_, it)| viewer.sees(it));
    let mut known: HashMap<_, _> = known.map(|(index, it)| (it.key(), index)).collect();
    let mut changed = Vec::new();
    let mut deleted = Vec::new();
    for (index, object) in new.iter().enumerate().filter(|(_, it)| viewer.sees(it)) {
        let before = known.remove(object.key()).map(|at| &old[at]);
        if before.is_none_or(|it| it.line != object.line) {
            held = held.wrapping_sub(before.map_or(0, |it| it.hash));
            held = held.wrapping_add(object.hash);
            changed.push((index, Some(held)));
        }
    }
    let mut gone = Vec::from_iter(known.into_values());
    gone.sort_unstable();
    for index in gone.into_iter().rev() {
        held = held.wrapping_sub(old[index].hash);
        deleted.push((index, Some(held)));
    }
    let changed = changed
        .into_iter()
        .map(move |(at, held)| Piece::new(new[at].line.clone(), held));
    let deleted = deleted
        .into_iter()
        .map(move |(at, held)| Piece::new(old[at].deletion(), held));
    Box::new(changed.chain(deleted))
}

/// Sends each endpoint as a whole, which also deletes the objects that it no longer has.
fn replacement(viewer: Viewer, section: Section, kinds: &'static [Kind]) -> Pieces {
    let complete = digest(section.iter().filter(|it| viewer.sees(it)));
    let lines_left = (0..kinds.len() as u32).rev();
    Box::new(kinds.iter().zip(lines_left).flat_map(move |(&kind, left)| {
        let viewer = viewer.clone();
        let section = Arc::clone(&section);
        let mut separator = "";
        let elements = (0..section.len()).filter_map(move |index| {
            let object = Some(&section[index]).filter(|it| it.kind == kind && viewer.sees(it))?;
            let text = [std::mem::replace(&mut separator, ","), object.data()].concat();
            Some(Piece::new(text, None))
        });
        let (open, close) = if kind.is_collection() {
            ("[", "]")
        } else {
            ("", "")
        };
        // Until the last line, the digest matches nothing, so a client that resumes gets all again.
        let end = Piece::new(close, Some(complete.wrapping_add(left)));
        once(Piece::new(kind.line_start() + open, None))
            .chain(elements)
            .chain([end])
    }))
}

impl Piece {
    fn new(text: impl Into<ByteString>, digest: Option<u32>) -> Self {
        Self {
            text: text.into(),
            digest,
        }
    }
}
