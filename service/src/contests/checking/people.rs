//! Checks the teams and accounts of a contest.

use std::collections::{BTreeSet, HashMap, HashSet};

use actors::scoreboard::View;
use contests::{Contest, Team, TeamStatus};
use judging::ids::TeamId;

use super::Severity::{Error, Warning};
use super::{Check, NAMED, TeamReadiness};
use crate::access::EnabledAccount;
use crate::views::times::iso;
use crate::{Refusal, Role, Service};

impl Service {
    /// Returns those of some teams that no contest of the tenant has or would admit.
    pub(crate) fn unknown_teams(
        &self,
        tenant: &str,
        mut teams: BTreeSet<TeamId>,
    ) -> Result<BTreeSet<TeamId>, Refusal> {
        let contests = self.contests.registry.current();
        let withheld = contests
            .withheld
            .values()
            .filter(|contest| contest.tenant == tenant);
        for contest in contests.of_tenant(tenant).chain(withheld) {
            if contest.settings.open_registration {
                teams.clear();
            }
            for known in contest.teams.find_all(teams.iter())? {
                teams.remove(&known.id);
            }
        }
        Ok(teams)
    }

    /// Says why teams of a contest's file were not added.
    pub(in crate::contests) fn refused_file_teams(&self, contest: &Contest) -> Vec<String> {
        let Some(file) = self.contests.registry.files().valid.get(&contest.id) else {
            return Vec::new();
        };
        let removed = contest.teams.removed.values();
        let teams = removed.filter_map(|team| file.contest.teams.get(&team.id));
        let errors = teams.filter_map(|it| contest.teams.check_id_reuse(it).err());
        errors
            .take(NAMED)
            .map(|it| format!("a team of the file is left out: {it}"))
            .collect()
    }

    /// Describes the first teams whose id has another name in another contest of the tenant, and
    /// is the tenant-wide team of an account. That account can play for both.
    fn reused_team_ids(
        &self,
        contest: &Contest,
        accounts: &[&EnabledAccount],
    ) -> Result<Vec<String>, Refusal> {
        let tenant_wide = accounts
            .iter()
            .filter_map(|account| account.rights.team.as_deref());
        let mut shared = BTreeSet::from_iter(tenant_wide.map(TeamId::from));
        shared.retain(|id| contest.teams.get(id).is_some());
        let contests = self.contests.registry.current();
        let mut others = Vec::from_iter(contests.of_tenant(&contest.tenant));
        others.sort_by(|one, other| one.id.cmp(&other.id));
        let mut reused = Vec::new();
        for other in others.into_iter().filter(|other| other.id != contest.id) {
            for theirs in other.teams.find_all(shared.iter())? {
                if let Some(ours) = contest.teams.get(&theirs.id)
                    && ours.name.to_lowercase() != theirs.name.to_lowercase()
                {
                    reused.push(format!(
                        "the team id {} means {} here and {} in {}; both have the same accounts",
                        ours.id, ours.name, theirs.name, other.id
                    ));
                }
                if reused.len() == NAMED {
                    return Ok(reused);
                }
            }
        }
        Ok(reused)
    }
}

