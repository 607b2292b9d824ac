//! Compares the imports of a Python program with the directories of its interpreter.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use sandboxes::languages::{Language, Sources, Toolchain};

use super::JuryTools;

/// The standard modules that may be compiled into an interpreter, or that only Python 2 has.
const BUILT_IN: &str = "array atexit binascii builtins cmath commands cPickle cStringIO datetime \
    errno exceptions faulthandler fcntl future_builtins gc grp imp itertools marshal math md5 mmap \
    operator posix pwd pyexpat Queue resource select sets signal StringIO sys syslog termios \
    thread time unicodedata zipimport zlib";

/// Returns the modules that `sources` always import, and that neither they nor `language` have.
pub(super) fn missing_modules(
    tools: &JuryTools,
    language: &Arc<Language>,
    sources: &Sources,
) -> BTreeSet<String> {
    if !language.programs.contains_key("python") || tools.host.is_image() {
        return BTreeSet::new();
    }
    let mut wanted = BTreeSet::new();
    let files = || sources.files.iter().chain(&sources.beside);
    let mut pending = Vec::from_iter(&sources.files);
    let mut others = Vec::from_iter(&sources.beside);
    while let Some(file) = pending.pop() {
        if file.name.contains(".py") {
            wanted.extend(imports(&String::from_utf8_lossy(&file.content)).map(str::to_owned));
            pending.extend(others.extract_if(.., |it| wanted.contains(stem(&it.name))));
        }
    }
    for own in files()
        .flat_map(|it| it.name.split('/'))
        .chain(BUILT_IN.split(' '))
    {
        wanted.remove(stem(own));
    }
    if wanted.is_empty() {
        return wanted;
    }
    let own = installed(
        tools,
        language,
        &["", "lib-dynload", "site-packages", "dist-packages"],
    );
    // An interpreter that is yet to be installed has about the standard library of another one.
    let standard = || installed(tools, tools.catalogue.get("python3")?, &["", "lib-dynload"]);
    own.or_else(standard)
        .map(|known| &wanted - &known)
        .unwrap_or_default()
}

/// Returns the modules in these `parts` of the libraries, or `None` if their layout is unknown.
fn installed(
    tools: &JuryTools,
    language: &Arc<Language>,
    parts: &[&str],
) -> Option<BTreeSet<String>> {
    let toolchain = Toolchain::locate(language, &tools.host).ok()?;
    let program = tools
        .host
        .host_path_of(language, toolchain.programs().get("python")?)?;
    let prefix = program.parent()?.parent()?;
    let name = program.file_name()?.to_str()?;
    let mut libraries =
        Vec::from(["lib", "lib64", "local/lib"].map(|it| prefix.join(it).join(name)));
    // Debian's packages are shared by all minor versions.
    libraries.push(prefix.join("lib").join(stem(name)));
    let dirs = libraries
        .iter()
        .flat_map(|dir| parts.iter().map(|part| dir.join(part)));
    let modules: BTreeSet<_> = dirs.flat_map(|dir: PathBuf| modules_in(&dir)).collect();
    modules.contains("os").then_some(modules)
}

fn modules_in(dir: &Path) -> Vec<String> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    entries
        .map(|it| stem(&it.file_name().to_string_lossy()).to_owned())
        .collect()
}

/// Returns the imported modules. An indented import may be optional.
fn imports(text: &str) -> impl Iterator<Item = &str> {
    let lists = text.lines().filter_map(|line| {
        let line = line.split(['#', ';']).next()?;
        let from = || Some(line.strip_prefix("from ")?.split_once(" import")?.0);
        line.strip_prefix("import ").or_else(from)
    });
    let names = lists
        .flat_map(|list| list.split(','))
        .filter_map(|it| it.split_whitespace().next());
    names
        .map(stem)
        .filter(|it| it.len() <= 100 && it.starts_with(char::is_alphabetic))
}

fn stem(name: &str) -> &str {
    name.split(['.', '/']).next().unwrap_or(name)
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_unconditional_imports_count() {
        let text = "import a.b as c, d # e, f\nfrom g.h import i\ntry:\n import j\nfrom . import k";
        assert_eq!(Vec::from_iter(super::imports(text)), ["a", "d", "g"]);
    }
}
