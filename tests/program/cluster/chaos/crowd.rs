//! Clients that continuously submit real programs, 1% of which are poison. They retry at other
//! gateways with the same idempotency key until they get a response.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::POISON;
use super::random::Random;
use crate::cluster::fixture::client::{
    Acknowledged, Program, Reply, agent_with_timeout, random, submit_by,
};
use crate::cluster::fixture::load::Submitted;
use crate::cluster::fixture::member::Directory;

/// Enough clients that the load continues while some wait for a frozen gateway.
const CLIENTS: usize = 24;
/// The timeout of one request, after which a client tries another gateway. The first gateway may
/// still have accepted the submission.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause between attempts.
const PAUSE: Duration = Duration::from_millis(100);
/// The total time for which a client retries. It must never run out.
const RETRY_TIMEOUT: Duration = Duration::from_mins(2);
/// The fraction of submissions that kill their judgehost.
const POISONOUS: f64 = 0.01;

/// The ids of the submissions that gateways have acknowledged.
pub(super) type Seen = Arc<Mutex<Vec<String>>>;

/// The running clients.
pub(super) struct Crowd {
    end: Arc<AtomicBool>,
    clients: Vec<JoinHandle<Done>>,
}

/// The clients' results.
#[derive(Default)]
pub(super) struct Done {
    pub(super) submitted: Submitted,
    /// The time from each submission's first attempt to its acknowledgement.
    waits: Vec<Duration>,
}

impl Crowd {
    /// Starts clients that together submit `rate` programs per second.
    pub(super) fn start(directory: &Directory, random: &mut Random, rate: f64, seen: Seen) -> Self {
        let end = Arc::<AtomicBool>::default();
        let clients = (0..CLIENTS).map(|number| {
            let mut client = Client {
                number,
                random: random.split(),
                directory: Arc::clone(directory),
                end: Arc::clone(&end),
                seen: Arc::clone(&seen),
                pause: CLIENTS as f64 / rate,
                agent: agent_with_timeout(REQUEST_TIMEOUT),
            };
            std::thread::spawn(move || client.run())
        });
        Self {
            clients: clients.collect(),
            end,
        }
    }

    /// Stops the clients after their current submissions.
    pub(super) fn stop(mut self) -> Done {
        self.end.store(true, Ordering::Relaxed);
        let mut all = Done::default();
        for client in self.clients.drain(..) {
            let one = client.join().unwrap();
            all.submitted
                .acknowledged
                .extend(one.submitted.acknowledged);
            all.submitted.given_up += one.submitted.given_up;
            let gap = one.submitted.longest_gap;
            all.submitted.longest_gap = all.submitted.longest_gap.max(gap);
            all.waits.extend(one.waits);
        }
        all
    }
}

impl Drop for Crowd {
    fn drop(&mut self) {
        self.end.store(true, Ordering::Relaxed);
    }
}

impl Done {
    /// Prints how long the clients waited.
    pub(super) fn report(&self) {
        let mut waits = self.waits.clone();
        waits.sort_unstable();
        let at = |share: f64| {
            let index = (waits.len().saturating_sub(1) as f64 * share) as usize;
            waits.get(index).copied().unwrap_or_default()
        };
        let retried = self.submitted.acknowledged.iter();
        let retried = retried.filter(|one| one.refused > 0).count();
        eprintln!(
            "until the 202, over all tries: p50 {:.0?}, p95 {:.0?}, p99 {:.0?}, longest {:.1?}; {retried} of {} needed more than one try",
            at(0.5),
            at(0.95),
            at(0.99),
            at(1.0),
            waits.len(),
        );
    }
}

struct Client {
    number: usize,
    random: Random,
    directory: Directory,
    end: Arc<AtomicBool>,
    seen: Seen,
    pause: f64,
    agent: ureq::Agent,
}

impl Client {
    fn run(&mut self) -> Done {
        let mut done = Done::default();
        while !self.end.load(Ordering::Relaxed) {
            let program = self.program(done.waits.len());
            let first = self.random.below(3);
            let began = Instant::now();
            match self.until_taken(first, &program) {
                Some(one) => {
                    self.seen.lock().push(one.id.clone());
                    done.submitted.acknowledged.push(one);
                }
                None => done.submitted.given_up += 1,
            }
            done.waits.push(began.elapsed());
            let gap = done.submitted.longest_gap;
            done.submitted.longest_gap = gap.max(began.elapsed());
            std::thread::sleep(self.random.pause(self.pause));
        }
        done
    }

    /// Submits with one key to one gateway after the other.
    fn until_taken(&self, first: usize, program: &Program) -> Option<Acknowledged> {
        let began = Instant::now();
        let key = random();
        let mut refused = 0;
        while began.elapsed() < RETRY_TIMEOUT {
            let gateways: Vec<String> = self.directory.lock().values().cloned().collect();
            let at = (first + refused as usize) % gateways.len().max(1);
            let gateway = gateways.get(at);
            let reply =
                gateway.and_then(|gateway| submit_by(&self.agent, gateway, program, Some(&key)));
            match reply {
                Some(Reply {
                    status: 200 | 202,
                    text,
                    ..
                }) => {
                    let received: serde_json::Value = serde_json::from_str(&text).unwrap();
                    return Some(Acknowledged {
                        id: received["id"].as_str().unwrap().to_owned(),
                        verdict: program.verdict,
                        refused,
                    });
                }
                // A permanent error is a bug in the test or in the gateway.
                Some(reply) => assert!(
                    matches!(reply.status, 429 | 500 | 502 | 503),
                    "{reply:?} to {program:?}"
                ),
                None => {}
            }
            refused += 1;
            std::thread::sleep(PAUSE);
        }
        None
    }

    fn program(&mut self, count: usize) -> Program {
        let mark = format!("client {}, number {count}", self.number);
        let draw = self.random.share();
        let program = if draw < POISONOUS {
            Program {
                verdict: "JE",
                ..Program::right(&format!("{mark}: {POISON}"))
            }
        } else if draw < 0.3 {
            Program::wrong(&mark)
        } else {
            Program::right(&mark)
        };
        let priority = self.random.below(3);
        program.of_priority(["high", "normal", "low"][priority])
    }
}
