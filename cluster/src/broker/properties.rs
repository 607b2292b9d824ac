//! Reads the server properties from a node's first AMQP frame. lapin does not expose them, so this
//! module opens a separate connection.

use futures_util::io::{AsyncReadExt, AsyncWriteExt};

use super::{Broker, BrokerConfig, NodeUrl, connecting};

/// Returns the version and address of the first node that reports a version.
pub(super) async fn version_of_any(broker: &Broker) -> (String, String) {
    for url in &broker.config.urls {
        if let Ok(Some(version)) =
            tokio::time::timeout(connecting::HANDSHAKE, version_of(broker, url)).await
        {
            return (version, url.host_and_port());
        }
    }
    (
        "unknown".to_owned(),
        broker
            .config
            .urls
            .first()
            .map(NodeUrl::host_and_port)
            .unwrap_or_default(),
    )
}

async fn version_of(broker: &Broker, url: &NodeUrl) -> Option<String> {
    property(&broker.config, url, "version").await
}

/// Returns a server property of type string.
pub(super) async fn property(config: &BrokerConfig, url: &NodeUrl, name: &str) -> Option<String> {
    let mut stream = connecting::stream(config, url).await.ok()?;
    stream.write_all(b"AMQP\x00\x00\x09\x01").await.ok()?;
    stream.flush().await.ok()?;
    let mut head = [0; 7];
    stream.read_exact(&mut head).await.ok()?;
    let size = u32::from_be_bytes([head[3], head[4], head[5], head[6]]);
    let mut body = vec![
        0;
        usize::try_from(size)
            .ok()
            .filter(|size| *size <= LARGEST_FRAME)?
    ];
    stream.read_exact(&mut body).await.ok()?;
    // The handshake is not completed, so the broker logs a connection that closed early.
    let _ = stream.close().await;
    property_in(&body, name)
}

/// A first frame is about 500 bytes.
const LARGEST_FRAME: usize = 65_536;

/// Finds a long string field in a table of properties.
fn property_in(body: &[u8], name: &str) -> Option<String> {
    let mut field = vec![u8::try_from(name.len()).ok()?];
    field.extend(name.as_bytes());
    field.push(b'S');
    let at = body
        .windows(field.len())
        .position(|window| window == field)?
        + field.len();
    let length = u32::from_be_bytes(body.get(at..at + 4)?.try_into().ok()?);
    let text = body.get(at + 4..at + 4 + usize::try_from(length).ok()?)?;
    Some(String::from_utf8_lossy(text).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn server_properties_are_parsed_from_the_first_frame() {
        let frame = b"\x00\x0a\x00\x0a\x00\x09\x00\x00\x00\x20\x07productS\x00\x00\x00\x08RabbitMQ\x07versionS\x00\x00\x00\x063.10.8\x00";
        assert_eq!(property_in(frame, "version").as_deref(), Some("3.10.8"));
        assert_eq!(property_in(frame, "product").as_deref(), Some("RabbitMQ"));
        assert_eq!(property_in(frame, "stream_port"), None);
        let torn = b"\x07versionS\x00\x00\xff\x063.10.8";
        assert_eq!(property_in(torn, "version"), None);
        assert_eq!(property_in(b"", "version"), None);
    }
}
