//! Reads the jury's programs with the resources that they need, and the graders.

use std::collections::{BTreeMap, BTreeSet};

use judging::packages::{LintRule, PackageError, is_valid_io_file_name};

use super::Package;
use super::xml::Element;
use crate::model::judging::{
    Checker, ComparisonPreset, Grader, Judging, Protocol, StandardChecker,
};
use crate::model::{Content, NamedFile, Program};
use crate::source::base_name;
use crate::writer::names;

/// The maximum number of resources, and of programs of each kind.
const MAX_FILES: usize = 300;

/// The language for the letters with which a source type begins, where the two differ.
const RENAMED: [(&str, &str); 5] = [
    ("pas", "pascal"),
    ("delphi", "pascal"),
    ("js", "javascript"),
    ("python", "python3"),
    ("h", "cpp"),
];
/// The languages that Polygon and the package format call by the same name.
const LANGUAGES: &str =
    "c cpp csharp d go haskell java kotlin ocaml pascal perl php ruby rust scala";

/// The files of `files/resources` that programs may use.
pub(super) struct Resources<'a> {
    package: &'a Package<'a>,
    all: Vec<Resource<'a>>,
}

struct Resource<'a> {
    file: NamedFile,
    /// The source types that it is for, such as `cpp.*`.
    for_types: BTreeSet<&'a str>,
    /// The kinds of program that it is a part of. Without any, it only lies beside them.
    assets: Vec<&'a str>,
    is_compiled: bool,
}

impl<'a> Resources<'a> {
    pub(super) fn read(package: &'a Package<'a>) -> Result<Self, PackageError> {
        for (path, what) in [
            ("files/resources/file", "resources"),
            ("files/executables/executable", "executables"),
            ("assets/solutions/solution", "solutions"),
        ] {
            if package.root.all(path).len() > MAX_FILES {
                return Err(package.error(format!("has more than {MAX_FILES} {what}")));
            }
        }
        let mut all = Vec::new();
        for element in package.root.all("files/resources/file") {
            let path = package.required(element, "path")?;
            let names = |path| {
                element
                    .all(path)
                    .into_iter()
                    .filter_map(|it| it.get("name"))
            };
            let assets: Vec<&str> = names("assets/asset").collect();
            let exists = package.source.find(path)?.is_some();
            if [".sty", ".tex", ".ftl"].iter().any(|it| path.ends_with(it)) {
                continue;
            }
            if assets.is_empty() && !(exists && is_valid_io_file_name(base_name(path))) {
                let message = "is left out, because it is missing or has an invalid name";
                package.source.warn_as(path, LintRule::Missing, message);
                continue;
            }
            let for_types = element.get("for-types").unwrap_or("*").split([';', ',']);
            all.push(Resource {
                file: package.source.named_file(path)?,
                for_types: for_types
                    .map(str::trim)
                    .filter(|it| !it.is_empty())
                    .collect(),
                assets,
                is_compiled: !names("stages/stage").eq(["run"]),
            });
        }
        Ok(Self { package, all })
    }

    /// Reads the checker, the interactor and the graders.
    pub(super) fn judging(&self) -> Result<Judging, PackageError> {
        let package = self.package;
        let protocol = match package.has_percent_points() {
            true => Protocol::TestlibPercent,
            false => Protocol::Testlib,
        };
        let read = |element| self.tool(element).map(|it| Checker::new(it, protocol));
        let mut judging = Judging {
            interactor: package
                .root
                .first("assets/interactor")
                .map(read)
                .transpose()?,
            graders: self.graders()?,
            ..Judging::default()
        };
        let Some(checker) = package.root.first("assets/checker") else {
            return match judging.interactor {
                Some(_) => Ok(judging),
                None => Err(package.error("has no <checker>; select one in Polygon")),
            };
        };
        if let Some(kind) = checker.get("type").filter(|kind| *kind != "testlib") {
            return Err(package.unsupported(format!("checkers of type {kind} are not supported")));
        }
        let name = checker.get("name").and_then(|it| it.strip_prefix("std::"));
        let has_testlib = self.all.iter().any(|it| it.file.name == "testlib.h");
        let is_complete = has_testlib && self.path(checker).is_some();
        match name.and_then(|it| StandardChecker::named(it.trim_end_matches(".cpp"))) {
            Some(standard) if !is_complete && judging.interactor.is_none() => {
                judging.comparison = Some(ComparisonPreset::Testlib(standard));
            }
            _ => judging.checker = Some(read(checker)?),
        }
        Ok(judging)
    }

    /// Reads a checker, interactor, validator or generator.
    pub(super) fn tool(&self, element: &Element) -> Result<Program, PackageError> {
        let (mut program, text) = self.program(element)?;
        if text.contains("import ru.ifmo.testlib") {
            let reason = format!("{} needs testlib4j, which is not supported", program.main);
            return Err(self.package.unsupported(reason));
        }
        // These programs have generous time limits, and more machines have CPython.
        if program.language.as_deref() == Some("pypy3") {
            program.language = Some("python3".to_owned());
        }
        for resource in &self.all {
            let name = &resource.file.name;
            let is_part = resource.assets.contains(&element.name.as_str()) && resource.is_compiled;
            if is_part && *name != program.main && extension(name) == extension(&program.main) {
                program.other_sources.push(name.clone());
            }
            program = program.with_files(std::slice::from_ref(&resource.file));
        }
        Ok(program)
    }

