//! What a gateway can ask of a host, wherever that is.

use std::io;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncWrite};
use uuid::Uuid;

use crate::profiles::Offer;
use crate::state::{Head, Workspace};

/// A host.
pub trait Link: Send + Sync {
    /// Who it is.
    fn greeting(&self) -> &Greeting;
    /// Each of its workspaces as it is, and again after changes. Ends with the link.
    fn changes(&self) -> BoxStream<'static, Workspace>;
    /// Answers with the workspaces that it concerns, as they are after it.
    fn order(&self, order: HostOrder) -> BoxFuture<'_, Result<Vec<Workspace>, Refused>>;
    /// Joins a terminal.
    fn attach(&self, id: Uuid) -> Option<Attachment>;
    /// Connects to an app, or reads a recording.
    fn open(&self, id: Uuid, door: Door) -> BoxFuture<'_, io::Result<Box<dyn Io>>>;
}

/// Bytes both ways.
pub trait Io: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Io for T {}

/// What a host says of itself.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Greeting {
    /// Unique in its cluster.
    pub name: String,
    /// New with each start.
    pub boot: Uuid,
    /// What it can run.
    pub profiles: Vec<Offer>,
}

/// Something for a host to do.
#[derive(Serialize, Deserialize)]
pub enum HostOrder {
    /// Start these together.
    Start(Vec<Head>, Wish),
    /// Answered when it has ended.
    Cancel(Uuid),
    /// Let it live so much longer, as far as its profile allows; by default for its profile's `ttl`.
    Extend(Uuid, Option<Duration>),
}

/// What the caller adds to a profile.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Wish {
    /// For the generator.
    pub prompt: Option<String>,
    /// Path, and content in base64.
    pub files: Vec<(String, String)>,
    /// To be cloned.
    pub repository: Option<String>,
    /// In place of the profile's.
    pub ttl: Option<Duration>,
    /// Whether several may type at once.
    pub shared_input: bool,
}

/// Why an order was not carried out.
#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum Refused {
    /// It is wrong.
    #[error("{0}")]
    Never(String),
    /// It may pass later.
    #[error("{0}")]
    NotNow(String),
}

/// What of a workspace is a stream of bytes.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub enum Door {
    /// Its app.
    Port,
    /// Its asciicast so far.
    Recording,
}

/// A seat at a terminal.
pub struct Attachment {
    /// A screen first; ends with the terminal, or with the link.
    pub frames: BoxStream<'static, Frame>,
    /// Never waits.
    pub keyboard: Keyboard,
}

/// Takes what somebody types.
pub type Keyboard = Box<dyn Fn(Input) + Send + Sync>;

/// What a seat is sent.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Frame {
    /// Whole characters and whole sequences, none of which reaches beyond the screen.
    Output {
        /// Counts the outputs of this terminal.
        seq: u64,
        /// For a terminal.
        text: String,
        /// Columns and rows, if this is the whole screen and replaces what was there.
        screen: Option<(u16, u16)>,
    },
    /// Why its input was dropped.
    Refused(String),
}

/// What a seat sends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Input {
    /// Keys.
    Text(String),
    /// Columns and rows.
    Size(u16, u16),
}
