//! A cluster whose members run on machines of a private network, and what an operator sees of it.

use std::cell::Cell;
use std::ops::Deref;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::cluster::fixture::client::{self, Acknowledged, Program, Reply};
use crate::cluster::fixture::member::{Member, Start};
use crate::cluster::fixture::network::{BROKER_ADDRESS, Host, Network};
use crate::cluster::fixture::relay::Relay;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::cluster::members::looks::{judged_by, system, view};
use crate::common::disk::Disk;
use crate::common::http::post;
use crate::common::people::gavel;
use crate::common::waiting::within;

/// How long the program sleeps that is running when a fault begins.
const SLEEP: Duration = Duration::from_secs(4);

/// The network and the broker of one test.
pub(super) struct Site<'a> {
    pub(super) fixture: &'a Fixture,
    pub(super) network: &'a Network,
    /// The last part of the address of the newest machine.
    last_number: Cell<u8>,
}

/// A member on its own machine.
pub(super) struct Machine {
    pub(super) member: Member,
    pub(super) host: Host,
}

/// A submission whose wait is measured.
pub(super) struct Affected {
    pub(super) taken: Acknowledged,
    /// How long its program sleeps, which is no waiting.
    pub(super) sleep: Duration,
}

impl Site<'_> {
    /// Runs a test in a new network, from which the shared broker can be reached.
    pub(super) fn run(test: impl FnOnce(&Site<'_>) + Send) {
        let fixture = Fixture::new();
        Network::enter(|network| {
            test(&Site {
                fixture: &fixture,
                network,
                last_number: Cell::new(10),
            });
        });
    }

    /// Starts a gateway or, if the name begins with `j`, a judgehost. Waits until it is ready.
    pub(super) fn start(&self, name: &str) -> Machine {
        self.start_with(name, |start| start)
    }

    /// Like [`Site::start`], with the data directory on a disk.
    pub(super) fn start_on(&self, name: &str, disk: &Disk) -> Machine {
        let data = disk.path().join("data");
        self.start_with(name, |start| Start { data, ..start })
    }

    /// Like [`Site::start`], with other options.
    pub(super) fn start_with(&self, name: &str, adjust: impl FnOnce(Start) -> Start) -> Machine {
        self.last_number.update(|number| number + 1);
        let host = self.network.add_host(self.last_number.get());
        let mut start = match name.starts_with('j') {
            true => self.judgehost_options(name),
            false => self.gateway_options(name, &host),
        };
        Relay::out_of(self.network, BROKER_ADDRESS, &mut start);
        host.install(&mut start);
        let member = self.fixture.start(adjust(start));
        let machine = Machine { member, host };
        machine.becomes_ready();
        machine
    }

    fn judgehost_options(&self, name: &str) -> Start {
        self.fixture
            .member("judgehost", name)
            .set("languages.only=bash")
    }

    fn gateway_options(&self, name: &str, host: &Host) -> Start {
        let mut start = self.fixture.member("gateway", name);
        for argument in &mut start.arguments {
            if argument.ends_with("127.0.0.1:0") {
                *argument = argument.replace("127.0.0.1", &host.address);
            }
        }
        start
            .set("http.behind_access_control=true")
            .set("canary.interval=0s")
    }

    /// Submits a program that needs no time, to a problem that [`Site::occupy`] does not use.
    pub(super) fn submit(&self) -> Affected {
        Affected {
            taken: self.fixture.submit(&Program::right(&client::random())),
            sleep: Duration::ZERO,
        }
    }

    /// Drains `spare`, and returns a submission that the other judgehost has just started.
    pub(super) fn occupy(&self, gateway: &Machine, spare: &Machine) -> Affected {
        gateway.drain(spare);
        let program = Program::asleep(&client::random(), SLEEP.as_secs_f64());
        let taken = self.fixture.submit(&program);
        within("the job has started", WAIT_TIMEOUT, || {
            view(gateway, &taken.id)["status"] != "queued"
        });
        Affected {
            taken,
            sleep: SLEEP,
        }
    }

    /// Asserts that a judgehost works again, by giving it a job while `spare` is drained.
    pub(super) fn judges_again(&self, gateway: &Machine, repaired: &Machine, spare: &Machine) {
        repaired.becomes_ready();
        gateway.sees_healthy(repaired);
        gateway.drain(spare);
        let last = [self.submit()];
        gateway.longest_wait(Instant::now(), &last);
        assert_eq!(judged_by(gateway, &last[0].taken.id), repaired.start.name);
    }
}

