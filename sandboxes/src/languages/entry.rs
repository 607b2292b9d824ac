//! Finds a program's entry point: the entry file before compiling, or the main class afterwards.
//! Also finds the name that a single Java source file must have.

use super::class_file::{Main, main_classes};
use super::content_rule::top;
use super::definition::{EntryKind, Language};
use super::sources::{SourceError, SourceFile, Sources};

/// Returns the entry file, for languages that have one. The order of preference is: the requested
/// file, a preferred name, `main.*`, and the first file by name that is not just a module.
pub(crate) fn entry_file(
    language: &Language,
    sources: &Sources,
    own: &[String],
) -> Result<Option<String>, SourceError> {
    if language.entry.kind != EntryKind::File {
        return Ok(None);
    }
    if let Some(wanted) = &sources.entry_point {
        return named(language, sources, wanted)
            .map(Some)
            .ok_or_else(|| SourceError::NoEntryPoint(wanted.clone()));
    }
    if let Some(preferred) = language.entry.prefer.iter().find(|name| own.contains(name)) {
        return Ok(Some(preferred.clone()));
    }
    let called_main = |name: &&String| {
        let stem = name.split('.').next().unwrap_or_default();
        stem.eq_ignore_ascii_case("main")
    };
    let file = |name: &String| sources.files.iter().find(|file| file.name == *name);
    let is_theirs = |name: &&String| !file(name).is_some_and(|file| file.included);
    let is_whole = |name: &&String| {
        let part = language.entry.is_part.as_ref();
        let code = |file: &SourceFile| language.content.code(&top(&file.content));
        !part.is_some_and(|part| file(name).is_some_and(|file| part.is_in(&code(file))))
    };
    let candidates = those_or_all(own.iter().collect(), is_theirs);
    if let Some(first) = candidates.iter().copied().find(called_main) {
        return Ok(Some(first.clone()));
    }
    let candidates = those_or_all(candidates, is_whole);
    Ok(candidates.into_iter().min().cloned())
}

/// Returns the names that satisfy the predicate, or all names if none does.
fn those_or_all(all: Vec<&String>, is_so: impl Fn(&&String) -> bool) -> Vec<&String> {
    let those: Vec<&String> = all.iter().copied().filter(|name| is_so(name)).collect();
    if those.is_empty() { all } else { those }
}

/// Finds the requested entry file. Clients may omit its extension.
fn named(language: &Language, sources: &Sources, wanted: &str) -> Option<String> {
    let with_extensions = language
        .extensions
        .iter()
        .chain(&language.shared_extensions)
        .map(|extension| format!("{wanted}.{extension}"));
    std::iter::once(wanted.to_owned())
        .chain(with_extensions)
        .find(|name| sources.files.iter().any(|file| file.name == *name))
}

/// Selects the main class from the compiled classes, given as `(path, bytes)`.
///
/// The order of preference is: the requested class or that of the requested file, the only class
/// with `main`, a preferred name (`Main`), a class named after a source file, and the first class.
pub(crate) fn main_class(
    language: &Language,
    wanted: Option<&str>,
    sources: &[SourceFile],
    classes: &[(String, Vec<u8>)],
) -> Result<String, SourceError> {
    let files = classes.iter().filter(|(path, _)| path.ends_with(".class"));
    let mut found = main_classes(files.map(|(_, bytes)| bytes.as_slice()));
    // Beside a classic `main`, another method of that name is an ordinary one.
    if wanted.is_none() && found.iter().any(|(_, kind)| *kind == Main::Classic) {
        found.retain(|(_, kind)| *kind == Main::Classic);
    }
    let mains = Vec::from_iter(found.into_iter().map(|(class, _)| class));
    if let Some(wanted) = wanted {
        let file = sources.iter().find(|file| file.name == wanted);
        if let Some(class) = file.and_then(|file| class_of_file(file, &mains)) {
            return Ok(class.clone());
        }
        let bare = language
            .extensions
            .iter()
            .find_map(|extension| wanted.strip_suffix(&format!(".{extension}")))
            .unwrap_or(wanted);
        let matches =
            |name: &&String| name.as_str() == bare || name.rsplit('.').next() == Some(bare);
        return mains
            .iter()
            .find(matches)
            .cloned()
            .ok_or_else(|| SourceError::NoEntryPoint(wanted.to_owned()));
    }
    let preferred = |name: &&String| {
        language
            .entry
            .prefer
            .iter()
            .any(|prefer| name.rsplit('.').next() == Some(prefer))
    };
    match &mains[..] {
        [] => Err(SourceError::NoEntryPoint("main".to_owned())),
        [only] => Ok(only.clone()),
        [first, ..] => {
            let named_after_source = || mains.iter().find(|name| is_named_after(name, sources));
            let taken = mains.iter().find(preferred).or_else(named_after_source);
            Ok(taken.unwrap_or(first).clone())
        }
    }
}

