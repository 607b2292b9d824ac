//! Dependencies between crates run one way, and each library stays in its layer.

use super::report;
use super::tree::{dependencies, manifest, manifests};

/// Our crates from the bottom up. A crate may depend only on those in earlier rows.
const LAYERS: [&str; 12] = [
    "runner",
    "judging sandboxes",
    "formats statements supervision",
    "contests",
    "store fuzz",
    "actors",
    "cluster workspaces",
    "gavel-config benches",
    "gavel-service",
    "gavel-server",
    "gavel-api",
    "gavel",
];

/// Crates, and what they must not depend on. The pure crates come first. They cannot reach a
/// runtime or a database through another crate of ours either.
const BANNED: [(&str, &str); 5] = [
    (
        "judging formats contests statements",
        "actix tokio sled supervision sandboxes runner",
    ),
    ("judging formats contests", "rustix"),
    ("store cluster supervision", "sandboxes"),
    ("store sandboxes runner", "actix"),
    ("runner", "tokio"),
];

/// Libraries, and the only crates that may use them.
const CONFINED: [(&str, &str); 4] = [
    ("actix-web actix-web-actors", "gavel gavel-api benches"),
    ("sled", "store"),
    ("libc landlock", "sandboxes runner"),
    ("clap", "gavel gavel-config gavel-service"),
];

fn lists(names: &str, name: &str) -> bool {
    names.split(' ').any(|it| it == name)
}

fn may_depend(user: &str, used: &str) -> bool {
    let layer = |name| LAYERS.iter().position(|row| lists(row, name));
    layer(used) < layer(user)
        && (used != "benches" || user == "gavel")
        && !BANNED
            .iter()
            .any(|(users, all)| lists(users, user) && lists(all, used))
        && !CONFINED
            .iter()
            .any(|(all, users)| lists(all, used) && !lists(users, user))
}

#[test]
fn dependencies_run_one_way() {
    let mut breaches = Vec::new();
    for path in manifests() {
        let manifest = manifest(&path);
        let name = manifest["package"]["name"].as_str().expect("it is text");
        let all = dependencies(&path, &["dependencies"]);
        let wrong = all.iter().filter(|used| !may_depend(name, used));
        breaches.extend(wrong.map(|used| format!("{path}: {used}")));
    }
    report(
        "tests/tidy/layers.rs says which crate may use which",
        &breaches,
    );
}

#[test]
fn upward_and_impure_dependencies_are_refused() {
    assert!(may_depend("actors", "store") && may_depend("contests", "serde"));
    for (user, used) in [
        ("store", "actors"),
        ("sandboxes", "judging"),
        ("contests", "tokio"),
        ("contests", "supervision"),
        ("actors", "sled"),
        ("unlisted", "serde"),
    ] {
        assert!(!may_depend(user, used), "{user} {used}");
    }
}