impl Check<'_> {
    pub(super) fn people(&mut self) -> Result<Vec<TeamReadiness>, Refusal> {
        let service = self.service;
        let contest = self.contest;
        let caller = self.caller;
        let mut teams = Vec::from_iter(
            contest
                .teams
                .in_insertion_order()
                .into_iter()
                .map(|it| &**it),
        );
        teams.retain(|it| it.status != TeamStatus::Disqualified);
        if teams.is_empty() && !contest.settings.open_registration {
            self.add(Error, "no_teams", "the contest has no teams");
        }
        for message in service.refused_file_teams(contest) {
            self.add(Error, "team_id_reused", message);
        }
        let mut seen = HashSet::new();
        let twice = teams
            .iter()
            .filter(|it| !seen.insert(it.name.to_lowercase()));
        let twice = Vec::from_iter(twice.map(|it| it.name.clone()));
        self.add_list(
            Warning,
            "duplicate_team_name",
            "several teams have the name",
            &twice,
        );
        let accounts = service.access().accounts_around(caller, contest)?;
        let (own, foreign): (Vec<_>, Vec<_>) =
            accounts.iter().partition(|it| it.tenant == contest.tenant);
        let readiness = self.readiness(&teams, &own)?;
        if service.access().is_authentication_disabled()? {
            let message = "the server has no accounts, so everybody is an operator who sees all \
                secrets and can submit for any team; run gavel admin init with its --data";
            self.add(Warning, "no_accounts", message);
        } else {
            self.accounts(&readiness, &own, &foreign)?;
        }
        Ok(readiness)
    }

    fn readiness(
        &self,
        teams: &[&Team],
        accounts: &[&EnabledAccount],
    ) -> Result<Vec<TeamReadiness>, Refusal> {
        let mut by_team = HashMap::<_, Vec<_>>::new();
        for account in accounts {
            let team = account.rights.team_for(Some(&account.id), self.contest);
            by_team.entry(team).or_default().push(account);
        }
        let board = self
            .service
            .contests
            .boards
            .snapshot(&self.contest.id, View::Jury);
        let board = board.ok_or_else(|| self.service.no_board(&self.contest.id));
        // A contest that is withheld has no scoreboard.
        let board = match board {
            Err(Refusal::NoContest) => None,
            board => Some(board?),
        };
        let lines = board.iter().flat_map(|it| it.table.standings.all.rows());
        let submitted: HashSet<_> = lines
            .filter(|it| !it.results.cells.is_empty())
            .map(|it| &it.team.id)
            .collect();
        let describe = |team: &&Team| {
            let accounts = by_team.get(&Some(team.id.clone()));
            let accounts = accounts.into_iter().flatten();
            TeamReadiness {
                id: team.id.to_string(),
                name: team.name.clone(),
                location: team.location.clone(),
                signed_in_at: accounts
                    .clone()
                    .filter_map(|it| it.signed_in_at)
                    .max()
                    .map(iso),
                accounts: accounts.map(|it| it.name.clone()).collect(),
                submitted: submitted.contains(&team.id),
            }
        };
        Ok(teams.iter().map(describe).collect())
    }

    fn accounts(
        &mut self,
        teams: &[TeamReadiness],
        own: &[&EnabledAccount],
        foreign: &[&EnabledAccount],
    ) -> Result<(), Refusal> {
        let service = self.service;
        let contest = self.contest;
        let lacking = teams
            .iter()
            .filter(|it| it.accounts.is_empty() && !it.submitted);
        let lacking = Vec::from_iter(lacking.map(|it| it.id.clone()));
        let what = "these teams have no account, so only a service or a JWT can submit for them";
        self.add_list(Warning, "team_without_account", what, &lacking);
        let elsewhere = Vec::from_iter(own.iter().filter_map(|account| {
            let team = account.rights.team_for(Some(&account.id), contest)?;
            contest
                .teams
                .get(&team)
                .is_none()
                .then_some((&account.name, team))
        }));
        let ids = elsewhere.iter().map(|(_, team)| team.clone());
        let unknown = service.unknown_teams(&contest.tenant, ids.collect())?;
        let stray = elsewhere
            .iter()
            .filter(|(_, team)| unknown.contains(team))
            .map(|(name, team)| format!("{name} (team {team})"));
        let what = "the teams of these accounts are in no contest";
        self.add_list(
            Warning,
            "account_without_team",
            what,
            &Vec::from_iter(stray),
        );
        let judges = |it: &EnabledAccount| {
            it.rights.role == Role::Judge && it.rights.judge_of.contains(&contest.id.0)
        };
        let lacking: HashSet<_> = lacking.iter().collect();
        let plays = |it: &EnabledAccount| {
            it.rights
                .team
                .as_ref()
                .is_some_and(|it| lacking.contains(it))
        };
        let misplaced = foreign.iter().filter(|it| judges(it) || plays(it));
        let misplaced = Vec::from_iter(misplaced.map(|it| format!("{}/{}", it.tenant, it.name)));
        let what = format!("these accounts are not of the tenant {}", contest.tenant);
        self.add_list(Warning, "account_in_other_tenant", &what, &misplaced);
        if !own.iter().any(|it| judges(it)) {
            let message = "no account judges the contest, so only organisers can answer questions";
            self.add(Warning, "no_judge", message);
        }
        if teams.iter().any(|it| !it.accounts.is_empty()) && self.caller.rights.role > Role::Judge {
            for message in service.reused_team_ids(contest, own)? {
                self.add(Warning, "team_id_reused", message);
            }
        }
        Ok(())
    }
}
