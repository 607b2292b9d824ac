//! Statements in a cluster, where judgehosts run the converters.

use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::http::{get, post_bytes};
use crate::common::packages::{self, zipped};
use crate::common::waiting::within;

#[test]
fn a_statement_is_pending_until_a_judgehost_converts_it_for_all_gateways() {
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let dir = fixture.dir.join("uploads");
    packages::sum(&dir);
    let source = dir.join("sum/problem_statement/problem.en.tex");
    std::fs::write(source, "\\emph{Add}\n% JURYNOTE\n").unwrap();
    let path = "/api/v1/problems?id=add";
    let archive = zipped(&dir.join("sum"), "");
    let made = post_bytes(first.url(), path, &archive, "application/zip", &[]);
    assert_eq!(made.status, 201, "{made:?}");
    assert!(made.text.contains("waiting for a judgehost"), "{made:?}");
    let read = |gateway: &Member| get(gateway.url(), "/api/v1/problems/add/statement").json();
    for gateway in [&first, &second] {
        within("the statement is pending", WAIT_TIMEOUT, || {
            read(gateway)["pending"] == true
        });
        assert_eq!(read(gateway)["text"], "\\emph{Add}\n");
    }

    let _host = fixture.judgehost("j1");
    for gateway in [&first, &second] {
        within("the statement is converted", WAIT_TIMEOUT, || {
            read(gateway)["pending"] == false
        });
        assert_eq!(read(gateway)["html"], "<p><em>Add</em></p>\n");
    }
}
