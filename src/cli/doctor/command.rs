//! Runs all checks of `gavel doctor`, from the kernel to the languages.

use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use actors::pool::PoolKind;
use sandboxes::languages::{Catalogue, Language, LanguageState, Toolchain, self_test};
use sandboxes::native;
use sandboxes::root::Host;
use sandboxes::sandbox::{Backend, Slot, in_full};

use super::report::{Finding, Health, Report};
use super::{broker, docker, host, microvm};
use crate::process::logging;
use gavel_config::layers;
use gavel_config::layers::Sources;
use gavel_config::model::{Config, Log, LogFormat};
use gavel_config::pools::{BackendKind, Pool as Settings};
use gavel_server::system;
use gavel_server::system::pools;
use gavel_server::system::pools::StartedBackend;

/// Arguments of `gavel doctor`.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// The configuration file [default: gavel.toml when it exists]
    #[arg(long, env = "GAVEL_CONFIG", value_name = "FILE")]
    config: Option<PathBuf>,
    /// Prints one JSON object
    #[arg(long)]
    json: bool,
    /// Only checks that languages are installed, without compiling and running a test program
    #[arg(long)]
    quick: bool,
}

/// Runs the checks. The exit code is 1 if a requirement is missing.
///
/// # Errors
/// When the configuration is invalid.
pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    logging::init(&Log {
        format: LogFormat::Human,
        filter: "error".to_owned(),
    })?;
    let config = layers::load(&Sources {
        file: args.config.clone(),
        environment: std::env::vars().collect(),
        flags: Vec::new(),
    })?;
    if !args.quick && std::io::stderr().is_terminal() {
        anstream::eprintln!(
            "testing every installed language, which can take minutes; --quick skips the tests"
        );
    }
    let report = actix::System::new().block_on(examine(&config, args.quick))?;
    if args.json {
        anstream::println!("{}", serde_json::to_string(&report)?);
    } else {
        report.print();
    }
    Ok(ExitCode::from(u8::from(!report.healthy)))
}

async fn examine(config: &Config, quick: bool) -> anyhow::Result<Report> {
    let mut findings = vec![host::kernel(), host::cpus(), host::memory()];
    findings.extend(host::limits());
    findings.push(host::disk(&config.paths.data));
    let native = |pool: &Settings| pool.wall == BackendKind::Native;
    if config.pools.on().any(|(_, pool)| native(pool)) {
        findings.extend(mechanisms());
        findings.push(privileges());
        findings.push(host::core_dumps());
    }
    let behind = |backend: BackendKind| {
        config
            .pools
            .on()
            .find(move |(_, pool)| pool.wall == backend)
    };
    let containers = behind(BackendKind::Docker);
    let containers = containers.map(|(kind, pool)| pools::containers(kind, pool));
    findings.extend(docker::findings(&containers.unwrap_or_default()));
    let machines = behind(BackendKind::Microvm);
    let machines = machines.map(|(kind, pool)| pools::machines(kind, pool, &config.paths.data));
    findings.extend(microvm::examine(machines.as_ref()));
    let catalogue = system::catalogue(config)?;
    let several = config.pools.on().count() > 1;
    let mut working = 0;
    for (kind, settings) in config.pools.on() {
        let (started, mut finding) = backend(kind, settings, &catalogue, &config.paths.data).await;
        if several {
            finding.name = format!("{}: {}", kind.name(), finding.name);
        }
        findings.push(finding);
        // If the backend does not work, look for the languages on this host instead.
        let host = started
            .as_ref()
            .map_or_else(Host::this, |started| started.host.clone());
        let backend = started.as_ref().map(|started| started.backend.as_ref());
        for language in catalogue.languages() {
            let mut finding = examine_language(language, &host, backend.filter(|_| !quick)).await;
            working += u32::from(finding.health == Health::Ok);
            if several {
                finding.name = format!("{}: {}", kind.name(), finding.name);
            }
            findings.push(finding);
        }
    }
    findings.push(testlib(config));
    if config.amqp.is_on() {
        findings.push(broker::examine(config).await);
    }
    if working == 0 {
        findings.push(
            Finding::new("languages", Health::Missing, "no language works")
                .with_fix("sudo apt-get install g++ python3"),
        );
    }
    Ok(Report::new(findings))
}

