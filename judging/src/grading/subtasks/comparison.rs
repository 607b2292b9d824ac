//! Compares the grading of subtasks with a naive implementation that keeps no state, for random
//! rules, results and orders of completion.

use proptest::prelude::*;

use super::*;
use crate::grading::TestcasePoints;
use crate::grading::exact::whole;
use crate::packages::Aggregation::{self, Max, Min, PassFail, Product, Sum, Threshold};
use crate::packages::{PassRule, Subtask};

const TESTCASES: usize = 8;
const SUBTASKS: usize = 5;
/// Outcomes are sixths, which have no finite decimal form.
const FULL: usize = 6;

/// The sixths that each testcase earned so far. `None` means rejected or skipped.
type Outcomes<'a> = &'a [Option<usize>];

/// The points and the outcome of each member, up to the one that decides a maximum.
fn members(subtask: &Subtask, known: Outcomes<'_>) -> Vec<(usize, Option<usize>)> {
    let mut members = Vec::new();
    for &(testcase, points) in subtask.testcases.iter().filter(|it| it.0 < known.len()) {
        members.push((points as usize, known[testcase]));
        if subtask.aggregation == Max && points == subtask.points && known[testcase] == Some(FULL) {
            break;
        }
    }
    members
}

fn passes(rules: &Scoring, aggregation: Aggregation, outcome: Option<usize>) -> bool {
    outcome.is_some_and(|sixths| match aggregation {
        Threshold(_) => (1..=FULL / 2).contains(&sixths),
        PassFail => sixths == FULL,
        _ => sixths == FULL || rules.pass != PassRule::FullScore,
    })
}

fn fails(rules: &Scoring, subtask: &Subtask, known: Outcomes<'_>) -> bool {
    let mut members = members(subtask, known).into_iter();
    members.any(|it| !passes(rules, subtask.aggregation, it.1)) || is_blocked(rules, subtask, known)
}

fn is_blocked(rules: &Scoring, subtask: &Subtask, known: Outcomes<'_>) -> bool {
    subtask
        .requires
        .iter()
        .any(|at| fails(rules, &rules.subtasks[*at], known))
}

fn is_open(rules: &Scoring, subtask: &Subtask, known: Outcomes<'_>) -> bool {
    let members = members(subtask, known);
    !is_blocked(rules, subtask, known)
        && match subtask.aggregation {
            Sum => true,
            Max => !members.contains(&(subtask.points as usize, Some(FULL))),
            Min | Product => members.iter().all(|it| it.1.is_some()),
            PassFail | Threshold(_) => !fails(rules, subtask, known),
        }
}

fn cap(rules: &Scoring, subtask: &Subtask, known: Outcomes<'_>) -> usize {
    let required = subtask.requires.iter().map(|at| &rules.subtasks[*at]);
    let lowest = required
        .filter(|_| rules.pass == PassRule::Capped)
        .map(|other| {
            let own = members(other, known).into_iter().filter_map(|it| it.1);
            own.fold(cap(rules, other, known), usize::min)
        });
    lowest.min().unwrap_or(FULL)
}

fn score(rules: &Scoring, subtask: &Subtask, known: Outcomes<'_>) -> Exact {
    let members = members(subtask, known);
    let full = whole(subtask.points as usize);
    let cap = cap(rules, subtask, known);
    let fraction = |outcome: Option<usize>| whole(outcome.unwrap_or(0).min(cap)) / whole(FULL);
    let scores = members.iter().map(|it| whole(it.0) * fraction(it.1));
    let scores = scores.map(|it| if rules.round_down { it.floor() } else { it });
    match subtask.aggregation {
        _ if is_blocked(rules, subtask, known) => Exact::zero(),
        Sum => scores.sum(),
        Min => scores.min().unwrap(),
        Max => scores.max().unwrap(),
        Product => members
            .iter()
            .fold(full, |product, it| product * fraction(it.1)),
        PassFail | Threshold(_) if fails(rules, subtask, known) => Exact::zero(),
        PassFail if cap < FULL => Exact::zero(),
        PassFail | Threshold(_) => full,
    }
}

/// Returns the testcases that are run, and the score of each subtask.
fn naive(rules: &Scoring, outcomes: Outcomes<'_>) -> (Vec<usize>, Vec<Exact>) {
    let mut run = Vec::new();
    let mut known = Vec::new();
    let mut is_stopped = false;
    for (testcase, &outcome) in outcomes.iter().enumerate() {
        let has_it = |it: &&Subtask| it.testcases.iter().any(|it| it.0 == testcase);
        let own = Vec::from_iter(rules.subtasks.iter().filter(has_it));
        let runs =
            !is_stopped && (own.is_empty() || own.iter().any(|it| is_open(rules, it, &known)));
        known.push(outcome.filter(|_| runs));
        run.extend(runs.then_some(testcase));
        is_stopped |=
            runs && rules.testcases[testcase].stop_on_failure && !passes(rules, Sum, outcome);
    }
    (
        run,
        rules
            .subtasks
            .iter()
            .map(|it| score(rules, it, &known))
            .collect(),
    )
}

