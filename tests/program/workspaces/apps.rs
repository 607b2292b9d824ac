//! Apps behind their listener.

use serde_json::{Value, json};

use super::{WorkspaceFixture, groups, shell};
use crate::common::http::{ask, delete, get, post};
use crate::common::waiting::until;
use crate::common::workspaces::{ALL, make, visit, when};

/// An app that echoes the request and sets a cookie for other hosts.
const MIRROR: &str = r#"
import http.server as h, os
class Mirror(h.BaseHTTPRequestHandler):
    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        self.wfile.write(b"HTTP/1.0 200 OK\r\nSet-Cookie: a=b; DOMAIN =localhost; Path=/\r\n\r\n" + str(self.headers).lower().encode() + body)
    do_POST = do_GET
h.HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Mirror).serve_forever()"#;

#[test]
fn a_generated_app_is_reused_for_the_same_prompt_and_cleaned_up_when_it_ends() {
    let profile =
        include_str!("../../../workspaces/profiles/static-site.toml").replace("spares = 1", "");
    let fixture = WorkspaceFixture::with(&[("profiles/static-site.toml", &profile)], &[]);
    let base = fixture.url();
    let pid = fixture.server.pid();

    until("languages are tested", || {
        !get(base, "/api/v1/languages").text.contains("testing")
    });
    let id = make(base, &json!({"prompt": "a <b>bakery</b>, open on Sundays"}));
    let first = when(base, &id, "ready");
    let status = get(base, &format!("/api/status/{id}")).json();
    assert_eq!(
        json!([
            status["status"],
            status["progress"],
            status["ready"],
            status["url"],
            status["logs"][1]
        ]),
        json!(["ready", 100, true, first["url"], "The page is written"])
    );
    let page = visit(&first, "GET /", &[], &Value::Null).text;
    assert!(page.contains("A &lt;b&gt;bakery"), "{page}");

    let first_title = first["title"].clone();
    let again = make(base, &json!({"prompt": first_title, "ttl": 4}));
    let second = when(base, &again, "ready");
    assert_eq!(
        json!([
            first["reused"],
            second["reused"],
            second["logs"],
            visit(&second, "GET /", &[], &Value::Null).text
        ]),
        json!([false, true, [], page])
    );
    assert!(
        post(
            base,
            &format!("{ALL}/{again}/extend"),
            &json!({"ttl": "1s"}),
            &[]
        )
        .json()["expiresAt"]
            .as_str()
            > second["expiresAt"].as_str()
    );
    let end = when(base, &again, "ended");
    assert!(
        end["reason"] == "expired" && end["seconds"].as_f64() >= Some(5.0) && end["url"].is_null(),
        "{end}"
    );
    delete(base, &format!("{ALL}/{id}"));
    assert_eq!(
        [first, second].map(|it| visit(&it, "GET /", &[], &Value::Null).status),
        [410; 2]
    );
    // The app's files and sockets existed only in the memory of these cgroups and the namespaces of
    // these processes.
    assert_eq!((fixture.processes(), groups(pid)), (vec![], String::new()));
    // The sandbox pools open their sockets some time after the start, so the count is taken now.
    let before = held(pid);
    for _ in 0..3 {
        let id = make(base, &json!({"prompt": first_title}));
        visit(&when(base, &id, "ready"), "GET /", &[], &Value::Null);
        delete(base, &format!("{ALL}/{id}"));
    }
    until("the server holds nothing of them", || held(pid) <= before);
    assert_eq!(
        shell(
            &fixture.server.data(),
            "find workspaces -type f ! -name '*.cast'"
        ),
        ""
    );
}

#[test]
fn an_app_is_served_only_on_its_own_host_and_gets_no_gavel_credentials() {
    let fixture = WorkspaceFixture::with(
        &[(
            "profiles/left.toml",
            "command = ['sh', '-c', 'trap \"\" HUP; python3 app.py &']\nport = 4000\nsigned = true",
        )],
        &[],
    );
    let app = when(
        fixture.url(),
        &make(
            fixture.url(),
            &json!({"profile": "left", "files": [{"name": "app.py", "content": MIRROR}]}),
        ),
        "ready",
    );
    let (origin, token) = app["url"].as_str().unwrap().split_once("/?").unwrap();
    assert_eq!(visit(&app, "GET /", &[], &Value::Null).status, 403);
    assert!(
        shell(
            fixture.dir.path(),
            &format!("curl --noproxy '*' -fsLb '' {}", app["url"])
        )
        .contains("x-forwarded-proto: http")
    );
    let cookies = format!("gavel_session=s; own=1; {token}");
    let body = json!("x".repeat(1 << 20));
    let seen = visit(
        &app,
        "POST /",
        &[("cookie", &cookies), ("x-forwarded-for", "made.up")],
        &body,
    );
    assert!(
        [
            "cookie: own=1\n",
            "x-forwarded-for: 127.0.0.1\n",
            &body.to_string()
        ]
        .iter()
        .all(|it| seen.text.contains(it)),
        "{:.500}",
        seen.text
    );
    assert_eq!(seen.header("set-cookie"), Some("a=b; Path=/"));
    for host in [
        "localhost",
        &format!("{}.example.org", app["id"].as_str().unwrap()),
        &format!("{}.localhost", fixture.shell("shell").id),
    ] {
        assert_eq!(
            ask(
                &format!("http://127.0.0.1:{}", origin.rsplit(':').next().unwrap()),
                "GET /",
                &[("host", host)],
                &Value::Null
            )
            .status,
            404
        );
    }
    post(fixture.url(), ALL, &json!({}), &[("origin", origin)]).refused(403, "forbidden_origin");
    let empty = make(fixture.url(), &json!({"profile": "left"}));
    assert_eq!(
        when(fixture.url(), &empty, "ended")["message"],
        "its command left no app that listens on $PORT (4000): python3: can't open file \
         '/work/app.py': [Errno 2] No such file or directory"
    );
}

/// Sockets, terminals and recordings that a process has open.
fn held(pid: u32) -> u32 {
    shell(
        "/".as_ref(),
        &format!("ls -l /proc/{pid}/fd | grep -c 'socket:\\|ptmx\\|cast'"),
    )
    .parse::<u32>()
    .unwrap()
}
