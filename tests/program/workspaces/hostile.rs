//! Malicious programs and repositories.

use std::net::TcpListener;

use serde_json::json;

use super::{SHELL, WorkspaceFixture, races, shell};
use crate::common::http::{delete, get, post};
use crate::common::workspaces::{ALL, TerminalClient, when};

#[test]
fn a_program_cannot_reach_the_host_other_workspaces_or_the_viewers_terminal() {
    let fixture = WorkspaceFixture::with(&[], &[]);
    fixture
        .shell("shell")
        .runs("echo mine | tee /tmp/kept >kept");
    let mut seat = fixture.shell("shell");
    let data = format!("ls {}", fixture.server.data().display());
    let port = format!(
        "echo >/dev/tcp/127.0.0.1/{}",
        fixture.url().rsplit(':').next().unwrap()
    );
    // Outside a workspace, the same command reaches the server.
    shell(fixture.dir.path(), &format!("bash -c '{port}'"));
    let python = |code| format!("python3 -c 'import ctypes, fcntl, socket, termios; {code}'");
    let calls = [
        "fcntl.ioctl(0, termios.TIOCSTI, b\"x\")",
        "socket.socket(socket.AF_VSOCK)",
        "socket.socket(socket.AF_NETLINK, 2)",
        "assert ctypes.CDLL(None).inotify_init() > 0",
    ]
    .map(python);
    let tries = [
        &data,
        &port,
        "cat kept || cat /tmp/kept",
        "cat /etc/shadow",
        "ls /proc/1",
        "ls /sys/fs",
        "touch /usr/bin/a",
        "touch /opt/tools/0/a",
        "unshare -r true",
        "[ $(taskset 1 nproc) != $(nproc) ] || [ $(taskset ffff nproc) != $(nproc) ]",
        "kill -0 1",
        "ls /proc/$$/fd/[3-9]",
    ];
    assert_eq!(seat.runs(&python("print(socket.socket().fileno())")), "3");
    for attack in tries.into_iter().chain(calls.iter().map(String::as_str)) {
        assert_eq!(
            seat.runs(&format!("({attack}) >/dev/null 2>&1 || echo refused")),
            "refused",
            "{attack}"
        );
    }
    assert_eq!(
        seat.runs(r"printf 'a\e]52;c;aGk=\a\e]0;t\a\e[21t\eP$qm\e\\\e[31mb'"),
        "a\x1b[31mb"
    );
    assert!(
        !get(fixture.url(), &format!("{ALL}/{}/recording", seat.id))
            .text
            .contains("u001b]")
    );
    assert!(when(fixture.url(), &seat.id, "ready")["bellSeconds"].is_null());
}

#[test]
fn a_flood_and_a_fork_bomb_hold_up_nobody() {
    let fixture = WorkspaceFixture::with(
        &[("profiles/shell.toml", &format!("{SHELL}processes = 64"))],
        &[],
    );
    let resident = || {
        shell(
            "/".as_ref(),
            &format!(
                "awk '/RssAnon/ {{print $2}}' /proc/{}/status",
                fixture.server.pid()
            ),
        )
        .parse::<u64>()
        .unwrap()
    };
    let mut honest = fixture.shell("shell");
    let before = resident();
    // None of their viewers keeps reading.
    let hostile = [
        "yes",
        r"yes $'\e[2Jx\e[9999b\e[6n'",
        r"printf '\e]'; cat /dev/zero",
        ":(){ :|:& };:",
    ]
    .map(|attack| {
        let mut seat = fixture.shell("shell");
        seat.types(&format!("{attack}\n"));
        seat
    });
    TerminalClient::at(fixture.url(), &hostile[3].id).sees("fork:");
    assert_eq!(honest.runs("sleep 3; seq 20000").lines().count(), 20_000);
    assert!(
        resident() < before + 40_000,
        "from {before} to {} kB",
        resident()
    );
    for seat in hostile.iter().chain([&honest]) {
        assert_eq!(
            delete(fixture.url(), &format!("{ALL}/{}", seat.id)).json()["state"],
            "ended"
        );
    }
    assert_eq!(fixture.processes(), [0; 0]);
}

#[test]
fn hooks_submodules_and_symlinks_of_a_repository_cannot_reach_the_host() {
    let build = "set -ex; test -L out; test ! -e out/secret; test ! -e hooked; test ! -e .git/hooks/post-checkout; test -d sub; test ! -e sub/secret; test ! -e /repository";
    let fixture = WorkspaceFixture::with(&[("repo/build.sh", build)], &[]);
    shell(
        fixture.dir.path(),
        r#"top=$PWD; git init -q other; cd other; echo x >secret; git add .; git commit -qm one; cd ../repo
        ln -s $top/other out; git -c protocol.file.allow=always submodule -q add $top/other sub; git add .; git commit -qm two
        printf '#!/bin/sh\ntouch hooked %s/hooked\n' $top >.git/hooks/post-checkout; chmod +x .git/hooks/post-checkout
        for key in core.fsmonitor uploadpack.packObjectsHook; do git config $key $PWD/.git/hooks/post-checkout; done"#,
    );
    let job = races::result(&mut races::start(&fixture, &["standard"]).1);
    assert!(
        job["winner"] == "standard" && !fixture.dir.path().join("hooked").exists(),
        "{job}"
    );
    let own = fixture.repository();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let unlisted = listener.local_addr().unwrap();
    for address in [
        &format!("{own}/out"),
        &format!("{own}/../other"),
        &format!("file://{own}/%2e%2e/other"),
        "ext::true",
        "--upload-pack=true",
        &format!("ssh://{unlisted}/b"),
        &format!("https://{unlisted}/b"),
    ] {
        post(
            fixture.url(),
            "/api/jobs",
            &json!({"repositoryUrl": address}),
            &[],
        )
        .refused(400, "invalid_request");
    }
    listener.accept().unwrap_err();
}