/// Checks that testlib is available for checkers and interactors that do not include it.
fn testlib(config: &Config) -> Finding {
    let configured = &config.judging.testlib;
    let configured = (!configured.as_os_str().is_empty()).then_some(configured.as_path());
    let fix = "deploy/testlib fetches it and prints the path for judging.testlib";
    match actors::judge::testlib_here(configured) {
        Ok(path) => Finding::new("testlib", Health::Ok, path.display().to_string()),
        Err(why) if configured.is_some() => {
            Finding::new("testlib", Health::Missing, why).with_fix(fix)
        }
        Err(why) => Finding::new("testlib", Health::Off, why).with_fix(fix),
    }
}

/// Checks the kernel features that the native backend uses.
fn mechanisms() -> Vec<Finding> {
    let found = native::probe().into_iter();
    found
        .map(|part| {
            let health = if part.ok { Health::Ok } else { Health::Missing };
            let finding = Finding::new(format!("wall: {}", part.mechanism), health, part.detail);
            // Some results already include the fix in their detail text.
            if part.ok || part.fix.is_empty() {
                finding
            } else {
                finding.with_fix(part.fix)
            }
        })
        .collect()
}

/// Reports the privileges that a server started by this user would keep.
fn privileges() -> Finding {
    let detail = match native::Mode::detect() {
        native::Mode::Root => {
            let kept: Vec<String> = native::NEEDED
                .iter()
                .map(|needed| format!("{} to {}", needed.name, needed.reason))
                .collect();
            format!(
                "as root, gavel serve keeps these capabilities and can gain no other (no_new_privs): {}",
                kept.join("; ")
            )
        }
        native::Mode::Subordinate { .. } => {
            "none on the host; no_new_privs stays off, because newuidmap needs privileges to map the programs' users"
                .to_owned()
        }
        native::Mode::Single { .. } => {
            "none on the host, and none can be gained (no_new_privs)".to_owned()
        }
    };
    Finding::new("privileges", Health::Ok, detail)
}

/// Starts a pool's backend and creates one sandbox, because some faults only appear then.
async fn backend(
    kind: PoolKind,
    settings: &Settings,
    catalogue: &Catalogue,
    cache: &Path,
) -> (Option<StartedBackend>, Finding) {
    let name = format!("wall {}", settings.wall.name());
    let stands = match pools::backend(kind, settings, catalogue, cache, cache) {
        Ok(started) => match started.backend.prepare(Slot::in_turn(0)).await {
            Ok(sandbox) => sandbox
                .destroy()
                .await
                .map(|()| started)
                .map_err(|error| in_full(&error)),
            Err(error) => Err(in_full(&error)),
        },
        Err(error) => Err(format!("{error:#}")),
    };
    match stands {
        Ok(started) => (
            Some(started),
            Finding::new(name, Health::Ok, "created and destroyed a test sandbox"),
        ),
        Err(reason) => (
            None,
            Finding::new(name, Health::Missing, reason)
                .with_fix("install or enable the items marked missing above"),
        ),
    }
}

/// Runs a language's self-test in a sandbox. Without a backend, only checks that it is installed.
async fn examine_language(
    language: &Arc<Language>,
    host: &Host,
    backend: Option<&dyn Backend>,
) -> Finding {
    let name = format!("language {}", language.id);
    if let Err(absent) = Toolchain::locate(language, host) {
        let finding = Finding::new(name, Health::Off, absent.to_string());
        return match &language.packages.elsewhere {
            Some(elsewhere) => finding.with_fix(elsewhere.clone()),
            None if language.packages.debian.is_empty() => finding,
            None => finding.with_fix(format!(
                "sudo apt-get install {}",
                language.packages.debian.join(" ")
            )),
        };
    }
    let Some(backend) = backend else {
        return Finding::new(name, Health::Ok, "installed; not tested");
    };
    match self_test(language, host, backend, Slot::in_turn(0)).await {
        LanguageState::On { version, .. } => Finding::new(name, Health::Ok, version),
        LanguageState::Off { reason } => Finding::new(name, Health::Off, reason),
    }
}
