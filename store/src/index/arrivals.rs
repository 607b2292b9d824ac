//! Indexes of submissions in log order: one list of all submissions, one per user and one per
//! contest. Each row holds the ids that one group commit added to a list. Ids cannot provide the
//! order, because the id of a submission from another service is derived from its external name.
//!
//! **Invariants**: a row's key ends with the sequence number of its newest submission, and the rows
//! of a list do not overlap. Once the store is open, the lists contain every submission in the log.

use judging::ids::{SubmissionId, Timestamp};
use uuid::Uuid;

use crate::StoreError;
use crate::database::Database;
use crate::database::tables::{ROW_IDS, Table, Writes};
use crate::schema::codec::decode_among;
use crate::schema::keys;
use crate::schema::layouts::{ArrivalsRecord, EventBody, EventRecord, SubmissionRecord};
use crate::writer::fold::Batch;

/// Number of rows read or removed per batch while the lists are rebuilt.
const CHUNK: usize = 1024;

type Row = Result<(Vec<u8>, sled::IVec), StoreError>;

/// Returns the lists that a submission belongs to.
fn lists(record: &SubmissionRecord) -> impl Iterator<Item = Vec<u8>> {
    let own = [
        keys::everybody(),
        keys::of_user(&record.tenant, &record.user),
    ];
    let contest = record.contest.as_deref().map(keys::of_contest);
    own.into_iter().chain(contest)
}

impl Batch<'_> {
    /// Queues a submission for insertion into its lists.
    pub(crate) fn arrived(&mut self, id: Uuid, record: &SubmissionRecord) {
        for list in lists(record) {
            let arrivals = self.arrivals.entry(list).or_default();
            arrivals.push((record.seq, id));
        }
    }

    /// Writes the list rows for the submissions accepted in this batch.
    pub(crate) fn write_arrivals(&mut self) -> Result<(), StoreError> {
        for (list, arrivals) in std::mem::take(&mut self.arrivals) {
            for row in arrivals.chunks(ROW_IDS) {
                let Some((newest, _)) = row.last() else {
                    continue;
                };
                let ids = row.iter().map(|(_, id)| *id.as_bytes()).collect();
                let key = keys::in_list(&list, *newest);
                self.put(Table::Arrivals, key, &ArrivalsRecord { ids })?;
            }
        }
        Ok(())
    }

    /// Removes a submission from its lists and the index, and deletes rows that become empty.
    pub(crate) fn departed(
        &mut self,
        id: SubmissionId,
        record: &SubmissionRecord,
    ) -> Result<(), StoreError> {
        self.unindex(id, record)?;
        self.purge_dependents(id, record)?;
        for list in lists(record) {
            let Some(row) = row_of(self.database, &list, record.seq) else {
                continue;
            };
            let (key, _) = row?;
            // Read through the batch, which may already have removed other ids from this row.
            let Some(value) = self.value(Table::Arrivals, &key)? else {
                continue;
            };
            let Some(mut row) = decode_among::<ArrivalsRecord>("arrivals", &value) else {
                continue;
            };
            row.ids.retain(|one| one != id.0.as_bytes());
            if row.ids.is_empty() {
                self.remove(Table::Arrivals, key);
            } else {
                self.put(Table::Arrivals, key, &row)?;
            }
        }
        Ok(())
    }
}

/// Returns the row that would contain the submission with this sequence number.
fn row_of(database: &Database, list: &[u8], seq: u64) -> Option<Row> {
    let from = keys::in_list(list, seq);
    let end = keys::in_list(list, u64::MAX);
    database.range(Table::Arrivals, &from, &end).next()
}

fn ids(row: Row) -> Vec<Result<SubmissionId, StoreError>> {
    let record = match row {
        Ok((_, value)) => decode_among::<ArrivalsRecord>("arrivals", &value),
        Err(error) => return vec![Err(error)],
    };
    let ids = record.map(|record| record.ids).unwrap_or_default();
    let id = |id| Ok(SubmissionId(Uuid::from_bytes(id)));
    ids.into_iter().map(id).collect()
}

/// Iterates over the submissions with sequence numbers below `below`, or all of them, newest first.
/// It may start with newer submissions from the same row.
pub(crate) fn newest_first<'a>(
    database: &'a Database,
    list: &[u8],
    below: Option<u64>,
) -> impl Iterator<Item = Result<SubmissionId, StoreError>> + use<'a> {
    let below = below.unwrap_or(u64::MAX);
    let older = database.range(Table::Arrivals, list, &keys::in_list(list, below));
    let first = row_of(database, list, below).into_iter();
    let rows = first.chain(older.rev());
    rows.flat_map(|row| ids(row).into_iter().rev())
}

