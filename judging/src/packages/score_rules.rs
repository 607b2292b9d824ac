//! Checks the rules between the groups of a 2025-09 package ("Scoring problems", "Group
//! dependencies"). A violation has no defined meaning, so it is an error rather than a warning.

use std::collections::{HashMap, HashSet};
use std::path::Path;

use super::error::PackageError;
use super::groups::{GroupItem, ScoreAggregation, TestGroup};
use super::lint_rules::LintRule;
use super::metadata::Metadata;
use super::tree::PackageTree;

/// Checks the groups, and adds a missing `secret/` prefix to the names in `require_pass`.
pub(super) fn check(
    tree: &PackageTree,
    metadata: &Metadata,
    groups: &mut [TestGroup],
) -> Result<(), PackageError> {
    let newer = groups
        .first()
        .is_some_and(|root| root.config.aggregation.is_some());
    if metadata.format.is_legacy() || (metadata.kind.scoring && !newer) {
        return Ok(());
    }
    if !metadata.kind.scoring {
        for group in groups
            .iter()
            .filter(|group| group.name == "secret" && is_mixed(group))
        {
            let path = Path::new("data").join(&group.name);
            tree.warn(&path, LintRule::MixedGroup, MIXED);
        }
        return Ok(());
    }
    complete_names(tree, groups);
    let groups = &*groups;
    let secret = groups.iter().find(|group| group.name == "secret");
    let mut earlier = HashMap::<&String, &TestGroup>::new();
    for group in groups {
        let broken = |rule: String| {
            Err(PackageError::Rule {
                path: tree.display_path(&Path::new("data").join(&group.name)),
                rule,
            })
        };
        for name in &group.config.require_pass {
            match earlier.get(name) {
                None => {
                    return broken(format!(
                        "require_pass names {name:?}, which is not an earlier group"
                    ));
                }
                Some(required) if name == "secret" || required.name.is_empty() => {
                    return broken(format!(
                        "require_pass names {name:?}, which no group can require"
                    ));
                }
                Some(required)
                    if required.config.aggregation != Some(ScoreAggregation::PassFail) =>
                {
                    return broken(format!(
                        "require_pass names {name:?}, whose score_aggregation is not pass-fail"
                    ));
                }
                Some(_) => {}
            }
        }
        if group.name.starts_with("secret") {
            check_scores(group, secret, &broken)?;
        }
        earlier.insert(&group.name, group);
    }
    Ok(())
}

const MIXED: &str = "contains both groups and testcases, but may contain only one kind";

fn is_mixed(group: &TestGroup) -> bool {
    let is_group = |item: &GroupItem| matches!(item, GroupItem::Group(_));
    // Its static validation test case, which comes first, does not count.
    let items = &group.items[usize::from(group.config.static_validation.is_some())..];
    items.iter().any(is_group) && !items.iter().all(is_group)
}

/// Authors often write `group1` for the group `secret/group1`.
fn complete_names(tree: &PackageTree, groups: &mut [TestGroup]) {
    let known: HashSet<String> = groups.iter().map(|group| group.name.clone()).collect();
    for group in groups {
        for name in &mut group.config.require_pass {
            let full = format!(
                "secret/{}",
                name.trim_start_matches("data/").trim_matches('/')
            );
            if !known.contains(name.as_str()) && known.contains(&full) {
                let path = Path::new("data").join(&group.name);
                tree.warn(
                    &path,
                    LintRule::OtherFormat,
                    format!("require_pass names \"{name}\", which should be written as \"{full}\""),
                );
                *name = full;
            }
        }
    }
}

fn check_scores(
    group: &TestGroup,
    secret: Option<&TestGroup>,
    broken: &dyn Fn(String) -> Result<(), PackageError>,
) -> Result<(), PackageError> {
    let aggregation = group.config.aggregation;
    let bounded = group.config.range.1.is_finite();
    if is_mixed(group) {
        return broken(MIXED.to_owned());
    }
    if aggregation == Some(ScoreAggregation::PassFail) && !bounded {
        return broken("has no max_score, which pass-fail aggregation needs".to_owned());
    }
    if let Some(secret) = secret.filter(|_| group.name != "secret") {
        if !bounded && secret.config.range.1.is_finite() {
            return broken(
                "needs a max_score, because the max_score of secret is bounded".to_owned(),
            );
        }
        if secret.config.aggregation == Some(ScoreAggregation::PassFail)
            && aggregation != Some(ScoreAggregation::PassFail)
        {
            return broken("must have pass-fail aggregation, as secret has it".to_owned());
        }
    }
    if let Some(score) = group
        .config
        .static_validation
        .as_ref()
        .and_then(|own| own.max_score)
        && score > group.config.range.1
    {
        return broken("has a static_validation_score above its max_score".to_owned());
    }
    Ok(())
}
