//! Reads `scoring.yaml`. An unknown key is an error, because a misspelt rule would change scores.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use super::super::context::Context;
use super::super::error::PackageError;
use super::super::fields::Fields;
use super::super::groups::{GroupConfig, GroupItem, TestGroup};
use super::super::package::Testcase;
use super::super::{extended, newer_groups, score_rules};
use super::selection::Names;
use super::{PassRule, SCORING_FILE, Scoring, subtasks};
use crate::packages::lint_rules::LintRule;

/// Reads the file if the package has one, and puts the testcases into its order. Without the file,
/// checks the rules of the groups.
pub(in crate::packages) fn read(
    context: &Context<'_>,
    groups: &mut [TestGroup],
    testcases: &mut Vec<Testcase>,
) -> Result<Option<Arc<Scoring>>, PackageError> {
    let Context { tree, metadata, .. } = *context;
    let file = tree.find_file(&tree.root_dir(), SCORING_FILE)?;
    let Some(file) = file.as_ref().filter(|_| metadata.is_extended) else {
        let mut checked = score_rules::check(tree, metadata, groups);
        if let Some(file) = &file {
            let version = extended::EXTENDED_FORMAT_VERSION;
            let warning = format!("has no effect unless problem_format_version is {version}");
            // A package that is refused shows no warnings.
            if let Err(PackageError::Rule { rule, .. }) = &mut checked {
                *rule = format!("{rule}; {SCORING_FILE} {warning}");
            }
            tree.warn(&file.path, LintRule::UnusedKey, warning);
        }
        return checked.map(|()| None);
    };
    refuse_group_rules(context, groups)?;
    let (fields, _) = Fields::read(tree, file)?;
    let order = Names::of(testcases).select(&fields, "order")?;
    reorder(&order, groups, testcases);
    let mut names = Names::of(testcases);
    let subtasks = subtasks::read(&fields, &mut names)?;
    if subtasks.is_empty() == metadata.kind.scoring {
        let rule = match metadata.kind.scoring {
            true => "a scoring problem needs at least one entry in subtasks",
            false => "subtasks requires \"type: scoring\" in problem.yaml",
        };
        return Err(fields.rule(rule.to_owned()));
    }
    let mut scoring = Scoring::new(subtasks, testcases.len());
    scoring.pass = match fields.choice("pass")?.as_deref() {
        None | Some("full-score") => PassRule::FullScore,
        Some("accepted") => PassRule::Accepted,
        Some("capped") => PassRule::Capped,
        Some(_) => return Err(fields.wrong("pass", "full-score, accepted or capped")),
    };
    scoring.round_down = fields.flag("round_down")?.unwrap_or(false);
    scoring.extra_points = fields.flag("extra_points")?.unwrap_or(false);
    for testcase in names.select(&fields, "stop_on_failure")? {
        scoring.testcases[testcase].stop_on_failure = true;
    }
    fields.refuse_unknown()?;
    Ok(Some(Arc::new(scoring)))
}

fn refuse_group_rules(context: &Context<'_>, groups: &[TestGroup]) -> Result<(), PackageError> {
    for group in groups.iter().skip(1) {
        let defaults = GroupConfig {
            full_feedback: group.config.full_feedback,
            ..newer_groups::defaults(context, &group.name)
        };
        if group.config != defaults {
            return Err(PackageError::Rule {
                path: context
                    .tree
                    .display_path(&Path::new("data").join(&group.name)),
                rule: format!(
                    "max_score, score_aggregation, require_pass and static_validation_score \
                     cannot be used together with {SCORING_FILE}"
                ),
            });
        }
    }
    Ok(())
}

/// Moves the testcases of `order` to the front. The others follow in their usual order.
fn reorder(order: &[usize], groups: &mut [TestGroup], testcases: &mut Vec<Testcase>) {
    let ranks: BTreeMap<usize, usize> = order.iter().copied().zip(0..).collect();
    let mut numbered = Vec::from_iter(testcases.drain(..).enumerate());
    numbered.sort_by_key(|(old, _)| ranks.get(old).copied().unwrap_or(usize::MAX));
    let mut new_indexes = vec![0; numbered.len()];
    for (old, testcase) in numbered {
        new_indexes[old] = testcases.len();
        testcases.push(testcase);
    }
    for item in groups.iter_mut().flat_map(|group| &mut group.items) {
        if let GroupItem::Testcase(index) = item {
            *index = new_indexes[*index];
        }
    }
}
