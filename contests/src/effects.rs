//! Warns of the fields of a request that have no effect on its contest, or that changed another.

use crate::{Contest, ContestBody, Schedule, Scoring, Team, TeamBody};

impl ContestBody {
    /// Returns the warnings about this request, which made `new`. `old` is the edited contest.
    #[must_use]
    pub fn warnings(&self, old: Option<&Contest>, new: &Contest) -> Vec<String> {
        let scoring = new.settings.scoring;
        let schedule = &new.schedule;
        let times = [
            &self.start_time,
            &self.end_time,
            &self.freeze_time,
            &self.thaw_time,
        ];
        let has_times = times.iter().any(|it| it.is_some()) || self.pauses.is_some();
        let had_pauses = old.is_some_and(|it| !it.schedule.pauses.is_empty());
        let had_thaw = old.and_then(|it| it.schedule.thaw);
        let all = [
            (
                self.window.is_some() && schedule.window > Some(schedule.elapsed(schedule.end)),
                "window is longer than the contest, so every clock ends with the contest",
            ),
            (
                self.penalty_minutes > Some(0)
                    && !matches!(scoring, Scoring::Icpc | Scoring::Atcoder),
                "penaltyMinutes has no effect under IOI rules",
            ),
            (
                scoring == Scoring::Icpc
                    && self.problems.iter().flatten().any(|it| it.points.is_some()),
                "the points of problems have no effect under ICPC rules",
            ),
            (
                self.scoring_version
                    .is_some_and(|asked| asked < new.settings.scoring_version),
                "scoringVersion has no effect, because the contest has a newer version",
            ),
            (
                self.time_zone.is_some() && !has_times,
                "timeZone has no effect, because it applies only to times in the same request",
            ),
            (
                self.thaw_time.is_some() && schedule.thaw.is_some() && schedule.freeze.is_none(),
                "thawTime has no effect, because the contest has no freeze",
            ),
            (
                self.pauses.is_none() && had_pauses && schedule.pauses.is_empty(),
                "the new startTime has removed the pauses",
            ),
            (
                self.thaw_time.is_none() && had_thaw.is_some() && had_thaw != schedule.thaw,
                "the new end has moved or removed thawTime",
            ),
        ];
        all.into_iter()
            .filter(|it| it.0)
            .map(|it| it.1.to_owned())
            .collect()
    }
}

impl TeamBody {
    /// Returns the warnings about this request, which made `team`.
    #[must_use]
    pub fn warnings(&self, team: &Team, schedule: &Schedule) -> Vec<String> {
        let is_own = |url: &String| {
            team.logo
                .as_ref()
                .is_some_and(|hash| url.contains(hash.as_str()))
        };
        let start = schedule.clock_of(team).span.map(|it| it.0);
        let all = [
            (
                self.logo.as_ref().is_some_and(|url| !is_own(url)),
                "logo has no effect; logos come from a contest package",
            ),
            (
                self.started_at.is_some() && team.started_at.is_some() && team.started_at != start,
                "startedAt has no effect, unless it lies within a contest that has a window",
            ),
            (
                self.extra_time.is_some() && schedule.cutoff.is_some() && !team.is_virtual,
                "all extra time was ended early; it runs again if the contest is extended",
            ),
        ];
        all.into_iter()
            .filter(|it| it.0)
            .map(|it| it.1.to_owned())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use judging::ids::Timestamp;
    use proptest::prelude::*;
    use proptest::sample::select;
    use serde_json::{Value, json};

    use super::*;

    const NOW: Timestamp = Timestamp(1_795_164_720_000);

    fn contest() -> Contest {
        let text = "id: a\nname: A\nstart_time: now+1:00:00\nduration: 5h\n\
            problems: [{id: p}]\nteams: [{id: t, organization: O}]\n";
        Contest::parse(text, NOW).unwrap()
    }

    fn edit(contest: &mut Contest, body: Value) -> Vec<String> {
        let body: ContestBody = serde_json::from_value(body).unwrap();
        let old = contest.clone();
        body.clone().apply(contest, NOW).unwrap();
        body.warnings(Some(&old), contest)
    }

    fn state(contest: &Contest) -> Value {
        let mut all = json!(contest.settings);
        let team = contest.teams.get(&"t".into()).unwrap();
        all["forkServer"] = json!(contest.settings.fork_server);
        all["others"] = json!(format!("{:?} {:?}", contest.schedule, contest.problems));
        all["team"] = json!({"name": team.name, "organization": team.organization,
            "location": team.location, "groups": team.groups, "status": team.status});
        all
    }

    /// The path of a field, and a value for it.
    fn change() -> impl Strategy<Value = (&'static str, Value)> {
        let of = |paths: &'static str| select(Vec::from_iter(paths.split(' ')));
        let texts = of("name formalName rules team/name team/organization team/location");
        let numbers = of("penaltyMinutes medals/gold medals/silver medals/bronze");
        let flags = of("public sampleOutputs forkServer openRegistration");
        prop_oneof![
            (texts, "[a-z]{1,9}").prop_map(|(path, it)| (path, json!(it))),
            (numbers, 0..99_u16).prop_map(|(path, it)| (path, json!(it))),
            (flags, any::<bool>()).prop_map(|(path, it)| (path, json!(it))),
            (of("languages team/groups"), "[a-z]").prop_map(|(path, it)| (path, json!([it]))),
            of("icpc ioi atcoder").prop_map(|it| ("scoring", json!(it))),
            of("full testcase").prop_map(|it| ("feedback", json!(it))),
            of("ranked unranked").prop_map(|it| ("team/status", json!(it))),
        ]
    }

    proptest! {
        #[test]
        fn an_edit_of_one_field_leaves_all_others(changes in prop::collection::vec(change(), 20)) {
            let mut contest = contest();
            let mut expected = state(&contest);
            for (path, value) in changes {
                edit(&mut contest, match path.split_once('/') {
                    Some(("team", field)) => json!({"teams": [{"id": "t", field: value}]}),
                    Some((outer, field)) => json!({outer: {field: value}}),
                    None => json!({path: value}),
                });
                *expected.pointer_mut(&format!("/{path}")).unwrap() = value;
                prop_assert_eq!(&state(&contest), &expected);
            }
        }
    }

    #[test]
    fn field_without_effect_gives_a_warning() {
        for (body, name) in [
            (
                json!({"scoring": "ioi", "penaltyMinutes": 5}),
                "penaltyMinutes",
            ),
            (json!({"problems": [{"id": "p", "points": 5}]}), "points"),
            (json!({"timeZone": "UTC"}), "timeZone"),
            (json!({"scoringVersion": 2}), "scoringVersion"),
            (json!({"thawTime": "2030-01-01T00:00:00Z"}), "thawTime"),
        ] {
            assert!(edit(&mut contest(), body).concat().contains(name), "{name}");
        }
        assert!(edit(&mut contest(), json!({"penaltyMinutes": 5})).is_empty());
    }
}
