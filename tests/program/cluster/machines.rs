//! Follows the guide to clusters as on separate machines. Each member has its own network
//! namespace, address, clock, configuration file, problem directory and role at the broker. All use
//! the same ports, and the gateways have accounts.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use super::fixture::client::random;
use super::fixture::clock::Clock;
use super::fixture::member::{Member, Start};
use super::fixture::network::{BRIDGE_ADDRESS, Host, Network};
use super::fixture::relay::Relay;
use super::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::packages;
use crate::common::people::{Caller, gavel, try_admin};
use crate::common::server::GAVEL;
use crate::common::waiting::within;

const REPOSITORY: &str = env!("CARGO_MANIFEST_DIR");
const GUIDE: &str = include_str!("../../../docs/operate/cluster.md");

/// Returns the code block of the guide that contains a text.
fn block(text: &str) -> &'static str {
    let mut blocks = GUIDE.split("```").skip(1).step_by(2);
    let block = blocks.find(|block| block.contains(text)).expect(text);
    block.split_once('\n').unwrap().1
}

fn shell(dir: &Path, script: &str) {
    let mut shell = Command::new("sh");
    let output = shell.args(["-ec", script]).current_dir(dir).output();
    let output = output.unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
}

/// Creates the broker's users and the topology, as under "First start".
fn set_up_broker(fixture: &Fixture) {
    let line = block("import_definitions").lines().next().unwrap();
    let line = line.replace("/etc/gavel/passwords", "passwords");
    shell(&fixture.dir, &format!("'{REPOSITORY}'/{line}"));
    let definitions = fixture.dir.join("definitions.json");
    let arguments = ["import_definitions", definitions.to_str().unwrap()];
    fixture.broker.ctl(1, &arguments);
}

/// A machine that runs one member.
struct Machine {
    host: Host,
    clock: Clock,
    start: Start,
    _relay: Relay,
}

impl Machine {
    fn new(fixture: &Fixture, host: Host, name: &str, clock_offset_seconds: i64) -> Self {
        let role = if name.starts_with('g') {
            "gateway"
        } else {
            "judgehost"
        };
        let dir = fixture.dir.join(name);
        fs::create_dir_all(dir.join("problems")).unwrap();
        let broker = fixture.broker.urls()[0].split_once('@').unwrap().1;
        let path = |file: &Path| file.display().to_string();
        let password = fixture.dir.join(format!("passwords/gavel-{role}.password"));
        let mut start = Start {
            role,
            program: GAVEL.into(),
            name: name.to_owned(),
            data: dir.join("data"),
            log: dir.join("gavel.log"),
            arguments: Vec::from([
                "--amqp".to_owned(),
                format!("amqp://gavel-{role}@{broker}"),
                "--config".to_owned(),
                path(&dir.join("gavel.toml")),
                "--problems".to_owned(),
                path(&dir.join("problems")),
                "--contests".to_owned(),
                path(&fixture.dir.join("none")),
            ]),
            env: Vec::new(),
        }
        .set(&format!("amqp.password_file={}", path(&password)))
        .set(&format!(
            "cluster.secret_file={}",
            path(&fixture.dir.join("secret"))
        ));
        if role == "gateway" {
            packages::sum(&dir.join("problems"));
            start = start.set(&format!("http.listen={}:8080", host.address));
        }
        host.install(&mut start);
        let clock = Clock::install(&mut start);
        clock.set(clock_offset_seconds);
        let machine = Self {
            _relay: Relay::at(BRIDGE_ADDRESS, &mut start),
            host,
            clock,
            start,
        };
        machine.configure(if role == "gateway" {
            block("0.0.0.0:8081")
        } else {
            ""
        });
        machine
    }

    fn dir(&self) -> &Path {
        self.start.log.parent().unwrap()
    }

    /// Writes the configuration file, with this machine's address and paths for the guide's.
    fn configure(&self, text: &str) {
        let text = text
            .replace("g1.internal", &self.host.address)
            .replace("/etc/gavel", self.dir().to_str().unwrap());
        fs::write(self.dir().join("gavel.toml"), text).unwrap();
    }

    fn start(&self, fixture: &Fixture) -> Member {
        let member = fixture.start(self.start.clone());
        if self.start.role == "gateway" {
            member.ready();
        }
        member
    }
}

fn restart(member: &mut Member) {
    assert!(member.terminate(WAIT_TIMEOUT).success());
    member.start_again();
    if member.start.role == "gateway" {
        member.ready();
    }
}

/// The operator, on another machine than the members.
struct Operator {
    key: String,
    account: Value,
}

impl Operator {
    /// Starts the first gateway, which serves no clients until it has an account.
    fn start_first(fixture: &Fixture, machine: &Machine) -> (Self, Member) {
        let data = machine.start.data.as_path();
        let run = |line: &str| {
            let mut printed = None;
            within(line, WAIT_TIMEOUT, || {
                let output = try_admin(data, &format!("{line} --json"));
                printed = serde_json::from_slice::<Value>(&output.stdout).ok();
                output.status.success()
            });
            printed.unwrap()
        };
        std::thread::scope(|scope| {
            let operator = scope.spawn(|| Self {
                account: run("init"),
                key: run("key add --role operator")["token"]
                    .as_str()
                    .unwrap()
                    .to_owned(),
            });
            let gateway = machine.start(fixture);
            (operator.join().unwrap(), gateway)
        })
    }

