//! The failure matrix table. Each test records its row for `deploy/test --failures`.

use std::io::Write;
use std::time::Instant;

/// A row under test. It is recorded when it is dropped.
pub(crate) struct Row {
    number: u32,
    what: &'static str,
    began: Instant,
}

/// Starts a row with its number in the matrix and its description.
pub(crate) fn row(number: u32, what: &'static str) -> Row {
    Row {
        number,
        what,
        began: Instant::now(),
    }
}

impl Drop for Row {
    fn drop(&mut self) {
        let Some(table) = std::env::var_os("GAVEL_TEST_ROWS") else {
            return;
        };
        let held = if std::thread::panicking() {
            "no"
        } else {
            "yes"
        };
        let (number, what) = (self.number, self.what);
        let seconds = self.began.elapsed().as_secs_f64();
        let mut file = std::fs::File::options()
            .create(true)
            .append(true)
            .open(table)
            .expect("the table can be written");
        writeln!(file, "{number}\t{what}\t{seconds:.1}\t{held}").expect("the table can be written");
    }
}
