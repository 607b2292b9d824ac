//! The size and the growth of the data directory, and the warning before its disk is full.

use std::process::Command;
use std::time::Duration;

use serde_json::{Value, json};

use crate::common::dated::DatedServer;
use crate::common::people::try_admin;
use crate::common::tasks::panic_after_start;
use crate::common::waiting::{until, within};

const MIB: u64 = 1 << 20;
/// The pause between two measurements grows with the load of the machine.
const TIMEOUT: Duration = Duration::from_mins(2);

#[test]
fn the_status_has_the_size_and_the_growth_of_all_files() {
    panic_after_start("disk-usage");
    let mut site = DatedServer::start(&[]);
    let operator = site.who("key add --role operator");
    let data = site.server.data();
    let disk =
        |site: &DatedServer| operator.get(site.url(), "system").json()["store"]["disk"].take();
    until("it is measured", || disk(&site)["dataBytes"].is_u64());
    assert_eq!(disk(&site)["dailyGrowthBytes"], Value::Null);

    let noise = Vec::from_iter((0..40 * MIB / 16).flat_map(|_| uuid::Uuid::new_v4().into_bytes()));
    std::fs::write(data.join("large"), noise).unwrap();
    site.set_day(2);
    within("the growth is known", TIMEOUT, || {
        disk(&site)["dailyGrowthBytes"].as_u64() > Some(19 * MIB)
    });
    let measured = disk(&site);
    let du = Command::new("du")
        .arg("-sB1")
        .arg(&data)
        .output()
        .unwrap()
        .stdout;
    let du = String::from_utf8(du).unwrap();
    let expected: u64 = du.split('\t').next().unwrap().parse().unwrap();
    let bytes = measured["dataBytes"].as_u64().unwrap();
    assert!(
        bytes.abs_diff(expected) < 2 * MIB,
        "{measured} and {expected}"
    );
    let metrics = operator.send(site.url(), "GET /metrics", &Value::Null).text;
    let gauge = |name: &str| {
        let value = metrics.lines().find_map(|line| line.strip_prefix(name));
        value.unwrap().trim().parse::<f64>().unwrap() as u64 / MIB
    };
    assert!(gauge("gavel_data_bytes") >= 40);
    assert!((19..30).contains(&gauge("gavel_data_daily_growth_bytes")));
    let printed = String::from_utf8(try_admin(&data, "disk").stdout).unwrap();
    assert!(printed.contains("MiB, growing by"), "{printed}");

    assert!(site.server.terminate().success());
    site.server.start_again();
    until("a restart keeps the growth", || {
        disk(&site)["dailyGrowthBytes"].is_u64()
    });
    assert!(site.server.terminate().success());
    assert!(site.admin("disk")["dataBytes"].as_u64() > Some(40 * MIB));
}

mod privileged {
    use super::*;
    use crate::common::disk::Disk;
    use crate::common::http::{get, post};
    use crate::common::server::{Options, Server};

    #[test]
    fn a_warning_comes_while_submissions_are_still_accepted() {
        let disk = Disk::new(200);
        let server = Server::start(Options {
            data: Some(disk.path().join("data")),
            ..Options::default()
        });
        let warning =
            || get(server.url(), "/api/v1/system").json()["store"]["disk"]["warning"].take();
        assert_eq!(warning(), Value::Null);
        disk.fill(25 * MIB);
        assert!(warning().to_string().contains("disk is free; enlarge"));
        within("it is logged", TIMEOUT, || {
            server.log().contains("disk is free; enlarge")
        });
        let run = json!({"language": "bash", "source": "true"});
        assert_eq!(post(server.url(), "/api/v1/runs", &run, &[]).status, 202);
    }
}
