//! What gateways serve to judgehosts and to each other, on a listener of its own: problem packages and artifacts by their hash,
//! and the snapshot that a new gateway begins with.
//!
//! **Invariants**: nothing is answered without the secret of the cluster, and nothing says whether it would exist; what all tenants handed in
//! is for gateways only; memory
//! does not grow with what is sent, and no thread waits for whoever reads slowly.

use std::fs::File;
use std::io::{self, Read};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use actix_web::body::{BoxBody, EitherBody, MessageBody, SizedStream};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::header::{self, HeaderValue};
use actix_web::middleware::{Next, from_fn};
use actix_web::web::Bytes;
use actix_web::{App, Error, HttpRequest, HttpResponse, HttpServer, web};
use actors::problems::{ProblemLibrary, UploadError};
use actors::store::Store;
use cluster::transfer::{PackageTar, Secret, wire};
use futures_util::Stream;
use futures_util::future::BoxFuture;
use futures_util::stream::try_unfold;
use judging::ids::{ContentHash, ProblemId};
use judging::packages::ProblemPackage;
use serde::Serialize;
use tokio::sync::Semaphore;

use super::connections::{self, Patience};
use super::error::{ApiError, Code};
use super::guard;
use super::server::Running;

/// One thread moves bytes; what waits for disks runs on the threads for that.
const WORKERS: usize = 1;
/// A few of each judgehost of a large cluster.
const MAX_CONNECTIONS: usize = 1024;
/// How long an idle connection is kept.
const KEEP_ALIVE: Duration = Duration::from_secs(60);
/// With judgehosts.
const PATIENCE: Patience = Patience {
    request: Duration::from_secs(5),
    idle: KEEP_ALIVE,
    acknowledgement: Duration::from_secs(30),
};
/// Bytes of one piece of a file.
const PIECE: u64 = 128 << 10;
/// When to ask again for a snapshot while another one is made.
const ANOTHER_SNAPSHOT: Duration = Duration::from_secs(10);

/// Why there is no snapshot.
#[derive(Debug, thiserror::Error)]
#[error("failed to write a snapshot down: {0}")]
pub(crate) struct SnapshotError(pub(crate) String);

/// Who writes down what a new gateway begins with.
pub(crate) trait Snapshots: Send + Sync {
    /// Writes a new file, which is removed when it has been opened.
    fn export(&self) -> BoxFuture<'_, Result<PathBuf, SnapshotError>>;
}

/// What is served, and to whom.
pub(crate) struct ClusterState {
    /// Who knows it is answered.
    secret: Secret,
    /// Where packages are.
    problems: ProblemLibrary,
    /// Where artifacts are.
    store: Store,
    /// Who makes snapshots.
    snapshots: Arc<dyn Snapshots>,
    /// A snapshot reads the whole store and lies on its disk until it was sent: one at a time.
    exporting: Arc<Semaphore>,
    /// Where hosts of workspaces are taken in.
    pub(super) directory: Option<Arc<workspaces::directory::Directory>>,
}

impl Snapshots for Store {
    fn export(&self) -> BoxFuture<'_, Result<PathBuf, SnapshotError>> {
        Box::pin(async move {
            let file = self.directory().join("snapshot.made");
            // What a peer did not fetch to its end.
            let _ = std::fs::remove_file(&file);
            let exported = Store::export(self, &file).await;
            exported.map_err(|error| SnapshotError(error.to_string()))?;
            Ok(file)
        })
    }
}

impl ClusterState {
    /// What a gateway serves.
    pub(crate) fn new(
        secret: Secret,
        problems: ProblemLibrary,
        store: Store,
        snapshots: Arc<dyn Snapshots>,
    ) -> Self {
        Self {
            secret,
            problems,
            store,
            snapshots,
            exporting: Arc::new(Semaphore::new(1)),
            directory: None,
        }
    }
}

/// Starts to serve.
///
/// # Errors
/// When the listener cannot be used.
pub(crate) fn start(listener: TcpListener, state: web::Data<ClusterState>) -> io::Result<Running> {
    let address = listener.local_addr()?;
    let server = HttpServer::new(move || {
        App::new()
            .wrap(from_fn(guard::guard))
            .configure(|app| configure(app, state.clone()))
    })
    .workers(WORKERS)
    .max_connections(MAX_CONNECTIONS)
    .client_request_timeout(Duration::ZERO)
    .keep_alive(KEEP_ALIVE)
    .shutdown_timeout(3)
    .disable_signals()
    .on_connect(|io, connection| connections::watch(io, connection, PATIENCE))
    .listen(listener)?;
    Ok(Running::spawn(address, server.run(), "cluster"))
}

