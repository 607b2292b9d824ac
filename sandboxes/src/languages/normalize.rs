//! Normalises the line endings and file names of sources, so that every toolchain can read them.
//!
//! Shells treat a carriage return as part of a word. Many compilers derive a module name from the
//! file name, or receive that name inside a script.
//!
//! **Invariant:** the name of a file that is passed to a compiler contains no space, quote or other
//! character that a shell interprets.

use super::definition::Language;
use super::sources::{SourceFile, Sources};
use super::{comments, entry};

/// File stems that are scripts even without a `#!` line, in languages that run a directory.
const SCRIPTS: [&str; 3] = ["build", "compile", "run"];
/// The maximum length of a file name on Linux, in bytes.
const NAME_MAX: usize = 255;

/// A file that was renamed for the compiler.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RenamedFile {
    /// The original name.
    pub from: String,
    /// The name that the compiler sees.
    pub to: String,
}

/// Returns the normalised sources and the list of renamed files.
pub(super) fn normalize(language: &Language, sources: &Sources) -> (Sources, Vec<RenamedFile>) {
    let mut sources = sources.clone();
    for file in sources.files.iter_mut().chain(&mut sources.beside) {
        if is_code(language, file) {
            clean(language, &mut file.content);
        }
    }
    if language.internal {
        return (sources, Vec::new());
    }
    let mut renamed = Vec::new();
    let has_own = sources
        .files
        .iter()
        .any(|file| language.is_source_file(&file.name));
    // A lone file is the program, whatever its extension says.
    let is_lone_foreign = sources.files.len() == 1 && !has_own;
    for index in 0..sources.files.len() {
        let file = &sources.files[index];
        let is_source = language.is_source_file(&file.name) || is_lone_foreign;
        if !is_source {
            continue;
        }
        let by_class = class_name(language, &sources, file);
        let is_by_class = by_class.is_some();
        let to = by_class.unwrap_or_else(|| usable_name(language, &sources, file));
        if to != file.name {
            let from = rename(language, &mut sources, index, &to);
            // Errors in `Main.java` refer to class `Main`, so messages should keep the new name.
            renamed.extend((!is_by_class).then_some(RenamedFile { from, to }));
        }
    }
    (sources, renamed)
}

impl Language {
    /// Whether a file of this name is a source of the language. A language without extensions owns
    /// every file.
    #[must_use]
    pub fn is_source_file(&self, name: &str) -> bool {
        self.all_extensions().next().is_none() || self.extension_of(name).is_some()
    }

    pub(super) fn all_extensions(&self) -> impl Iterator<Item = &String> {
        self.extensions.iter().chain(&self.shared_extensions)
    }

    /// The extension of `name` as the compiler expects it: `java` for `Main.JAVA`.
    fn extension_of(&self, name: &str) -> Option<&String> {
        let (_, written) = name.rsplit_once('.')?;
        let find = |wanted: &str| self.all_extensions().find(|known| *known == wanted);
        find(written).or_else(|| find(&written.to_lowercase()))
    }
}

/// Whether a file is program text. Data files keep their line ends.
fn is_code(language: &Language, file: &SourceFile) -> bool {
    let is_source = match language.internal {
        true => SCRIPTS.contains(&file.name.trim_end_matches(".sh")),
        false => language.is_source_file(&file.name),
    };
    let is_script = file.content.starts_with(b"#!");
    (is_source || is_script) && !file.content.contains(&0)
}

fn clean(language: &Language, content: &mut Vec<u8>) {
    remove_carriage_returns(content);
    if language.source.repair_comments {
        comments::repair(content);
    }
}

fn remove_carriage_returns(content: &mut Vec<u8>) {
    if content.contains(&b'\r') {
        let lines = content.split(|byte| *byte == b'\n');
        let lines = lines.map(|line| line.strip_suffix(b"\r").unwrap_or(line));
        *content = Vec::from_iter(lines).join(&b'\n');
    }
}

/// Returns a file name based on the file's public class, if the compiler requires that and the file
/// is the only source or must be renamed anyway.
fn class_name(language: &Language, sources: &Sources, file: &SourceFile) -> Option<String> {
    let is_free_to_rename = sources.files.len() == 1 || !is_plain(&file.name);
    if !language.source.named_after_class || !is_free_to_rename {
        return None;
    }
    let (directory, stem, extension) = parts(language, &file.name);
    let class = match entry::is_compact(&file.content) {
        true => identifier(stem),
        false => entry::public_class(&file.content)?,
    };
    let base = format!("{class}.{extension}");
    let name = format!("{}{base}", plain_directory(directory));
    // If the name is unusable, let the compiler report the problem.
    (base.len() <= NAME_MAX && (name == file.name || !is_taken(sources, &name))).then_some(name)
}

