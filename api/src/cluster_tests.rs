//! Tests authentication on the cluster listener, and transfers with the judgehost's client.

use std::assert_matches;
use std::fs::File;
use std::net::SocketAddr;
use std::path::Path;

use actix_web::http::StatusCode;
use actix_web::test::{TestRequest, call_service, init_service, read_body_json};
use actors::problems::{StagedPackage, VersionState};
use cluster::transfer::{
    ListenerCertificate, TransferClient, TransferConfig, TransferError, TrustedListeners,
};
use judging::events::Event;
use judging::ids::{SubmissionId, Timestamp};
use judging::packages::{self, MeasuredLimits};
use judging::submissions::{Priority, SourceFile, Submission};
use serde_json::{Value, json};
use store::StoreConfig;
use store::event_log::EventLog;
use supervision::clock::SystemClock;
use supervision::{Faults, Supervision};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::watch;

use super::*;

const SECRET: &str = "a-secret-of-many-letters";

struct Fixture {
    dir: tempfile::TempDir,
    state: web::Data<ClusterState>,
    certificate: ListenerCertificate,
}

impl Fixture {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let bundled = concat!(env!("CARGO_MANIFEST_DIR"), "/../testdata/problems");
        let problems = ["hello", "quiz", "signpost"].map(|name| Path::new(bundled).join(name));
        let problems = ProblemLibrary::load(problems.to_vec(), dir.path());
        let uploads = dir.path().join("packages");
        problems.enable_uploads(&uploads).unwrap();
        let store = StoreConfig::new(dir.path().join("data"));
        let supervision = Supervision::new(Faults::off(), |_| {});
        let store = Store::open(store, &supervision, SystemClock::shared()).unwrap();
        let secret = secret(SECRET);
        let mut state = ClusterState::new(secret, problems, store);
        state.members = Some(Members::new(SystemClock::shared(), Vec::new()));
        Self {
            certificate: ListenerCertificate::open(dir.path()).unwrap(),
            dir,
            state: web::Data::new(state),
        }
    }

    fn listen(&self) -> RunningServer {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let tls = self.certificate.server_config();
        start(listener, self.state.clone(), 1024, tls).unwrap()
    }

    fn gateway_token(&self) -> String {
        self.state.members.as_ref().unwrap().own_token()
    }

    /// Uploads the package `sum` whose only testcase has this answer.
    fn upload(&self, answer: &str) -> ContentHash {
        let incoming = self.state.problems.create_staging_dir().unwrap();
        let root = incoming.path().join("sum");
        std::fs::create_dir_all(root.join("data/secret")).unwrap();
        std::fs::write(root.join("problem.yaml"), "name: Sum\n").unwrap();
        std::fs::write(root.join("data/secret/1.in"), "1 2\n").unwrap();
        std::fs::write(root.join("data/secret/1.ans"), answer).unwrap();
        let problems = &self.state.problems;
        let hash = StagedPackage::read(&incoming, &"sum".into())
            .unwrap()
            .package
            .hash;
        let key = ("sum".into(), hash);
        problems.store_and_hold(&incoming, &key).unwrap();
        problems.merge_newer_entries(
            &vec![problems.next_inventory_entry(key, VersionState::Uploaded, Timestamp(1))].into(),
        );
        problems.reconcile_versions().unwrap();
        hash
    }

    /// Creates a judgehost's client for the gateway at `address`.
    fn transfer(&self, address: SocketAddr, secret: Secret) -> TransferClient {
        let gateways = watch::channel(vec![format!("http://{address}")]).1;
        let cache = self.dir.path().join("cache");
        let listeners = TrustedListeners::default();
        listeners.set("g1", vec![self.certificate.fingerprint().to_owned()]);
        let secret = secret.trusting(listeners);
        TransferClient::new(TransferConfig::new(gateways, secret, cache)).unwrap()
    }

    /// Requests a path as a gateway. Returns the status, `Retry-After` and the body.
    async fn ask(&self, path: &str) -> (StatusCode, Option<HeaderValue>, Value) {
        let routes = |app: &mut web::ServiceConfig| configure(app, self.state.clone());
        let app = App::new().wrap(from_fn(guard::guard)).configure(routes);
        let app = init_service(app).await;
        let credentials = (header::AUTHORIZATION, format!("Bearer {SECRET}"));
        let request = TestRequest::get().uri(path).insert_header(credentials);
        let request = request.insert_header((wire::GATEWAY_TOKEN_HEADER, self.gateway_token()));
        let answer = call_service(&app, request.to_request()).await;
        let retry = answer.headers().get(header::RETRY_AFTER).cloned();
        (answer.status(), retry, read_body_json(answer).await)
    }
}

