//! Finds the submissions that may match a filter, newest first, by intersecting lists. Each list
//! skips ahead to the number that the others have reached, so the shortest one decides the cost.

use std::collections::BTreeSet;
use std::ops::Range;

use judging::ids::{ContentHash, JudgementId, ProblemId, SubmissionId, Timestamp, UserId};
use uuid::Uuid;

use super::terms::Term;
use super::{judgement_in, numbers_in};
use crate::database::tables::Table;
use crate::database::{Database, read};
use crate::derived::times;
use crate::derived::users::{Tenants, possible_tenants};
use crate::schema::codec::decode_among;
use crate::schema::convert::{VERDICTS, verdict_code};
use crate::schema::keys;
use crate::schema::layouts::{ArrivalsRecord, EventRecord, SubmissionRecord};
use crate::{Store, StoreError, SubmissionFilter, SubmissionPhase};

/// A search in progress.
pub(crate) struct Search<'a> {
    database: &'a Database,
    /// A candidate is in at least one list of each condition.
    conditions: Vec<Vec<List>>,
    /// The submissions of the event row that was read last, by sequence number.
    events: Vec<(u64, [u8; 16])>,
    /// Only submissions with lower sequence numbers are still to be found.
    pub(crate) before: u64,
    /// The number of rows read so far.
    pub(crate) scanned: usize,
}

/// The result of a bounded piece of a search.
pub(crate) enum Step {
    Candidate(SubmissionId),
    Skipped,
    End,
}

/// A term of the index, a list of `arrivals.rs` or the times of receipt, and the row of it that was
/// read last.
struct List {
    table: Table,
    prefix: Vec<u8>,
    /// Set for the times of receipt: those that are wanted.
    received: Option<Range<Timestamp>>,
    row: Vec<u8>,
    numbers: Vec<u64>,
    has_ended: bool,
}

impl<'a> Search<'a> {
    pub(crate) fn new(
        database: &'a Database,
        filter: &SubmissionFilter,
        before: u64,
    ) -> Result<Self, StoreError> {
        Ok(Self {
            database,
            conditions: conditions(database, filter)?,
            events: Vec::new(),
            before,
            scanned: 0,
        })
    }

    /// Moves each list once.
    pub(crate) fn step(&mut self) -> Result<Step, StoreError> {
        let mut seq = self.before.saturating_sub(1);
        let mut first = None;
        for lists in &mut self.conditions {
            let mut newest = None;
            for list in lists {
                newest = newest.max(list.seek(self.database, seq, &mut self.scanned)?);
            }
            let Some(newest) = newest else {
                return Ok(Step::End);
            };
            (seq, first) = (newest, first.or(Some(newest)));
        }
        if first != Some(seq) {
            self.before = seq + 1;
            return Ok(Step::Skipped);
        }
        self.before = seq;
        self.scanned += 1;
        Ok(self
            .accepted_at(seq)?
            .map_or(Step::Skipped, Step::Candidate))
    }

    fn accepted_at(&mut self, seq: u64) -> Result<Option<SubmissionId>, StoreError> {
        if self.events.first().is_none_or(|(first, _)| seq < *first)
            && let Some(row) = self.database.from(Table::Events, &keys::event(seq)).next()
        {
            let (key, value) = row?;
            let row = decode_among::<EventRecord>("events", &value).zip(keys::last_u64(&key));
            let entries = row.into_iter().flat_map(|(row, last)| row.entries(last));
            self.events = entries
                .map(|(seq, entry)| (seq, entry.submission))
                .collect();
        }
        let found = self.events.iter().find(|(number, _)| *number == seq);
        Ok(found.map(|(_, id)| SubmissionId(Uuid::from_bytes(*id))))
    }
}

impl List {
    fn new(table: Table, prefix: Vec<u8>) -> Self {
        Self {
            table,
            prefix,
            received: None,
            row: Vec::new(),
            numbers: Vec::new(),
            has_ended: false,
        }
    }

    fn of(term: Term) -> Self {
        Self::new(Table::Index, term.key())
    }

