//! `data/sample` and `data/secret`: the tree of groups and the testcases in it, in judging order.

use std::path::Path;

use super::context::Context;
use super::error::PackageError;
use super::fields::Fields;
use super::group_settings::Settings;
use super::groups::{GroupItem, StaticValidation, TestGroup};
use super::leftovers::names::remedy_for_missing_tests;
use super::lint_rules::LintRule;
use super::metadata::Metadata;
use super::package::{Format, InputValidatorArgs, Testcase};
use super::run_limits::TestcaseLimits;
use super::score_modes::ScoreFileMode;
use super::scoring::SCORING_FILE;
use super::tree::{Dir, Entry, File, PackageTree};
use crate::validation::{FlagError, Flags};

/// The maximum number of files in one `.files` directory.
const MAX_FILES: usize = 1000;
/// The maximum total size of one `.files` directory.
const MAX_FILES_BYTES: u64 = 1 << 30;

/// Reads `sample` and `secret`. The root group comes first, and each group precedes its contents.
pub(super) fn read(context: &Context<'_>) -> Result<(Vec<TestGroup>, Vec<Testcase>), PackageError> {
    let tree = context.tree;
    let mut data = Data {
        context,
        groups: Vec::new(),
        testcases: Vec::new(),
        has_plain_directories: false,
    };
    let no_testcases = |misnamed| PackageError::NoTestcases {
        path: tree.display_path(Path::new("data")),
        misnamed,
        remedy: remedy_for_missing_tests(tree.root()),
    };
    let dir = tree
        .find_dir(&tree.root_dir(), "data")?
        .ok_or_else(|| no_testcases(None))?;
    data.has_plain_directories = has_plain_directories(context, &dir)?;
    let root = Settings::root(context, &dir)?;
    data.group("", None, &root);
    for name in ["sample", "secret"] {
        match tree.find_dir(&dir, name)? {
            Some(dir) => data.dir(&dir, name, 0, &root)?,
            None if name == "secret" => {
                tree.warn(&dir.path.join(name), LintRule::Missing, "is missing")
            }
            None => {}
        }
    }
    // Also allow the data for testing validators (2025-09) and the settings files.
    let known = [
        "sample",
        "secret",
        "invalid_input",
        "invalid_output",
        "valid_output",
        "testdata.yaml",
        "test_group.yaml",
    ];
    for entry in tree.list(&dir)? {
        if !known.contains(&entry.name()) {
            tree.warn(
                &dir.path.join(entry.name()),
                LintRule::UnknownEntry,
                "is neither data/sample nor data/secret; it is ignored",
            );
        }
    }
    if data.testcases.is_empty() {
        return Err(no_testcases(tree.misnamed_in(&dir)));
    }
    if data.testcases.iter().all(|it| it.is_sample) && tree.find_dir(&dir, "secret")?.is_some() {
        tree.warn(
            &dir.path.join("secret"),
            LintRule::MissingTestcase,
            "contains no testcase",
        );
    }
    Ok((data.groups, data.testcases))
}

/// Returns whether the subdirectories of `secret` only sort the testcases of a scoring problem.
/// They do if none has settings (2025-09, "Test data groups").
fn has_plain_directories(context: &Context<'_>, data: &Dir) -> Result<bool, PackageError> {
    let tree = context.tree;
    let has_scored_groups = context.metadata.kind.scoring
        && !context.legacy_groups
        && tree.find_file(&tree.root_dir(), SCORING_FILE)?.is_none();
    if !has_scored_groups {
        return Ok(false);
    }
    let Some(secret) = tree.find_dir(data, "secret")? else {
        return Ok(false);
    };
    for entry in tree.list(&secret)? {
        for name in ["test_group.yaml", "testdata.yaml"] {
            if let Entry::Dir(_, dir) = &entry
                && tree.find_file(dir, name)?.is_some()
            {
                return Ok(false);
            }
        }
    }
    Ok(true)
}

struct Data<'a> {
    context: &'a Context<'a>,
    groups: Vec<TestGroup>,
    testcases: Vec<Testcase>,
    has_plain_directories: bool,
}

