//! `restart`: the CPU time of a restart with 3,000 unchanged problems. The baseline is a restart
//! with a tenth of them.

use std::path::Path;

use actors::problems::{ProblemLibrary, StagedPackage, VersionState};
use supervision::clock::wall_now;

use super::children::Server;
use super::figures::{Figure, Output, median};
use super::idle::cpu_ms;
use super::problems;

const PROBLEMS: u32 = 3_000;
const ROUNDS: usize = 5;

/// Stores a number of problems for the server whose files are below a directory.
type Fill = fn(&Path, u32) -> anyhow::Result<()>;

/// Measures problems in a configured directory, and uploaded ones.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let count = PROBLEMS / output.divisor.pow(2);
    let kinds: [(&str, Fill); 2] = [("configured", configure), ("uploaded", upload)];
    for (kind, fill) in kinds {
        let few = tempfile::tempdir()?;
        let many = tempfile::tempdir()?;
        for (dir, count) in [(&few, count / 10), (&many, count)] {
            fill(dir.path(), count)?;
            start(dir.path())?;
        }
        let mut baselines = Vec::new();
        let mut figures = Vec::new();
        for _ in 0..ROUNDS.div_ceil(output.divisor as usize) {
            baselines.push(start(few.path())?);
            figures.push(start(many.path())?);
        }
        let baseline = median(&mut baselines);
        let figure = median(&mut figures);
        let case = format!("{count} {kind} problems");
        output.show(&Figure::new("restart", case, "ms", baseline, figure))?;
    }
    Ok(())
}

/// Returns the CPU time that a server uses until it is ready.
fn start(dir: &Path) -> anyhow::Result<f64> {
    let server = Server::gavel(dir, &[])?;
    cpu_ms(server.pid())
}

fn configure(dir: &Path, count: u32) -> anyhow::Result<()> {
    let dir = dir.join("problems");
    (0..count).try_for_each(|it| problems::write(&dir, &format!("p{it}"), problems::SUM_TESTCASES))
}

fn upload(dir: &Path, count: u32) -> anyhow::Result<()> {
    let data = dir.join("data");
    let library = ProblemLibrary::load(Vec::new(), &data);
    library.enable_uploads(&data.join("packages"))?;
    for number in 0..count {
        let id = format!("p{number}");
        let incoming = library.create_staging_dir()?;
        problems::write(incoming.path(), &id, problems::SUM_TESTCASES)?;
        let staged = StagedPackage::read(&incoming, &id.as_str().into())?;
        let key = (staged.package.id.clone(), staged.package.hash);
        library.store_and_hold(&incoming, &key)?;
        library.merge_newer_entries(
            &vec![library.next_inventory_entry(key, VersionState::Uploaded, wall_now())].into(),
        );
        library.reconcile_versions()?;
    }
    Ok(())
}
