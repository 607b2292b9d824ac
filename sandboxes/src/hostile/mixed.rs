//! The mixed run: checks that attacks do not slow down benign submissions. Both are judged in
//! random order on two slots.
//!
//! Each kind of benign submission is measured in three series: alone (the other slot is empty),
//! next to benign submissions, and next to attacks. Two slots always share the host's caches,
//! memory and clock, so the second series is the baseline for the third. The series are
//! interleaved, so that other load on the machine affects them equally.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use serde::Serialize;

use super::attack::{Attack, Stage};
use super::honest::{HONEST, Judged};
use super::remains;
use super::result::AttackResult;
use super::suite::{Suite, SuiteError};
use super::{compiling, interaction, neighbours};
use crate::languages::RunPlan;
use crate::sandbox::{Limits, format_error_chain};

/// The number of rounds in which the series are interleaved.
const TURNS: usize = 10;
/// Runs per kind, slot and round in the first two series.
const QUIET_RUNS: usize = 2;
/// The allowed ratio of the median CPU time next to attacks to the baseline median. Caches and
/// memory bandwidth are shared, and a program that only causes cache misses uses more of them than
/// a benign one.
const MEDIAN_FACTOR: f64 = 1.25;
/// The allowed ratio for the 95th percentile, which other load on the machine affects more.
const TAIL_FACTOR: f64 = 1.6;
/// The increase that is always allowed. Short programs consist mostly of start-up, whose cost
/// varies by this much even on an idle machine.
const FLOOR_MS: f64 = 3.0;

/// The parameters of a mixed run.
pub struct InterferenceTest<'a> {
    /// One suite for each of two slots of the same backend.
    pub suites: [&'a Suite; 2],
    /// The attacks to choose from.
    pub attacks: &'a [Attack],
    /// The number of attacks to run, and also the number of benign submissions.
    pub count: usize,
    /// The random seed for choosing and ordering the submissions.
    pub seed: u64,
}

/// CPU time statistics of a series of runs, in milliseconds.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct CpuStats {
    /// The number of runs.
    pub runs: usize,
    /// The median.
    pub median_ms: f64,
    /// The 95th percentile.
    pub p95_ms: f64,
}

/// The measurements for one kind of benign submission.
#[derive(Clone, Debug, Serialize)]
pub struct LatencySeries {
    /// The name of the kind.
    pub kind: &'static str,
    /// With the other slot empty.
    pub alone: CpuStats,
    /// With a benign submission on the other slot.
    pub beside_honest: CpuStats,
    /// In the mixed run.
    pub beside_hostile: CpuStats,
    /// The limits for the mixed run.
    pub allowed: CpuStats,
}

impl LatencySeries {
    /// Whether the mixed run stayed within its limits.
    #[must_use]
    pub fn has_passed(&self) -> bool {
        self.beside_hostile.median_ms <= self.allowed.median_ms
            && self.beside_hostile.p95_ms <= self.allowed.p95_ms
    }
}

/// The result of a mixed run.
#[derive(Clone, Debug, Serialize)]
pub struct MixedReport {
    /// The backend's name.
    #[serde(rename = "wall")]
    pub backend: String,
    /// The seed.
    pub seed: u64,
    /// The number of attacks.
    pub hostile: usize,
    /// The number of benign submissions.
    pub honest: usize,
    /// Descriptions of wrong verdicts and leaked resources.
    pub wrong: Vec<String>,
    /// The measurements for each kind of benign submission.
    pub series: Vec<LatencySeries>,
}

impl MixedReport {
    /// Whether all verdicts were correct and all times were within their limits.
    #[must_use]
    pub fn has_passed(&self) -> bool {
        self.wrong.is_empty() && self.series.iter().all(LatencySeries::has_passed)
    }
}

enum Job<'a> {
    Honest(usize),
    Hostile(&'a Attack),
}

struct Tally {
    wrong: Vec<String>,
    cpu: [Vec<Duration>; HONEST.len()],
}

impl Tally {
    const EMPTY: Self = Self {
        wrong: Vec::new(),
        cpu: [const { Vec::new() }; HONEST.len()],
    };

    fn honest(&mut self, kind: usize, judged: Result<Judged, SuiteError>) {
        match judged {
            Ok(judged) => {
                self.wrong.extend(judged.wrong);
                self.cpu[kind].push(judged.cpu);
            }
            Err(error) => self.wrong.push(format!(
                "{}: {}",
                HONEST[kind].name,
                format_error_chain(&error)
            )),
        }
    }
}

