//! The state and event loop of one simulation run.

use cluster::rules::Millis;

use crate::simulation::broker::Broker;
use crate::simulation::client::{Client, ClientTask, Request, Response};
use crate::simulation::core::{Core, Event, Profile, Who};
use crate::simulation::faults::{Fault, QUIET_AT, plan};
use crate::simulation::gateway::{Gateway, GatewayTimer};
use crate::simulation::judgehost::{HostTimer, Judgehost};
use crate::simulation::mutation::Mutation;
use crate::simulation::replica::Replica;
use crate::simulation::stream_events::{NOBODYS, RARE, is_hopeless, submission};

/// A run fails if it has not settled by this time.
const DEADLINE: Millis = 20 * 60_000;

/// All state of one run.
pub(crate) struct World {
    pub(crate) core: Core,
    pub(crate) broker: Broker,
    pub(crate) gateways: Vec<Gateway>,
    pub(crate) hosts: Vec<Judgehost>,
    pub(crate) clients: Vec<Client>,
    /// Whether a new replica needs a snapshot, because of retention or a new history.
    pub(crate) expired: bool,
    pub(crate) over: bool,
}

impl World {
    pub(crate) fn new(seed: u64, profile: Profile, mutation: Option<Mutation>) -> Self {
        let mut core = Core::new(seed, profile, mutation);
        let gateways = core.random.between(2, 3) as usize;
        let hosts = core.random.between(2, 3) as usize;
        let mut world = Self {
            broker: Broker::with_trouble(30),
            gateways: (0..gateways)
                .map(|index| Gateway::new(index, 0, Replica::default(), 0))
                .collect(),
            hosts: (0..hosts)
                .map(|index| Judgehost::new(index, 0, Default::default(), 0))
                .collect(),
            clients: Vec::new(),
            expired: false,
            over: false,
            core,
        };
        for gateway in &mut world.gateways {
            gateway.start(&mut world.core);
        }
        for host in &mut world.hosts {
            host.start(&mut world.core);
        }
        world.invite();
        plan(&mut world.core);
        world
    }

    /// Creates the clients: two watchers and a few dozen submissions. Some crash their host, some
    /// have a rival, and some are rejudged.
    fn invite(&mut self) {
        for _ in 0..2 {
            self.client(ClientTask::Watch, 1);
        }
        let count = self.core.random.between(15, 40);
        for number in 0..count {
            let poison = u64::from(self.core.random.permille(30));
            let language = match self.core.random.below(100) {
                0..2 => NOBODYS,
                2..15 => RARE,
                _ => 0,
            };
            let payload = self.core.random.next() & !0xff | language | poison;
            let at = self.core.random.between(10, QUIET_AT - 3000);
            let errand = |payload, then_rejudge| ClientTask::Submit {
                submission: submission(number),
                payload,
                then_rejudge,
            };
            let then_rejudge = !is_hopeless(payload) && self.core.random.permille(100);
            self.client(errand(payload, then_rejudge), at);
            if self.core.profile.unlike && self.core.random.permille(80) {
                let other = self.core.random.next() & !0xff;
                let at = at + self.core.random.between(0, 20);
                self.client(errand(other, false), at);
            }
        }
    }

    fn client(&mut self, errand: ClientTask, at: Millis) {
        let index = self.clients.len();
        self.clients.push(Client::new(index, errand));
        self.core.at(at, Event::ClientWakes(index, 0));
    }

    /// Runs until the simulation settles or a rule is violated.
    pub(crate) fn run(&mut self) -> Result<(), String> {
        while !self.over && self.core.check.breach.is_none() {
            let Some(event) = self.core.next() else {
                return Err("nothing happens any more".to_owned());
            };
            self.happen(event);
            if self.core.now > DEADLINE {
                let why = self.unrest().unwrap_or_default();
                return Err(format!("not at rest after {} s: {why}", DEADLINE / 1000));
            }
        }
        match self.core.check.breach.take() {
            Some(breach) => Err(format!("at {} ms: {breach}", self.core.now)),
            None => Ok(()),
        }
    }

    fn happen(&mut self, event: Event) {
        self.core.trace(|| format!("{event:?}"));
        match event {
            Event::AtBroker { from, session, op } => {
                if let Some(until) = self.core.is_cut(from) {
                    return self.core.at(until, Event::AtBroker { from, session, op });
                }
                self.broker.perform(session, op, &mut self.core);
            }
            Event::AtProcess { to, session, word } => {
                if self.session_of(to) != Some(session) {
                    return;
                }
                if let Some(until) = self.core.is_cut(to) {
                    return self.core.at(until, Event::AtProcess { to, session, word });
                }
                match to {
                    Who::Gateway(index) => {
                        self.gateways[index].receive_message(word, &mut self.core)
                    }
                    Who::Host(index) => self.hosts[index].receive_message(word, &mut self.core),
                    Who::Client(_) => {}
                }
            }
            Event::SessionDiesAtBroker(session) => self.broker.close(session, &mut self.core),
            Event::SessionDiesAt(who, session) => self.session_dies(who, session),
            Event::Gateway { index, life, timer } => self.gateway_timer(index, life, timer),
            Event::Host { index, life, timer } => self.host_timer(index, life, timer),
            Event::Request {
                gateway,
                client,
                request,
            } => self.request(gateway, client, request),
            Event::Response { client, reply } => {
                self.clients[client].receive_message(reply, &mut self.core);
            }
            Event::ClientWakes(client, attempt) => {
                let gateways = self.gateways.len();
                self.clients[client].wake(attempt, gateways, &mut self.core);
            }
            Event::Start(who) => self.start(who),
            Event::Fault(fault) => self.fault(fault),
        }
    }

