//! Compares sled's snapshot with the log that it summarises. A checksum shows only that the file is
//! as it was written, not that it was right.

use std::io;
use std::ops::Range;

use super::log::Log;
use super::snapshot::{Entry, PageChange, Snapshot, page_changes_in};

/// The entries of a snapshot, and how much of each the log has confirmed.
struct Comparison<'a> {
    /// Each page's entry with all that follow it, and how many of its messages were not found yet.
    pages: Vec<(&'a [u8], usize)>,
    has_omission: bool,
}

impl Snapshot {
    /// Whether it lacks a message that the log has after the position `start`. sled may write
    /// meanwhile, because that only removes messages from this part of the log.
    pub(crate) fn omits_messages(&self, log: &Log, start: u64) -> io::Result<bool> {
        let Some(mut comparison) = Comparison::new(self) else {
            return Ok(true);
        };
        each_change(log, start..self.position, |change| comparison.find(&change))?;
        Ok(comparison.has_omission)
    }

    /// Whether sled gets other pages with it than from the whole log, which ends at `end`. No sled
    /// may have the database open.
    pub(crate) fn differs_from(&self, log: &Log, end: u64) -> io::Result<bool> {
        let Some(mut comparison) = Comparison::new(self) else {
            return Ok(true);
        };
        each_change(log, 0..self.position, |change| comparison.find(&change))?;
        each_change(log, self.position..end, |change| comparison.replay(&change))?;
        let names_absent_message = comparison.pages.iter().any(|(_, unfound)| *unfound > 0);
        Ok(comparison.has_omission || names_absent_message)
    }
}

impl<'a> Comparison<'a> {
    /// Returns `None` if an entry cannot be decoded.
    fn new(snapshot: &'a Snapshot) -> Option<Self> {
        let mut pages = Vec::new();
        let mut rest = &snapshot.entries[..];
        while !rest.is_empty() {
            let encoded = rest;
            pages.push((encoded, Entry::decode(&mut rest)?.locations().len()));
        }
        Some(Self {
            pages,
            has_omission: false,
        })
    }

    /// Looks for a change that precedes the snapshot.
    fn find(&mut self, change: &PageChange) {
        let page = self.pages.get_mut(change.page as usize);
        let entry = page.and_then(|(encoded, unfound)| {
            let mut rest = *encoded;
            Some((Entry::decode(&mut rest)?, unfound))
        });
        let is_accounted_for = match entry {
            Some((entry, unfound)) if entry.locations().contains(&change.location) => {
                *unfound -= 1;
                true
            }
            // sled skips a link whose node was in a reused segment.
            Some((Entry::Free(_), _)) | None if !change.replaces_page() => true,
            Some((entry, _)) => change.location.position < entry.locations()[0].position,
            None => false,
        };
        self.has_omission |= !is_accounted_for;
    }

    /// Applies a change that follows the snapshot. The entry of a replaced page no longer matters.
    fn replay(&mut self, change: &PageChange) {
        if change.replaces_page()
            && let Some((_, unfound)) = self.pages.get_mut(change.page as usize)
        {
            *unfound = 0;
        }
    }
}

fn each_change(log: &Log, range: Range<u64>, mut visit: impl FnMut(PageChange)) -> io::Result<()> {
    for (number, segment) in log.segments_in(&range) {
        let contents = log.contents(number, segment)?;
        page_changes_in(number, segment, &contents, range.clone()).for_each(&mut visit);
    }
    Ok(())
}
