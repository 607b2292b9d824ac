//! From the configuration to what parts are made from.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use actors::compile_cache::CompileCache;
use actors::problems::ProblemLibrary;
use actors::supervision::{Deadly, Escalation, Faults, Supervision};
use anyhow::Context;
use judging::drafts::Bounds;
use judging::packages::{Leniency, MOST_HANDED_IN};
use judging::snippets::Ceilings;
use sandboxes::languages::Catalogue;
use tokio::sync::Notify;

use super::Launch;
use crate::config::model::{Config, Http};
use crate::config::units::Size;
use crate::service::webhooks::{KeySource, Webhooks};

/// Makes the directory of everything that lasts, where it is not there.
pub(super) fn data(config: &Config) -> anyhow::Result<()> {
    let data = &config.paths.data;
    actors::store::ensure_complete(data)?;
    std::fs::create_dir_all(data).with_context(|| format!("failed to make {}", data.display()))
}

/// The limits of HTTP. In a cluster sources are messages, and RabbitMQ takes none over 16 MiB from version 4 on.
pub(super) fn http(config: &Config, in_cluster: bool) -> Http {
    let mut http = config.http.clone();
    if in_cluster && http.max_source.0 > MOST_HANDED_IN {
        http.max_source = Size(MOST_HANDED_IN);
        let most = MOST_HANDED_IN >> 20;
        tracing::warn!("http.max_source counts as {most} MiB: the broker takes no larger messages");
    }
    http
}

/// What may be handed in where a package does not ask for more.
pub(super) fn bounds(http: &Http) -> Bounds {
    Bounds {
        source_bytes: http.max_source.bytes(),
        files: http.max_files,
    }
}

/// The packages of this process.
pub(crate) fn problems(config: &Config, launch: &Launch) -> anyhow::Result<ProblemLibrary> {
    let directories = config.paths.problems.clone();
    let leniency = linking_to(&config.paths.linked)?;
    let problems = ProblemLibrary::load_with(directories, leniency, &launch.cache);
    problems.scale_time_limits(config.judging.time_factor);
    let uploads = config.paths.data.join("packages");
    problems
        .open_uploads(&uploads)
        .with_context(|| format!("failed to open {}", uploads.display()))?;
    if let Some(limit) = launch.time_limit {
        problems.impose_time_limit(limit);
    }
    Ok(problems)
}

/// Reads packages whose links may lead to these directories.
///
/// # Errors
/// When one of them is not there.
pub(crate) fn linking_to(directories: &[PathBuf]) -> anyhow::Result<Leniency> {
    let resolved = |path: &PathBuf| {
        let real = path.canonicalize();
        real.with_context(|| format!("failed to open {}, which links may lead to", path.display()))
    };
    let linked = directories.iter().map(resolved);
    Ok(Leniency {
        linked: linked.collect::<anyhow::Result<_>>()?,
        ..Leniency::default()
    })
}

/// The languages, with the definitions and the time factors of the configuration.
pub(crate) fn catalogue(config: &Config) -> anyhow::Result<Catalogue> {
    let directory = &config.languages.dir;
    let mut catalogue = if directory.as_os_str().is_empty() {
        Catalogue::load()
    } else {
        Catalogue::load_with(directory, judging::text::read)
    }
    .context("failed to read the languages")?;
    for (language, factor) in config.judging.factors().unwrap_or_default() {
        if !catalogue.set_time_factor(&language, factor) {
            anyhow::bail!("judging.language_factors: unknown language {language:?}");
        }
    }
    if !config.languages.only.is_empty()
        && let Err(name) = catalogue.keep_only(&config.languages.only)
    {
        anyhow::bail!("languages.only: unknown language {name:?}");
    }
    Ok(catalogue)
}

pub(crate) fn supervision(config: &Config, given_up: &Arc<Notify>) -> Supervision {
    let faults = if config.debug.faults {
        tracing::warn!("failures can be planted: debug.faults is on");
        Faults::with(Deadly {
            at: config.debug.die_at.clone(),
            poison: config.debug.poison.clone(),
        })
    } else {
        Faults::off()
    };
    let notify = Arc::clone(given_up);
    Supervision::new(faults, move |escalation: Escalation| {
        tracing::error!(
            actor = escalation.actor,
            reason = escalation.reason,
            "giving up"
        );
        notify.notify_one();
    })
}

pub(super) fn compile_cache(data: &Path, config: &Config) -> anyhow::Result<CompileCache> {
    let root = data.join("compiled");
    CompileCache::open(&root, config.pools.compile_cache.0)
        .with_context(|| format!("failed to open {}", root.display()))
}

/// The name of this process among others: the one configured, else the machine's.
pub(crate) fn name(config: &Config) -> String {
    let name = &config.cluster.name;
    if name.is_empty() {
        hostname()
    } else {
        name.clone()
    }
}

fn hostname() -> String {
    std::fs::read_to_string("/proc/sys/kernel/hostname")
        .map_or_else(|_| "unnamed".to_owned(), |name| name.trim().to_owned())
}

/// Where the configuration says that testlib's header is.
pub(super) fn testlib(config: &Config) -> Option<PathBuf> {
    let path = &config.judging.testlib;
    (!path.as_os_str().is_empty()).then(|| path.clone())
}

/// The largest limits of runs: those of the configuration, and of the pools where nobody else judges.
pub(super) fn ceilings(config: &Config, alone: Option<&super::Judging>) -> Ceilings {
    let pools = alone.iter().flat_map(|half| half.pools.all());
    let of_pools = pools.map(|pool| pool.bounds().max_memory_bytes).max();
    Ceilings {
        time: config.runs.max_time.0,
        memory_bytes: config.runs.max_memory.0.min(of_pools.unwrap_or(u64::MAX)),
    }
}

/// What sends webhooks. Their secrets are encrypted under a key that all gateways have.
pub(super) fn webhooks(config: &Config) -> anyhow::Result<Webhooks> {
    let key = match config.amqp.is_on() {
        true => crate::amqp::secret(config)?.map_or(KeySource::Nowhere, |it| {
            KeySource::Known(it.key_for("gavel webhooks 1"))
        }),
        false => KeySource::Directory(config.paths.data.clone()),
    };
    Ok(Webhooks::new(
        config,
        key,
        crate::http::foreign::judge0::callback,
    ))
}
