//! Temporary credentials for an object store, with mocks on loopback.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

use crate::common::people::gavel;
use crate::common::receiver::Receiver;

/// AWS repeats the token in this error.
const EXPIRED: &str = "HTTP/1.1 400 Bad Request\r\nconnection: close\r\n\r\n\
    <Error><Message>It has expired.</Message><Token-0>hidden-session</Token-0></Error>";

/// A token service that prints its port, and then answers and prints one request.
const TOKEN_SERVICE: &str = r#"
import http.server, ssl, subprocess
subprocess.run("""openssl req -x509 -newkey ed25519 -nodes -keyout key -out certificate -subj /CN=sts
    -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE""".split(), check=True)
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        print(self.path)
        body = b"""<Response><AssumeRoleWithWebIdentityResult><Credentials>
            <AccessKeyId>assumed</AccessKeyId><SecretAccessKey>hidden</SecretAccessKey>
            <SessionToken>hidden-session</SessionToken><Expiration>2099-01-01T00:00:00Z</Expiration>
            </Credentials></AssumeRoleWithWebIdentityResult></Response>"""
        self.wfile.write(b"HTTP/1.1 200 OK\r\ncontent-length: %d\r\n\r\n" % len(body) + body)
server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain("certificate", "key")
server.socket, server.timeout = context.wrap_socket(server.socket, server_side=True), 120
print(server.server_port, flush=True)
server.handle_request()
"#;

/// Tries to restore a backup, and returns the error. The mock is the proxy for all plain HTTP, so
/// it sees every such request, whatever its host.
fn restore(dir: &Path, mock: &Receiver, settings: &str) -> String {
    let url = mock.url();
    let port = url.split([':', '/']).nth(4).unwrap();
    let config = format!("[object_store]\nendpoint = 'http://localhost:{port}'\n{settings}");
    std::fs::write(dir.join("gavel.toml"), config).unwrap();
    let output = gavel("admin restore s3://b/ --data data --config gavel.toml")
        .env_clear()
        .env("HTTP_PROXY", url.trim_end_matches("/hook"))
        .env("SSL_CERT_FILE", dir.join("certificate"))
        .current_dir(dir)
        .output()
        .unwrap();
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(
        !output.status.success() && !error.contains("hidden"),
        "{error}"
    );
    error
}

#[test]
fn temporary_credentials_sign_requests_and_stay_out_of_errors() {
    let dir = tempfile::tempdir().unwrap();
    let mock = Receiver::with(EXPIRED);
    for name in ["secret", "session", "identity"] {
        std::fs::write(dir.path().join(name), format!("hidden-{name}")).unwrap();
    }
    let mut service = Command::new("python3")
        .args(["-c", TOKEN_SERVICE])
        .current_dir(&dir)
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(service.stdout.take().unwrap())
        .lines()
        .map(Result::unwrap);
    let port = lines.next().unwrap();
    let identity = format!(
        "web_identity_token_file = 'identity'\nrole_arn = 'role'\n\
         sts_endpoint = 'https://127.0.0.1:{port}'"
    );
    let key = "access_key_id = 'given'\nsecret_key_file = 'secret'\n\
        session_token_file = 'session'\nvirtual_hosted = true";
    for settings in [identity.as_str(), key] {
        let error = restore(dir.path(), &mock, settings);
        assert!(error.contains("It has expired."), "{error}");
    }
    assert!(
        lines
            .next()
            .unwrap()
            .contains("WebIdentityToken=hidden-identity")
    );
    service.wait().unwrap();
    restore(dir.path(), &mock, &identity);

    let received = mock.wait_for_requests(EXPIRED, 2);
    assert_eq!(received.len(), 2, "nothing replaces the token service");
    for (request, (url, id)) in received
        .iter()
        .zip([("/b?", "=assumed/"), ("//b.localhost:", "=given/")])
    {
        assert!(
            request.line.contains(url) && request.headers["authorization"].contains(id),
            "{request:?}"
        );
        assert_eq!(request.headers["x-amz-security-token"], "hidden-session");
    }
}
