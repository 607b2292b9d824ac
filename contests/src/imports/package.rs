//! Finds the files of an unpacked contest package (icpc/ccs-specs, "Contest Package Format"). The
//! older layout with `config/`, and a directory of problems beside `contest.yaml`, work too.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use judging::packages::{archives, is_package, plain};
use judging::spelling::{is_near_file_name, is_near_word};

use super::entries::{self, Entry};
use super::lists::{self, Names};
use super::{Import, ImportDiagnostics, ListedProblem, Overrides};
use crate::ProblemEntry;
use crate::logos::{self, Logo, MAX_LOGOS};
use crate::sheets::MAX_BYTES;

const EXTENSIONS: [&str; 3] = ["yaml", "yml", "json"];
/// How many directories may lie above `contest.yaml`, apart from `config/`.
const MAX_DEPTH: usize = 2;
const TEAM_COLUMNS: [&str; 8] = [
    "id",
    "icpc_id",
    "group_id",
    "name",
    "organization",
    "short_institution",
    "country",
    "organization_id",
];
const ACCOUNT_COLUMNS: [&str; 4] = ["type", "name", "username", "password"];

/// An unpacked package.
struct Package {
    /// The resolved directory that no link may leave.
    top: PathBuf,
    root: PathBuf,
}

impl Import {
    /// Reads the package in a directory. Blocks.
    #[must_use]
    pub fn of_package(dir: &Path, overrides: &Overrides) -> Self {
        let mut import = Self::default();
        let found = Package::open(dir, &mut import.notes);
        let Some((package, (file, bytes))) = found else {
            return import;
        };
        import.read_contest(&file, &bytes, overrides);
        import.read_problems(&package);
        import.read_teams(&package);
        let ids = import.teams.iter().filter_map(|it| it.body.id.clone());
        let by_number = ids.filter_map(|id| Some((id.parse().ok()?, id))).collect();
        let notes = &mut import.notes;
        let accounts = package.list(&["accounts"], &ACCOUNT_COLUMNS, notes);
        let accounts = accounts.into_iter();
        let accounts = accounts.filter_map(|it| lists::account(it, &by_number, notes));
        import.accounts = accounts.collect();
        import
    }

    fn read_problems(&mut self, package: &Package) {
        let listed = package.list(&["problems", "problemset"], &[], &mut self.notes);
        if !listed.is_empty() {
            self.problems = lists::problems(listed, &mut self.notes);
        }
        if let Some(name) = package.misnamed_problems_directory() {
            self.notes
                .ignored(&name, "the directory", "rename it to problems");
        }
        let present = package.problem_ids();
        if self.problems.is_empty() {
            self.problems.extend(present.iter().map(|id| ListedProblem {
                entry: ProblemEntry {
                    id: id.clone(),
                    ..ProblemEntry::default()
                },
                time_limit_ms: None,
                package: None,
            }));
        }
        for problem in &mut self.problems {
            let mut names = [&problem.entry.id].into_iter().chain(&problem.entry.label);
            problem.package = names.find_map(|name| package.problem(name));
        }
        for id in present {
            let path = package.problem(&id);
            if self.problems.iter().any(|it| it.package == path) {
                continue;
            }
            // Without a package, the entry would mean a problem on the server.
            let unmatched = self.problems.iter().filter(|it| it.package.is_none());
            let mut ids = unmatched.map(|it| &it.entry.id);
            match ids.find(|it| is_near_word(&id, it)) {
                Some(right) => {
                    let remedy = format!("rename it to {right}");
                    self.notes.ignored(&id, "the package", &remedy);
                }
                None => self
                    .notes
                    .warn(format!("the package {id} is not in the list of problems")),
            }
        }
    }

    fn read_teams(&mut self, package: &Package) {
        let mut names = Names::default();
        for entry in package.list(&["groups"], &["id", "name"], &mut self.notes) {
            names.add_group(entry, &mut self.notes);
        }
        for entry in package.list(&["organizations"], &[], &mut self.notes) {
            names.add_organization(entry, &mut self.notes);
        }
        let mut known = HashMap::new();
        for entry in package.list(&["teams", "teams2"], &TEAM_COLUMNS, &mut self.notes) {
            let (mut team, organization) = lists::team(entry, &mut names, &mut self.notes);
            let own = team.body.id.iter().map(|id| format!("teams/{id}"));
            let mut dirs = own.chain(organization.map(|id| format!("organizations/{id}")));
            team.body.logo = dirs.find_map(|dir| {
                let path = package.find(&dir)?;
                let logo = known.entry(path);
                logo.or_insert_with_key(|path| self.read_logo(package, path, &dir))
                    .clone()
            });
            self.teams.push(team);
        }
        self.organizations.extend(names.organizations);
        self.groups = names.groups;
    }

