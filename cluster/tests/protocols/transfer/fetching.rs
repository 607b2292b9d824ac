//! Tests that a transfer returns exactly the requested content or fails.

use std::assert_matches;
use std::collections::HashMap;
use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Barrier};

use cluster::transfer::{TransferClient, TransferError, TransferTarget, wire};
use judging::ids::{ContentHash, ProblemId};
use judging::packages;

use crate::transfer::fixture::{Fixture, Gateway, MockResponse, Package, SECRET, whole};

#[tokio::test]
async fn concurrent_fetches_share_one_download_that_survives_a_restart() {
    let package = Package::new("1 2\n");
    let barrier = Arc::new(Barrier::new(2));
    let held = MockResponse::Held(Arc::clone(&barrier), Box::new(package.sent()));
    let gateway = Gateway::of(package.path(), held);
    let fixture = Fixture::new(&[&gateway]);
    let transfer = fixture.open();
    let waiting: Vec<_> = (0..10)
        .map(|_| {
            let transfer = transfer.clone();
            let id = package.id.clone();
            let hash = package.hash;
            tokio::spawn(async move { transfer.package(&id, hash).await })
        })
        .collect();
    wait(&barrier).await;
    // Cancelling one caller, even the first, does not affect the others.
    waiting[0].abort();
    assert!(!transfer.has_package(package.hash));
    wait(&barrier).await;
    for (number, task) in waiting.into_iter().enumerate() {
        match task.await {
            Ok(fetched) => {
                let fetched = fetched.unwrap();
                assert_eq!(fetched.hash(), package.hash);
                assert_eq!(fetched.measured_limits().unwrap().limit.as_millis(), 1500);
                let loaded = packages::load(fetched.path()).unwrap();
                assert_eq!((loaded.id, loaded.hash), (package.id.clone(), package.hash));
            }
            Err(aborted) => assert!(aborted.is_cancelled() && number == 0),
        }
    }
    assert!(transfer.has_package(package.hash));
    transfer.package(&package.id, package.hash).await.unwrap();
    assert_eq!(gateway.asked(), 1);
    drop(transfer);
    fixture.gateways.send_replace(Vec::new());
    let transfer = reopen(&fixture).await;
    assert!(transfer.has_package(package.hash));
    let again = transfer.package(&package.id, package.hash).await.unwrap();
    assert!(again.path().join("data/secret/1.in").exists());
}

/// The download task holds the cache slightly longer than its callers do.
async fn reopen(fixture: &Fixture) -> TransferClient {
    loop {
        match TransferClient::new(fixture.config()) {
            Err(TransferError::InUse { .. }) => tokio::task::yield_now().await,
            opened => return opened.unwrap(),
        }
    }
}

async fn wait(barrier: &Arc<Barrier>) {
    let barrier = Arc::clone(barrier);
    tokio::task::spawn_blocking(move || barrier.wait())
        .await
        .unwrap();
}

#[tokio::test]
async fn a_fetch_goes_on_when_nobody_waits_any_more() {
    let package = Package::new("1 2\n");
    let barrier = Arc::new(Barrier::new(2));
    let held = MockResponse::Held(Arc::clone(&barrier), Box::new(package.sent()));
    let gateway = Gateway::of(package.path(), held);
    let fixture = Fixture::new(&[&gateway]);
    let transfer = fixture.open();
    let own = transfer.clone();
    let id = package.id.clone();
    let hash = package.hash;
    let waiting = tokio::spawn(async move { own.package(&id, hash).await });
    wait(&barrier).await;
    waiting.abort();
    assert!(waiting.await.unwrap_err().is_cancelled());
    wait(&barrier).await;
    transfer.package(&package.id, package.hash).await.unwrap();
    assert_eq!(gateway.asked(), 1);
}

