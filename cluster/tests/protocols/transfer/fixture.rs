//! Test fixtures: mock gateways with configurable faults, a judgehost's transfer client, and
//! packages.

use std::collections::HashMap;
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Barrier, LazyLock};
use std::time::Duration;

use cluster::transfer::{
    FileStream, ListenerCertificate, ManifestStream, Secret, TransferClient, TransferConfig,
    TrustedListeners, wire,
};
use judging::ids::{ContentHash, ProblemId};
use judging::packages;
use rustls::{ServerConnection, StreamOwned};
use tokio::sync::watch;

pub(crate) const SECRET: &str = "a-secret-of-many-letters";

/// The certificate of the mock gateways, which the judgehost trusts.
static CERTIFICATE: LazyLock<ListenerCertificate> = LazyLock::new(new_certificate);

pub(crate) fn new_certificate() -> ListenerCertificate {
    ListenerCertificate::open(tempfile::tempdir().unwrap().path()).unwrap()
}

/// A mock gateway's response to a request.
#[derive(Clone)]
pub(crate) enum MockResponse {
    /// Status, headers, body.
    Whole(u16, Vec<(&'static str, String)>, Vec<u8>),
    /// Sends the headers and half of the body, then closes the connection.
    Half(Vec<(&'static str, String)>, Vec<u8>),
    /// Sends the headers and half of the body, then stalls.
    Stalled(Vec<u8>),
    /// Waits at the barrier twice, then responds.
    Held(Arc<Barrier>, Box<MockResponse>),
    /// A package's manifest, and the response to the request for its files.
    Package(Vec<u8>, Box<MockResponse>),
    /// Sends those of these files that the request selects.
    Files(Vec<Vec<u8>>),
}

/// A mock gateway that runs until the process ends.
pub(crate) struct Gateway {
    pub(crate) url: String,
    asked: Arc<AtomicUsize>,
}

impl Gateway {
    pub(crate) fn start(responses: HashMap<String, MockResponse>) -> Self {
        Self::with_certificate(&CERTIFICATE, responses)
    }

    pub(crate) fn with_certificate(
        certificate: &ListenerCertificate,
        responses: HashMap<String, MockResponse>,
    ) -> Self {
        let config = Arc::new(certificate.server_config());
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let asked = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&asked);
        std::thread::spawn(move || {
            for stream in listener.incoming() {
                let responses = responses.clone();
                let counter = Arc::clone(&counter);
                let tls = ServerConnection::new(Arc::clone(&config)).unwrap();
                let stream = StreamOwned::new(tls, stream.unwrap());
                std::thread::spawn(move || serve(stream, &responses, &counter));
            }
        });
        Self { url, asked }
    }

    /// Starts a gateway that returns the same response to every request for `path`.
    pub(crate) fn of(path: String, response: MockResponse) -> Self {
        Self::start(HashMap::from([(path, response)]))
    }

    pub(crate) fn asked(&self) -> usize {
        self.asked.load(Ordering::SeqCst)
    }
}

/// Serves one request per connection. A client that disconnects is not an error.
fn serve(
    mut stream: impl Read + Write,
    responses: &HashMap<String, MockResponse>,
    asked: &AtomicUsize,
) {
    let mut reader = BufReader::new(&mut stream);
    let mut lines = reader.by_ref().lines().map_while(Result::ok);
    let Some(first) = lines.next() else { return };
    let headers: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
    let proved = headers.contains(&format!("authorization: Bearer {SECRET}"));
    let path = first.split(' ').nth(1).unwrap_or_default();
    // Both requests for a package count as one. The second has a selection of one byte.
    if let Some(package) = path.strip_suffix("/files") {
        let mut selection = [0];
        let _ = reader.read_exact(&mut selection);
        let _ = send(&mut stream, files_of(&responses[package], selection[0]));
        return;
    }
    asked.fetch_add(1, Ordering::SeqCst);
    let response = match responses.get(path) {
        Some(response) if proved => response.clone(),
        None if proved => missing(),
        _ => MockResponse::Whole(401, Vec::new(), Vec::new()),
    };
    let _ = send(&mut stream, response);
}

fn files_of(response: &MockResponse, selection: u8) -> MockResponse {
    match response {
        MockResponse::Held(_, inner) | MockResponse::Package(_, inner) => {
            files_of(inner, selection)
        }
        MockResponse::Files(all) => {
            let selected = (0..all.len()).filter(|index| (selection >> index) & 1 == 1);
            whole(selected.flat_map(|index| all[index].clone()).collect())
        }
        other => other.clone(),
    }
}

fn send(stream: &mut impl Write, response: MockResponse) -> std::io::Result<()> {
    match response {
        MockResponse::Whole(status, headers, body) => {
            let headers = header_lines(&headers);
            let length = body.len();
            write!(
                stream,
                "HTTP/1.1 {status} X\r\nconnection: close\r\n{headers}content-length: {length}\r\n\r\n"
            )?;
            stream.write_all(&body)?;
            stream.flush()
        }
        MockResponse::Half(headers, body) => send_half(stream, &header_lines(&headers), &body),
        MockResponse::Stalled(body) => {
            send_half(stream, "", &body)?;
            std::thread::sleep(Duration::from_secs(60));
            Ok(())
        }
        MockResponse::Held(barrier, response) => {
            barrier.wait();
            barrier.wait();
            send(stream, *response)
        }
        MockResponse::Files(all) => send(stream, whole(all.concat())),
        MockResponse::Package(manifest, _) => {
            let limit = r#"{"limit":{"secs":1,"nanos":500000000}}"#;
            let headers = vec![
                ("content-type", wire::MANIFEST_MEDIA_TYPE.to_owned()),
                (wire::TIME_LIMITS_HEADER, limit.to_owned()),
            ];
            send(stream, MockResponse::Whole(200, headers, manifest))
        }
    }
}

fn header_lines(headers: &[(&str, String)]) -> String {
    headers
        .iter()
        .map(|(name, value)| format!("{name}: {value}\r\n"))
        .collect()
}

fn send_half(stream: &mut impl Write, headers: &str, body: &[u8]) -> std::io::Result<()> {
    let length = body.len();
    write!(
        stream,
        "HTTP/1.1 200 X\r\n{headers}content-length: {length}\r\n\r\n"
    )?;
    stream.write_all(&body[..length / 2])?;
    stream.flush()
}

fn missing() -> MockResponse {
    MockResponse::Whole(404, Vec::new(), br#"{"code":"not_found"}"#.to_vec())
}

pub(crate) fn whole(body: Vec<u8>) -> MockResponse {
    MockResponse::Whole(200, Vec::new(), body)
}

/// A judgehost with its cache, and packages to send.
pub(crate) struct Fixture {
    pub(crate) dir: tempfile::TempDir,
    pub(crate) gateways: watch::Sender<Vec<String>>,
    pub(crate) listeners: TrustedListeners,
}

impl Fixture {
    pub(crate) fn new(gateways: &[&Gateway]) -> Self {
        let urls = gateways.iter().map(|gateway| gateway.url.clone()).collect();
        let listeners = TrustedListeners::default();
        listeners.set("mock", vec![CERTIFICATE.fingerprint().to_owned()]);
        Self {
            listeners,
            dir: tempfile::tempdir().unwrap(),
            gateways: watch::channel(urls).0,
        }
    }

    pub(crate) fn config(&self) -> TransferConfig {
        let secret = Secret::parse(SECRET, "a test").unwrap();
        let mut config = TransferConfig::new(
            self.gateways.subscribe(),
            secret.trusting(self.listeners.clone()),
            self.dir.path().join("cache"),
        );
        config.stalled = Duration::from_secs(2);
        // Tests count requests, also on a slow machine.
        config.ask_next_after = Duration::from_secs(60);
        config
    }

    pub(crate) fn open(&self) -> TransferClient {
        TransferClient::new(self.config()).unwrap()
    }

    pub(crate) fn in_cache(&self, dir: &str) -> usize {
        fs::read_dir(self.dir.path().join("cache").join(dir))
            .unwrap()
            .count()
    }
}

/// A package called `sum`. Its input distinguishes it from other packages.
pub(crate) struct Package {
    pub(crate) id: ProblemId,
    pub(crate) hash: ContentHash,
    manifest: Vec<u8>,
    /// The contents of its files, in the order of the manifest.
    pub(crate) files: Vec<Vec<u8>>,
}

impl Package {
    pub(crate) fn new(input: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().join("sum");
        fs::create_dir_all(root.join("data/secret")).unwrap();
        fs::write(root.join("problem.yaml"), "name: Sum\n").unwrap();
        fs::write(root.join("data/secret/1.in"), input).unwrap();
        fs::write(root.join("data/secret/1.ans"), "3\n").unwrap();
        let members = || {
            packages::list_package_entries(&root, &packages::AllowedDeviations::default()).unwrap()
        };
        let mut manifest = ManifestStream::new(members());
        let content = |selection: u8| {
            let mut file = FileStream::new(members(), &[selection]);
            joined(|| file.next_chunk().unwrap())
        };
        Self {
            id: ProblemId("sum".to_owned()),
            hash: packages::content_hash(&root).unwrap(),
            manifest: joined(|| manifest.next_chunk().unwrap()),
            files: [1, 2, 4].map(content).into(),
        }
    }

    pub(crate) fn path(&self) -> String {
        wire::package_path(self.hash)
    }

    pub(crate) fn sent(&self) -> MockResponse {
        self.with_files(MockResponse::Files(self.files.clone()))
    }

    /// Returns the right manifest, followed by this response.
    pub(crate) fn with_files(&self, files: MockResponse) -> MockResponse {
        MockResponse::Package(self.manifest.clone(), Box::new(files))
    }
}

fn joined(next_piece: impl FnMut() -> Option<Vec<u8>>) -> Vec<u8> {
    std::iter::from_fn(next_piece).flatten().collect()
}
