//! Tells judgehosts what there is to do. The leader polls the queues for all of them. In a large
//! cluster, it also relays each wake-up message to one judgehost, and to all if the job then waits.
//!
//! **Invariant**: no job depends on this. Judgehosts that hear no leader poll by themselves.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use lapin::Channel;
use lapin::message::Delivery;
use tokio::time::{Instant, sleep, timeout_at};

use super::Housekeeping;
use super::gauges::KINDS;
use crate::messages::{Notice, TO_ALL, UpcomingPackages, WakeNotice, key_of_host};
use crate::publisher::Publisher;
use crate::rules::presence::Role;
use crate::rules::waking::{JudgehostSelector, WakeCandidate};
use crate::topology::{JobQueue, Topology, WakeQueue, depth};

/// How long the chosen judgehost has to pull its job.
const TURN: Duration = Duration::from_millis(100);
/// Interval between polls of all queues, and between looks at the contests.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A slow poll is reported in parts. Otherwise all judgehosts would begin to poll a slow broker.
const MAX_SILENCE: Duration = Duration::from_millis(1300);
/// How often an unchanged list of packages is repeated, for new judgehosts.
const PACKAGES_INTERVAL: Duration = Duration::from_secs(5);
/// With fewer judgehosts, waking all of them costs no more than relaying.
const RELAY_FROM: usize = 4;

struct Relay<'a> {
    gateway: &'a Housekeeping,
    channel: Channel,
    wakes: WakeQueue,
    waking: JudgehostSelector,
    /// The last known depths by the name of the queue, and when they were last sent.
    depths: BTreeMap<String, u32>,
    reported_at: Instant,
    /// The number of each queue's jobs in the current turn, and the last of them.
    fresh: HashMap<JobQueue, (u32, WakeNotice)>,
}

pub(super) async fn run(gateway: &Housekeeping) {
    loop {
        if leads(gateway)
            && let Err(error) = lead(gateway).await
        {
            tracing::debug!(%error, "failed to watch the job queues; retrying");
            sleep(POLL_INTERVAL).await;
        }
        sleep(TURN).await;
    }
}

fn leads(gateway: &Housekeeping) -> bool {
    gateway.leading.is_leader(gateway.log.shared.now())
}

async fn lead(gateway: &Housekeeping) -> Result<(), lapin::Error> {
    let shared = &gateway.log.shared;
    let connection = shared.broker.shared_connection().await;
    let mut relay = Relay {
        gateway,
        channel: connection.create_channel().await?,
        wakes: WakeQueue::open(&shared.topology, &connection, "leader").await?,
        waking: JudgehostSelector::default(),
        depths: BTreeMap::new(),
        reported_at: Instant::now(),
        fresh: HashMap::new(),
    };
    let mut next_poll = Instant::now();
    while leads(gateway) {
        if Instant::now() >= next_poll {
            next_poll = Instant::now() + POLL_INTERVAL;
            relay.poll().await?;
        }
        relay.turn().await?;
    }
    Ok(())
}

