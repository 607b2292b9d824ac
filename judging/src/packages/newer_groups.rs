//! Reads the score settings of a 2025-09 group ("Test data configuration").

use serde_json::Value;

use super::context::Context;
use super::error::PackageError;
use super::fields::Fields;
use super::groups::{GroupConfig, OnReject, ScoreAggregation, StaticValidation};
use super::lint_rules::LintRule;
use crate::yaml;

/// Keys of scoring problems only.
const SCORING_KEYS: [&str; 3] = ["max_score", "score_aggregation", "require_pass"];

/// The defaults of the group `name`.
pub(super) fn defaults(context: &Context<'_>, name: &str) -> GroupConfig {
    let mut config = GroupConfig::default();
    if context.metadata.kind.scoring {
        let (aggregation, max) = match name {
            "secret" => (ScoreAggregation::Sum, 100.0),
            _ => (ScoreAggregation::PassFail, f64::INFINITY),
        };
        config.aggregation = Some(aggregation);
        config.range = (0.0, max);
        config.on_reject = on_reject(aggregation, name);
    }
    config
}

/// Skips testcases that cannot change the score, which are those after a failure in an
/// all-or-nothing group. In a scoring problem, samples never stop judging. Neither does a `secret`
/// that takes the minimum of its groups, because that minimum may be positive.
fn on_reject(aggregation: ScoreAggregation, name: &str) -> OnReject {
    match aggregation {
        _ if name == "sample" => OnReject::Continue,
        ScoreAggregation::Min if name == "secret" => OnReject::Continue,
        ScoreAggregation::PassFail | ScoreAggregation::Min => OnReject::Break,
        ScoreAggregation::Sum => OnReject::Continue,
    }
}

/// Applies `fields` to `config`, which initially holds the defaults of the group `name`.
pub(super) fn read(
    context: &Context<'_>,
    fields: &Fields<'_>,
    name: &str,
    config: &mut GroupConfig,
) -> Result<(), PackageError> {
    let scoring = context.metadata.kind.scoring;
    for key in SCORING_KEYS {
        if fields.value(key).is_none() {
            continue;
        }
        if !scoring {
            fields.warn_ignored(
                LintRule::UnusedKey,
                key,
                &format!("{key} does not apply to pass-fail problems; it is ignored"),
                &format!("{key} needs \"type: scoring\" in problem.yaml"),
            );
        } else if name == "sample" {
            fields.warn(
                LintRule::UnusedKey,
                &format!("{key} does not apply to samples; it is ignored"),
            );
        }
    }
    if scoring && name != "sample" {
        read_scores(fields, name, config)?;
    }
    config.static_validation = static_validation(context, fields, config)?;
    Ok(())
}

fn read_scores(
    fields: &Fields<'_>,
    name: &str,
    config: &mut GroupConfig,
) -> Result<(), PackageError> {
    // The drafts used a map: `grading: {max_score: 30, aggregation: min}`.
    let key = if fields.value("scoring").is_some() {
        "scoring"
    } else {
        "grading"
    };
    let draft = match fields.value(key) {
        Some(Value::Object(_)) => fields.map(key)?,
        _ => None,
    };
    let max = match (fields.value("max_score"), &draft) {
        (Some(_), _) => max_score(fields, "max_score")?,
        (None, Some(draft)) => match max_score(draft, "max_score")? {
            None => max_score(draft, "score")?,
            max => max,
        },
        (None, None) => None,
    };
    let aggregation = match (fields.choice("score_aggregation")?, &draft) {
        (None, Some(draft)) => draft.choice("aggregation")?,
        (given, _) => given,
    };
    let aggregation = match aggregation.as_deref() {
        None => config.aggregation,
        Some("pass-fail") => Some(ScoreAggregation::PassFail),
        Some("sum") => Some(ScoreAggregation::Sum),
        Some("min") => Some(ScoreAggregation::Min),
        Some(_) => return Err(fields.wrong("score_aggregation", "pass-fail, sum or min")),
    };
    if let Some(draft) = &draft {
        fields.warn(
            LintRule::OtherFormat,
            "its score settings should be named max_score and score_aggregation in this format",
        );
        draft.warn_unknown();
    }
    if let Some(aggregation) = aggregation {
        config.on_reject = on_reject(aggregation, name);
    }
    config.aggregation = aggregation;
    config.range.1 = max.unwrap_or(config.range.1);
    config.require_pass = fields.words("require_pass")?.unwrap_or_default();
    Ok(())
}

/// A number of at least 0, or `unbounded`.
fn max_score(fields: &Fields<'_>, key: &'static str) -> Result<Option<f64>, PackageError> {
    let wrong = || fields.wrong(key, "a number of at least 0, or unbounded");
    match fields.value(key) {
        None => Ok(None),
        Some(Value::String(text)) if text == "unbounded" => Ok(Some(f64::INFINITY)),
        Some(value) => {
            let max = yaml::number(value).filter(|max| (0.0..1e15).contains(max));
            Ok(Some(max.ok_or_else(wrong)?))
        }
    }
}

fn static_validation(
    context: &Context<'_>,
    fields: &Fields<'_>,
    config: &GroupConfig,
) -> Result<Option<StaticValidation>, PackageError> {
    const KEY: &str = "static_validation_score";
    let args = fields.words("static_validator_args")?;
    let Some(value) = fields.value(KEY) else {
        if args.is_some() {
            fields.warn(
                LintRule::UnusedKey,
                "static_validator_args has no effect without static_validation_score",
            );
        }
        return Ok(None);
    };
    if !context.has_static_validator {
        return Err(fields.rule(format!(
            "{KEY} is given, but there is no program in static_validator"
        )));
    }
    let scored = matches!(
        config.aggregation,
        Some(ScoreAggregation::Sum | ScoreAggregation::Min)
    );
    let max_score = match value {
        Value::String(text) if text == "pass-fail" && scored => {
            return Err(fields.rule(format!(
                "{KEY} is pass-fail in a group with sum or min aggregation"
            )));
        }
        Value::String(text) if text == "pass-fail" => None,
        value => {
            let wrong = || fields.wrong(KEY, "a whole number of at least 0, or pass-fail");
            let score = yaml::number(value).filter(|score| (0.0..1e15).contains(score));
            let score = score.ok_or_else(wrong)?;
            if !scored {
                fields.warn( LintRule::Value, &format!(
                    "{KEY} is a number although nothing is scored here; it is taken as pass-fail"
                ));
            }
            scored.then_some(score)
        }
    };
    Ok(Some(StaticValidation {
        max_score,
        args: args.unwrap_or_default(),
    }))
}
