//! `gavel admin invalid`: AMQP messages that were rejected as invalid submissions.

use std::process::ExitCode;

use anyhow::Context;
use cluster::broker::Broker;
use cluster::intake::parked::{self, ParkedMessage};
use cluster::topology::Topology;
use comfy_table::Table;

use crate::cli::serve;
use gavel_server::amqp;

#[derive(clap::Subcommand)]
pub(super) enum Invalid {
    /// Lists rejected messages with the reason, oldest first, without removing them
    List {
        #[command(flatten)]
        config: serve::Args,
        /// Maximum number of messages to list
        #[arg(long, default_value_t = 50)]
        limit: usize,
        /// Prints one JSON object per line
        #[arg(long)]
        json: bool,
    },
    /// Resubmits rejected messages; your RabbitMQ user must be in the gateways'
    /// amqp.trusted_producers
    Replay {
        #[command(flatten)]
        config: serve::Args,
        /// Replays only the message with this id
        #[arg(long, value_name = "ID")]
        message_id: Option<String>,
        /// Maximum number of messages to replay
        #[arg(long, default_value_t = 1000)]
        limit: usize,
    },
}

/// Lists or replays the messages.
///
/// # Errors
/// When the configuration is invalid or a broker operation fails.
pub(super) fn run(command: &Invalid) -> anyhow::Result<ExitCode> {
    let config = match command {
        Invalid::List { config, .. } | Invalid::Replay { config, .. } => config,
    };
    let Some(config) = serve::configuration(config)? else {
        return Ok(ExitCode::SUCCESS);
    };
    anyhow::ensure!(
        config.amqp.is_on(),
        "no broker is configured: pass --amqp URL"
    );
    let broker = Broker::new(amqp::broker_config(&config, "admin", "admin")?);
    let topology = Topology::new(config.amqp.prefix.clone());
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .context("failed to start a runtime")?;
    match command {
        Invalid::List { limit, json, .. } => {
            let found = runtime.block_on(parked::list(&broker, &topology, *limit))?;
            show(&found, *json)?;
        }
        Invalid::Replay {
            message_id, limit, ..
        } => {
            let only = message_id.as_deref();
            let replayed = runtime.block_on(parked::replay(&broker, &topology, only, *limit))?;
            anstream::println!("{replayed} resubmitted");
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn show(found: &[ParkedMessage], json: bool) -> anyhow::Result<()> {
    let reason = |one: &ParkedMessage| -> serde_json::Value {
        let error = one.error.as_deref().unwrap_or("null");
        serde_json::from_str(error).unwrap_or_default()
    };
    if json {
        for one in found {
            let line = serde_json::json!({
                "messageId": one.message_id, "user": one.user, "bytes": one.bytes, "error": reason(one),
            });
            anstream::println!("{}", serde_json::to_string(&line)?);
        }
        return Ok(());
    }
    let mut table = Table::new();
    table.set_header(["message id", "user", "bytes", "code", "reason"]);
    for one in found {
        let reason = reason(one);
        let text = |name: &str| reason[name].as_str().unwrap_or_default().to_owned();
        table.add_row([
            one.message_id.clone().unwrap_or_default(),
            one.user.clone().unwrap_or_default(),
            one.bytes.to_string(),
            text("code"),
            text("detail"),
        ]);
    }
    anstream::println!("{table}");
    Ok(())
}
