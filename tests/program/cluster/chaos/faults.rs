//! Fault injection. The seed determines each fault, its victim and its time. If a fault is
//! impossible, for example because its victim is already down, another is drawn.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::crew::Crew;
use super::random::Random;
use crate::cluster::fixture::broker::Broker;

/// How long a node stays down or isolated. It is longer than a connection takes to notice.
const DOWN: Duration = Duration::from_secs(4);
const ALONE: Duration = Duration::from_secs(6);
/// Longer than the heartbeat timeout, so a frozen member resumes after others have taken over its
/// work.
const FROZEN: Duration = Duration::from_secs(14);
/// The pause between a node's return and the next broker fault, in which queues regain their third
/// replica.
const RECOVERED: Duration = Duration::from_secs(3);
/// The timeout for all nodes to be running again.
const WHOLE: Duration = Duration::from_mins(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Fault {
    JudgehostKilled,
    GatewayKilled,
    GatewayWiped,
    NodeKilled,
    NodeIsolated,
    ConnectionsClosed,
    JudgehostFrozen,
    GatewayFrozen,
}

/// The faults to draw from. A fault that is listed twice is twice as likely.
const ALL: [Fault; 9] = [
    Fault::JudgehostKilled,
    Fault::JudgehostKilled,
    Fault::GatewayKilled,
    Fault::GatewayWiped,
    Fault::NodeKilled,
    Fault::NodeIsolated,
    Fault::ConnectionsClosed,
    Fault::JudgehostFrozen,
    Fault::GatewayFrozen,
];

/// The fault injector.
pub(super) struct Chaos<'a> {
    crew: &'a Crew,
    broker: Arc<Broker>,
    /// Whether a broker fault is in progress.
    hurt: Arc<AtomicBool>,
    healers: Vec<JoinHandle<()>>,
    done: BTreeMap<Fault, usize>,
}

impl<'a> Chaos<'a> {
    pub(super) fn new(crew: &'a Crew, broker: &Arc<Broker>) -> Self {
        Self {
            crew,
            broker: Arc::clone(broker),
            hurt: Arc::default(),
            healers: Vec::new(),
            done: BTreeMap::new(),
        }
    }

    /// Injects `number` faults, one to three seconds apart.
    pub(super) fn run(&mut self, random: &mut Random, number: usize) {
        let began = Instant::now();
        let mut done = 0;
        while done < number {
            std::thread::sleep(random.between(1.0, 3.0));
            // The loop soon draws a fault that is always possible.
            loop {
                let fault = ALL[random.below(ALL.len())];
                let victim = random.below(3);
                if self.inflict(fault, victim) {
                    done += 1;
                    *self.done.entry(fault).or_default() += 1;
                    let at = began.elapsed().as_secs_f64();
                    eprintln!("{at:6.1} s  {fault:?} {}", victim + 1);
                    break;
                }
                std::thread::sleep(Duration::from_millis(50));
            }
        }
    }

    /// Waits until all faults are over.
    pub(super) fn end(&mut self) {
        for healer in self.healers.drain(..) {
            healer.join().expect("what was broken could be mended");
        }
    }

    /// Returns a table of the injected faults.
    pub(super) fn table(&self) -> String {
        let each = self.done.iter();
        let each: Vec<String> = each
            .map(|(fault, number)| format!("{fault:?} {number}"))
            .collect();
        let all: usize = self.done.values().sum();
        format!("{all} faults: {}", each.join(", "))
    }

    /// Injects a fault and returns whether that was possible.
    fn inflict(&mut self, fault: Fault, victim: usize) -> bool {
        match fault {
            Fault::JudgehostKilled => match self.crew.judgehosts()[victim].awake() {
                Some(mut member) => {
                    member.kill();
                    true
                }
                None => false,
            },
            Fault::GatewayKilled | Fault::GatewayWiped => {
                let Some(mut member) = self.crew.gateways()[victim].awake() else {
                    return false;
                };
                member.kill();
                if fault == Fault::GatewayWiped {
                    std::fs::remove_dir_all(&member.start.data).unwrap();
                }
                true
            }
            Fault::JudgehostFrozen | Fault::GatewayFrozen => {
                let posts = match fault {
                    Fault::JudgehostFrozen => self.crew.judgehosts(),
                    _ => self.crew.gateways(),
                };
                // Freeze at most one member of a kind, so that others can take over.
                let thaw = match posts.iter().any(|post| post.is_frozen()) {
                    true => None,
                    false => posts[victim].freeze(FROZEN),
                };
                let is_frozen = thaw.is_some();
                self.healers.extend(thaw);
                is_frozen
            }
            Fault::ConnectionsClosed if self.hurt.load(Ordering::Relaxed) => false,
            Fault::ConnectionsClosed => {
                self.broker.ctl(1, &["close_all_connections", "chaos"]);
                true
            }
            Fault::NodeKilled => self.hurt(victim, |broker, node| {
                broker.run("kill", &[node]);
                std::thread::sleep(DOWN);
                broker.run("resume", &[node]);
            }),
            Fault::NodeIsolated => self.hurt(victim, |broker, node| {
                broker.run("isolate", &[node]);
                std::thread::sleep(ALONE);
                broker.run("heal", &[]);
            }),
        }
    }

    /// Injects one broker fault at a time, because two of the three nodes must be running.
    fn hurt(&mut self, victim: usize, fault: fn(&Broker, &str)) -> bool {
        if self.hurt.swap(true, Ordering::Relaxed) {
            return false;
        }
        let broker = Arc::clone(&self.broker);
        let hurt = Arc::clone(&self.hurt);
        self.healers.push(std::thread::spawn(move || {
            fault(&broker, &(victim + 1).to_string());
            let deadline = Instant::now() + WHOLE;
            while broker.run("status", &[]).matches(" runs ").count() < 3 {
                assert!(Instant::now() < deadline, "not all nodes are back");
                std::thread::sleep(Duration::from_millis(500));
            }
            std::thread::sleep(RECOVERED);
            hurt.store(false, Ordering::Relaxed);
        }));
        true
    }
}
