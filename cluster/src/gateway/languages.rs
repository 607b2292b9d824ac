//! The languages of a cluster: those that judgehosts announce, and those that they announced
//! recently. Gateways store them as records, so that one that has just started knows them too.
//!
//! **Invariant**: a gateway deletes a record only after it has itself listened for [`AWAY_FOR`]
//! without hearing of the language. No wall clock is involved.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use judging::ids::LanguageId;
use judging::records::{CLUSTER, RecordType};
use parking_lot::Mutex;
use serde::Deserialize;
use store::Store;
use store::records::{RecordError, Records};
use tokio::sync::watch;

use super::toolchains::{AnnouncedToolchain, MAX_LANGUAGES};
use super::{Announcement, Members, ToolchainMismatch, ToolchainVersions};
use crate::environments::{AnnouncedEnvironment, AnnouncedEnvironments};
use crate::rules::Millis;
use crate::rules::presence::Role;
use supervision::jobs::{Job, Next, PassError, Schedule};

/// The languages that a judgehost has or recently had.
const LANGUAGES: RecordType<AnnouncedToolchain, 1> = RecordType::new(CLUSTER, "language/{id}");
/// The same records as version 0.6.0 wrote them.
const RELEASED: RecordType<ReleasedToolchain, 1> = RecordType::new(CLUSTER, "language/{id}");

#[derive(Deserialize)]
struct ReleasedToolchain {
    environment: Option<AnnouncedEnvironment>,
}

/// How long submissions wait for a language while only judgehosts without it are live. A machine
/// reboots within this time.
const AWAY_FOR: Millis = 600_000;
/// The interval at which the records are compared with the announcements.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

type Toolchains = BTreeMap<String, AnnouncedToolchain>;

/// Decides which of the hosts' own toolchains is offered where they differ. Earlier fields matter
/// more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    has_version: bool,
    is_in_service: bool,
    has_recorded_version: bool,
    is_recorded: bool,
}

/// The languages of a cluster at one time.
#[derive(Debug, Default)]
pub struct LanguageTable {
    recorded: Arc<Toolchains>,
    /// The recorded languages, updated by the announcements.
    offered: Toolchains,
    /// The ids that live judgehosts announce, each with the rank of its offered toolchain.
    live: BTreeMap<String, Rank>,
    mismatches: BTreeSet<ToolchainMismatch>,
    has_hosts: bool,
    has_all_announcements: bool,
    /// Whether a self-test, or a judgehost that has not been heard yet, may add a language.
    may_grow: bool,
}

impl LanguageTable {
    fn new(recorded: Arc<Toolchains>, members: &Members) -> Self {
        let mut table = Self {
            offered: Toolchains::clone(&recorded),
            may_grow: recorded.is_empty() && !members.is_discovery_complete(),
            has_all_announcements: members.is_discovery_complete(),
            recorded,
            ..Self::default()
        };
        for step in [Self::add, Self::compare] {
            members.for_each_member(|member| {
                if member.role == Role::Judgehost && !member.state.serves.is_empty() {
                    step(&mut table, member.state);
                }
            });
        }
        table
    }

    /// The recorded toolchain stays for as long as a judgehost in service has it.
    fn add(&mut self, host: &Announcement) {
        self.has_hosts = true;
        self.may_grow |= host.testing;
        let unknown = AnnouncedToolchain::default();
        for id in &host.languages {
            let new = host.toolchains.get(id).unwrap_or(&unknown);
            let recorded = self.recorded.get(id);
            let rank = Rank {
                has_version: new.version.is_some(),
                is_in_service: host.is_in_service(),
                has_recorded_version: recorded
                    .is_some_and(|recorded| recorded.version == new.version),
                is_recorded: recorded == Some(new),
            };
            if self.live.get(id).is_none_or(|best| rank > *best) {
                self.live.insert(id.clone(), rank);
                let has_room = self.offered.len() < MAX_LANGUAGES;
                if self.offered.get(id).map_or(has_room, |old| old != new) {
                    self.offered.insert(id.clone(), new.clone());
                }
            }
        }
    }

