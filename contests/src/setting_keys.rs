//! Reads the settings in a `contest.yaml` into a request, for contest files and imports alike.

use std::time::Duration;

use judging::times::parse_human_duration;
use judging::yaml;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::clocks::fields;
use crate::{ContestBody, Scoring};

/// A map that collects the errors in its values.
pub(crate) trait Keys {
    /// Converts the value of a key, if it has one. `form` describes the valid ones.
    fn read<T>(
        &mut self,
        key: &str,
        form: &str,
        convert: impl FnOnce(&Value) -> Option<T>,
    ) -> Option<T>;

    /// Reads a window or extra time.
    fn clock_length(&mut self, key: &str) -> Option<String> {
        self.read(key, fields::LENGTHS, |it| {
            yaml::scalar_as_string(it).filter(|text| fields::length(key, text).is_ok())
        })
    }
}

/// Reads the settings that other systems do not write differently.
pub(crate) fn settings(keys: &mut impl Keys) -> ContestBody {
    let of_type = keys.read("scoreboard_type", "pass-fail or score", |it| {
        match it.as_str()? {
            "pass-fail" => Some(Scoring::Icpc),
            "score" => Some(Scoring::Ioi),
            _ => None,
        }
    });
    let mut flag = |key| keys.read(key, "true or false", yaml::boolean);
    let rules = "icpc, ioi, ioi-best, ioi-last or atcoder";
    let viewers = "everyone, teams or staff";
    ContestBody {
        public: flag("public"),
        sample_outputs: flag("sample_outputs"),
        fork_server: flag("fork_server"),
        open_registration: flag("open_registration"),
        virtual_participation: flag("virtual_participation"),
        name: keys.read("name", "text", yaml::scalar_as_string),
        formal_name: keys.read("formal_name", "text", yaml::scalar_as_string),
        rules: keys.read("rules", "text", yaml::scalar_as_string),
        scoring: keys.read("scoring", rules, as_in_json).or(of_type),
        penalty_minutes: keys.read("penalty_time", "whole minutes", minutes),
        feedback: keys.read("feedback", "verdict, testcase or full", as_in_json),
        scoreboard_visibility: keys.read("scoreboard_visibility", viewers, as_in_json),
        max_tries: keys.read("max_tries", "a whole number", whole),
        window: keys.clock_length("window"),
        ..ContestBody::default()
    }
}

pub(crate) fn length(value: &Value) -> Option<Duration> {
    match yaml::scalar_as_string(value)?.trim_start_matches('+') {
        "0" => Some(Duration::ZERO),
        text => parse_human_duration(text),
    }
}

/// Reads whole minutes, or a length such as `0:20:00`, which newer contest packages have.
pub(crate) fn minutes(value: &Value) -> Option<u32> {
    let of_length = length(value).filter(|it| it.as_millis() % 60_000 == 0);
    whole(value).or_else(|| (of_length?.as_secs() / 60).try_into().ok())
}

pub(crate) fn whole(value: &Value) -> Option<u32> {
    yaml::whole_number(value)?.try_into().ok()
}

pub(crate) fn as_in_json<T: DeserializeOwned>(value: &Value) -> Option<T> {
    T::deserialize(value).ok()
}
