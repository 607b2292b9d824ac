//! The actor that keeps the gate's counts up to date. It follows the event log and periodically
//! reconciles the counts with the store.

use std::sync::Arc;
use std::time::Duration;

use actix::prelude::*;
use store::event_log::{EventBatch, EventLog, follow};
use supervision::impl_supervision_handlers;

use super::gate::AdmissionGate;

/// How often idle clients are evicted and gauges are updated.
const TICK: Duration = Duration::from_secs(1);
/// The minimum interval between two reconciliations with the store.
const RECONCILE: Duration = Duration::from_secs(10);
/// Events handled per batch, so that the actor can respond to pings in between.
const CHUNK: usize = 512;

/// Keeps the counts of a gate up to date. After a panic it rebuilds them from the store.
pub struct AdmissionActor {
    gate: Arc<AdmissionGate>,
    log: Arc<dyn EventLog>,
    /// The sequence number of the last counted event.
    seq: u64,
}

impl AdmissionActor {
    /// Creates an actor that follows `log` from its end. `gate` must have just read the pending
    /// submissions from the store.
    pub fn new(gate: Arc<AdmissionGate>, log: Arc<dyn EventLog>) -> Self {
        let seq = log.last_seq();
        Self { gate, log, seq }
    }

    /// Reconciling reads all pending submissions and blocks requests, so it runs less often when
    /// the backlog is long.
    fn reconcile(&mut self, ctx: &mut Context<Self>) {
        let began = std::time::Instant::now();
        self.gate.reconcile();
        ctx.run_later(
            (began.elapsed() * 1000).clamp(RECONCILE, RECONCILE * 30),
            Self::reconcile,
        );
    }
}

impl Actor for AdmissionActor {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        ctx.run_interval(TICK, |admission, _| admission.gate.tick());
        ctx.run_later(RECONCILE, Self::reconcile);
        ctx.add_stream(follow(Arc::clone(&self.log), self.seq, CHUNK));
    }
}

impl Supervised for AdmissionActor {
    fn restarting(&mut self, _: &mut Self::Context) {
        // The events that were being handled are lost, so the counts are read from the store.
        self.gate.reconcile();
    }
}

impl StreamHandler<EventBatch> for AdmissionActor {
    fn handle(&mut self, piece: EventBatch, _: &mut Self::Context) {
        self.seq = piece.through;
        self.gate.apply_events(&piece.events);
    }

    fn finished(&mut self, _: &mut Self::Context) {
        tracing::debug!("the event log has ended; admission continues without it");
    }
}

impl_supervision_handlers!(AdmissionActor);
