//! What goes wrong, to whom and when: all of it drawn from the seed. What is impossible at its moment (its victim is down already) is
//! drawn again.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::crew::Crew;
use super::random::Random;
use crate::stand::broker::Broker;

/// How long a node stays down, and how long it stays alone: longer than a connection takes to notice.
const DOWN: Duration = Duration::from_secs(4);
const ALONE: Duration = Duration::from_secs(6);
/// Longer than heartbeats take to fail: whoever was frozen comes back as somebody whose work others do already.
const FROZEN: Duration = Duration::from_secs(14);
/// Between a node that is back and the next fault of the broker: queues have to get their third copy.
const RECOVERED: Duration = Duration::from_secs(3);
/// How long all nodes may take to run again.
const WHOLE: Duration = Duration::from_secs(120);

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

/// What is drawn from; who is named twice comes twice as often.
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

/// Who does it.
pub(super) struct Chaos<'a> {
    crew: &'a Crew,
    broker: Arc<Broker>,
    /// Something is wrong with the broker already.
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

    /// Does so many things, one to three seconds apart.
    pub(super) fn run(&mut self, random: &mut Random, number: usize) {
        let began = Instant::now();
        let mut done = 0;
        while done < number {
            std::thread::sleep(random.between(1.0, 3.0));
            // What can always be done comes soon.
            loop {
                let (fault, victim) = (ALL[random.below(ALL.len())], random.below(3));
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

    /// Waits until everything is mended.
    pub(super) fn end(&mut self) {
        for healer in self.healers.drain(..) {
            healer.join().expect("what was broken could be mended");
        }
    }

    /// What was done.
    pub(super) fn table(&self) -> String {
        let each = self.done.iter();
        let each: Vec<String> = each
            .map(|(fault, number)| format!("{fault:?} {number}"))
            .collect();
        let all: usize = self.done.values().sum();
        format!("{all} faults: {}", each.join(", "))
    }

    /// Whether it was possible.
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
                // Clients and work need somebody to go to.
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

    /// One fault of the broker at a time: of three nodes two must stand.
    fn hurt(&mut self, victim: usize, fault: fn(&Broker, &str)) -> bool {
        if self.hurt.swap(true, Ordering::Relaxed) {
            return false;
        }
        let (broker, hurt) = (Arc::clone(&self.broker), Arc::clone(&self.hurt));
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
