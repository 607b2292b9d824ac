//! Gateways whose disks take no submissions.

use std::fs;
use std::time::Instant;

use super::site::Site;
use crate::cluster::fixture::WAIT_TIMEOUT;
use crate::cluster::fixture::client::{self, Program};
use crate::cluster::fixture::rows::row;
use crate::cluster::members::looks::view;
use crate::common::disk::Disk;
use crate::common::waiting::within;

/// The reserve is a twentieth of a small disk.
const DISK_MIB: u32 = 200;
/// This is below the reserve, and enough to follow the stream.
const LITTLE_BYTES: u64 = 8 << 20;

#[test]
fn gateway_below_its_reserve_is_unready_only_while_another_accepts() {
    let row = row(
        38,
        "a gateway is below its reserve: unready while another accepts",
    );
    let disks = [Disk::new(DISK_MIB), Disk::new(DISK_MIB)];
    Site::run(|site| {
        let first = site.start_on("g1", &disks[0]);
        let second = site.start_on("g2", &disks[1]);
        let _host = site.start("j1");
        disks[0].fill(LITTLE_BYTES);
        let fault = Instant::now();
        within("a load balancer leaves it out", WAIT_TIMEOUT, || {
            first.has_readiness(503)
        });
        let affected = [site.submit()];
        row.record_wait(second.longest_wait(fault, &affected));
        second.sees_sick(&first, "disk");
        second.sees_healthy(&second);

        // A load balancer must still send reads somewhere.
        disks[1].fill(LITTLE_BYTES);
        within("both are ready and refuse", WAIT_TIMEOUT, || {
            [&first, &second].iter().all(|gateway| {
                let reply = client::submit(gateway.url(), &Program::right("full"), None).unwrap();
                reply.json()["code"] == "store_full" && gateway.has_readiness(200)
            })
        });
        within(
            "each has heard that the other is full",
            WAIT_TIMEOUT,
            || {
                first.entry_of(&second)["sick"].is_string()
                    && second.entry_of(&first)["sick"].is_string()
            },
        );
        for gateway in [&first, &second] {
            assert!(gateway.has_readiness(200), "{:?}", gateway.readiness());
            assert_eq!(view(gateway, &affected[0].taken.id)["verdict"], "AC");
        }

        fs::remove_file(disks[0].filler()).unwrap();
        first.sees_healthy(&first);
        first.sees_sick(&second, "disk");
        fs::remove_file(disks[1].filler()).unwrap();
        first.sees_healthy(&second);
        second.becomes_ready();
        let last = site.submit().taken;
        site.fixture.all_agree(&[&first, &second], &[last]);
    });
}

#[test]
fn gateway_with_a_stalled_disk_is_unready_while_another_accepts() {
    let row = row(38, "the leader's disk stalls: the same");
    let disk = Disk::with_ext4(256);
    Site::run(|site| {
        let stalled = site.start_on("g1", &disk);
        stalled.logs("now leads", WAIT_TIMEOUT);
        let healthy = site.start("g2");
        let _host = site.start("j1");
        let mut taken = Vec::new();
        disk.frozen(|| {
            let fault = Instant::now();
            // The client tries the stalled gateway first.
            let affected = [site.submit()];
            row.record_wait(healthy.longest_wait(fault, &affected));
            healthy.sees_sick(&stalled, "disk");
            healthy.sees_healthy(&healthy);
            taken.extend(affected.map(|one| one.taken));
        });
        stalled.becomes_ready();
        healthy.sees_healthy(&stalled);
        taken.push(site.submit().taken);
        site.fixture.all_agree(&[&stalled, &healthy], &taken);
    });
}
