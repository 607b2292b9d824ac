//! What must hold after each step:
//!
//! - Final scores are unchanged.
//! - The teams of a running contest can submit.
//! - Everybody reads exactly the problems, contests and sources that were given to them.
//! - A failed testcase is shown only for practice, and only while no contest needs it secret.
//! - No object has the history of a namesake.

use actors::scoreboard::View;
use gavel_service::contests::scoreboards::RowSelection;
use gavel_service::paging::PageQuery;
use gavel_service::{Refusal, Scope, TestcaseFile};
use judging::ids::ContestId;
use serde_json::{Map, Value, json};
use store::SubmissionFilter;

use super::state::{OPERATOR, Person, Phase, State, Submission, admin_of, manages, those};
use super::world::{World, body, items, text};

impl World {
    /// Checks the reads of one person, and everybody's problems if a grant has changed.
    pub(super) fn check_step(&mut self, old: &State) {
        for contest in those(&self.state.contests, |it| it.phase == Phase::Final) {
            self.check_scoreboard(contest);
        }
        self.check_teams_can_submit();
        let readers = those(&self.state.people, |it| !it.is_removed);
        let who = self.pick(&readers).unwrap();
        if self.state.has_same_grants(old) {
            self.check_problems(who);
        } else {
            for reader in readers {
                self.check_problems(reader);
            }
            self.check_contests(admin_of(OPERATOR));
        }
        self.check_contests(who);
        self.check_submissions(who);
    }

    pub(super) fn check_everything(&mut self) {
        self.check_teams_can_submit();
        for who in those(&self.state.people, |it| !it.is_removed) {
            self.check_problems(who);
            self.check_contests(who);
            self.check_submissions(who);
        }
        for who in those(&self.state.people, Person::has_account) {
            self.check_user_history(who);
        }
        for contest in self.state.live_contests() {
            self.check_scoreboard(contest);
        }
        for problem in self.state.live_problems() {
            self.check_problem_history(problem);
        }
        for one in self.state.submissions.iter().filter(|it| !it.is_gone) {
            let view = self.must(self.service().read_submission(&self.operator(), one.id));
            let used = &view["provenance"]["package"];
            let problem = &self.state.problems[one.problem];
            let is_right = problem.hashes.contains(used) || used.is_null() && problem.is_deleted;
            assert!(
                is_right,
                "{one:?} was not judged against its problem: {view}"
            );
        }
    }

    pub(super) fn rows(&self, contest: usize) -> Value {
        let caller = self.operator();
        let all = RowSelection::default();
        let board = (&self.state.contests[contest].id, View::Jury);
        let document = self
            .site
            .wait(self.service().scoreboard(&caller, board, &all, None))
            .unwrap();
        serde_json::from_str::<Value>(&document.json()).unwrap()["rows"].take()
    }

    pub(super) fn boards(&self) -> Vec<Value> {
        self.state
            .live_contests()
            .into_iter()
            .map(|it| self.rows(it))
            .collect()
    }

    fn check_scoreboard(&self, index: usize) {
        let contest = &self.state.contests[index];
        let rows = self.rows(index);
        if contest.phase == Phase::Final {
            assert_eq!(
                rows, contest.final_rows,
                "the final scores of {index} have changed"
            );
            if rows[0]["score"].as_f64() > Some(0.0) {
                self.count("compare a final score");
            }
        }
        for row in items(&rows) {
            for (cell, listing) in items(&row["problems"]).iter().zip(&contest.listings) {
                let is_own = |it: &Submission| {
                    it.problem == listing.problem
                        && it
                            .entry
                            .is_some_and(|it| it.0 == index && row["teamId"] == it.1)
                };
                let tries = body::<usize>(&cell["numJudged"]) + body::<usize>(&cell["numPending"]);
                assert!(
                    tries <= those(&self.state.submissions, is_own).len(),
                    "{index} has inherited tries: {row}"
                );
            }
        }
    }

    fn allows<T>(&self, read: impl Future<Output = Result<T, Refusal>>) -> bool {
        let refusal = self.site.wait(read).err();
        assert!(
            !matches!(refusal, Some(Refusal::Failed)),
            "a read has failed"
        );
        refusal.is_none()
    }

    fn check_problems(&self, who: usize) {
        let service = self.service();
        let caller = self.caller(who);
        for index in self.state.live_problems() {
            let problem = &self.state.problems[index];
            let id = problem.long_id();
            let reads = self.allows(service.problem(&caller, &id));
            assert_eq!(
                reads,
                self.state.sees_problem(who, index),
                "{who} reads problem {index}"
            );
            let downloads =
                reads && self.allows(service.problem_managed_by_caller(&caller, &id, Scope::Read));
            assert_eq!(
                downloads,
                manages(who, problem.owner),
                "{who} manages problem {index}"
            );
        }
    }

    fn check_contests(&self, who: usize) {
        let caller = self.caller(who);
        for index in self.state.live_contests() {
            let contest = &self.state.contests[index];
            let view = self
                .service()
                .contest(&caller, &contest.id, Default::default());
            assert_eq!(
                view.is_ok(),
                self.state.sees_contest(who, index),
                "{who} reads contest {index}"
            );
            let Ok(view) = view else { continue };
            let role = json!(view.role);
            let is_staff = self.state.is_staff(who, index);
            assert_eq!(
                role == "organiser" || role == "jury",
                is_staff,
                "{who} is {role} of {index}"
            );
            assert_eq!(
                role == "team",
                self.state.plays(who, index),
                "{who} is {role} of {index}"
            );
            let mut ids = Map::new();
            for listing in contest
                .listings
                .iter()
                .filter(|_| is_staff || contest.phase != Phase::Upcoming)
            {
                let problem = &self.state.problems[listing.problem];
                let suffix = if problem.is_deleted { "@deleted" } else { "" };
                ids.insert(
                    problem.id_in(contest.tenant),
                    json!(problem.long_id().0 + suffix),
                );
            }
            assert_eq!(
                json!(view.problem_ids),
                Value::Object(ids),
                "the problems of {index} for {who}"
            );
            let overview = self.must(async {
                self.service().contest_problems(
                    &caller,
                    &contest.id,
                    View::Public,
                    &PageQuery::default(),
                )
            });
            for line in items(&overview["problems"]) {
                assert_eq!(
                    line["problemId"],
                    view.problem_ids[text(&line["id"])],
                    "the overview of {index}"
                );
            }
        }
    }

