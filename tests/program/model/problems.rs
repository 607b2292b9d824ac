//! Operations on problems.

use gavel_service::paging::PageQuery;
use gavel_service::problems::{VersionPrecondition, VersionSource};
use judging::definitions::Edit;
use judging::ids::ContentHash;
use serde_json::{Value, json};

use super::state::{Name, OPERATOR, Phase, Problem, Right, TENANTS, admin_of, those};
use super::world::{World, body, items, text};

const NAMES: [Name; 3] = ["sum", "sum", "max"];
const VISIBILITIES: [Name; 4] = ["private", "tenant", "public", "public"];
/// The answers of testcases, and therefore the programs.
pub(super) const ANSWERS: [Name; 2] = ["1", "2"];

impl World {
    /// There are few different packages, so a new problem often has the files of a deleted one.
    pub(super) fn upload_problem(&mut self) -> Option<()> {
        let deleted = self.state.problems.iter().filter(|it| it.is_deleted);
        let mut used = Vec::from_iter(deleted.map(|it| (it.owner, it.name)));
        for contest in &self.state.contests {
            let listed = contest
                .listings
                .iter()
                .map(|it| &self.state.problems[it.problem]);
            let shared = listed.filter(|it| it.owner == OPERATOR && contest.tenant != OPERATOR);
            used.extend(shared.map(|it| (contest.tenant, it.name)));
        }
        let (owner, name) = self.prefer(&used, &[(self.pick(&TENANTS)?, self.pick(&NAMES)?)])?;
        let mut request =
            json!({"id": name, "timeLimitMs": 1000, "testcases": [{"input": "", "output": "1"}]});
        if let Some(points) = self.pick(&[None, Some(60), Some(60), Some(10)])? {
            request["groups"] =
                json!([{"name": "1", "points": 40}, {"name": "2", "points": points}]);
            request["testcases"] =
                json!(ANSWERS.map(|it| json!({"input": it, "output": it, "group": it})));
        }
        let namesake = those(&self.state.problems, |it| {
            (it.owner, it.name) == (owner, name)
        })
        .pop();
        let detail = format!("{owner}~{name} with {}", request["groups"]);
        if let Some(problem) = namesake.filter(|it| !self.state.problems[*it].is_deleted) {
            let hash = self.store(
                "replace problem",
                &detail,
                owner,
                VersionSource::Json(body(&request)),
            )?;
            self.state.problems[problem].hashes.push(hash);
            return Some(());
        }
        let mut visibility = "private";
        if !self.one_in(3) {
            visibility = self.pick(&VISIBILITIES)?;
            request["visibility"] = json!(visibility);
        }
        let what = match (namesake, self.state.resolve(owner, name)) {
            (Some(_), _) => "re-create problem",
            (None, Some(_)) => "shadow problem",
            (None, None) => "create problem",
        };
        let new = self.state.problems.len();
        // The others get the default, which must not come from a deleted namesake.
        let shows_failed_testcase = new % 3 != 2;
        if shows_failed_testcase {
            request["showFailedTestcase"] = json!(true);
        }
        let detail = format!("{new}: {detail}, {visibility}");
        let hash = self.store(what, &detail, owner, VersionSource::Json(body(&request)));
        let hashes = vec![hash.expect("the id is free")];
        self.state.problems.push(Problem {
            owner,
            name,
            visibility,
            shows_failed_testcase,
            hashes,
            is_deleted: false,
        });
        assert_eq!(
            self.versions(new).len(),
            1,
            "a new problem has old versions"
        );
        self.check_problem_history(new);
        Some(())
    }

    pub(super) fn edit_problem(&mut self) -> Option<()> {
        let problem = self.pick_problem()?;
        let testcase = json!({"input": "3", "output": self.pick(&ANSWERS)?});
        let mut grouped = testcase.clone();
        grouped["group"] = json!("1");
        let (detail, edit) = match self.one_in(2) {
            true => (
                format!("first is {testcase}"),
                Edit::ReplaceTestcase(1, body(&testcase)),
            ),
            false => (format!("add {grouped}"), Edit::AddTestcase(body(&grouped))),
        };
        self.edit("edit problem", &detail, problem, edit)
    }