    /// Keeps the best logo in a directory, and returns its hash.
    fn read_logo(&mut self, package: &Package, dir: &Path, shown: &str) -> Option<String> {
        let mut files = package.children(dir);
        files.retain(|(name, _)| name.to_lowercase().starts_with("logo"));
        files.sort_by_cached_key(|(name, path)| {
            let bytes = path.metadata().map_or(0, |it| it.len());
            (name.contains(".dark."), Reverse(bytes))
        });
        let mut rule = None;
        for (_, path) in files {
            match read(&path, logos::MAX_BYTES).and_then(|bytes| Logo::new(&bytes)) {
                Ok(_) if self.logos.len() >= MAX_LOGOS => {
                    rule = Some(format!("a contest can have {MAX_LOGOS} logos"));
                }
                Ok(logo) => {
                    let hash = logo.hash();
                    self.logos.insert(hash.clone(), logo);
                    return Some(hash);
                }
                Err(broken) => rule = Some(broken),
            }
        }
        self.notes
            .warn(format!("the logo in {shown} is skipped: {}", rule?));
        None
    }
}

impl Package {
    /// Finds the package, and returns it with the name and content of its contest file.
    fn open(dir: &Path, notes: &mut ImportDiagnostics) -> Option<(Self, (String, Vec<u8>))> {
        let top = dir.canonicalize().unwrap_or_else(|_| dir.to_owned());
        let at = |root: &PathBuf| Self {
            top: top.clone(),
            root: root.clone(),
        };
        let mut roots = vec![top.clone()];
        let mut misnamed = None;
        for _ in 0..=MAX_DEPTH {
            let packages = roots.iter().map(at);
            let mut found = packages.filter(|it| it.named(&["contest"], false).is_some());
            if let Some(package) = found.next() {
                if found.next().is_some() {
                    notes.error("the archive", "it must contain only one contest");
                    return None;
                }
                let file = package.file(&["contest"], false, notes)?;
                return Some((package, file));
            }
            let mut packages = roots.iter().map(at);
            misnamed =
                misnamed.or_else(|| packages.find_map(|it| it.misnamed(&["contest"], false)));
            let below = roots.iter().flat_map(|root| at(root).children(root));
            roots = below.map(|it| it.1).filter(|it| it.is_dir()).collect();
            // Links can lead to one directory many times.
            roots.sort();
            roots.dedup();
        }
        let advice = match (misnamed, formats::find_foreign_problems(&top).first()) {
            (Some((found, right)), _) => format!("; rename {found} to {right}"),
            (_, Some((_, format))) => format!("; {}", super::contest_yaml::foreign_advice(*format)),
            (None, None) => String::new(),
        };
        notes.error(
            "the archive",
            format!("it has no contest.yaml or contest.json{advice}"),
        );
        None
    }

    fn inside(&self, path: &Path) -> Option<PathBuf> {
        path.canonicalize()
            .ok()
            .filter(|it| it.starts_with(&self.top))
    }

    fn find(&self, name: &str) -> Option<PathBuf> {
        let mut dirs = [self.root.clone(), self.root.join("config")].into_iter();
        dirs.find_map(|dir| self.inside(&dir.join(name)))
    }

    /// Returns the names and resolved paths in a directory, sorted by name.
    fn children(&self, dir: &Path) -> Vec<(String, PathBuf)> {
        let all = dir.read_dir().into_iter().flatten().flatten();
        let all = all
            .filter_map(|it| Some((it.file_name().into_string().ok()?, self.inside(&it.path())?)));
        let mut all = Vec::from_iter(all);
        all.sort();
        all
    }

    /// Returns the first file with one of these base names.
    fn named(&self, stems: &[&str], may_be_tsv: bool) -> Option<(String, PathBuf)> {
        let mut names = file_names(stems, may_be_tsv).into_iter();
        names.find_map(|name| self.find(&name).map(|path| (name, path)))
    }

    /// Returns the names and resolved paths of the top level and of `config/`.
    fn top_level(&self) -> Vec<(String, PathBuf)> {
        let dirs = [".", "config"].into_iter().filter_map(|it| self.find(it));
        dirs.flat_map(|dir| self.children(&dir)).collect()
    }

    /// Returns a file whose name is a near miss of one with these base names, and that name.
    fn misnamed(&self, stems: &[&str], may_be_tsv: bool) -> Option<(String, String)> {
        let names = file_names(stems, may_be_tsv);
        self.top_level().into_iter().find_map(|(found, _)| {
            let right = names.iter().find(|it| is_near_file_name(&found, it))?;
            (found != *right).then(|| (found, right.clone()))
        })
    }

