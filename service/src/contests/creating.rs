//! Creates, clones and deletes contests.
//!
//! Submissions and the accounts of judges refer to a contest by its id alone. A tenant's contests
//! therefore get a random suffix, and an id that submissions have used is never given out again.

use std::sync::Arc;

use contests::decisions::{PAUSES, PENALTIES};
use contests::records::{CONTEST_PARTS, FILE_STATES, OWNERS, writes};
use contests::{Contest, ContestBody, Schedule, Settings, Teams, check_id};
use judging::ids::ContestId;
use judging::records::Write;
use judging::tenants::OPERATOR;
use store::records::{RecordError, Records};

use super::records::{DELIVERED_BALLOONS, LOGOS, MESSAGES};
use super::views::ContestView;
use super::{Precondition, changes};
use crate::access::random;
use crate::views::times::{self, iso};
use crate::{Caller, Refusal, Service};

/// The most contests of one tenant.
const MAX_CONTESTS: usize = 10_000;
/// With its hyphen and the stem, an id has at most 36 characters.
const SUFFIX_CHARS: usize = 8;
const STEM_CHARS: usize = 27;

impl Service {
    /// Creates a contest.
    pub async fn create_contest(
        &self,
        caller: &Caller,
        body: ContestBody,
    ) -> Result<ContestView, Refusal> {
        self.may_organise(caller)?;
        if body.end_time.is_none() && body.duration.is_none() {
            return Err(Refusal::invalid("endTime or duration is missing"));
        }
        let blank = blank(caller.tenant.owner());
        self.create_from(caller, blank, body, "create").await
    }

    /// Creates a contest with the settings, length and problems of another one, and optionally its
    /// teams. `body` has the name, the start and whatever else differs.
    pub async fn clone_contest(
        &self,
        caller: &Caller,
        (id, with_teams): (&ContestId, bool),
        mut body: ContestBody,
    ) -> Result<ContestView, Refusal> {
        let mut copy = Contest::clone(&*self.organised(caller, id)?);
        let schedule = std::mem::take(&mut copy.schedule);
        let length = schedule.elapsed(schedule.end);
        let text = judging::times::format_reltime;
        if body.end_time.is_none() {
            body.duration.get_or_insert_with(|| text(length));
        }
        if let Some(freeze) = schedule.freeze.filter(|_| body.freeze_time.is_none()) {
            let frozen = length.saturating_sub(schedule.elapsed(freeze));
            body.freeze_duration.get_or_insert_with(|| text(frozen));
        }
        if !with_teams {
            copy.teams = Teams::default();
        }
        copy.file = None;
        self.create_from(caller, copy, body, "clone").await
    }

    /// Deletes a contest that is not running. Its submissions and its audit log are kept.
    pub async fn delete_contest(
        &self,
        caller: &Caller,
        id: &ContestId,
        expected: &Precondition,
    ) -> Result<(), Refusal> {
        let edit = self.begin_edit(caller, id, expected).await?;
        if edit.old.is_open(times::now()) {
            let sentence = "the contest is running; end it first".to_owned();
            return Err(Refusal::Conflict(sentence));
        }
        self.audit(caller, id, "delete", &edit.old.settings.name)
            .await?;
        self.contests.records.delete(&OWNERS.key([id])).await?;
        let (records, id) = (self.contests.records.clone(), id.clone());
        let deletions = self
            .blocking(move |_| Ok(deletions(&records, &id)))
            .await??;
        Ok(self.contests.records.write_all(deletions).await?)
    }

    /// Returns the contest of a tenant that was created with this requested id.
    pub(crate) fn contest_requested_as(&self, tenant: &str, id: &str) -> Option<Arc<Contest>> {
        let contests = self.contests.registry.current();
        let mut own = contests.by_id.values().filter(|it| it.tenant == tenant);
        own.find(|it| it.external_id.as_deref().unwrap_or(it.id.as_str()) == id)
            .cloned()
    }

