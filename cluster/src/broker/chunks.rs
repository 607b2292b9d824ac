//! A client for RabbitMQ's stream protocol, used by replicas that are far behind. It reads chunks
//! as they are stored on the broker's disk. Over AMQP the broker splits each chunk and sends every
//! message separately, which costs the broker more than applying them costs the replica.
//!
//! This requires the `rabbitmq_stream` plugin. A node that listens on a non-default port advertises
//! it in the server property `stream_port` or `stream_tls_port`.

use std::io;
use std::time::Duration;

use futures_util::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use lapin::uri::AMQPScheme;
use rabbitmq_stream_protocol::codec::{Decoder, Encoder};
use rabbitmq_stream_protocol::commands::credit::CreditCommand;
use rabbitmq_stream_protocol::commands::generic::GenericResponse;
use rabbitmq_stream_protocol::commands::open::{OpenCommand, OpenResponse};
use rabbitmq_stream_protocol::commands::peer_properties::{
    PeerPropertiesCommand, PeerPropertiesResponse,
};
use rabbitmq_stream_protocol::commands::sasl_authenticate::SaslAuthenticateCommand;
use rabbitmq_stream_protocol::commands::sasl_handshake::{
    SaslHandshakeCommand, SaslHandshakeResponse,
};
use rabbitmq_stream_protocol::commands::subscribe::{OffsetSpecification, SubscribeCommand};
use rabbitmq_stream_protocol::commands::tune::TunesCommand;
use rabbitmq_stream_protocol::{FromResponse, Request, Response, ResponseCode};

use super::stored::Stored;
use super::{Broker, BrokerConfig, BrokerError, NodeUrl, connecting, properties};

/// The default port of the stream protocol.
const PORT: u16 = 5552;
const TLS_PORT: u16 = 5551;
/// The id of a connection's only subscription.
const SUBSCRIPTION: u8 = 1;
/// Chunks in flight: one is processed while the next one arrives.
const AHEAD: u16 = 2;
/// Maximum chunk size in bytes. Larger chunks are read over AMQP, one message at a time.
const LARGEST: usize = 64 << 20;
/// Keys of the frames that the broker sends unprompted: a chunk of messages, and the notice that
/// the stream has left this node.
const DELIVER: u16 = 8;
const METADATA_UPDATE: u16 = 16;
/// How long to wait for the next frame while there is more to read.
const READ_TIMEOUT: Duration = Duration::from_secs(10);

