//! The teams of finished contests stay in the store, and follow edits wherever they are.

use std::sync::Arc;
use std::time::Duration;

use contests::records::{CONTEST_PARTS, TEAM_MEMBER_RECORDS, Write, diff_writes, team_write};
use contests::{Contest, FinalSubmissionIds, Phase, Team, TeamStatus, TeamsUnavailable};
use judging::ids::{ContestId, SubmissionId, TeamId, Timestamp};
use judging::records::{RecordType, TENANT};
use serde_json::{Value, json};
use store::records::Records;
use store::{Store, StoreConfig};
use supervision::clock::ManualClock;
use supervision::{Faults, Supervision};

use super::{LoadedContestFiles, Registry};

const MINUTE: i64 = 60_000;
const NOW: Timestamp = Timestamp(1000 * MINUTE);

struct Site {
    _dir: tempfile::TempDir,
    store: Store,
    registry: Arc<Registry>,
}

impl Site {
    /// Starts with the contest `past`, and with `late`, in which only one team has time left.
    async fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let supervision = Supervision::new(Faults::off(), |_| {});
        let clock = Arc::new(ManualClock::new(NOW));
        let store = Store::open(StoreConfig::new(dir.path()), &supervision, clock).unwrap();
        let text = "{id: c, start_time: now, duration: 100m, problems: [{id: p}], \
            teams: [{id: c}, {id: a}, {id: b, extra_time: 30m}]}";
        for (id, start) in [("past", 0), ("late", 880)] {
            let mut contest = Contest::parse(text, Timestamp(start * MINUTE)).unwrap();
            contest.id = id.into();
            contest.teams.members.set("ada", Some("a".into()));
            write(&store, diff_writes(None, &contest).concat()).await;
        }
        Self {
            registry: Registry::open(&store, LoadedContestFiles::default()).unwrap(),
            store,
            _dir: dir,
        }
    }

    fn get(&self, id: &str) -> Arc<Contest> {
        Arc::clone(self.registry.current().get(&id.into()).unwrap())
    }

    /// Finalises `past` with the submissions `0..count`.
    async fn finalise(&self, at: Timestamp, count: u128) {
        let old = self.get("past");
        let mut new = Contest::clone(&old);
        new.schedule.finalised = Some(at);
        new.schedule.final_entries = Some(FinalSubmissionIds::of((0..count).map(submission)));
        write(&self.store, diff_writes(Some(&old), &new).concat()).await;
    }

    fn final_entries(&self) -> FinalSubmissionIds {
        self.get("past").schedule.final_entries.clone().unwrap()
    }

    /// Returns how many of the submissions `0..3000` count in the final results of `past`.
    fn counted(&self) -> usize {
        let past = self.get("past");
        let counts =
            |number: &u128| !past.is_excluded_from_final_results(submission(*number), &"a".into());
        (0..3000).filter(counts).count()
    }

    /// Lets the teams that are in memory become idle.
    fn wait(&self) {
        self.registry.evict_idle_teams(NOW);
        self.registry
            .evict_idle_teams(Timestamp(NOW.0 + 11 * MINUTE));
    }
}

fn submission(number: u128) -> SubmissionId {
    SubmissionId(uuid::Uuid::from_u128(number))
}

async fn write(store: &Store, writes: Vec<Write>) {
    Records::new(store, store.clone())
        .write_all(writes)
        .await
        .unwrap();
}

#[tokio::test]
async fn team_lookup_in_a_finished_contest_does_not_load_all_teams() {
    let site = Site::new().await;
    let late = site.get("late");
    assert_eq!(late.phase(NOW), Phase::Running);
    assert!(late.teams.are_in_memory());

    let past = site.get("past");
    assert_eq!(past.schedule.latest_deadline(), Timestamp(130 * MINUTE));
    assert_eq!(past.teams.count(TeamStatus::Ranked), 3);
    assert_eq!(
        past.teams.find(&"b".into()).as_ref(),
        late.teams.get(&"b".into())
    );
    assert_eq!(past.teams.find(&"d".into()), None);
    let memberships = site.registry.memberships("ada").unwrap();
    let memberships = memberships
        .iter()
        .map(|(contest, team)| format!("{} {team}", contest.id));
    assert_eq!(Vec::from_iter(memberships), ["late a", "past a"]);
    assert!(!past.teams.are_in_memory());
    assert_eq!(past.teams, late.teams);
    assert!(past.teams.are_in_memory());
}

