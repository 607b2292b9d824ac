//! Programs in a package: validators, graders, included files.

use std::collections::HashSet;
use std::io::Read;
use std::path::Path;

use super::error::PackageError;
use super::hash;
use super::lint_rules::LintRule;
use super::package::IncludedFiles;
use super::package::{ProgramFile, ProgramSource};
use super::program_settings::{PROGRAM_SETTINGS_FILE, ProgramSettings};
use super::testlib;
use super::tree::{Dir, Entry, File, PackageTree};
use crate::checkers::CallingConvention;

/// The maximum number of files in one program.
const MAX_FILES: usize = 2000;
/// The maximum total size of one program.
const MAX_BYTES: u64 = 256 << 20;

/// Extensions of source files (2025-09, "Languages" appendix), and of scripts.
const SOURCE_EXTENSIONS: &str = "ada adb algol60 apl asm awk bas bash c c++ cbl cc clj cob coffee cpp cr cs cxx d dart erl ex exs \
    f f90 f95 f03 f08 for forth fs go groovy hs java jl js kt lean lhs lisp cl lua m ml mod mm nim p pas php pike pl plg pro py \
    py2 py3 r raku rb rkt rs s scala scm sed sh sml sql ss st swift tcl ts vala vb zig 4th a68 agda bf ceylon flix gleam hx kts \
    mjs nasm nut odin sno v ";

/// Reads every program directly in `dir`, sorted by name. Returns an empty list if there is no such
/// directory. Files that are neither sources nor executable, and directories without sources, are
/// not programs.
pub(super) fn read_all(
    tree: &PackageTree,
    dir: Option<&Dir>,
) -> Result<Vec<ProgramSource>, PackageError> {
    match dir {
        Some(dir) => read_each(tree, dir, &[]),
        None => Ok(Vec::new()),
    }
}

/// Like `read_all`, but adds the headers in `dir` to each single-file program.
pub(super) fn read_validators(
    tree: &PackageTree,
    dir: &Dir,
) -> Result<Vec<ProgramSource>, PackageError> {
    let mut headers = Vec::new();
    for entry in tree.list(dir)? {
        if let Entry::File(name, file) = entry
            && [".h", ".hh", ".hpp", ".hxx"]
                .iter()
                .any(|extension| name.ends_with(extension))
        {
            headers.push((name, file));
        }
    }
    read_each(tree, dir, &headers)
}

fn read_each(
    tree: &PackageTree,
    dir: &Dir,
    headers: &[(String, File)],
) -> Result<Vec<ProgramSource>, PackageError> {
    let mut programs = Vec::new();
    for entry in tree.list(dir)? {
        let name = entry.name().to_owned();
        match read(tree, entry, headers)? {
            Some(program) => {
                // Each program has all the headers.
                tree.count_expanded(&dir.path, &program.files)?;
                programs.push(program);
            }
            None if has_file(headers, &name) => {}
            None if needs_own_tool(&name) => {}
            None => tree.warn(
                &dir.path.join(name),
                LintRule::NoProgram,
                "is not a program; it is ignored",
            ),
        }
    }
    Ok(programs)
}

/// Returns whether a list of files that is sorted by name has this one.
pub(super) fn has_file(files: &[(String, File)], name: &str) -> bool {
    files.binary_search_by_key(&name, |(own, _)| own).is_ok()
}

/// Reads the file or directory `entry` as a program. Returns `None` if it is not one.
fn read(
    tree: &PackageTree,
    entry: Entry,
    headers: &[(String, File)],
) -> Result<Option<ProgramSource>, PackageError> {
    match entry {
        Entry::File(name, _) if has_file(headers, &name) => Ok(None),
        Entry::File(name, file) if is_source(&name) || is_script_file(&name, &file) => {
            let mut files = headers.to_vec();
            files.push((name.clone(), file));
            files.sort_by(|(a, _), (b, _)| a.cmp(b));
            collect(tree, name, files).map(Some)
        }
        Entry::File(..) => Ok(None),
        Entry::Dir(name, dir) => {
            let files = files_below(tree, &dir)?;
            let is_program = files
                .iter()
                .any(|(name, file)| is_source(name) || file.executable || is_script(name));
            if is_program || files.iter().any(|it| it.0 == PROGRAM_SETTINGS_FILE) {
                collect(tree, name, files).map(Some)
            } else {
                Ok(None)
            }
        }
    }
}

/// The directory itself as the only program.
pub(super) fn read_whole(
    tree: &PackageTree,
    dir: &Dir,
) -> Result<Vec<ProgramSource>, PackageError> {
    let name = dir
        .path
        .file_name()
        .map_or_else(String::new, |name| name.to_string_lossy().into_owned());
    let program = read(tree, Entry::Dir(name, dir.clone()), &[])?;
    Ok(program.into_iter().collect())
}

/// All files of a directory as one program, whatever they are.
pub(super) fn read_dir(
    tree: &PackageTree,
    name: String,
    dir: &Dir,
) -> Result<ProgramSource, PackageError> {
    collect(tree, name, files_below(tree, dir)?)
}

pub(super) fn is_source(name: &str) -> bool {
    let extension = name
        .rsplit_once('.')
        .map(|(_, extension)| extension.to_ascii_lowercase());
    extension.is_some_and(|extension| SOURCE_EXTENSIONS.split(' ').any(|known| known == extension))
}

