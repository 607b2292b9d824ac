//! Checks that contestants cannot read testcases or submissions through the host directories that a
//! sandbox backend mounts.

use std::path::{Path, PathBuf};

use super::layers::{ConfigError, ConfigErrors};
use super::model::Config;

/// Checks the package and data directories against the directories visible in sandboxes, after
/// resolving symlinks. That includes the places that packages may link to.
///
/// # Errors
/// Returns an error, with the line to change, for each directory that is visible in a sandbox.
pub fn check_answers_are_hidden(config: &Config, shown: &[PathBuf]) -> Result<(), ConfigErrors> {
    let paths = &config.paths;
    let problems = paths.problems.iter().flat_map(|path| with_links(path));
    let linked = paths.linked.iter().cloned();
    let exposed = problems
        .map(|path| ("paths.problems", path))
        .chain(linked.map(|path| ("paths.linked", path)))
        .chain([("paths.data", paths.data.clone())])
        .filter_map(|(key, path)| {
            let real = real(&path);
            let tree = shown.iter().find(|tree| real.starts_with(tree))?;
            let problem = format!(
                "{} is inside {}, which is visible in sandboxes, so contestants could read the answers; move it elsewhere",
                real.display(),
                tree.display()
            );
            Some(ConfigError {
                key: key.to_owned(),
                source: config.places.place(key).to_owned(),
                problem,
            })
        });
    let exposed: Vec<ConfigError> = exposed.collect();
    if exposed.is_empty() {
        Ok(())
    } else {
        Err(ConfigErrors(exposed))
    }
}

/// Returns a directory of packages, and the packages in it that are symlinks.
fn with_links(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    let paths = entries.map(|entry| entry.path());
    let links = paths.filter(|path| path.is_symlink() && path.is_dir());
    std::iter::once(directory.to_owned()).chain(links)
}

/// Resolves symlinks in the part of `path` that exists, and appends the remainder.
fn real(path: &Path) -> PathBuf {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let there = path
        .ancestors()
        .find_map(|above| Some((above.canonicalize().ok()?, path.strip_prefix(above).ok()?)));
    there.map_or_else(|| path.clone(), |(real, rest)| real.join(rest))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layers::{ConfigSources, load};

    #[test]
    fn problem_and_data_paths_visible_in_sandboxes_are_refused() {
        let dir = tempfile::tempdir().unwrap();
        let top = dir.path().canonicalize().unwrap();
        let shown = [top.join("usr/share"), top.join("opt/toolchain")];
        std::fs::create_dir_all(&shown[0]).unwrap();
        std::fs::create_dir(top.join("srv")).unwrap();
        std::os::unix::fs::symlink(&shown[0], top.join("link")).unwrap();
        let check = |problems: &str, data: &str, linked: &str, expected: &[&str]| {
            let file = top.join("gavel.toml");
            let below = |path: &str| top.join(path).display().to_string();
            let problems = below(problems);
            let data = below(data);
            let linked = below(linked);
            let text =
                format!("[paths]\nproblems = ['{problems}']\ndata = '{data}'\nlinked = '{linked}'");
            std::fs::write(&file, text).unwrap();
            let sources = ConfigSources {
                file: Some(file),
                ..ConfigSources::default()
            };
            let ConfigErrors(found) = check_answers_are_hidden(&load(&sources).unwrap(), &shown)
                .err()
                .unwrap_or(ConfigErrors(Vec::new()));
            let found = found.iter().map(|error| {
                let line = error.source.rsplit('/').next().unwrap();
                format!("{} {line}", error.key)
            });
            assert_eq!(found.collect::<Vec<_>>(), expected, "{problems} {data}");
        };
        let problems = "paths.problems gavel.toml:2";
        let data = "paths.data gavel.toml:3";
        check("srv/problems", "var/gavel", "srv", &[]);
        check("usr/shared", "usr", "srv", &[]);
        check("usr/share", "var", "srv", &[problems]);
        check("usr/share/no/such", "link/data", "srv", &[problems, data]);
        check("usr/share/../../srv", "srv/../usr/share/x", "srv", &[data]);
        check("srv", "var", "link/tests", &["paths.linked gavel.toml:4"]);
        std::os::unix::fs::symlink(&shown[0], top.join("srv/package")).unwrap();
        check("srv", "var", "srv", &[problems]);
    }
}
