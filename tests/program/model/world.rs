//! The server and the model of one seed, and what all operations share.

use std::cell::RefCell;
use std::collections::BTreeMap;

use actors::admission::LimitPolicy;
use gavel_service::access::Credentials;
use gavel_service::{Caller, Refusal, Service};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::site::Site;
use super::state::{OPERATOR, State, admin_of};
use super::storage::Backup;
use crate::common::random::Random;

/// Returns `None` if there is nothing to apply it to, or if the server refuses.
pub(super) type Operation = fn(&mut World) -> Option<()>;

pub(super) struct World {
    pub(super) site: Site,
    pub(super) state: State,
    pub(super) backup: Option<Backup>,
    pub(super) steps: RefCell<Vec<String>>,
    pub(super) successes: RefCell<Vec<&'static str>>,
    /// A cache. Whatever changes accounts or their rights clears it.
    pub(super) callers: RefCell<BTreeMap<usize, Caller>>,
    random: RefCell<Random>,
}

/// Converts JSON into the body or the query of a request.
pub(super) fn body<T: DeserializeOwned>(json: &Value) -> T {
    serde_json::from_value(json.clone()).unwrap()
}

#[track_caller]
pub(super) fn items(json: &Value) -> &[Value] {
    json.as_array().unwrap()
}

#[track_caller]
pub(super) fn text(json: &Value) -> &str {
    json.as_str().unwrap()
}

impl World {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            site: Site::new(),
            state: State::default(),
            backup: None,
            callers: RefCell::default(),
            steps: RefCell::default(),
            successes: RefCell::default(),
            random: RefCell::new(Random::new(seed)),
        }
    }

    /// Draws operations until one applies, and checks the invariants.
    pub(super) fn step(&mut self, operations: &[(usize, Operation)]) {
        let weighted = operations
            .iter()
            .flat_map(|(weight, it)| vec![*it; *weight]);
        let weighted = Vec::from_iter(weighted);
        let before = self.steps.borrow().len();
        let old = self.state.clone();
        while self.steps.borrow().len() == before {
            let operation = self.pick(&weighted).unwrap();
            operation(self);
        }
        self.await_verdicts();
        self.check_step(&old);
    }

    pub(super) fn pick<T: Clone>(&self, all: &[T]) -> Option<T> {
        all.get(self.random.borrow_mut().below(all.len())).cloned()
    }

    /// Usually picks from `preferred`, which leads to rarer states.
    pub(super) fn prefer<T: Clone>(&self, preferred: &[T], all: &[T]) -> Option<T> {
        self.pick(preferred)
            .filter(|_| !self.one_in(4))
            .or_else(|| self.pick(all))
    }

    pub(super) fn one_in(&self, times: usize) -> bool {
        self.random.borrow_mut().below(times) == 0
    }

    pub(super) fn service(&self) -> &std::sync::Arc<Service> {
        self.site.service()
    }

    /// Authenticates a person, and lifts their rate limits.
    pub(super) fn caller(&self, who: usize) -> Caller {
        if let Some(known) = self.callers.borrow().get(&who) {
            return known.clone();
        }
        let token = self.state.people[who].token.as_deref();
        let credentials = token.map_or(Credentials::Nothing, Credentials::Bearer);
        let mut caller = self
            .site
            .wait(self.service().access().authenticate(credentials, None))
            .unwrap()
            .0;
        (caller.limits.bucket, caller.limits.quota) = (LimitPolicy::Off, LimitPolicy::Off);
        self.callers.borrow_mut().insert(who, caller.clone());
        caller
    }

    pub(super) fn operator(&self) -> Caller {
        self.caller(admin_of(OPERATOR))
    }

    /// Makes a call that must succeed.
    #[track_caller]
    pub(super) fn must<T: Serialize>(
        &self,
        call: impl Future<Output = Result<T, Refusal>>,
    ) -> Value {
        json!(self.site.wait(call).unwrap())
    }

    /// Makes a call that the server may refuse, and notes it as a step.
    pub(super) fn attempt<T: Serialize>(
        &self,
        what: &'static str,
        detail: &str,
        call: impl Future<Output = Result<T, Refusal>>,
    ) -> Option<Value> {
        self.steps.borrow_mut().push(format!("{what} {detail}"));
        match self.site.wait(call) {
            Ok(response) => {
                self.count(what);
                Some(json!(response))
            }
            Err(refusal) => {
                assert!(
                    !matches!(refusal, Refusal::Failed | Refusal::Contended),
                    "{refusal}"
                );
                self.steps
                    .borrow_mut()
                    .push(format!("  refused: {refusal}"));
                None
            }
        }
    }

    /// Notes a step that cannot be refused.
    pub(super) fn note(&self, what: &'static str, detail: &str) {
        self.steps.borrow_mut().push(format!("{what} {detail}"));
        self.count(what);
    }

    pub(super) fn count(&self, what: &'static str) {
        self.successes.borrow_mut().push(what);
    }
}
