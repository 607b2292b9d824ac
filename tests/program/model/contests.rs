//! Operations on contests. Their times are hours away, so only an operation changes a phase.

use std::collections::BTreeMap;
use std::time::Duration;

use contests::ScheduleAction;
use gavel_service::contests::MemberChange;
use gavel_service::contests::views::ContestForm;
use gavel_service::views::times;
use judging::ids::{TeamId, Timestamp};
use serde_json::{Value, json};

use super::state::Phase::{Deleted, Final, Over, Running, Upcoming};
use super::state::{
    Contest, JUDGE, Listing, Name, OPERATOR, Phase, Right, TEAMS, admin_of, manages, those,
};
use super::world::{World, body, text};

const IDS: [Name; 3] = ["cup", "open", "quiz"];
const HOUR_MS: i64 = 3_600_000;

impl World {
    pub(super) fn create_contest(&mut self) -> Option<()> {
        let tenant = self.pick(&[OPERATOR, "acme", "acme", "birch"])?;
        let (who, phase, mut request) = self.plan_contest(tenant)?;
        let mut problems = vec![self.pick_listable(who)?, self.pick_listable(who)?];
        problems.dedup_by_key(|it| self.state.problems[*it].id_in(tenant));
        let is_public = self.one_in(2);
        let scoring = self.pick(&["icpc", "ioi", "ioi"])?;
        request["problems"] = problems.iter().map(|it| self.entry(tenant, *it)).collect();
        request["teams"] = json!(TEAMS.map(|id| json!({"id": id})));
        request["public"] = json!(is_public);
        request["scoring"] = json!(scoring);
        let detail = format!(
            "{} by {who}, {phase:?}: {request}",
            self.state.contests.len()
        );
        let caller = self.caller(who);
        let created = self.attempt(
            "create contest",
            &detail,
            self.service().create_contest(&caller, body(&request)),
        )?;
        let listings = problems.iter().map(|it| self.listing(who, *it)).collect();
        self.add_contest(Contest {
            id: text(&created["id"]).into(),
            tenant,
            phase,
            is_public,
            listings,
            teams: TEAMS.into(),
            members: BTreeMap::new(),
            final_rows: Value::Null,
        });
        Some(())
    }

    pub(super) fn clone_contest(&mut self) -> Option<()> {
        let (index, original) = self.pick_contest(&[Upcoming, Running, Over, Final])?;
        let (who, phase, request) = self.plan_contest(original.tenant)?;
        let detail = format!(
            "{index} as {} by {who}, {phase:?}",
            self.state.contests.len()
        );
        let caller = self.caller(who);
        let call = self
            .service()
            .clone_contest(&caller, (&original.id, true), body(&request));
        let id = text(&self.attempt("clone contest", &detail, call)?["id"]).into();
        let listings = original
            .listings
            .iter()
            .filter(|it| !self.state.problems[it.problem].is_deleted)
            .map(|it| self.listing(who, it.problem))
            .collect();
        self.add_contest(Contest {
            id,
            phase,
            is_public: false,
            listings,
            ..original
        });
        Some(())
    }

    /// Sends the list of problems again, perhaps without the last one, and with another one.
    pub(super) fn edit_listings(&mut self) -> Option<()> {
        let (
            index,
            Contest {
                tenant,
                phase,
                mut listings,
                ..
            },
        ) = self.pick_contest(&[Upcoming, Running, Over])?;
        let who = self.pick_organiser(tenant)?;
        let id_of = |problem: usize| self.state.problems[problem].id_in(tenant);
        let mut added = self.pick_listable(who).filter(|new| {
            // Only a long id replaces a problem, and that of another tenant has no longer form.
            let is_foreign = id_of(*new).contains('~');
            !listings
                .iter()
                .any(|it| it.problem == *new || is_foreign && id_of(it.problem) == id_of(*new))
        });
        if self.one_in(3) {
            listings.pop();
        } else if self.one_in(3) {
            added = None;
        }
        listings.retain(|it| Some(id_of(it.problem)) != added.map(id_of));
        let ids = listings.iter().map(|it| id_of(it.problem));
        let ids = ids.chain(added.map(|it| self.state.problems[it].long_id().0));
        let entries = Vec::from_iter(ids.map(|id| json!({"id": id})));
        self.patch("edit listings", who, index, &json!({"problems": entries}))?;
        for listing in &mut listings {
            if phase == Upcoming
                && self.state.problems[listing.problem].is_deleted
                && let Some(namesake) = self.state.resolve(tenant, &id_of(listing.problem))
                && self.state.was_given(who, namesake)
            {
                *listing = self.listing(who, namesake);
            }
        }
        listings.extend(added.map(|it| self.listing(who, it)));
        self.state.contests[index].listings = listings;
        Some(())
    }