/// Returns the one of `classes` that comes from a source file. Kotlin names the class of a file's
/// functions after the file, with `Kt`.
fn class_of_file<'a>(file: &SourceFile, classes: &'a [String]) -> Option<&'a String> {
    let text = String::from_utf8_lossy(&file.content);
    let words = top_level_words(&text);
    let after_keyword = words.split(|word| *word == "package").nth(1);
    let is_in_package = |class: &&String| match (class.rsplit_once('.'), after_keyword) {
        (Some((package, _)), Some(words)) => words.starts_with(&Vec::from_iter(package.split('.'))),
        (None, None) => true,
        _ => false,
    };
    let has_file_name = |class: &&String| {
        let class = class.strip_suffix("Kt").unwrap_or(class);
        is_named_after(class, std::slice::from_ref(file))
    };
    let is_declared = |class: &&String| {
        let name = class.rsplit('.').next().unwrap_or(class);
        let declares = |&[keyword, declared]: &[&str; 2]| {
            ["class", "object"].contains(&keyword) && declared == name
        };
        words.array_windows().any(declares)
    };
    let candidates = || classes.iter().filter(is_in_package);
    candidates()
        .find(|class| has_file_name(class) && is_declared(class))
        .or_else(|| candidates().find(is_declared))
        .or_else(|| candidates().find(has_file_name))
}

/// Whether a class has the name of a source file, ignoring case.
fn is_named_after(class: &str, sources: &[SourceFile]) -> bool {
    let class = class.rsplit('.').next().unwrap_or(class);
    sources.iter().any(|source| {
        let base = source.name.rsplit('/').next().unwrap_or_default();
        let stem = base.split('.').next().unwrap_or_default();
        class.eq_ignore_ascii_case(stem)
    })
}

/// Whether a Java source has `main` outside any class. Its class is then named after the file.
pub(super) fn is_compact(source: &[u8]) -> bool {
    let text = String::from_utf8_lossy(source);
    top_level_words(&text)
        .windows(2)
        .any(|words| words == ["void", "main"])
}

/// The name of the public class (interface, enum, record) at the top level of a Java-like source.
pub(crate) fn public_class(source: &[u8]) -> Option<String> {
    let text = String::from_utf8_lossy(source);
    let words = top_level_words(&text);
    let public_at = words
        .iter()
        .enumerate()
        .filter(|(_, word)| **word == "public")
        .map(|(at, _)| at);
    for at in public_at {
        let kind = words[at + 1..].iter().position(|word| {
            ![
                "final",
                "abstract",
                "strictfp",
                "sealed",
                "non-sealed",
                "static",
            ]
            .contains(word)
        })?;
        let kind = at + 1 + kind;
        if ["class", "interface", "enum", "record"].contains(words.get(kind)?) {
            return words.get(kind + 1).map(|name| (*name).to_owned());
        }
    }
    None
}

