//! Builds the sections with a contest's times, problems, teams and awards.

use std::collections::{BTreeSet, HashMap};

use actors::scoreboard::{ScoreboardTable, View};
use contests::contest_api::{FIRST_TO_SOLVE, Version, seconds, to_api_identifier, without_nulls};
use contests::logos::Logo;
use contests::{AffiliationDirectory, Contest, Phase, Scoring, Team, contest_api};
use judging::audiences::Audience::{self, Owner, Public, Staff};
use judging::ids::{TenantId, Timestamp};
use judging::packages::ProblemPackage;
use judging::verdicts::Verdict;
use sandboxes::languages::Language;
use serde_json::{Value, json};

use super::objects::{Kind, Object};
use crate::contests::full_scores::FullScores;
use crate::contests::records::LOGOS;
use crate::problems::title;
use crate::submissions::draft::source_bytes;
use crate::{Caller, Refusal, Rights, Role, Service};

const JUDGEMENT_TYPES: [(Verdict, &str); 8] = [
    (Verdict::Ac, "Accepted"),
    (Verdict::Wa, "Wrong Answer"),
    (Verdict::Tle, "Time Limit Exceeded"),
    (Verdict::Mle, "Memory Limit Exceeded"),
    (Verdict::Ole, "Output Limit Exceeded"),
    (Verdict::Rte, "Run-Time Error"),
    (Verdict::Ce, "Compile Error"),
    (Verdict::Je, "Judging Error"),
];

/// The file reference of each logo that was read, without `href`. The API does not allow WebP.
pub(super) type Logos = HashMap<String, Option<Value>>;

/// Returns the contest and its state, without `end_of_updates`, which must come last in the feed.
pub(super) fn times(contest: &Contest, now: Timestamp) -> Vec<Object> {
    let forms = |version| {
        [(false, Public..=Owner), (true, Staff..=Staff)].map(|(is_staff, audiences)| {
            let data = contest_api::contest_to_json(version, contest, is_staff, now);
            Object::single(Kind::Contest, data)
                .only_in(version)
                .seen_by(audiences)
        })
    };
    let mut state = contest_api::contest_state_to_json(&contest.schedule, now);
    state["end_of_updates"] = Value::Null;
    let mut objects = Version::ALL.map(forms).concat();
    objects.push(Object::single(Kind::State, state));
    objects
}

/// Returns the judgement types, languages and problems. `used` has the languages of submissions.
pub(super) fn problems(
    service: &Service,
    contest: &Contest,
    used: &BTreeSet<String>,
    now: Timestamp,
) -> Vec<Object> {
    let mut objects = Vec::from(JUDGEMENT_TYPES.map(|(id, name)| {
        let penalty = id.is_penalised();
        let solved = id == Verdict::Ac;
        let data = json!({"id": id, "name": name, "penalty": penalty, "solved": solved});
        Object::new(Kind::JudgementTypes, id.code(), data)
    }));
    objects.extend(languages(service, contest, used.clone()));
    let has_started = contest.phase(now) != Phase::Before;
    for audience in [Public, Owner, Staff]
        .into_iter()
        .filter(|it| has_started || *it == Staff)
    {
        let view = if audience == Staff {
            View::Jury
        } else {
            View::Public
        };
        let full = FullScores::of(service, contest, view);
        let reader = representative(contest, audience);
        for (ordinal, listed) in contest.problems.iter().enumerate() {
            let id = service.listed_problem(contest, &listed.id);
            let is_shown = audience == Staff && listed.is_granted
                || audience == Owner && contest.is_open(now) && service.is_guaranteed(contest, &id)
                || service.shows(&reader, &id);
            let package = service.contests.library.get(&id).filter(|_| is_shown);
            let forms = problem(service, contest, ordinal, package.as_deref(), &full);
            objects.extend(forms.map(|it| it.seen_by(audience..=audience)));
        }
    }
    objects
}

/// Returns the caller whose access to a package decides what an audience learns about it.
fn representative(contest: &Contest, audience: Audience) -> Caller {
    let rights = match audience {
        Public if contest.settings.public => return visitor(),
        Public => Role::User.into(),
        Owner => Rights {
            team: contest.teams.iter().next().map(|it| it.id.to_string()),
            ..Rights::from(Role::Team)
        },
        _ => Role::Admin.into(),
    };
    Caller::new(TenantId::named(&contest.tenant), "".into(), rights)
}

fn visitor() -> Caller {
    Caller::new("".into(), "".into(), Role::Public.into())
}