prop_compose! {
    fn subtask()(
        aggregation in prop::sample::select(vec![Sum, Min, Max, Product, Threshold(0.5), PassFail]),
        members in prop::collection::btree_map(0..TESTCASES, (1u8..4).prop_map(|it| it * 7), 1..4),
        requires in prop::collection::vec(0..SUBTASKS, 0..3),
    ) -> Subtask {
        let each = members.values().copied();
        let points = match aggregation {
            Min => each.min().unwrap(),
            Max => each.max().unwrap(),
            _ => each.sum(),
        };
        let testcases = members.iter().map(|(at, it)| (*at, f64::from(*it))).collect();
        Subtask { name: String::new(), points: points.into(), aggregation, testcases, requires }
    }
}

prop_compose! {
    fn rules()(
        mut subtasks in prop::collection::vec(subtask(), SUBTASKS),
        ranks in any::<[u8; SUBTASKS]>(),
        pass in prop::sample::select(vec![PassRule::FullScore, PassRule::Accepted, PassRule::Capped]),
        round_down in any::<bool>(),
        stop in 0..TESTCASES,
    ) -> Scoring {
        // Dependencies follow a random order, so they point both ways and form no cycle.
        for (subtask, rank) in subtasks.iter_mut().zip(ranks) {
            subtask.requires.retain(|required| ranks[*required] < rank);
        }
        let mut rules = Scoring { pass, round_down, ..Scoring::new(subtasks, TESTCASES) };
        rules.testcases[stop].stop_on_failure = true;
        rules
    }
}

fn result(outcome: Option<usize>) -> TestcaseResult {
    TestcaseResult {
        multiplier: outcome.map(|sixths| sixths as f64 / FULL as f64),
        ..TestcaseResult::from_verdict(outcome.map_or(Verdict::Tle, |_| Verdict::Ac))
    }
}

fn outcomes() -> impl Strategy<Value = Vec<Option<usize>>> {
    let outcome =
        prop_oneof![4 => Just(Some(FULL)), 2 => (0..FULL).prop_map(Some), 1 => Just(None)];
    prop::collection::vec(outcome, TESTCASES)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(500))]

    #[test]
    fn scores_match_the_naive_model_in_any_completion_order(
        rules in rules(),
        outcomes in outcomes(),
        slots in 1usize..5,
        picks in any::<[usize; TESTCASES]>(),
        judge_all in any::<bool>(),
    ) {
        let (needed, scores) = naive(&rules, &outcomes);
        let mut grading = SubtaskGrading::new(Arc::new(rules.clone()));
        let mut replay = grading.clone();
        grading.judge_all = judge_all;
        let mut running = Vec::new();
        let mut run = Vec::new();
        while !grading.is_finished() {
            let free = slots - running.len();
            running.extend(std::iter::from_fn(|| grading.take_next()).take(free));
            let testcase = running.swap_remove(picks[run.len()] % running.len());
            prop_assert!(!run.contains(&testcase));
            run.push(testcase);
            grading.record(testcase, result(outcomes[testcase]));
            if !running.iter().all(|it| grading.still_needs(*it)) {
                running.drain(..).for_each(|it| grading.requeue(it));
            }
        }
        prop_assert!(!judge_all || run.len() == TESTCASES);
        prop_assert!(judge_all || slots > 1 || run == needed);
        prop_assert_eq!(grading.scores().unwrap(), Vec::from_iter(scores.iter().map(nearest)));
        let total = Some(nearest(&scores.iter().sum())).filter(|it| *it > 0.0);
        prop_assert_eq!(grading.grade().unwrap().score, total);

        // A stored run has only a verdict and a score.
        for testcase in needed {
            let TestcaseResult { verdict, multiplier, .. } = result(outcomes[testcase]);
            let score = TestcasePoints::of(&rules, testcase).score(None, multiplier);
            let result = TestcaseResult { score, ..TestcaseResult::from_verdict(verdict) };
            replay.record(testcase, result);
        }
        prop_assert_eq!((replay.grade(), replay.scores()), (grading.grade(), grading.scores()));
    }
}

/// Grading that started from the first testcase after each result would take minutes here.
#[test]
fn twenty_thousand_testcases_in_a_chain_of_subtasks_add_up_exactly() {
    let subtasks = (0..2000_usize).map(|index| Subtask {
        points: 0.05,
        aggregation: Sum,
        testcases: (index * 10..index * 10 + 10)
            .map(|it| (it, 0.005))
            .collect(),
        requires: Vec::from_iter(index.checked_sub(1)),
        ..Subtask::default()
    });
    let mut grading = SubtaskGrading::new(Arc::new(Scoring::new(subtasks.collect(), 20_000)));
    while let Some(testcase) = grading.take_next() {
        assert!(grading.still_needs(testcase) && !grading.is_finished());
        grading.record(testcase, result((testcase != 19_000).then_some(FULL)));
    }
    assert_eq!(grading.grade().unwrap().score, Some(95.045));
}

#[test]
fn a_rejection_ends_the_later_runs_of_its_subtask_at_once() {
    for (aggregation, goes_on) in [(Min, false), (PassFail, false), (Sum, true)] {
        let subtask = Subtask {
            points: 3.0,
            aggregation,
            testcases: (0..3).map(|it| (it, 1.0)).collect(),
            ..Subtask::default()
        };
        let mut grading = SubtaskGrading::new(Arc::new(Scoring::new(vec![subtask], 3)));
        grading.record(1, result(None));
        assert_eq!([0, 2].map(|it| grading.still_needs(it)), [true, goes_on]);
    }
}