    pub(super) fn set_visibility(&mut self) -> Option<()> {
        let problem = self.pick_problem()?;
        let new = self.pick(&VISIBILITIES)?;
        (self.state.problems[problem].visibility != new).then_some(())?;
        let shows_failed_testcase = new != "tenant";
        let fields = json!({"visibility": new, "showFailedTestcase": shows_failed_testcase});
        self.edit("set visibility", new, problem, Edit::Fields(body(&fields)))?;
        self.state.problems[problem].shows_failed_testcase = shows_failed_testcase;
        let before = self.state.clone();
        self.state.problems[problem].visibility = new;
        let controlling = before.contests_that(Right::Controls, problem);
        let is_hidden = controlling
            .iter()
            .any(|it| before.contests[*it].phase < Phase::Over);
        for (index, contest) in before.contests.iter().enumerate() {
            let is_lent = match (new, contest.phase) {
                ("public", Phase::Upcoming | Phase::Running) if !is_hidden => true,
                ("public", _) => continue,
                (_, Phase::Upcoming) => false,
                (_, Phase::Running) if before.was_given(admin_of(contest.tenant), problem) => true,
                _ => continue,
            };
            self.state.set_loan(index, problem, is_lent);
        }
        Some(())
    }

    pub(super) fn delete_version(&mut self) -> Option<()> {
        let edited = those(&self.state.problems, |it| {
            !it.is_deleted && it.hashes.len() > 1
        });
        let problem = self.pick(&edited)?;
        let versions = self.versions(problem);
        self.delete("delete version", problem, self.pick(&versions), false)?;
        if versions.len() == 1 {
            self.note_deletion(problem);
        }
        Some(())
    }

    pub(super) fn delete_problem(&mut self) -> Option<()> {
        let problem = self.pick(&self.state.live_problems())?;
        let force = self.one_in(2);
        let what = if force {
            "force deletion"
        } else {
            "delete problem"
        };
        self.delete(what, problem, None, force)?;
        self.note_deletion(problem);
        Some(())
    }

    fn note_deletion(&mut self, problem: usize) {
        for contest in self
            .state
            .contests
            .iter()
            .filter(|it| it.phase < Phase::Over)
        {
            let needs_it = contest
                .listings
                .iter()
                .any(|it| it.problem == problem && it.right != Right::Lost);
            assert!(!needs_it, "{} has lost a problem", contest.id);
        }
        self.state.problems[problem].is_deleted = true;
    }

    fn pick_problem(&self) -> Option<usize> {
        let live = self.state.live_problems();
        let used = self.state.submissions.iter().map(|it| it.problem);
        self.prefer(&Vec::from_iter(used.filter(|it| live.contains(it))), &live)
    }

    pub(super) fn versions(&self, problem: usize) -> Vec<ContentHash> {
        let id = self.state.problems[problem].long_id();
        let list = self.must(
            self.service()
                .versions(&self.operator(), &id, &PageQuery::default()),
        );
        items(&list["versions"])
            .iter()
            .map(|it| text(&it["hash"]).parse().unwrap())
            .collect()
    }

    fn edit(&mut self, what: Name, detail: &str, problem: usize, edit: Edit) -> Option<()> {
        let known = &self.state.problems[problem];
        let source = VersionSource::Edit {
            problem: known.long_id(),
            edit,
        };
        let hash = self.store(what, &format!("{problem}: {detail}"), known.owner, source)?;
        let hashes = &mut self.state.problems[problem].hashes;
        hashes.push(hash);
        hashes.dedup();
        Some(())
    }

    /// Returns the hash of the version.
    pub(super) fn store(
        &self,
        what: Name,
        detail: &str,
        owner: Name,
        source: VersionSource,
    ) -> Option<Value> {
        let service = self.service();
        let caller = self.caller(admin_of(owner));
        let stored = self.attempt(what, detail, async {
            let pending = service
                .stage_version(&caller, source, VersionPrecondition::Anything)
                .await?;
            service.store_version(&caller, pending).await
        })?;
        Some(stored["hash"].clone())
    }

    fn delete(
        &self,
        what: Name,
        problem: usize,
        only: Option<ContentHash>,
        force: bool,
    ) -> Option<Value> {
        let known = &self.state.problems[problem];
        let caller = self.caller(admin_of(known.owner));
        let id = known.long_id();
        let call = self.service().delete_problem(&caller, &id, only, force);
        self.attempt(what, &format!("{problem}: {only:?}"), call)
    }
}