impl Relay<'_> {
    fn send(&self, key: &str, notice: &Notice) {
        let shared = &self.gateway.log.shared;
        shared
            .publisher
            .publish_transient(notice.message(&shared.topology, key));
    }

    /// Returns the depth of a queue, and keeps relaying meanwhile.
    async fn depth(&mut self, name: &str) -> Result<u32, lapin::Error> {
        let channel = self.channel.clone();
        let mut asked = std::pin::pin!(depth(&channel, name));
        loop {
            tokio::select! {
                count = &mut asked => return count,
                delivery = self.wakes.receive() => self.relay(&delivery?),
            }
        }
    }

    /// Counts the jobs of a queue that are not left to a chosen judgehost.
    async fn overdue(&mut self, queue: JobQueue) -> Result<u32, lapin::Error> {
        let name = queue.name(&self.gateway.log.shared.topology);
        let all = self.depth(&name).await?;
        Ok(all.saturating_sub(self.fresh.get(&queue).map_or(0, |recent| recent.0)))
    }

    async fn poll(&mut self) -> Result<(), lapin::Error> {
        let gateway = self.gateway;
        let topology = &gateway.log.shared.topology;
        for pool in KINDS {
            for queue in JobQueue::all(pool) {
                let count = self.overdue(queue).await?;
                self.depths.insert(queue.name(topology), count);
                if self.reported_at.elapsed() >= MAX_SILENCE {
                    self.report().await?;
                }
            }
            let name = topology.quarantine_queue(pool.name());
            let count = self.depth(&name).await?;
            self.depths.insert(name, count);
        }
        self.report().await
    }

    async fn report(&mut self) -> Result<(), lapin::Error> {
        let mut hosts = 0;
        self.gateway.members.for_each_member(|member| {
            hosts += usize::from(member.role == Role::Judgehost);
        });
        self.depths.retain(|_, count| *count > 0);
        let depths = self.depths.clone();
        let relays = hosts >= RELAY_FROM;
        self.wakes.set_subscribed_to_jobs(&KINDS, relays).await?;
        self.send(TO_ALL, &Notice::Queues { depths, relays });
        self.reported_at = Instant::now();
        Ok(())
    }

    /// Relays for one turn, and then wakes all judgehosts if jobs of the turn before still wait.
    async fn turn(&mut self) -> Result<(), lapin::Error> {
        let before = std::mem::take(&mut self.fresh);
        let end = Instant::now() + TURN;
        while Instant::now() < end
            && let Ok(delivery) = timeout_at(end, self.wakes.receive()).await
        {
            self.relay(&delivery?);
        }
        for (queue, (_, wake)) in before {
            if self.overdue(queue).await? > 0 {
                self.wake(None, queue, wake);
            }
        }
        Ok(())
    }

    fn relay(&mut self, delivery: &Delivery) {
        let queue = JobQueue::with_key(&KINDS, delivery.routing_key.as_str());
        let (Some(queue), Ok(wake)) = (queue, serde_json::from_slice::<WakeNotice>(&delivery.data))
        else {
            return;
        };
        let hosts = self.candidates(queue, &wake);
        let now = self.gateway.log.shared.now();
        let host = self.waking.choose(hosts, wake.problem.as_str(), now);
        let count = self.fresh.get(&queue).map_or(0, |recent| recent.0);
        self.fresh.insert(queue, (count + 1, wake.clone()));
        self.wake(host.as_deref(), queue, wake);
    }

    /// Wakes one judgehost, or else all.
    fn wake(&self, host: Option<&str>, queue: JobQueue, wake: WakeNotice) {
        let to = if host.is_some() { "one" } else { "all" };
        metrics::counter!("gavel_wakes_relayed_total", "to" => to).increment(1);
        let key = queue.key();
        self.send(
            host.map(key_of_host).as_deref().unwrap_or(TO_ALL),
            &Notice::Job { key, wake },
        );
    }

    fn candidates(&self, queue: JobQueue, wake: &WakeNotice) -> Vec<WakeCandidate> {
        let language = wake.program.as_ref().map(|program| program.1.as_str());
        let mut hosts = Vec::new();
        self.gateway.members.for_each_member(|member| {
            let host = member.state;
            if host.role == Role::Judgehost
                && host.serves.contains(&queue.pool)
                && host.broken.iter().all(|broken| broken.0 != queue.pool)
                && host.is_healthy()
                && !(host.draining || wake.unable.contains(member.name))
                && language.is_none_or(|id| host.languages.iter().any(|offered| offered == id))
            {
                hosts.push(WakeCandidate {
                    name: host.name.clone(),
                    slots: host.slots,
                    running: host.running.len() + host.resting.len(),
                    silent_ms: member.silent_ms,
                });
            }
        });
        hosts
    }
}

/// Tells the judgehosts which packages to fetch in advance. Runs forever.
pub async fn announce_packages_to_prefetch(
    publisher: Publisher,
    topology: Topology,
    upcoming: impl Fn() -> UpcomingPackages,
) {
    let mut sent = Vec::new();
    let mut sent_at = Instant::now();
    loop {
        let packages = upcoming();
        if packages != sent || (!sent.is_empty() && sent_at.elapsed() >= PACKAGES_INTERVAL) {
            publisher
                .publish_transient(Notice::Packages(packages.clone()).message(&topology, TO_ALL));
            (sent, sent_at) = (packages, Instant::now());
        }
        sleep(POLL_INTERVAL).await;
    }
}
