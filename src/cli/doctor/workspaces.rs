//! Checks what races, agents and apps need.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use gavel_config::model::Config;

use super::report::{Finding, Health};

/// The agent of the bundled profiles. npm can install it in a state in which it does not start.
const AGENT: &str = "claude";
const AGENT_FIX: &str = "install it again; npm 12 needs --allow-scripts=@anthropic-ai/claude-code";
const AGENT_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) fn findings(config: &Config) -> Vec<Finding> {
    let settings = &config.workspaces;
    if settings.roles.is_empty() || config.amqp.is_on() && !settings.host {
        return Vec::new();
    }
    let offers = match gavel_server::system::workspace_profiles(config) {
        Ok(offers) => offers,
        Err(error) => {
            let finding = Finding::new("profiles", Health::Missing, format!("{error:#}"));
            return vec![finding.with_fix("correct the file in workspaces.profiles")];
        }
    };
    // This fails only where reading the profiles has failed above.
    let agent =
        gavel_server::system::find_program_needed_by_profiles(config, AGENT).unwrap_or_default();
    let broken_agent = agent.and_then(|it| Some((it.profiles, try_agent(&it.path).err()?)));
    let mut all = Vec::new();
    for offer in offers {
        let name = format!("profile {}", offer.name);
        if let Some((profiles, error)) = &broken_agent
            && profiles.contains(&offer.name)
        {
            let detail = format!("{AGENT} --version failed: {error:#}");
            all.push(Finding::new(name, Health::Off, detail).with_fix(AGENT_FIX));
            continue;
        }
        let absent = offer
            .missing
            .iter()
            .map(|it| format!("{it} is not installed"));
        let lacks = Vec::from_iter(absent.chain(offer.unavailable)).join("; ");
        all.push(match (lacks.is_empty(), offer.missing.is_empty()) {
            (true, _) => Finding::new(name, Health::Ok, offer.description),
            (false, true) => Finding::new(name, Health::Off, lacks),
            (false, false) => Finding::new(name, Health::Off, lacks)
                .with_fix("install it, and add its directory to workspaces.tools"),
        });
    }
    if settings.registries.is_empty() {
        let detail = "races and apps cannot install dependencies";
        let finding = Finding::new("package registries", Health::Off, detail);
        all.push(finding.with_fix("set workspaces.registries to all, or to your mirrors"));
    }
    all
}

/// Asks the agent for its version. Like a workspace, it gets an empty home and no secrets.
fn try_agent(program: &Path) -> anyhow::Result<()> {
    let home = tempfile::tempdir().context("failed to create a temporary directory")?;
    let log = home.path().join("output");
    let output = std::fs::File::create(&log)?;
    let mut path = program.parent().unwrap_or(program).as_os_str().to_owned();
    path.push(":");
    path.push(std::env::var_os("PATH").unwrap_or_default());
    let mut child = Command::new(program)
        .arg("--version")
        .env_clear()
        .env("PATH", path)
        .env("HOME", home.path())
        .stdin(Stdio::null())
        .stdout(output.try_clone()?)
        .stderr(output)
        .spawn()?;
    let deadline = Instant::now() + AGENT_TIMEOUT;
    let status = loop {
        if let Some(status) = child.try_wait()? {
            break status;
        }
        if Instant::now() > deadline {
            child.kill()?;
            child.wait()?;
            bail!("it did not exit within {} s", AGENT_TIMEOUT.as_secs());
        }
        std::thread::sleep(Duration::from_millis(20));
    };
    if status.success() {
        return Ok(());
    }
    let printed = std::fs::read(&log)?;
    let printed = String::from_utf8_lossy(&printed);
    match printed.lines().find(|line| !line.trim().is_empty()) {
        Some(line) => bail!("{:.200}", line.trim()),
        None => bail!("{status}"),
    }
}
