//! Writes the setup of a contest in the ICPC's contest package format, with the additional keys
//! that [`contests::imports`] reads.

use std::collections::HashSet;

use contests::{AffiliationDirectory, Contest, Scoring};
use judging::ids::Timestamp;
use judging::reserve::DiskSpaceCheckedFile;
use judging::times::format_reltime;
use serde_json::{Value, json};

use super::archive::Archive;
use crate::contests::records::LOGOS;
use crate::views::times::iso;
use crate::{Caller, Refusal, Scope, Service};

impl Service {
    /// Blocks.
    pub(super) fn add_setup(
        &self,
        zip: &mut Archive<DiskSpaceCheckedFile>,
        caller: &Caller,
        contest: &Contest,
    ) -> Result<(), Refusal> {
        let url = "https://ccs-specs.icpc.io/2023-06/contest_api";
        zip.add_json(
            "api.json",
            json!({"version": "2023-06", "version_url": url}),
        )?;
        zip.add_json("contest.json", settings(contest, self.now()))?;
        add_teams(zip, contest)?;
        for team in contest.teams.iter() {
            let Some(hash) = &team.logo else { continue };
            let key = LOGOS.key([&contest.id, hash]);
            if let Some(logo) = self.contests.records.get(&key)? {
                let extension = logo.media_type.trim_start_matches("image/");
                zip.add(
                    &format!("teams/{}/logo.{extension}", team.id),
                    &logo.bytes(),
                )?;
            }
        }
        self.add_problems(zip, caller, contest)
    }

    fn add_problems(
        &self,
        zip: &mut Archive<DiskSpaceCheckedFile>,
        caller: &Caller,
        contest: &Contest,
    ) -> Result<(), Refusal> {
        self.check_arrived(contest)?;
        let mut list = Vec::new();
        let mut missing = String::new();
        let mut used = HashSet::new();
        for (ordinal, listed) in contest.problems.iter().enumerate() {
            // An import cannot name owners, and two owners may use the same name.
            let mut id = listed
                .id
                .split_tenant_and_name()
                .map_or(listed.id.as_str(), |it| it.1)
                .to_owned();
            while !used.insert(id.clone()) {
                id += "-2";
            }
            let resolved = self.listed_problem(contest, &listed.id);
            let absolute = self.absolute_id(&resolved);
            let managed = self.managed_id(caller, &absolute.as_str().into(), Scope::Upload);
            match managed.and_then(|id| {
                self.required_package(caller, &id)?
                    .ok_or(Refusal::NoProblem)
            }) {
                Ok(package) => zip.add_problem(&format!("problems/{id}"), &package)?,
                Err(refusal) => missing += &format!("{} ({absolute}): {refusal}\n", listed.label),
            }
            // The time limit is in the package. Repeating it would make an import change that.
            let package = self.package(caller, &resolved);
            list.push(json!({
                "id": id,
                "label": listed.label,
                "name": package.as_ref().map_or(&id, |it| &it.name),
                "ordinal": ordinal,
                "rgb": listed.rgb,
                "color": listed.color,
                "points": listed.points,
                "test_data_count": package.as_ref().map(|it| it.testcases.len()),
            }));
        }
        if !missing.is_empty() {
            zip.add("missing-problems.txt", missing.as_bytes())?;
        }
        zip.add_json("problems.json", list.into())
    }
}

fn settings(contest: &Contest, now: Timestamp) -> Value {
    let settings = &contest.settings;
    let schedule = &contest.schedule;
    let duration = schedule.elapsed(schedule.end);
    let frozen = schedule
        .freeze
        .map(|at| duration.saturating_sub(schedule.elapsed(at)));
    // A past thaw may have been manual, and a copy of the contest must not repeat it by itself.
    let thaw = schedule.thaw.filter(|at| *at > now);
    json!({
        "id": contest.external_id.as_ref().unwrap_or(&contest.id.0),
        "name": settings.name,
        "formal_name": settings.formal_name,
        "start_time": iso(schedule.start),
        "duration": format_reltime(duration),
        "scoreboard_freeze_duration": frozen.map(format_reltime),
        "scoreboard_thaw_time": thaw.map(iso),
        "scoreboard_type": if settings.scoring == Scoring::Icpc { "pass-fail" } else { "score" },
        "penalty_time": settings.penalty(),
        "scoring": settings.scoring,
        "public": settings.public,
        "sample_outputs": settings.sample_outputs,
        "fork_server": settings.fork_server,
        "feedback": settings.feedback,
        "languages": settings.languages,
        "open_registration": settings.open_registration,
        "medals": settings.medals,
        "rules": settings.rules,
        "window": schedule.window.map(format_reltime),
        "max_tries": settings.max_tries,
        "scoreboard_visibility": settings.scoreboard_visibility,
        "virtual_participation": settings.virtual_participation,
    })
}

fn add_teams(zip: &mut Archive<DiskSpaceCheckedFile>, contest: &Contest) -> Result<(), Refusal> {
    let directory = AffiliationDirectory::new(&contest.teams);
    for (path, all) in [
        ("groups.json", directory.groups()),
        ("organizations.json", directory.organizations()),
    ] {
        zip.add_json(path, all.into_values().map(|(data, _)| data).collect())?;
    }
    let teams = contest.teams.in_insertion_order().into_iter().map(|team| {
        let mut data = directory.team_to_json(team);
        data["status"] = json!(team.status);
        data["room"] = json!(team.location);
        data["extra_time"] = json!(team.extra_time.map(format_reltime));
        data
    });
    zip.add_json("teams.json", teams.collect())
}
