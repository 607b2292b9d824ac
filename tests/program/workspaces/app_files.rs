//! The files of apps: what visitors get, and what owners download and upload.

use serde_json::{Value, json};

use super::app_failures::{page, start};
use super::{WorkspaceFixture, shell};
use crate::common::http::{ask, delete, get};
use crate::common::server::GAVEL;
use crate::common::tasks::panic_after_start;
use crate::common::workspaces::{ALL, make, visit, when};

const HIDDEN: [&str; 6] = [
    "/.env",
    "/.git/config",
    "/%2Eenv",
    "/docs%2f.key",
    "/docs/../.env",
    "/.git/",
];

fn check_absent(app: &Value, paths: &[&str]) {
    for path in paths {
        let response = visit(app, &format!("GET {path}"), &[], &Value::Null);
        assert_eq!(response.status, 404, "{path}");
    }
}

#[test]
fn static_site_serves_index_html_for_deep_links_and_404_for_dotfiles() {
    panic_after_start("apps workspace-updates");
    let own = "serve = ['python3', '/tmp/gavel/serve.py']\nfiles = ['serve.py']\nport = 3000";
    let fixture = WorkspaceFixture::with(&[("profiles/own.toml", own)], &[]);
    shell(
        fixture.repository().as_ref(),
        "mkdir docs linked .well-known
        for name in index.html about.html docs/index.html docs/.key .env .well-known/a; do printf $name >$name; done
        ln -s .env link; ln -s ../.env linked/index.html; ln -s /tmp/gavel outside
        git add -f .; git commit -qm two",
    );
    let ready = |mut body: Value| {
        body["repositoryUrl"] = json!(fixture.repository());
        when(fixture.url(), &make(fixture.url(), &body), "ready")
    };
    let site = ready(json!({"profile": "own"}));
    check_absent(&site, &HIDDEN);
    check_absent(
        &site,
        &[
            "/link",
            "/linked/",
            "/linked/a",
            "/outside/serve.py",
            "/a.js",
            "/%00",
        ],
    );
    for (path, file) in [
        ("/users/7?tab=a.b", "index.html"),
        ("/docs/a/b/", "docs/index.html"),
        ("/about", "about.html"),
        ("/.well-known/a", ".well-known/a"),
    ] {
        assert_eq!(page(&site, path), file);
    }
    let dotted = visit(
        &site,
        "GET /users/j.doe",
        &[("accept", "text/html")],
        &Value::Null,
    );
    assert_eq!(dotted.text, "index.html");

    // This server would serve everything, so the proxy must refuse.
    let script = "python3 -m http.server -b 127.0.0.1 $PORT";
    let careless = ready(json!({"files": [{"name": "start.sh", "content": script}]}));
    check_absent(&careless, &HIDDEN);
    assert_eq!(page(&careless, "/.well-known/a"), ".well-known/a");

    let id = start(&fixture, &[("<b>.txt", ""), (".env", "")]);
    let listing = page(&when(fixture.url(), &id, "ready"), "/");
    assert!(
        listing.contains("&lt;b&gt;.txt") && !listing.contains(".env"),
        "{listing}"
    );
}

#[test]
fn the_owner_uploads_and_downloads_files() {
    let fixture = WorkspaceFixture::with(&[], &[]);
    let run = |script: &str| {
        let gavel = format!("gavel() {{ {GAVEL} \"$@\" --url {}; }}", fixture.url());
        shell(fixture.dir.path(), &format!("{gavel}; {script}"))
    };
    let url = run("mkdir -p site/node_modules; cd site; printf old >index.html
        truncate -s 11M node_modules/large; gavel app ./");
    let id = &url[7..43];
    let app = when(fixture.url(), id, "ready");
    run(&format!(
        "mkdir src node_modules; printf new >index.html; touch 'src/é b' src/.key .env node_modules/a
        gavel workspace upload {id} index.html src .env node_modules/a"
    ));
    assert_eq!(page(&app, "/"), "new");
    let list = "mkdir got; cd got; tar -xzf ../*.tar.gz; find . -type f | LC_ALL=C sort";
    assert_eq!(
        run(&format!("gavel workspace download {id:.6}; {list}")),
        format!("{id:.8}.tar.gz\n./.env\n./index.html\n./src/é b")
    );
    assert!(run(&format!("! gavel workspace download {id} 2>&1")).contains("exists"));

    let path = format!("{ALL}/{id}/files");
    let write = |name: &str| {
        let body = json!({"files": [{"name": name, "content": ""}]});
        ask(fixture.url(), &format!("PATCH {path}"), &[], &body).status
    };
    for name in ["../a", "/tmp/a", "index.html/a"] {
        assert!(matches!(write(name), 400 | 422), "{name}");
    }
    let files = ["index.html", "src"].map(|name| json!({"name": name, "content": "half"}));
    let refused = ask(
        fixture.url(),
        &format!("PATCH {path}"),
        &[],
        &json!({"files": files}),
    );
    assert_eq!((refused.status, &*page(&app, "/")), (400, "new"));
    delete(fixture.url(), &format!("{ALL}/{id}"));
    get(fixture.url(), &path).refused(409, "conflict");
    assert_eq!(write("a"), 409);
    assert!(run("! gavel app --repository repo 2>&1").contains("add a start.sh"));
    run("cd repo; echo page >index.html; git add .; git commit -qm page");
    assert!(run("gavel app --repository repo").starts_with("http"));
}

#[test]
fn server_side_sources_are_never_a_static_site() {
    let fixture = WorkspaceFixture::with(&[], &[]);
    let index = (
        "index.html",
        "<a href='lesson%201.c'></a><script src='gone.js'></script>",
    );
    let vite = ("package.json", r#"{"devDependencies": {"vite": "6"}}"#);
    let node = ("api/main.js", "require('http').createServer().listen(80)");
    let projects: [(&[_], _); 7] = [
        (&[(".env", "")], "has no files"),
        (&[("index.html", "\n")], "index.html is empty"),
        (&[("lib/shop.ex", "")], "cannot start lib/shop.ex"),
        (&[("bot.js", "")], "cannot start bot.js"),
        (&[index, ("login.php", "")], "login.php is server-side"),
        (&[index, node], "api/main.js is server-side"),
        (
            &[index, vite, ("web.py", "import bottle")],
            "web.py is server-side",
        ),
    ];
    for (files, cause) in projects {
        let end = when(fixture.url(), &start(&fixture, files), "ended");
        assert!(end["message"].as_str().unwrap().contains(cause), "{end}");
    }
    let files = [index, ("lesson 1.c", "linked"), ("keys.py", ""), ("db", "")];
    let site = when(fixture.url(), &start(&fixture, &files), "ready");
    assert_eq!(page(&site, "/lesson%201.c"), "linked");
    check_absent(&site, &["/keys.py", "/keys%2Epy?.html", "/db"]);
    let logs = site["logs"].to_string();
    assert!(
        logs.contains("db, keys.py") && logs.contains("gone.js"),
        "{logs}"
    );
}
