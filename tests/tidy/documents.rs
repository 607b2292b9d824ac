//! Checks the manual (README.md and the pages under docs/) against itself and the tree: line
//! lengths, links, anchors, file names, search terms and the table of bundled packages.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use super::report;
use super::tree::{Source, root, sources, tracked_paths};

const README: &str = "README.md";
const INDEX: &str = "docs/README.md";

fn is_of_the_manual(path: &str) -> bool {
    [README, "CONTRIBUTING.md", "SECURITY.md"].contains(&path)
        || (path.starts_with("docs/") && path.ends_with(".md"))
}

/// The pages of the manual, by path.
fn manual() -> BTreeMap<String, String> {
    let pages = markdown().into_iter();
    pages.filter(|(path, _)| is_of_the_manual(path)).collect()
}

/// Every Markdown file of ours, by path. Those of problem packages belong to their packages.
fn markdown() -> BTreeMap<String, String> {
    let is_ours = |path: &str| {
        path.ends_with(".md")
            && !["testdata/problems/", "testdata/bad-packages/"]
                .iter()
                .any(|folder| path.starts_with(folder))
    };
    let ours = sources().into_iter().filter(|source| is_ours(&source.path));
    ours.map(|Source { path, text }| (path, text)).collect()
}

/// The lines outside of code blocks, with their numbers.
fn prose(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut is_code = false;
    text.lines().enumerate().filter_map(move |(index, line)| {
        let is_fence = line.trim_start().starts_with("```");
        is_code ^= is_fence;
        (!is_code && !is_fence).then_some((index + 1, line))
    })
}

/// The code spans of a line.
fn spans(line: &str) -> impl Iterator<Item = &str> {
    line.split('`').skip(1).step_by(2)
}

/// A line without its code spans, in which brackets are no links.
fn without_spans(line: &str) -> String {
    line.split('`').step_by(2).collect()
}

/// Where the links of a line lead.
fn targets(line: &str) -> Vec<String> {
    let line = without_spans(line);
    let targets = line.split("](").skip(1);
    targets
        .filter_map(|rest| Some(rest.split_once(')')?.0.to_owned()))
        .collect()
}

/// The id that GitHub gives a heading: small letters, a hyphen for each space, no other punctuation
/// than hyphens and underscores.
fn anchor(heading: &str) -> String {
    let mut text = String::new();
    // Of a link only its text counts.
    for (index, part) in heading.split("](").enumerate() {
        let part = if index == 0 {
            part
        } else {
            part.split_once(')').map_or(part, |(_, rest)| rest)
        };
        text += part;
    }
    let kept = |letter: &char| letter.is_alphanumeric() || " -_".contains(*letter);
    let lower = text.trim().to_lowercase();
    lower
        .chars()
        .filter(kept)
        .collect::<String>()
        .replace(' ', "-")
}

/// The ids of all headings of a page; a repeated one has a number.
fn anchors(text: &str) -> BTreeSet<String> {
    let mut seen: BTreeMap<String, usize> = BTreeMap::new();
    let headings = prose(text).filter_map(|(_, line)| {
        let heading = line.trim_start_matches('#');
        (heading.len() < line.len() && heading.starts_with(' ')).then(|| anchor(heading))
    });
    let numbered = headings.map(|id| {
        let times = seen.entry(id.clone()).or_default();
        *times += 1;
        match *times {
            1 => id,
            times => format!("{id}-{}", times - 1),
        }
    });
    numbered.collect()
}

/// The path from the root that a link in `page` leads to, and its anchor. `None` for what lies
/// outside of the tree.
fn resolve(page: &str, target: &str) -> Option<(String, Option<String>)> {
    if target.contains("://") || target.starts_with("mailto:") {
        return None;
    }
    let (path, anchor) = match target.split_once('#') {
        Some((path, anchor)) => (path, Some(anchor.to_owned())),
        None => (target, None),
    };
    if path.is_empty() {
        return Some((page.to_owned(), anchor));
    }
    let mut parts: Vec<&str> = page.split('/').collect();
    parts.pop();
    for part in path.trim_end_matches('/').split('/') {
        match part {
            "." => {}
            ".." => drop(parts.pop()),
            part => parts.push(part),
        }
    }
    Some((parts.join("/"), anchor))
}

#[test]
fn anchors_have_the_form_that_github_gives_them() {
    let check = |heading: &str, expected: &str| assert_eq!(anchor(heading), expected, "{heading}");
    check(" The command line", "the-command-line");
    check(" `judging/`: the rules", "judging-the-rules");
    check(" Celery & CloudEvents", "celery--cloudevents");
    check(" What's a [pool](sandboxes.md#pools)?", "whats-a-pool");
    let repeated = anchors("# One\n## Two\n```\n# no heading\n```\n## Two\n");
    let expected = ["one", "two", "two-1"].map(str::to_owned);
    assert_eq!(repeated, BTreeSet::from(expected));
}

#[test]
fn prose_is_wrapped_at_100_columns() {
    let mut breaches = Vec::new();
    let generated = [
        "commands",
        "configuration",
        "errors",
        "languages",
        "metrics",
        "routes",
    ]
    .map(|it| format!("docs/reference/{it}.md"));
    for (path, text) in manual().into_iter().filter(|it| !generated.contains(&it.0)) {
        let wide = prose(&text).filter(|(_, line)| {
            let can_be_wrapped = !line.starts_with('|') && line.trim().contains(' ');
            can_be_wrapped && line.chars().count() > 100
        });
        breaches.extend(wide.map(|(number, _)| format!("{path}:{number}")));
    }
    report("wrap prose at 100 columns", &breaches);
}