    fn caller(&self) -> Caller {
        Caller::bearer(&self.key)
    }

    /// Runs a command of the program against a gateway, and returns what it prints.
    fn run(&self, gateway: &Member, line: &str) -> String {
        let mut command = gavel(line);
        command
            .env("GAVEL_URL", gateway.url())
            .env("GAVEL_KEY", &self.key);
        let output = command.env("no_proxy", "*").output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    }

    /// Waits until the status shows this many ready members, and exactly these warnings.
    #[track_caller]
    fn sees(&self, gateway: &Member, ready: usize, warnings: &[&str]) {
        let mut last = Value::Null;
        let deadline = std::time::Instant::now() + WAIT_TIMEOUT;
        within("the status is as expected", 2 * WAIT_TIMEOUT, || {
            assert!(
                std::time::Instant::now() < deadline,
                "{warnings:#?}: {last:#}"
            );
            let status = self.caller().get(gateway.url(), "system").json()["cluster"].take();
            let members = status["members"].as_array().unwrap().iter();
            let states = Vec::from_iter(members.map(|member| &member["state"]));
            last = json!({"states": states, "warnings": status["warnings"]});
            let text = status["warnings"].to_string();
            states.iter().filter(|state| **state == "ready").count() == ready
                && status["warnings"].as_array().unwrap().len() == warnings.len()
                && warnings.iter().all(|warning| text.contains(warning))
        });
    }

    /// Creates a problem whose answer is 3, and returns the warnings.
    fn upload(&self, gateway: &Member, id: &str) -> Value {
        let testcases = json!([{"input": "1 2\n", "output": "3\n"}]);
        let body = json!({"id": id, "timeLimitMs": 10_000, "testcases": testcases});
        let created = self
            .caller()
            .send(gateway.url(), "POST /api/v1/problems", &body);
        assert_eq!(created.status, 201, "{created:?}");
        created.json()["warnings"].take()
    }

    /// Submits a right program that is too large for a job, so that its source is fetched too.
    fn submit(&self, gateway: &Member, problem: &str) -> String {
        let source = format!(
            "read -r a b; echo $((a + b)) # {problem} {}",
            "x".repeat(40_000)
        );
        let body = json!({"problem": problem, "source": source});
        let caller = self.caller().with("idempotency-key", &random());
        let mut response = None;
        within("the submission is taken", WAIT_TIMEOUT, || {
            response.insert(caller.offer(gateway.url(), &body)).status != 503
        });
        let response = response.unwrap();
        assert!(response.status < 300, "{response:?}");
        response.json()["id"].as_str().unwrap().to_owned()
    }

    /// Waits for the verdict `AC`, and returns the name of the judgehost.
    #[track_caller]
    fn accepted(&self, gateway: &Member, id: &str) -> Value {
        let mut view = Value::Null;
        within("the submission is judged", 2 * WAIT_TIMEOUT, || {
            view = self
                .caller()
                .get(gateway.url(), &format!("submissions/{id}"))
                .json();
            view["status"] == "done"
        });
        assert_eq!(view["verdict"], "AC", "{view}");
        view["provenance"]["judgehost"].take()
    }

    /// Uploads at one gateway, submits at the other, and reads the verdict at the first.
    #[track_caller]
    fn works_across(&self, [one, other]: [&Member; 2], problem: &str) -> Value {
        assert_eq!(self.upload(one, problem), json!([]));
        self.accepted(one, &self.submit(other, problem))
    }
}

