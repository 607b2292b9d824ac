//! Tests package replication with gateways that are slow, send wrong content, or work.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use actors::problems::{Entry, ProblemLibrary, VersionMark, VersionState};
use cluster::gateway::PackageSync;
use judging::ids::{ProblemId, Timestamp};
use supervision::clock::SystemClock;

use crate::transfer::fixture::{Fixture, Gateway, MockResponse, Package};

const TEST_TIMEOUT: Duration = Duration::from_secs(30);

/// Lists each package as a separate problem, uploaded in this order.
fn list(packages: &[(&str, &Package)]) -> Vec<Entry> {
    let entry = |(at, (problem, package)): (i64, &(&str, &Package))| Entry {
        problem: ProblemId((*problem).to_owned()),
        hash: package.hash,
        mark: VersionMark {
            at: Timestamp(at),
            number: 0,
            fate: VersionState::Uploaded,
        },
    };
    (1..).zip(packages).map(entry).collect()
}

async fn comes(library: &ProblemLibrary, problem: &str) {
    let deadline = tokio::time::Instant::now() + TEST_TIMEOUT;
    loop {
        let changed = library.wait_for_version_change();
        if library.get(&problem.into()).is_some() {
            return;
        }
        tokio::time::timeout_at(deadline, changed)
            .await
            .expect("it comes");
    }
}

#[tokio::test]
async fn unavailable_package_blocks_no_other_and_is_fetched_once_a_peer_has_it() {
    let [good, slow, forged] = ["1 2\n", "2 1\n", "3 0\n"].map(Package::new);
    let all = [("good", &good), ("slow", &slow), ("forged", &forged)];
    let first = Gateway::start(HashMap::from([
        (good.path(), good.sent()),
        (
            slow.path(),
            slow.with_files(MockResponse::Stalled(slow.files.concat())),
        ),
        (forged.path(), good.sent()),
    ]));
    let empty = Gateway::start(HashMap::new());
    let fixture = Fixture::new(&[&empty, &first]);
    let library = ProblemLibrary::load(Vec::new(), fixture.dir.path());
    let uploads = fixture.dir.path().join("packages");
    library.enable_uploads(&uploads).unwrap();
    library.merge_newer_entries(&list(&all).into());
    let sharing = PackageSync {
        transfer: fixture.open(),
        library: library.clone(),
        clock: SystemClock::shared(),
        speak: Arc::default(),
        changed: Arc::new(|| {}),
    };
    let sharing = tokio::spawn(sharing.run(fixture.gateways.subscribe()));
    comes(&library, "good").await;
    let package = library.get(&"good".into()).unwrap();
    let limit = library.measured_limits().get(&package);
    assert_eq!(limit.unwrap().limit.as_millis(), 1500, "it came along");
    for problem in ["slow", "forged"] {
        assert!(library.get(&problem.into()).is_none(), "{problem}");
        assert!(
            library.active_package(&problem.into()).is_err(),
            "{problem}"
        );
    }
    let second = Gateway::start(HashMap::from([
        (slow.path(), slow.sent()),
        (forged.path(), forged.sent()),
    ]));
    let urls = [&empty, &first, &second].map(|gateway| gateway.url.clone());
    fixture.gateways.send_replace(urls.to_vec());
    comes(&library, "slow").await;
    comes(&library, "forged").await;
    let package = library.get(&"forged".into()).unwrap();
    assert_eq!(package.hash, forged.hash);
    assert!(library.versions_to_fetch(Duration::MAX).is_empty());
    sharing.abort();
}
