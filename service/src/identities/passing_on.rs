//! Updates the references to a problem when it is created, deleted or withdrawn. Each function adds
//! to a transaction that has named the problem.

use std::sync::Arc;

use contests::records::PROBLEM_BINDING_RECORDS;
use contests::{Contest, Phase};
use judging::definitions::Visibility;
use judging::identities::{PROBLEM_ID_HOLDER_RECORDS, ProblemBinding};
use judging::ids::ProblemId;
use judging::records::Aggregate;
use store::SubmissionFilter;
use store::records::Transaction;

use super::listing::last_attempts;
use crate::{Refusal, Service};

impl Service {
    /// Gives a new problem an identity that nothing refers to yet. Returns warnings for its author.
    pub(crate) fn begin_identity(
        &self,
        tx: &mut Transaction,
        id: &ProblemId,
        asked: Option<Visibility>,
    ) -> Result<Vec<String>, Refusal> {
        let parts = &self.identities;
        let now = self.now();
        let holder = parts.store.problem_id_holder(id)?;
        let filter = SubmissionFilter {
            problem: Some(id.clone()),
            ..SubmissionFilter::default()
        };
        let mut was_used = !parts
            .store
            .list_submissions(&filter, None, 1)?
            .items
            .is_empty();
        // An upload can stand in for a configured directory that is broken, or that is gone while
        // a contest needs it.
        let mut is_repair = parts
            .library
            .load_report()
            .broken
            .iter()
            .any(|it| it.root.ends_with(id.as_str()));
        let mut warnings = Vec::new();
        for (contest, binding) in self.bind_references(tx, id)? {
            let is_meant =
                binding.problem == *id && binding.incarnation == Some(holder.incarnation);
            let is_unfinished = contest.phase(now) != Phase::Over && contest.has_problem(id);
            was_used |= is_meant;
            is_repair |= is_meant && is_unfinished;
            if !is_meant && is_unfinished && contest.tenant == self.owner_of(id) {
                warnings.push(self.offer_to_contest(tx, (&contest, &binding), id, asked)?);
            }
        }
        if was_used && !is_repair {
            tx.set(&PROBLEM_ID_HOLDER_RECORDS.key([id]), &holder.successor(now));
        }
        Ok(warnings)
    }

    /// Handles an unfinished contest that lists another problem under a new problem's name, and
    /// returns the warning. A file is read before its tenant can upload, so it may have meant the
    /// new problem rather than the operator's.
    fn offer_to_contest(
        &self,
        tx: &mut Transaction,
        (contest, binding): (&Arc<Contest>, &ProblemBinding),
        id: &ProblemId,
        asked: Option<Visibility>,
    ) -> Result<String, Refusal> {
        let name = ProblemId::from(id.name_seen_by_tenant(&contest.tenant));
        let store = &self.identities.store;
        let would_leak = asked == Some(Visibility::Private) && contest.is_open(self.now());
        let effect = if contest.file.is_none()
            || binding.problem == *id
            || would_leak
            || last_attempts(store, &contest.id, &contest.tenant)?.contains_key(&name)
        {
            "lists a different problem with this id, and does not get this one"
        } else {
            self.write_binding(tx, contest, &name, &self.binding_of(contest, id)?)?;
            "has this id in its file, and now uses this problem instead of the operator's"
        };
        Ok(format!("the contest {} {effect}", contest.id))
    }

    /// Ends the identity of a problem whose last version is being deleted.
    pub(crate) fn end_identity(&self, tx: &mut Transaction, id: &ProblemId) -> Result<(), Refusal> {
        self.bind_references(tx, id)?;
        let holder = self.identities.store.problem_id_holder(id)?;
        tx.set(
            &PROBLEM_ID_HOLDER_RECORDS.key([id]),
            &holder.successor(self.now()),
        );
        Ok(())
    }

