//! Translates Hydro's language ids, such as `cc.cc17o2`.

use crate::model::{NamedFile, Problem, Program};
use crate::nodes::{Node, Result};

/// One of Gavel's languages.
#[derive(Clone, Copy, Debug)]
pub(super) struct Language {
    id: &'static str,
    extension: &'static str,
    /// The standard of C++.
    standard: Option<&'static str>,
}

impl Language {
    /// Returns `file` as a program, with the usual extension of the language.
    pub(super) fn program(self, file: NamedFile) -> Program {
        let stem = file.name.split(['.', '@']).next().unwrap_or_default();
        let mut program = Program::new(format!("{stem}.{}", self.extension), file.content);
        program.language = Some(match self.standard {
            Some(year) => format!("c++{year}"),
            None => self.id.to_owned(),
        });
        program
    }
}

pub(super) fn named(name: &str) -> Option<Language> {
    let (family, variant) = name.split_once('.').unwrap_or((name, ""));
    let (id, extension) = match (family, variant) {
        ("py", "py2" | "pypy2") | ("py2", _) => ("python2", "py"),
        ("py", "pypy3") => ("pypy3", "py"),
        ("py" | "py3", _) => ("python3", "py"),
        ("cc" | "cpp", _) => ("cpp", "cpp"),
        ("c", _) => ("c", "c"),
        ("bash", _) => ("bash", "sh"),
        ("cs", _) => ("csharp", "cs"),
        ("go", _) => ("go", "go"),
        ("hs", _) => ("haskell", "hs"),
        ("java", _) => ("java", "java"),
        ("js", _) => ("javascript", "js"),
        ("kt", _) => ("kotlin", "kt"),
        ("pas", _) => ("pascal", "pas"),
        ("php", _) => ("php", "php"),
        ("r", _) => ("r", "r"),
        ("rb", _) => ("ruby", "rb"),
        ("rs", _) => ("rust", "rs"),
        _ => return None,
    };
    let mut years = ["98", "11", "14", "17", "20", "23"].into_iter();
    let standard = years.find(|year| id == "cpp" && variant.contains(year));
    Some(Language {
        id,
        extension,
        standard,
    })
}

/// Returns the language at the end of a name such as `check.cc` or `check.cc.cc17`.
pub(super) fn of_file(name: &str) -> Option<Language> {
    let name = name.replacen('@', ".", 1);
    name.rmatch_indices('.')
        .take(2)
        .find_map(|(at, _)| named(&name[at + 1..]))
}

/// Reads the allowed languages and their factors of the limits.
pub(super) fn read(config: &Node<'_>, problem: &mut Problem) -> Result<()> {
    let known = |key: &str, name: &str| {
        let language = named(name);
        if language.is_none() {
            config.warn(key, &format!("names the unknown language \"{name}\""));
        }
        language.map(|it| it.id.to_owned())
    };
    let names = config.texts("langs")?;
    problem
        .languages
        .extend(names.iter().filter_map(|name| known("langs", name)));
    problem.languages.sort();
    problem.languages.dedup();
    if problem.languages.is_empty() && !names.is_empty() {
        return Err(config.unsupported("langs", "allows no language that Gavel knows"));
    }
    for (key, is_time) in [("time_limit_rate", true), ("memory_limit_rate", false)] {
        let Some(rates) = config.child(key)? else {
            continue;
        };
        for name in rates.keys() {
            let rate = rates.amount(name)?.filter(|it| *it > 0.0);
            let (Some(rate), Some(id)) = (rate, known(key, name)) else {
                continue;
            };
            let factors = problem.scoring.language_factors.entry(id).or_default();
            let factor = if is_time {
                &mut factors.time
            } else {
                &mut factors.memory
            };
            if factor.is_some_and(|other| other != rate) {
                rates.warn(
                    name,
                    "differs from another variant's, and the largest applies",
                );
            }
            *factor = Some(factor.map_or(rate, |other| other.max(rate)));
        }
    }
    Ok(())
}
