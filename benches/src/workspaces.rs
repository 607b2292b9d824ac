//! `workspaces`: terminals, apps, and the effect of workspaces on judging. `--part` selects one of
//! the three.

mod apps;
mod fixture;
mod judging;
pub(super) mod terminals;

use self::fixture::Fixture;
use crate::figures::Output;

pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let part = output.part.clone();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    for part in part
        .as_deref()
        .map_or(vec!["terminals", "apps", "judging"], |it| vec![it])
    {
        let fixture = Fixture::new()?;
        match part {
            "terminals" => runtime.block_on(terminals::run(&fixture, output))?,
            "apps" => runtime.block_on(apps::run(&fixture, output))?,
            "judging" => runtime.block_on(judging::run(&fixture, output))?,
            _ => anyhow::bail!("the parts are terminals, apps and judging"),
        }
    }
    Ok(())
}