/// Returns the file's own name if the toolchain accepts it, or else a similar unused name.
fn usable_name(language: &Language, sources: &Sources, file: &SourceFile) -> String {
    let (directory, stem, extension) = parts(language, &file.name);
    let own = format!("{directory}{stem}.{extension}");
    let is_usable = if is_mentioned(sources, file) {
        // `import größe` needs the file under this name.
        is_plain(&own.replace(|letter: char| !letter.is_ascii(), "x"))
    } else {
        is_plain(&own) && (!language.source.identifier || identifier(stem) == stem)
    };
    let is_free = |name: &str| name == file.name || !is_taken(sources, name);
    if is_usable && language.is_source_file(&file.name) && is_free(&own) {
        return own;
    }
    let start = plain_directory(directory) + &identifier(stem);
    let mut name = format!("{start}.{extension}");
    let mut number = 1;
    while !is_free(&name) {
        number += 1;
        name = format!("{start}_{number}.{extension}");
    }
    name
}

/// Renames the source at `index`, so that other files still find it and it finds its neighbours.
/// Returns its former name.
fn rename(language: &Language, sources: &mut Sources, index: usize, to: &str) -> String {
    let file = sources.files[index].clone();
    let (directory, stem, _) = parts(language, &file.name);
    let names_it = |entry: &String| *entry == file.name || *entry == format!("{directory}{stem}");
    if language.entry.kind == super::EntryKind::File
        && sources.entry_point.as_ref().is_some_and(names_it)
    {
        sources.entry_point = Some(to.to_owned());
    }
    if is_mentioned(sources, &file) && !language.source.named_after_class {
        sources.beside.push(file.clone());
    }
    let moved = &mut sources.files[index];
    to.clone_into(&mut moved.name);
    // The file may only now count as a source, because of its new extension.
    clean(language, &mut moved.content);
    copy_neighbours(language, sources, directory);
    file.name
}

/// Copies headers and data of a directory with an unusable name to where its sources have moved.
fn copy_neighbours(language: &Language, sources: &mut Sources, directory: &str) {
    let plain = plain_directory(directory);
    if plain == directory {
        return;
    }
    let others = sources
        .files
        .iter()
        .filter(|file| !language.is_source_file(&file.name));
    let copies = others.chain(&sources.beside).filter_map(|file| {
        let name = format!("{plain}{}", file.name.strip_prefix(directory)?);
        (!is_taken(sources, &name)).then(|| SourceFile::new(name, file.content.clone()))
    });
    let copies: Vec<SourceFile> = copies.collect();
    sources.beside.extend(copies);
}

/// Splits a path into its directory (with the last `/`), its stem, and the extension that it needs.
fn parts<'a>(language: &'a Language, path: &'a str) -> (&'a str, &'a str, &'a str) {
    let (directory, base) = path.split_at(path.rfind('/').map_or(0, |slash| slash + 1));
    let (stem, written) = base.rsplit_once('.').unwrap_or((base, ""));
    let default = language
        .source
        .default
        .rsplit_once('.')
        .map(|(_, extension)| extension);
    let extension = language.extension_of(base).map(String::as_str).or(default);
    (directory, stem, extension.unwrap_or(written))
}

/// Whether every part of a path has only ASCII letters, digits and `_.+-`, and begins with one of
/// the first three.
fn is_plain(path: &str) -> bool {
    let is_word = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
    let is_allowed = |letter: char| is_word(letter) || ".+-".contains(letter);
    let mut parts = path.split('/');
    parts.all(|part| part.starts_with(is_word) && part.chars().all(is_allowed))
}

fn plain_directory(directory: &str) -> String {
    let plain = |part: &str| match is_plain(part) {
        true => format!("{part}/"),
        false => format!("{}/", identifier(part)),
    };
    directory.split_terminator('/').map(plain).collect()
}

/// Converts a file stem to an identifier, dropping the ` (1)` that browsers add to a second
/// download.
fn identifier(stem: &str) -> String {
    let copy = stem
        .strip_suffix(')')
        .and_then(|stem| stem.rsplit_once(" ("));
    let copy = copy.filter(|(_, number)| number.parse::<u32>().is_ok());
    let stem = copy.map_or(stem, |(original, _)| original);
    let words = stem.split(|letter: char| !letter.is_ascii_alphanumeric());
    let mut name = Vec::from_iter(words.filter(|word| !word.is_empty())).join("_");
    name.truncate(NAME_MAX / 2);
    match name.starts_with(|letter: char| letter.is_ascii_alphabetic()) {
        true => name,
        false => format!("source{name}"),
    }
}

