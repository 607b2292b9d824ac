//! Lists what a pool can do, for `gavel doctor` and for a metric.

use actors::judge::{ForkPolicy, locate_testlib};
use actors::pool::PoolKind;
use gavel_config::model::Config;
use gavel_config::pools::{BackendKind, Pool};
use sandboxes::languages::{Catalogue, Toolchain};

use super::pools::StartedBackend;
use super::settings::testlib;

/// An ability that depends on the backend or the installation.
pub struct PoolFeature {
    /// Its label in the metric.
    pub name: &'static str,
    /// What it is used for.
    pub purpose: &'static str,
    /// How to turn it on, if it is off.
    pub fix: Option<&'static str>,
}

/// Returns the features of a pool. It runs no program.
pub fn pool_features(
    config: &Config,
    pool: &Pool,
    started: &StartedBackend,
    catalogue: &Catalogue,
) -> Vec<PoolFeature> {
    const USE_NATIVE: &str = "use the native backend";
    let unless = |holds: bool, fix: &'static str| (!holds).then_some(fix);
    let native = unless(pool.backend == BackendKind::Native, USE_NATIVE);
    let may_fork = config.judging.fork_server != ForkPolicy::Never;
    let fork_server = native.or(unless(may_fork, "set judging.fork_server to runs"));
    let prepared = unless(started.prepared.is_some(), "make paths.data writable");
    let prepared = prepared.map(|fix| native.unwrap_or(fix));
    let plugin = "sudo apt-get install gcc-$(gcc -dumpversion)-plugin-dev";
    let plugin = prepared.or(unless(has_gcc_plugin_headers(), plugin));
    let fifos = unless(started.backend.has_fifos(), USE_NATIVE);
    let is_runc = pool.backend == BackendKind::Docker && pool.runtime == "runc";
    let locks = unless(
        !is_runc && pool.backend != BackendKind::Restricted,
        USE_NATIVE,
    );
    let has = |id: &str| {
        catalogue
            .get(id)
            .is_some_and(|it| Toolchain::locate(it, &started.host).is_ok())
    };
    let converters = match started.host.is_image() {
        true => "build the pool's image with the languages pandoc and pdftocairo",
        false => "sudo apt-get install pandoc poppler-utils",
    };
    let converters = unless(has("pandoc") && has("pdftocairo"), converters);
    let header = locate_testlib(testlib(config).as_deref()).is_ok();
    let header = unless(header, "set judging.testlib to the path of testlib.h");
    let all = [
        ("fork_server", "fast starts of Python", fork_server),
        ("prepared", "precompiled headers and libraries", prepared),
        ("gcc_plugin", "precompiled C++ templates", plugin),
        ("environments", "languages from gavel env add", native),
        ("communication", "communication problems", fifos),
        ("file_locks", "file locks in runs", locks),
        ("tex_statements", "TeX statements and figures", converters),
        ("testlib", "checkers without their own testlib.h", header),
    ];
    Vec::from(all.map(|(name, purpose, fix)| PoolFeature { name, purpose, fix }))
}

/// Sets the metric for the features of a pool.
pub(super) fn export(kind: PoolKind, features: &[PoolFeature]) {
    for feature in features {
        metrics::gauge!("gavel_pool_feature_off", "pool" => kind.name(), "feature" => feature.name)
            .set(u8::from(feature.fix.is_some()));
    }
}

fn has_gcc_plugin_headers() -> bool {
    let below = |path: std::path::PathBuf| {
        path.read_dir()
            .into_iter()
            .flatten()
            .flatten()
            .map(|it| it.path())
    };
    below("/usr/lib/gcc".into())
        .flat_map(below)
        .any(|it| it.join("plugin/include/gcc-plugin.h").exists())
}
