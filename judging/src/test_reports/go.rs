//! Reads the output of `go test -v`.

use std::collections::HashMap;

use super::{MAX_NAME_BYTES, TestReport, TestResult, TestStatus, millis, start};

/// The number of levels of subtests that are related to their parents.
const MAX_DEPTH: usize = 4;

/// The tests of one package. A test counts as failed until its result is printed.
#[derive(Default)]
struct Package<'a> {
    tests: Vec<TestResult>,
    by_name: HashMap<&'a str, usize>,
    /// The test that is printing.
    current: Option<usize>,
    /// Whether its program has printed the final `PASS` or `FAIL`.
    has_ended: bool,
}

impl TestReport {
    /// Adds the tests in the output of `go test -v`.
    pub fn read_go(&mut self, output: &str) {
        let mut package = Package::default();
        for line in output.lines() {
            match package.summary(line) {
                Some(rest) => {
                    let name = rest.split('\t').next().unwrap_or_default();
                    self.add_package(std::mem::take(&mut package), name);
                }
                None => package.read(line),
            }
        }
        if !package.tests.is_empty() {
            self.add_package(package, "");
        }
    }

    fn add_package(&mut self, mut package: Package<'_>, name: &str) {
        self.ended_early |= !package.has_ended;
        package.skip_parents();
        for mut test in package.tests {
            test.suite = start(name, MAX_NAME_BYTES);
            if test.status == TestStatus::Passed {
                test.message.clear();
            } else if test.time_ms.is_none() {
                test.message.insert_str(0, "the test did not finish\n");
            }
            self.add(&test);
        }
    }
}

impl<'a> Package<'a> {
    /// Returns the rest of the line that follows a package's output, if this is that line.
    fn summary(&self, line: &'a str) -> Option<&'a str> {
        let (before, rest) = line.split_once("ok  \t").or(line.split_once("FAIL\t"))?;
        // `TestMain` can print text without a line break.
        (before.is_empty() || self.has_ended || self.tests.is_empty()).then_some(rest)
    }

    /// Marks a test as skipped if all of its subtests are. Go reports it as passed.
    fn skip_parents(&mut self) {
        let mut all_skipped = HashMap::<String, bool>::new();
        for test in self.tests.iter_mut().rev() {
            if all_skipped.remove(&test.name) == Some(true) && test.status == TestStatus::Passed {
                test.status = TestStatus::Skipped;
            }
            // A subtest's own name can contain slashes.
            for (end, _) in test.name.match_indices('/').take(MAX_DEPTH) {
                *all_skipped
                    .entry(test.name[..end].to_owned())
                    .or_insert(true) &= test.status == TestStatus::Skipped;
            }
        }
    }

    fn read(&mut self, line: &'a str) {
        // A marker follows on the same line if a test prints no line break.
        let after = |marker: &str| line.rsplit_once(marker).map(|(_, rest)| rest);
        let results = [
            ("--- PASS: ", TestStatus::Passed),
            ("--- FAIL: ", TestStatus::Failed),
            ("--- SKIP: ", TestStatus::Skipped),
        ];
        let result = results.into_iter().find_map(|(marker, status)| {
            let (name, seconds) = after(marker)?.strip_suffix("s)")?.rsplit_once(" (")?;
            Some((*self.by_name.get(name)?, status, millis(seconds)))
        });
        if let Some((index, status, time_ms)) = result {
            (self.tests[index].status, self.tests[index].time_ms) = (status, time_ms);
            self.has_ended = false;
            // An example's output follows its result.
            self.current = Some(index);
        } else if let Some(name) = after("=== RUN   ") {
            self.has_ended = false;
            self.current = Some(self.tests.len());
            self.by_name.insert(name, self.tests.len());
            self.tests.push(TestResult {
                name: name.to_owned(),
                ..TestResult::default()
            });
        } else if let Some(name) = ["=== CONT  ", "=== NAME  ", "=== PAUSE "]
            .into_iter()
            .find_map(after)
        {
            self.current = self.by_name.get(name).copied();
        } else if ["PASS", "FAIL"].contains(&line) {
            self.has_ended = true;
        } else if let Some(index) = self.current {
            self.tests[index]
                .message
                .extend([line.strip_prefix("    ").unwrap_or(line), "\n"]);
        }
    }
}