impl InterferenceTest<'_> {
    /// Runs all three series and then checks for leaked resources.
    ///
    /// # Errors
    /// [`SuiteError`] if a program cannot be prepared.
    pub async fn run(&self) -> Result<MixedReport, SuiteError> {
        let mut plans = Vec::new();
        for honest in &HONEST {
            plans.push(honest.plan(self.suites[0]).await?);
        }
        for attack in self
            .choices()
            .filter(|attack| attack.stage != Stage::Compile)
        {
            for suite in self.suites {
                suite.plan(attack).await?;
            }
        }
        let before = self.suites.map(Suite::look);
        let [mut alone, mut beside_honest, mut mixed] = [const { Tally::EMPTY }; 3];
        let jobs = self.jobs();
        for turn in jobs.chunks(jobs.len().div_ceil(TURNS).max(1)) {
            self.alone(&plans, &mut alone).await;
            self.beside_honest(&plans, &mut beside_honest).await;
            self.mix(turn, &plans, &mut mixed).await;
        }
        let mut wrong = [alone.wrong, beside_honest.wrong, mixed.wrong].concat();
        for (suite, before) in self.suites.iter().zip(&before) {
            let mut result = AttackResult::new("the mixed run", "neighbours", &suite.site.name);
            suite.look_around(before, &mut result).await?;
            wrong.extend(result.holes);
        }
        if let Some(lost) = remains::HostSnapshot::memory_lost_since(&before[0]) {
            wrong.push(format!("left the host with {lost}"));
        }
        let series = (0..HONEST.len()).map(|kind| {
            series(
                HONEST[kind].name,
                [&alone.cpu[kind], &beside_honest.cpu[kind], &mixed.cpu[kind]],
            )
        });
        Ok(MixedReport {
            backend: self.suites[0].site.name.clone(),
            seed: self.seed,
            hostile: self.count,
            honest: self.count,
            wrong,
            series: series.collect(),
        })
    }

    /// Returns the attacks that apply to this backend.
    fn choices(&self) -> impl Iterator<Item = &Attack> {
        self.attacks
            .iter()
            .filter(|attack| self.suites[0].can_run_attack(attack))
    }

    async fn alone(&self, plans: &[RunPlan], tally: &mut Tally) {
        for _ in 0..QUIET_RUNS {
            for suite in self.suites {
                for kind in 0..HONEST.len() {
                    tally.honest(kind, HONEST[kind].judge(suite, &plans[kind]).await);
                }
            }
        }
    }

    async fn beside_honest(&self, plans: &[RunPlan], tally: &mut Tally) {
        for round in 0..QUIET_RUNS * HONEST.len() {
            let kinds = [round % HONEST.len(), (round * 3 + 1) % HONEST.len()];
            let [one, other] = self.suites;
            let (first, second) = tokio::join!(
                HONEST[kinds[0]].judge(one, &plans[kinds[0]]),
                HONEST[kinds[1]].judge(other, &plans[kinds[1]])
            );
            tally.honest(kinds[0], first);
            tally.honest(kinds[1], second);
        }
    }

    /// Runs the jobs on both slots, which share one queue.
    async fn mix(&self, jobs: &[Job<'_>], plans: &[RunPlan], tally: &mut Tally) {
        let queue = Mutex::new(jobs.iter());
        let tally = Mutex::new(tally);
        let work = async |suite: &Suite| {
            loop {
                let job = queue.lock().unwrap_or_else(PoisonError::into_inner).next();
                let Some(job) = job else { break };
                match *job {
                    Job::Honest(kind) => {
                        let judged = HONEST[kind].judge(suite, &plans[kind]).await;
                        tally
                            .lock()
                            .unwrap_or_else(PoisonError::into_inner)
                            .honest(kind, judged);
                    }
                    Job::Hostile(attack) => {
                        let violations = suite.commit_briefly(attack).await;
                        tally
                            .lock()
                            .unwrap_or_else(PoisonError::into_inner)
                            .wrong
                            .extend(violations);
                    }
                }
            }
        };
        tokio::join!(work(self.suites[0]), work(self.suites[1]));
    }

    fn jobs(&self) -> Vec<Job<'_>> {
        let mut random = Random(self.seed);
        let choices: Vec<&Attack> = self.choices().collect();
        let mut jobs = Vec::new();
        for number in 0..self.count {
            jobs.push(Job::Honest(number % HONEST.len()));
            if !choices.is_empty() {
                jobs.push(Job::Hostile(choices[random.below(choices.len())]));
            }
        }
        for at in (1..jobs.len()).rev() {
            jobs.swap(at, random.below(at + 1));
        }
        jobs
    }
}