/// Returns whether a file without an extension is an executable script that starts with `#!`. The
/// execute bit alone is not enough: some file systems set it on every file, and compilers leave
/// binaries behind.
fn is_script_file(name: &str, file: &File) -> bool {
    let begins = |file: &File| {
        let mut mark = [0; 2];
        let mut file = std::fs::File::open(&file.real).ok()?;
        file.read_exact(&mut mark).ok()?;
        Some(mark == *b"#!")
    };
    file.executable && !name.contains('.') && begins(file) == Some(true)
}

/// Returns whether `name` is the build script or the run script.
pub(super) fn is_script(name: &str) -> bool {
    matches!(name, "build" | "run")
}

pub(super) fn files_below(
    tree: &PackageTree,
    dir: &Dir,
) -> Result<Vec<(String, File)>, PackageError> {
    let mut files = Vec::new();
    let mut dirs = vec![(String::new(), dir.clone())];
    while let Some((above, dir)) = dirs.pop() {
        for entry in tree.list(&dir)? {
            match entry {
                Entry::File(name, file) => files.push((format!("{above}{name}"), file)),
                Entry::Dir(name, _) if name == "__pycache__" => {}
                Entry::Dir(name, dir) => dirs.push((format!("{above}{name}/"), dir)),
            }
        }
    }
    if files.len() > MAX_FILES {
        return Err(tree.limit_error(&dir.path, "files", MAX_FILES as u64));
    }
    files.sort_by(|(a, _), (b, _)| a.cmp(b));
    Ok(files)
}

pub(super) fn collect(
    tree: &PackageTree,
    name: String,
    files: Vec<(String, File)>,
) -> Result<ProgramSource, PackageError> {
    let settings = ProgramSettings::read(tree, &files)?;
    let mut hasher = hash::Paths::new();
    let mut bytes = 0u64;
    let mut collected = Vec::with_capacity(files.len());
    for (name, file) in files {
        bytes = bytes.saturating_add(file.bytes);
        if bytes > MAX_BYTES {
            return Err(tree.limit_error(&file.path, "bytes", MAX_BYTES));
        }
        hasher.add(Path::new(&name), hash::file(tree, &file)?);
        if name == PROGRAM_SETTINGS_FILE {
            continue;
        }
        collected.push(ProgramFile {
            name,
            path: file.real,
            bytes: file.bytes,
            executable: file.executable,
        });
    }
    let has = |script: &str| collected.iter().any(|file| file.name == script);
    let scripted = has("build") || has("run");
    let testlib = match scripted {
        true => testlib::TestlibUse::default(),
        false => testlib::find(&collected),
    };
    let guessed = testlib.role.map(|role| CallingConvention::Testlib {
        role,
        declared: false,
    });
    Ok(ProgramSource {
        has_build: has("build"),
        has_run: has("run"),
        convention: settings.convention.or(guessed).unwrap_or_default(),
        settings,
        includes_testlib: testlib.is_included,
        name,
        files: collected,
        hash: hasher.finish(),
    })
}

/// Reads the input validators in `input_validators/`, the deprecated `input_format_validators/`
/// (legacy) and DOMjudge's `input_validator/`. For VIVA and checktestdata files, which need their
/// own tools, it returns only the names.
pub(super) fn read_input_validators(
    tree: &PackageTree,
) -> Result<(Vec<ProgramSource>, Vec<String>), PackageError> {
    let mut programs: Vec<ProgramSource> = Vec::new();
    let mut seen = HashSet::new();
    let mut unsupported = Vec::new();
    for directory in [
        "input_validators",
        "input_format_validators",
        "input_validator",
    ] {
        let Some(dir) = tree.find_dir(&tree.root_dir(), directory)? else {
            continue;
        };
        let listed = tree.list(&dir)?;
        let names = files_below(tree, &dir)?.into_iter().map(|(name, _)| name);
        unsupported.extend(names.filter(|name| needs_own_tool(name)));
        let scripted = listed
            .iter()
            .any(|entry| matches!(entry, Entry::File(name, _) if is_script(name)));
        let found = if scripted {
            read_whole(tree, &dir)?
        } else {
            read_validators(tree, &dir)?
        };
        for program in found {
            if seen.insert(program.name.clone()) {
                programs.push(program);
            }
        }
    }
    Ok((programs, unsupported))
}

fn needs_own_tool(name: &str) -> bool {
    name.ends_with(".viva") || name.ends_with(".ctd")
}

/// Reads the included files in `include/<language>/`.
pub(super) fn read_includes(tree: &PackageTree) -> Result<Vec<IncludedFiles>, PackageError> {
    let mut includes = Vec::new();
    let Some(dir) = tree.find_dir(&tree.root_dir(), "include")? else {
        return Ok(includes);
    };
    for entry in tree.list(&dir)? {
        match entry {
            Entry::Dir(language, dir) => includes.push(IncludedFiles {
                program: read_dir(tree, language.clone(), &dir)?,
                language,
            }),
            Entry::File(_, file) => tree.warn(
                &file.path,
                LintRule::Include,
                "is not in a language directory; it is ignored",
            ),
        }
    }
    Ok(includes)
}
