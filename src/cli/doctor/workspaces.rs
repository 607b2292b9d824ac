//! Checks what races, agents and apps need.

use gavel_config::model::Config;

use super::report::{Finding, Health};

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
    let mut all = Vec::new();
    for offer in offers {
        let name = format!("profile {}", offer.name);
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
