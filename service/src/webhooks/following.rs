//! Follows the event log and starts webhook deliveries. In a cluster only the leader does this.
//!
//! **Invariant**: the cursor never passes an event that is neither delivered nor a dead letter.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use cluster::cursor::{Cursor, QUIET, receiver_name};
use futures_util::StreamExt;
use judging::events::{Event, Sequenced};
use judging::ids::SubmissionId;
use judging::records::{DELIVERY, WEBHOOK};
use judging::submissions::Submission;
use judging::webhooks::Stage;
use store::event_log::follow;
use store::{StoreError, SubmissionView as Stored};
use tokio::sync::{Semaphore, oneshot};
use tokio::task::JoinSet;

use super::delivering::{Delivery, Sender};
use super::sending::Letter;
use crate::{Refusal, Service};

/// The interval between writes of the cursor.
const EVERY: Duration = Duration::from_secs(1);
/// The number of events read per batch. Each can be several megabytes.
const PIECE: usize = 32;
/// The maximum number of concurrent requests to one receiver.
pub(super) const MAX_CONCURRENT_REQUESTS: usize = 8;

/// A receiver with pending deliveries: a tenant's webhook, or a host named by per-request webhooks.
struct Receiver {
    unsettled: BTreeSet<u64>,
    under_way: Arc<Semaphore>,
    /// The sequence number of each submission's newest unsettled event, and a channel that closes
    /// when that event is settled.
    newest: HashMap<SubmissionId, (u64, oneshot::Receiver<()>)>,
}

struct Following {
    service: Arc<Service>,
    resumed: Cursor,
    read: u64,
    receivers: HashMap<String, Receiver>,
    senders: HashMap<String, Arc<Sender>>,
    deliveries: JoinSet<(String, u64, SubmissionId)>,
}

impl Service {
    /// Runs forever and delivers webhooks whenever this process `leads`.
    pub async fn deliver(self: Arc<Self>, leads: impl Fn() -> bool) {
        let mut changes = self.parts.records.watch();
        loop {
            match self.parts.records.get::<u64>(WEBHOOK, "") {
                Ok(None) if changes.changed().await.is_ok() => continue,
                Ok(Some(since)) if leads() => {
                    if let Err(error) = Following::run(&self, since, &leads).await {
                        tracing::warn!(%error, "webhook delivery failed; resuming from the stored cursor");
                    }
                }
                _ => {}
            }
            tokio::time::sleep(EVERY).await;
        }
    }
}

impl Following {
    async fn run(
        service: &Arc<Service>,
        since: u64,
        leads: impl Fn() -> bool,
    ) -> Result<(), Refusal> {
        let (records, log) = (&service.parts.records, &service.parts.log);
        let resumed = records.get(DELIVERY, "")?.unwrap_or(Cursor::at(since));
        let resumed = resumed.fit_to(&**log)?;
        let mut this = Self {
            service: Arc::clone(service),
            read: resumed.least(),
            resumed,
            receivers: HashMap::new(),
            senders: HashMap::new(),
            deliveries: JoinSet::new(),
        };
        let mut pieces = std::pin::pin!(follow(Arc::clone(log), this.read, PIECE));
        let (mut timer, mut written, mut has_moved) =
            (tokio::time::interval(EVERY), this.read, false);
        while leads() {
            tokio::select! {
                Some(piece) = pieces.next() => piece.events.iter().try_for_each(|one| this.heard(one))?,
                Some(ended) = this.deliveries.join_next() => {
                    this.settled(ended.map_err(|error| Refusal::failed("deliver a webhook", &error))?);
                    has_moved = true;
                }
                _ = timer.tick() => {
                    metrics::gauge!("gavel_webhooks_waiting").set(this.deliveries.len() as f64);
                    let is_due = has_moved || this.read >= written + QUIET;
                    if is_due && records.set(DELIVERY, "", &this.cursor()).await.is_ok() {
                        (written, has_moved) = (this.read, false);
                    }
                }
            }
        }
        Ok(())
    }

    fn heard(&mut self, one: &Sequenced) -> Result<(), Refusal> {
        match &one.event {
            Event::SubmissionAccepted(head) => self.start_deliveries(one, head, None)?,
            Event::Judged(_) | Event::Amended(_) => match self.subject_of(&one.event) {
                Ok(Some((found, generation))) => {
                    self.start_deliveries(one, &found.submission, Some(generation))?
                }
                Err(error) if !error.is_of_a_record() => return Err(error.into()),
                _ => {}
            },
            _ => {}
        }
        self.read = one.seq;
        self.resumed.note_read(one);
        Ok(())
    }

    /// Returns the submission of a verdict or an amendment, and the generation that it began.
    fn subject_of(&self, event: &Event) -> Result<Option<(Stored, u32)>, StoreError> {
        let store = &self.service.parts.store;
        let generation = match event {
            Event::Amended(it) => store.amended(it)?.map(|it| it.summary.judgement.generation),
            _ => Some(1),
        };
        Ok(store.view(event.submission())?.zip(generation))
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
        let tenant = head.tenant.owner();
        let registered = self.service.registered(tenant)?;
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
                    .webhook_disabled_at(id)?
                    .is_some_and(|at| at < one.at)
            {
                continue;
            }
            let host = webhook.url.split('/').nth(2).unwrap_or_default();
            let receiver = receiver_name(&format!("{tenant} {}", id.as_deref().unwrap_or(host)));
            if webhook.events.contains(&event) && one.seq > self.resumed.of(&receiver) {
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

    fn start_delivery(&mut self, tenant: &str, name: String, url: &str, seq: u64, letter: Letter) {
        let new = || Receiver {
            unsettled: BTreeSet::new(),
            under_way: Arc::new(Semaphore::new(MAX_CONCURRENT_REQUESTS)),
            newest: HashMap::new(),
        };
        let (receiver, id) = (
            self.receivers.entry(name.clone()).or_insert_with(new),
            letter.submission,
        );
        let sender = self
            .senders
            .entry(tenant.to_owned())
            .or_insert_with(|| Arc::new(Sender::new(tenant)));
        let (unsettled, settled) = oneshot::channel();
        receiver.unsettled.insert(seq);
        let delivery = Delivery {
            service: Arc::clone(&self.service),
            endpoint: sender
                .endpoints
                .get(letter.webhook.as_deref().unwrap_or(url)),
            letter,
            sender: Arc::clone(sender),
            receiver: Arc::clone(&receiver.under_way),
            after: receiver.newest.insert(id, (seq, settled)).map(|it| it.1),
        };
        self.deliveries.spawn(async move {
            delivery.settle().await;
            drop(unsettled);
            (name, seq, id)
        });
    }

    fn settled(&mut self, (name, seq, id): (String, u64, SubmissionId)) {
        let Some(receiver) = self.receivers.get_mut(&name) else {
            return;
        };
        receiver.unsettled.remove(&seq);
        if receiver.newest.get(&id).is_some_and(|it| it.0 == seq) {
            receiver.newest.remove(&id);
        }
        if receiver.unsettled.is_empty() {
            self.receivers.remove(&name);
        }
    }

    fn cursor(&self) -> Cursor {
        let receivers = self.receivers.iter();
        let unsettled =
            receivers.filter_map(|(name, it)| Some((name.clone(), *it.unsettled.first()?)));
        self.resumed.advanced(self.read, unsettled)
    }
}
