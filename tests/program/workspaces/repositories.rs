//! Clones of branches, tags, commits, linked work trees and redirected URLs.

use serde_json::json;

use super::builders::{FileServer, own_cpu, race};
use super::{WorkspaceFixture, shell};
use crate::common::http::post;
use crate::common::workspaces::ALL;

#[test]
fn a_branch_tag_commit_or_work_tree_is_built_with_its_tag() {
    let fixture = WorkspaceFixture::with(
        &[("repo/build.sh", "git log -p; git describe")],
        &[&own_cpu()],
    );
    let git = |script: &str| shell(fixture.repository().as_ref(), script);
    let first = git(
        "git tag -am one v1; git branch topic/old; git worktree add -q linked; git rev-parse HEAD",
    );
    let second = git(
        "seq 200 >long; git add long; git commit -qm two; git tag -am two v2; git rev-parse HEAD",
    );
    let linked = format!("{}/linked", fixture.repository());
    for (mut body, commit) in [
        (json!({}), &second),
        (json!({"ref": "topic/old"}), &first),
        (json!({"ref": "v1"}), &first),
        (json!({"ref": first}), &first),
        (json!({"ref": first[..8]}), &first),
        (json!({"repositoryUrl": linked}), &first),
    ] {
        body["contenders"] = json!(["standard"]);
        let job = race(&fixture, body.clone());
        assert!(
            job["winner"] == "standard" && job["results"][0]["commit"] == *commit,
            "{body} {job}"
        );
    }
    for name in ["absent", "0123abcd"] {
        let job = race(&fixture, json!({"ref": name}));
        assert!(
            job["results"][1]["message"]
                .as_str()
                .unwrap()
                .contains(name),
            "{job}"
        );
    }
    git("git clone -q . ../unlisted; git -C ../unlisted worktree add -q ../repo/foreign");
    let names = ["", "--all", "a:b", "HEAD~1", "a\n", &"a".repeat(256)]
        .map(|it| json!({"repositoryUrl": linked, "ref": it}));
    let others = [
        json!({"ref": "v1"}),
        json!({"repositoryUrl": format!("{}/foreign", fixture.repository())}),
    ];
    for body in names.iter().chain(&others) {
        post(fixture.url(), ALL, body, &[]).refused(400, "invalid_request");
    }
}

#[test]
fn a_redirect_is_followed_to_listed_hosts_only() {
    let remote = tempfile::tempdir().unwrap();
    shell(remote.path(), "git init -q; echo true >build.sh; git add .; git commit -qm one
        openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -keyout key -out pem; cat key >>pem");
    let server = FileServer::start(remote.path(), &["pem"]);
    let [old, new] = ["localhost", "127.0.0.1"].map(|it| format!("https://{it}:{}/", server.port));
    let profile = include_str!("../../../workspaces/profiles/clone.toml")
        .replace("env = {", "env = { GIT_SSL_NO_VERIFY = '1',");
    for (listed, expected) in [
        (old.clone(), format!("add {new} to workspaces.repositories")),
        (format!("{old},{new}"), "its command has ended".to_owned()),
    ] {
        let fixture = WorkspaceFixture::with(
            &[("profiles/clone.toml", &profile)],
            &[
                &own_cpu(),
                "workspaces.allow=127.0.0.1",
                &format!("workspaces.repositories={listed}"),
            ],
        );
        let job = race(
            &fixture,
            json!({"repositoryUrl": format!("{old}repo"), "contenders": ["standard"]}),
        );
        assert!(
            job["results"][0]["message"]
                .as_str()
                .unwrap()
                .contains(&expected),
            "{job}"
        );
    }
}
