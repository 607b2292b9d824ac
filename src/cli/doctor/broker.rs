//! Checks the RabbitMQ broker with the settings that a cluster member would use.

use cluster::broker::{Broker, BrokerError};
use cluster::topology::Topology;
use sandboxes::sandbox::format_error_chain;

use super::report::{Finding, Health};
use gavel_config::model::Config;
use gavel_server::amqp;
use gavel_server::system;

/// Connects to the broker and checks its declared queues.
pub(super) async fn examine(config: &Config) -> Finding {
    let configured = amqp::broker_config(config, "doctor", &system::cluster_member_name(config));
    let broker = match configured {
        Ok(broker) => Broker::new(broker),
        Err(error) => return missing(format!("{error:#}"), "correct amqp.urls and its files"),
    };
    let topology =
        Topology::new(config.amqp.prefix.clone()).with_stream_bytes(config.amqp.stream_size.0);
    match topology.check_broker_compatibility(&broker).await {
        Ok(events) => {
            let version = events.version;
            let node = events.node;
            let queues = match (events.queues, events.missing) {
                (known, 0) => format!("its {known} queues are configured correctly"),
                (0, missing) => format!("the first start creates its {missing} queues"),
                (known, missing) => format!("{known} queues exist, {missing} will be created"),
            };
            let detail = format!("RabbitMQ {version} at {node}; {queues}");
            Finding::new("broker", Health::Ok, detail)
        }
        Err(error) => missing(format_error_chain(&error), fix(&error)),
    }
}

fn missing(detail: String, fix: &str) -> Finding {
    Finding::new("broker", Health::Missing, detail).with_fix(fix)
}

fn fix(error: &BrokerError) -> &'static str {
    match error {
        BrokerError::Refused { .. } | BrokerError::Timeout { .. } | BrokerError::Host { .. } => {
            "start it (deploy/rabbitmq start runs one for tests), or correct amqp.urls"
        }
        BrokerError::Topology { .. } => "drain it and use another amqp.prefix",
        _ => "check the broker's log for this connection",
    }
}