fn secret(text: &str) -> Secret {
    Secret::parse(text, "a test").unwrap()
}

fn submission(source: Vec<u8>) -> Submission {
    Submission {
        id: SubmissionId(uuid::Uuid::now_v7()),
        problem: "hello".into(),
        language: "cpp".into(),
        entry_point: None,
        files: vec![SourceFile {
            name: "main.cpp".to_owned(),
            content: source,
        }],
        tenant: "tenant".into(),
        user: "user".into(),
        contest: None,
        team: None,
        priority: Priority::Normal,
        received_at: Timestamp(1),
        idempotency_key: None,
        extras: Default::default(),
    }
}

#[actix_web::test]
async fn requests_without_the_cluster_secret_are_refused() {
    let fixture = Fixture::new();
    let routes = |app: &mut web::ServiceConfig| configure(app, fixture.state.clone());
    let app = init_service(App::new().wrap(from_fn(guard::guard)).configure(routes)).await;
    let hash = fixture.state.problems.list()[0].hash;
    for path in [
        wire::package_path(hash),
        wire::package_path(ContentHash::of(b"another")),
        wire::artifact_path(hash),
        wire::snapshot_path(),
        "/cluster/v1/problems".to_owned(),
        "/cluster/v1/nothing".to_owned(),
    ] {
        for given in ["", "Bearer a-secret-of-many-lettert", "Basic abc", SECRET] {
            let mut request = TestRequest::get().uri(&path);
            if !given.is_empty() {
                request = request.insert_header((header::AUTHORIZATION, given));
            }
            let answer = call_service(&app, request.to_request()).await;
            assert_eq!(answer.status(), StatusCode::UNAUTHORIZED, "{path} {given}");
            let scheme = answer.headers().get(header::WWW_AUTHENTICATE);
            assert_eq!(scheme.unwrap(), "Bearer");
            let body: Value = read_body_json(answer).await;
            assert_eq!(body["code"], "unauthorized");
            assert!(!body["requestId"].as_str().unwrap().is_empty());
        }
    }
}

#[actix_web::test]
async fn judgehost_secret_cannot_download_a_snapshot() {
    let fixture = Fixture::new();
    let server = fixture.listen();
    let to = fixture.dir.path().join("fetched");
    let judgehost = fixture.transfer(server.address, secret(SECRET));
    let announced = fixture.state.members.as_ref().unwrap().own_token_hash();
    let urls = vec![format!("http://{}", server.address)];
    let tokens = [String::new(), SECRET.to_owned(), announced];
    let attempts = tokens.map(|token| judgehost.download_snapshot(urls.clone(), token, &to));
    for refused in futures_util::future::join_all(attempts).await {
        let refused = refused.unwrap_err().to_string();
        assert!(refused.contains("only a gateway"), "{refused}");
    }
    assert!(!to.exists());
    server.stop().await;
}

#[actix_web::test]
async fn listener_answers_no_request_in_plain_text() {
    let fixture = Fixture::new();
    let server = fixture.listen();
    let mut socket = tokio::net::TcpStream::connect(server.address)
        .await
        .unwrap();
    let request = format!(
        "GET /cluster/v1/problems HTTP/1.1\r\nhost: g1\r\nauthorization: Bearer {SECRET}\r\n\r\n"
    );
    socket.write_all(request.as_bytes()).await.unwrap();
    let mut answer = Vec::new();
    // The listener may also reset the connection.
    let _ = socket.read_to_end(&mut answer).await;
    assert!(!answer.starts_with(b"HTTP"), "{answer:?}");
    server.stop().await;
}

#[actix_web::test]
async fn members_can_fetch_packages_artifacts_and_snapshots() {
    let fixture = Fixture::new();
    let source = b"int main() {}\n".repeat(5000);
    let accepted = Event::SubmissionAccepted(Box::new(submission(source.clone())));
    let log = fixture.state.store.event_log();
    log.append(vec![accepted]).await.unwrap();
    let server = fixture.listen();
    let signpost = fixture.state.problems.get(&"signpost".into()).unwrap();
    let hello = fixture.state.problems.get(&"hello".into()).unwrap();
    let limits = fixture.state.problems.measured_limits();
    let limit = Duration::from_millis(2500);
    let measured = MeasuredLimits::for_all_languages(limit);
    limits.insert_and_save(&signpost, measured.clone()).unwrap();

    let transfer = fixture.transfer(server.address, secret(SECRET));
    for (package, limit) in [(&signpost, Some(&measured)), (&hello, None)] {
        let fetched = transfer.package(&package.id, package.hash).await.unwrap();
        let loaded = packages::load(fetched.path()).unwrap();
        assert_eq!((&loaded.id, loaded.hash), (&package.id, package.hash));
        assert_eq!(loaded.testcases.len(), package.testcases.len());
        assert_eq!(fetched.measured_limits(), limit);
    }
    let artifact = transfer
        .fetch_artifact(ContentHash::of(&source))
        .await
        .unwrap();
    assert!(artifact == source);
    let to = fixture.dir.path().join("fetched");
    let urls = vec![format!("http://{}", server.address)];
    transfer
        .download_snapshot(urls, fixture.gateway_token(), &to)
        .await
        .unwrap();
    let snapshot = std::fs::read(&to).unwrap();
    assert!(snapshot.starts_with(b"gavel-snapshot-2"));
    assert!(snapshot.windows(source.len()).any(|it| it == source));
    let other = ContentHash::of(b"another");
    let nowhere = transfer.package(&signpost.id, other).await.unwrap_err();
    assert_matches!(nowhere, TransferError::NotFound(_));
    drop(transfer);

    let stranger = fixture.transfer(server.address, secret("another-secret-of-letters"));
    let refused = stranger
        .fetch_artifact(other)
        .await
        .unwrap_err()
        .to_string();
    assert!(refused.contains("refused the secret"), "{refused}");
    server.stop().await;
}

