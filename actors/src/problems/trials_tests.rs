//! Which directories may judge after a start, a trial and an upgrade.

use std::fs;

use store::records::Records;
use store::{Store, StoreConfig};
use supervision::clock::SystemClock;
use supervision::{Faults, Supervision};

use super::*;
use crate::problems::ScoringRuleWrites;

struct Fixture {
    records: Records,
    library: ProblemLibrary,
    id: ProblemId,
    dir: tempfile::TempDir,
}

impl Fixture {
    /// Has one directory with a checker, and with this input.
    fn new(input: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let supervision = Supervision::new(Faults::off(), |_| {});
        let config = StoreConfig::new(dir.path().join("data"));
        let store = Store::open(config, &supervision, SystemClock::shared()).unwrap();
        let mut fixture = Self {
            records: Records::new(&store, store.clone()),
            library: ProblemLibrary::load(Vec::new(), dir.path()),
            id: "sum".into(),
            dir,
        };
        fixture.write("problem.yaml", "name: Sum\nvalidation: custom\n");
        fixture.write(".timelimit", "1\n");
        fixture.write("output_validators/check.sh", "exit 42\n");
        fixture.write("submissions/accepted/sum.sh", "echo 3\n");
        fixture.write("data/secret/1.in", input);
        fixture.write("data/secret/1.ans", "3\n");
        fixture.restart();
        fixture
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.dir.path().join("problems/sum").join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn restart(&mut self) {
        let dir = self.dir.path();
        self.library = ProblemLibrary::load(vec![dir.join("problems")], dir);
        self.library.follow_records(self.records.store(), false);
        let no_contests = Contests::default();
        self.library.require_trials(&no_contests, Timestamp(0));
    }

    async fn end_trial(&self, outcome: TrialOutcome) {
        let package = self.library.due_trials().remove(0);
        let writes = vec![outcome.to_write(&package)];
        self.records.write_all(writes).await.unwrap();
        self.library.end_trial(&package, &outcome);
    }

    /// Returns the input of the package in use, and whether that may judge.
    fn served(&self) -> Option<(String, bool)> {
        let package = self.library.get(&self.id)?;
        let input = fs::read_to_string(&package.testcases[0].input).unwrap();
        Some((input, self.library.has_passed_trial(&package)))
    }
}

fn failure() -> TrialOutcome {
    TrialOutcome::Failed {
        code: "package_rule".to_owned(),
        message: "its checker accepts an empty output".to_owned(),
    }
}

#[tokio::test]
async fn result_outlasts_a_restart_until_the_directory_changes() {
    let mut fixture = Fixture::new("1 2");
    assert_eq!(fixture.served(), Some(("1 2\n".into(), false)));
    fixture.end_trial(TrialOutcome::PassedUnconverted).await;
    assert_eq!(fixture.served(), Some(("1 2".into(), true)));
    fixture.restart();
    assert_eq!(fixture.served(), Some(("1 2".into(), true)));
    assert!(fixture.library.due_trials().is_empty());

    fixture.write("data/secret/1.in", "2 1\n");
    fixture.restart();
    assert_eq!(fixture.served(), Some(("2 1\n".into(), false)));
}

#[tokio::test]
async fn failed_directory_is_broken_from_the_start_and_can_recover() {
    let mut fixture = Fixture::new("1 2\n");
    fixture.end_trial(failure()).await;
    fixture.restart();
    assert_eq!(fixture.served(), None);
    assert_eq!(fixture.library.load_report().broken.len(), 1);

    fixture.end_trial(TrialOutcome::Passed).await;
    assert_eq!(fixture.served(), Some(("1 2\n".into(), true)));
    assert_eq!(fixture.library.load_report().broken, []);
}

#[tokio::test]
async fn running_contest_keeps_what_an_earlier_release_served_and_nothing_else() {
    for input in ["1 2\n", "1 2"] {
        let fixture = Fixture::new(input);
        let library = &fixture.library;
        library.keep_for_contest(&fixture.id);
        assert_eq!(fixture.served(), Some(("1 2\n".into(), false)));

        let root = fixture.dir.path().join("problems/sum");
        let mut rules = ScoringRuleWrites::default();
        rules.add(&fixture.id, &judging::packages::load(&root).unwrap());
        for step in rules.steps.into_iter().filter(|step| !step.is_empty()) {
            fixture.records.write_all(step).await.unwrap();
        }
        library.keep_for_contest(&fixture.id);
        fixture.end_trial(failure()).await;
        assert_eq!(fixture.served(), Some((input.into(), true)));

        library.release_problems_of_ended_contests(&Contests::default(), Timestamp(0));
        assert_eq!(fixture.served(), None);
    }
}
