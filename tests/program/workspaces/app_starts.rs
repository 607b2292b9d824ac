//! A project's own start command goes before a guess.

use super::app_failures::{fixture, page, start};
use crate::common::workspaces::when;

const SERVER: (&str, &str) = (
    "server.js",
    "require('http').createServer((_, out) => out.end(require('fs').readFileSync('steps'))).listen(process.env.PORT)",
);
const TEMPLATE: (&str, &str) = ("public/index.html", "<link href='<%= BASE_URL %>icon.png'>");

#[test]
fn a_template_is_not_served_in_place_of_a_failed_build() {
    let workspace_fixture = fixture("");
    let package = ("package.json", r#"{"scripts": {"build": "absent"}}"#);
    let end = when(
        workspace_fixture.url(),
        &start(&workspace_fixture, &[package, TEMPLATE]),
        "ended",
    );
    assert!(end["message"].to_string().contains("absent"), "{end}");
}

#[test]
fn declared_commands_run_and_unused_ones_are_named() {
    let workspace_fixture = fixture("");
    let package = (
        "package.json",
        r#"{"scripts": {"build": "echo build >>steps", "start": "echo start >>steps && node server.js"}}"#,
    );
    let procfile = (
        "Procfile",
        "\u{feff}web: echo web >>steps; node server.js\r\nrelease: echo release >>steps\r\nmail: false\r\n",
    );
    let flask = [
        SERVER,
        ("Procfile", "web: python3 -c pass site:app; node server.js"),
        ("migrations/alembic.ini", ""),
        (
            "flask.py",
            "import os, sys; print(os.environ['FLASK_APP'], *sys.argv[1:], file=open('steps', 'w'))",
        ),
    ];
    let built = (
        "package.json",
        r#"{"scripts": {"build": "mkdir dist && echo built >dist/index.html"}}"#,
    );
    let projects: [(&[_], _, _); 6] = [
        (&flask, "site:app db upgrade\n", "[]"),
        (&[built, TEMPLATE], "built\n", "[]"),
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
        let app = when(
            workspace_fixture.url(),
            &start(&workspace_fixture, files),
            "ready",
        );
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
            workspace_fixture.url(),
            &start(&workspace_fixture, &[SERVER, ("steps", ""), broken]),
            "ended",
        );
        assert!(end["message"].to_string().contains("absent"), "{end}");
    }
}
