//! A cluster that is restored from the backup of one gateway.

use std::time::Duration;

use crate::common::people::admin;
use crate::stand::Stand;
use crate::stand::client::Program;
use crate::stand::load::Load;

#[test]
fn a_backup_of_one_gateway_restores_a_cluster_on_an_empty_broker() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("backup.tar");
    let mut submitted = {
        let stand = Stand::new();
        let (gateway, mut host) = (stand.gateway("g1"), stand.judgehost("j1"));
        let load = Load::start(&stand.directory, Duration::from_millis(50));
        load.take(10);
        let mut submitted = load.stop();
        stand.nothing_lost(&[&gateway], &submitted);
        host.kill();
        submitted
            .acknowledged
            .push(stand.submit(&Program::right("waits")));
        admin(&gateway.start.data, &format!("backup {}", file.display()));
        submitted
    };
    let stand = Stand::new();
    let data = stand.member("gateway", "g1").data;
    admin(&data, &format!("restore {}", file.display()));
    let (restored, empty) = (stand.gateway("g1"), stand.gateway("g2"));
    let _host = stand.judgehost("j1");
    submitted
        .acknowledged
        .push(stand.submit(&Program::right("new")));
    stand.nothing_lost_but_order(&[&restored, &empty], &submitted);
}