/// The routes, behind the secret.
pub(crate) fn configure(app: &mut web::ServiceConfig, state: web::Data<ClusterState>) {
    if let Some(directory) = &state.directory {
        app.app_data(web::Data::from(Arc::clone(directory)));
    }
    let routes = web::scope(wire::BASE)
        .app_data(state)
        .wrap(from_fn(authorize))
        .route("/problems", web::get().to(problems))
        .route("/workspaces", web::get().to(super::tunnels::open))
        .route("/inventory", web::get().to(inventory))
        .route("/packages/{hash}", web::get().to(package))
        .route("/artifacts/{hash}", web::get().to(artifact))
        .route("/snapshot", web::get().to(snapshot))
        .default_service(web::to(nothing_here));
    app.service(routes).default_service(web::to(nothing_here));
}

/// Lets in who knows the secret.
async fn authorize<B: MessageBody + 'static>(
    request: ServiceRequest,
    next: Next<B>,
) -> Result<ServiceResponse<EitherBody<B, BoxBody>>, Error> {
    let given = request.headers().get(header::AUTHORIZATION);
    let state = request.app_data::<web::Data<ClusterState>>();
    let proved = match (given, state) {
        (Some(given), Some(state)) => state.secret.is_proved_by(given.as_bytes()),
        _ => false,
    };
    if proved {
        return Ok(next.call(request).await?.map_into_left_body());
    }
    let sentence = "this address answers members of the cluster, who send its secret";
    let error = ApiError::new(Code::Unauthorized, sentence);
    let mut refused = request.error_response(error);
    let scheme = HeaderValue::from_static("Bearer");
    refused
        .headers_mut()
        .insert(header::WWW_AUTHENTICATE, scheme);
    Ok(refused.map_into_right_body())
}

/// A problem, and which package of it is judged with.
#[derive(Serialize)]
struct Current {
    id: ProblemId,
    hash: ContentHash,
}

async fn problems(state: web::Data<ClusterState>) -> HttpResponse {
    let all = state.problems.list();
    let current = all.iter().map(|package| Current {
        id: package.id.clone(),
        hash: package.hash,
    });
    HttpResponse::Ok().json(current.collect::<Vec<_>>())
}

/// Which packages were uploaded and deleted, and when.
async fn inventory(state: web::Data<ClusterState>) -> Result<HttpResponse, ApiError> {
    let inventory = state.problems.inventory().map_err(|_| absent())?;
    let inventory = Arc::clone(&inventory.borrow());
    Ok(HttpResponse::Ok().json(inventory.as_ref()))
}

/// A package as a tar archive. Judgehosts check what arrives: files of a configured directory may change at any moment.
async fn package(
    state: web::Data<ClusterState>,
    hash: web::Path<String>,
) -> Result<HttpResponse, ApiError> {
    let hash = parse(&hash)?;
    let library = state.problems.clone();
    let packed = web::block(move || pack(&library, hash)).await;
    let (held, tar) = packed
        .map_err(|error| ApiError::internal("pack a package", &error))??
        .ok_or_else(absent)?;
    let limits = state.problems.limits().get(hash);
    let mut answer = HttpResponse::Ok();
    answer.content_type("application/x-tar");
    if let Some(Ok(limits)) = limits.as_ref().map(serde_json::to_string) {
        answer.insert_header((wire::TIME_LIMITS, limits));
    }
    let length = tar.length();
    // An uploaded version may be deleted meanwhile; its files stay while it is held.
    let pieces = pieces((held, tar), |(_, tar)| tar.next_piece());
    Ok(answer.body(SizedStream::new(length, pieces)))
}

type Packed = (Arc<ProblemPackage>, PackageTar);

fn pack(library: &ProblemLibrary, hash: ContentHash) -> Result<Option<Packed>, ApiError> {
    let package = match library.with_hash(hash) {
        Ok(Some(package)) => package,
        Ok(None) => return Ok(None),
        Err(UploadError::Package(broken)) => {
            return Err(ApiError::internal("read a package", &broken.message));
        }
        Err(error) => return Err(ApiError::internal("find a package", &error)),
    };
    let tar = PackageTar::of(&package.root, &package.leniency);
    let tar = tar.map_err(|error| ApiError::internal("list a package", &error))?;
    Ok(Some((package, tar)))
}