#[test]
fn a_cluster_judges_and_fails_over_despite_clock_skew() {
    Network::enter(|network| {
        let fixture = Fixture::with_broker("machines", &[]);
        set_up_broker(&fixture);
        let machines = [
            (11, "g1", 0),
            (12, "g2", -40),
            (21, "j1", 90),
            (22, "j2", -300),
            (13, "g3", 20),
        ]
        .map(|(number, name, offset)| {
            Machine::new(&fixture, network.add_host(number), name, offset)
        });
        let [at_g1, at_g2, at_j1, at_j2, at_g3] = &machines;
        // With the imported topology, a judgehost may start first.
        let _j1 = at_j1.start(&fixture);
        let (operator, g1) = Operator::start_first(&fixture, at_g1);
        let g2 = at_g2.start(&fixture);
        let behind = "gateway g2: its clock is 40 s behind that of gateway g1";
        let ahead = "judgehost j1: its clock is 90 s ahead of that of gateway g1";
        for gateway in [&g1, &g2] {
            operator.sees(gateway, 3, &[behind, ahead]);
        }
        assert!(operator.run(&g2, "cluster status").contains(behind));

        operator.accepted(&g2, &operator.submit(&g1, "sum"));
        assert_eq!(operator.works_across([&g1, &g2], "first"), "j1");
        changes_keep_their_order(&operator, &g1, &g2);
        let _j2 = at_j2.start(&fixture);
        operator.run(&g1, "cluster drain j1");
        assert_eq!(operator.works_across([&g2, &g1], "second"), "j2");
        operator.run(&g2, "cluster resume j1");
        for gateway in [&g1, &g2] {
            let body = json!({"language": "bash", "source": "cat", "stdin": "echoed"});
            let run = operator
                .caller()
                .send(gateway.url(), "POST /api/v1/runs?wait=25", &body);
            assert_eq!(run.json()["stdout"], "echoed", "{run:?}");
        }

        // The leader's machine fails without closing its connections.
        let g3 = at_g3.start(&fixture);
        let waiting = operator.submit(&g1, "first");
        at_g1.host.unplug();
        within("another gateway leads", 2 * WAIT_TIMEOUT, || {
            [&g2, &g3]
                .iter()
                .any(|gateway| gateway.log().contains("now leads"))
        });
        operator.accepted(&g3, &waiting);
        operator.works_across([&g3, &g2], "third");
        at_g1.host.plug_in();
        // It refuses requests until it has noticed its dead connections and replaced them.
        within(
            "the gateway knows the new problem",
            2 * WAIT_TIMEOUT,
            || operator.caller().get(g1.url(), "problems/third").status == 200,
        );
        operator.accepted(&g1, &operator.submit(&g1, "third"));

        // Synchronised clocks still differ a little.
        for (machine, offset) in machines.iter().zip([0, 1, 0, 1, 0]) {
            machine.clock.set(offset);
        }
        for gateway in [&g1, &g2, &g3] {
            operator.sees(gateway, 5, &[]);
        }
        operator.works_across([&g1, &g3], "fourth");
    });
}

/// A later change wins, although the clock of its gateway shows an earlier time.
fn changes_keep_their_order(operator: &Operator, ahead: &Member, behind: &Member) {
    let caller = operator.caller();
    for (gateway, other, name) in [(ahead, behind, "Earlier"), (behind, ahead, "Later")] {
        let edited = caller.send(
            gateway.url(),
            "PATCH /api/v1/problems/first",
            &json!({"name": name}),
        );
        assert_eq!(edited.status, 200, "{edited:?}");
        assert_eq!(
            caller.get(other.url(), "problems/first").json()["name"],
            name
        );
    }
    for (gateway, other) in [(ahead, behind), (behind, ahead)] {
        let (session, _) = Caller::signed_in(gateway.url(), &operator.account);
        assert_eq!(session.role(other.url()), "operator");
        session.send(other.url(), "DELETE /api/v1/session", &Value::Null);
        assert_eq!(session.role(gateway.url()), "public");

        let key = caller
            .send(gateway.url(), "POST /api/v1/admin/keys", &json!({}))
            .json();
        assert_eq!(Caller::of(&key).role(other.url()), "service");
        let revocation = format!("DELETE /api/v1/admin/keys/{}", key["id"].as_str().unwrap());
        caller.send(other.url(), &revocation, &Value::Null);
        assert_eq!(Caller::of(&key).role(gateway.url()), "unauthorized");
    }
}

#[test]
fn unreachable_listeners_are_reported_and_judging_goes_on() {
    Network::enter(|network| {
        let fixture = Fixture::with_broker("listeners", &[]);
        set_up_broker(&fixture);
        let machines =
            [(11, "g1", 0), (12, "g2", 1), (21, "j1", 1)].map(|(number, name, offset)| {
                Machine::new(&fixture, network.add_host(number), name, offset)
            });
        let [at_g1, at_g2, at_j1] = &machines;
        let (operator, g1) = Operator::start_first(&fixture, at_g1);
        let _j1 = at_j1.start(&fixture);

        // This address is from the steps for one machine. At g1, it leads to g1.
        at_g2.configure("cluster.listen = '127.0.0.1:8081'");
        let mut g2 = at_g2.start(&fixture);
        let loopback = "gateway g2: g1, j1 cannot reach its listener at https://127.0.0.1:8081 \
                        (gateway g1 answers at that address)";
        operator.sees(&g1, 3, &[loopback]);
        let warnings = operator.upload(&g1, "unconfirmed").to_string();
        assert!(warnings.contains("one gateway only"), "{warnings}");
        at_g2.configure(block("0.0.0.0:8081"));
        restart(&mut g2);
        operator.sees(&g2, 3, &[]);

        at_j1.host.block(&at_g2.host);
        let blocked = "gateway g2: j1 cannot reach its listener at https://192.0.2.12:8081";
        operator.sees(&g1, 3, &[blocked]);
        operator.works_across([&g2, &g2], "from-the-other-gateway");
        at_j1.host.unblock(&at_g2.host);
        operator.sees(&g1, 3, &[]);
    });
}
