//! Judgehosts that cannot do their work, and two cases that only look like it.

use std::fs;
use std::process::Command;
use std::time::{Duration, Instant};

use super::site::{Affected, Machine, Site};
use crate::cluster::fixture::WAIT_TIMEOUT;
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::rows::{Row, row};
use crate::cluster::members::looks::{judged_by, view};
use crate::common::disk::Disk;
use crate::common::waiting::within;

/// A gateway, the judgehost that will be sick, and a healthy one.
struct Trio<'a> {
    site: &'a Site<'a>,
    gateway: Machine,
    victim: Machine,
    healthy: Machine,
}

impl<'a> Trio<'a> {
    fn start(site: &'a Site<'a>, disk: &Disk) -> Self {
        Self {
            site,
            gateway: site.start("g1"),
            victim: site.start_on("j1", disk),
            healthy: site.start("j2"),
        }
    }

    /// Gives the victim a job. The healthy judgehost stays drained until [`Trio::works_around`].
    fn occupy_victim(&self) -> Affected {
        self.site.occupy(&self.gateway, &self.healthy)
    }

    /// Asserts that all work gets done during a fault that has just begun, and that the victim is
    /// reported. The victim is offered the first new jobs, because the other one is still drained.
    fn works_around(&self, row: &Row, running: Affected, cause: &str) {
        let fault = Instant::now();
        let affected = [running, self.site.submit(), self.site.submit()];
        self.gateway.resume(&self.healthy);
        row.record_wait(self.gateway.longest_wait(fault, &affected));
        self.gateway.sees_sick(&self.victim, cause);
        self.gateway.sees_healthy(&self.healthy);

        let later = [(); 4].map(|()| self.site.submit());
        self.gateway.longest_wait(fault, &later);
        for one in &later {
            assert_eq!(judged_by(&self.gateway, &one.taken.id), "j2");
        }
    }

    fn victim_returns(&self) {
        self.site
            .judges_again(&self.gateway, &self.victim, &self.healthy);
    }
}

#[test]
fn judgehost_with_a_full_disk_leaves_its_work_to_another() {
    let row = row(33, "a judgehost's disk is full: another one judges");
    let disk = Disk::new(64);
    Site::run(|site| {
        let trio = Trio::start(site, &disk);
        let running = trio.occupy_victim();
        disk.fill(0);
        trio.works_around(&row, running, "disk");
        fs::remove_file(disk.filler()).unwrap();
        trio.victim_returns();
    });
}

#[test]
fn judgehost_with_a_stalled_disk_leaves_its_work_to_another() {
    let row = row(34, "a judgehost's disk stalls: another one judges");
    let disk = Disk::with_ext4(256);
    Site::run(|site| {
        let trio = Trio::start(site, &disk);
        let running = trio.occupy_victim();
        disk.frozen(|| trio.works_around(&row, running, "disk"));
        trio.victim_returns();
    });
}

#[test]
fn judgehost_that_the_listeners_refuse_leaves_its_work_to_another() {
    let row = row(35, "the listeners refuse a judgehost: another one judges");
    let disk = Disk::new(64);
    Site::run(|site| {
        let trio = Trio::start(site, &disk);
        let running = trio.occupy_victim();
        let refusal = trio.victim.host.refuse_connections_to(&trio.gateway.host);
        trio.works_around(&row, running, "gateway");
        drop(refusal);
        trio.victim_returns();
    });
}

#[test]
fn judgehost_whose_packets_miss_the_listeners_leaves_its_work_to_another() {
    let row = row(35, "its packets to the listeners are dropped: the same");
    let disk = Disk::new(64);
    Site::run(|site| {
        let trio = Trio::start(site, &disk);
        let running = trio.occupy_victim();
        let drops = trio.victim.host.drop_packets_to(&trio.gateway.host.address);
        trio.works_around(&row, running, "gateway");
        drop(drops);
        trio.victim_returns();
    });
}

#[test]
fn judgehost_that_cannot_write_its_outbox_leaves_its_work_to_another() {
    let row = row(36, "an outbox cannot be written: another judgehost judges");
    let disk = Disk::with_ext4(256);
    // On ext4, the attribute also stops writes to a file that is already open.
    let set_attribute = |change: &str| {
        let outbox = disk.path().join("data/outbox");
        let status = Command::new("chattr").arg(change).arg(outbox).status();
        assert!(status.unwrap().success());
    };
    Site::run(|site| {
        let trio = Trio::start(site, &disk);
        let running = trio.occupy_victim();
        set_attribute("+i");
        trio.works_around(&row, running, "outbox");
        set_attribute("-i");
        trio.victim_returns();
    });
}

