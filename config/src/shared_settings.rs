//! The settings in which the members of a cluster should agree. Members announce a digest of each
//! value instead of the value, because judgehosts hear the announcements of gateways.

use std::collections::BTreeMap;

use ::cluster::rules::presence::Role;
use judging::ids::ContentHash;
use serde_json::{Value, json};

use super::model::Config;

/// With other values, the response to a request, or what is kept, would depend on the gateway.
const OF_GATEWAYS: &[&str] = &[
    "access.issuers",
    "access.problem_quota",
    "access.public_problems",
    "access.session_lifetime",
    "admission.address_bucket",
    "admission.quota",
    "admission.user_bucket",
    "amqp.producer_priorities",
    "amqp.producer_replies",
    "amqp.trusted_producers",
    "http.max_files",
    "http.max_source",
    "http.quotas",
    "object_store.bucket",
    "object_store.prefix",
    "pools.verified_users",
    "retention.keep_contest_days",
    "retention.keep_days",
    "retention.keep_output_seconds",
    "retention.keep_seconds",
    "runs.max_memory",
    "runs.max_time",
    "store.keep_versions",
    "webhooks.allow",
];

/// With other values, a verdict would depend on the judgehost. `judging.time_factor` is not among
/// them, because it makes up for a machine's speed.
const OF_JUDGEHOSTS: &[&str] = &[
    "judging.fork_server",
    "judging.language_factors",
    "judging.repeat_margin",
];

impl Config {
    /// Returns a digest of each setting that all members with this role should share.
    pub fn shared_setting_digests(&self, role: Role) -> BTreeMap<String, String> {
        let keys = match role {
            Role::Gateway => OF_GATEWAYS,
            Role::Judgehost if self.pools.judging => OF_JUDGEHOSTS,
            Role::Judgehost => &[],
        };
        // A path that is not UTF-8 makes this fail, and nothing is compared then.
        let all = serde_json::to_value(self).unwrap_or_default();
        let mut digests = BTreeMap::new();
        for key in keys {
            if let Some(value) = all.pointer(&format!("/{}", key.replace('.', "/"))) {
                let hash = ContentHash::of(comparable(key, value).as_bytes());
                digests.insert((*key).to_owned(), format!("{:.8}", hash.to_string()));
            }
        }
        digests
    }
}

/// Returns a value as a text without the order of a list. An issuer's keys are left out, because
/// they may be secret, and their files may have other paths on each machine.
fn comparable(key: &str, value: &Value) -> String {
    let Value::Array(items) = value else {
        return value.to_string();
    };
    let text_of = |item: &Value| match key {
        "access.issuers" => {
            let fields = ["issuer", "audience", "tenant", "claims", "require"];
            json!(fields.map(|field| &item[field])).to_string()
        }
        _ => item.to_string(),
    };
    let mut texts = Vec::from_iter(items.iter().map(text_of));
    texts.sort();
    texts.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(one: &str, other: &str, expected: &[&str]) {
        let [one, other] = [one, other].map(|text| {
            let config: Config = toml::from_str(text).unwrap();
            config.shared_setting_digests(Role::Gateway)
        });
        let differing = one.keys().filter(|key| one[*key] != other[*key]);
        assert_eq!(Vec::from_iter(differing), expected);
    }

    #[test]
    fn every_shared_setting_exists_and_is_in_the_guide() {
        let guide = include_str!("../../docs/operate/cluster.md");
        for (role, keys) in [
            (Role::Gateway, OF_GATEWAYS),
            (Role::Judgehost, OF_JUDGEHOSTS),
        ] {
            let found = Config::default().shared_setting_digests(role);
            assert_eq!(Vec::from_iter(found.keys()), keys);
            for key in keys {
                assert!(guide.contains(&format!("`{key}`")), "the guide lacks {key}");
            }
        }
    }

    #[test]
    fn shared_settings_are_compared_by_value_not_by_spelling() {
        check("", "retention.keep_days = 30", &["retention.keep_days"]);
        check("", "admission.quota.per_day = 1", &["admission.quota"]);
        check("", "http.workers = 7", &[]);
        check("runs.max_time = '60s'", "runs.max_time = '1m'", &[]);
        check(
            "runs.max_memory = '1024MiB'",
            "runs.max_memory = '1GiB'",
            &[],
        );
        check(
            "webhooks.allow = ['a', 'b']",
            "webhooks.allow = ['b', 'a']",
            &[],
        );
        let issuer = |tenant: &str, file: &str| {
            format!(
                "[[access.issuers]]\nissuer = 'i'\naudience = 'a'\ntenant = '{tenant}'\n\
                 secret_file = '{file}'"
            )
        };
        check(&issuer("t", "/here"), &issuer("t", "/there"), &[]);
        check(
            &issuer("t", "/here"),
            &issuer("u", "/here"),
            &["access.issuers"],
        );
    }
}