/// Fetches two packages, so that the broken gateway gets a turn, and checks the request counts and
/// the cache.
async fn check_skipped(name: &str, break_it: impl Fn(&Package) -> MockResponse) {
    let wanted = [Package::new("1 2\n"), Package::new("1 2 \n")];
    let good = wanted
        .iter()
        .map(|package| (package.path(), package.sent()));
    let bad = wanted
        .iter()
        .map(|package| (package.path(), break_it(package)));
    let good = Gateway::start(good.collect());
    let bad = Gateway::start(bad.collect());
    let fixture = Fixture::new(&[&bad, &good]);
    let transfer = fixture.open();
    for package in &wanted {
        let fetched = transfer.package(&package.id, package.hash).await.unwrap();
        let found = packages::content_hash(fetched.path()).unwrap();
        assert_eq!(found, package.hash, "{name}");
    }
    assert_eq!(
        (bad.asked(), good.asked()),
        (1, 2),
        "{name}: who failed is asked last from then on"
    );
    assert_eq!(
        (fixture.in_cache("packages"), fixture.in_cache("incoming")),
        (2, 0),
        "{name}"
    );
}

#[tokio::test]
async fn gateway_that_sends_broken_data_is_skipped() {
    check_skipped("breaks off", |package| {
        package.with_files(MockResponse::Half(Vec::new(), package.files.concat()))
    })
    .await;
    check_skipped("stalls", |package| {
        package.with_files(MockResponse::Stalled(package.files.concat()))
    })
    .await;
    check_skipped("another package", |_| Package::new("lie").sent()).await;
    check_skipped("other contents", |package| {
        package.with_files(whole(vec![b'x'; package.files.concat().len()]))
    })
    .await;
    check_skipped("no manifest", |_| whole(vec![b'<'; 4096])).await;
    check_skipped("nothing", |_| whole(Vec::new())).await;
    for line in [
        "{",
        r#"{"path":"../x"}"#,
        r#"{"path":"a/b"}"#,
        r#"{"path":"a"}"#,
    ] {
        let headers = vec![("content-type", wire::MANIFEST_MEDIA_TYPE.to_owned())];
        check_skipped(line, |_| {
            MockResponse::Whole(200, headers.clone(), line.into())
        })
        .await;
    }
    check_skipped("fails", |_| {
        MockResponse::Whole(500, Vec::new(), Vec::new())
    })
    .await;
    check_skipped("another secret", |_| {
        MockResponse::Whole(401, Vec::new(), Vec::new())
    })
    .await;
}

#[tokio::test]
async fn secret_is_not_sent_after_a_redirect() {
    let package = Package::new("1 2\n");
    let elsewhere = Gateway::of(package.path(), package.sent());
    let target = format!("{}{}", elsewhere.url, package.path());
    let redirect = MockResponse::Whole(302, vec![("location", target)], Vec::new());
    let gateway = Gateway::of(package.path(), redirect);
    let fixture = Fixture::new(&[&gateway]);
    let failed = fixture.open().package(&package.id, package.hash).await;
    let message = failed.unwrap_err().to_string();
    assert!(
        message.contains(&gateway.url) && message.contains("302"),
        "{message}"
    );
    assert_eq!(elsewhere.asked(), 0);
}

#[tokio::test]
async fn not_found_is_distinguished_from_a_failed_transfer() {
    let package = Package::new("1 2\n");
    let one = Gateway::start(HashMap::new());
    let other = Gateway::start(HashMap::new());
    let fixture = Fixture::new(&[]);
    let transfer = fixture.open();
    let ask = || transfer.package(&package.id, package.hash);
    let wanted = TransferTarget::Package(package.hash);
    let error = ask().await.unwrap_err();
    assert_matches!(error, TransferError::NoGateway(what) if what == wanted);
    // The gateways become known later.
    fixture
        .gateways
        .send_replace(vec![one.url.clone(), other.url.clone()]);
    let error = ask().await.unwrap_err();
    assert_matches!(error, TransferError::NotFound(what) if what == wanted);
    assert_eq!((one.asked(), other.asked()), (1, 1));
    let dead = {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        format!("http://{}", listener.local_addr().unwrap())
    };
    fixture
        .gateways
        .send_replace(vec![dead.clone(), other.url.clone(), "ftp://x".to_owned()]);
    let error = ask().await.unwrap_err();
    let TransferError::Failed { attempts, .. } = &error else {
        panic!("{error:?}");
    };
    let mut asked: Vec<&str> = attempts
        .iter()
        .map(|attempt| attempt.gateway.as_str())
        .collect();
    asked.sort_unstable();
    let mut expected = [dead.as_str(), other.url.as_str(), "ftp://x"];
    expected.sort_unstable();
    assert_eq!(asked, expected);
    assert!(!error.to_string().contains(SECRET));
    // A 404 without a gateway's error code does not mean "not found".
    let stranger = Gateway::of(
        package.path(),
        MockResponse::Whole(404, Vec::new(), Vec::new()),
    );
    fixture.gateways.send_replace(vec![stranger.url.clone()]);
    assert_matches!(ask().await.unwrap_err(), TransferError::Failed { .. });
}

