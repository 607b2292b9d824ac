//! Helpers for the bare client library: confirm channels, publishing and consuming.

use anyhow::ensure;
use lapin::options::{
    BasicConsumeOptions, BasicPublishOptions, BasicQosOptions, ConfirmSelectOptions,
};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Channel, Confirmation, Connection, Consumer};

/// Opens a channel with publisher confirms.
pub(super) async fn confirming(connection: &Connection) -> anyhow::Result<Channel> {
    let channel = connection.create_channel().await?;
    channel
        .confirm_select(ConfirmSelectOptions::default())
        .await?;
    Ok(channel)
}

/// Publishes one message and waits for its confirm.
pub(super) async fn publish(
    channel: &Channel,
    exchange: &str,
    key: &str,
    body: &[u8],
    properties: BasicProperties,
) -> anyhow::Result<()> {
    let options = BasicPublishOptions {
        mandatory: true,
        ..Default::default()
    };
    let confirm = channel
        .basic_publish(exchange.into(), key.into(), options, body, properties)
        .await?;
    let stored = matches!(confirm.await?, Confirmation::Ack(None));
    ensure!(stored, "the broker did not store a message");
    Ok(())
}

/// Starts a consumer.
pub(super) async fn consume(
    connection: &Connection,
    queue: &str,
    prefetch: u16,
    from: Option<&str>,
) -> anyhow::Result<(Channel, Consumer)> {
    let channel = connection.create_channel().await?;
    channel
        .basic_qos(prefetch, BasicQosOptions::default())
        .await?;
    let mut arguments = FieldTable::default();
    if let Some(from) = from {
        let from = AMQPValue::LongString(from.to_owned().into());
        arguments.insert("x-stream-offset".into(), from);
    }
    let options = BasicConsumeOptions::default();
    let consumer = channel.basic_consume(queue.into(), "".into(), options, arguments);
    let consumer = consumer.await?;
    Ok((channel, consumer))
}
