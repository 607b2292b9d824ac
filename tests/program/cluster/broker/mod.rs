//! Failure matrix rows for the broker: crashes, partitions, blocked publishers and data loss.

mod alarms;
mod connections;
mod intake;
mod producers;
#[path = "../../../../cluster/tests/protocols/intake/proxy.rs"]
#[expect(dead_code, reason = "tests of the intake also cut the line")]
mod proxy;
mod queues;
mod restarts;
mod silence;
mod sizes;
mod slow;
