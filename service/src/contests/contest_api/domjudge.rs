//! The extensions of the Contest API that the `submit` client of `DOMjudge` needs.

use std::sync::Arc;

use contests::contest_api::{Version, to_api_identifier};
use contests::{Phase, contest_api};
use judging::drafts::Source;
use judging::ids::{ContestId, TeamId};
use judging::submissions::SourceFile;
use sandboxes::languages::Language;
use serde_json::{Value, json};

use super::DraftWithSourceArchive;
use crate::{Caller, Refusal, Scope, Service};

/// The form with which the client submits.
#[derive(Default)]
pub struct SubmissionForm {
    pub problem: Option<String>,
    pub language: Option<String>,
    pub entry_point: Option<String>,
    pub team: Option<TeamId>,
    pub files: Vec<SourceFile>,
}

impl Service {
    /// Returns the running contests of the caller's teams, or else all that the caller may see. The
    /// client needs no option if there is only one.
    pub fn domjudge_contests(&self, caller: &Caller) -> Result<Value, Refusal> {
        caller.require_scope(Scope::Read)?;
        let contests = self.contests.registry.current();
        let now = self.now();
        let visible = contests.by_id.values().filter(|it| caller.watches(it));
        let (active, others): (Vec<_>, Vec<_>) = visible.partition(|it| {
            matches!(it.phase(now), Phase::Running | Phase::Frozen) && caller.team_in(it).is_some()
        });
        let listed = if active.is_empty() { others } else { active };
        let objects = listed.into_iter().map(|it| {
            let mut object =
                contest_api::contest_to_json(Version::V2023, it, caller.is_staff_of(it), now);
            object["shortname"] = json!(it.id);
            object
        });
        Ok(objects.collect())
    }

    /// Returns the languages that a contest allows. The client takes the first one with a file's
    /// extension, and rejects the list if one has no extension.
    pub fn domjudge_languages(&self, caller: &Caller, id: &ContestId) -> Result<Value, Refusal> {
        caller.require_scope(Scope::Read)?;
        let contest = self.visible_contest(caller, id)?;
        let catalogue = &self.contests.catalogue;
        let mut all: Vec<Arc<Language>> = match &contest.settings.languages[..] {
            [] => self.offered_languages().map(|it| it.language).collect(),
            names => names
                .iter()
                .filter_map(|it| catalogue.get(it).cloned())
                .collect(),
        };
        // A `.py` file is Python 3 if that is allowed, and only otherwise PyPy or an environment.
        all.sort_by_cached_key(|it| {
            catalogue
                .detect_by_file_names([it.source.default.as_str()])
                .is_none_or(|default| default.id != it.id)
        });
        let mut taken = Vec::from_iter(all.iter().map(|it| it.id.as_str()));
        let objects = all.iter().map(|it| {
            let id = to_api_identifier(&it.id);
            let default = it.source.default.rsplit_once('.').map(|(_, end)| end);
            let mut extensions = vec![&*id];
            for extension in it.extensions.iter().map(String::as_str).chain(default) {
                // The client ignores case, so `.C` would make C++ of `.c`.
                if !taken.iter().any(|it| it.eq_ignore_ascii_case(extension)) {
                    taken.push(extension);
                    extensions.push(extension);
                }
            }
            json!({"id": id, "name": it.name, "entry_point_required": false, "extensions": extensions})
        });
        Ok(objects.collect())
    }

    /// Returns the contest of a submission that the caller may see.
    pub fn contest_of_submission(&self, caller: &Caller, id: &str) -> Option<ContestId> {
        let (found, _) = self.find(caller, id.parse().ok()?).ok()?;
        found.submission.contest.clone()
    }

    /// Converts a form into a draft for [`Service::api_submit`].
    pub fn draft_from_domjudge_form(
        &self,
        caller: &Caller,
        id: &ContestId,
        form: SubmissionForm,
    ) -> Result<DraftWithSourceArchive, Refusal> {
        let contest = self.visible_contest(caller, id)?;
        let Some(problem) = form.problem.filter(|_| !form.files.is_empty()) else {
            return Err(Refusal::invalid("the form needs problem and code[]"));
        };
        let mut packed = self.empty_draft(caller, &contest, (problem, form.language, form.team))?;
        packed.draft.body.source = Source::Files(form.files);
        packed.draft.body.entry_point = form.entry_point;
        Ok(packed)
    }
}
