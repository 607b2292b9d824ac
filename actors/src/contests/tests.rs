//! The teams of finished contests stay in the store, and follow edits wherever they are.

use std::sync::Arc;
use std::time::Duration;

use contests::records::{MEMBERS, Write, diff_writes, team_write};
use contests::{Contest, Phase, Team, TeamStatus, TeamsUnavailable};
use judging::ids::{ContestId, TeamId, Timestamp};
use judging::records::{RecordType, TENANT};
use serde_json::{Value, json};
use store::records::Records;
use store::{Store, StoreConfig};
use supervision::clock::ManualClock;
use supervision::{Faults, Supervision};

use super::{Files, Registry};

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
            registry: Registry::open(&store, Files::default()).unwrap(),
            store,
            _dir: dir,
        }
    }

    fn get(&self, id: &str) -> Arc<Contest> {
        Arc::clone(self.registry.current().get(&id.into()).unwrap())
    }

    /// Lets the teams that are in memory become idle.
    fn wait(&self) {
        self.registry.release_teams(NOW);
        self.registry.release_teams(Timestamp(NOW.0 + 11 * MINUTE));
    }
}

async fn write(store: &Store, writes: Vec<Write>) {
    Records::new(store, store.clone())
        .write_all(writes)
        .await
        .unwrap();
}

#[tokio::test]
async fn a_finished_contest_answers_for_single_teams_without_reading_all() {
    let site = Site::new().await;
    let late = site.get("late");
    assert_eq!(late.phase(NOW), Phase::Running);
    assert!(late.teams.are_in_memory());

    let past = site.get("past");
    assert_eq!(past.schedule.close(), Timestamp(130 * MINUTE));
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
            extra_time: Some(Duration::from_secs(3600)),
            ..Team::new("d".into(), 3)
        };
        let member = MEMBERS.key([&id, &"ada"]).write(&TeamId::from("d"));
        write(&site.store, vec![team_write(&id, &added), member]).await;
        let after = site.get("past");
        assert_eq!(after.teams.are_in_memory(), is_read);
        assert_eq!(after.teams.len(), 4);
        assert_eq!(after.schedule.close(), Timestamp(160 * MINUTE));
        assert_eq!(after.teams.team_of("ada"), Some("d".into()));
        assert_eq!(
            after.teams.in_order().last().map(|team| &***team),
            Some(&added)
        );
        assert!(!is_read || after.teams.changes_since(&before.teams).len() == 1);
    }
}

#[tokio::test]
async fn teams_leave_memory_unless_their_contest_is_followed() {
    let site = Site::new().await;
    let following = site.registry.current().follow(&"past".into());
    let before = site.get("past");
    before.teams.load().unwrap();
    site.wait();
    assert!(Arc::ptr_eq(&site.get("past"), &before));

    drop(following);
    site.registry.release_teams(NOW);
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
        vec![tenants.key([&"other"]).write(&json!({"removed": true}))],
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
    site.registry.release_teams(NOW);
    let teams = &site.get("past").teams;
    assert!(!teams.are_unavailable());
    assert_eq!(teams.len(), 3);
}