/// An item of a group. Items are sorted by base name.
enum Member<'a> {
    Testcase(&'a File),
    Group(&'a Dir),
}

impl Data<'_> {
    fn group(&mut self, name: &str, parent: Option<usize>, settings: &Settings) -> usize {
        let index = self.groups.len();
        self.groups.push(TestGroup {
            name: name.to_owned(),
            parent,
            items: Vec::new(),
            config: settings.config.clone(),
        });
        if let Some(parent) = parent {
            self.groups[parent].items.push(GroupItem::Group(index));
        }
        index
    }

    fn dir(
        &mut self,
        dir: &Dir,
        name: &str,
        parent: usize,
        above: &Settings,
    ) -> Result<(), PackageError> {
        let tree = self.context.tree;
        let entries = tree.list(dir)?;
        // In 2025-09, only `sample`, `secret` and the direct subdirectories of `secret` are groups.
        // Deeper directories belong to the enclosing group.
        let may_be_group = name.starts_with("secret/") && !self.has_plain_directories;
        let deeper = if may_be_group { 2 } else { 1 };
        let is_group = self.context.legacy_groups || name.matches('/').count() < deeper;
        let (group, settings) = if is_group {
            let settings = above.below(self.context, dir, name)?;
            let group = self.group(name, Some(parent), &settings);
            if let Some(validation) = &settings.config.static_validation {
                self.static_validation(name, group, validation, settings.score_mode);
            }
            (group, settings)
        } else {
            (parent, above.clone())
        };
        tree.count_expanded(&dir.path, &settings)?;
        let mut members: Vec<(&str, Member<'_>)> = Vec::new();
        for entry in &entries {
            match entry {
                Entry::File(file_name, file) => match file_name.rsplit_once('.') {
                    Some((base, "in")) if !base.is_empty() => {
                        members.push((base, Member::Testcase(file)))
                    }
                    Some((base, "ans")) if !has_file(&entries, base, "in") => {
                        self.answer_without_input(name, &entries, file)?;
                    }
                    Some((_, end)) if is_capital(end) => tree.misname(
                        &file.path,
                        "is ignored because of its name, which ends in capital letters",
                    ),
                    _ => {}
                },
                Entry::Dir(dir_name, _) if dir_name.ends_with(".files") => {}
                Entry::Dir(dir_name, dir) => members.push((dir_name, Member::Group(dir))),
            }
        }
        members.sort_by(|(a, _), (b, _)| a.as_bytes().cmp(b.as_bytes()));
        for (base, member) in members {
            let name = format!("{name}/{base}");
            match member {
                Member::Testcase(input) => {
                    self.testcase(dir, &entries, (base, name), input, (group, &settings))?
                }
                Member::Group(dir) => self.dir(dir, &name, group, &settings)?,
            }
        }
        Ok(())
    }

    fn testcase(
        &mut self,
        dir: &Dir,
        entries: &[Entry],
        (base, name): (&str, String),
        input: &File,
        (group, settings): (usize, &Settings),
    ) -> Result<(), PackageError> {
        let tree = self.context.tree;
        let missing = || PackageError::MissingAnswer {
            path: tree.display_path(&input.path),
            beside: names_with_stem_of(entries, input),
        };
        let answer = find(entries, base, "ans").ok_or_else(missing)?;
        let Entry::File(_, answer) = answer else {
            return Err(missing());
        };
        let mut own = settings.clone();
        if self.context.metadata.format == Format::V2025_09
            && let Some(Entry::File(_, file)) = find(entries, base, "yaml")
        {
            own.read_testcase_file(self.context, file)?;
        } else if let Some(Entry::File(_, file)) = find(entries, base, "hint") {
            own.hint = Some(tree.text(file)?);
        }
        let validator_flags = own.validator_flags(self.context);
        tree.count_expanded(&input.path, (&own, &validator_flags))?;
        let flags = self.flags(dir, &validator_flags)?;
        let index = self.testcases.len();
        self.testcases.push(Testcase {
            is_sample: name.starts_with("sample/"),
            name,
            input: input.real.clone(),
            answer: answer.real.clone(),
            input_bytes: input.bytes,
            answer_bytes: answer.bytes,
            validator_flags,
            flags,
            validator: own.validator,
            static_validation: None,
            input_validator_args: own.input_validator_args,
            full_feedback: own.config.full_feedback,
            hint: own.hint,
            score_mode: own.score_mode,
            limits: own.limits,
            args: own.args,
            files: match find(entries, base, "files") {
                Some(Entry::Dir(_, dir)) => self.files(dir)?,
                _ => Vec::new(),
            },
            group,
        });
        self.groups[group].items.push(GroupItem::Testcase(index));
        Ok(())
    }

    /// The static validation test case of a group: it has no files and comes first.
    fn static_validation(
        &mut self,
        name: &str,
        group: usize,
        validation: &StaticValidation,
        score_mode: Option<ScoreFileMode>,
    ) {
        let index = self.testcases.len();
        let nothing = Path::new("/dev/null");
        self.testcases.push(Testcase {
            is_sample: name == "sample",
            name: format!("{name}/static_validation"),
            input: nothing.to_owned(),
            answer: nothing.to_owned(),
            input_bytes: 0,
            answer_bytes: 0,
            validator_flags: Vec::new(),
            flags: Flags::default(),
            validator: None,
            static_validation: Some(validation.args.clone()),
            input_validator_args: InputValidatorArgs::default(),
            full_feedback: false,
            hint: None,
            score_mode,
            limits: TestcaseLimits::default(),
            args: Vec::new(),
            files: Vec::new(),
            group,
        });
        self.groups[group].items.push(GroupItem::Testcase(index));
    }

    /// Handles an answer without an input, which indicates a lost testcase. In samples it is only a
    /// warning, because the file may be for the statement.
    fn answer_without_input(
        &self,
        group: &str,
        entries: &[Entry],
        file: &File,
    ) -> Result<(), PackageError> {
        let tree = self.context.tree;
        if group == "sample" || group.starts_with("sample/") {
            tree.warn(
                &file.path,
                LintRule::MissingInput,
                "has no input file; it is ignored",
            );
            return Ok(());
        }
        Err(PackageError::MissingInput {
            path: tree.display_path(&file.path),
            beside: names_with_stem_of(entries, file),
        })
    }

    /// Parses the flags for the default output validator. Returns the defaults if a custom
    /// validator is used.
    fn flags(&self, dir: &Dir, words: &[String]) -> Result<Flags, PackageError> {
        if self.context.validators.is_some() {
            return Ok(Flags::default());
        }
        parse_flags(self.context.metadata.format, words).map_err(|cause| {
            PackageError::ValidatorFlags {
                path: self.context.tree.display_path(&dir.path),
                cause,
            }
        })
    }

    fn files(&self, dir: &Dir) -> Result<Vec<(String, std::path::PathBuf)>, PackageError> {
        let tree = self.context.tree;
        let mut found = Vec::new();
        let mut bytes = 0u64;
        let mut dirs = vec![(String::new(), dir.clone())];
        while let Some((above, dir)) = dirs.pop() {
            for entry in tree.list(&dir)? {
                match entry {
                    Entry::Dir(name, dir) => dirs.push((format!("{above}{name}/"), dir)),
                    Entry::File(name, file) => {
                        bytes = bytes.saturating_add(file.bytes);
                        found.push((format!("{above}{name}"), file.real));
                    }
                }
            }
        }
        if found.len() > MAX_FILES {
            return Err(tree.limit_error(&dir.path, "files", MAX_FILES as u64));
        }
        if bytes > MAX_FILES_BYTES {
            return Err(tree.limit_error(&dir.path, "bytes", MAX_FILES_BYTES));
        }
        found.sort();
        Ok(found)
    }
}

/// Returns whether an extension is `in` or `ans` but not in lower case, which the format requires.
fn is_capital(extension: &str) -> bool {
    !["in", "ans"].contains(&extension)
        && ["in", "ans"].contains(&extension.to_ascii_lowercase().as_str())
}

/// Parses flags strictly in 2025-09. In legacy packages, the flags of the package and its groups
/// are concatenated, and the last of each kind wins.
pub(super) fn parse_flags(format: Format, words: &[String]) -> Result<Flags, FlagError> {
    if format.is_legacy() {
        Flags::parse_allowing_repeats(words)
    } else {
        Flags::parse(words)
    }
}

/// The entry `base.extension`; entries are sorted by name.
fn find<'e>(entries: &'e [Entry], base: &str, extension: &str) -> Option<&'e Entry> {
    let name = format!("{base}.{extension}");
    let index = entries
        .binary_search_by(|entry| entry.name().cmp(&name))
        .ok()?;
    entries.get(index)
}

