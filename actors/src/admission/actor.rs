//! The actor that keeps the counts of the gate right: it follows the log, and compares the counts with the store now and then.

use std::sync::Arc;
use std::time::Duration;

use actix::prelude::*;

use super::gate::AdmissionGate;
use crate::answers_supervision;
use crate::event_log::{EventLog, Piece, follow};

/// How often idle clients are forgotten and gauges reported.
const TICK: Duration = Duration::from_secs(1);
/// How often the counts are compared with the store, at most.
const RECONCILE: Duration = Duration::from_secs(10);
/// Events taken over at once, so that pings are answered in between.
const CHUNK: usize = 512;

/// Keeps the counts of a gate right. After a panic they are rebuilt from the store.
pub struct Admission {
    gate: Arc<AdmissionGate>,
    log: Arc<dyn EventLog>,
    /// The last event that it has counted.
    seq: u64,
}

impl Admission {
    /// Follows `log` from its end for `gate`, which has just read from the store what is pending.
    pub fn new(gate: Arc<AdmissionGate>, log: Arc<dyn EventLog>) -> Self {
        let seq = log.last_seq();
        Self { gate, log, seq }
    }

    /// It reads all that is pending while requests wait, so with a long backlog it is done less often.
    fn reconcile(&mut self, ctx: &mut Context<Self>) {
        let began = std::time::Instant::now();
        self.gate.reconcile();
        ctx.run_later(
            (began.elapsed() * 1000).clamp(RECONCILE, RECONCILE * 30),
            Self::reconcile,
        );
    }
}

impl Actor for Admission {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        ctx.run_interval(TICK, |admission, _| admission.gate.tick());
        ctx.run_later(RECONCILE, Self::reconcile);
        ctx.add_stream(follow(Arc::clone(&self.log), self.seq, CHUNK));
    }
}

impl Supervised for Admission {
    fn restarting(&mut self, _: &mut Self::Context) {
        // The events that were being handled are lost, so the counts are read from the store.
        self.gate.reconcile();
    }
}

/// The log grew.
impl StreamHandler<Piece> for Admission {
    fn handle(&mut self, piece: Piece, _: &mut Self::Context) {
        self.seq = piece.through;
        self.gate.observe(&piece.events);
    }

    fn finished(&mut self, _: &mut Self::Context) {
        tracing::debug!("the log ended; admission goes on without it");
    }
}

answers_supervision!(Admission);
