//! Derives the full score of a problem that states none from its groups.

use num_traits::Zero;

use super::exact::{Exact, exact, nearest, whole};
use crate::packages::{Grader, GroupItem, ProblemKind, ScoreAggregation, ScoreMode, TestGroup};

/// What a group can score.
enum Best {
    /// It has no testcases, so grading ignores it.
    Empty,
    Score(Exact),
    /// A program of the package gives the scores, and no range bounds them.
    Unbounded,
}

/// Returns the score of a submission that gets the most in every group, if that is bounded.
pub(super) fn of_groups(groups: &[TestGroup], kind: ProblemKind) -> Option<f64> {
    match best(groups, kind, groups.first()?) {
        Best::Score(score) if score > Exact::zero() => Some(nearest(&score)),
        _ => None,
    }
}

fn best(groups: &[TestGroup], kind: ProblemKind, group: &TestGroup) -> Best {
    let config = &group.config;
    let is_root = group.parent.is_none();
    let is_legacy = config.aggregation.is_none();
    let of_item = |item: &GroupItem| match *item {
        GroupItem::Group(index) if is_root && !is_legacy && groups[index].name == "sample" => {
            Best::Empty
        }
        GroupItem::Group(index) => best(groups, kind, &groups[index]),
        GroupItem::Testcase(_) if kind.custom_score || !is_legacy => Best::Unbounded,
        GroupItem::Testcase(_) => Best::Score(exact(config.accept_score)),
    };
    let items = group.items.iter().map(of_item);
    let mut items = Vec::from_iter(items.filter(|it| !matches!(it, Best::Empty)));
    if items.is_empty() {
        return Best::Empty;
    }
    let mode = match (config.aggregation, &config.grader) {
        (Some(_), _) if is_root => Some(ScoreMode::Sum),
        (Some(ScoreAggregation::Sum), _) => Some(ScoreMode::Sum),
        (Some(ScoreAggregation::Min), _) => Some(ScoreMode::Min),
        (Some(ScoreAggregation::PassFail), _) | (None, Grader::Custom { .. }) => None,
        (None, Grader::Default(grader)) => {
            if is_root && grader.ignore_sample {
                items.drain(..items.len() - 1);
            }
            Some(grader.score)
        }
    };
    let reached = mode.and_then(|mode| combine(mode, items));
    let stated = config.range.1.is_finite().then(|| exact(config.range.1));
    let least = reached.into_iter().chain(stated).min();
    least.map_or(Best::Unbounded, Best::Score)
}

fn combine(mode: ScoreMode, items: Vec<Best>) -> Option<Exact> {
    let count = items.len();
    let bounded = Vec::from_iter(items.into_iter().filter_map(|it| match it {
        Best::Score(score) => Some(score),
        Best::Empty | Best::Unbounded => None,
    }));
    match mode {
        ScoreMode::Min => bounded.into_iter().min(),
        _ if bounded.len() < count => None,
        ScoreMode::Max => bounded.into_iter().max(),
        ScoreMode::Sum => Some(bounded.iter().sum()),
        ScoreMode::Avg => Some(bounded.iter().sum::<Exact>() / whole(count)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::packages::{DefaultGrader, GroupConfig};

    fn graded(score: ScoreMode, accept_score: f64) -> GroupConfig {
        let grader = Grader::Default(DefaultGrader {
            score,
            ..DefaultGrader::default()
        });
        GroupConfig {
            grader,
            accept_score,
            ..GroupConfig::default()
        }
    }

    /// Returns a root with one sample, and `secret` with these subtasks of two testcases each.
    fn tree(ignore_sample: bool, subtasks: &[GroupConfig]) -> Vec<TestGroup> {
        let group = |name: &str, parent, items, config| TestGroup {
            name: name.to_owned(),
            parent,
            items,
            config,
        };
        let root = GroupConfig {
            grader: Grader::Default(DefaultGrader {
                ignore_sample,
                ..DefaultGrader::default()
            }),
            ..GroupConfig::default()
        };
        let testcases = |count| vec![GroupItem::Testcase(0); count];
        let below = Vec::from_iter((3..3 + subtasks.len()).map(GroupItem::Group));
        let mut all = vec![
            group("", None, [1, 2].map(GroupItem::Group).to_vec(), root),
            group("sample", Some(0), testcases(1), GroupConfig::default()),
            group("secret", Some(0), below, GroupConfig::default()),
        ];
        let subtasks = subtasks.iter().cloned();
        all.extend(subtasks.map(|it| group("secret/g", Some(2), testcases(2), it)));
        all
    }

    #[test]
    fn full_score_follows_the_default_grader() {
        let full = |groups: &[TestGroup]| of_groups(groups, ProblemKind::default());
        for (mode, expected) in [
            (ScoreMode::Min, 100.0),
            (ScoreMode::Max, 100.0),
            (ScoreMode::Avg, 100.0),
            (ScoreMode::Sum, 200.0),
        ] {
            let subtasks = [graded(mode, 30.0), graded(mode, 70.0)];
            assert_eq!(full(&tree(true, &subtasks)), Some(expected));
            assert_eq!(full(&tree(false, &subtasks)), Some(expected + 1.0));
        }
        assert_eq!(full(&tree(true, &[graded(ScoreMode::Sum, 0.0)])), None);
    }

    #[test]
    fn only_ranges_bound_the_scores_that_a_program_gives() {
        let scoring_validator = ProblemKind {
            custom_score: true,
            ..ProblemKind::default()
        };
        let bounded = GroupConfig {
            range: (0.0, 40.0),
            ..GroupConfig::default()
        };
        let full = |subtasks: &[_]| of_groups(&tree(true, subtasks), scoring_validator);
        assert_eq!(full(&[bounded.clone(), bounded.clone()]), Some(80.0));
        assert_eq!(full(&[bounded, GroupConfig::default()]), None);
        let custom = GroupConfig {
            grader: Grader::Custom { flags: Vec::new() },
            ..GroupConfig::default()
        };
        let groups = tree(true, &[custom]);
        assert_eq!(of_groups(&groups, ProblemKind::default()), None);
    }
}