    fn compare(&mut self, host: &Announcement) {
        for (id, offered) in &self.offered {
            if let (Some(version), Some(listed)) = (host.version_of(id), &offered.version)
                && version != listed
            {
                self.mismatches.insert(ToolchainMismatch {
                    judgehost: host.name.clone(),
                    language: id.clone(),
                    version: version.clone(),
                    listed: listed.clone(),
                });
            }
        }
    }

    /// Returns the toolchains of live judgehosts that are not the offered ones.
    #[must_use]
    pub fn mismatches(&self) -> &BTreeSet<ToolchainMismatch> {
        &self.mismatches
    }

    /// Returns the versions to judge with: the offered ones, or the recorded ones until this
    /// gateway has heard all judgehosts.
    #[must_use]
    pub fn versions_to_judge_with(&self) -> ToolchainVersions {
        let all = match self.has_all_announcements {
            true => self.offered.iter(),
            false => self.recorded.iter(),
        };
        all.filter_map(|(id, toolchain)| Some((id.clone(), toolchain.version.clone()?)))
            .collect()
    }

    /// Returns the toolchains that judgehosts have or recently had, by language id.
    #[must_use]
    pub fn offered_toolchains(&self) -> &BTreeMap<String, AnnouncedToolchain> {
        &self.offered
    }

    /// Whether there are judgehosts, and none has the language, recently had it or may turn out to
    /// have it.
    #[must_use]
    pub fn is_unavailable(&self, language: &LanguageId) -> bool {
        let id = language.as_str();
        let is_known = self.offered.contains_key(id) || self.live.contains_key(id);
        self.has_hosts && !self.may_grow && !is_known
    }

    /// Whether only judgehosts that are away have the language.
    pub(super) fn is_away(&self, id: &str) -> bool {
        self.recorded.contains_key(id) && !self.live.contains_key(id)
    }

    /// Returns the languages that only judgehosts that are away have.
    pub(super) fn away(&self) -> impl Iterator<Item = &String> {
        self.recorded.keys().filter(|id| self.is_away(id))
    }

    /// Updates the times since which languages are away, and returns those to forget. Without any
    /// judgehost, all submissions wait and nothing is forgotten.
    fn expired(&self, since: &mut BTreeMap<String, Millis>, now: Millis) -> Vec<&String> {
        since.retain(|id, _| self.has_hosts && self.is_away(id));
        self.away()
            .filter(|id| now - *since.entry((*id).clone()).or_insert(now) >= AWAY_FOR)
            .collect()
    }
}

/// A gateway's view of the languages of its cluster.
pub struct ClusterLanguages {
    members: Arc<Members>,
    /// Only for reading.
    records: Records,
    changes: watch::Receiver<u64>,
    cache: Mutex<Cache>,
}

#[derive(Clone, Default)]
struct Cache {
    /// The count of record changes at which the records were read.
    changes: Option<u64>,
    /// The count of announcements, and the second, at which the table was built.
    built_at: (u64, u64),
    table: Arc<LanguageTable>,
}

impl ClusterLanguages {
    /// Creates the view of the gateway with this store.
    #[must_use]
    pub fn new(members: Arc<Members>, store: &Store) -> Arc<Self> {
        let records = Records::new(store, store.clone());
        Arc::new(Self {
            members,
            changes: records.watch(),
            records,
            cache: Mutex::default(),
        })
    }

