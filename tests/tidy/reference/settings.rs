//! Generates the tables of settings from the keys' doc comments, defaults and variable names.

use std::collections::{BTreeMap, BTreeSet};

use gavel_config::layers::env_variable_name;
use gavel_config::model::Config;

use crate::tree::root;

/// The files that declare the configuration structs.
const SOURCES: &[&str] = &[
    "config/src/canary.rs",
    "config/src/workspaces.rs",
    "config/src/runs.rs",
    "config/src/access.rs",
    "config/src/model.rs",
    "config/src/object_store.rs",
    "config/src/pools.rs",
    "config/src/warm.rs",
    "config/src/cluster.rs",
    "actors/src/admission/config.rs",
    "actors/src/admission/quota.rs",
    "actors/src/admission/shedding.rs",
    "actors/src/admission/token_bucket.rs",
    "actors/src/breaker.rs",
    "store/src/retention/policy.rs",
];

const HEADER: &str = "| Key | Variable | Default | Meaning |\n|---|---|---|---|\n";

/// The pools have the same keys and share one table.
const POOLS: [&str; 3] = ["container", "microvm", "trusted"];
const ANY_POOL: &str = "pools.*";

/// A field of a struct.
struct Field {
    name: String,
    kind: String,
    comment: String,
}

/// Parses the public fields of every struct in a file formatted by `cargo fmt`, except those that
/// serde skips.
fn structs(source: &str) -> BTreeMap<String, Vec<Field>> {
    let mut structs: BTreeMap<String, Vec<Field>> = BTreeMap::new();
    let mut inside = None;
    let mut comment = String::new();
    let mut is_key = true;
    let mut renamed = None;
    for line in source.lines().map(str::trim) {
        let public = line.strip_prefix("pub(crate) ");
        let public = public.or_else(|| line.strip_prefix("pub ")).unwrap_or("");
        if let Some(more) = line.strip_prefix("/// ") {
            comment = format!("{comment} {more}").trim().to_owned();
            continue;
        }
        if line.starts_with("#[") {
            is_key &= line != "#[serde(skip)]";
            let rename = line.strip_prefix("#[serde(rename = \"");
            renamed = rename.and_then(|it| it.split('"').next()).or(renamed);
            continue;
        }
        if let Some(declared) = public.strip_prefix("struct ") {
            inside = declared.strip_suffix(" {").map(str::to_owned);
        } else if line == "}" {
            inside = None;
        } else if let Some(name) = &inside
            && let Some((field, kind)) = public.trim_end_matches(',').split_once(": ")
            && is_key
        {
            structs.entry(name.clone()).or_default().push(Field {
                name: renamed.unwrap_or(field).to_owned(),
                kind: kind.to_owned(),
                comment: comment.clone(),
            });
        }
        (comment, is_key, renamed) = (String::new(), true, None);
    }
    structs
}

/// A dotted key and its description.
type Key = (String, String);

/// Lists a struct's keys in declaration order. The description of a group is prepended to that of
/// its first key.
fn keys(structs: &BTreeMap<String, Vec<Field>>, kind: &str, prefix: &str) -> Vec<Key> {
    let mut found = Vec::new();
    for field in &structs[kind] {
        let key = format!("{prefix}{}", field.name);
        if !structs.contains_key(&field.kind) {
            found.push((key, field.comment.clone()));
            continue;
        }
        let mut inner = keys(structs, &field.kind, &format!("{key}."));
        let has_table = prefix.is_empty() || is_pool(&key);
        if !has_table && let Some((_, meaning)) = inner.first_mut() {
            *meaning = format!("{} {meaning}", field.comment);
        }
        found.append(&mut inner);
    }
    found
}

fn is_pool(key: &str) -> bool {
    key.strip_prefix("pools.")
        .is_some_and(|name| POOLS.contains(&name))
}

/// The default of a key.
fn default_of(defaults: &toml::Value, key: &str) -> String {
    let value = key
        .split('.')
        .try_fold(defaults, |table, name| table.get(name));
    value.map(toml::Value::to_string).unwrap_or_default()
}

/// Lists every configuration key in dotted form.
fn known(value: &toml::Value, key: &str) -> BTreeSet<String> {
    match value {
        toml::Value::Table(table) => {
            let dot = if key.is_empty() { "" } else { "." };
            let inner = table.iter();
            inner
                .flat_map(|(name, value)| known(value, &format!("{key}{dot}{name}")))
                .collect()
        }
        _ => BTreeSet::from([key.to_owned()]),
    }
}

/// The order of the page: what most operators set comes first, and what few need comes last.
const SECTIONS: [&str; 28] = [
    "paths",
    "http",
    "access",
    "languages",
    "judging",
    "runs",
    "retention",
    "webhooks",
    "log",
    "admission",
    "pools",
    ANY_POOL,
    "amqp",
    "cluster",
    "object_store",
    "workspaces",
    "apps",
    "judge0",
    "piston",
    "sandboxfusion",
    "dify",
    "jobe",
    "warm",
    "store",
    "websocket",
    "canary",
    "shutdown",
    "debug",
];

/// The tables by section: `http`, and `pools.*` for all three pools.
fn tables(keys: &[Key], defaults: &toml::Value) -> BTreeMap<String, String> {
    let mut tables: BTreeMap<String, String> = BTreeMap::new();
    for (key, meaning) in keys {
        let of_pool = key
            .split_once('.')
            .and_then(|(pools, rest)| Some((pools, rest.split_once('.')?)))
            .filter(|(pools, (pool, _))| is_pool(&format!("{pools}.{pool}")));
        let (section, name, mut values) = match of_pool {
            // The first pool's keys represent all pools.
            Some((_, (pool, _))) if pool != POOLS[0] => continue,
            Some((_, (_, name))) => {
                let of = |pool| default_of(defaults, &format!("pools.{pool}.{name}"));
                (ANY_POOL, name, POOLS.map(of).to_vec())
            }
            None => {
                let (section, name) = key.split_once('.').expect("every key is in a section");
                (section, name, vec![default_of(defaults, key)])
            }
        };
        if values.iter().all(|value| *value == values[0]) {
            values.truncate(1);
        }
        let variable = env_variable_name(&format!("{section}.{name}"));
        let table = tables
            .entry(section.to_owned())
            .or_insert_with(|| format!("\n## `[{section}]`\n\n{HEADER}"));
        *table += &format!(
            "| `{section}.{name}` | `{variable}` | `{}` | {} |\n",
            values.join("`, `"),
            meaning.replace('|', "\\|")
        );
    }
    tables
}

pub(super) fn sections() -> String {
    let read = |path: &str| std::fs::read_to_string(root().join(path)).expect(path);
    let structs = SOURCES.iter().flat_map(|path| structs(&read(path)));
    let mut keys = keys(&structs.collect(), "Config", "");
    let defaults = toml::Value::try_from(Config::default()).expect("the defaults are TOML");
    let described: BTreeSet<String> = keys.iter().map(|(key, _)| key.clone()).collect();
    assert_eq!(described, known(&defaults, ""), "SOURCES lacks a struct");
    let silent = keys.iter().find(|(_, meaning)| meaning.is_empty());
    assert_eq!(silent, None, "a key needs a comment");

    let listed = Config::default().listed().expect("the defaults are TOML");
    let listed = known(&listed.into(), "");
    keys.retain(|(key, _)| listed.contains(key));

    let mut tables = tables(&keys, &defaults);
    let page = SECTIONS.map(|name| tables.remove(name).expect(name));
    assert_eq!(tables.keys().next(), None, "SECTIONS lacks a section");
    page.concat()
}
