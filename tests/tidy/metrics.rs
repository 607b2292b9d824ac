//! The code, the catalogue of metrics and the reference agree, and every alert is tested and
//! documented.

use std::collections::BTreeSet;
use std::fs;

use super::tree::{root, shipped, sources};

const CATALOGUE: &str = "api/src/metrics/catalogue.txt";

fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).expect(path)
}

/// Splits a line of the catalogue into type, name, labels and help.
fn entry(line: &str) -> Option<[&str; 4]> {
    let (kind, rest) = line.split_once(' ').filter(|it| it.0 != "#")?;
    let (series, help) = rest.split_once(' ')?;
    let (name, labels) = series.split_once('{').unwrap_or((series, ""));
    Some([kind, name, labels.trim_end_matches('}'), help])
}

#[test]
fn the_catalogue_has_exactly_the_metrics_of_the_code() {
    let catalogue = read(CATALOGUE);
    let sources = sources();
    let lines = shipped(&sources).into_iter().flat_map(|it| it.code());
    let code = String::from_iter(lines.map(|(_, line)| line.trim()));
    let mut listed = BTreeSet::new();
    let mut breaches = Vec::new();
    for [kind, name, ..] in catalogue.lines().filter_map(entry) {
        // Histograms without buckets are exported as summaries.
        listed.insert((if kind == "summary" { "histogram" } else { kind }, name));
        if !code.contains(&format!("\"{name}\"")) {
            breaches.push(format!("{name} is not in the code"));
        }
    }
    for kind in ["counter", "gauge", "histogram"] {
        for call in code.split(&format!("{kind}!(\"")).skip(1) {
            let name = call.split('"').next().unwrap_or_default();
            if !listed.contains(&(kind, name)) {
                breaches.push(format!("{kind} {name} is not listed"));
            }
        }
    }
    super::report(CATALOGUE, &breaches);
}

/// Generates the tables of the reference.
pub(super) fn sections() -> String {
    let mut fresh = String::new();
    for line in read(CATALOGUE).lines() {
        if let Some(heading) = line.strip_prefix("# ") {
            fresh += &format!("\n## {heading}\n\n| Metric | Type | Labels | Meaning |\n");
            fresh += "|---|---|---|---|\n";
        } else if let Some([kind, name, labels, help]) = entry(line) {
            let labels = labels.replace(',', ", ");
            fresh += &format!("| `{name}` | {kind} | {labels} | {help} |\n");
        }
    }
    fresh
}

#[test]
fn every_alert_is_tested_and_documented() {
    let rules = read("deploy/monitoring/alerts.yaml");
    let tests = read("deploy/monitoring/alerts.test.yaml");
    let guide = read("docs/operate/monitoring.md");
    let alerts = Vec::from_iter(
        rules
            .lines()
            .filter_map(|it| it.trim().strip_prefix("- alert: ")),
    );
    assert!(!alerts.is_empty());
    for alert in alerts {
        let firing = format!("alertname: {alert}\n        exp_alerts:\n");
        assert!(tests.contains(&firing), "no test makes {alert} fire");
        assert!(
            guide.contains(&format!("`{alert}`")),
            "the guide lacks {alert}"
        );
    }
}