    pub(super) fn edit_contest(&mut self) -> Option<()> {
        let (index, contest) = self.pick_contest(&[Upcoming, Running, Over, Final])?;
        let is_public = self.one_in(2);
        let teams = self.pick(&[&TEAMS[..], &TEAMS[..1], &TEAMS[1..]])?;
        let entries = Vec::from_iter(teams.iter().map(|id| json!({"id": id})));
        let request = json!({"public": is_public, "teams": entries});
        self.patch("edit contest", admin_of(contest.tenant), index, &request)?;
        let contest = &mut self.state.contests[index];
        contest.is_public = is_public;
        contest.teams = teams.iter().copied().collect();
        contest.members.retain(|_, team| teams.contains(team));
        Some(())
    }

    pub(super) fn add_member(&mut self) -> Option<()> {
        let (index, contest) = self.pick_contest(&[Upcoming, Running, Over, Final])?;
        let accounts = those(&self.state.people, |it| {
            it.has_account() && it.tenant == contest.tenant && it.name != JUDGE
        });
        let who = self.pick(&accounts)?;
        let team = self.pick(&TEAMS)?;
        let caller = self.caller(admin_of(contest.tenant));
        let id = TeamId::from(team);
        let name = self.state.people[who].name;
        let call =
            self.service()
                .change_member(&caller, (&contest.id, &id), name, MemberChange::Add);
        self.attempt("add member", &format!("{who} to {team} of {index}"), call)?;
        self.state.contests[index].members.insert(who, team);
        Some(())
    }

    pub(super) fn move_contest(&mut self) -> Option<()> {
        let (index, contest) = self.pick_contest(&[Upcoming, Running, Over])?;
        match contest.phase {
            Upcoming => return self.act("start", index, ScheduleAction::Start, Running),
            Running => return self.act("end", index, ScheduleAction::End, Over),
            _ => {}
        }
        let before = self.state.clone();
        self.act(
            "extend",
            index,
            ScheduleAction::Extend(Duration::from_hours(2)),
            Running,
        )?;
        for Listing { problem, right } in contest.listings {
            let is_kept =
                right == Right::Borrows && before.problems[problem].visibility == "public";
            let is_lent = is_kept || before.was_given(admin_of(contest.tenant), problem);
            self.state.set_loan(index, problem, is_lent);
        }
        Some(())
    }

    pub(super) fn finalise(&mut self) -> Option<()> {
        let (index, _) = self.pick(&self.state.submissions)?.entry?;
        match self.state.contests[index].phase {
            Running => self.act("end", index, ScheduleAction::End, Over)?,
            Over => {}
            _ => return None,
        }
        self.state.contests[index].final_rows = self.rows(index);
        self.act("finalise", index, ScheduleAction::Finalise, Final)
    }

    pub(super) fn reopen(&mut self) -> Option<()> {
        let (index, _) = self.pick_contest(&[Final])?;
        self.act("reopen", index, ScheduleAction::Reopen, Over)
    }

    pub(super) fn delete_contest(&mut self) -> Option<()> {
        let (index, contest) = self.pick_contest(&[Upcoming, Over])?;
        let caller = self.caller(admin_of(contest.tenant));
        let call = self.service().delete_contest(&caller, &contest.id);
        self.attempt("delete contest", &index.to_string(), call)?;
        self.state.contests[index].phase = Deleted;
        self.callers.take();
        Some(())
    }