/// Iterates over the submissions with sequence numbers above `after`, oldest first. It may start
/// with older submissions from the same row.
pub(crate) fn oldest_first<'a>(
    database: &'a Database,
    list: &[u8],
    after: u64,
) -> impl Iterator<Item = Result<SubmissionId, StoreError>> + use<'a> {
    let from = keys::in_list(list, after.saturating_add(1));
    let rows = database.range(Table::Arrivals, &from, &keys::in_list(list, u64::MAX));
    rows.flat_map(ids)
}

/// Adds missing submissions from the log to the lists. A store may have only the indexes that are
/// no longer written, or none after a recovery.
pub(crate) fn complete(database: &Database) -> Result<(), StoreError> {
    if crate::derived::state::is_outdated(database)? {
        clear(database, Table::Derived)?;
    }
    let mut all = database.prefix(Table::Arrivals, &keys::everybody());
    let newest = all.next_back().transpose()?;
    let mut reached = newest
        .and_then(|(key, _)| keys::last_u64(&key))
        .unwrap_or(0);
    // The event row of the newest listed submission may also contain later events.
    let listed = reached;
    loop {
        let mut batch = Batch::new(database, reached, Timestamp(0));
        let from = keys::event(reached.saturating_add(1));
        let mut read = 0;
        for row in database.from(Table::Events, &from).take(CHUNK) {
            let (key, value) = row?;
            read += 1;
            let Some(last) = keys::last_u64(&key) else {
                continue;
            };
            reached = last;
            let record = decode_among::<EventRecord>("events", &value);
            let entries = record.into_iter().flat_map(|record| record.entries(last));
            let accepted = entries.filter(|(_, entry)| entry.event == EventBody::Accepted);
            for (_, entry) in accepted.filter(|(seq, _)| *seq > listed) {
                let id = Uuid::from_bytes(entry.submission);
                let stored = database.get(Table::Submissions, id.as_bytes())?;
                // Deleted submissions are not listed.
                let record = stored.and_then(|value| decode_among("submissions", &value));
                if let Some(record) = record {
                    batch.arrived(id, &record);
                }
            }
        }
        batch.write_arrivals()?;
        write(database, batch.writes)?;
        if read < CHUNK {
            break;
        }
    }
    crate::index::catching_up::catch_up(database)?;
    clear(database, Table::ByTenant)?;
    clear(database, Table::Contests)
}

fn clear(database: &Database, table: Table) -> Result<(), StoreError> {
    loop {
        let rows = database.prefix(table, &[]).take(CHUNK);
        let rows = rows.map(|row| row.map(|(key, _)| (table.key(&key), None)));
        let writes = rows.collect::<Result<Writes, _>>()?;
        if writes.is_empty() {
            return Ok(());
        }
        write(database, writes)?;
    }
}

fn write(database: &Database, writes: Writes) -> Result<(), StoreError> {
    if writes.is_empty() {
        return Ok(());
    }
    database.commit(writes)?;
    // sled can hang on a deep queue of unflushed writes.
    database.sync()
}

#[cfg(test)]
mod tests {
    use judging::events::Event;
    use proptest::prelude::*;

    use super::*;
    use crate::samples::submission;

    fn database(dir: &std::path::Path) -> Database {
        Database::open(&dir.join("store"), 1 << 20).expect("it opens")
    }

    /// Returns an id that does not encode a time.
    fn id(n: u64) -> SubmissionId {
        SubmissionId(Uuid::new_v5(&Uuid::NAMESPACE_OID, &n.to_be_bytes()))
    }

    /// Accepts the submissions in one group commit. Every third is by `ada`, and every second is in
    /// the contest `final`.
    fn commit(database: &Database, seq: u64, numbers: &[u64]) -> u64 {
        let mut batch = Batch::new(database, seq, Timestamp(0));
        for n in numbers {
            let mut one = submission(*n, if n % 3 == 0 { "ada" } else { "adam" });
            one.id = id(*n);
            one.contest = (n % 2 == 0).then(|| "final".into());
            let accepted = Event::SubmissionAccepted(Box::new(one));
            batch.apply(accepted).expect("it folds");
        }
        batch.seal().expect("it seals");
        let seq = batch.seq;
        database.commit(batch.writes).expect("it commits");
        seq
    }

    fn check(database: &Database, there: &[u64]) {
        let expect = |list: &[u8], belongs: &dyn Fn(u64) -> bool| {
            let expected: Vec<SubmissionId> = there
                .iter()
                .filter(|n| belongs(**n))
                .map(|n| id(*n))
                .collect();
            let found = oldest_first(database, list, 0).collect::<Result<Vec<_>, _>>();
            assert_eq!(found.expect("it reads"), expected);
            let found = newest_first(database, list, None).collect::<Result<Vec<_>, _>>();
            let mut found = found.expect("it reads");
            found.reverse();
            assert_eq!(found, expected);
        };
        expect(&keys::everybody(), &|_| true);
        expect(&keys::of_user("tenant", "ada"), &|n| n % 3 == 0);
        expect(&keys::of_user("tenant", "adam"), &|n| n % 3 != 0);
        expect(&keys::of_contest("final"), &|n| n % 2 == 0);
    }