#[test]
fn submissions_wait_while_every_judgehost_is_sick() {
    /// A job for which no judgehost is suitable gets a judge error after a minute.
    const OUTAGE: Duration = Duration::from_secs(70);
    let row = row(
        37,
        "every judgehost is sick: submissions wait for the repair",
    );
    let disks = [Disk::new(64), Disk::new(64)];
    Site::run(|site| {
        let gateway = site.start("g1");
        let hosts = [
            site.start_on("j1", &disks[0]),
            site.start_on("j2", &disks[1]),
        ];
        let running = site.occupy(&gateway, &hosts[1]);
        disks.iter().for_each(|disk| disk.fill(0));
        let fault = Instant::now();
        let mut affected = vec![running, site.submit(), site.submit()];
        gateway.resume(&hosts[1]);
        for host in &hosts {
            gateway.sees_sick(host, "disk");
        }

        let late = site.submit();
        within("the outage has lasted", 2 * OUTAGE, || {
            assert_eq!(view(&gateway, &late.taken.id)["status"], "queued");
            fault.elapsed() > OUTAGE
        });
        affected.push(late);
        fs::remove_file(disks[1].filler()).unwrap();
        row.record_wait(gateway.longest_wait(Instant::now(), &affected));
        gateway.sees_healthy(&hosts[1]);
    });
}

#[test]
fn orderly_stops_count_towards_no_limit_of_attempts() {
    /// Seven crashes end a job.
    const STOPS: u32 = 8;
    const SLEEP: Duration = Duration::from_secs(8);
    let row = row(39, "eight orderly stops of a job's judgehost: accepted");
    Site::run(|site| {
        let gateway = site.start("g1");
        let mut victim = site.start_with("j1", |start| start.set("shutdown.drain=200ms"));
        let healthy = site.start("j2");
        gateway.drain(&healthy);
        let program = Program::asleep("stopped", SLEEP.as_secs_f64());
        let taken = site.fixture.submit(&program);
        let mut stopped_instance = serde_json::Value::Null;
        for stop in 1..=STOPS {
            within("a new process runs the job", WAIT_TIMEOUT, || {
                assert_eq!(gateway.judged_view(&taken.id), None, "before stop {stop}");
                let entry = gateway.entry_of(&victim);
                let is_new = entry["status"]["instance"] != stopped_instance;
                is_new && entry["running"][0].is_object()
            });
            stopped_instance = gateway.entry_of(&victim)["status"]["instance"].take();
            if stop == STOPS {
                break;
            }
            assert!(victim.member.terminate(WAIT_TIMEOUT).success());
            victim.member.start_again();
        }

        gateway.resume(&healthy);
        let fault = Instant::now();
        assert!(victim.member.terminate(WAIT_TIMEOUT).success());
        let id = taken.id.clone();
        let affected = Affected {
            taken,
            sleep: SLEEP,
        };
        row.record_wait(gateway.longest_wait(fault, &[affected]));
        assert_eq!(judged_by(&gateway, &id), "j2");
    });
}

#[test]
fn file_that_no_gateway_has_makes_no_judgehost_sick() {
    let row = row(40, "no gateway has a package: only its job ends as JE");
    Site::run(|site| {
        let mut gateway = site.start("g1");
        let orphan = site.fixture.submit(&Program::asleep("orphan", 0.0));
        assert!(gateway.member.terminate(WAIT_TIMEOUT).success());
        fs::remove_dir_all(site.fixture.dir.join("problems/slow")).unwrap();
        gateway.member.start_again();
        gateway.becomes_ready();
        let hosts = [site.start("j1"), site.start("j2")];

        // The job ends after two minutes, in which a gateway with the file may return.
        let mut longest = Duration::ZERO;
        within("the job has ended", 4 * WAIT_TIMEOUT, || {
            for host in &hosts {
                assert_eq!(gateway.entry_of(host).get("sick"), None);
                assert!(host.has_readiness(200), "{:?}", host.readiness());
            }
            longest = longest.max(gateway.longest_wait(Instant::now(), &[site.submit()]));
            std::thread::sleep(Duration::from_secs(1));
            gateway.judged_view(&orphan.id).is_some()
        });
        row.record_wait(longest);
        let ended = view(&gateway, &orphan.id);
        assert_eq!(ended["verdict"], "JE");
        let reason = ended["staffMessage"].as_str().unwrap();
        assert!(reason.contains("no gateway has"), "{reason}");
    });
}
