//! Moving from loopback to a public address: the first account, TLS, and client commands with an
//! API key.

use std::os::unix::fs::PermissionsExt;

use super::openssl;
use crate::common::people::{admin, gavel};
use crate::common::server::{Options, Server};
use crate::common::waiting::until;

#[test]
fn public_listener_needs_an_account_and_reloads_its_certificate() {
    let dir = tempfile::tempdir().unwrap();
    // This path is too long for a Unix socket address.
    let (dir, data) = (dir.path(), dir.path().join("d".repeat(120)));
    let refused = gavel("serve --listen 0.0.0.0:0 --data")
        .arg(&data)
        .current_dir(dir)
        .output()
        .unwrap();
    let message = String::from_utf8(refused.stderr).unwrap();
    assert_eq!(refused.status.code(), Some(2), "{message}");
    assert!(
        message.contains(&format!("gavel admin init --data {}", data.display())),
        "{message}"
    );

    admin(&data, "init");
    for name in ["old", "new"] {
        let line = format!(
            "req -x509 -newkey ed25519 -nodes -keyout {name}.key -out {name}.pem -subj /CN={name} \
             -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"
        );
        openssl(dir, &line);
    }
    let put = |from: &str, to: &str| std::fs::copy(dir.join(from), dir.join(to)).unwrap();
    put("old.pem", "certificate");
    put("old.key", "key");
    let options = Options {
        started_in: Some(dir.to_owned()),
        data: Some(data.clone()),
        ..Options::default()
    };
    let server = Server::start(
        options
            .with("http.listen=0.0.0.0:0")
            .with("http.tls.certificate=certificate")
            .with("http.tls.key=key"),
    );
    let url = server.url().replace("0.0.0.0", "127.0.0.1");
    let token = admin(&data, "key add")["token"]
        .as_str()
        .unwrap()
        .to_owned();
    std::fs::write(dir.join("token"), &token).unwrap();
    std::fs::write(dir.join("a.sh"), "echo no").unwrap();
    let submit = |authority: &str, variable: &str, value: &str| {
        let mut command = gavel(&format!("submit --watch --problem hello a.sh --url {url}"));
        let output = command
            .env("SSL_CERT_FILE", authority)
            .env(variable, value)
            .current_dir(dir)
            .output()
            .unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    for (mode, variable, value, expected) in [
        (0o600, "GAVEL_KEY", "", "(unauthorized)"),
        (0o640, "GAVEL_KEY_FILE", "token", "chmod 600"),
        (0o600, "GAVEL_KEY_FILE", "token", "WA: "),
    ] {
        std::fs::set_permissions(dir.join("token"), PermissionsExt::from_mode(mode)).unwrap();
        let message = submit("old.pem", variable, value);
        assert!(message.contains(expected), "{message}");
    }
    let is_shown = |name| submit(name, "GAVEL_KEY", &token).contains("WA: ");
    put("new.pem", "certificate");
    until("half a renewal is noticed", || {
        assert!(is_shown("old.pem"));
        server.log().contains("like certbot's fullchain.pem")
    });
    put("new.key", "key");
    until("the new certificate is shown", || is_shown("new.pem"));
    assert!(!is_shown("old.pem"));
}
