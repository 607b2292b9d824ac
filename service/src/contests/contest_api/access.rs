//! The endpoints `access` and `account`, which describe the caller.

use contests::contest_api::{Version, to_api_identifier, without_nulls};
use contests::{Contest, Scoring};
use serde_json::{Value, json};

use super::objects::{Kind, Viewer};
use crate::{Caller, Refusal, Role, Scope, Service};

pub(super) fn access(
    service: &Service,
    caller: &Caller,
    contest: &Contest,
    viewer: &Viewer,
) -> Value {
    let may = |scope| caller.require_scope(scope).is_ok();
    let organises = service.organised(caller, &contest.id).is_ok();
    let competes = may(Scope::Submit) && caller.team_in(contest).is_some();
    let proxies = may(Scope::Submit) && viewer.is_staff && caller.rights.role >= Role::Service;
    let judges = may(Scope::Judge) && viewer.is_staff;
    let is_2023 = viewer.version == Version::V2023;
    let capabilities = [
        ("contest_start", organises),
        ("contest_thaw", organises),
        ("team_submit", competes),
        ("proxy_submit", proxies),
        ("admin_submit", proxies && judges && caller.is_operator()),
        ("team_clar", is_2023 && competes),
        ("post_clar", !is_2023 && (competes || judges)),
        ("proxy_clar", proxies),
        ("admin_clar", judges),
    ];
    let capabilities = Vec::from_iter(capabilities.iter().filter(|it| it.1).map(|it| it.0));
    let mut endpoints = Vec::from(Kind::ALL.map(|it| (it.name(), properties(it, contest, viewer))));
    if viewer.sees_scoreboard {
        endpoints.push(("scoreboard", vec!["time", "contest_time", "state", "rows"]));
    }
    endpoints.push(("event-feed", vec!["type", "id", "data", "token"]));
    let endpoints = endpoints
        .iter()
        .map(|(name, all)| json!({"type": name, "properties": all}));
    json!({"capabilities": capabilities, "endpoints": Vec::from_iter(endpoints)})
}

/// Returns the properties that a viewer's objects can have.
pub(super) fn properties(kind: Kind, contest: &Contest, viewer: &Viewer) -> Vec<&'static str> {
    let all = match kind {
        Kind::Contest => {
            "id name formal_name start_time countdown_pause_time duration penalty_time \
             scoreboard_freeze_duration scoreboard_thaw_time scoreboard_type"
        }
        Kind::State => "started frozen ended thawed finalized end_of_updates",
        Kind::JudgementTypes => "id name penalty solved",
        Kind::Languages => {
            "id name entry_point_required entry_point_name extensions compiler compiler.command \
             compiler.version runner runner.command runner.version"
        }
        Kind::Problems => {
            "id label name ordinal rgb color time_limit test_data_count max_score memory_limit \
             output_limit code_limit"
        }
        Kind::Groups => "id icpc_id name type",
        Kind::Organizations => {
            "id icpc_id name formal_name country url twitter_hashtag twitter_account logo"
        }
        Kind::Teams => "id icpc_id label name display_name organization_id group_ids hidden",
        Kind::Submissions => {
            "id language_id problem_id team_id time contest_time entry_point files"
        }
        Kind::Judgements => {
            "id submission_id judgement_type_id score start_time start_contest_time end_time \
             end_contest_time max_run_time"
        }
        Kind::Runs => "id judgement_id ordinal judgement_type_id time contest_time run_time",
        Kind::Clarifications => {
            "id from_team_id to_team_id to_team_ids reply_to_id problem_id text time contest_time"
        }
        Kind::Awards => "id citation team_ids",
    };
    let is_pass_fail = contest.settings.scoring == Scoring::Icpc;
    let version = viewer.version;
    let applies = |name: &&str| match *name {
        "penalty_time" => is_pass_fail,
        "score" | "max_score" => !is_pass_fail,
        "to_team_id" => version == Version::V2023,
        "to_team_ids" | "memory_limit" | "output_limit" | "code_limit" => version == Version::V2026,
        "max_run_time" => viewer.is_staff || viewer.team.is_some(),
        _ => true,
    };
    all.split(' ').filter(applies).collect()
}

pub(super) fn account(
    service: &Service,
    caller: &Caller,
    contest: &Contest,
) -> Result<Value, Refusal> {
    if caller.rights.role == Role::Public {
        return Err(Refusal::NoSuch("account"));
    }
    let name = caller.user.as_str();
    let team = caller.team_in(contest);
    let mut data =
        without_nulls(json!({"id": to_api_identifier(name), "username": name, "team_id": team}));
    data["type"] = json!(match caller.is_staff_of(contest) {
        true if service.require_organiser(caller).is_ok() => Some("admin"),
        true => Some("judge"),
        false => team.map(|_| "team"),
    });
    Ok(data)
}