    /// Returns the highest number up to `seq`, which must not grow from call to call.
    fn seek(
        &mut self,
        database: &Database,
        seq: u64,
        scanned: &mut usize,
    ) -> Result<Option<u64>, StoreError> {
        let highest = |all: &[u64]| {
            all[..all.partition_point(|number| *number <= seq)]
                .last()
                .copied()
        };
        let known = highest(&self.numbers);
        if known.is_some() || self.has_ended {
            return Ok(known);
        }
        let from = keys::in_list(&self.prefix, seq);
        let end = [&self.prefix[..], &[u8::MAX; 9]].concat();
        let around = database.range(self.table, &from, &end).take(1);
        for row in around.chain(database.range(self.table, &self.prefix, &from).rev()) {
            let (key, value) = row?;
            if key == self.row {
                continue;
            }
            *scanned += 1;
            self.row = key;
            self.numbers = match (self.table, &self.received) {
                (_, Some(received)) => match times::numbers_within(&value, received)? {
                    Some(numbers) => numbers,
                    None => break,
                },
                (Table::Index, None) => numbers_in(&value),
                (_, None) => numbers_of_arrivals(database, &value, scanned)?,
            };
            if let Some(found) = highest(&self.numbers) {
                return Ok(Some(found));
            }
        }
        self.has_ended = true;
        Ok(None)
    }
}

fn numbers_of_arrivals(
    database: &Database,
    row: &[u8],
    scanned: &mut usize,
) -> Result<Vec<u64>, StoreError> {
    let mut numbers = Vec::new();
    for id in decode_among::<ArrivalsRecord>("arrivals", row)
        .into_iter()
        .flat_map(|record| record.ids)
    {
        let record = read::<SubmissionRecord>(database, Table::Submissions, &id)?;
        numbers.extend(record.map(|record| record.seq));
        *scanned += 1;
    }
    Ok(numbers)
}

fn conditions(
    database: &Database,
    filter: &SubmissionFilter,
) -> Result<Vec<Vec<List>>, StoreError> {
    let verdict = |verdict| Term::Verdict(verdict_code(verdict));
    let kind = |is_run| {
        if is_run {
            Term::Problem("")
        } else {
            Term::AnyProblem
        }
    };
    let terms = [
        filter.verdict.map(verdict),
        filter
            .phase
            .filter(|phase| *phase != SubmissionPhase::Judged)
            .map(|_| Term::Unjudged),
        filter
            .samples_only
            .filter(|samples_only| *samples_only)
            .map(|_| Term::SamplesOnly),
        filter.team.as_ref().map(|team| Term::Team(team.as_str())),
        filter
            .contest
            .as_ref()
            .map(|contest| Term::Contest(contest.as_str())),
        filter
            .problem
            .as_ref()
            .map(|problem| Term::Problem(problem.as_str())),
        filter
            .tenant
            .as_ref()
            .map(|tenant| Term::tenant(tenant.as_str())),
        filter
            .language
            .as_ref()
            .map(|language| Term::Language(language.as_str())),
        filter.standalone_runs.map(kind),
    ];
    let mut all = Vec::from_iter(terms.into_iter().flatten().map(|term| vec![List::of(term)]));
    if filter.phase == Some(SubmissionPhase::Judged) {
        all.push(VERDICTS.map(verdict).map(List::of).into());
    }
    if let Some(tenant) = &filter.tenant_or_none {
        all.push([tenant.as_str(), ""].map(Term::tenant).map(List::of).into());
    }
    if let Some(user) = &filter.user {
        all.push(lists_of_user(database, filter, user)?);
    }
    if let Some(user) = &filter.user_or_contest {
        let mut lists = lists_of_user(database, filter, user)?;
        lists.push(List::of(Term::AnyContest));
        all.push(lists);
    }
    if filter.received.is_some()
        && let Some(prefix) = times::list(database)?
    {
        let times = List {
            received: filter.received.clone(),
            ..List::new(Table::Derived, prefix)
        };
        all.insert(0, vec![times]);
    }
    if all.is_empty() {
        all.push([true, false].map(kind).map(List::of).into());
    }
    Ok(all)
}