#[actix_web::test]
async fn member_can_list_problems_and_gets_error_codes_for_bad_requests() {
    let fixture = Fixture::new();
    let (status, _, body) = fixture.ask("/cluster/v1/problems").await;
    let current = fixture.state.problems.list();
    let expected: Vec<Value> = current
        .iter()
        .map(|package| json!({ "id": package.id, "hash": package.hash }))
        .collect();
    assert_eq!(
        (status, body),
        (StatusCode::OK, Value::Array(expected)),
        "by id"
    );
    let unknown = ContentHash::of(b"another");
    for (path, status, code) in [
        (wire::package_path(unknown), 404, "not_found"),
        (wire::artifact_path(unknown), 404, "not_found"),
        ("/cluster/v1/nothing".to_owned(), 404, "not_found"),
        (
            "/cluster/v1/packages/hello".to_owned(),
            400,
            "invalid_request",
        ),
        (
            "/cluster/v1/artifacts/..%2fx".to_owned(),
            400,
            "invalid_request",
        ),
    ] {
        let (answered, _, body) = fixture.ask(&path).await;
        assert_eq!(answered.as_u16(), status, "{path}");
        assert_eq!(body["code"], code, "{path}");
    }
    let busy = Arc::clone(&fixture.state.exporting);
    let busy = busy.try_acquire_owned().unwrap();
    let (status, retry, body) = fixture.ask(&wire::snapshot_path()).await;
    assert_eq!((status.as_u16(), &body["code"]), (503, &json!("busy")));
    assert_eq!(retry.unwrap(), "10");
    drop(busy);
}

#[actix_web::test]
async fn judgehost_secret_cannot_ask_for_a_copy() {
    let fixture = Fixture::new();
    let app = App::new().configure(|app| configure(app, fixture.state.clone()));
    let request = TestRequest::put()
        .uri(&format!(
            "{}/copies/{}?problem=sum",
            wire::BASE_PATH,
            fixture.upload("3\n")
        ))
        .insert_header(("authorization", format!("Bearer {SECRET}")));
    let response = call_service(&init_service(app).await, request.to_request()).await;
    assert_eq!(response.status(), StatusCode::FORBIDDEN);
    let body: Value = read_body_json(response).await;
    assert!(body.to_string().contains("only a gateway"), "{body}");
}

#[actix_web::test]
async fn large_package_is_streamed_in_small_chunks() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().join("large");
    std::fs::create_dir_all(root.join("data/secret")).unwrap();
    std::fs::write(root.join("problem.yaml"), "name: Large\n").unwrap();
    std::fs::write(root.join("data/secret/1.ans"), "3\n").unwrap();
    let input = File::create(root.join("data/secret/1.in")).unwrap();
    input.set_len(64 << 20).unwrap();
    let fixture = Fixture::new();
    let package = Arc::new(packages::load(&root).unwrap());
    fixture.state.problems.insert(Arc::clone(&package));
    let path = web::Path::from(package.hash.to_string());
    let all = Bytes::from_static(&[0xff]);
    let answer = super::packages::files(fixture.state.clone(), path, all);
    let answer = answer.await.unwrap();
    let mut body = Box::pin(answer.into_body());
    let mut sent = 0;
    let mut largest = 0;
    while let Some(piece) = std::future::poll_fn(|cx| body.as_mut().poll_next(cx)).await {
        let bytes = piece.unwrap().len();
        sent += bytes as u64;
        largest = largest.max(bytes);
    }
    assert!(sent > 64 << 20);
    assert!(largest < 256 << 10, "{largest}");
}