/// Whether another file contains the stem of `file`, and so may import or include it.
fn is_mentioned(sources: &Sources, file: &SourceFile) -> bool {
    let base = file.name.rsplit('/').next().unwrap_or_default();
    let stem = base.rsplit_once('.').map_or(base, |(stem, _)| stem);
    let mut others = sources.files.iter().chain(&sources.beside);
    others.any(|other| {
        other.name != file.name && String::from_utf8_lossy(&other.content).contains(stem)
    })
}

/// Whether a file or a directory has this name.
fn is_taken(sources: &Sources, name: &str) -> bool {
    let all = sources.files.iter().chain(&sources.beside);
    let mut rests = all.filter_map(|file| file.name.strip_prefix(name));
    rests.any(|rest| rest.is_empty() || rest.starts_with('/'))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::languages::Catalogue;

    fn normalized(id: &str, files: &[(&str, &str)], entry_point: Option<&str>) -> Sources {
        let files = files.iter();
        let sources = Sources {
            files: files.map(|file| SourceFile::new(file.0, file.1)).collect(),
            entry_point: entry_point.map(str::to_owned),
            ..Sources::default()
        };
        normalize(Catalogue::load().unwrap().get(id).unwrap(), &sources).0
    }

    /// `expected` has the names of the sources, then `|` and those of the files beside them.
    fn check(id: &str, files: &[(&str, &str)], expected: &str) {
        let sources = normalized(id, files, None);
        let names =
            |files: &[SourceFile]| Vec::from_iter(files.iter().map(|file| &*file.name)).join(",");
        let found = format!("{}|{}", names(&sources.files), names(&sources.beside));
        assert_eq!(found, expected, "{files:?}");
    }

    #[test]
    fn a_lone_file_gets_a_name_that_compilers_take() {
        for (name, expected) in [
            ("two-sum.py", "two-sum.py|"),
            ("hello (1).py", "hello.py|"),
            ("Lösung.py", "L_sung.py|"),
            ("解答.py", "source.py|"),
            ("-o $(x) 'a\".py", "o_x_a.py|"),
            ("A.PY", "A.py|"),
            ("solution.txt", "solution.py|"),
            ("solution", "solution.py|"),
        ] {
            check("python3", &[(name, "")], expected);
        }
    }

    #[test]
    fn files_that_others_import_keep_their_names() {
        let python = [("main (1).py", "import größe"), ("größe.py", "")];
        check("python3", &python, "main.py,größe.py|");
        let node = [("main.js", "require('./my lib')"), ("my lib.js", "")];
        check("javascript", &node, "main.js,my_lib.js|my lib.js");
        let cpp = [("my code/a.cpp", ""), ("my code/my header.h", "")];
        check(
            "cpp",
            &cpp,
            "my_code/a.cpp,my code/my header.h|my_code/my header.h",
        );
        let java = [
            ("Main (2).java", "public class Main {}"),
            ("B.java", "Main"),
        ];
        check("java", &java, "Main.java,B.java|");
    }

    #[test]
    fn two_files_never_get_one_name() {
        let files = [
            ("a (1).c", ""),
            ("a.c", ""),
            ("a (2).c", ""),
            ("a_2.c/x", ""),
        ];
        check("c", &files, "a_3.c,a.c,a_4.c,a_2.c/x|");
    }

    #[test]
    fn the_entry_point_follows_its_file() {
        for entry_point in ["my main.py", "my main"] {
            let files = [("a.py", ""), ("my main.py", "")];
            let sources = normalized("python3", &files, Some(entry_point));
            assert_eq!(sources.entry_point.as_deref(), Some("my_main.py"));
        }
    }

    #[test]
    fn only_code_loses_windows_line_ends() {
        for (id, name, content, expected) in [
            (
                "bash",
                "a.sh",
                "a\r\nprintf 'b\rc'\r\n",
                "a\nprintf 'b\rc'\n",
            ),
            ("bash", "input.txt", "1\r\n", "1\r\n"),
            ("bash", "tool", "#!/bin/sh\r\n", "#!/bin/sh\n"),
            ("project", "run.sh", "./a\r\n", "./a\n"),
            ("project", "text.txt", "a\r\n", "a\r\n"),
            ("scripts", "run", "\x7fELF\0\r\n", "\x7fELF\0\r\n"),
        ] {
            let sources = normalized(id, &[(name, content), ("main.sh", "")], None);
            assert_eq!(sources.files[0].content, expected.as_bytes(), "{name}");
        }
    }
}