/// Returns a problem in each version.
fn problem(
    service: &Service,
    contest: &Contest,
    ordinal: usize,
    package: Option<&ProblemPackage>,
    full: &FullScores<'_>,
) -> [Object; 2] {
    let listed = &contest.problems[ordinal];
    let id = to_api_identifier(listed.id.as_str());
    let max_score = full.points(listed, full.scale(listed, package).unwrap_or_default());
    Version::ALL.map(|version| {
        let mut data = json!({
            "id": id,
            "label": listed.label,
            "name": listed.id,
            "ordinal": ordinal,
            "rgb": listed.rgb,
            "color": listed.color,
            "test_data_count": 0,
            "max_score": max_score.filter(|_| contest.settings.scoring != Scoring::Icpc),
        });
        if let Some(package) = package {
            describe_package(service, version, package, &mut data);
        }
        Object::new(Kind::Problems, &id, without_nulls(data)).only_in(version)
    })
}

fn describe_package(
    service: &Service,
    version: Version,
    package: &ProblemPackage,
    data: &mut Value,
) {
    data["name"] = json!(title(package));
    data["test_data_count"] = json!(package.testcases.len());
    data["time_limit"] = json!(service.contests.library.time_limit(package).map(seconds));
    if version == Version::V2026 {
        data["memory_limit"] = json!(service.shown_memory_bytes(package).div_ceil(1 << 20));
        data["output_limit"] = json!(package.limits.output_bytes.div_ceil(1 << 20));
        data["code_limit"] =
            json!(source_bytes(Some(package), service.contests.default_bounds) >> 10);
    }
}

fn languages(service: &Service, contest: &Contest, mut ids: BTreeSet<String>) -> Vec<Object> {
    let catalogue = &service.contests.catalogue;
    let allowed = &contest.settings.languages;
    ids.extend(
        allowed
            .iter()
            .filter_map(|name| Some(catalogue.get(name)?.id.clone())),
    );
    if allowed.is_empty() {
        ids.extend(service.offered_languages().map(|it| it.language.id.clone()));
    }
    let object = |name: &String| {
        let id = to_api_identifier(name);
        let known = catalogue.get(name);
        let version = service.offered_language(name).and_then(|it| it.version);
        let extensions = known.iter().flat_map(|it| &it.extensions);
        let data = json!({
            "id": id,
            "name": known.map_or(name, |it| &it.name),
            // Gavel detects the entry point.
            "entry_point_required": false,
            "extensions": Vec::from_iter(extensions.map(|it| it.trim_start_matches('.'))),
            "compiler": known.and_then(|it| command(it, &it.compile.first()?.args, version.as_deref())),
            "runner": known.and_then(|it| command(it, &it.run.args, version.as_deref())),
        });
        Object::new(Kind::Languages, &id, without_nulls(data))
    };
    ids.iter().map(object).collect()
}

/// Names the program of the toolchain that a command starts, if it starts one.
fn command(language: &Language, args: &[String], version: Option<&str>) -> Option<Value> {
    let candidates = language
        .programs
        .get(args.first()?.trim_matches(['{', '}']))?;
    Some(without_nulls(json!({
        "command": candidates.first()?.rsplit('/').next()?,
        "version": version.filter(|_| args.first() == language.version.args.first()),
    })))
}

/// Returns the groups, organisations and teams.
pub(super) fn teams(
    service: &Service,
    contest: &Contest,
    logos: &mut Logos,
) -> Result<Vec<Object>, Refusal> {
    let directory = AffiliationDirectory::new(&contest.teams);
    let mut objects = Vec::new();
    for (id, (data, members)) in directory.groups() {
        objects.push(shown_with(Object::new(Kind::Groups, &id, data), &members));
    }
    for (id, (mut data, members)) in directory.organizations() {
        let form = |data: &Value| shown_with(Object::new(Kind::Organizations, &id, data), &members);
        let plain = form(&data);
        if let Some(logo) = logo(service, contest, &members, logos)? {
            data["logo"] = logo;
        }
        // The address of a logo names a team, which may be hidden from the other members.
        if contest.settings.scoreboard_visibility.is_everyone() && contest.schedule.window.is_none()
        {
            objects.push(form(&data));
        } else {
            let least = if plain.is_for(Public) { Public } else { Owner };
            objects.extend([
                plain.seen_by(least..=Owner),
                form(&data).seen_by(Staff..=Staff),
            ]);
        }
    }
    for team in contest
        .teams
        .in_insertion_order()
        .into_iter()
        .filter(|it| !it.is_virtual)
    {
        objects.push(team_object(&directory, team));
    }
    Ok(objects)
}