/// Returns a user's lists. Unless the filter names a tenant, this takes a lookup for each.
fn lists_of_user(
    database: &Database,
    filter: &SubmissionFilter,
    user: &UserId,
) -> Result<Vec<List>, StoreError> {
    if let Some(tenant) = &filter.tenant {
        let list = keys::of_user(tenant.as_str(), user.as_str());
        return Ok(vec![List::new(Table::Arrivals, list)]);
    }
    let wanted = match filter.tenant_or_none {
        Some(_) => Tenants::Unnamed,
        None => Tenants::All,
    };
    if let Some(mut tenants) = possible_tenants(database, user, wanted)? {
        tenants.extend(filter.tenant_or_none.clone());
        let lists = tenants
            .iter()
            .map(|tenant| keys::of_user(tenant.as_str(), user.as_str()));
        return Ok(lists.map(|list| List::new(Table::Arrivals, list)).collect());
    }
    let mut lists = Vec::new();
    let (mut from, end) = keys::all_users();
    while let Some(row) = database.range(Table::Arrivals, &from, &end).next() {
        let key = row?.0;
        let Some(tenant) = keys::tenant_of_list(&key) else {
            break;
        };
        let list = keys::of_user_at(tenant, user.as_str());
        if database
            .prefix(Table::Arrivals, &list)
            .next()
            .transpose()?
            .is_some()
        {
            lists.push(List::new(Table::Arrivals, list));
        }
        from = keys::behind_tenant(tenant);
    }
    Ok(lists)
}

impl Store {
    /// Returns the problems that have stored submissions.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn submitted_problems(&self) -> Result<Vec<ProblemId>, StoreError> {
        let behind = |name: &str| [Term::Problem(name).key(), vec![u8::MAX; 9]].concat();
        let name_at = Term::Problem("").key().len();
        let end = Term::AnyProblem.key();
        self.shared.with(|db| {
            let mut all = Vec::new();
            let mut from = behind("");
            loop {
                let Some((key, _)) = db.range(Table::Index, &from, &end).next().transpose()? else {
                    return Ok(all);
                };
                let name = key.get(name_at..key.len().saturating_sub(8));
                let name = String::from_utf8_lossy(name.unwrap_or_default()).into_owned();
                from = behind(&name).max([&key[..], &[0]].concat());
                all.push(ProblemId(name));
            }
        })
    }

    /// Returns the versions with which the stored submissions to a problem were judged. `None`
    /// stands for those that have no verdict yet. It reads one judgement for each version.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn judged_versions(
        &self,
        problem: &ProblemId,
    ) -> Result<BTreeSet<Option<ContentHash>>, StoreError> {
        self.shared.with(|db| {
            let numbers = |term: Term<'_>| {
                let mut all = Vec::new();
                for row in db.prefix(Table::Index, &term.key()) {
                    all.extend(numbers_in(&row?.1));
                }
                Ok::<_, StoreError>(all)
            };
            let mut left = BTreeSet::from_iter(numbers(Term::Problem(problem.as_str()))?);
            let mut search = Search::new(db, &SubmissionFilter::default(), 0)?;
            let mut found = BTreeSet::new();
            while let Some(seq) = left.pop_last() {
                let Some(id) = search.accepted_at(seq)? else {
                    continue;
                };
                let row = db.get(Table::Judgements, &keys::judgement(JudgementId::first(id)))?;
                let version =
                    match judgement_in(row.as_deref()).map(|judgement| judgement.provenance) {
                        Some(None) => continue,
                        judged => judged
                            .flatten()
                            .map(|provenance| ContentHash(provenance.package)),
                    };
                if found.insert(version) {
                    for same in numbers(version.map_or(Term::Unjudged, Term::Version))? {
                        left.remove(&same);
                    }
                }
            }
            Ok(found)
        })
    }

    /// Whether a stored submission was judged with this version of a package.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn has_submission_judged_with(&self, version: ContentHash) -> Result<bool, StoreError> {
        let term = Term::Version(version).key();
        self.shared
            .with(|db| Ok(db.prefix(Table::Index, &term).next().transpose()?.is_some()))
    }
}
