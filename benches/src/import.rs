//! `import`: the time from uploading a standard Polygon package until its tests are built and the
//! problem is in use. The baseline is a shell script that runs the same commands in turn.

mod package;

use std::io::Cursor;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use anyhow::{anyhow, ensure};
use judging::packages::{AllowedDeviations, list_package_entries, pack};

use super::children::Server;
use super::figures::{Figure, Output, median};

const ROUNDS: u32 = 3;
const TESTS: u32 = 40;

/// Measures the script and the upload, alternating. Every round has new sources.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let configured = std::env::var_os("GAVEL_JUDGING_TESTLIB").map(PathBuf::from);
    let testlib = actors::judge::locate_testlib(configured.as_deref())
        .map_err(|why| anyhow!("{why}; set GAVEL_JUDGING_TESTLIB=$(deploy/testlib)"))?;
    let dir = tempfile::tempdir()?;
    let gavel = Server::gavel(dir.path(), &["languages.only=cpp"])?;
    if output.divisor == 1 {
        super::idle::wait_for_self_tests(&gavel)?;
    }
    let tests = TESTS / output.divisor;
    let mut baselines = Vec::new();
    let mut figures = Vec::new();
    for round in 0..ROUNDS.div_ceil(output.divisor) {
        let name = format!("inversions{round}");
        let root = dir.path().join(&name);
        package::write(&root, &name, &testlib, tests)?;
        let mut archive = Cursor::new(Vec::new());
        pack(
            &list_package_entries(&root, &AllowedDeviations::default())?,
            &name,
            &mut archive,
        )?;
        super::idle::await_rest(&gavel, output)?;
        baselines.push(run_script(&root, &package::script(tests))?);
        figures.push(upload(&gavel, archive.get_ref())?);
    }
    let baseline = median(&mut baselines);
    let figure = median(&mut figures);
    output.show(&Figure::new(
        "import",
        "standard Polygon package",
        "ms",
        baseline,
        figure,
    ))
}

fn run_script(root: &Path, script: &str) -> anyhow::Result<f64> {
    let begin = Instant::now();
    let mut shell = Command::new("sh");
    let status = shell.args(["-ec", script]).current_dir(root).status()?;
    ensure!(status.success(), "the baseline script failed: {status}");
    Ok(begin.elapsed().as_secs_f64() * 1e3)
}

fn upload(gavel: &Server, archive: &[u8]) -> anyhow::Result<f64> {
    let begin = Instant::now();
    let request = ureq::post(format!("http://{}/api/v1/problems", gavel.address));
    let request = request.config().http_status_as_error(false).build();
    let mut response = request.content_type("application/zip").send(archive)?;
    let text = response.body_mut().read_to_string()?;
    let is_complete = response.status() == 201 && !text.contains("skipped");
    ensure!(is_complete, "the import did not complete: {text}");
    Ok(begin.elapsed().as_secs_f64() * 1e3)
}
