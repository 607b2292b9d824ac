//! Simulated power cuts. The broker, the gateways and the judgehost share one device. Its image is
//! copied while the file system is mounted, and then everything restarts on the copy.
//!
//! As after a power cut, the copy contains the data that reached the device but not the writes that
//! were still in memory. All processes are frozen during the copy, so that it is consistent.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use rustix::process::Signal;

use crate::cluster::fixture::load::Load;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::replica::Replica;
use crate::cluster::fixture::rows::row;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::waiting::within;

const CUTS: u32 = 4;

/// A mounted file system image.
struct Disk {
    image: PathBuf,
    mount: PathBuf,
    /// Unmounts the image when its standard input closes, even if the test is killed.
    guardian: Child,
    dir: tempfile::TempDir,
}

fn run(program: &str, arguments: &[&Path]) {
    let status = Command::new(program).args(arguments).status();
    let status = status.unwrap_or_else(|error| panic!("{program}: {error}"));
    assert!(status.success(), "{program} {arguments:?}: {status}");
}

impl Disk {
    fn new() -> Self {
        use std::os::unix::process::CommandExt;
        let dir = tempfile::tempdir().unwrap();
        let image = dir.path().join("0.img");
        let mount = dir.path().join("mount");
        std::fs::create_dir(&mount).unwrap();
        let file = std::fs::File::create(&image).unwrap();
        file.set_len(4 << 30).unwrap();
        run("mkfs.ext4", &[Path::new("-q"), &image]);
        let guardian = Command::new("sh")
            .args(["-c", "read -r _; umount -l \"$0\""])
            .arg(&mount)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .process_group(0)
            .spawn()
            .unwrap();
        let disk = Self {
            image,
            mount,
            guardian,
            dir,
        };
        disk.mount();
        disk
    }

    fn mount(&self) {
        run("mount", &[Path::new("-oloop"), &self.image, &self.mount]);
    }

    /// Copies the image as a power cut would leave it now.
    fn copy(&self, number: u32) -> PathBuf {
        let copy = self.dir.path().join(format!("{number}.img"));
        run("cp", &[Path::new("--sparse=always"), &self.image, &copy]);
        copy
    }

    /// Switches to a copy of the image.
    fn become_copy(&mut self, copy: PathBuf) {
        // The children of the killed processes exit shortly after them.
        within("nobody is on the disk", WAIT_TIMEOUT, || {
            let status = Command::new("umount").arg(&self.mount).status();
            status.unwrap().success()
        });
        std::fs::remove_file(&self.image).unwrap();
        self.image = copy;
        self.mount();
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        drop(self.guardian.stdin.take());
        self.guardian.wait().ok();
    }
}

/// The machine whose power fails.
struct Machine<'a> {
    fixture: &'a Fixture,
    disk: &'a mut Disk,
    gateways: Vec<Member>,
    host: Member,
}

impl<'a> Machine<'a> {
    /// Starts two gateways and a judgehost with their data on the disk.
    fn new(fixture: &'a Fixture, disk: &'a mut Disk) -> Self {
        let member = |role: &'static str, name: &str| {
            let mut start = fixture.member(role, name);
            start.data = disk.mount.join(name);
            start.log = fixture.dir.join(format!("{name}.log"));
            // Do not wait a minute for a gateway to give up on a stream.
            if role == "gateway" {
                start = start.set("debug.faults=true").set("debug.reseed_after=5s");
            }
            let member = fixture.start(start);
            member.ready();
            member
        };
        Self {
            gateways: vec![member("gateway", "g1"), member("gateway", "g2")],
            host: member("judgehost", "j1"),
            fixture,
            disk,
        }
    }

    /// Cuts and restores the power. Returns the state that clients had seen before.
    fn power_cut(&mut self, number: u32, load: &Load) -> Replica {
        let seen = Replica::read(self.gateways[0].url());
        // The clients are at full speed again when the power fails.
        load.take(20);
        for member in self.gateways.iter().chain([&self.host]) {
            member.signal(Signal::STOP);
        }
        self.fixture.broker.run("freeze", &["1"]);
        let copy = self.disk.copy(number);
        self.fixture.broker.run("kill", &["1"]);
        for member in self.gateways.iter_mut().chain([&mut self.host]) {
            member.kill();
        }
        self.disk.become_copy(copy);
        self.fixture.broker.run("resume", &["1"]);
        for member in self.gateways.iter_mut().chain([&mut self.host]) {
            member.start_again();
        }
        seen
    }
}

#[test]
fn power_cut_loses_nothing_that_was_acknowledged() {
    let _row = row(
        22,
        "power cuts, all on one device: 0 lost, 0 without verdict, 0 changed",
    );
    let mut disk = Disk::new();
    let data = disk.mount.join("broker").display().to_string();
    let fixture = Fixture::with_broker("power", &["--data", &data]);
    let mut all = Machine::new(&fixture, &mut disk);
    fixture.broker.run("settle", &[]);
    // Flush the identities of the broker and the gateways to disk. This test is not about a
    // machine's first 30 seconds.
    run("sync", &[Path::new("-f"), &all.disk.mount]);
    let load = Load::start(&fixture.directory, Duration::from_millis(50));
    for number in 1..=CUTS {
        load.take(40);
        let seen = all.power_cut(number, &load);
        let began = Instant::now();
        for gateway in &all.gateways {
            gateway.becomes_ready(WAIT_TIMEOUT * 3);
        }
        load.take(10);
        eprintln!(
            "cut {number}: submissions were taken after {:?}",
            began.elapsed()
        );
        unchanged(&seen, &Replica::read(all.gateways[0].url()));
    }
    let gateways: Vec<&Member> = all.gateways.iter().collect();
    let agreed = fixture.nothing_lost(&gateways, &load.stop());
    let count = |name| {
        gateways
            .iter()
            .map(|gateway| gateway.metric(name))
            .sum::<f64>()
    };
    let reseeds = count("gavel_stream_reseeds_total");
    let repaired = count("gavel_stream_repaired_total");
    eprintln!("after the last cut: {reseeds} reseeds, {repaired} facts published again");
    // The stream is complete again, so a new gateway learns everything from it.
    let newcomer = fixture.gateway("g3");
    let fresh = Replica::read(newcomer.url());
    assert_eq!(fresh.submissions, agreed.submissions);
}

/// Asserts that no verdict that a client has seen has changed.
fn unchanged(seen: &Replica, now: &Replica) {
    for (id, before) in &seen.submissions {
        let after = now.submissions.get(id);
        let after = after.unwrap_or_else(|| panic!("{id} was acknowledged and is lost"));
        if before["status"] == "done" {
            assert_eq!(before, after, "the verdict of {id} has changed");
        }
    }
}