    async fn create_from(
        &self,
        caller: &Caller,
        mut contest: Contest,
        body: ContestBody,
        action: &str,
    ) -> Result<ContestView, Refusal> {
        for (field, value) in [("name", &body.name), ("startTime", &body.start_time)] {
            value
                .as_ref()
                .ok_or_else(|| Refusal::invalid(format!("{field} is missing")))?;
        }
        if let Some(tenant) = body.tenant.as_ref().filter(|it| **it != contest.tenant) {
            if !caller.is_of(tenant) || tenant != OPERATOR && !self.access().has_tenant(tenant)? {
                return Err(Refusal::NoSuch("tenant"));
            }
            contest.tenant.clone_from(tenant);
        }
        let requested = body.id.clone();
        let original = Some(contest.id.clone()).filter(|it| !it.0.is_empty());
        body.apply(&mut contest, times::now())?;
        self.check_references(caller, None, &mut contest)?;
        let _turn = self.contests.turns.editing.lock().await;
        contest.id = self.new_id(caller, &contest, requested.as_deref())?;
        contest.external_id = requested.filter(|it| *it != contest.id.0);
        let detail = format!(
            "{} from {} to {}; problems: [{}]; teams: {}",
            contest.settings.name,
            iso(contest.schedule.start),
            iso(contest.schedule.end),
            changes::problems(&contest),
            contest.teams.len()
        );
        self.audit(caller, &contest.id, action, &detail).await?;
        if let Some(original) = original {
            self.copy_logos(&original, &contest).await?;
        }
        let [parts, head] = writes(None, &contest);
        // An interrupted creation or deletion may have left records under an id that is reused.
        let left = self
            .contests
            .records
            .deletions(&CONTEST_PARTS.below([&contest.id]))?;
        self.contests.records.write_all(left).await?;
        self.write_contest([parts, head]).await?;
        let stored = self.find_contest(&contest.id).ok_or(Refusal::NoContest)?;
        Ok(self.contest_view(caller, &stored))
    }

    pub(super) fn new_id(
        &self,
        caller: &Caller,
        contest: &Contest,
        requested: Option<&str>,
    ) -> Result<ContestId, Refusal> {
        let contests = self.contests.registry.current();
        if contests
            .by_id
            .values()
            .filter(|it| it.tenant == contest.tenant)
            .count()
            >= MAX_CONTESTS
        {
            let sentence = format!("a tenant can have at most {MAX_CONTESTS} contests");
            return Err(Refusal::Conflict(sentence));
        }
        let Some(requested) = requested else {
            return Ok(with_suffix(&contest.settings.name));
        };
        check_id("id", requested)?;
        if let Some(known) = self.contest_requested_as(&contest.tenant, requested) {
            let sentence = format!("there is such a contest already: {}", known.id);
            return Err(Refusal::Conflict(sentence));
        }
        if !caller.is_operator() {
            return Ok(with_suffix(requested));
        }
        let id = ContestId::from(requested);
        if contests.get(&id).is_some()
            || contests.withheld.contains_key(&id)
            || !self.contests.store.contest_entries(&id)?.is_empty()
            || !self.contests.store.kept_results(&id)?.is_empty()
        {
            let sentence = format!("the id {id} is or was in use; choose another one");
            return Err(Refusal::Conflict(sentence));
        }
        Ok(id)
    }
}

/// Returns a contest that has only its owner.
pub(super) fn blank(tenant: &str) -> Contest {
    Contest {
        id: "".into(),
        tenant: tenant.to_owned(),
        external_id: None,
        settings: Settings::default(),
        schedule: Schedule::default(),
        problems: Vec::new(),
        teams: Teams::default(),
        file: None,
    }
}

/// Returns a new id that starts with the letters and digits of `name`.
fn with_suffix(name: &str) -> ContestId {
    let words = name.split(|it: char| !it.is_ascii_alphanumeric());
    let stem = Vec::from_iter(words.filter(|word| !word.is_empty())).join("-");
    let stem = format!("{:.STEM_CHARS$}", stem.to_ascii_lowercase());
    let stem = Some(stem.trim_end_matches('-')).filter(|it| !it.is_empty());
    ContestId(format!(
        "{}-{}",
        stem.unwrap_or("contest"),
        random(SUFFIX_CHARS)
    ))
}

/// Returns the writes that delete what belonged to a contest.
fn deletions(records: &Records, id: &ContestId) -> Result<Vec<Write>, RecordError> {
    let mut all = records.deletions(&CONTEST_PARTS.below([id]))?;
    // The state of the file keeps an unchanged file from creating the contest again.
    let file = FILE_STATES.key([id]);
    all.retain(|it| it.key != file.text);
    all.extend(records.deletions(&MESSAGES.below([id]))?);
    all.extend(records.deletions(&DELIVERED_BALLOONS.below([id]))?);
    all.extend(records.deletions(&LOGOS.below([id]))?);
    // A pause that stayed would hold its submissions forever.
    all.extend(records.deletions(&PAUSES.below([id]))?);
    all.extend(records.deletions(&PENALTIES.below([id]))?);
    Ok(all)
}
