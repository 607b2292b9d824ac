//! Plans and injects faults. They stay within the fault model: no fault that the cluster does not
//! claim to survive destroys the last copy of an event. An example is wiping the only replica that
//! has an event after a power cut removed it from the stream.

use cluster::rules::Millis;

use crate::simulation::core::{Core, Event, Who};
use crate::simulation::world::World;

/// A fault, or a control event of the run.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Fault {
    KillGateway,
    WipeGateway,
    KillHost,
    FreezeHost,
    FreezeGateway,
    CutGateway,
    CutHost,
    SickHost,
    DrainHost,
    /// No gateway serves packages.
    NoPackages,
    /// A node restarts: some connections are lost.
    BrokerNode,
    /// The whole broker restarts.
    BrokerRestart,
    PowerCut,
    Retention,
    /// The operator restores the hosts that became unfit.
    ResetHosts,
    /// No more faults.
    Quiet,
    /// Check whether the run has finished.
    Look,
}

const EVERYWHERE: [Fault; 12] = [
    Fault::KillGateway,
    Fault::WipeGateway,
    Fault::KillHost,
    Fault::KillHost,
    Fault::FreezeHost,
    Fault::FreezeGateway,
    Fault::CutGateway,
    Fault::CutHost,
    Fault::SickHost,
    Fault::DrainHost,
    Fault::NoPackages,
    Fault::BrokerNode,
];

/// The time at which faults stop.
pub(crate) const QUIET_AT: Millis = 45_000;

/// Plans the faults of a run.
pub(crate) fn plan(core: &mut Core) {
    let mut at = core.random.between(500, 4000);
    while at < QUIET_AT - 2000 {
        let special = core.random.permille(300);
        let fault = match (special, core.profile.power_cuts) {
            (true, true) => Fault::PowerCut,
            (true, false) if core.random.permille(500) => Fault::Retention,
            (true, false) => Fault::BrokerRestart,
            (false, _) => EVERYWHERE[core.random.below(EVERYWHERE.len())],
        };
        core.at(at, Event::Fault(fault));
        if matches!(fault, Fault::PowerCut) && core.random.permille(400) {
            // Often also kill a gateway during the handover.
            let soon = at + core.random.between(1500, 8000);
            core.at(soon, Event::Fault(Fault::KillGateway));
        }
        at += core.random.between(1500, 7000);
    }
    core.at(QUIET_AT, Event::Fault(Fault::Quiet));
}

impl World {
    pub(crate) fn fault(&mut self, fault: Fault) {
        self.core.check.counts.faults += u64::from(!matches!(fault, Fault::Look | Fault::Quiet));
        let gateway = self.core.random.below(self.gateways.len());
        let host = self.core.random.below(self.hosts.len());
        match fault {
            Fault::KillGateway => self.kill_gateway(gateway, false),
            Fault::WipeGateway => self.wipe(gateway),
            Fault::KillHost => self.kill_host(host),
            Fault::FreezeHost => self.hold(Who::Host(host), true),
            Fault::FreezeGateway => self.hold(Who::Gateway(gateway), true),
            Fault::CutGateway => self.hold(Who::Gateway(gateway), false),
            Fault::CutHost => self.hold(Who::Host(host), false),
            Fault::SickHost => {
                let until = self.core.now + self.core.random.between(1000, 8000);
                self.hosts[host].sick_until = until;
                self.core.at(until, Event::Fault(Fault::ResetHosts));
            }
            Fault::DrainHost => self.hosts[host].draining = true,
            Fault::NoPackages => {
                self.core.no_packages_until =
                    self.core.now + self.core.random.between(1000, 30_000);
            }
            Fault::BrokerNode => self.lose_sessions(3),
            Fault::BrokerRestart => self.restart_broker(),
            Fault::PowerCut => self.cut_power(),
            Fault::Retention => self.expire(),
            Fault::ResetHosts => {
                for host in &mut self.hosts {
                    if host.sick_until <= self.core.now {
                        host.health.reset();
                    }
                }
            }
            Fault::Quiet => self.calm(),
            Fault::Look => self.look(),
        }
    }

