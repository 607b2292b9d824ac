//! Authenticated reads per second at one of two gateways, where each waits for the read barrier.
//! The baseline is a single server that answers the same request.

use std::path::Path;
use std::time::Duration;

use super::super::children::{Server, admin};
use super::super::figures::{Figure, Output, median};
use super::super::{http_load, problems};
use super::fixture::Fixture;

const CONNECTIONS: usize = 64;
const ROUNDS: usize = 5;
const ROUND: Duration = Duration::from_secs(3);

/// Uses its own topology, because the other parts need a cluster without accounts.
pub(super) async fn measure(output: &mut Output) -> anyhow::Result<()> {
    let fixture = Fixture::new(super::fixture::url(output)?).await?;
    let measured = compare(&fixture, ROUND / output.divisor).await;
    let removed = fixture.remove().await;
    output.show(&measured?).and(removed)
}

async fn compare(fixture: &Fixture, round: Duration) -> anyhow::Result<Figure> {
    let gateway = fixture.gateway("reads").await?;
    let _peer = fixture.gateway("peer").await?;
    let single_dir = fixture.dir("single")?;
    let gateway_dir = fixture.dir("reads")?;
    let measured = tokio::task::spawn_blocking(move || {
        problems::write_sum(&single_dir.join("problems"))?;
        let single = Server::gavel(&single_dir, &["pools.judging=false"])?;
        let [at_single, at_gateway] = [request(&single_dir)?, request(&gateway_dir)?];
        let load = |server: &Server, request: &[u8]| {
            http_load::run(server.address, request, 200, CONNECTIONS, round)
        };
        let mut baselines = Vec::new();
        let mut figures = Vec::new();
        // The first round warms both servers up.
        for number in 0..=ROUNDS {
            let baseline = load(&single, &at_single)?;
            let figure = load(&gateway, &at_gateway)?;
            if number > 0 {
                baselines.push(baseline.per_second);
                figures.push(figure.per_second);
            }
        }
        let baseline = median(&mut baselines);
        let figure = median(&mut figures);
        let case = format!("reads, {CONNECTIONS} connections");
        anyhow::Ok(Figure::new("cluster", case, "1/s", baseline, figure))
    });
    measured.await?
}

/// Creates an API key at the server below `dir`, and returns a request that reads a problem.
fn request(dir: &Path) -> anyhow::Result<Vec<u8>> {
    admin(dir, "init")?;
    let key = format!("Authorization: Bearer {}\r\n", admin(dir, "key add")?);
    let path = format!("/api/v1/problems/{}", problems::SUM);
    Ok(http_load::get_with(&path, &key))
}
