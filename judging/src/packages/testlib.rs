//! Detects validators written with testlib from their sources.
//!
//! Kattis and DOMjudge packages often include a testlib that was modified to exit with 42 and 43
//! and to use their argument order. Such a program is an ordinary validator. A program that
//! includes an unmodified testlib, either its own copy or the judgehost's, follows testlib's
//! convention ([`crate::checkers`]).

use std::io::Read;

use super::package::ProgramFile;
use crate::checkers::TestlibRole;

/// Bytes of a source that are searched; testlib itself is 200 kB.
const SEARCHED: u64 = 1 << 20;

/// How the C and C++ sources of a program use testlib.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct TestlibUse {
    /// Whether they include `testlib.h`.
    pub(super) is_included: bool,
    /// The program's role, if it follows testlib's convention.
    pub(super) role: Option<TestlibRole>,
}

/// Looks for testlib in the program of these files. Comments and strings do not count.
pub(super) fn find(files: &[ProgramFile]) -> TestlibUse {
    let sources: Vec<(&str, String)> = files
        .iter()
        .filter(|file| is_c(&file.name))
        .filter_map(|file| Some((file.name.as_str(), code(&read(file)?))))
        .collect();
    let includes = |text: &str| {
        let mut lines = text.lines();
        lines.any(|line| is_include(line) && line.contains("testlib.h"))
    };
    let is_included = sources.iter().any(|(_, text)| includes(text));
    let own = || sources.iter().filter(|it| !it.0.ends_with("testlib.h"));
    let calls = |function: &str| own().any(|(_, text)| text.contains(function));
    let roles = [
        ("registerInteraction", TestlibRole::Interactor),
        ("registerTestlib", TestlibRole::Checker),
        ("registerValidation", TestlibRole::Validator),
    ];
    let role = roles.into_iter().find(|(function, _)| calls(function));
    let is_unchanged = is_included && !sources.iter().any(|(_, text)| accepts_with_42(text));
    TestlibUse {
        is_included,
        role: role.filter(|_| is_unchanged).map(|(_, role)| role),
    }
}

fn is_include(line: &str) -> bool {
    let directive = line.trim_start().strip_prefix('#');
    directive.is_some_and(|rest| rest.trim_start().starts_with("include"))
}

/// C source without comments, and without literals except for the names of included files.
fn code(source: &str) -> String {
    let mut code = String::new();
    let mut rest = source;
    while let Some(at) = rest.find(['/', '"', '\'']) {
        code.push_str(&rest[..at]);
        rest = &rest[at..];
        let (length, is_kept) = if rest.starts_with("//") {
            (rest.find('\n').unwrap_or(rest.len()), false)
        } else if let Some(comment) = rest.strip_prefix("/*") {
            (comment.find("*/").map_or(rest.len(), |end| end + 4), false)
        } else if rest.starts_with('/') {
            (1, true)
        } else {
            let recent = &code[code.floor_char_boundary(code.len().saturating_sub(64))..];
            let line = recent.rsplit('\n').next().unwrap_or_default();
            (literal_length(rest.as_bytes()), is_include(line))
        };
        code.push_str(if is_kept { &rest[..length] } else { " " });
        rest = &rest[length..];
    }
    code + rest
}

/// The length of the literal at the start of `text`. One that is not closed ends with its line.
fn literal_length(text: &[u8]) -> usize {
    let mut is_escaped = false;
    for (at, byte) in text.iter().enumerate().skip(1) {
        match *byte {
            b'\n' => return at,
            byte if byte == text[0] && !is_escaped => return at + 1,
            byte => is_escaped = byte == b'\\' && !is_escaped,
        }
    }
    text.len()
}

/// Whether it defines the exit code of acceptance as 42.
fn accepts_with_42(text: &str) -> bool {
    text.lines().any(|line| {
        let mut words = line.trim_start().trim_start_matches('#').split_whitespace();
        words.next() == Some("define")
            && words
                .next()
                .is_some_and(|name| name.ends_with("OK_EXIT_CODE"))
            && words
                .next()
                .is_some_and(|value| value.trim_matches(['(', ')']) == "42")
    })
}

fn is_c(name: &str) -> bool {
    let extension = name.rsplit_once('.').map(|(_, extension)| extension);
    extension.is_some_and(|extension| {
        ["c", "cc", "cpp", "cxx", "c++", "C", "h", "hh", "hpp"].contains(&extension)
    })
}

fn read(file: &ProgramFile) -> Option<String> {
    let mut text = Vec::new();
    let opened = std::fs::File::open(&file.path).ok()?;
    opened.take(SEARCHED).read_to_end(&mut text).ok()?;
    Some(String::from_utf8_lossy(&text).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(files: &[(&str, &str)], expected: Option<TestlibRole>) {
        let dir = tempfile::TempDir::new().unwrap();
        let files: Vec<ProgramFile> = files
            .iter()
            .map(|(name, text)| {
                let path = dir.path().join(name);
                std::fs::write(&path, text).unwrap();
                ProgramFile {
                    name: (*name).to_owned(),
                    path,
                    bytes: text.len() as u64,
                    executable: false,
                }
            })
            .collect();
        assert_eq!(find(&files).role, expected, "{files:?}");
    }

    #[test]
    fn testlib_role_is_detected_from_the_register_call() {
        let source = |call: &str| {
            format!("#include \"testlib.h\"\nint main(int c, char** v) {{ {call}(c, v); }}\n")
        };
        for (call, expected) in [
            ("registerTestlibCmd", Some(TestlibRole::Checker)),
            ("registerInteraction", Some(TestlibRole::Interactor)),
            ("registerValidation", Some(TestlibRole::Validator)),
            ("registerGen", None),
        ] {
            check(&[("check.cpp", &source(call))], expected);
        }
        check(
            &[(
                "check.cpp",
                "#include \"validate.h\"\n// like registerTestlibCmd of testlib.h\n",
            )],
            None,
        );
        check(&[("notes.txt", &source("registerTestlibCmd"))], None);
    }

    #[test]
    fn comments_and_strings_do_not_affect_the_detected_role() {
        let checker = "#include \"testlib.h\"\nint main() { registerTestlibCmd(); }\n";
        for other in [
            "// no registerInteraction here\n",
            "/*\n#define OK_EXIT_CODE 42\n*/",
            "char q = '\"'; auto s = \"\\\" registerInteraction \u{e4}\";\n",
        ] {
            let source = format!("{other}{checker}");
            check(&[("check.cpp", &source)], Some(TestlibRole::Checker));
        }
        check(&[("check.cpp", &format!("/*\n{checker}*/"))], None);
    }

    #[test]
    fn testlib_with_exit_codes_42_and_43_is_an_ordinary_validator() {
        let source =
            "#include <testlib.h>\nint main(int c, char** v) { registerTestlibCmd(c, v); }\n";
        let plain = "#ifndef OK_EXIT_CODE\n#   define OK_EXIT_CODE 0\n#endif\nvoid registerInteraction();\n";
        let changed = "#   define OK_EXIT_CODE 42\n";
        check(
            &[("check.cpp", source), ("testlib.h", plain)],
            Some(TestlibRole::Checker),
        );
        check(&[("check.cpp", source), ("testlib.h", changed)], None);
        let own = format!("#define OK_EXIT_CODE 42\n{source}");
        check(&[("check.cpp", &own)], None);
    }
}
