//! A server without accounts answers only local and configured host names.

use std::net::TcpListener;

use crate::common::http::Client;
use crate::common::people::admin;
use crate::common::server::{Options, Server};

const FOREIGN: (&str, &str) = ("host", "site.example:8080");
const UPGRADE: [(&str, &str); 4] = [
    ("connection", "upgrade"),
    ("upgrade", "websocket"),
    ("sec-websocket-version", "13"),
    ("sec-websocket-key", "dGhlIHNhbXBsZSBub25jZQ=="),
];

#[test]
fn foreign_name_is_refused_on_every_listener_until_there_is_an_account() {
    let free = TcpListener::bind("127.0.80.2:0").unwrap().local_addr();
    let judge0 = free.unwrap();
    let options = Options::default()
        .with(&format!("judge0.listen={judge0}"))
        .with("http.allowed_origins=https://contest.example");
    let server = Server::start(options);
    let main = Client::new(server.url());
    let separate = Client::new(&format!("http://{judge0}"));
    let routes = [
        (&main, "/api/v1/languages"),
        (&main, "/piston/api/v2/runtimes"),
        (&main, "/healthz"),
        (&separate, "/languages"),
    ];
    for (client, path) in routes {
        for name in ["localhost:9000", "[::1]", "contest.example"] {
            let response = client.get_with(path, &[("host", name)]);
            assert_eq!(response.status, 200, "{name}{path}");
        }
        let refused = client.get_with(path, &[FOREIGN]);
        refused.refused(403, "forbidden_origin");
        assert!(refused.text.contains("http.public_url"), "{refused:?}");
    }
    for path in ["/", "/metrics", "/api/v1/submissions", "/api/contests"] {
        assert_eq!(main.get_with(path, &[FOREIGN]).status, 403, "{path}");
    }
    let handshake = [&UPGRADE[..], &[FOREIGN]].concat();
    let refused = main.get_with("/ws", &handshake);
    refused.refused(403, "forbidden_origin");

    admin(&server.data(), "init");
    for (client, path) in routes {
        assert_eq!(client.get_with(path, &[FOREIGN]).status, 200, "{path}");
    }
}

#[test]
fn open_server_in_a_container_refuses_foreign_names_too() {
    let server = Server::start(Options::default().with("http.behind_access_control=true"));
    let client = Client::new(server.url());
    let status = |host| client.get_with("/api/v1/submissions", &[host]).status;
    assert_eq!(status(("host", "gateway-1:8080")), 200);
    assert_eq!(status(("host", "192.0.2.1:8080")), 200);
    assert_eq!(status(FOREIGN), 403);
}