    pub(super) fn announce(&mut self) -> Option<()> {
        let (index, contest) = self.pick_contest(&[Upcoming, Running])?;
        let caller = self.caller(admin_of(contest.tenant));
        let call = self
            .service()
            .announce(&caller, &contest.id, body(&json!({"text": "Hello"})));
        self.attempt("announce", &index.to_string(), call).map(drop)
    }

    pub(super) fn pick_contest(&self, phases: &[Phase]) -> Option<(usize, Contest)> {
        let index = self.pick(&those(&self.state.contests, |it| {
            phases.contains(&it.phase)
        }))?;
        Some((index, self.state.contests[index].clone()))
    }

    pub(super) fn pick_organiser(&self, tenant: Name) -> Option<usize> {
        self.pick(&[OPERATOR, tenant, tenant]).map(admin_of)
    }

    fn pick_listable(&self, who: usize) -> Option<usize> {
        let live = self.state.live_problems();
        let given = live
            .iter()
            .copied()
            .filter(|it| self.state.was_given(who, *it));
        self.prefer(&Vec::from_iter(given), &live)
    }

    /// Returns the author, the phase and the basic fields of a new contest.
    fn plan_contest(&self, tenant: Name) -> Option<(usize, Phase, Value)> {
        let (phase, hours) = self.pick(&[(Upcoming, 24), (Running, -1), (Running, -1)])?;
        let start = times::iso(Timestamp(times::now().0 + hours * HOUR_MS));
        // Only the operator gets exactly the requested id.
        let (who, id) = match self.pick_contest(&[Deleted]).filter(|_| !self.one_in(3)) {
            Some((_, deleted)) => (admin_of(OPERATOR), deleted.id.0),
            None => (self.pick_organiser(tenant)?, self.pick(&IDS)?.to_owned()),
        };
        let request =
            json!({"id": id, "name": id, "tenant": tenant, "startTime": start, "duration": "5h"});
        Some((who, phase, request))
    }

    fn entry(&self, tenant: Name, problem: usize) -> Value {
        let known = &self.state.problems[problem];
        let id = match self.state.resolve(tenant, known.name) == Some(problem) && !self.one_in(3) {
            true => known.name.to_owned(),
            false => known.long_id().0,
        };
        json!({"id": id, "points": self.one_in(3).then_some(10)})
    }

    /// Describes a listing that the server has just accepted.
    fn listing(&self, who: usize, problem: usize) -> Listing {
        let known = &self.state.problems[problem];
        assert!(
            !known.is_deleted && self.state.was_given(who, problem),
            "{who} has listed {known:?}"
        );
        let right = if manages(who, known.owner) {
            Right::Controls
        } else {
            Right::Borrows
        };
        Listing { problem, right }
    }

    fn add_contest(&mut self, contest: Contest) {
        if self.state.contests.iter().any(|it| it.id == contest.id) {
            self.count("re-create contest");
        }
        self.check_new_contest(&contest.id);
        self.state.contests.push(contest);
    }

    fn patch(&self, what: Name, who: usize, contest: usize, request: &Value) -> Option<Value> {
        let caller = self.caller(who);
        let id = &self.state.contests[contest].id;
        let call = self
            .service()
            .edit_contest(&caller, id, ContestForm::WITH_TEAMS, body(request));
        self.attempt(what, &format!("{contest} by {who}: {request}"), call)
    }

    fn act(&mut self, what: Name, index: usize, action: ScheduleAction, next: Phase) -> Option<()> {
        let contest = &self.state.contests[index];
        let caller = self.caller(admin_of(contest.tenant));
        let call = self.service().apply_schedule_action(
            &caller,
            &contest.id,
            ContestForm::WITH_TEAMS,
            action,
        );
        self.attempt(what, &index.to_string(), call)?;
        self.state.contests[index].phase = next;
        Some(())
    }
}
