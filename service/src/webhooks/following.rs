//! Follows the event log and starts webhook deliveries.
//!
//! **Invariant**: the cursor never passes an event that is neither delivered nor a dead letter.

use std::collections::HashMap;
use std::convert::Infallible;
use std::sync::Arc;

use cluster::consumer::{ConsumerStep, FollowError, LogConsumer};
use cluster::cursor::{Cursor, hashed_receiver_name};
use judging::events::{Event, Sequenced};
use judging::ids::SubmissionId;
use judging::submissions::Submission;
use judging::webhooks::Stage;
use store::{StoreError, SubmissionView as Stored};
use tokio::sync::{Semaphore, oneshot};

use super::Webhooks;
use super::delivering::{Delivery, Sender};
use super::erasures::NoticeDeliveries;
use super::pending::PendingWriter;
use super::records::{IN_USE_SINCE, WEBHOOK_CURSOR};
use super::sending::Letter;
use super::tracking::HealthTracker;
use crate::{Refusal, Service};

/// The number of events read per batch. Each can be several megabytes.
const BATCH: usize = 32;
/// The maximum number of concurrent requests to one receiver.
pub(super) const MAX_CONCURRENT_REQUESTS: usize = 8;

/// A receiver with pending deliveries: a tenant's webhook, or a host named by per-request webhooks.
pub(super) struct Receiver {
    pub(super) under_way: Arc<Semaphore>,
    /// The sequence number of each submission's newest unsettled event, and a channel that closes
    /// when that event is settled.
    newest: HashMap<SubmissionId, (u64, oneshot::Receiver<()>)>,
}

pub(super) struct Following {
    pub(super) service: Arc<Service>,
    receivers: HashMap<String, Receiver>,
    senders: HashMap<String, Arc<Sender>>,
    consumer: LogConsumer<(String, u64, SubmissionId)>,
    pending: PendingWriter,
    pub(super) health: Arc<HealthTracker>,
    pub(super) notices: NoticeDeliveries,
}

impl Webhooks {
    /// Delivers webhooks. After an error, the next call resumes from the stored cursor.
    pub async fn run_deliveries(&self, service: &Arc<Service>) -> Result<Infallible, Refusal> {
        let records = &self.records;
        let mut changes = records.watch();
        let since = loop {
            match records.get(&IN_USE_SINCE.key([]))? {
                Some(since) => break since,
                None => changes.changed().await.map_err(|_| Refusal::Failed)?,
            }
        };
        let cursor = records
            .get(&WEBHOOK_CURSOR.key([]))?
            .unwrap_or(Cursor::starting_after(since));
        let health = HealthTracker::resume(records, &self.health);
        let following = Following {
            service: Arc::clone(service),
            receivers: HashMap::new(),
            senders: HashMap::new(),
            consumer: LogConsumer::resume(records, WEBHOOK_CURSOR.key([]), cursor, BATCH)
                .map_err(|it| failed(&it))?,
            pending: self.pending.writer(),
            health,
            notices: NoticeDeliveries::default(),
        };
        following.run().await
    }
}

fn failed(error: &FollowError) -> Refusal {
    Refusal::internal("deliver webhooks", error)
}

/// Returns the name of a tenant's receiver: the id of a webhook, or a host.
pub(super) fn receiver_name(tenant: &str, receiver: &str) -> String {
    hashed_receiver_name(&format!("{tenant} {receiver}"))
}

impl Following {
    async fn run(mut self) -> Result<Infallible, Refusal> {
        let waiting = metrics::gauge!("gavel_webhooks_waiting");
        let mut changes = self.service.webhooks().records.watch();
        self.resume_notices()?;
        loop {
            waiting.set(self.consumer.deliveries_in_flight() as f64);
            self.pending.has_read(self.consumer.position());
            tokio::select! {
                Ok(()) = changes.changed() => self.start_new_notices()?,
                Some(ended) = self.notices.tasks.join_next() => {
                    self.notice_settled(&ended.map_err(|error| failed(&error.into()))?)?;
                }
                step = self.consumer.next() => match step.map_err(|error| failed(&error))? {
                    ConsumerStep::Events(events) => {
                        events.iter().try_for_each(|event| self.handle(event))?;
                    }
                    ConsumerStep::Settled(delivery) => self.settled(delivery),
                    ConsumerStep::Cursor => {}
                },
            }
        }
    }