    /// Returns a directory of packages whose name is a near miss of `problems`.
    fn misnamed_problems_directory(&self) -> Option<String> {
        let mut all = self.top_level().into_iter();
        let found = all.find(|(name, path)| {
            path.is_dir() && is_near_word(name, "problems") && !is_problem(path)
        });
        let is_missing = self.find("problems").is_none();
        found.filter(|_| is_missing).map(|(name, _)| name)
    }

    fn file(
        &self,
        stems: &[&str],
        is_tsv: bool,
        notes: &mut ImportDiagnostics,
    ) -> Option<(String, Vec<u8>)> {
        let (name, path) = self.named(stems, is_tsv)?;
        let bytes = read(&path, MAX_BYTES).map_err(|reason| notes.error(&name, reason));
        Some((name, bytes.ok()?))
    }

    /// Reads a list, if the package has it. `columns` are those of its TSV form.
    fn list(&self, stems: &[&str], columns: &[&str], notes: &mut ImportDiagnostics) -> Vec<Entry> {
        let may_be_tsv = !columns.is_empty();
        let Some((file, bytes)) = self.file(stems, may_be_tsv, notes) else {
            if let Some((found, right)) = self.misnamed(stems, may_be_tsv) {
                notes.ignored(&found, "the file", &format!("rename it to {right}"));
            }
            return Vec::new();
        };
        let all = entries::decode(&bytes).and_then(|text| match file.ends_with(".tsv") {
            true => Ok(entries::of_tsv(&file, &text, columns, notes)),
            false => Ok(entries::list(
                &file,
                stems[0],
                entries::parse(&file, &text)?,
                notes,
            )),
        });
        all.map_err(|reason| notes.error(&file, reason))
            .unwrap_or_default()
    }

    /// Returns the directory or archive of a problem.
    fn problem(&self, id: &str) -> Option<PathBuf> {
        let id = Some(id).filter(|id| lists::is_problem_id(id))?;
        let places = ["problems/", ""].into_iter();
        let names = places.flat_map(|at| ["", ".zip", ".kpp"].map(|it| format!("{at}{id}{it}")));
        names.filter_map(|name| self.find(&name)).find_map(|path| {
            if path.is_file() || is_problem(&path) || path.join("data").is_dir() {
                return Some(path).filter(|it| it.is_dir() || archives::is_archive(it));
            }
            let mut files = self.children(&path);
            files.retain(|(_, it)| archives::is_archive(it) && it.is_file());
            let is_default = |name: &str| name == "package.zip" || name == format!("{id}.zip");
            let archive = files.into_iter().min_by_key(|(name, _)| !is_default(name));
            let archive = archive.map(|(_, path)| path);
            archive.or_else(|| plain::is_plain_test_folder(&path).then_some(path))
        })
    }

    /// Returns the ids of the packages that are present. Outside of `problems/`, only directories
    /// with the settings file of a problem count.
    fn problem_ids(&self) -> Vec<String> {
        let below = |dir: &str| self.find(dir).map(|it| self.children(&it));
        let beside = self.top_level().into_iter();
        let beside = beside.filter(|(_, path)| is_problem(path));
        let all = beside.chain(below("problems").unwrap_or_default());
        let all = all.map(|(name, _)| {
            let id = name.trim_end_matches(".zip").trim_end_matches(".kpp");
            id.to_owned()
        });
        let mut all = Vec::from_iter(all);
        all.sort();
        all.dedup();
        let present = all.into_iter().filter(|id| self.problem(id).is_some());
        present.take(crate::MAX_PROBLEMS + 1).collect()
    }
}

/// Returns the names that a file with one of these base names may have, in order of preference.
fn file_names(stems: &[&str], may_be_tsv: bool) -> Vec<String> {
    let extensions = EXTENSIONS.into_iter().chain(may_be_tsv.then_some("tsv"));
    let names = |extension| stems.iter().map(move |stem| format!("{stem}.{extension}"));
    extensions.flat_map(names).collect()
}

fn is_problem(dir: &Path) -> bool {
    is_package(dir) || formats::detect(dir).is_some()
}

/// Reads at most one byte more than `max`, so that the caller sees that a file is too large.
fn read(path: &Path, max: usize) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|it| it.take(max as u64 + 1).read_to_end(&mut bytes));
    read.map_err(|error| format!("it cannot be read: {error}"))?;
    Ok(bytes)
}
