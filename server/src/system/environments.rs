//! Follows the store of environments, so that `gavel env` takes effect without a restart.
//! A gateway also learns the environments of its judgehosts.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};
use walkdir::WalkDir;

use actors::toolchains::Toolchains;
use cluster::gateway::{ClusterLanguages, LanguageTable};
use sandboxes::environments::{EnvironmentIndex, EnvironmentStore, Recipe};
use sandboxes::languages::Catalogue;

use super::{JudgingSubsystem, LaunchOptions};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long a replaced build is kept for the judgements that have started with it.
const GRACE_PERIOD: Duration = Duration::from_secs(3600);
/// How much of each build is read into the page cache at startup.
const MAX_PRELOAD_BYTES: u64 = 512 << 20;

pub(super) struct Follower {
    store: EnvironmentStore,
    catalogue: Catalogue,
    /// Those of each pool. Holding the pools would keep a shutdown from cleaning up their backends.
    toolchains: Vec<Toolchains>,
    index: EnvironmentIndex,
    /// The locks on builds, each with the last time that the index named it.
    held: BTreeMap<String, (io::Result<File>, Instant)>,
    /// Whether the last attempt to read the index failed, which is logged only once.
    is_failing: bool,
    /// Whether the builds are still to be read into the page cache.
    must_preload: bool,
}

/// Offers the stored environments in `catalogue` and the pools, if there is a store.
pub(super) fn open(
    catalogue: &Catalogue,
    judging: Option<&JudgingSubsystem>,
    launch: &LaunchOptions,
) -> io::Result<Option<Arc<Mutex<Follower>>>> {
    let Some(store) = catalogue.environment_store() else {
        return Ok(None);
    };
    let mut follower = Follower {
        store: store.clone(),
        catalogue: catalogue.clone(),
        toolchains: judging
            .iter()
            .flat_map(|it| it.pools.all())
            .map(|pool| pool.toolchains().clone())
            .collect(),
        index: store.read_index()?,
        held: BTreeMap::new(),
        is_failing: false,
        must_preload: launch.in_background && judging.is_some(),
    };
    follower.offer();
    Ok(Some(Arc::new(Mutex::new(follower))))
}

/// Returns a catalogue that also has the environments of the judgehosts. It is for the service
/// layer and for routing, and never for pools.
pub(crate) fn learning(catalogue: &Catalogue, languages: Arc<ClusterLanguages>) -> Catalogue {
    let cache = Mutex::<(Arc<LanguageTable>, Arc<[Recipe]>)>::default();
    catalogue.with_environment_source(move || {
        let table = languages.table();
        let (known, recipes) = &mut *cache.lock();
        if !Arc::ptr_eq(known, &table) {
            (*recipes, *known) = (recipes_in(&table), table);
        }
        Arc::clone(recipes)
    })
}

fn recipes_in(table: &LanguageTable) -> Arc<[Recipe]> {
    let recipes = table
        .offered_toolchains()
        .iter()
        .filter_map(|(id, toolchain)| {
            let announced = toolchain.environment.as_ref().filter(|it| it.name == *id)?;
            Some(Recipe {
                name: id.clone(),
                language: announced.language.clone(),
                judge0_ids: announced.judge0_ids.clone(),
                piston_version: announced.piston_version.clone(),
                ..Recipe::default()
            })
        });
    recipes.collect()
}

/// Applies changes of the store. Runs forever.
pub(super) async fn follow(follower: Arc<Mutex<Follower>>) {
    loop {
        let follower = Arc::clone(&follower);
        let polled = supervision::blocking(move || follower.lock().poll()).await;
        if let Err(Ok(panic)) = polled.map_err(|error| error.try_into_panic()) {
            std::panic::resume_unwind(panic);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

impl Follower {
    fn poll(&mut self) {
        if std::mem::take(&mut self.must_preload) {
            for build in self.held.keys() {
                preload(&self.store.builds_dir().join(build), MAX_PRELOAD_BYTES);
            }
        }
        self.hold_builds();
        if !self.store.has_changed(&self.index) {
            return;
        }
        let read = self.store.read_index();
        let was_failing = std::mem::replace(&mut self.is_failing, read.is_err());
        match read {
            Ok(index) => {
                // Dropping the old index tells `gavel env` that its change is in effect.
                let _old = std::mem::replace(&mut self.index, index);
                self.offer();
                tracing::info!("the environments have changed");
            }
            Err(_) if was_failing => {}
            Err(error) => tracing::error!(%error, "failed to read the changed environments"),
        }
    }

    fn offer(&mut self) {
        self.hold_builds();
        // The pools must know a language before a submission in it can be accepted.
        self.catalogue
            .set_environments(&self.index.environments, |languages| {
                for toolchains in &self.toolchains {
                    toolchains.update(languages);
                }
            });
    }

    fn hold_builds(&mut self) {
        let now = Instant::now();
        for build in self.index.environments.iter().flat_map(|it| &it.build) {
            let entry = self.held.entry(build.directory.clone());
            entry
                .or_insert_with_key(|it| (self.store.pin_build(it), now))
                .1 = now;
        }
        let before = self.held.len();
        self.held
            .retain(|_, (_, named)| now - *named < GRACE_PERIOD);
        if self.held.len() < before
            && let Err(error) = self.store.delete_unused_builds()
        {
            tracing::info!(%error, "an old build remains until the next gavel env command");
        }
    }
}

/// Reads up to `budget` bytes of files. The kernel charges a page to its first reader, which should
/// not be a program with a memory limit.
fn preload(directory: &Path, mut budget: u64) {
    let entries = WalkDir::new(directory).into_iter().flatten();
    for entry in entries.filter(|it| it.file_type().is_file()) {
        let read = |file: File| io::copy(&mut file.take(budget), &mut io::sink());
        budget -= File::open(entry.path()).and_then(read).unwrap_or(0);
        if budget == 0 {
            break;
        }
    }
}