/// Returns the objects that [`teams`] has gained at its end since `old`, or `None` if others may
/// differ. That covers the frequent changes: a team registers itself, or starts its clock.
pub(super) fn appended_teams(old: &Contest, new: &Contest) -> Option<Vec<Object>> {
    let (had, has) = (&old.teams, &new.teams);
    if !new.has_same_setup(old)
        || had.organizations != has.organizations
        || had.groups != has.groups
    {
        return None;
    }
    let is_appended = |it: &Team| {
        it.position >= had.next_position() && it.organization.is_none() && it.groups.is_empty()
    };
    let mut added: Vec<&Team> = Vec::new();
    for change in has.changes_since(had) {
        match change {
            [None, Some(team)] if is_appended(team) => added.push(team),
            [Some(one), Some(other)]
                if one.without_private_fields() == other.without_private_fields() => {}
            _ => return None,
        }
    }
    added.retain(|it| !it.is_virtual);
    added.sort_by_key(|it| it.position);
    let directory = AffiliationDirectory::new(has);
    Some(
        added
            .into_iter()
            .map(|it| team_object(&directory, it))
            .collect(),
    )
}

fn team_object(directory: &AffiliationDirectory<'_>, team: &Team) -> Object {
    let object = Object::new(Kind::Teams, team.id.as_str(), directory.team_to_json(team));
    shown_with(object, &[team])
}

/// Shows an object only to those who see one of these teams.
fn shown_with(object: Object, teams: &[&Team]) -> Object {
    let object = object.owned_by(teams.iter().map(|it| it.id.clone()));
    match teams.iter().any(|it| it.status.is_public()) {
        true => object,
        false => object.seen_by(Owner..=Staff),
    }
}

/// Returns the logo of an organisation, which is that of its first public team with one.
fn logo(
    service: &Service,
    contest: &Contest,
    members: &[&Team],
    logos: &mut Logos,
) -> Result<Option<Value>, Refusal> {
    for team in members.iter().filter(|it| it.status.is_public()) {
        let Some(hash) = &team.logo else { continue };
        if !logos.contains_key(hash) {
            let logo = service
                .contests
                .records
                .get(&LOGOS.key([&contest.id, hash]))?;
            logos.insert(hash.clone(), logo.and_then(file_reference));
        }
        if let Some(mut file) = logos[hash].clone() {
            let href = format!("contests/{}/teams/{}/logo?v={hash}", contest.id, team.id);
            file["href"] = href.into();
            return Ok(Some(json!([file])));
        }
    }
    Ok(None)
}

fn file_reference(logo: Logo) -> Option<Value> {
    let [width, height] = logo.size()?;
    let filename = match logo.media_type.as_str() {
        "image/png" => "logo.png",
        "image/jpeg" => "logo.jpg",
        _ => return None,
    };
    Some(json!({"filename": filename, "mime": logo.media_type, "width": width, "height": height}))
}

/// Returns the awards of one view of the scoreboard, which may be newer than `contest`.
pub(super) fn awards(contest: &Contest, table: &ScoreboardTable) -> Vec<Object> {
    let all = Vec::from_iter(table.standings.award_candidates(&table.contest));
    let rows = all.iter();
    let rows = Vec::from_iter(rows.filter(|row| contest.teams.get(&row.team_id).is_some()));
    let mut awards = contest_api::awards(&table.contest, &rows);
    if table.view == View::Public && table.phase == Phase::Before {
        awards.retain(|it| !it.id.starts_with(FIRST_TO_SOLVE));
    }
    let objects = awards.iter().map(|award| {
        Object::new(Kind::Awards, &award.id, json!(award)).seen_by(match table.view {
            View::Jury => Staff..=Staff,
            View::Public => Public..=Owner,
        })
    });
    objects.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_last_team_without_affiliations_is_appended() {
        let text = "{id: c, start_time: now, duration: 2h, problems: [{id: p}], teams: [{id: a}]}";
        let old = Contest::parse(text, Timestamp(0)).unwrap();
        let appended = |id: &str, change: fn(&mut Team)| {
            let mut new = old.clone();
            let known = old.teams.get(&id.into());
            let mut team = known.map_or_else(|| Team::new(id.into(), 9), |it| Team::clone(it));
            change(&mut team);
            new.teams.put(team);
            appended_teams(&old, &new).map(|it| it.len())
        };
        assert_eq!(appended("b", |_| {}), Some(1));
        assert_eq!(appended("b", |it| it.is_virtual = true), Some(0));
        assert_eq!(appended("b", |it| it.position = 0), None);
        assert_eq!(appended("b", |it| it.groups.push("g".into())), None);
        assert_eq!(
            appended("a", |it| it.started_at = Some(Timestamp(1))),
            Some(0)
        );
        assert_eq!(appended("a", |it| it.name.push('x')), None);
    }
}
