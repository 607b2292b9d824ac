//! Collects the generators or the validators that tests call, with the data files that they read.

use std::collections::{HashMap, HashSet};

use super::{Result, programs, split_extension};
use crate::model::{NamedFile, Program};
use crate::plan::WORKING_DIRECTORY;
use crate::source::ProblemDir;
use crate::writer::is_path;

/// The maximum number of generators, and of validators.
const MAX_PROGRAMS: usize = 200;
/// The maximum size of the arguments of all calls.
const MAX_ARGUMENT_BYTES: usize = 32 << 20;
/// What a call and each argument count beyond their text.
const OVERHEAD_BYTES: usize = 32;

/// The programs that have been called so far.
#[derive(Default)]
pub(crate) struct Tools {
    /// The path of each program, and the arguments of all its calls.
    called: Vec<(String, String)>,
    bytes: usize,
    usable: HashMap<String, bool>,
}

impl Tools {
    /// Returns whether the validator `path` can be read, and warns if not.
    pub(crate) fn is_usable(&mut self, source: &ProblemDir, path: &str) -> bool {
        *self.usable.entry(path.to_owned()).or_insert_with(|| {
            let warn = |error| source.warn("", format!("a validator is not run: {error}"));
            programs::read(source, path, &[]).map_err(warn).is_ok()
        })
    }

    /// Records a call of the program `path`, and returns the program's index.
    pub(crate) fn call(
        &mut self,
        source: &ProblemDir,
        path: &str,
        args: &[String],
    ) -> Result<usize> {
        let index = self.called.iter().position(|known| known.0 == path);
        let index = index.unwrap_or_else(|| {
            self.called.push((path.to_owned(), String::new()));
            self.called.len() - 1
        });
        let words = args.join(" ") + " ";
        self.bytes += words.len() + (args.len() + 1) * OVERHEAD_BYTES;
        self.called[index].1.push_str(&words);
        if index >= MAX_PROGRAMS {
            return Err(source.limit_error("", "generators or validators", MAX_PROGRAMS as u64));
        }
        if self.bytes > MAX_ARGUMENT_BYTES {
            return Err(source.limit_error(path, "bytes of arguments", MAX_ARGUMENT_BYTES as u64));
        }
        Ok(index)
    }

    /// Reads the programs. Each gets the files and directories beside it that its sources or
    /// arguments name. With the name of a `task`, it also gets those of the task's root.
    pub(crate) fn read(self, source: &ProblemDir, task: Option<&str>) -> Result<Vec<Program>> {
        let read = |(path, mut text): (String, String)| {
            let mut program = programs::read(source, &path, &[])?;
            for file in program.files.iter().filter(|file| file.name != "testlib.h") {
                text += &source.searchable_text_of(&file.content)?;
            }
            let mut data = named_in(source, &format!("{path}/.."), &text)?;
            if let Some(task) = task {
                data.extend(named_in(source, "", &text)?);
                if text.contains("cwd(") {
                    data.extend(named_after_working_directory(&data, task));
                }
            }
            let mut taken: HashSet<_> = program.files.iter().map(|it| it.name.clone()).collect();
            taken.insert(split_extension(&program.main).0.to_owned());
            data.retain(|file| is_path(&file.name) && taken.insert(file.name.clone()));
            program.files.extend(data);
            Ok(program)
        };
        self.called.into_iter().map(read).collect()
    }
}

/// A program may take the name of its working directory for that of the task. Returns the files
/// that are named after the task, under the names that such a program asks for.
fn named_after_working_directory(files: &[NamedFile], task: &str) -> Vec<NamedFile> {
    let renamed = files.iter().filter_map(|file| {
        let (dir, name) = file
            .name
            .split_at(file.name.rfind('/').map_or(0, |at| at + 1));
        let rest = name.strip_prefix(task)?.strip_prefix('.')?;
        Some(NamedFile::new(
            format!("{dir}{WORKING_DIRECTORY}.{rest}"),
            file.content.clone(),
        ))
    });
    renamed.collect()
}

/// Returns the files of `dir` that `text` names, and those below the directories that it names in
/// a path, a string or an import.
fn named_in(source: &ProblemDir, dir: &str, text: &str) -> Result<Vec<NamedFile>> {
    let is_separator = |letter: char| !letter.is_alphanumeric() && !"._-".contains(letter);
    let words: HashSet<_> = text.split(is_separator).collect();
    let ended = text.split_inclusive(is_separator);
    let in_paths: HashSet<_> = ended
        .filter_map(|it| it.strip_suffix(['/', '"', '\'']))
        .collect();
    let mut files = source.files(dir)?;
    files.retain(|file| words.contains(file.name.as_str()));
    for name in source.dirs(dir)? {
        let path = format!("./{dir}/{name}");
        if in_paths.contains(name.as_str()) || source.is_file(&format!("{path}/__init__.py")) {
            let below = source.files_below(&path)?.into_iter();
            files.extend(below.map(|it| NamedFile::new(format!("{name}/{}", it.name), it.content)));
        }
    }
    files.retain(|file| !matches!(split_extension(&file.name).1, "exe" | "pdf" | "pyc"));
    Ok(files)
}
