//! Other spellings of fields.
//!
//! **Invariant**: such a field is refused, because ignoring it would change what is judged.

use serde_json::Value;

use super::JsonFieldReader;
use crate::drafts::DraftError;
use crate::spelling::is_other_spelling;

/// Pairs of a spelling that [`is_other_spelling`] does not recognise, and the name of its field.
type Spellings = &'static [(&'static str, &'static str)];

pub(super) const OF_SUBMISSIONS: Spellings = &[
    ("problemId", "problem"),
    ("problem_id", "problem"),
    ("languageId", "language"),
    ("language_id", "language"),
    ("contestId", "contest"),
    ("contest_id", "contest"),
    ("teamId", "team"),
    ("team_id", "team"),
];

pub(super) const OF_RUNS: Spellings = &[
    ("languageId", "language"),
    ("language_id", "language"),
    ("arguments", "args"),
];

impl JsonFieldReader {
    /// Fails if a listed spelling stands in for its field. Beside that field, it is merely unknown.
    pub(super) fn refuse_listed_spellings(&self, spellings: Spellings) -> Result<(), DraftError> {
        let mut listed = spellings.iter();
        match listed.find(|(other, field)| self.has_value(other) && !self.has_value(field)) {
            Some((other, field)) => Err(self.misspelt(other, field)),
            None => Ok(()),
        }
    }

    /// Fails if an unread field stands in for one that was absent.
    pub(super) fn refuse_other_spellings(&self) -> Result<(), DraftError> {
        for (other, _) in self.unread.iter().filter(|(_, value)| is_given(value)) {
            let mut absent = self.absent.split_whitespace();
            if let Some(field) = absent.find(|field| is_other_spelling(other, field)) {
                return Err(self.misspelt(other, field));
            }
        }
        Ok(())
    }

    fn misspelt(&self, other: &str, field: &str) -> DraftError {
        let at = &self.at;
        self.invalid(
            other,
            format!("the field {at}/{other} is unknown; use {field}"),
        )
    }

    fn has_value(&self, field: &str) -> bool {
        let mut unread = self.unread.iter();
        unread.any(|(name, value)| name == field && is_given(value))
    }
}

fn is_given(value: &Value) -> bool {
    !value.is_null() && value != ""
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::drafts::body::Interface;
    use crate::run_spec::MaxLimits;

    /// Reads `body` with each of its fields in each other spelling.
    fn check<T: PartialEq + std::fmt::Debug>(
        body: &Value,
        spellings: Spellings,
        read: impl Fn(&mut JsonFieldReader) -> Result<T, DraftError>,
    ) {
        let read = |body: &Value, interface| {
            let mut fields = JsonFieldReader::of(body.clone(), interface)?;
            Ok::<_, DraftError>((read(&mut fields)?, fields.unread_fields()?))
        };
        let general = [
            ("entry_point", "entryPoint"),
            ("samples_only", "samplesOnly"),
        ];
        let all = spellings.iter().chain(&general);
        for (other, field) in all.filter(|(_, field)| body.get(field).is_some()) {
            for interface in [Interface::Http, Interface::RabbitMq] {
                let mut body = body.clone();
                body[other] = body[field].clone();
                let (_, unknown) = read(&body, interface).unwrap();
                assert_eq!(unknown, [format!("/{other}")]);

                body[field] = Value::Null;
                let refusal = read(&body, interface).unwrap_err();
                assert_eq!(
                    refusal.message,
                    format!("the field /{other} is unknown; use {field}")
                );
            }
        }
    }

    #[test]
    fn known_field_in_any_other_spelling_is_refused_by_both_interfaces() {
        let max = MaxLimits {
            time: std::time::Duration::from_secs(10),
            memory_bytes: 1 << 30,
        };
        let check = |more: Value, expected: Result<&str, &str>| {
            for interface in [Interface::Http, Interface::RabbitMq] {
                let mut body = more.clone();
                body["language"] = json!("c");
                let mut fields = JsonFieldReader::of(body, interface).unwrap();
                let read = fields.read_run_request(max);
                match (read.and_then(|_| fields.unread_fields()), expected) {
                    (Ok(unknown), Ok(expected)) => assert_eq!(unknown, [expected]),
                    (Err(error), Err(end)) => assert!(error.message.ends_with(end), "{error:?}"),
                    (found, _) => panic!("{more}: {found:?}"),
                }
            }
        };
        check(json!({"expected_output": "1"}), Err("use expectedOutput"));
        check(json!({"STDIN": "1", "stdin": null}), Err("use stdin"));
        check(json!({"time_limit": 1}), Err("use timeLimitMs"));
        check(json!({"memoryLimitMb": 1}), Err("use memoryLimitBytes"));
        check(
            json!({"compilerOption": ["-O"]}),
            Err("use compilerOptions"),
        );
        check(
            json!({"inputs": [{"expectedOutpt": "1"}]}),
            Err("/inputs/0/expectedOutpt is unknown; use expectedOutput"),
        );
        check(json!({"expected_output": null}), Ok("/expected_output"));
        check(json!({"Stdin": "1", "stdin": "1"}), Ok("/Stdin"));
        check(json!({"comment": "1"}), Ok("/comment"));
    }

    #[test]
    fn other_spellings_of_submissions_are_refused_with_the_right_name() {
        let in_contest = json!({"problem": "p", "language": "c", "entryPoint": "m", "source": "x",
            "contest": "final", "team": "otters"});
        let samples_only = json!({"problem": "p", "source": "x", "samplesOnly": true});
        for body in [in_contest, samples_only] {
            check(&body, OF_SUBMISSIONS, JsonFieldReader::read_submission);
        }
    }

    #[test]
    fn other_spellings_of_runs_are_refused_with_the_right_name() {
        let body = json!({"language": "c", "entryPoint": "m", "source": "x", "args": ["1"]});
        let max = MaxLimits {
            time: std::time::Duration::from_secs(10),
            memory_bytes: 1 << 30,
        };
        check(&body, OF_RUNS, |it| it.read_run_request(max));
    }
}
