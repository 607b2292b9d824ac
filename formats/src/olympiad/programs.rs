//! Finds the programs of a task, with the headers and modules that they use.

use judging::packages::PackageError;

use super::{Result, split_extension, split_word};
use crate::model::{Content, NamedFile, Program};
use crate::source::{ProblemDir, base_name};

/// The extensions of sources with their languages, in order of preference.
pub(crate) const LANGUAGES: [(&str, &str); 19] = [
    ("cpp", "cpp"),
    ("cc", "cpp"),
    ("cxx", "cpp"),
    ("c++", "cpp"),
    ("c", "c"),
    ("rs", "rust"),
    ("pas", "pascal"),
    ("java", "java"),
    ("kt", "kotlin"),
    ("go", "go"),
    ("cs", "csharp"),
    ("hs", "haskell"),
    ("py", "python3"),
    ("py2", "python2"),
    ("js", "javascript"),
    ("php", "php"),
    ("rb", "ruby"),
    ("pl", "perl"),
    ("sh", "bash"),
];
/// The maximum number of sources of one program.
const MAX_FILES: usize = 100;
/// The maximum number of includes or imports that are looked up for one source.
const MAX_REFERENCES: usize = 500;
/// The maximum size of a file that stands for a link.
const MAX_LINK_BYTES: u64 = 256;

/// Returns the language of a source by its name.
pub(crate) fn language(name: &str) -> Option<&'static str> {
    let extension = split_extension(name).1;
    LANGUAGES
        .iter()
        .find(|known| known.0 == extension)
        .map(|known| known.1)
}

/// Returns the path of the first program that has one of these paths without its extension.
pub(crate) fn find(source: &ProblemDir, stems: &[&str]) -> Option<String> {
    let sources = stems
        .iter()
        .flat_map(|stem| LANGUAGES.map(|it| format!("{stem}.{}", it.0)));
    let built = stems
        .iter()
        .flat_map(|stem| [(*stem).to_owned(), format!("{stem}.exe")]);
    sources.chain(built).find(|path| source.is_file(path))
}

/// Returns the file `path`. Git on Windows writes a link as a file that holds only the path of its
/// target, so such a source is replaced by the target.
pub(crate) fn source_file(source: &ProblemDir, path: &str) -> Result<Content> {
    let content = source.file(path)?;
    if content.size() > MAX_LINK_BYTES {
        return Ok(content);
    }
    Ok(beside(source, path, source.searchable_text_of(&content)?.trim()).unwrap_or(content))
}

/// Reads the program `path` and the files that it includes or imports, except those in `provided`.
/// They are moved into one directory.
pub(crate) fn read(source: &ProblemDir, path: &str, provided: &[NamedFile]) -> Result<Program> {
    let content = source_file(source, path)?;
    let mut program = Program::new(main_name(source, path, &content)?, content);
    let mut next = 0;
    while let Some(file) = program.files.get_mut(next) {
        let used = match language(&program.main) {
            Some("c" | "cpp") => includes(source, file)?,
            Some("python2" | "python3") => imports(source, file)?,
            _ => Vec::new(),
        };
        for file in used {
            match program.files.iter().find(|known| known.name == file.name) {
                Some(known) => check_same(source, known, &file)?,
                None if provided.iter().any(|known| known.name == file.name) => {}
                None => program.files.push(file),
            }
        }
        if program.files.len() > MAX_FILES {
            return Err(source.limit_error(path, "included files", MAX_FILES as u64));
        }
        next += 1;
    }
    Ok(program)
}

fn check_same(source: &ProblemDir, known: &NamedFile, other: &NamedFile) -> Result<()> {
    let known = &known.content;
    let other = &other.content;
    let is_other_file =
        known.canonical_path().is_some() && known.canonical_path() != other.canonical_path();
    if is_other_file && source.searchable_text_of(known)? != source.searchable_text_of(other)? {
        let reason = format!(
            "a program uses both it and {}; rename one of them",
            known.path()
        );
        return Err(source.unsupported_error(other.path(), reason));
    }
    Ok(())
}

/// Returns a name whose extension tells the language. A script may have only a `#!` line.
fn main_name(source: &ProblemDir, path: &str, content: &Content) -> Result<String> {
    let name = base_name(path);
    if language(name).is_some() {
        return Ok(name.replace(".c++", ".cpp"));
    }
    let text = source.searchable_text_of(content).unwrap_or_default();
    let line = text
        .lines()
        .next()
        .filter(|line| line.starts_with("#!"))
        .unwrap_or_default();
    let mut known = [("py", "py"), ("perl", "pl"), ("ruby", "rb"), ("sh", "sh")].into_iter();
    let Some((_, extension)) = known.find(|(word, _)| line.contains(word)) else {
        let stem = split_extension(name).0;
        let reason = format!("compiled programs are not run; add its source, such as {stem}.cpp");
        return Err(source.unsupported_error(path, reason));
    };
    Ok(format!("{name}.{extension}"))
}