    fn session_dies(&mut self, who: Who, session: u64) {
        if let Some(until) = self.core.is_frozen(who) {
            return self.core.at(until, Event::SessionDiesAt(who, session));
        }
        if self.session_of(who) != Some(session) {
            return;
        }
        match who {
            Who::Gateway(index) => self.gateways[index].disconnected(&mut self.core),
            Who::Host(index) => self.hosts[index].disconnected(&mut self.core),
            Who::Client(_) => {}
        }
    }

    fn request(&mut self, gateway: usize, client: usize, request: Request) {
        if let Some(until) = self.core.is_frozen(Who::Gateway(gateway)) {
            let held = Event::Request {
                gateway,
                client,
                request,
            };
            return self.core.at(until, held);
        }
        if self.gateways[gateway].alive {
            self.gateways[gateway].request(client, request, &mut self.core);
        } else {
            self.core.reply(gateway, client, Response::Unavailable);
        }
    }

    fn gateway_timer(&mut self, index: usize, life: u32, timer: GatewayTimer) {
        let gateway = &mut self.gateways[index];
        if gateway.life != life || !gateway.alive {
            return;
        }
        let who = gateway.who();
        if let Some(until) = self.core.is_frozen(who) {
            let held = Event::Gateway { index, life, timer };
            return self.core.at(until, held);
        }
        match timer {
            GatewayTimer::Connect => {
                if gateway.session.is_some() {
                    return;
                }
                if !self.broker.is_up(self.core.now) || self.core.is_cut(who).is_some() {
                    return gateway.wake(GatewayTimer::Connect, 500, &mut self.core);
                }
                let session = self.broker.open(who);
                gateway.connected(session, &mut self.core);
            }
            GatewayTimer::Join => self.join(index),
            timer => gateway.timer(timer, &mut self.core),
        }
    }

    fn host_timer(&mut self, index: usize, life: u32, timer: HostTimer) {
        let host = &mut self.hosts[index];
        if host.life != life || !host.alive {
            return;
        }
        let who = Who::Host(index);
        if let Some(until) = self.core.is_frozen(who) {
            let held = Event::Host { index, life, timer };
            return self.core.at(until, held);
        }
        if matches!(timer, HostTimer::Connect) {
            if host.session.is_some() {
                return;
            }
            if !self.broker.is_up(self.core.now) || self.core.is_cut(who).is_some() {
                return host.wake_connect(500, &mut self.core);
            }
            let session = self.broker.open(who);
            return host.connected(session, &mut self.core);
        }
        let dies = host.timer(timer, &mut self.core);
        let drained = host.draining && host.is_idle();
        if dies || drained {
            self.kill_host(index);
        }
    }

    pub(crate) fn session_of(&self, who: Who) -> Option<u64> {
        match who {
            Who::Gateway(index) => self.gateways[index].session,
            Who::Host(index) => self.hosts[index].session,
            Who::Client(_) => None,
        }
    }

    pub(crate) fn kill_gateway(&mut self, index: usize, wipe: bool) {
        let gateway = &mut self.gateways[index];
        if !gateway.alive {
            return;
        }
        gateway.alive = false;
        gateway.life += 1;
        if wipe {
            gateway.replica = Replica::default();
        }
        gateway.watchers.drop_all(index, &mut self.core);
        if let Some(session) = gateway.session.take() {
            self.broker.close(session, &mut self.core);
        }
        self.core.frozen.remove(&Who::Gateway(index));
        let delay = self.core.random.between(300, 6000);
        self.core.after(delay, Event::Start(Who::Gateway(index)));
    }

    pub(crate) fn kill_host(&mut self, index: usize) {
        let host = &mut self.hosts[index];
        if !host.alive {
            return;
        }
        host.alive = false;
        host.life += 1;
        if let Some(session) = host.session.take() {
            self.broker.close(session, &mut self.core);
        }
        self.core.frozen.remove(&Who::Host(index));
        let delay = self.core.random.between(300, 2000);
        self.core.after(delay, Event::Start(Who::Host(index)));
    }

    fn start(&mut self, who: Who) {
        let now = self.core.now;
        match who {
            Who::Gateway(index) => {
                let old = &mut self.gateways[index];
                let mut replica = std::mem::take(&mut old.replica);
                replica
                    .previous
                    .retain(|_| !self.core.broken(Mutation::HandoverForgotten));
                *old = Gateway::new(index, old.life, replica, now);
                old.start(&mut self.core);
            }
            Who::Host(index) => {
                let old = &mut self.hosts[index];
                let disk = std::mem::take(&mut old.disk);
                let sick_until = old.sick_until;
                *old = Judgehost::new(index, old.life, disk, now);
                old.sick_until = sick_until;
                old.start(&mut self.core);
            }
            Who::Client(_) => {}
        }
    }

    /// Kills each session with a probability of 1 in `one_in`, at the broker now and at its process
    /// a moment later.
    pub(crate) fn lose_sessions(&mut self, one_in: u64) {
        for (session, who) in self.broker.sessions() {
            if self.core.random.next().is_multiple_of(one_in) {
                self.broker.close(session, &mut self.core);
                let delay = self.core.random.between(1, 50);
                self.core.after(delay, Event::SessionDiesAt(who, session));
            }
        }
    }

    pub(crate) fn look(&mut self) {
        match self.unrest() {
            Some(_) => self.core.after(1000, Event::Fault(Fault::Look)),
            None => {
                self.judge_the_end();
                self.over = true;
            }
        }
    }
}