#[test]
fn common_search_terms_lead_to_a_heading() {
    let pages = manual();
    for (term, page) in [
        ("api-key", "operate/access"),
        ("cors", "integrate/http"),
        ("jwt", "reference/jwt"),
        ("timeout", "integrate/http"),
        ("rate-limit", "integrate/http"),
        ("reverse-proxy", "operate/production"),
        ("backup", "operate/backups"),
    ] {
        let headings = anchors(&pages[&format!("docs/{page}.md")]);
        assert!(
            headings.iter().any(|it| it.contains(term)),
            "{term} in {page}"
        );
    }
}

#[test]
fn links_and_their_anchors_lead_somewhere() {
    let pages = markdown();
    let mut breaches = Vec::new();
    for (page, text) in &pages {
        for (number, line) in prose(text) {
            for target in targets(line) {
                let Some((path, anchor)) = resolve(page, &target) else {
                    continue;
                };
                let is_there = match (anchor, pages.get(&path)) {
                    (Some(anchor), Some(text)) => anchors(text).contains(&anchor),
                    (Some(_), None) => false,
                    (None, _) => root().join(&path).exists(),
                };
                if !is_there {
                    breaches.push(format!("{page}:{number}: {target}"));
                }
            }
        }
    }
    report("a link leads to a file and a heading that exist", &breaches);
}

#[test]
fn the_index_lists_every_page() {
    let pages = manual();
    let links = prose(&pages[INDEX]).flat_map(|(_, line)| targets(line));
    let listed: BTreeSet<_> = links
        .filter_map(|it| Some(resolve(INDEX, &it)?.0))
        .collect();
    let lost = pages
        .keys()
        .filter(|page| *page != INDEX && !listed.contains(*page));
    report(
        "docs/README.md links to every page",
        &lost.cloned().collect::<Vec<_>>(),
    );
}

/// A path from the root is checked as it is; a Rust file may be named by the end of its path, as
/// pages do under the heading of its crate.
#[test]
fn the_manual_names_files_that_exist() {
    let tracked = tracked_paths();
    let tracked: Vec<&str> = tracked.iter().filter_map(|path| path.to_str()).collect();
    let top: BTreeSet<&str> = tracked
        .iter()
        .filter_map(|path| Some(path.split_once('/')?.0))
        .collect();
    let is_there = |path: &str| {
        // Data directories and backups have `store` and `contests` too.
        let from_the_root = path.split_once('/').is_some_and(|(first, rest)| {
            top.contains(first)
                && (rest.starts_with("src") || !["store", "contests"].contains(&first))
        });
        if from_the_root && root().join(path).exists() {
            return true;
        }
        // `.rs` alone is the extension.
        match path.ends_with(".rs") && path != ".rs" {
            true => tracked
                .iter()
                .any(|file| *file == path || file.ends_with(&format!("/{path}"))),
            false => !from_the_root,
        }
    };
    let mut breaches = Vec::new();
    for (page, text) in manual() {
        for (number, line) in prose(&text) {
            let paths = spans(line).filter(|span| !span.contains([' ', '<', '*', '{', '…']));
            let missing = paths.filter(|path| !is_there(path.trim_end_matches('/')));
            breaches.extend(missing.map(|path| format!("{page}:{number}: `{path}`")));
        }
    }
    report("the manual changes with the tree", &breaches);
}

/// Comments, scripts and messages send their readers to pages by path.
#[test]
fn pages_that_the_code_names_exist() {
    let pages = manual();
    let is_of_a_path = |letter: char| letter.is_ascii_alphanumeric() || "/._-#".contains(letter);
    let mut breaches = Vec::new();
    for source in sources() {
        for (number, line) in source.lines() {
            for (at, _) in line.match_indices("docs/") {
                let is_longer = line[..at].ends_with(is_of_a_path);
                let name = line[at..].split(|letter| !is_of_a_path(letter)).next();
                let name = name.unwrap_or_default().trim_end_matches('.');
                let (page, anchor) = name.split_once('#').unwrap_or((name, ""));
                if is_longer || !page.ends_with(".md") {
                    continue;
                }
                let text = pages.get(page);
                if !text.is_some_and(|text| anchor.is_empty() || anchors(text).contains(anchor)) {
                    breaches.push(format!("{}:{number}: {name}", source.path));
                }
            }
        }
    }
    report(
        "a page that is named exists, and so does its heading",
        &breaches,
    );
}

#[test]
fn the_manual_names_every_bundled_package_and_no_other() {
    const PAGE: &str = "testdata/README.md";
    let text = fs::read_to_string(root().join(PAGE)).expect("the page on packages is there");
    let table = text
        .split("\n## ")
        .find(|part| part.starts_with("Bundled packages\n"))
        .expect("the page has a section on the bundled packages");
    let named: BTreeSet<String> = table
        .lines()
        .filter_map(|line| line.strip_suffix(" |")?.rsplit_once(" | "))
        .flat_map(|(_, packages)| spans(packages))
        .map(str::to_owned)
        .collect();
    let there: BTreeSet<String> = fs::read_dir(root().join("testdata/problems"))
        .expect("the packages are there")
        .map(|entry| entry.expect("listed a moment ago"))
        .filter(|entry| entry.path().join("problem.yaml").is_file())
        .map(|entry| entry.file_name().to_string_lossy().into_owned())
        .collect();
    let breaches = named
        .symmetric_difference(&there)
        .map(|name| format!("testdata/problems/{name}"));
    report(
        "the table of bundled packages names each of them, and none that is not there",
        &breaches.collect::<Vec<_>>(),
    );
}