/// Looks up `name` relative to the file `path`. The compiler reports a file that it misses.
fn beside(source: &ProblemDir, path: &str, name: &str) -> Option<Content> {
    source.find(&format!("{path}/../{name}")).ok().flatten()
}

/// Returns the files that a C or C++ source includes, and rewrites the names that change.
fn includes(source: &ProblemDir, file: &mut NamedFile) -> Result<Vec<NamedFile>> {
    let mut used = Vec::new();
    let changed = source.edit_source(&file.content, |text| {
        let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
        let mut is_changed = false;
        let references = lines
            .iter_mut()
            .filter_map(|line| Some((included(line)?, line)));
        for (target, line) in references.take(MAX_REFERENCES) {
            let Some(found) = beside(source, file.content.path(), &target) else {
                continue;
            };
            let mut name = base_name(&target).to_owned();
            // An included source must not be compiled a second time.
            if language(&name).is_some() {
                name.push_str(".h");
            }
            if !line.contains(&format!("\"{name}\"")) {
                let rest = line.splitn(3, ['"', '<', '>']).nth(2).unwrap_or_default();
                (*line, is_changed) = (format!("#include \"{name}\"{rest}"), true);
            }
            used.push(NamedFile::new(name, source_file(source, found.path())?));
        }
        Ok(is_changed.then(|| lines.join("\n") + "\n"))
    })?;
    if let Some(changed) = changed {
        file.content = changed;
    }
    Ok(used)
}

/// Returns the file that a line includes. A name without a dot is a standard header.
fn included(line: &str) -> Option<String> {
    let rest = line
        .trim_start()
        .strip_prefix('#')?
        .trim_start()
        .strip_prefix("include")?;
    let (name, _) = rest
        .trim_start()
        .strip_prefix(['"', '<'])?
        .split_once(['"', '>'])?;
    name.contains('.').then(|| name.to_owned())
}

/// Returns the modules beside a Python source that it imports.
fn imports(source: &ProblemDir, file: &NamedFile) -> Result<Vec<NamedFile>> {
    let text = source.searchable_text_of(&file.content)?;
    let lists = text
        .split(['\n', ';', ':'])
        .filter_map(|line| match split_word(line) {
            ("import", modules) => Some(modules),
            ("from", rest) => Some(split_word(rest).0),
            _ => None,
        });
    let mut used = Vec::new();
    for module in lists.flat_map(|list| list.split(',')).take(MAX_REFERENCES) {
        let name = format!("{}.py", base_name(split_word(module).0));
        match source.find(&format!("{}/../{name}", file.content.path())) {
            Ok(Some(found)) => used.push(NamedFile::new(name, source_file(source, found.path())?)),
            Err(error @ PackageError::EscapingLink { .. }) => return Err(error),
            _ => {}
        }
    }
    Ok(used)
}

/// Returns a source in lower case, without comments and white space.
pub(crate) fn bare_code(source: &ProblemDir, file: &NamedFile) -> Result<String> {
    let text = source
        .searchable_text_of(&file.content)?
        .to_lowercase()
        .replace([' ', '\t'], "");
    let comment = if file.name.ends_with(".py") {
        "#"
    } else {
        "//"
    };
    let mut parts = text.split("/*");
    let start = parts.next();
    let rest = parts.map(|part| part.split_once("*/").map_or(part, |(_, code)| code));
    let lines = start.into_iter().chain(rest).flat_map(str::lines);
    Ok(lines
        .filter_map(|line| line.split(comment).next())
        .collect())
}

/// Reads a checker or a manager. A testlib that is patched for CMS may follow its convention only
/// if the macro `CMS` is defined.
pub(crate) fn read_judge(source: &ProblemDir, path: &str) -> Result<Program> {
    let mut program = read(source, path, &[])?;
    if matches!(language(&program.main), Some("c" | "cpp")) {
        let mut is_needed = false;
        for file in &program.files {
            is_needed |= source
                .searchable_text_of(&file.content)?
                .lines()
                .any(tests_cms_macro);
        }
        program
            .compiler_args
            .extend(is_needed.then(|| "-DCMS".to_owned()));
    }
    Ok(program)
}

fn tests_cms_macro(line: &str) -> bool {
    let mut words = line.split([' ', '\t', '(', ')']);
    line.trim_start().starts_with("#if") && words.any(|word| word == "CMS")
}
