//! Validates values that have the right type but are out of range or inconsistent.

use super::access::parse_network;
use super::check_pools;
use super::cluster;
use super::machine::Machine;
use super::model::{Config, is_valid_time_factor};

/// Returns the key and error message of every invalid value.
pub fn find_invalid_values(config: &Config, machine: &Machine) -> Vec<(String, String)> {
    let mut found = Found::default();
    http(config, &mut found);
    access(config, &mut found);
    websocket(config, &mut found);
    admission(config, &mut found);
    super::runs::problems(config, &mut found);
    super::workspaces::problems(config, machine, &mut found);
    found.must(
        is_valid_time_factor(config.judging.time_factor),
        "judging.time_factor",
        "must be between 0.01 and 1000",
    );
    found.must(
        config.judging.time_factors_by_language().is_some(),
        "judging.language_factors",
        "expected LANGUAGE=FACTOR, with FACTOR between 0.01 and 1000",
    );
    crate::canary::problems(&config.canary, &mut found);
    crate::warm::problems(&config.warm, &mut found);
    stable_limits(config, &mut found);
    config.object_store.problems(&mut found);
    check_pools::pools(&config.pools, machine, &mut found);
    cluster::problems(&config.amqp, &config.cluster, &mut found);
    found.must(
        config.store.maintenance_interval.0.as_secs() >= 1,
        "store.maintenance_interval",
        "must be at least 1s",
    );
    found.must(
        config.store.cache.0 >= 1 << 20,
        "store.cache",
        "must be at least 1MiB",
    );
    found.must(
        config.retention.every_seconds >= 1,
        "retention.every_seconds",
        "must be at least 1",
    );
    found.0
}

/// The errors found so far.
#[derive(Default)]
pub(super) struct Found(pub(super) Vec<(String, String)>);

impl Found {
    /// Records `problem` for `key` unless `holds` is true.
    pub(super) fn must(&mut self, holds: bool, key: &str, problem: &str) {
        if !holds {
            self.0.push((key.to_owned(), problem.to_owned()));
        }
    }

    /// Records an error.
    pub(super) fn add(&mut self, key: String, problem: String) {
        self.0.push((key, problem));
    }
}

fn stable_limits(config: &Config, found: &mut Found) {
    let judging = &config.judging;
    found.must(
        (1..=3_600_000).contains(&judging.build_time_limit.0.as_millis()),
        "judging.build_time_limit",
        "must be between 1ms and 1h",
    );
    found.must(
        (0.0..=0.5).contains(&judging.repeat_margin),
        "judging.repeat_margin",
        "must be between 0 and 0.5",
    );
    found.must(
        judging.calibration_seconds <= 7 * 86_400,
        "judging.calibration_seconds",
        "must be at most 604800, which is a week",
    );
    found.must(
        (0.01..=10.0).contains(&judging.calibration_tolerance),
        "judging.calibration_tolerance",
        "must be between 0.01 and 10",
    );
}

fn http(config: &Config, found: &mut Found) {
    let http = &config.http;

    found.must(http.workers <= 256, "http.workers", "must be at most 256");
    found.must(
        http.max_connections >= 1,
        "http.max_connections",
        "must be at least 1",
    );
    found.must(
        !http.request_timeout.0.is_zero(),
        "http.request_timeout",
        "must be more than zero",
    );
    let files = (1..=64).contains(&http.max_files);
    found.must(files, "http.max_files", "must be between 1 and 64");
    found.must(
        http.max_source.0 >= 1,
        "http.max_source",
        "must be at least one byte",
    );
    let has_capacity = http.max_body >= http.max_source;
    found.must(
        has_capacity,
        "http.max_body",
        "must not be smaller than http.max_source",
    );
    let origins = http.allowed_origins.iter().all(|origin| is_origin(origin));
    found.must(
        origins,
        "http.allowed_origins",
        "expected origins of the form scheme://host[:port], without a path",
    );
}

fn access(config: &Config, found: &mut Found) {
    let http = &config.http;
    let access = &config.access;
    let url = http.public_url.trim_end_matches('/');
    found.must(
        url.is_empty() || url.starts_with("http") && is_origin(url),
        "http.public_url",
        "expected https://host[:port], without a path: the web UI needs a host name of its own",
    );
    found.must(
        http.trusted_proxies
            .iter()
            .all(|it| parse_network(it).is_some()),
        "http.trusted_proxies",
        "expected addresses or networks, such as 127.0.0.1, 10.0.0.0/8",
    );
    found.must(
        http.tls.is_on() != http.tls.key.as_os_str().is_empty(),
        "http.tls.key",
        "must be set together with http.tls.certificate",
    );
    found.must(
        !access.session_lifetime.0.is_zero(),
        "access.session_lifetime",
        "must be more than zero",
    );
    for issuer in &access.issuers {
        issuer.check(found);
    }
}

