//! Reads JUnit's XML format.

use std::collections::HashSet;

use quick_xml::escape::unescape;
use quick_xml::events::{BytesStart, Event};
use quick_xml::{Reader, XmlVersion};

use super::{TestReport, TestResult, TestStatus, millis};

/// The maximum nesting of elements.
const MAX_DEPTH: usize = 64;

impl TestReport {
    /// Adds the tests of a report in JUnit's XML format. Returns `None` if it is malformed.
    pub fn read_junit(&mut self, xml: &str) -> Option<()> {
        let mut reader = Reader::from_str(xml);
        reader.config_mut().expand_empty_elements = true;
        let mut test = TestResult::default();
        let mut depth = 0_usize;
        // The `message` attribute and the text of the current element.
        let mut summary = String::new();
        let mut text = String::new();
        let mut failed = HashSet::new();
        loop {
            match reader.read_event().ok()? {
                Event::Start(element) => {
                    depth = Some(depth + 1).filter(|it| *it <= MAX_DEPTH)?;
                    (summary, text) = (attribute(&element, "message"), String::new());
                    if element.name().0 == "testcase" {
                        test = testcase(&element);
                    }
                }
                Event::Text(part) => text.push_str(&part),
                Event::CData(part) => text.push_str(&part),
                Event::GeneralRef(name) => {
                    text.push_str(
                        unescape(&format!("&{};", &*name))
                            .as_deref()
                            .unwrap_or("\u{fffd}"),
                    );
                }
                Event::End(element) => {
                    depth = depth.checked_sub(1)?;
                    match element.name().0 {
                        "testcase" => self.add_testcase(&std::mem::take(&mut test), &mut failed),
                        "failure" | "error" => {
                            explain(&mut test, TestStatus::Failed, &summary, &text)
                        }
                        "skipped" => explain(&mut test, TestStatus::Skipped, &summary, &text),
                        "system-out"
                            if test.status == TestStatus::Passed && is_container(&text) =>
                        {
                            explain(&mut test, TestStatus::Skipped, "it generated no tests", "");
                        }
                        _ => {}
                    }
                }
                Event::Eof => return (depth == 0).then_some(()),
                _ => {}
            }
        }
    }

    /// `failed` has the suite and name of each test that has failed so far.
    fn add_testcase(&mut self, test: &TestResult, failed: &mut HashSet<(String, String)>) {
        // pytest repeats a failed test if its teardown fails too.
        let is_repeated = test.status == TestStatus::Failed
            && !failed.insert((test.suite.clone(), test.name.clone()))
            && test.message.starts_with("failed on teardown");
        // It leaves an element without a name for a test that was interrupted.
        if test.name.is_empty() && test.status == TestStatus::Passed {
            self.ended_early = true;
        } else if !is_repeated {
            self.add(test);
        }
    }
}

fn testcase(element: &BytesStart<'_>) -> TestResult {
    TestResult {
        name: attribute(element, "name"),
        suite: attribute(element, "classname"),
        // GoogleTest and CTest mark a disabled test only with this attribute.
        status: match attribute(element, "status").as_str() {
            "notrun" | "disabled" | "skipped" => TestStatus::Skipped,
            _ => TestStatus::Passed,
        },
        time_ms: millis(&attribute(element, "time")),
        message: String::new(),
    }
}

/// Whether this output describes a source of dynamic tests. JUnit reports one that is empty as a
/// passed test.
fn is_container(output: &str) -> bool {
    let id = output.trim_start().strip_prefix("unique-id: ");
    let kind = id.and_then(|it| it.lines().next()?.rsplit("/[").next()?.split(':').next());
    matches!(
        kind,
        Some("test-factory" | "test-template" | "dynamic-container")
    )
}

/// Records why a test did not pass. Its first failure counts. The summary comes first, because a
/// long traceback is truncated.
fn explain(test: &mut TestResult, status: TestStatus, summary: &str, text: &str) {
    if test.status != TestStatus::Failed {
        test.status = status;
        test.message = match text.lines().next().is_some_and(|it| it.contains(summary)) {
            true => text.to_owned(),
            false => format!("{summary}\n\n{text}"),
        };
    }
}

fn attribute(element: &BytesStart<'_>, name: &str) -> String {
    let found = element.try_get_attribute(name).ok().flatten();
    let value = found.and_then(|it| it.normalized_value(XmlVersion::Implicit1_0).ok());
    value.unwrap_or_default().into_owned()
}