/// An artifact of the store. It is as small as a source or an output may be, so it is checked and sent from memory.
async fn artifact(
    state: web::Data<ClusterState>,
    hash: web::Path<String>,
) -> Result<HttpResponse, ApiError> {
    let hash = parse(&hash)?;
    let read = web::block(move || state.store.artifact(hash)).await;
    let bytes = read
        .map_err(|error| ApiError::internal("read an artifact", &error))?
        .map_err(|error| ApiError::internal("read an artifact", &error))?
        .ok_or_else(absent)?;
    let mut answer = HttpResponse::Ok();
    Ok(answer.content_type("application/octet-stream").body(bytes))
}

/// A new snapshot, with its hash. It has the submissions of all tenants, so a judgehost's secret does not open it, where gateways have another.
async fn snapshot(
    state: web::Data<ClusterState>,
    request: HttpRequest,
) -> Result<HttpResponse, ApiError> {
    let given = request.headers().get(header::AUTHORIZATION);
    if !given.is_some_and(|given| state.secret.is_proved_by_gateway(given.as_bytes())) {
        let sentence = "snapshots are for gateways, which send their own secret";
        return Err(ApiError::new(Code::Unauthorized, sentence));
    }
    let failed = |error: &dyn std::fmt::Display| ApiError::internal("send a snapshot", error);
    let Ok(permit) = Arc::clone(&state.exporting).try_acquire_owned() else {
        let sentence = "another snapshot is being made";
        return Err(ApiError::new(Code::Busy, sentence).retry_after(ANOTHER_SNAPSHOT));
    };
    let path = state.snapshots.export().await;
    let path = path.map_err(|error| failed(&error))?;
    let opened = web::block(move || open_and_remove(&path)).await;
    let opened = opened.map_err(|error| failed(&error))?;
    let (file, length, hash) = opened.map_err(|error| failed(&error))?;
    let mut answer = HttpResponse::Ok();
    answer
        .content_type("application/octet-stream")
        .insert_header((wire::BLAKE3, hash.to_string()));
    let pieces = pieces((file, length, permit), |(file, left, _)| {
        let mut piece = Vec::new();
        let mut reader = file.take(PIECE.min(*left));
        reader.read_to_end(&mut piece)?;
        *left -= piece.len() as u64;
        Ok((!piece.is_empty()).then_some(piece))
    });
    Ok(answer.body(SizedStream::new(length, pieces)))
}

/// Opens a snapshot and takes its name away, so that it is gone when it was sent, or when we are.
fn open_and_remove(path: &Path) -> io::Result<(File, u64, ContentHash)> {
    let file = File::open(path)?;
    std::fs::remove_file(path)?;
    let length = file.metadata()?.len();
    let mut hasher = blake3::Hasher::new();
    hasher.update_reader(&file)?;
    io::Seek::rewind(&mut &file)?;
    Ok((file, length, ContentHash(*hasher.finalize().as_bytes())))
}

/// What `next` gives until it gives nothing, each piece read when the connection has taken the one before.
fn pieces<S: Send + 'static>(
    state: S,
    next: impl Fn(&mut S) -> io::Result<Option<Vec<u8>>> + Copy + Send + 'static,
) -> impl Stream<Item = Result<Bytes, io::Error>> {
    try_unfold(state, move |mut state| async move {
        let read = web::block(move || next(&mut state).map(|piece| (piece, state))).await;
        let read = read.map_err(|_| io::Error::other("the reading of a piece was given up"));
        match read.and_then(|read| read) {
            Ok((piece, state)) => Ok(piece.map(|piece| (Bytes::from(piece), state))),
            Err(error) => {
                tracing::error!(%error, "what was being sent to a member of the cluster broke off");
                Err(error)
            }
        }
    })
}

fn parse(hash: &str) -> Result<ContentHash, ApiError> {
    hash.parse().map_err(|error: judging::ids::InvalidHash| {
        ApiError::new(Code::InvalidRequest, error.to_string())
    })
}

fn absent() -> ApiError {
    ApiError::new(Code::NotFound, "this gateway has no such thing")
}

async fn nothing_here() -> Result<HttpResponse, ApiError> {
    Err(ApiError::new(
        Code::NotFound,
        "there is nothing at this address",
    ))
}

#[cfg(test)]
#[path = "cluster_tests.rs"]
mod tests;
