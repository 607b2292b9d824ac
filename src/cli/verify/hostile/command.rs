//! `gavel verify --hostile`: runs every attack program on every available sandbox backend and shows
//! which attacks were contained.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, bail};
use sandboxes::hostile::{Attack, Mixed, ROWS, Row, Suite, attacks};
use sandboxes::languages::Catalogue;

use super::backends::{BACKENDS, ReadyBackend, set_up};
use super::show::{Cells, Show};

/// The default directory of attack programs, relative to the repository root.
const PROGRAMS: &str = "testdata/hostile";
/// Number of times a mixed run is measured before its timings count as a failure.
const TIMINGS: u32 = 3;

/// Selects the attacks and the backends to test.
pub(in crate::cli::verify) struct Wishes<'a> {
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
pub(in crate::cli::verify) fn run(wishes: &Wishes<'_>) -> anyhow::Result<ExitCode> {
    let catalogue = Catalogue::load()?;
    let directory = wishes
        .directory
        .map_or_else(|| PathBuf::from(PROGRAMS), Path::to_owned);
    let mut attacks = attacks(&directory, &catalogue)
        .with_context(|| format!("failed to read the programs of {}", directory.display()))?;
    if !wishes.programs.is_empty() {
        attacks.retain(|attack| {
            wishes
                .programs
                .iter()
                .any(|glob| glob.matches(&attack.name))
        });
    }
    if wishes.as_runs {
        attacks = attacks.into_iter().filter_map(Attack::into_run).collect();
    }
    if attacks.is_empty() {
        bail!("no program in {} matches", directory.display());
    }
    for name in wishes.backends {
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
    runtime.block_on(hold(wishes, &catalogue, &attacks))
}

async fn hold(
    wishes: &Wishes<'_>,
    catalogue: &Catalogue,
    attacks: &[Attack],
) -> anyhow::Result<ExitCode> {
    let shelf = tempfile::tempdir().context("failed to create a temporary directory")?;
    let show = Show { json: wishes.json };
    let mut cells = Cells::default();
    let mut held = true;
    for (name, build) in BACKENDS {
        let asked = wishes.backends.iter().any(|backend| backend == name);
        if !wishes.backends.is_empty() && !asked {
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
        held &= match wishes.mixed {
            Some(count) => mix(ready, attacks, count, wishes.seed, shelf.path(), &show).await?,
            None => {
                let suite = Suite::prepare(ready.sites[0].clone(), shelf.path()).await?;
                let chosen = choose(&suite, attacks, wishes.brief);
                each(&suite, chosen, &show, &mut cells).await?
            }
        };
    }
    if wishes.mixed.is_none() {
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
    let of_row = |row: &Row| {
        let programs = || attacks.iter().filter(move |attack| attack.row == row.name);
        programs()
            .find(|attack| suite.holds(attack))
            .or_else(|| programs().next())
    };
    ROWS.iter().filter_map(of_row).collect()
}

async fn each(
    suite: &Suite,
    attacks: Vec<&Attack>,
    show: &Show,
    cells: &mut Cells,
) -> anyhow::Result<bool> {
    let mut held = true;
    for attack in attacks {
        let ruling = suite.commit(attack).await?;
        held &= ruling.is_held();
        show.ruling(&ruling)?;
        cells.add(&ruling);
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
    let mixed = Mixed {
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
        if report.is_held() || !report.wrong.is_empty() {
            return Ok(report.is_held());
        }
        if attempt < TIMINGS {
            anstream::eprintln!("gavel: timings exceeded the allowed range; measuring again");
        }
    }
    Ok(false)
}
