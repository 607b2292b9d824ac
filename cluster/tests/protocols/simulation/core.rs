//! The clock, event queue and randomness of one run, and the network between processes. Every hop
//! has a delay and preserves order, as TCP does. A partitioned or frozen process receives its
//! messages when it returns, unless its session has died.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};

use cluster::rules::Millis;

use crate::simulation::broker::{BrokerMessage, Op};
use crate::simulation::check::Check;
use crate::simulation::client::{Request, Response};
use crate::simulation::faults::Fault;
use crate::simulation::gateway::GatewayTimer;
use crate::simulation::judgehost::HostTimer;
use crate::simulation::mutation::Mutation;
use crate::simulation::random::Random;

/// A process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum Who {
    Gateway(usize),
    Host(usize),
    Client(usize),
}

/// A scheduled simulation event.
#[derive(Debug)]
pub(crate) enum Event {
    AtBroker {
        from: Who,
        session: u64,
        op: Op,
    },
    AtProcess {
        to: Who,
        session: u64,
        word: BrokerMessage,
    },
    /// Each end of a session notices its death independently.
    SessionDiesAtBroker(u64),
    SessionDiesAt(Who, u64),
    Gateway {
        index: usize,
        life: u32,
        timer: GatewayTimer,
    },
    Host {
        index: usize,
        life: u32,
        timer: HostTimer,
    },
    Request {
        gateway: usize,
        client: usize,
        request: Request,
    },
    Response {
        client: usize,
        reply: Response,
    },
    ClientWakes(usize, u64),
    Start(Who),
    Fault(Fault),
}

struct Scheduled {
    at: Millis,
    order: u64,
    event: Event,
}

impl PartialEq for Scheduled {
    fn eq(&self, other: &Self) -> bool {
        self.order == other.order
    }
}

impl Eq for Scheduled {}

impl PartialOrd for Scheduled {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Scheduled {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.at, self.order).cmp(&(other.at, other.order))
    }
}

/// The features that a run may contain. Normal runs do not combine power cuts with nondeterministic
/// verdicts or with different content under one id. A handover can only report those, which
/// `stream_log::simulation` checks with the real code.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Profile {
    pub(crate) power_cuts: bool,
    /// Verdicts are nondeterministic, and some ids are submitted twice with different content.
    pub(crate) unlike: bool,
}

/// The scheduler and shared state of one run.
pub(crate) struct Core {
    pub(crate) now: Millis,
    pub(crate) random: Random,
    pub(crate) mutation: Option<Mutation>,
    pub(crate) profile: Profile,
    /// Whether dead letters keep their delivery count, which then counts against the next queue's
    /// limit, as from RabbitMQ 4.0 on.
    pub(crate) keeps_counts: bool,
    pub(crate) check: Check,
    pub(crate) events: u64,
    /// The history that the last marker has started.
    pub(crate) history: u32,
    traced: bool,
    heap: BinaryHeap<Reverse<Scheduled>>,
    order: u64,
    nonce: u64,
    /// The arrival time of the last message on each connection, by process and direction.
    wires: HashMap<(Who, Who, bool), Millis>,
    /// The time until which each process is partitioned.
    pub(crate) cut: HashMap<Who, Millis>,
    /// The time until which each process is frozen.
    pub(crate) frozen: HashMap<Who, Millis>,
    /// The time until which no judgehost can fetch a package.
    pub(crate) no_packages_until: Millis,
}

impl Core {
    pub(crate) fn new(seed: u64, profile: Profile, mutation: Option<Mutation>) -> Self {
        Self {
            now: 1,
            random: Random::new(seed),
            mutation,
            profile,
            keeps_counts: seed % 8 == 7,
            check: Check::default(),
            events: 0,
            history: 0,
            traced: std::env::var_os("GAVEL_SIMULATION_TRACE").is_some(),
            heap: BinaryHeap::new(),
            order: 0,
            nonce: 0,
            wires: HashMap::new(),
            cut: HashMap::new(),
            frozen: HashMap::new(),
            no_packages_until: 0,
        }
    }

    pub(crate) fn broken(&self, mutation: Mutation) -> bool {
        self.mutation == Some(mutation)
    }

    pub(crate) fn nonce(&mut self) -> u64 {
        self.nonce += 1;
        self.nonce
    }

    pub(crate) fn at(&mut self, at: Millis, event: Event) {
        self.order += 1;
        self.heap.push(Reverse(Scheduled {
            at,
            order: self.order,
            event,
        }));
    }

    pub(crate) fn after(&mut self, delay: Millis, event: Event) {
        self.at(self.now + delay, event);
    }

    /// Prints a trace line if `GAVEL_SIMULATION_TRACE=1` is set, for replaying a single seed.
    pub(crate) fn trace(&self, what: impl FnOnce() -> String) {
        if self.traced {
            println!("{:>8} {}", self.now, what());
        }
    }

    /// Returns the next event and advances the clock to it.
    pub(crate) fn next(&mut self) -> Option<Event> {
        let Reverse(scheduled) = self.heap.pop()?;
        self.now = self.now.max(scheduled.at);
        self.events += 1;
        Some(scheduled.event)
    }

    /// Returns a message's arrival time. The delay is usually 1 to 3 ms, and occasionally much
    /// longer.
    fn wire(&mut self, from: Who, to: Who, outward: bool) -> Millis {
        let slow = self.random.permille(20);
        let delay = self.random.between(1, if slow { 300 } else { 3 });
        let last = self.wires.entry((from, to, outward)).or_default();
        *last = (self.now + delay).max(*last);
        *last
    }

    /// Sends a message from the broker to a process.
    pub(crate) fn send_to(&mut self, to: Who, session: u64, word: BrokerMessage) {
        let at = self.wire(to, to, false);
        self.at(at, Event::AtProcess { to, session, word });
    }

    /// Sends a request from a process to the broker.
    pub(crate) fn ask(&mut self, from: Who, session: u64, op: Op) {
        let at = self.wire(from, from, true);
        self.at(at, Event::AtBroker { from, session, op });
    }

    pub(crate) fn request(&mut self, client: usize, gateway: usize, request: Request) {
        let at = self.wire(Who::Client(client), Who::Gateway(gateway), true);
        self.at(
            at,
            Event::Request {
                gateway,
                client,
                request,
            },
        );
    }

    pub(crate) fn reply(&mut self, gateway: usize, client: usize, reply: Response) {
        let at = self.wire(Who::Gateway(gateway), Who::Client(client), true);
        self.at(at, Event::Response { client, reply });
    }

    pub(crate) fn is_cut(&self, who: Who) -> Option<Millis> {
        let until = |held: &HashMap<Who, Millis>| held.get(&who).copied();
        let until = until(&self.cut).max(until(&self.frozen))?;
        (until > self.now).then_some(until)
    }

    pub(crate) fn is_frozen(&self, who: Who) -> Option<Millis> {
        let until = self.frozen.get(&who).copied()?;
        (until > self.now).then_some(until)
    }
}
