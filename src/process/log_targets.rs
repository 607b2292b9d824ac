//! Keeps log filters working that name modules as released versions did, such as `gavel::http`.

/// The paths of modules in 0.1.0 and in `0e0a293`. The first entry that matches is used.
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

/// The modules that log and have moved since `0e0a293`, with their current paths.
const REGROUPED: &[(&str, &str)] = &[
    ("actors::event_log", "store::event_log"),
    ("actors::janitor::guard", "store::retention_guard"),
    ("actors::store", "store"),
    ("actors::supervision", "supervision"),
    (
        "cluster::stream_log::standing",
        "cluster::stream_log::summary",
    ),
    ("gavel_server::amqp::wire", "gavel_server::amqp::link"),
    (
        "gavel_server::system::keeping",
        "gavel_server::system::storage",
    ),
    ("gavel_service::audit", "gavel_service::operations::audit"),
    ("gavel_service::canary", "gavel_service::operations::canary"),
    (
        "gavel_service::contest_files",
        "gavel_service::contests::contest_files",
    ),
    (
        "gavel_service::maintenance",
        "gavel_service::operations::maintenance",
    ),
    (
        "gavel_service::rejudgings",
        "gavel_service::jury::rejudgings",
    ),
    (
        "gavel_service::statements",
        "gavel_service::problems::statements",
    ),
];

/// The modules of the store that log and have moved since `83e43fd`.
const STORE_FOLDERS: &[(&str, &str)] = &[
    ("store::ballast", "store::database::ballast"),
    ("store::codec", "store::schema::codec"),
    ("store::commits", "store::records::commits"),
    ("store::compaction", "store::database::compaction"),
    ("store::damage", "store::recovery::damage"),
    ("store::decisions", "store::queries::decisions"),
    ("store::excuses", "store::writer::interruptions"),
    ("store::fold", "store::writer::fold"),
    ("store::groups", "store::schema::groups"),
    ("store::heads", "store::queries::heads"),
    ("store::opening", "store::database::open"),
    ("store::reads", "store::queries::reads"),
    ("store::record_sets", "store::records::record_sets"),
    ("store::retention_guard", "store::retention::guard"),
    ("store::snapshot", "store::replica::snapshot"),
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
    for moves in [REGROUPED, STORE_FOLDERS] {
        let added = moves
            .iter()
            .flat_map(|(old, new)| regrouped(&directives, old, new));
        // A later directive replaces one with the same target, so the user's own come last.
        directives = [added.collect(), directives].concat();
    }
    directives.join(",")
}

/// Returns the directives that give the module `new` the levels that it had as `old`.
fn regrouped(directives: &[String], old: &str, new: &str) -> Vec<String> {
    let parts = directives
        .iter()
        .map(|it| it.split_at(it.find(['[', '=']).unwrap_or(it.len())));
    let parents = parts.filter(|(target, _)| !target.is_empty() && old.starts_with(target));
    let inherited = parents
        .max_by_key(|(target, _)| target.len())
        .map(|(_, level)| level);
    let inside = directives.iter().filter_map(|it| it.strip_prefix(old));
    inherited
        .into_iter()
        .chain(inside)
        .map(|rest| format!("{new}{rest}"))
        .collect()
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
    fn filters_follow_modules_into_other_crates() {
        for (filter, target, expected) in [
            ("actors=debug", "store::writer", true),
            ("actors::store=warn,actors=debug", "store::writer", false),
            ("actors::store::writer=debug", "store::writer", true),
            ("actors::store::writer=debug", "store::index", false),
            ("store=warn,actors=debug", "store::index", false),
            ("actors::janitor=debug", "store::retention::guard", true),
            (
                "store::compaction=debug",
                "store::database::compaction",
                true,
            ),
            ("actors::judge=debug", "supervision::root", false),
            (
                "gavel::contests=debug",
                "gavel_service::contests::contest_files",
                true,
            ),
        ] {
            assert_eq!(logs_debug(filter, target), expected, "{filter} {target}");
        }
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