    /// Takes a problem that stops being public from the contests of other tenants, except those
    /// that are running. Returns warnings for its owner.
    pub(crate) fn end_loans(
        &self,
        tx: &mut Transaction,
        id: &ProblemId,
    ) -> Result<Vec<String>, Refusal> {
        let mut running = 0;
        let mut upcoming = 0;
        let now = self.now();
        for (contest, binding) in self.bind_references(tx, id)? {
            let name = ProblemId::from(id.name_seen_by_tenant(&contest.tenant));
            let is_borrowed = contest.problem_entry(id).is_some_and(|it| !it.is_granted)
                && self.listed_problem(&contest, &name) == *id
                && (binding.lent || self.is_offered_to(&contest.tenant, id));
            if !is_borrowed || contest.phase(now) == Phase::Over {
                continue;
            }
            let lent = contest.is_open(now);
            *(if lent { &mut running } else { &mut upcoming }) += 1;
            self.write_binding(tx, &contest, &name, &ProblemBinding { lent, ..binding })?;
        }
        let all = [
            (running, "running", "keep this problem until they end"),
            (upcoming, "upcoming", "lose this problem"),
        ];
        let warning =
            |(count, phase, effect)| format!("{phase} contests of other tenants {effect}: {count}");
        Ok(all.into_iter().filter(|it| it.0 > 0).map(warning).collect())
    }

    /// Lends a problem that becomes public to the unfinished contests that list it, unless a
    /// contest hides it. Otherwise the owner's next contest would take it from them while they run.
    pub(crate) fn resume_loans(&self, tx: &mut Transaction, id: &ProblemId) -> Result<(), Refusal> {
        let now = self.now();
        let is_unfinished = |it: &Arc<Contest>| it.phase(now) != Phase::Over;
        if self.is_hidden_by_mistake(id, now)
            || self.exposure(id).is_embargoed(now)
            || self.contests_with(id).iter().any(is_unfinished)
        {
            return Ok(());
        }
        for (contest, binding) in self.bind_references(tx, id)? {
            let name = ProblemId::from(id.name_seen_by_tenant(&contest.tenant));
            if !binding.lent
                && is_unfinished(&contest)
                && contest.has_problem(id)
                && self.listed_problem(&contest, &name) == *id
            {
                self.write_binding(
                    tx,
                    &contest,
                    &name,
                    &ProblemBinding {
                        lent: true,
                        ..binding
                    },
                )?;
            }
        }
        Ok(())
    }

    /// Binds each name in a contest that could mean this id, and returns the bindings. A name that
    /// means nothing waits for its problem, unless the contest is final.
    fn bind_references(
        &self,
        tx: &mut Transaction,
        id: &ProblemId,
    ) -> Result<Vec<(Arc<Contest>, ProblemBinding)>, Refusal> {
        let parts = &self.identities;
        for aggregate in Aggregate::all_problem_usage_shards(id) {
            tx.add_read_dependency(aggregate)?;
        }
        let all = parts.registry.current();
        let mut found = Vec::new();
        for contest in all.by_id.values().chain(all.withheld.values()) {
            let name = ProblemId::from(id.name_seen_by_tenant(&contest.tenant));
            match contest.bindings.get(&name) {
                None if !contest.has_problem(id) => {}
                Some(known) if known.incarnation.is_some() => {
                    found.push((Arc::clone(contest), known.clone()))
                }
                _ => {
                    let meant = parts.library.problem_id_in_submissions(contest, &name);
                    let mut binding = self.binding_of(contest, &meant)?;
                    if binding.incarnation.is_some() || contest.schedule.finalised.is_some() {
                        binding.incarnation =
                            Some(parts.store.problem_id_holder(&meant)?.incarnation);
                        self.write_binding(tx, contest, &name, &binding)?;
                        found.push((Arc::clone(contest), binding));
                    }
                }
            }
        }
        Ok(found)
    }

    /// Changes a contest that was read before the transaction named it.
    fn write_binding(
        &self,
        tx: &mut Transaction,
        contest: &Arc<Contest>,
        name: &ProblemId,
        binding: &ProblemBinding,
    ) -> Result<(), Refusal> {
        let id = &contest.id;
        tx.add_write_dependency(Aggregate::contest(id))?;
        let all = self.identities.registry.current();
        let is_same = |it: &Arc<Contest>| {
            (&it.bindings, &it.schedule) == (&contest.bindings, &contest.schedule)
        };
        if !all.get(id).or(all.withheld.get(id)).is_some_and(is_same) {
            return Err(Refusal::Contended);
        }
        tx.set(&PROBLEM_BINDING_RECORDS.key([id, name]), binding);
        Ok(())
    }
}