    pub(super) fn check_submissions(&self, who: usize) {
        let service = self.service();
        let caller = self.caller(who);
        for one in &self.state.submissions {
            let reads = self.allows(service.submission_sources(&caller, one.id));
            assert_eq!(
                reads,
                self.state.sees_source(who, one),
                "{who} reads {one:?}"
            );
            if reads && !self.state.may_see_testcases(who, one.problem) {
                let answer = service.testcase_file(&caller, one.id, None, 1, TestcaseFile::Answer);
                assert!(
                    !self.allows(answer),
                    "{who} reads a testcase through {one:?}"
                );
            }
            self.check_failed_testcase(who, one);
        }
    }

    fn check_failed_testcase(&self, who: usize, one: &Submission) {
        let caller = self.caller(who);
        let response = self
            .site
            .wait(self.service().failed_testcase(&caller, one.id));
        assert!(
            !matches!(response, Err(Refusal::Failed)),
            "a read has failed"
        );
        let is_shown = response.is_ok_and(|view| view.testcase.is_some());
        if !self.state.sees_failed_testcase(who, one) {
            assert!(!is_shown, "{who} reads the failed testcase of {one:?}");
            return;
        }
        let view = self.must(self.service().read_submission(&self.operator(), one.id));
        let has_failed = items(&view["runs"])
            .iter()
            .any(|run| run["verdict"] == "WA");
        // Only the version that judged has the testcase, and it may have been deleted.
        let versions = self.versions(one.problem);
        let used = &view["provenance"]["package"];
        let has_version = versions.iter().any(|hash| *used == hash.to_string());
        if view["status"] == "done" && has_version && self.site.is_judging() {
            assert_eq!(
                is_shown, has_failed,
                "{who} and the failed testcase of {one:?}"
            );
        }
        if is_shown {
            self.count("show a failed testcase");
        }
    }

    pub(super) fn check_new_contest(&self, id: &ContestId) {
        let service = self.service();
        let caller = self.operator();
        let audit = self.must(service.contest_audit(&caller, id, body(&json!({}))));
        assert_eq!(
            items(&audit["entries"]).len(),
            1,
            "a new contest has {audit}"
        );
        for (field, list) in [
            (
                "clarifications",
                self.must(service.clarifications(&caller, id)),
            ),
            (
                "rejudgings",
                self.must(service.rejudgings(&caller, Some(id), &PageQuery::default())),
            ),
            (
                "decisions",
                self.must(service.decisions(&caller, Some(id), None, &PageQuery::default())),
            ),
        ] {
            assert_eq!(list[field], json!([]), "a new contest has {field}");
        }
        let filter = SubmissionFilter {
            contest: Some(id.clone()),
            ..SubmissionFilter::default()
        };
        self.check_list(admin_of(OPERATOR), &filter, |_| false);
    }

    pub(super) fn check_problem_history(&self, problem: usize) {
        let id = self.state.problems[problem].long_id();
        let filter = SubmissionFilter {
            problem: Some(id),
            ..SubmissionFilter::default()
        };
        self.check_list(admin_of(OPERATOR), &filter, |it| it.problem == problem);
    }

    pub(super) fn check_user_history(&self, who: usize) {
        let Person { tenant, name, .. } = self.state.people[who];
        let filter = SubmissionFilter {
            user: Some(name.into()),
            ..SubmissionFilter::default()
        };
        self.check_list(who, &filter, |it| it.author == who);
        let caller = self.caller(admin_of(tenant));
        let query = body(&json!({}));
        let progress = self.must(self.service().user_progress(&caller, name, &query));
        for line in items(&progress["problems"]) {
            let name = text(&line["problem"]).rsplit('~').next().unwrap();
            let id = format!("{}~{name}", text(&line["problemOwner"]));
            let current = self.state.resolve(tenant, &id);
            let own = those(&self.state.submissions, |it| {
                it.author == who
                    && self.state.problems[it.problem].long_id().0 == id
                    && current.is_none_or(|current| current == it.problem)
            });
            let tries = body::<usize>(&line["attempts"]) + body::<usize>(&line["pending"]);
            assert!(tries <= own.len(), "{who} has inherited progress: {line}");
        }
    }

    fn check_list(
        &self,
        who: usize,
        filter: &SubmissionFilter,
        is_wanted: impl Fn(&Submission) -> bool,
    ) {
        let page = self.must(self.service().list_submissions(
            &self.caller(who),
            filter.clone(),
            &PageQuery::default().with_default_limit(200),
        ));
        let listed = items(&page["submissions"])
            .iter()
            .rev()
            .map(|it| text(&it["id"]).to_owned());
        let wanted = self
            .state
            .submissions
            .iter()
            .filter(|it| !it.is_gone && is_wanted(it));
        assert_eq!(
            Vec::from_iter(listed),
            Vec::from_iter(wanted.map(|it| it.id.to_string())),
            "{who} lists {filter:?}"
        );
    }
}