/// Returns the names of the other entries that have the stem of `file`.
fn names_with_stem_of(entries: &[Entry], file: &File) -> Vec<String> {
    let is_partner = |name: &&str| {
        Path::new(name).file_stem() == file.path.file_stem() && !file.path.ends_with(name)
    };
    let names = entries.iter().map(Entry::name);
    names.filter(is_partner).map(str::to_owned).collect()
}

fn has_file(entries: &[Entry], base: &str, extension: &str) -> bool {
    matches!(find(entries, base, extension), Some(Entry::File(..)))
}

/// Returns whether a package uses legacy grading. A draft package does if it has any key that
/// 2025-09 removed. problemtools graded `2023-07-draft` this way for years, and its examples used
/// these keys.
pub(super) fn grades_like_legacy(
    tree: &PackageTree,
    metadata: &Metadata,
) -> Result<bool, PackageError> {
    const KEYS: [&str; 5] = [
        "on_reject",
        "grader_flags",
        "accept_score",
        "reject_score",
        "range",
    ];
    if metadata.format.is_legacy() || !metadata.is_draft {
        return Ok(metadata.format.is_legacy());
    }
    let mut dirs: Vec<Dir> = tree
        .find_dir(&tree.root_dir(), "data")?
        .into_iter()
        .collect();
    while let Some(dir) = dirs.pop() {
        for entry in tree.list(&dir)? {
            match entry {
                Entry::File(name, file) if name == "testdata.yaml" => {
                    let (fields, _) = Fields::read(tree, &file)?;
                    if KEYS.iter().any(|key| fields.any(key).is_some()) {
                        tree.warn(&file.path, LintRule::OtherFormat, "uses legacy grading");
                        return Ok(true);
                    }
                }
                Entry::Dir(_, below) => dirs.push(below),
                Entry::File(..) => {}
            }
        }
    }
    Ok(false)
}