    fn wipe(&mut self, gateway: usize) {
        // Wipe a gateway's disk only if its data exists elsewhere: on another gateway, or in a
        // complete stream that no power cut can truncate.
        let begins = self.broker.stream.first().map_or(0, |entry| entry.offset);
        let (spared, others): (Vec<_>, Vec<_>) = self
            .gateways
            .iter()
            .partition(|candidate| candidate.index == gateway);
        let mut stream_events = spared
            .iter()
            .flat_map(|gateway| gateway.replica.stream_events.keys());
        let kept = if self.core.profile.power_cuts {
            stream_events.all(|id| {
                others
                    .iter()
                    .any(|other| other.replica.stream_events.contains_key(id))
            }) && self.records_are_kept(Some(gateway))
                && spared[0].replica.previous.is_empty()
                && others
                    .iter()
                    .any(|other| other.replica.history == self.core.history)
        } else {
            let reached =
                |gateway: &&crate::simulation::gateway::Gateway| gateway.replica.position.clone();
            !self.expired
                || others
                    .iter()
                    .filter_map(reached)
                    .any(|at| at.offset >= begins)
        };
        self.kill_gateway(gateway, kept);
    }

    /// Partitions or freezes a process. Both ends drop the connection after two or three
    /// heartbeats.
    fn hold(&mut self, who: Who, freeze: bool) {
        let until = self.core.now + self.core.random.between(300, 16_000);
        let held = if freeze {
            &mut self.core.frozen
        } else {
            &mut self.core.cut
        };
        held.insert(who, until);
        let Some(session) = self.session_of(who) else {
            return;
        };
        let [broker, process] =
            [0, 1].map(|_| self.core.now + self.core.random.between(10_000, 14_000));
        if broker < until {
            self.core.at(broker, Event::SessionDiesAtBroker(session));
        }
        if broker < until || process < until {
            self.core.at(process, Event::SessionDiesAtBroker(session));
            self.core.at(process, Event::SessionDiesAt(who, session));
        }
    }

    fn restart_broker(&mut self) {
        self.lose_sessions(1);
        self.broker.up_at = self.core.now + self.core.random.between(300, 5000);
    }

    /// A power cut loses the tail of the stream, or all of it.
    fn cut_power(&mut self) {
        self.restart_broker();
        let on_disk = |id| {
            self.gateways
                .iter()
                .any(|gateway| gateway.replica.stream_events.contains_key(id))
        };
        if !self.core.check.ever_durable.iter().all(on_disk) || !self.records_are_kept(None) {
            return; // a wiped gateway has not come back: the stream is the last copy
        }
        let all = self.broker.stream.len();
        let keep = if self.core.random.permille(400) {
            0
        } else {
            self.core.random.below(all + 1)
        };
        self.broker.lose_power(keep);
    }

    /// Retention deletes only entries that at least one gateway has folded, and none that an
    /// attached consumer still has to read. Such a consumer would have to lag by the whole
    /// retention period, and would find the gap when it next attaches.
    fn expire(&mut self) {
        let reached = self
            .gateways
            .iter()
            .filter_map(|gateway| gateway.replica.position.as_ref());
        let Some(reached) = reached.map(|at| at.offset).max() else {
            return;
        };
        let reached = reached.min(self.broker.slowest_reader());
        let folded = self
            .broker
            .stream
            .partition_point(|entry| entry.offset < reached);
        let count = self.core.random.below(folded + 1);
        self.expired |= count > 0;
        self.broker.retain(count);
    }

    fn calm(&mut self) {
        self.broker.trouble = 0;
        self.core.cut.clear();
        self.core.frozen.clear();
        self.core.no_packages_until = 0;
        for host in &mut self.hosts {
            host.sick_until = 0;
            host.health.reset();
        }
        self.core.after(1000, Event::Fault(Fault::Look));
    }
}
