//! The settings that operators have no reason to change: constants that tests lower, defaults that
//! follow from other settings, and fault injection. They work like any other, but the reference
//! leaves them out, and so does `--print-config` while they have their defaults.

use toml::{Table, Value};

use super::model::Config;

/// Each key also stands for the keys below it.
const UNLISTED: &[&str] = &[
    "admission.breaker",
    "admission.shedding.low_water",
    "admission.store_timeout_seconds",
    "canary.timeout",
    "debug.die_at",
    "debug.poison",
    "debug.redo_batch",
    "debug.replay_limit",
    "debug.reseed_after",
    "debug.skip_commit_conditions",
    "debug.skip_read_barrier",
    "debug.sweep_after",
    "http.max_files",
    "judging.calibration_tolerance",
    "pools.autoscale.every",
    "pools.autoscale.slo",
    "pools.container.spare",
    "pools.health_check",
    "pools.microvm.spare",
    "pools.trusted.spare",
    "retention.every_seconds",
    "store.maintenance_interval",
    "warm.idle_timeout",
    "websocket.inbound_burst",
    "websocket.inbound_per_second",
    "websocket.max_frame",
    "websocket.max_sessions",
    "websocket.user_timeout",
];

impl Config {
    /// Returns the settings for people to read. Loading them gives this configuration again.
    ///
    /// # Errors
    /// If a path is not UTF-8.
    pub fn listed(&self) -> Result<Table, toml::ser::Error> {
        let defaults = Table::try_from(Self::default())?;
        let mut own = Table::try_from(self)?;
        for key in UNLISTED {
            remove_if_default(&mut own, &defaults, key);
        }
        Ok(own)
    }
}

fn remove_if_default(own: &mut Table, defaults: &Table, key: &str) {
    match key.split_once('.') {
        Some((section, rest)) => {
            if let (Some(Value::Table(own)), Some(Value::Table(defaults))) =
                (own.get_mut(section), defaults.get(section))
            {
                remove_if_default(own, defaults, rest);
            }
        }
        None if own.get(key) == defaults.get(key) => drop(own.remove(key)),
        None => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn find<'a>(table: &'a Table, key: &str) -> Option<&'a Value> {
        let (section, rest) = key.split_once('.')?;
        rest.split('.').try_fold(table.get(section)?, Value::get)
    }

    #[test]
    fn each_unlisted_setting_exists_and_is_left_out() {
        let all = Table::try_from(Config::default()).unwrap();
        let listed = Config::default().listed().unwrap();
        for key in UNLISTED {
            assert!(find(&all, key).is_some(), "{key}");
            assert_eq!(find(&listed, key), None);
        }
    }

    #[test]
    fn changed_settings_are_listed_and_load_again() {
        let text = "http.max_files = 3\nadmission.breaker.failures = 9\npools.trusted.spare = 2";
        let changed: Config = toml::from_str(text).unwrap();
        for config in [Config::default(), changed] {
            let printed = config.listed().unwrap().to_string();
            assert_eq!(toml::from_str::<Config>(&printed).unwrap(), config);
        }
    }
}