fn websocket(config: &Config, found: &mut Found) {
    let websocket = &config.websocket;
    found.must(
        websocket.max_frame.0 >= 256,
        "websocket.max_frame",
        "must be at least 256 bytes",
    );
    found.must(
        websocket.inbound_burst >= 1,
        "websocket.inbound_burst",
        "must be at least 1",
    );
    found.must(
        websocket.inbound_per_second >= 1,
        "websocket.inbound_per_second",
        "must be at least 1",
    );
    found.must(
        !websocket.ping_interval.0.is_zero(),
        "websocket.ping_interval",
        "must be more than zero",
    );
    found.must(
        !websocket.user_timeout.0.is_zero(),
        "websocket.user_timeout",
        "must be more than zero",
    );
}

fn admission(config: &Config, found: &mut Found) {
    let admission = &config.admission;
    for (bucket, burst, refill) in [
        (
            admission.user_bucket,
            "admission.user_bucket.burst",
            "admission.user_bucket.refill_per_second",
        ),
        (
            admission.address_bucket,
            "admission.address_bucket.burst",
            "admission.address_bucket.refill_per_second",
        ),
    ] {
        found.must(bucket.burst >= 1, burst, "must be at least 1");
        let refills = bucket.refill_per_second.is_finite() && bucket.refill_per_second > 0.0;
        found.must(refills, refill, "must be more than zero");
    }
    let shedding = admission.shedding;
    found.must(
        shedding.high_water >= 1,
        "admission.shedding.high_water",
        "must be at least 1",
    );
    found.must(
        shedding.low_water < shedding.high_water.max(1),
        "admission.shedding.low_water",
        "must be smaller than admission.shedding.high_water",
    );
    found.must(
        admission.breaker.failures >= 1,
        "admission.breaker.failures",
        "must be at least 1",
    );
    found.must(
        admission.breaker.open_seconds >= 1,
        "admission.breaker.open_seconds",
        "must be at least 1",
    );
    found.must(
        admission.store_timeout_seconds >= 1,
        "admission.store_timeout_seconds",
        "must be at least 1",
    );
    found.must(
        admission.remembered_clients >= 1,
        "admission.remembered_clients",
        "must be at least 1",
    );
}

fn is_origin(text: &str) -> bool {
    text.split_once("://").is_some_and(|(scheme, rest)| {
        !scheme.is_empty() && !rest.is_empty() && !rest.contains(['/', '?', '#', ' ', '*'])
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(change: impl FnOnce(&mut Config), expected: &[&str]) {
        let mut config = Config::default();
        change(&mut config);
        let found = find_invalid_values(&config, &Machine::of(8 << 30, 2));
        let keys: Vec<String> = found.into_iter().map(|(key, _)| key).collect();
        assert_eq!(keys, expected);
    }

    #[test]
    fn defaults_pass_validation() {
        check(|_| (), &[]);
    }

    #[test]
    fn invalid_public_url_proxies_and_tls_settings_are_refused() {
        check(
            |config| config.http.public_url = "https://a.example/".into(),
            &[],
        );
        check(
            |config| config.http.public_url = "a.example".into(),
            &["http.public_url"],
        );
        check(
            |config| config.http.trusted_proxies = vec!["::1".into(), "10.0.0.0/8".into()],
            &[],
        );
        check(
            |config| config.http.trusted_proxies = vec!["caddy".into()],
            &["http.trusted_proxies"],
        );
        check(
            |config| config.http.tls.key = "key.pem".into(),
            &["http.tls.key"],
        );
    }

    #[test]
    fn numbers_that_contradict_each_other_are_all_named() {
        check(
            |config| {
                config.admission.shedding.low_water = 2_000;
                config.http.max_body = super::super::units::Size(10);
                config.http.allowed_origins = vec!["*".to_owned()];
            },
            &[
                "http.max_body",
                "http.allowed_origins",
                "admission.shedding.low_water",
            ],
        );
    }
}