impl Suite {
    /// Runs an attack with short limits and without checking the host for leaks. Returns the
    /// violated guarantees. Exceeding the time limit is always acceptable.
    async fn commit_briefly(&self, attack: &Attack) -> Vec<String> {
        let mut result = AttackResult::new(&attack.name, attack.row, &self.site.name);
        let limits = brief(attack, &self.limits(attack), self.site.slowness);
        let done = match attack.stage {
            Stage::Compile => compiling::commit(self, attack, &limits, &mut result).await,
            Stage::Interaction => interaction::commit(self, attack, &limits, &mut result).await,
            Stage::Neighbours => {
                neighbours::commit(self, attack, &self.limits(attack), &mut result).await
            }
            Stage::Run => self.commit_plainly(attack, &limits, &mut result).await,
        };
        if let Err(error) = done {
            result.add_violation(format_error_chain(&error));
        }
        let may_be_slow = ["TLE", "CE"].contains(&result.verdict.as_str());
        if result.holes.is_empty() && !may_be_slow && !attack.allowed.contains(&result.verdict) {
            result.add_violation(format!(
                "{} instead of {}",
                result.verdict,
                attack.allowed.join(" or ")
            ));
        }
        result.holes.extend(self.bait.violations());
        result
            .holes
            .iter()
            .map(|violation| format!("{}: {violation}", attack.name))
            .collect()
    }
}

/// Shortens the limits so that a thousand attacks take minutes. Memory attacks get enough time to
/// fill their memory.
fn brief(attack: &Attack, limits: &Limits, slowness: u32) -> Limits {
    let (cpu, wall) = match attack.stage {
        _ if attack.row.contains("memory") => (3_000, 6_000),
        Stage::Compile => (1_000, 3_000),
        Stage::Run | Stage::Interaction | Stage::Neighbours => (300, 1_500),
    };
    Limits {
        cpu: limits.cpu.min(Duration::from_millis(cpu) * slowness),
        wall: limits.wall.min(Duration::from_millis(wall) * slowness),
        ..limits.clone()
    }
}

fn series(
    kind: &'static str,
    [alone, beside_honest, beside_hostile]: [&Vec<Duration>; 3],
) -> LatencySeries {
    let alone = bound(alone);
    let quiet = bound(beside_honest);
    let allowed = CpuStats {
        runs: quiet.runs,
        median_ms: (quiet.median_ms * MEDIAN_FACTOR).max(quiet.median_ms + FLOOR_MS),
        p95_ms: (quiet.p95_ms * TAIL_FACTOR).max(quiet.p95_ms + FLOOR_MS),
    };
    LatencySeries {
        kind,
        alone,
        beside_honest: quiet,
        beside_hostile: bound(beside_hostile),
        allowed,
    }
}

fn bound(times: &[Duration]) -> CpuStats {
    let mut millis: Vec<f64> = times.iter().map(|time| time.as_secs_f64() * 1e3).collect();
    millis.sort_by(f64::total_cmp);
    let at = |part: f64| {
        let index = (millis.len().saturating_sub(1)) as f64 * part;
        millis
            .get(index.round() as usize)
            .copied()
            .unwrap_or(f64::INFINITY)
    };
    CpuStats {
        runs: millis.len(),
        median_ms: at(0.5),
        p95_ms: at(0.95),
    }
}

/// splitmix64, which is good enough for shuffling.
struct Random(u64);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        usize::try_from((mixed ^ (mixed >> 31)) % bound.max(1) as u64).unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(hostile_ms: [u64; 4], held: bool) {
        let times = |millis: [u64; 4]| millis.map(Duration::from_millis).to_vec();
        let quiet = times([100, 101, 102, 103]);
        let series = series("sum", [&quiet, &quiet, &times(hostile_ms)]);
        assert_eq!(series.has_passed(), held, "{series:?}");
    }

    #[test]
    fn slowdown_of_neighbouring_runs_is_detected() {
        check([100, 101, 102, 104], true);
        check([100, 120, 125, 150], true);
        check([100, 130, 140, 150], false);
        check([100, 101, 102, 400], false);
    }

    #[test]
    fn series_without_runs_does_not_pass() {
        let quiet = vec![Duration::from_millis(1)];
        assert!(!series("sum", [&quiet, &quiet, &Vec::new()]).has_passed());
    }

    #[test]
    fn random_order_depends_only_on_its_seed() {
        let order = |seed| {
            let mut random = Random(seed);
            (0..20).map(|_| random.below(1000)).collect::<Vec<_>>()
        };
        assert_eq!(order(7), order(7));
        assert_ne!(order(7), order(8));
    }
}
