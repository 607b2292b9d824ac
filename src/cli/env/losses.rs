//! Warns of the libraries that programs lose when the list of environments changes.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use sandboxes::environments::{Environment, EnvironmentStore};
use sandboxes::languages::{Catalogue, Language};
use sandboxes::root::HostFs;

use super::pip::SEES_HOST;
use super::table;

const LIST_PACKAGES: &str = "import importlib.metadata as m
for it in m.distributions(): print(it.metadata['Name'], it.version)";

/// The versions of libraries by name.
type Libraries = BTreeMap<String, String>;

/// Compares what each language and environment offers in `old` and in `new`.
pub(super) fn warn(
    definitions: &Catalogue,
    store: &EnvironmentStore,
    old: &[Environment],
    new: &[Environment],
) {
    let names = new.iter().map(|it| (&it.recipe.name, &it.recipe.language));
    let languages = old
        .iter()
        .chain(new)
        .map(|it| (&it.recipe.language, &it.recipe.language));
    let replaced = names.filter(|(name, _)| selected(old, name).is_some());
    for (id, language) in BTreeSet::from_iter(replaced.chain(languages)) {
        let (before, after) = (selected(old, id), selected(new, id));
        if before == after {
            continue;
        }
        let host = definitions
            .get(language)
            .and_then(|it| host_libraries(it))
            .unwrap_or_default();
        let [before, after] = [before, after].map(|it| libraries(it, &host, store));
        let lost = differences(&before, &after);
        if !lost.is_empty() {
            anstream::eprintln!(
                "warning: {id} no longer has {}",
                table::plain(&lost.join(", "))
            );
        }
    }
}

/// Returns the environment that programs with this language id use.
fn selected<'a>(all: &'a [Environment], id: &str) -> Option<&'a Environment> {
    all.iter()
        .find(|it| it.recipe.name == id || it.recipe.default && it.recipe.language == id)
}

fn libraries(
    environment: Option<&Environment>,
    host: &Libraries,
    store: &EnvironmentStore,
) -> Libraries {
    let Some(Environment { recipe, build }) = environment else {
        return host.clone();
    };
    let has = |name| {
        build
            .as_ref()
            .is_some_and(|it| store.builds_dir().join(&it.directory).join(name).exists())
    };
    let hides_host = has("bin/node") || has("bin/python3") && !has(SEES_HOST);
    let mut all = if hides_host {
        Libraries::new()
    } else {
        host.clone()
    };
    all.extend(recipe.locked.iter().flat_map(|it| it.libraries.clone()));
    all
}

/// Lists the packages that only the host's own interpreter finds.
fn host_libraries(language: &Language) -> Option<Libraries> {
    if language.programs.contains_key("node") {
        let names = super::tree::names("/usr/share/nodejs".as_ref()).ok()?;
        return Some(names.into_iter().map(|it| (it, String::new())).collect());
    }
    let mut paths = language.programs.get("python")?.iter();
    let python = paths.find_map(|path| HostFs::local().host_path_of(language, path))?;
    let listed = Command::new(python)
        .env_clear()
        .args(["-I", "-c", LIST_PACKAGES])
        .output()
        .ok()?;
    let text = String::from_utf8_lossy(&listed.stdout);
    let pairs = text.lines().filter_map(|it| it.split_once(' '));
    Some(
        pairs
            .map(|(name, version)| (name.to_lowercase().replace('_', "-"), version.to_owned()))
            .collect(),
    )
}

fn differences(before: &Libraries, after: &Libraries) -> Vec<String> {
    let changed = before
        .iter()
        .filter_map(|(name, old)| match after.get(name) {
            None => Some(name.clone()),
            Some(new) if new != old && !old.is_empty() && !new.is_empty() => {
                Some(format!("{name} {old} (now {new})"))
            }
            Some(_) => None,
        });
    changed.collect()
}
