//! `gavel verify --hostile`: runs every attack program on every available sandbox backend and shows
//! which attacks were contained.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, bail};
use sandboxes::hostile::{
    Attack, AttackCategory, CATEGORIES, InterferenceTest, Suite, load_attacks,
};
use sandboxes::languages::Catalogue;

use super::backends::{BACKENDS, ReadyBackend, set_up};
use super::show::{Cells, Show};

/// The default directory of attack programs, relative to the repository root.
const PROGRAMS: &str = "testdata/hostile";
/// Number of times a mixed run is measured before its timings count as a failure.
const TIMINGS: u32 = 3;

/// Selects the attacks and the backends to test.
pub(in crate::cli::verify) struct AttackOptions<'a> {
    /// The directory of attack programs.
    pub(in crate::cli::verify) directory: Option<&'a Path>,
    /// Backend names. Empty selects all available backends.
    pub(in crate::cli::verify) backends: &'a [String],
    /// Only programs whose names match one of these.
    pub(in crate::cli::verify) programs: &'a [judging::expectations::Glob],
    /// Run only one program of each category.
    pub(in crate::cli::verify) brief: bool,
    /// Use the policy for runs.
    pub(in crate::cli::verify) as_runs: bool,
    /// The number of attacks in a mixed run. `None` runs the programs one after another.
    pub(in crate::cli::verify) mixed: Option<usize>,
    /// The random seed of a mixed run.
    pub(in crate::cli::verify) seed: u64,
    /// Print JSON instead of tables.
    pub(in crate::cli::verify) json: bool,
}

/// Runs the attacks. The exit code is 0 if every backend contained all of them, and 1 otherwise.
///
/// # Errors
/// When no program matches, a requested backend is unavailable, or Gavel itself fails.
pub(in crate::cli::verify) fn run(options: &AttackOptions<'_>) -> anyhow::Result<ExitCode> {
    let catalogue = Catalogue::load()?;
    let directory = options
        .directory
        .map_or_else(|| PathBuf::from(PROGRAMS), Path::to_owned);
    let mut attacks = load_attacks(&directory, &catalogue)
        .with_context(|| format!("failed to read the programs of {}", directory.display()))?;
    if !options.programs.is_empty() {
        attacks.retain(|attack| {
            options
                .programs
                .iter()
                .any(|glob| glob.matches(&attack.name))
        });
    }
    if options.as_runs {
        attacks = attacks
            .into_iter()
            .filter_map(Attack::under_runs_policy)
            .collect();
    }
    if attacks.is_empty() {
        bail!("no program in {} matches", directory.display());
    }
    for name in options.backends {
        if !BACKENDS.iter().any(|(known, _)| known == name) {
            let known: Vec<&str> = BACKENDS.iter().map(|(name, _)| *name).collect();
            bail!(
                "unknown sandbox backend {name:?}: choose from {}",
                known.join(", ")
            );
        }
    }
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    runtime.block_on(hold(options, &catalogue, &attacks))
}

async fn hold(
    options: &AttackOptions<'_>,
    catalogue: &Catalogue,
    attacks: &[Attack],
) -> anyhow::Result<ExitCode> {
    let shelf = tempfile::tempdir().context("failed to create a temporary directory")?;
    let show = Show { json: options.json };
    let mut cells = Cells::default();
    let mut held = true;
    for (name, build) in BACKENDS {
        let asked = options.backends.iter().any(|backend| backend == name);
        if !options.backends.is_empty() && !asked {
            continue;
        }
        let ready = match set_up(name, *build, catalogue, attacks).await {
            Ok(ready) => ready,
            Err(reason) if asked => bail!("sandbox backend {name} is unavailable: {reason:#}"),
            Err(reason) => {
                show.absent(name, &reason)?;
                cells.absent(name, &reason);
                continue;
            }
        };
        held &= match options.mixed {
            Some(count) => mix(ready, attacks, count, options.seed, shelf.path(), &show).await?,
            None => {
                let suite = Suite::prepare(ready.sites[0].clone(), shelf.path()).await?;
                let chosen = choose(&suite, attacks, options.brief);
                each(&suite, chosen, &show, &mut cells).await?
            }
        };
    }
    if options.mixed.is_none() {
        show.matrix(&cells)?;
    }
    Ok(ExitCode::from(u8::from(!held)))
}

/// Selects the attacks to run. With `brief`, takes from each category the first one that applies to
/// this backend and whose language is available, or else the category's first.
fn choose<'a>(suite: &Suite, attacks: &'a [Attack], brief: bool) -> Vec<&'a Attack> {
    if !brief {
        return attacks.iter().collect();
    }
    let of_row = |row: &AttackCategory| {
        let programs = || attacks.iter().filter(move |attack| attack.row == row.name);
        programs()
            .find(|attack| suite.can_run_attack(attack))
            .or_else(|| programs().next())
    };
    CATEGORIES.iter().filter_map(of_row).collect()
}

async fn each(
    suite: &Suite,
    attacks: Vec<&Attack>,
    show: &Show,
    cells: &mut Cells,
) -> anyhow::Result<bool> {
    let mut held = true;
    for attack in attacks {
        let attack_result = suite.run_attack(attack).await?;
        held &= attack_result.is_contained();
        show.attack_result(&attack_result)?;
        cells.add(&attack_result);
    }
    Ok(held)
}

async fn mix(
    ready: ReadyBackend,
    attacks: &[Attack],
    count: usize,
    seed: u64,
    shelf: &Path,
    show: &Show,
) -> anyhow::Result<bool> {
    let [one, other] = ready.sites;
    let suites = [
        Suite::prepare(one, shelf).await?,
        Suite::prepare(other, shelf).await?,
    ];
    let mixed = InterferenceTest {
        suites: [&suites[0], &suites[1]],
        attacks,
        count,
        seed,
    };
    for attempt in 1..=TIMINGS {
        let report = mixed.run().await?;
        show.mixed(&report)?;
        // A wrong verdict fails immediately. Timings are retried because other load on the machine
        // can affect them.
        if report.has_passed() || !report.wrong.is_empty() {
            return Ok(report.has_passed());
        }
        if attempt < TIMINGS {
            anstream::eprintln!("gavel: timings exceeded the allowed range; measuring again");
        }
    }
    Ok(false)
}