#[tokio::test]
async fn edits_apply_whether_or_not_the_teams_are_in_memory() {
    for is_read in [false, true] {
        let site = Site::new().await;
        let id = ContestId::from("past");
        let before = site.get("past");
        assert!(!is_read || before.teams.load().is_ok());
        let added = Team {
            extra_time: Some(Duration::from_hours(1)),
            ..Team::new("d".into(), 3)
        };
        let member = TEAM_MEMBER_RECORDS
            .key([&id, &"ada"])
            .to_write(&TeamId::from("d"));
        write(&site.store, vec![team_write(&id, &added), member]).await;
        let after = site.get("past");
        assert_eq!(after.teams.are_in_memory(), is_read);
        assert_eq!(after.teams.len(), 4);
        assert_eq!(after.schedule.latest_deadline(), Timestamp(160 * MINUTE));
        assert_eq!(after.teams.team_of("ada"), Some("d".into()));
        assert_eq!(
            after.teams.in_insertion_order().last().map(|team| &***team),
            Some(&added)
        );
        assert!(!is_read || after.teams.changes_since(&before.teams).len() == 1);
    }
}

#[tokio::test]
async fn teams_leave_memory_unless_their_contest_is_followed() {
    let site = Site::new().await;
    let following = site.registry.current().pin_teams(&"past".into());
    let before = site.get("past");
    before.teams.load().unwrap();
    site.wait();
    assert!(Arc::ptr_eq(&site.get("past"), &before));

    drop(following);
    site.registry.evict_idle_teams(NOW);
    assert!(site.get("past").teams.are_in_memory());
    site.wait();
    assert!(!site.get("past").teams.are_in_memory());
    assert_eq!(site.get("past"), before);
}

#[tokio::test]
async fn removing_a_tenant_reads_no_contest_again() {
    let site = Site::new().await;
    let before = site.get("past");
    let tenants = RecordType::<Value, 1>::new(TENANT, "{name}");
    write(
        &site.store,
        vec![tenants.key([&"other"]).to_write(&json!({"removed": true}))],
    )
    .await;
    assert!(site.registry.current().removed_tenants.contains("other"));
    let after = site.get("past");
    before.teams.load().unwrap();
    assert!(
        after.teams.are_in_memory(),
        "both versions share their teams"
    );
}

#[tokio::test]
async fn teams_that_could_not_be_read_are_tried_again() {
    let site = Site::new().await;
    site.store.close();
    assert_eq!(site.get("past").teams.load(), Err(TeamsUnavailable));
    site.registry.evict_idle_teams(NOW);
    let teams = &site.get("past").teams;
    assert!(!teams.are_unavailable());
    assert_eq!(teams.len(), 3);
}

#[tokio::test]
async fn final_entries_are_in_memory_only_while_they_are_used() {
    let mut site = Site::new().await;
    // Each list replaces the one before it. The first has more than ten records.
    for (minutes, count) in [(200, 2450), (201, 0), (202, 450)] {
        site.finalise(Timestamp(minutes * MINUTE), count).await;
        assert!(!site.final_entries().is_in_memory());
        assert_eq!(site.counted() as u128, count);
        assert!(site.final_entries().is_in_memory());
        site.wait();
        assert!(!site.final_entries().is_in_memory());

        site.registry = Registry::open(&site.store, LoadedContestFiles::default()).unwrap();
        assert!(!site.final_entries().is_in_memory());
        assert_eq!(site.counted() as u128, count);
    }
}

#[tokio::test]
async fn a_start_reads_only_the_first_record_of_the_final_entries() {
    let site = Site::new().await;
    let before = site
        .store
        .read_contests_omitting_teams()
        .unwrap()
        .records
        .len();
    site.finalise(NOW, 2450).await;
    assert_eq!(
        site.store
            .read_contests_omitting_teams()
            .unwrap()
            .records
            .len(),
        before + 1
    );
}

#[tokio::test]
async fn final_entries_that_lack_a_record_exclude_nothing() {
    let site = Site::new().await;
    site.finalise(NOW, 450).await;
    let lost = CONTEST_PARTS.key([&"past", &"final/1"]).to_deletion();
    write(&site.store, vec![lost]).await;
    assert_eq!(site.final_entries().load(), Ok(None));
    assert_eq!(site.counted(), 3000);
}

#[tokio::test]
async fn final_entries_that_could_not_be_read_are_tried_again() {
    let site = Site::new().await;
    site.finalise(NOW, 450).await;
    let entries = site.final_entries();
    site.store.close();
    assert_eq!(entries.load(), Err(TeamsUnavailable));
    site.registry.evict_idle_teams(NOW);
    assert!(!site.final_entries().is_unavailable());
}
