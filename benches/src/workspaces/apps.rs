//! Apps of the bundled profile. The baseline is the profile's server outside a sandbox.

use std::net::{SocketAddr, TcpListener};
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use serde_json::json;

use super::fixture::{Fixture, figure, tree_mib};
use crate::figures::{Output, median, percentile};
use crate::http_load::Connection;

struct Direct(Child, SocketAddr);

pub(super) async fn run(fixture: &Fixture, output: &mut Output) -> anyhow::Result<()> {
    let page = "<p>A page.</p>".repeat(100);
    let count = 50 / output.divisor;
    std::fs::write(fixture.dir.path().join("index.html"), &page)?;
    let body = json!({"files": [{"name": "index.html", "content": page}]});
    let direct = Direct::start(fixture)?;
    let host = fixture.app(&body).await?;
    let before = tree_mib(fixture.gavel.pid());
    for _ in 0..count {
        fixture.app(&body).await?;
    }
    output.show(&figure(
        format!("{count} idle apps, memory each"),
        "MiB",
        tree_mib(direct.0.id()),
        (tree_mib(fixture.gavel.pid()) - before) / f64::from(count),
    ))?;

    let listener = SocketAddr::from((
        [127, 0, 0, 1],
        host.rsplit_once(':').context("no port")?.1.parse()?,
    ));
    let request = format!("GET / HTTP/1.1\r\nHost: {host}\r\n\r\n");
    for (case, is_kept) in [
        ("a request through the port", true),
        ("the same on a new connection", false),
    ] {
        let mut open = [None, None];
        let mut times = [Vec::new(), Vec::new()];
        for at in (0..4000 / output.divisor as usize).map(|it| it % 2) {
            tokio::time::sleep(Duration::from_micros(1)).await;
            let began = Instant::now();
            let mut connection = match open[at].take() {
                Some(kept) => kept,
                None => Connection::open([direct.1, listener][at]).await?,
            };
            ensure!(
                connection.ask(request.as_bytes()).await?.1 == page.as_bytes(),
                "another page came"
            );
            times[at].push(began.elapsed().as_secs_f64() * 1e6);
            open[at] = is_kept.then_some(connection);
        }
        output.show(
            &figure(case, "us", median(&mut times[0]), median(&mut times[1]))
                .with_p99(percentile(&mut times[1], 0.99)),
        )?;
    }
    Ok(())
}

impl Direct {
    fn start(fixture: &Fixture) -> anyhow::Result<Self> {
        let free = TcpListener::bind("127.0.0.1:0")?.local_addr()?;
        let mut python = Command::new("/usr/bin/python3");
        python
            .args(["-c", include_str!("../../../workspaces/profiles/serve.py")])
            .env("PORT", free.port().to_string());
        Ok(Self(python.current_dir(fixture.dir.path()).spawn()?, free))
    }
}

impl Drop for Direct {
    fn drop(&mut self) {
        self.0.kill().and_then(|()| self.0.wait()).ok();
    }
}