    /// Returns the table, with every record and announcement that this gateway has received.
    #[must_use]
    pub fn table(&self) -> Arc<LanguageTable> {
        let changes = Some(*self.changes.borrow());
        let count = self.members.announcements.load(Ordering::Acquire);
        let received = (count, self.now() / 1000);
        let mut cache = self.cache.lock().clone();
        if (cache.changes, cache.built_at) == (changes, received) {
            return cache.table;
        }
        let mut recorded = Arc::clone(&cache.table.recorded);
        if cache.changes != changes {
            match self.read() {
                Ok(all) => (recorded, cache.changes) = (Arc::new(all), changes),
                Err(error) => tracing::debug!(%error, "failed to read the cluster's languages"),
            }
        }
        cache.built_at = received;
        cache.table = Arc::new(LanguageTable::new(recorded, &self.members));
        self.cache.lock().clone_from(&cache);
        cache.table
    }

    /// Returns the environments of judgehosts that version 0.6.0 has recorded with their languages.
    ///
    /// # Errors
    /// Fails if the records cannot be read.
    pub fn recorded_environments(&self) -> Result<AnnouncedEnvironments, RecordError> {
        let all = self.records.all_with_prefix(&RELEASED.all())?.into_iter();
        Ok(AnnouncedEnvironments {
            list: all.filter_map(|(_, old)| old.environment).collect(),
            ..AnnouncedEnvironments::default()
        })
    }

    /// Counts the mismatches, and logs those that are new.
    fn report_mismatches(&self, reported: &mut BTreeSet<ToolchainMismatch>) {
        let table = self.table();
        for new in table.mismatches.difference(reported) {
            tracing::warn!(
                judgehost = new.judgehost,
                language = new.language,
                version = new.version,
                listed = new.listed,
                "the toolchain of a judgehost differs from the one that the API lists"
            );
        }
        metrics::gauge!("gavel_toolchains_differing").set(table.mismatches.len() as f64);
        reported.clone_from(&table.mismatches);
    }

    async fn update(
        &self,
        records: &Records,
        away_since: &mut BTreeMap<String, Millis>,
    ) -> Result<(), RecordError> {
        let table = self.table();
        for id in table.expired(away_since, self.now()) {
            tracing::warn!(language = id, "no judgehost has a language any more");
            records.delete(&LANGUAGES.key([id])).await?;
        }
        let mut writes = Vec::new();
        for (id, toolchain) in &table.offered {
            if table.recorded.get(id) != Some(toolchain) {
                writes.push(LANGUAGES.key([id]).to_write(toolchain));
            }
        }
        if writes.is_empty() {
            return Ok(());
        }
        records.write_all(writes).await
    }

    fn read(&self) -> Result<Toolchains, RecordError> {
        let all = self.records.all_with_prefix(&LANGUAGES.all())?.into_iter();
        Ok(all
            .filter_map(|(key, value)| Some((key.split_once('/')?.1.to_owned(), value)))
            .collect())
    }

    fn now(&self) -> Millis {
        self.records.store().clock().monotonic_ms()
    }
}

/// Keeps the records up to date, and reports mismatches.
#[derive(Clone)]
pub struct LanguageRecordsJob {
    languages: Arc<ClusterLanguages>,
    records: Records,
    is_behind: Arc<dyn Fn() -> bool + Send + Sync>,
    away_since: BTreeMap<String, Millis>,
    reported: BTreeSet<ToolchainMismatch>,
}

impl LanguageRecordsJob {
    /// A gateway that `is_behind` waits, since it would replace toolchains that it has not read.
    pub fn new(
        languages: Arc<ClusterLanguages>,
        records: Records,
        is_behind: impl Fn() -> bool + Send + Sync + 'static,
    ) -> Self {
        Self {
            languages,
            records,
            is_behind: Arc::new(is_behind),
            away_since: BTreeMap::new(),
            reported: BTreeSet::new(),
        }
    }
}