    fn handle(&mut self, one: &Sequenced) -> Result<(), Refusal> {
        match &one.event {
            Event::SubmissionAccepted(head) => self.start_deliveries(one, head, None)?,
            Event::Judged(_) | Event::Amended(_) => match self.subject_of(&one.event) {
                Ok(Some((found, generation))) => {
                    self.start_deliveries(one, &found.submission, Some(generation))?
                }
                Err(error) if !error.affects_only_one_record() => return Err(error.into()),
                _ => {}
            },
            _ => {}
        }
        Ok(())
    }

    /// Returns the submission of a verdict or an amendment, and the generation that it began.
    fn subject_of(&self, event: &Event) -> Result<Option<(Stored, u32)>, StoreError> {
        let store = &self.service.webhooks().store;
        let generation = match event {
            Event::Amended(it) => store
                .amendment_effect(it)?
                .map(|it| it.summary.judgement.generation),
            _ => Some(1),
        };
        Ok(store.submission_view(event.submission())?.zip(generation))
    }

    /// Starts the deliveries about a generation, or about the acceptance if there is none.
    fn start_deliveries(
        &mut self,
        one: &Sequenced,
        head: &Submission,
        generation: Option<u32>,
    ) -> Result<(), Refusal> {
        let (event, generation) = match generation {
            None => (Stage::Accepted, None),
            Some(1) => (Stage::Finished, None),
            later => (Stage::Rejudged, later),
        };
        let tenant = head.tenant.name_or_operator();
        let registered = self.service.webhooks().registered(tenant)?;
        let registered = registered
            .iter()
            .filter(|it| one.seq > it.since.0 || one.at > it.since.1);
        let own = head.extras.webhook.as_deref().map(|it| (None, it));
        for (id, webhook) in registered
            .map(|it| (Some(it.id.clone()), &it.webhook))
            .chain(own)
        {
            // Earlier events are read again after a restart, and must still become dead letters.
            if let Some(id) = &id
                && self
                    .service
                    .webhooks()
                    .disabled_at(id)?
                    .is_some_and(|at| at < one.at)
            {
                continue;
            }
            let host = webhook.url.split('/').nth(2).unwrap_or_default();
            let receiver = receiver_name(tenant, id.as_deref().unwrap_or(host));
            if webhook.events.contains(&event)
                && self.consumer.is_new_for_receiver(&receiver, one.seq)
            {
                self.start_delivery(
                    tenant,
                    receiver,
                    &webhook.url,
                    one.seq,
                    Letter {
                        submission: head.id,
                        event,
                        generation,
                        webhook: id,
                    },
                );
            }
        }
        Ok(())
    }

    pub(super) fn receiver(&mut self, name: String) -> &mut Receiver {
        self.receivers.entry(name).or_insert_with(|| Receiver {
            under_way: Arc::new(Semaphore::new(MAX_CONCURRENT_REQUESTS)),
            newest: HashMap::new(),
        })
    }

    pub(super) fn sender(&mut self, tenant: &str) -> Arc<Sender> {
        let sender = self.senders.entry(tenant.to_owned());
        Arc::clone(sender.or_insert_with(|| Arc::new(Sender::new(tenant))))
    }

    fn start_delivery(&mut self, tenant: &str, name: String, url: &str, seq: u64, message: Letter) {
        let id = message.submission;
        let sender = self.sender(tenant);
        let (unsettled, settled) = oneshot::channel();
        let receiver = self.receiver(name.clone());
        let requests = Arc::clone(&receiver.under_way);
        let previous = receiver.newest.insert(id, (seq, settled));
        let delivery = Delivery {
            service: Arc::clone(&self.service),
            endpoint: sender
                .endpoints
                .get(message.webhook.as_deref().unwrap_or(url)),
            tracked: self.health.track(tenant, &message, url),
            message,
            sender,
            receiver: requests,
            after: previous.map(|(_, settled)| settled),
        };
        self.pending.started(id);
        self.consumer.deliver(name.clone(), seq, async move {
            delivery.settle().await;
            drop(unsettled);
            (name, seq, id)
        });
    }

    fn settled(&mut self, (name, seq, id): (String, u64, SubmissionId)) {
        self.pending.settled(id);
        let Some(receiver) = self.receivers.get_mut(&name) else {
            return;
        };
        if receiver.newest.get(&id).is_some_and(|it| it.0 == seq) {
            receiver.newest.remove(&id);
        }
        self.forget_idle_receiver(&name);
    }

    pub(super) fn forget_idle_receiver(&mut self, name: &str) {
        // Each pending delivery shares the semaphore.
        let is_idle = |receiver: &Receiver| Arc::strong_count(&receiver.under_way) == 1;
        if self.receivers.get(name).is_some_and(is_idle) {
            self.receivers.remove(name);
        }
    }
}
