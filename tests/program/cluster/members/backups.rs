//! A cluster that is restored from the backup of one gateway.

use std::time::Duration;

use crate::cluster::fixture::Fixture;
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::load::Load;
use crate::common::people::admin;

#[test]
fn a_backup_of_one_gateway_restores_a_cluster_on_an_empty_broker() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("backup.tar");
    let mut submitted = {
        let fixture = Fixture::new();
        let gateway = fixture.gateway("g1");
        let mut host = fixture.judgehost("j1");
        let load = Load::start(&fixture.directory, Duration::from_millis(50));
        load.take(10);
        let mut submitted = load.stop();
        fixture.nothing_lost(&[&gateway], &submitted);
        host.kill();
        submitted
            .acknowledged
            .push(fixture.submit(&Program::right("waits")));
        admin(&gateway.start.data, &format!("backup {}", file.display()));
        submitted
    };
    let fixture = Fixture::new();
    let data = fixture.member("gateway", "g1").data;
    admin(&data, &format!("restore {}", file.display()));
    let restored = fixture.gateway("g1");
    let empty = fixture.gateway("g2");
    let _host = fixture.judgehost("j1");
    submitted
        .acknowledged
        .push(fixture.submit(&Program::right("new")));
    fixture.nothing_lost(&[&restored, &empty], &submitted);
}
