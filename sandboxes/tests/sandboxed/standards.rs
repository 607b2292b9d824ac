//! Tests that C++ sources fall back to an older standard, unless a standard is requested by name.

use sandboxes::languages::Sources;

use crate::languages_support::*;

/// A header, code that C++23 rejects, and the newest standard that accepts it.
const OLDER: [(&str, &str, u32); 20] = [
    ("string", "string f() { return 0; }", 20),
    (
        "utility",
        "int unreachable; int f() { return unreachable; }",
        20,
    ),
    ("iostream", "char w[9]; void f() { cin >> w + 1; }", 17),
    (
        "cstddef",
        "template <class T> struct V { V<T>(T x) {} };",
        17,
    ),
    (
        "cstddef",
        "struct P { int x, y; P() = default; }; P p{1, 2};",
        17,
    ),
    ("cstddef", "int requires = 1;", 17),
    ("cstddef", "int concept;", 17),
    ("cstddef", "const char *p = u8\"a\";", 17),
    (
        "numeric",
        "int a[1], s = accumulate(a, a, 0, [](int &x, int y) { return x + y; });",
        17,
    ),
    (
        "numbers",
        "int numbers[5]; int f() { return numbers[0]; }",
        17,
    ),
    ("vector", "int size; int f() { return size; }", 14),
    ("cstddef", "void f() throw(int) {}", 14),
    ("cstddef", "void f(bool b) { b++; }", 14),
    ("cstdio", "void f(char *s) { gets(s); }", 11),
    ("utility", "int exchange; int f() { return exchange; }", 11),
    ("vector", "int next[3]; int f() { return next[0]; }", 3),
    ("utility", "void f(int a) { make_pair<int, int>(a, a); }", 3),
    (
        "iostream",
        "bool f(int a) { return (cin >> a) != NULL; }",
        3,
    ),
    ("cstddef", "struct A { static const double e = 1e-9; };", 3),
    ("cstddef", "bool f(char *p) { return p == '\\0'; }", 3),
];

/// A program that compiles only in the standard of this year.
fn only_in(year: u32, header: &str, code: &str) -> Sources {
    let value = match year {
        3 => "== 199711".to_owned(),
        23 => "> 202002".to_owned(),
        _ => format!("/ 100 == 20{year}"),
    };
    // Fail with a linker error, because that does not trigger a retry with another standard.
    let check =
        format!("int missing();\nint main() {{ return __cplusplus {value} ? 0 : missing(); }}");
    let source = format!("#include <{header}>\nusing namespace std;\n{code}\n{check}\n");
    Sources::single("main.cpp", source)
}

#[test]
fn a_source_is_compiled_in_the_newest_standard_that_takes_it() {
    with_native_backend(|backend| async move {
        let cpp = toolchain(&*backend, "cpp").await;
        for (header, code, year) in OLDER {
            // Before C++20 the header is empty, and does not declare the namespace.
            let header = header.replace("numbers", "numbers>\n#include <cstddef");
            let report = compile_sources(&*backend, &cpp, &only_in(year, &header, code)).await;
            assert!(report.result.is_ok(), "{code}\n{}", report.message);
        }
    });
}

#[test]
fn a_named_standard_is_used_and_never_replaced() {
    with_native_backend(|backend| async move {
        let cpp = toolchain(&*backend, "cpp").await;
        let named = |year: u32, sources| Sources {
            dialect: Some(format!("c++{year:02}")),
            ..sources
        };
        for year in [3, 11, 14, 17, 20, 23] {
            let sources = named(year, only_in(year, "cstddef", ""));
            let report = compile_sources(&*backend, &cpp, &sources).await;
            assert!(report.result.is_ok(), "{year}: {}", report.message);
        }
        let needs_17 = || only_in(17, "cstddef", "int requires;");
        let by_option = Sources {
            options: vec!["-std=c++20".to_owned()],
            ..needs_17()
        };
        for sources in [named(20, needs_17()), by_option] {
            let report = compile_sources(&*backend, &cpp, &sources).await;
            assert!(report.result.is_err() && report.message.contains("‘requires’"));
        }
    });
}

#[test]
fn errors_name_the_file_as_its_author_did() {
    with_native_backend(|backend| async move {
        let cpp = toolchain(&*backend, "cpp").await;
        let sources = Sources::single("Lösung (1).cpp", "int main() { return 0 }");
        let message = compile_sources(&*backend, &cpp, &sources).await.message;
        assert!(message.contains("Lösung (1).cpp:1:"), "{message}");
    });
}
