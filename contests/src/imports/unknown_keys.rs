//! Decides whether ignoring a key of an imported contest could change results or reveal a secret.

use judging::spelling::{contains_any, is_near_word};
use judging::yaml;
use serde_json::Value;

/// The parts of the keys that organisers use for rules.
const RULE_PARTS: &str = "freez frozen thaw penalty private public hidden hide visib secret scor \
    duration length start tries attempts feedback window limit memory language regist disqualif \
    unranked official extratime";
/// The keys of other systems that have one of these parts, and only describe or print something.
const HARMLESS: [&str; 6] = [
    "allow_self_registration",
    "main_scoreboard_group_id",
    "max_score",
    "print_time_limit",
    "print_timelimit",
    "public_description",
];
/// DOMjudge's switches. Gavel always behaves as if they were on.
const ALWAYS_ON: [&str; 4] = [
    "allow_judge",
    "allow_submit",
    "enabled",
    "start_time_enabled",
];
/// The parts of the keys that withhold something if they are false.
const REVEALING_PARTS: &str = "public visib show";
/// The keys that Gavel has for some of these parts.
const SUGGESTIONS: [(&str, &str); 5] = [
    ("freez frozen", "scoreboard_freeze_duration"),
    ("thaw", "scoreboard_thaw_time"),
    ("penalty", "penalty_time"),
    ("private", "public"),
    ("tries attempts", "max_tries"),
];

/// Returns the remedy for an unknown key that must not be ignored. `lacking` are the keys that its
/// map could have, and does not.
pub(super) fn remedy(key: &str, value: &Value, lacking: &[String]) -> Option<String> {
    let flag = yaml::boolean(value);
    if HARMLESS.contains(&key) {
        return None;
    }
    if ALWAYS_ON.contains(&key) {
        return (flag == Some(false)).then(|| "Gavel cannot turn it off".to_owned());
    }
    if let Some(right) = lacking.iter().find(|it| is_near_word(key, it)) {
        return Some(format!("write {right} in its place"));
    }
    // A length of 0 is no switch.
    let is_off = flag == Some(false) && yaml::number(value).is_none();
    let asks_nothing = value == "" || is_off && !contains_any(key, REVEALING_PARTS);
    if asks_nothing || !contains_any(key, RULE_PARTS) {
        return None;
    }
    let mut suggestions = SUGGESTIONS.into_iter();
    let suggestion = suggestions
        .find(|(parts, right)| contains_any(key, parts) && lacking.iter().any(|it| it == right));
    Some(match suggestion {
        Some((_, right)) => format!("remove it, or use a known key such as {right}"),
        None => "remove it, or use a known key".to_owned(),
    })
}
