//! The guides to races and apps, with a mock model and a stand-in for the agent.

use crate::guides::Site;

/// The script starts the server, because a guide restarts it.
fn follow(guide: &str) {
    let data = tempfile::tempdir().unwrap();
    let cpu = *actors::pool::resources::allowed_cpus().last().unwrap();
    let script =
        format!("export GAVEL_WORKSPACES_CPUS={cpu}\n. \"$REPOSITORY/testdata/builders/guide.sh\"");
    Site::new("", data.path()).follow_with(guide, &script);
}

#[test]
fn the_agent_race_guide_prints_the_documented_output() {
    follow("workspaces/races.md");
}

#[test]
fn the_apps_guide_prints_the_documented_output() {
    follow("workspaces/apps.md");
}