impl Job for LanguageRecordsJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(CHECK_INTERVAL).first_after(CHECK_INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let languages = &self.languages;
        if !languages.members.is_discovery_complete() || (self.is_behind)() {
            self.away_since.clear();
            return Ok(Next::Interval);
        }
        languages.report_mismatches(&mut self.reported);
        languages
            .update(&self.records, &mut self.away_since)
            .await?;
        Ok(Next::Interval)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::gateway::listed::tests::members;

    /// Returns the table for these judgehosts, if version 1 of `c` and of `d` are recorded.
    fn table(hosts: &[Value]) -> LanguageTable {
        let members = members(hosts);
        let recorded = json!({"c": {"version": "1"}, "d": {"version": "1"}});
        LanguageTable::new(
            Arc::new(serde_json::from_value(recorded).unwrap()),
            &members,
        )
    }

    fn with_c(version: &str) -> Value {
        json!({"languages": ["c"], "toolchains": {"c": {"version": version}}})
    }

    #[test]
    fn a_language_is_lacking_only_if_no_judgehost_has_had_or_may_have_it() {
        let lacks = |hosts: &[Value], id: &str| table(hosts).is_unavailable(&id.into());
        assert!(!lacks(&[], "go"));
        assert!(!lacks(&[json!({"role": "gateway"})], "go"));
        assert!(lacks(&[with_c("1")], "go"));
        assert!(!lacks(&[with_c("1")], "d"));
        assert!(!lacks(&[with_c("1"), json!({"testing": true})], "go"));
        assert!(!lacks(&[json!({"languages": ["go"]})], "go"));
        let only_workspaces = json!({"languages": ["go"], "serves": []});
        assert!(lacks(&[with_c("1"), only_workspaces], "go"));
    }

    #[test]
    fn language_expires_after_ten_minutes_of_only_judgehosts_without_it() {
        let nobody = table(&[]);
        let only_c = table(&[with_c("1")]);
        let since = &mut BTreeMap::new();
        assert!(nobody.expired(since, 0).is_empty());
        assert!(nobody.expired(since, AWAY_FOR).is_empty());
        assert!(only_c.expired(since, 2 * AWAY_FOR - 1).is_empty());
        assert_eq!(only_c.expired(since, 2 * AWAY_FOR), ["d"]);
        let both = table(&[json!({"languages": ["c", "d"]})]);
        assert!(both.expired(since, 3 * AWAY_FOR).is_empty());
        assert!(only_c.expired(since, 4 * AWAY_FOR).is_empty());
    }

    #[test]
    fn the_recorded_version_stays_while_a_judgehost_has_it() {
        let version = |hosts: &[Value]| table(hosts).offered["c"].version.clone().unwrap();
        assert_eq!(version(&[with_c("2"), with_c("1"), with_c("3")]), "1");
        let older = || json!({"languages": ["c"]});
        assert_eq!(version(&[older(), with_c("2"), older()]), "2");
        let mut drained = with_c("1");
        let mut dynamic = with_c("1");
        drained["status"] = json!({"drained": true});
        assert_eq!(version(&[drained, with_c("2")]), "2");
        dynamic["toolchains"]["c"]["variant"] = json!("dynamic");
        assert_eq!(version(&[with_c("2"), dynamic]), "1");
    }

    #[test]
    fn only_other_known_versions_are_mismatches() {
        let table = table(&[with_c("2"), with_c("1"), json!({"languages": ["c"]})]);
        assert_eq!(
            Vec::from_iter(table.mismatches.iter().map(ToString::to_string)),
            [r#"judgehost j0: its toolchain for c differs: it has "2", but the API lists "1""#]
        );
        assert_eq!(
            json!(table.versions_to_judge_with()),
            json!({"c": "1", "d": "1"})
        );
    }

    #[test]
    fn announced_languages_are_bounded_in_number_and_size() {
        let ids = (0..999).map(|n| format!("l{n}"));
        let ids = Vec::from_iter(["../x".to_owned()].into_iter().chain(ids));
        let table = table(&[json!({"languages": ids, "toolchains": {
            "l0": {"version": "ä\n".repeat(999)},
        }})]);
        assert_eq!(table.offered.len(), MAX_LANGUAGES);
        assert!(table.is_unavailable(&"../x".into()));
        assert_eq!(
            json!(table.offered["l0"]),
            json!({"version": "ä ".repeat(85)})
        );
    }
}
