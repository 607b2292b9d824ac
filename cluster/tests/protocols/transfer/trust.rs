//! The secret goes only over TLS, and only to a listener that a gateway has announced.

use std::collections::HashMap;
use std::io::{Read, Write};
use std::net::TcpListener;

use crate::transfer::fixture::{Fixture, Gateway, Package, SECRET, new_certificate};

#[tokio::test]
async fn listener_gets_requests_only_while_its_certificate_is_announced() {
    let package = Package::new("1 2\n");
    let certificate = new_certificate();
    let responses = HashMap::from([(package.path(), package.sent())]);
    let gateway = Gateway::with_certificate(&certificate, responses);
    let fixture = Fixture::new(&[&gateway]);
    let client = fixture.open();
    let other = Package::new("3 4\n");
    let assert_refused = async || {
        let error = client.package(&other.id, other.hash).await.unwrap_err();
        let error = error.to_string();
        assert!(error.contains("no gateway has announced"), "{error}");
    };
    assert_refused().await;
    assert_eq!(gateway.asked(), 0);

    let announce = |fingerprint: &str| fixture.listeners.set("g1", vec![fingerprint.to_owned()]);
    announce(certificate.fingerprint());
    client.package(&package.id, package.hash).await.unwrap();
    assert_eq!(gateway.asked(), 1);

    announce(new_certificate().fingerprint());
    assert_refused().await;
    assert_eq!(gateway.asked(), 1);
}

#[tokio::test]
async fn listener_without_tls_at_an_http_url_gets_no_secret() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let received = std::thread::spawn(move || {
        let (mut socket, _) = listener.accept().unwrap();
        socket.write_all(b"HTTP/1.1 400 X\r\n\r\n").unwrap();
        let mut received = Vec::new();
        // The client may reset the connection.
        let _ = socket.read_to_end(&mut received);
        received
    });
    let fixture = Fixture::new(&[]);
    fixture.gateways.send_replace(vec![url]);
    let package = Package::new("1 2\n");
    let error = fixture.open().package(&package.id, package.hash).await;
    let error = error.unwrap_err().to_string();
    assert!(error.contains("without TLS"), "{error}");
    let received = received.join().unwrap();
    let handshake_record = 22;
    assert_eq!(received[0], handshake_record);
    assert!(!String::from_utf8_lossy(&received).contains(SECRET));
}