    /// Reads a solution with the headers that it includes. Those of graders are added when judging.
    pub(super) fn solution(&self, element: &Element) -> Result<Program, PackageError> {
        let (mut program, text) = self.program(element)?;
        let mut unused = Vec::from_iter(self.all.iter().filter(|it| {
            !it.assets.contains(&"solution") && extension(&it.file.name).starts_with('h')
        }));
        let mut pending = vec![text];
        while let Some(text) = pending.pop() {
            let lines = text.lines().filter(|it| it.trim_start().starts_with('#'));
            for name in lines.filter_map(|line| line.split(['"', '<', '>']).nth(1)) {
                if let Some(index) = unused.iter().position(|it| it.file.name == name) {
                    let file = &unused.remove(index).file;
                    pending.push(self.package.source.searchable_text_of(&file.content)?);
                    program = program.with_files(std::slice::from_ref(file));
                }
            }
        }
        Ok(program)
    }

    /// Returns the path of a program's source or of its copy, if the package contains one.
    pub(super) fn path<'e>(&self, element: &'e Element) -> Option<&'e str> {
        let paths = ["source", "copy"].map(|name| element.first(name)?.get("path"));
        paths
            .into_iter()
            .flatten()
            .find(|path| self.package.source.is_file(path))
    }

    /// Returns the main source of a program, and its text.
    fn program(&self, element: &Element) -> Result<(Program, String), PackageError> {
        let package = self.package;
        let source = element.first("source");
        let missing = || package.error(format!("a <{}> has no <source>", element.name));
        let source = source.ok_or_else(missing)?;
        let path = self
            .path(element)
            .unwrap_or(package.required(source, "path")?);
        let mut program = Program::new(names::valid(base_name(path)), package.source.file(path)?);
        program.language = source.get("type").and_then(language).map(str::to_owned);
        let text = package
            .source
            .searchable_text_of(&program.files[0].content)?;
        let kind = source.get("type").unwrap_or_default();
        if let Some(changed) = self.portable(&program.files[0].content, kind, &text)? {
            program.files[0].content = changed;
        }
        Ok((program, text))
    }

    /// Returns the changed source, if the original works only with Polygon's compiler.
    fn portable(
        &self,
        file: &Content,
        kind: &str,
        text: &str,
    ) -> Result<Option<Content>, PackageError> {
        let source = self.package.source;
        let path = file.path();
        if language(kind) == Some("java") {
            // javac refuses a Windows code page even in comments. Literals must not change.
            let is_lost = |part: &str| part.contains(char::REPLACEMENT_CHARACTER);
            let mut lines = text.lines();
            let is_needed = lines.any(|it| {
                ['"', '\'']
                    .iter()
                    .any(|quote| it.split(*quote).skip(1).step_by(2).any(is_lost))
            });
            return Ok((is_lost(text) && !is_needed).then(|| Content::from_bytes(text)));
        }
        let is_delphi = kind.starts_with("pas.dpr") || kind.starts_with("delphi");
        source.edit_source(file, |text| {
            Ok(if matches!(language(kind), Some("c" | "cpp")) {
                let message = "%I64 and __int64 work only on Windows, and become %ll and long long";
                without_windows_integers(text).inspect(|_| source.warn(path, message))
            } else if is_delphi && !text.to_ascii_lowercase().contains("{$mode") {
                // Free Pascal's default mode has no `Result`, and its `Integer` has 16 bits.
                Some(format!("{{$mode delphi}}{text}"))
            } else {
                None
            })
        })
    }

    fn graders(&self) -> Result<Vec<Grader>, PackageError> {
        let mut graders: BTreeMap<&str, Grader> = BTreeMap::new();
        for resource in self.all.iter().filter(|it| it.assets.contains(&"solution")) {
            let name = &resource.file.name;
            for pattern in &resource.for_types {
                let language = match language(pattern) {
                    Some("pypy3") => "python3",
                    Some(language) => language,
                    None => {
                        let reason =
                            format!("the grader {name} has the unknown for-types {pattern}");
                        return Err(self.package.unsupported(reason));
                    }
                };
                let grader = graders.entry(language).or_default();
                grader.language = language.to_owned();
                if language.starts_with("python") && name == "main.py" {
                    grader.entry_point = Some(name.clone());
                    grader.submission_file = Some("solution.py".to_owned());
                }
                let files = match resource.is_compiled {
                    true => &mut grader.files,
                    false => &mut grader.support,
                };
                if files.iter().all(|file| file.name != *name) {
                    files.push(resource.file.clone());
                }
            }
        }
        Ok(graders.into_values().collect())
    }
}

/// Returns the language for a source type such as `cpp.g++17` or `java8`.
pub(super) fn language(kind: &str) -> Option<&'static str> {
    let family = kind.split(|it: char| !it.is_ascii_alphabetic()).next()?;
    if kind.starts_with("python.pypy3") {
        Some("pypy3")
    } else if kind.starts_with("python.2") || kind.starts_with("python.pypy2") {
        Some("python2")
    } else {
        let renamed = RENAMED.iter().find(|it| it.0 == family).map(|it| it.1);
        renamed.or_else(|| LANGUAGES.split(' ').find(|it| *it == family))
    }
}

/// Returns the source in standard C, if that differs. glibc takes `%I64d` for a padded 32-bit
/// number, so a generator or main solution would write wrong tests without failing.
pub(super) fn without_windows_integers(text: &str) -> Option<String> {
    let mut portable = text.replace("%I64", "%ll");
    let defines_it = text.contains("define __int64") || text.contains("long __int64");
    if !defines_it && !text.contains("__int64_t") {
        portable = portable.replace("__int64", "long long");
    }
    (portable != text).then_some(portable)
}

fn extension(name: &str) -> &str {
    name.rsplit_once('.').map_or("", |(_, extension)| extension)
}
