//! Keeps log filters working that name modules as version 0.1.0 did, such as `gavel::http=debug`.

/// The old and the current paths of modules. The first entry that matches is used.
const MOVED: [(&str, &str); 17] = [
    ("gavel::amqp", "gavel_server::amqp"),
    ("gavel::config", "gavel_config"),
    ("gavel::contests", "gavel_service::contest_files"),
    ("gavel::http::foreign", "gavel_api::compat"),
    ("gavel::http::page", "gavel_api::web_ui"),
    ("gavel::http", "gavel_api"),
    ("gavel::process::renewed", "gavel_service::renewed"),
    (
        "gavel::process::service_manager",
        "gavel_server::service_manager",
    ),
    (
        "gavel::service::access::proofs",
        "gavel_service::access::authentication",
    ),
    ("gavel::service", "gavel_service"),
    ("gavel::system", "gavel_server::system"),
    ("gavel::verify", "gavel_server::verify"),
    (
        "cluster::publisher::telling",
        "cluster::publisher::background",
    ),
    ("sandboxes::docker::wall", "sandboxes::docker::backend"),
    ("sandboxes::microvm::wall", "sandboxes::microvm::backend"),
    ("sandboxes::native::wall", "sandboxes::native::backend"),
    ("workspaces::way_out", "workspaces::egress_proxy"), // released name
];

/// The groups into which the modules of `gavel::http` were sorted.
const API_GROUPS: [&str; 3] = ["v1", "ws", "middleware"];

/// Adds to each directive with an old target the same directive for the current one.
pub(super) fn with_current_names(filter: &str) -> String {
    let mut directives = Vec::new();
    for directive in filter.split(',') {
        directives.push(directive.to_owned());
        let moved = MOVED
            .iter()
            .find_map(|(old, new)| Some((*new, directive.strip_prefix(old)?)));
        let Some((new, rest)) = moved else { continue };
        directives.push(format!("{new}{rest}"));
        if new == "gavel_api" && rest.starts_with("::") {
            directives.extend(API_GROUPS.map(|group| format!("{new}::{group}{rest}")));
        }
    }
    directives.join(",")
}

#[cfg(test)]
mod tests {
    use tracing::Level;
    use tracing_subscriber::filter::Targets;

    use super::*;

    fn logs_debug(filter: &str, target: &str) -> bool {
        let targets: Targets = with_current_names(filter).parse().unwrap();
        targets.would_enable(target, &Level::DEBUG)
    }

    #[test]
    fn old_filters_select_the_same_modules() {
        let guard = "gavel_api::middleware::guard";
        assert!(logs_debug("gavel=debug", guard));
        assert!(logs_debug("info,gavel::http=debug", guard));
        assert!(logs_debug("info,gavel::http::guard=debug", guard));
        assert!(!logs_debug("info,gavel::http::uploads=debug", guard));
        assert!(!logs_debug("debug,gavel::http=warn", guard));
        assert!(logs_debug(
            "gavel::http::foreign::judge0=debug",
            "gavel_api::compat::judge0"
        ));
        assert!(logs_debug(
            "gavel::service::webhooks=debug",
            "gavel_service::webhooks"
        ));
        assert!(!logs_debug("gavel::service=debug", "gavel_server::system"));
    }
}
