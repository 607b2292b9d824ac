//! Imports full and standard packages of Codeforces Polygon, which `problem.xml` describes.

mod groups;
mod programs;
mod solutions;
mod statements;
#[cfg(test)]
mod tests;
mod testset;
mod xml;

use std::time::Duration;

use judging::packages::PackageError;
use judging::packages::leftovers::keys::MapContent;

use self::programs::Resources;
use self::xml::Element;
use super::model::Problem;
use super::source::ProblemDir;

/// The name under which a conversion for PCMS keeps Polygon's `problem.xml`.
pub(crate) const RENAMED_DESCRIPTOR: &str = "problem.xml.polygon";
/// A Python module that CMS runs when it imports a package. Polygon ignores it.
const CMS_SETTINGS: &str = "files/cms_conf.py";

/// A package with its parsed descriptor.
struct Package<'a> {
    source: &'a ProblemDir,
    descriptor: &'static str,
    root: Element,
}

pub(crate) fn read(source: &ProblemDir) -> Result<Problem, PackageError> {
    let descriptor = match source.is_file(RENAMED_DESCRIPTOR) {
        true => RENAMED_DESCRIPTOR,
        false => "problem.xml",
    };
    let root = xml::parse(&source.text(descriptor)?);
    let package = Package {
        source,
        descriptor,
        root: root.map_err(|reason| source.error(descriptor, reason))?,
    };
    package.check_supported()?;
    package.warn_unknown();
    let testset = package.testset()?;
    let resources = Resources::read(&package)?;
    let mut problem = Problem {
        keywords: package.tags().map(str::to_owned).collect(),
        time_limit: package
            .whole(testset, "time-limit")?
            .map(Duration::from_millis),
        memory_bytes: package.whole(testset, "memory-limit")?,
        judging: resources.judging()?,
        ..Problem::default()
    };
    // The submissions of an interactive problem always use the standard streams.
    if problem.judging.interactor.is_none() {
        let file = |key, stream| package.setting(key).filter(|name| *name != stream);
        problem.input_file = file("input-file", "stdin").map(str::to_owned);
        problem.output_file = file("output-file", "stdout").map(str::to_owned);
    }
    source.check_test_count(descriptor, testset.all("tests/test").len())?;
    problem.scoring = groups::read(&package, testset, &problem.judging)?;
    problem.solutions = solutions::read(&package, &resources, &problem.scoring)?;
    testset::read(&package, &resources, testset, &mut problem)?;
    statements::read(&package, &mut problem)?;
    if problem.samples.is_empty() && !problem.tests.iter().any(|it| it.is_sample) {
        problem.samples = testset::samples(&package)?;
    }
    if source.is_file(CMS_SETTINGS) {
        source.warn(CMS_SETTINGS, "its scores and settings for CMS are not used");
    }
    package.account_for(&package.root);
    Ok(problem)
}

impl Package<'_> {
    /// Marks the files that the descriptor lists, such as the copies and binaries of programs. It
    /// says what each is for, so none is a leftover.
    fn account_for(&self, element: &Element) {
        if let Some(Ok(Some(file))) = element.get("path").map(|it| self.source.find(it)) {
            self.source.mark_used(&file);
        }
        element.children.iter().for_each(|it| self.account_for(it));
    }

    fn check_supported(&self) -> Result<(), PackageError> {
        if self.root.name != "problem" || self.root.first("judging").is_none() {
            return Err(self.error("is not from Polygon: it has no <problem> with <judging>"));
        }
        let runs_again = match self.setting("run-count") {
            Some(count) => count != "1",
            None => self.tags().any(|tag| tag == "run-twice"),
        };
        if runs_again {
            return Err(self.unsupported(
                "run-twice problems (a run-count other than 1) are not supported; rewrite it as \
                 a multi-pass package",
            ));
        }
        let known = [
            "checker",
            "interactor",
            "validator",
            "validators",
            "solutions",
        ];
        let mut assets = self
            .root
            .first("assets")
            .into_iter()
            .flat_map(|it| &it.children);
        match assets.find(|it| !known.contains(&it.name.as_str()) && !it.children.is_empty()) {
            Some(it) => Err(self.unsupported(format!("the asset <{}> is not supported", it.name))),
            None => Ok(()),
        }
    }

    /// Warns about the elements that may have rules and are not read.
    fn warn_unknown(&self) {
        const TOP: &str = "names statements tutorials judging files assets properties stresses \
            tags documents materials";
        const TESTSET: &str = "time-limit memory-limit test-count input-path-pattern \
            output-path-pattern answer-path-pattern tests groups";
        for (parents, known) in [
            (vec![&self.root], TOP),
            (self.root.all("judging"), "testset"),
            (self.root.all("judging/testset"), TESTSET),
        ] {
            let names = parents
                .iter()
                .flat_map(|it| &it.children)
                .map(|it| it.name.as_str());
            self.source
                .warn_unknown(self.descriptor, names, &[known], MapContent::Mixed);
        }
    }

    /// Returns the testset that counts.
    fn testset(&self) -> Result<&Element, PackageError> {
        let all = self.root.all("judging/testset").into_iter();
        let (main, others): (Vec<_>, Vec<_>) = all.partition(|it| it.get("name") == Some("tests"));
        for name in others.iter().filter_map(|it| it.get("name")) {
            self.warn(format!(
                "the testset \"{name}\" is left out; only \"tests\" is judged"
            ));
        }
        match main[..] {
            [only] => Ok(only),
            _ => Err(self.error("needs exactly one <testset name=\"tests\">")),
        }
    }

    fn tags(&self) -> impl Iterator<Item = &str> {
        let tags = self.root.all("tags/tag").into_iter();
        tags.filter_map(|tag| tag.get("value"))
    }

    /// Returns an attribute of `<judging>`.
    fn setting(&self, name: &str) -> Option<&str> {
        self.root.first("judging")?.get(name)
    }

    fn has_percent_points(&self) -> bool {
        self.setting("treat-points-from-checker-as-percent") == Some("true")
    }

    /// Reads the whole number in the child `name`.
    fn whole(&self, parent: &Element, name: &str) -> Result<Option<u64>, PackageError> {
        let parse = |text: &str| {
            let invalid = |_| self.error(format!("<{name}> must be a whole number, not {text:?}"));
            text.parse().map_err(invalid)
        };
        parent
            .first(name)
            .map(|it| parse(it.text.trim()))
            .transpose()
    }

    /// Returns an attribute that must be there.
    fn required<'e>(&self, element: &'e Element, name: &str) -> Result<&'e str, PackageError> {
        let missing = || self.error(format!("a <{}> has no {name}", element.name));
        element.get(name).ok_or_else(missing)
    }

    fn error(&self, message: impl Into<String>) -> PackageError {
        self.source.error(self.descriptor, message)
    }

    fn unsupported(&self, reason: impl Into<String>) -> PackageError {
        self.source.unsupported_error(self.descriptor, reason)
    }

    fn warn(&self, message: impl Into<String>) {
        self.source.warn(self.descriptor, message);
    }
}