#[tokio::test]
async fn a_package_that_does_not_fit_removes_no_other() {
    let small = Package::new("1 2\n");
    let large = Package::new(&"1 ".repeat(20_000));
    let responses = [&small, &large].map(|package| (package.path(), package.sent()));
    let gateway = Gateway::start(HashMap::from(responses));
    let fixture = Fixture::new(&[&gateway]);
    let mut config = fixture.config();
    config.cache_bytes = 30_000;
    let transfer = TransferClient::new(config).unwrap();
    transfer.package(&small.id, small.hash).await.unwrap();
    let error = transfer.package(&large.id, large.hash).await.unwrap_err();
    assert_matches!(
        error,
        TransferError::Full {
            limit_bytes: 30_000,
            ..
        }
    );
    assert!(transfer.has_package(small.hash));
    assert_eq!(fixture.in_cache("incoming"), 0);
    let escaping = ProblemId("../sum".to_owned());
    let error = transfer.package(&escaping, small.hash).await.unwrap_err();
    assert_matches!(error, TransferError::ProblemId(_));
}

#[tokio::test]
async fn artifact_with_a_wrong_hash_is_fetched_from_another_gateway() {
    let source = b"int main() {}".repeat(5000);
    let hash = ContentHash::of(&source);
    let liar = Gateway::of(wire::artifact_path(hash), whole(b"int main() { }".to_vec()));
    let good = Gateway::of(wire::artifact_path(hash), whole(source.clone()));
    let fixture = Fixture::new(&[&liar, &good]);
    let transfer = fixture.open();
    for _ in 0..2 {
        assert_eq!(transfer.fetch_artifact(hash).await.unwrap(), source);
    }
    assert_eq!((liar.asked(), good.asked()), (1, 2));
    let other = ContentHash::of(b"another");
    let error = transfer.fetch_artifact(other).await.unwrap_err();
    assert_matches!(error, TransferError::NotFound(TransferTarget::Artifact(what)) if what == other);
}

#[tokio::test]
async fn a_snapshot_arrives_whole_or_not_at_all() {
    let content = b"facts".repeat(100_000);
    let version_2 = vec![(wire::SNAPSHOT_VERSION_HEADER, "2".to_owned())];
    let bad = [
        MockResponse::Half(version_2.clone(), content.clone()),
        whole(content.clone()),
    ];
    let bad = bad.map(|response| Gateway::of(wire::snapshot_path(), response));
    let fixture = Fixture::new(&bad.iter().collect::<Vec<_>>());
    let transfer = fixture.open();
    let to = fixture.dir.path().join("snapshot");
    let mut urls: Vec<String> = bad.iter().map(|gateway| gateway.url.clone()).collect();
    let error = transfer
        .download_snapshot(urls.clone(), "token".to_owned(), &to)
        .await
        .unwrap_err();
    assert_matches!(&error, TransferError::Failed { attempts, .. } if attempts.len() == 2);
    assert!(error.to_string().contains("an unknown format"), "{error}");
    assert_eq!(names(fixture.dir.path()), ["cache"]);
    let good = Gateway::of(
        wire::snapshot_path(),
        MockResponse::Whole(200, version_2, content.clone()),
    );
    urls.push(good.url.clone());
    transfer
        .download_snapshot(urls, "token".to_owned(), &to)
        .await
        .unwrap();
    assert!(fs::read(&to).unwrap() == content);
    assert_eq!(names(fixture.dir.path()), ["cache", "snapshot"]);
    assert_eq!(good.asked(), 1);
}

fn names(dir: &Path) -> Vec<String> {
    let entries = fs::read_dir(dir).unwrap();
    let paths = entries.map(|entry| entry.unwrap().path());
    let mut names: Vec<String> = paths.filter_map(name).collect();
    names.sort();
    names
}

fn name(path: PathBuf) -> Option<String> {
    Some(path.file_name()?.to_str()?.to_owned())
}
