//! `gavel serve`, `gateway` and `judgehost`: runs the components of a role until a signal arrives.

use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use actix_web::web;

use anyhow::Context;

use sandboxes::languages::Language;

use super::built_in;

use crate::process::log_queue::LogQueue;
use crate::process::logging;
use crate::process::signals::Signals;
use gavel_api::listeners::BoundAddresses;
use gavel_api::metrics;
use gavel_config::layers;
use gavel_config::layers::ConfigSources;
use gavel_config::model::Config;
use gavel_config::pools::BackendKind;
use gavel_server::service_manager::{self, NotifyState};
use gavel_server::system::{
    LaunchOptions, Role, SUPERVISOR_GAVE_UP_EXIT_CODE, System, cluster_member_name,
};

/// Server flags. They override the configuration file and the environment.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// The configuration file [default: gavel.toml when it exists]
    #[arg(long, env = "GAVEL_CONFIG", value_name = "FILE")]
    config: Option<PathBuf>,
    /// Address and port to listen on; port 0 picks a free one [default: 127.0.0.1:8080]
    #[arg(long, value_name = "ADDRESS:PORT")]
    listen: Option<String>,
    /// Directory for the database and compiled programs [default: data]
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// URL of a RabbitMQ node, may be repeated: amqp://user:password@host:5672/
    #[arg(long, value_name = "URL", value_delimiter = ',')]
    amqp: Vec<String>,
    /// The name of this process in the cluster [default: the host name]
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    /// Directory with problem packages, may be repeated [default: testdata/problems if it exists,
    /// else the built-in problems]
    #[arg(long, value_name = "DIR")]
    problems: Vec<PathBuf>,
    /// Directory with contest files, may be repeated [default: testdata/contests, or the built-in
    /// demo contest]
    #[arg(long, value_name = "DIR")]
    contests: Vec<PathBuf>,
    /// Judges everything with this sandbox backend, and turns the other pools off
    #[arg(long, value_enum)]
    backend: Option<BackendKind>,
    /// Sets a configuration key, may be repeated: --set http.workers=4
    #[arg(long, value_name = "KEY=VALUE", value_parser = key_and_value)]
    set: Vec<(String, String)>,
    /// Prints the effective configuration as TOML and exits
    #[arg(long)]
    print_config: bool,
}

fn key_and_value(text: &str) -> Result<(String, String), String> {
    text.split_once('=')
        .map(|(key, value)| (key.trim().to_owned(), value.trim().to_owned()))
        .ok_or_else(|| "expected KEY=VALUE".to_owned())
}

impl Args {
    pub(crate) fn sources(&self) -> ConfigSources {
        let mut flags = Vec::new();
        let mut flag = |name: &str, key: &str, value: String| {
            flags.push((name.to_owned(), key.to_owned(), value));
        };
        if let Some(listen) = &self.listen {
            flag("--listen", "http.listen", listen.clone());
        }
        if let Some(data) = &self.data {
            flag("--data", "paths.data", data.display().to_string());
        }
        if !self.amqp.is_empty() {
            flag("--amqp", "amqp.urls", self.amqp.join(","));
        }
        if let Some(name) = &self.name {
            flag("--name", "cluster.name", name.clone());
        }
        for (name, key, dirs) in [
            ("--problems", "paths.problems", &self.problems),
            ("--contests", "paths.contests", &self.contests),
        ] {
            if !dirs.is_empty() {
                let list: Vec<String> = dirs.iter().map(|dir| dir.display().to_string()).collect();
                flag(name, key, list.join(","));
            }
        }
        for (key, value) in self
            .backend
            .into_iter()
            .flat_map(BackendKind::settings_to_use_only_this)
        {
            flag("--backend", &key, value);
        }
        for (key, value) in &self.set {
            flag("--set", key, value.clone());
        }
        ConfigSources {
            file: self.config.clone(),
            environment: std::env::vars().collect(),
            flags,
        }
    }
}

/// Loads the configuration. With `--print-config`, prints it and returns `None`.
pub(crate) fn configuration(args: &Args) -> anyhow::Result<Option<Config>> {
    let config = layers::load(&args.sources())?;
    if args.print_config {
        let text = config
            .listed()
            .and_then(|table| toml::to_string_pretty(&table));
        anstream::print!(
            "{}",
            text.context("failed to write the configuration as TOML")?
        );
        return Ok(None);
    }
    Ok(Some(config))
}

