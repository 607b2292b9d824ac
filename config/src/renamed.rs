//! Aliases and renamed keys. The error for an old key gives its new name.

use figment::value::{Dict, Value};

/// Old key and new key.
const RENAMED: [(&str, &str); 8] = [
    ("pool.judging", "pools.judging"),
    (
        "pool.wall",
        "pools.container.wall (for the trusted backend: pools.trusted.wall)",
    ),
    ("pool.slots", "pools.container.max_concurrent"),
    ("pool.memory", "pools.container.run_memory"),
    ("pool.max_memory", "pools.container.max_run_memory"),
    ("pool.max_cpu", "pools.container.max_run_cpu"),
    (
        "pool.max_compile_memory",
        "pools.container.max_compile_memory",
    ),
    ("pool.compile_cache", "pools.compile_cache"),
];

/// Returns the error message for a renamed key or variable. `as_written` converts a key to the form
/// that `name` has.
pub(super) fn unknown(name: &str, as_written: impl Fn(&str) -> String) -> Option<String> {
    let (_, new) = RENAMED.iter().find(|(old, _)| as_written(old) == name)?;
    let (key, rest) = new
        .split_once(' ')
        .map_or((*new, ""), |(key, rest)| (key, rest));
    let shown = as_written(key);
    Some(match rest {
        "" => format!("is called {shown} now"),
        rest => format!("is called {shown} now {rest}"),
    })
}

/// Renames the alias `pools.NAME.backend` to `pools.NAME.wall`. If one source has both, the alias
/// stays and is reported as an unknown key.
pub(super) fn resolve_aliases(settings: &mut Dict) {
    let Some(Value::Dict(_, pools)) = settings.get_mut("pools") else {
        return;
    };
    for pool in pools.values_mut() {
        if let Value::Dict(_, pool) = pool
            && !pool.contains_key("wall")
            && let Some(backend) = pool.remove("backend")
        {
            pool.insert("wall".to_owned(), backend);
        }
    }
}

/// Returns the variable that `GAVEL_POOLS_NAME_BACKEND` is an alias of, and others unchanged.
pub(super) fn resolve_variable(variable: &str) -> String {
    match variable.strip_suffix("_BACKEND") {
        Some(pool) if pool.starts_with("GAVEL_POOLS_") => format!("{pool}_WALL"),
        _ => variable.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layers::env_variable_name;

    #[test]
    fn backend_is_an_alias_of_wall_in_files_variables_and_flags() {
        use crate::layers::{ConfigSources, load};
        use crate::pools::BackendKind;
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "[pools.trusted]\nbackend = \"trusted\"\n").unwrap();
        let key = |name: &str| format!("pools.trusted.{name}");
        let flag = |name, value: &str| vec![("--set".to_owned(), key(name), value.to_owned())];
        let variable = vec![(env_variable_name(&key("backend")), "trusted".to_owned())];
        let file = Some(file.path().to_owned());
        for (file, environment, flags, expected) in [
            (file.clone(), vec![], vec![], BackendKind::Trusted),
            (None, variable, vec![], BackendKind::Trusted),
            (
                None,
                vec![],
                flag("backend", "trusted"),
                BackendKind::Trusted,
            ),
            (file, vec![], flag("wall", "off"), BackendKind::Off),
        ] {
            let sources = ConfigSources {
                file,
                environment,
                flags,
            };
            assert_eq!(load(&sources).unwrap().pools.trusted.backend, expected);
        }
    }

    #[test]
    fn renamed_setting_reports_its_new_name() {
        let message = unknown("pool.slots", str::to_owned).unwrap();
        assert_eq!(message, "is called pools.container.max_concurrent now");
        let message = unknown("GAVEL_POOL_JUDGING", env_variable_name).unwrap();
        assert_eq!(message, "is called GAVEL_POOLS_JUDGING now");
        assert_eq!(unknown("pool.nothing", str::to_owned), None);
    }
}
