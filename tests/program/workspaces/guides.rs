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
fn the_guide_to_a_race_of_agents_works() {
    follow("workspaces/races.md");
}

#[test]
fn the_guide_to_a_prompt_a_follow_up_and_a_restart_works() {
    follow("workspaces/apps.md");
}