/// Runs until SIGTERM or SIGINT. A second signal ends the process immediately.
///
/// # Errors
/// When the configuration is invalid or a required component fails to start.
pub(crate) fn run(args: &Args, role: Role) -> anyhow::Result<ExitCode> {
    let Some(config) = configuration(args)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let address = role.has_store().then_some(config.http.listen);
    let address = address.or(config.cluster.health);
    sandboxes::native::drop_privileges(address.map_or(0, |address| address.port()))
        .context("failed to drop the privileges that the sandbox backends do not need")?;
    // No thread may start before the privileges are dropped.
    let log = logging::init_queued(&config.log)?;
    #[cfg(feature = "jemalloc")]
    crate::process::allocator::return_memory_at_rest();
    let addresses = BoundAddresses::bind(&config, role)?;
    if cfg!(unoptimised) {
        tracing::info!("this is an unoptimised build: use `cargo build --release` in production");
    }
    let ended = actix::System::new().block_on(serve(config, role, addresses, log));
    log.flush();
    ended
}

async fn serve(
    mut config: Config,
    role: Role,
    addresses: BoundAddresses,
    log: &LogQueue,
) -> anyhow::Result<ExitCode> {
    let mut signals = Signals::new().context("failed to install signal handlers")?;
    let counters = metrics::install().context("failed to set up metrics")?;

    super::data_directory::create(&config);
    if role.has_store() {
        built_in::use_if_unconfigured(&mut config.paths)?;
    } else {
        built_in::drop_missing_default(&mut config.paths);
    }
    let launch = LaunchOptions {
        judge0_callback: gavel_api::compat::judge0::callback_body,
        role,
        cache: config.paths.data.clone(),
        compiled: config.paths.data.clone(),
        time_limit: None,
        in_background: true,
    };
    let system = web::Data::new(System::start(&config, launch).await?);
    let listening = tokio::select! {
        biased;
        listening = addresses.listen(&config, &system, &counters) => listening.map_err(Err),
        _ = signals.next() => Err(Ok(ExitCode::SUCCESS)),
        () = system.wait_until_supervisor_gives_up() => {
            Err(Ok(ExitCode::from(SUPERVISOR_GAVE_UP_EXIT_CODE)))
        }
    };
    let listeners = match listening {
        Ok(listeners) => listeners,
        Err(end) => {
            system.record_shutdown();
            system.stop(Duration::ZERO).await;
            return end;
        }
    };
    log.flush();
    if let Some(running) = &listeners.api {
        let scheme = if config.http.tls.is_on() {
            "https"
        } else {
            "http"
        };
        let url = format!("{scheme}://{}", running.address);
        anstream::println!("listening on {url}");
        if logging::is_human(&config.log) {
            say_languages(&system, &url);
        }
    } else {
        anstream::println!("judging as {}", cluster_member_name(&config));
    }
    service_manager::notify(&NotifyState::Ready);
    let code = tokio::select! {
        signal = signals.next() => {
            tracing::info!(signal, "draining");
            system.record_shutdown();
            ExitCode::SUCCESS
        }
        () = system.wait_until_supervisor_gives_up() => {
            ExitCode::from(SUPERVISOR_GAVE_UP_EXIT_CODE)
        }
    };
    service_manager::notify(&NotifyState::Stopping);
    signals.exit_on_next_signal();
    // Load balancers send requests until they notice the shutdown, so a working gateway serves on.
    if system.gateway().is_some() && code == ExitCode::SUCCESS {
        system.announce_stop();
        tokio::time::sleep(config.shutdown.notice.0).await;
    }
    system.begin_draining();
    listeners.stop(system.stop(config.shutdown.drain.0)).await;
    release(system.into_inner()).await;
    Ok(code)
}

/// Waits until the HTTP workers have dropped the system. If one of them held it last, the process
/// could end before the sandbox backends have removed their cgroups and directories.
async fn release(system: Arc<System>) {
    let began = std::time::Instant::now();
    while Arc::strong_count(&system) > 1 && began.elapsed() < Duration::from_secs(1) {
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
}

/// Prints a one-line summary of the installed languages. The log has a line for each.
fn say_languages(system: &System, url: &str) {
    let Some(judging) = system.judging() else {
        return;
    };
    let is_installed = |language: &&Arc<Language>| {
        let mut pools = judging.pools.all().iter();
        pools.any(|pool| pool.toolchains().is_installed(language))
    };
    let all = system.catalogue.submission_languages().count();
    let installed = system
        .catalogue
        .submission_languages()
        .filter(is_installed)
        .count();
    anstream::eprintln!(
        "{installed} of {all} languages are installed; {url}/api/v1/languages shows which work"
    );
}