    /// An event row can continue with verdicts after the newest submission. Its submissions must
    /// not be listed again, which would overwrite the existing list row.
    #[test]
    fn arrival_index_keeps_all_submissions_when_an_event_row_ends_with_a_verdict() {
        use crate::samples::{
            judged_event, judging_started_event, nth_submission_id, submission_accepted_event,
        };
        use judging::verdicts::Verdict;

        let dir = tempfile::tempdir().expect("a directory");
        let database = database(dir.path());
        let mut batch = Batch::new(&database, 0, Timestamp(0));
        let verdict = judged_event(2, Verdict::Ac);
        for event in [
            submission_accepted_event(1),
            judging_started_event(1, 1),
            submission_accepted_event(2),
            verdict,
        ] {
            batch.apply(event).expect("it folds");
        }
        batch.seal().expect("it seals");
        database.commit(batch.writes).expect("it commits");
        complete(&database).expect("it completes");
        let found = oldest_first(&database, &keys::everybody(), 0).collect::<Result<Vec<_>, _>>();
        assert_eq!(
            found.expect("it reads"),
            [nth_submission_id(1), nth_submission_id(2)]
        );
    }

    /// Leaves only the log and the indexes that are no longer written.
    fn make_old(database: &Database) {
        clear(database, Table::Arrivals).expect("it clears");
        let old = |table: Table| (table.key(&[7; 30]), Some(Vec::new()));
        let writes = [old(Table::ByTenant), old(Table::Contests)];
        write(database, writes.into()).expect("it writes");
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]

        #[test]
        fn lists_are_in_the_order_of_the_log_whatever_the_ids(
            groups in prop::collection::vec(1u64..12, 1..8),
            gone in prop::collection::vec(any::<bool>(), 100),
            below in 0u64..100,
            upgraded in any::<bool>(),
        ) {
            let dir = tempfile::tempdir().expect("a directory");
            let database = database(dir.path());
            let mut seq = 0;
            for size in groups {
                let numbers: Vec<u64> = (seq + 1..=seq + size).collect();
                seq = commit(&database, seq, &numbers);
            }
            if upgraded {
                make_old(&database);
            }
            complete(&database).expect("it completes");
            for table in [Table::ByTenant, Table::Contests] {
                prop_assert_eq!(database.prefix(table, &[]).count(), 0);
            }
            let all: Vec<u64> = (1..=seq).collect();
            check(&database, &all);
            // All submissions below the number are returned, with no others between them.
            let found = newest_first(&database, &keys::everybody(), Some(below));
            let found: Vec<SubmissionId> = found.map(|id| id.expect("it reads")).collect();
            let expected: Vec<SubmissionId> = (1..below.min(seq + 1)).rev().map(id).collect();
            prop_assert!(found.ends_with(&expected));
            let of_one_row = found.len() - expected.len();
            prop_assert!(upgraded || of_one_row < 12, "a group is a row");

            let is_gone = |n: &u64| gone[usize::try_from(*n).expect("small")];
            let mut batch = Batch::new(&database, seq, Timestamp(0));
            for n in all.iter().filter(|n| is_gone(n)) {
                let record = batch.read(Table::Submissions, &keys::submission(id(*n)));
                let record = record.expect("it reads").expect("it is there");
                batch.departed(id(*n), &record).expect("it removes");
            }
            database.commit(batch.writes).expect("it commits");
            let left: Vec<u64> = all.into_iter().filter(|n| !is_gone(n)).collect();
            check(&database, &left);
            let rows = database.prefix(Table::Arrivals, &[]).count();
            prop_assert_eq!(rows == 0, left.is_empty(), "a row goes with its last id");
        }
    }

    #[test]
    fn submissions_added_by_an_older_version_are_indexed() {
        let dir = tempfile::tempdir().expect("a directory");
        let database = database(dir.path());
        let seq = commit(&database, 0, &[1, 2, 3]);
        commit(&database, seq, &[4, 5]);
        let mut writes = Writes::new();
        for row in database.prefix(Table::Arrivals, &[]) {
            let (key, _) = row.expect("it reads");
            if keys::last_u64(&key) > Some(3) {
                writes.insert(Table::Arrivals.key(&key), None);
            }
        }
        write(&database, writes).expect("it writes");
        check(&database, &[1, 2, 3]);
        complete(&database).expect("it completes");
        check(&database, &[1, 2, 3, 4, 5]);
    }
}