/// Why a stream cannot be read in chunks. Its messages can still be read over AMQP.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ChunksError {
    /// No node is reachable on its stream port.
    #[error("no node accepts stream protocol connections")]
    Unreachable(#[from] BrokerError),
    /// The connection broke.
    #[error("the connection broke")]
    Broken(#[from] io::Error),
    /// The broker did not respond in time.
    #[error("the broker did not respond in time")]
    Silent,
    /// The broker returned an error code.
    #[error("the broker refused the request: {0:?}")]
    Refused(ResponseCode),
    /// The response is malformed or does not match the request.
    #[error("invalid response from the broker: {0}")]
    InvalidResponse(String),
}

trait Line: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Line for T {}

/// A subscription to a stream.
pub(crate) struct Chunks {
    line: Box<dyn Line>,
    last_request_id: u32,
}

impl Broker {
    /// Reads `stream`, starting at the chunk that contains offset `from`. Earlier messages of that
    /// chunk are included.
    pub(crate) async fn chunks(&self, stream: &str, from: u64) -> Result<Chunks, ChunksError> {
        let nodes = self.config.urls.len();
        let first = self.nodes.first();
        let mut failure = ChunksError::Unreachable(BrokerError::NoNodes);
        for turn in 0..nodes {
            let url = &self.config.urls[(first + turn) % nodes];
            let opening = Chunks::open(&self.config, url, stream, from);
            match tokio::time::timeout(connecting::HANDSHAKE, opening).await {
                Ok(Ok(chunks)) => return Ok(chunks),
                Ok(Err(error)) => failure = error,
                Err(_) => failure = ChunksError::Silent,
            }
        }
        Err(failure)
    }
}

impl Chunks {
    async fn open(
        config: &BrokerConfig,
        url: &NodeUrl,
        stream: &str,
        from: u64,
    ) -> Result<Self, ChunksError> {
        let (property, default) = match url.uri().scheme {
            AMQPScheme::AMQP => ("stream_port", PORT),
            AMQPScheme::AMQPS => ("stream_tls_port", TLS_PORT),
        };
        let advertised = properties::property(config, url, property).await;
        let port = advertised
            .and_then(|port| port.parse().ok())
            .unwrap_or(default);
        let line = connecting::stream(config, &url.at(port)).await?;
        let mut chunks = Self {
            line: Box::new(line),
            last_request_id: 0,
        };
        chunks.introduce(config, url).await?;
        let subscribed: GenericResponse = chunks
            .ask(|request_id| {
                let stream = stream.to_owned();
                let from = OffsetSpecification::Offset(from);
                let none = Default::default();
                SubscribeCommand::new(request_id, SUBSCRIPTION, stream, from, AHEAD, none)
            })
            .await?;
        accepted(subscribed.code())?;
        Ok(chunks)
    }

    async fn introduce(&mut self, config: &BrokerConfig, url: &NodeUrl) -> Result<(), ChunksError> {
        let name = format!("{}/chunks", config.client_name);
        let properties = [("product", "gavel"), ("connection_name", name.as_str())];
        let properties = properties.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let _: PeerPropertiesResponse = self
            .ask(|request_id| PeerPropertiesCommand::new(request_id, properties.into()))
            .await?;
        let _: SaslHandshakeResponse = self.ask(SaslHandshakeCommand::new).await?;
        let who = &url.uri().authority.userinfo;
        let password = config.password.as_ref();
        let password = password.map_or(who.password.as_str(), |password| password.reveal());
        let credentials = format!("\0{}\0{password}", who.username).into_bytes();
        let known: GenericResponse = self
            .ask(|request_id| {
                SaslAuthenticateCommand::new(request_id, "PLAIN".to_owned(), credentials)
            })
            .await?;
        accepted(known.code())?;
        let offered: TunesCommand = self.response().await?;
        // Heartbeats are disabled: reading takes only seconds and has its own timeout.
        self.send(TunesCommand::new(offered.max_frame_size, 0))
            .await?;
        let vhost = url.uri().vhost.clone();
        let opened: OpenResponse = self
            .ask(|request_id| OpenCommand::new(request_id, vhost))
            .await?;
        accepted(opened.code())
    }

    /// Returns the messages of the next chunk.
    pub(crate) async fn next(&mut self) -> Result<Vec<Stored>, ChunksError> {
        loop {
            let frame = tokio::time::timeout(READ_TIMEOUT, self.frame());
            let frame = frame.await.map_err(|_| ChunksError::Silent)??;
            match frame
                .get(4..6)
                .map(|kind| u16::from_be_bytes([kind[0], kind[1]]))
            {
                Some(DELIVER) => {
                    self.send(CreditCommand::new(SUBSCRIPTION, 1)).await?;
                    let messages = messages(&frame);
                    let invalid =
                        || ChunksError::InvalidResponse("unknown chunk format".to_owned());
                    return messages.ok_or_else(invalid);
                }
                Some(METADATA_UPDATE) => {
                    return Err(ChunksError::Refused(ResponseCode::StreamNotAvailable));
                }
                _ => {}
            }
        }
    }

    async fn ask<T: FromResponse, Q: Into<Request>>(
        &mut self,
        request_id: impl FnOnce(u32) -> Q,
    ) -> Result<T, ChunksError> {
        self.last_request_id += 1;
        self.send(request_id(self.last_request_id)).await?;
        self.response().await
    }

    async fn response<T: FromResponse>(&mut self) -> Result<T, ChunksError> {
        let frame = self.frame().await?;
        let decoded = Response::decode(&frame);
        let (_, response) =
            decoded.map_err(|error| ChunksError::InvalidResponse(format!("{error:?}")))?;
        response
            .get()
            .ok_or_else(|| ChunksError::InvalidResponse("unexpected response type".to_owned()))
    }

    async fn send(&mut self, request: impl Into<Request>) -> Result<(), ChunksError> {
        let mut frame = Vec::new();
        let encoded = request.into().encode(&mut frame);
        encoded.map_err(|error| ChunksError::InvalidResponse(format!("{error:?}")))?;
        self.line.write_all(&frame).await?;
        Ok(self.line.flush().await?)
    }

    /// Reads a frame, including its length prefix.
    async fn frame(&mut self) -> Result<Vec<u8>, ChunksError> {
        let mut head = [0; 4];
        self.line.read_exact(&mut head).await?;
        let size = usize::try_from(u32::from_be_bytes(head)).unwrap_or(usize::MAX);
        if size > LARGEST {
            return Err(ChunksError::InvalidResponse(format!(
                "a frame of {size} bytes"
            )));
        }
        let mut frame = vec![0; head.len() + size];
        frame[..head.len()].copy_from_slice(&head);
        self.line.read_exact(&mut frame[head.len()..]).await?;
        Ok(frame)
    }
}

/// Parses the messages of a deliver frame.
///
/// The chunk header follows the length, key, version and subscription id. It holds a magic number
/// with the format version, the chunk type, the number of entries (u16) and messages (u32), the
/// timestamp, epoch and first offset (u64 each), a checksum, and the lengths of the messages,
/// trailer and filter (u32 each). Each message is prefixed with its length.
fn messages(frame: &[u8]) -> Option<Vec<Stored>> {
    const HEAD: usize = 48;
    let chunk = frame.get(9..)?;
    let (head, mut entries) = chunk.split_at_checked(HEAD)?;
    let of_messages = [0x50, 0];
    if head[..2] != of_messages {
        return None;
    }
    let count = u32::from_be_bytes(head[4..8].try_into().ok()?);
    let first = u64::from_be_bytes(head[24..32].try_into().ok()?);
    let mut messages = Vec::new();
    for offset in (first..).take(usize::try_from(count).ok()?) {
        let (length, rest) = entries.split_first_chunk()?;
        // The top bit marks a compressed batch of messages. Only stream protocol clients publish
        // those.
        let length = usize::try_from(i32::from_be_bytes(*length)).ok()?;
        let (sections, rest) = rest.split_at_checked(length)?;
        messages.push(Stored {
            offset,
            sections: sections.to_vec(),
        });
        entries = rest;
    }
    Some(messages)
}

fn accepted(code: &ResponseCode) -> Result<(), ChunksError> {
    match code {
        ResponseCode::Ok => Ok(()),
        refused => Err(ChunksError::Refused(refused.clone())),
    }
}
