//! A project's own start command goes before a guess.

use super::app_failures::{fixture, page, start};
use crate::common::workspaces::when;

const SERVER: (&str, &str) = (
    "server.js",
    "require('http').createServer((_, out) => out.end(require('fs').readFileSync('steps'))).listen(process.env.PORT)",
);

#[test]
fn declared_commands_run_and_unused_ones_are_named() {
    let yard = fixture("");
    let package = (
        "package.json",
        r#"{"scripts": {"build": "echo build >>steps", "start": "echo start >>steps && node server.js"}}"#,
    );
    let procfile = (
        "Procfile",
        "\u{feff}web: echo web >>steps; node server.js\r\nrelease: echo release >>steps\r\nmail: false\r\n",
    );
    let projects: [(&[_], _, _); 4] = [
        (&[SERVER, package], "build\nstart\n", "[]"),
        (
            &[SERVER, package, procfile],
            "build\nrelease\nweb\n",
            "not started: mail",
        ),
        (
            &[SERVER, ("steps", "none"), ("Dockerfile", "CMD ./boot")],
            "none",
            "./boot",
        ),
        (
            &[("public/index.html", "site"), ("keys.json", "")],
            "site",
            "[]",
        ),
    ];
    for (files, text, notice) in projects {
        let app = when(yard.url(), &start(&yard, files), "ready");
        assert_eq!(page(&app, "/"), text);
        let mut notices = app["notices"].as_array().unwrap().clone();
        // A busy machine adds one.
        notices.retain(|it| !it.to_string().contains("workspaces.cpus"));
        assert!(format!("{notices:?}").contains(notice), "{app}");
    }
    for broken in [
        ("Procfile", "release: absent\nweb: node server.js"),
        ("Procfile", "web: absent; node server.js"),
        ("package.json", r#"{"scripts": {"build": "absent"}}"#),
    ] {
        let end = when(
            yard.url(),
            &start(&yard, &[SERVER, ("steps", ""), broken]),
            "ended",
        );
        assert!(end["message"].to_string().contains("absent"), "{end}");
    }
}