/// The words outside braces, comments and literals.
fn top_level_words(text: &str) -> Vec<&str> {
    let bytes = text.as_bytes();
    let mut words = Vec::new();
    let mut depth = 0_usize;
    let mut at = 0;
    while at < bytes.len() {
        let rest = &text.as_bytes()[at..];
        at += match rest[0] {
            b'/' if rest.starts_with(b"//") => length_until(rest, b"\n", 2),
            b'/' if rest.starts_with(b"/*") => length_until(rest, b"*/", 2),
            b'"' if rest.starts_with(b"\"\"\"") => length_until(rest, b"\"\"\"", 3),
            quote @ (b'"' | b'\'') => literal_length(rest, quote),
            b'{' => {
                depth += 1;
                1
            }
            b'}' => {
                depth = depth.saturating_sub(1);
                1
            }
            byte if is_word(byte) => {
                let length = rest.iter().take_while(|byte| is_word(**byte)).count();
                if depth == 0 {
                    words.push(&text[at..at + length]);
                }
                length
            }
            _ => 1,
        };
    }
    words
}

fn is_word(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_' || byte == b'$' || byte >= 0x80
}

/// Returns the length through the first `end` after `from` bytes, or all of `rest` without one.
pub(super) fn length_until(rest: &[u8], end: &[u8], from: usize) -> usize {
    rest.get(from..)
        .and_then(|tail| tail.windows(end.len()).position(|window| window == end))
        .map_or(rest.len(), |found| from + found + end.len())
}

/// Returns the length of a literal. An unterminated literal ends at the end of the line.
pub(super) fn literal_length(rest: &[u8], quote: u8) -> usize {
    let mut at = 1;
    while at < rest.len() {
        match rest[at] {
            b'\\' => at += 2,
            b'\n' => return at,
            byte if byte == quote => return at + 1,
            _ => at += 1,
        }
    }
    rest.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(source: &str, expected: Option<&str>) {
        assert_eq!(
            public_class(source.as_bytes()).as_deref(),
            expected,
            "{source}"
        );
    }

    #[test]
    fn public_class_is_found() {
        check("public class Main {}", Some("Main"));
        check(
            "import java.util.*;\n@Deprecated\npublic final class A<T> extends B {}",
            Some("A"),
        );
        check(
            "class Helper { public class Inner {} }\npublic abstract class Sol {}",
            Some("Sol"),
        );
        check("public record Point(int x) {}", Some("Point"));
        check("public sealed interface Shape permits A {}", Some("Shape"));
        check("class A { public static void main(String[] a) {} }", None);
    }

    #[test]
    fn class_names_in_comments_and_literals_are_ignored() {
        check(
            "// public class No\n/* public class No {} */ public class Yes {}",
            Some("Yes"),
        );
        check(
            "class A { String s = \"}\"; char c = '}'; String t = \"\\\"}\"; }\npublic class Yes {}",
            Some("Yes"),
        );
        check(
            "class A { String s = \"\"\"\n } \"quoted\" public class No \"\"\"; } public class Yes {}",
            Some("Yes"),
        );
        check("public class Größe {}", Some("Größe"));
    }

    #[test]
    fn main_file_selects_its_own_class() {
        let classes = [
            "A.Main",
            "Grader",
            "Main",
            "MainKt",
            "app.v2.Main",
            "app.v2.RunKt",
        ];
        let classes = classes.map(str::to_owned);
        for (name, source, expected) in [
            ("Main.java", "public class Main {}", Some("Main")),
            ("main.java", "class Grader {}", Some("Grader")),
            (
                "x/Main.java",
                "package app.v2; class Main {}",
                Some("app.v2.Main"),
            ),
            (
                "run.kt",
                "package app.v2\nfun main() {}",
                Some("app.v2.RunKt"),
            ),
            ("Helper.java", "class Helper extends Grader {}", None),
        ] {
            let found = class_of_file(&SourceFile::new(name, source), &classes);
            assert_eq!(found.map(String::as_str), expected, "{name}");
        }
    }

    #[test]
    fn malformed_source_never_panics() {
        for garbage in [
            "",
            "public",
            "public class",
            "\"",
            "'\\",
            "/*",
            "}}}}public class X",
            "\u{fffd}{",
        ] {
            let _ = public_class(garbage.as_bytes());
        }
        check("}}}}public class X", Some("X"));
    }
}