impl Deref for Machine {
    type Target = Member;

    fn deref(&self) -> &Member {
        &self.member
    }
}

impl Machine {
    /// Asks for `/readyz` on the machine itself, which works whatever its network does.
    pub(super) fn readiness(&self) -> Option<Reply> {
        let url = self.url();
        self.host.inside(|| client::get(url, "/readyz"))
    }

    pub(super) fn has_readiness(&self, status: u16) -> bool {
        self.readiness().is_some_and(|it| it.status == status)
    }

    #[track_caller]
    pub(super) fn becomes_ready(&self) {
        let what = format!("{} is ready", self.start.name);
        within(&what, 2 * WAIT_TIMEOUT, || self.has_readiness(200));
    }

    pub(super) fn drain(&self, other: &Self) {
        self.operate(other, "drain");
    }

    pub(super) fn resume(&self, other: &Self) {
        self.operate(other, "resume");
    }

    fn operate(&self, other: &Self, action: &str) {
        let path = format!("/api/v1/cluster/members/{}/{action}", other.start.name);
        within("the member confirms it", WAIT_TIMEOUT, || {
            post(self.url(), &path, &json!({}), &[]).json()["confirmed"] == true
        });
    }

    /// Returns what this gateway lists about a member, or null.
    pub(super) fn entry_of(&self, other: &Self) -> Value {
        let members = system(self)["cluster"]["members"].take();
        let mut members = members.as_array().unwrap().iter();
        let entry = members.find(|entry| entry["name"] == other.start.name);
        entry.cloned().unwrap_or_default()
    }

    /// Waits until the API, the command and the member's probe give one reason for its sickness.
    #[track_caller]
    pub(super) fn sees_sick(&self, sick: &Self, cause: &str) {
        let name = &sick.start.name;
        let what = format!("{name} is listed as sick because of its {cause}");
        within(&what, WAIT_TIMEOUT, || {
            let reason = self.entry_of(sick)["sick"].take();
            reason.as_str().is_some_and(|it| it.contains(cause))
        });
        let what = format!("{name} fails /readyz with its reason, and the status names both");
        within(&what, WAIT_TIMEOUT, || {
            let reason = self.entry_of(sick)["sick"].take();
            let Some(reason) = reason.as_str() else {
                return false;
            };
            let has_reason = |text: &str| text.contains(reason);
            let probe = sick.readiness().filter(|it| it.status == 503);
            let status = self.status_command();
            probe.is_some_and(|it| has_reason(it.json()["message"].as_str().unwrap()))
                && status.lines().any(|it| it.contains(name) && has_reason(it))
        });
    }

    #[track_caller]
    pub(super) fn sees_healthy(&self, other: &Self) {
        let what = format!("{} is listed as healthy", other.start.name);
        within(&what, WAIT_TIMEOUT, || {
            let entry = self.entry_of(other);
            entry["state"] == "ready" && entry.get("sick").is_none()
        });
    }

    fn status_command(&self) -> String {
        let mut command = gavel("cluster status");
        command.env("GAVEL_URL", self.url()).env("no_proxy", "*");
        let output = command.output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Waits for the expected verdicts at this gateway. Returns the longest wait since `fault`.
    #[track_caller]
    pub(super) fn longest_wait(&self, fault: Instant, affected: &[Affected]) -> Duration {
        let mut waiting = Vec::from_iter(affected);
        let mut longest = Duration::ZERO;
        within("every submission is judged", 2 * WAIT_TIMEOUT, || {
            waiting.retain(|Affected { taken, sleep }| {
                let Some(view) = self.judged_view(&taken.id) else {
                    return true;
                };
                assert_eq!(view["verdict"], taken.verdict, "{view}");
                longest = longest.max(fault.elapsed().saturating_sub(*sleep));
                false
            });
            waiting.is_empty()
        });
        longest
    }

    /// Returns a submission if it has a verdict and this gateway answers.
    pub(super) fn judged_view(&self, id: &str) -> Option<Value> {
        let reply = client::get(self.url(), &format!("/api/v1/submissions/{id}"));
        let view = reply.filter(|it| it.status == 200)?.json();
        (!view["verdict"].is_null()).then_some(view)
    }
}
