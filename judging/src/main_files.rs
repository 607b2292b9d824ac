//! The names of main files, from which programs start (2025-09, "Submissions").

/// The file from which Python starts a directory. The format's earlier texts made it the main file.
const PYTHON_MAIN: &str = "__main__.py";

/// The endings of files that no program starts from: documents, data, headers, and the sources of
/// C and C++, whose linker finds the entry point.
const NEVER_STARTED: &str =
    "ans c c++ cc cpp csv cxx dat h hh hpp hxx in json md o out pdf tex toml txt xml yaml yml";
/// The endings of the JVM's languages, in which the class `Main` is found in any package.
const STARTED_BY_CLASS: [&str; 4] = ["groovy", "java", "kt", "scala"];

/// Returns whether a path is that of a `main.*` in any letter case and directory.
#[must_use]
pub fn is_called_main(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    name.rsplit_once('.')
        .is_some_and(|(stem, _)| stem.eq_ignore_ascii_case("main"))
}

/// Returns whether its name could make a program start from this file in some language.
#[must_use]
pub fn may_be_main_file(path: &str) -> bool {
    let ending = ending(path).to_ascii_lowercase();
    let is_started = !NEVER_STARTED.split(' ').any(|it| it == ending);
    path == PYTHON_MAIN || is_called_main(path) && is_started
}

/// Returns the main file among the sources of one language. A `main.*` that is nearest to the top
/// comes first, and then the smallest path.
pub fn find<'a>(paths: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let is_main = |path: &&str| *path == PYTHON_MAIN || is_called_main(path);
    let mains = paths.into_iter().filter(is_main);
    mains.min_by_key(|path| (path.matches('/').count(), *path))
}

/// Returns the main file of a program if it is in a subdirectory, and another file has its ending.
pub fn find_nested<'a>(paths: impl Iterator<Item = &'a str> + Clone) -> Option<&'a str> {
    let main = find(paths.clone().filter(|path| may_be_main_file(path)))?;
    let mut others = paths.filter(|path| *path != main);
    let has_rival = others.any(|path| ending(path) == ending(main));
    let starts_at_file = !STARTED_BY_CLASS.contains(&ending(main));
    (main.contains('/') && has_rival && starts_at_file).then_some(main)
}

fn ending(path: &str) -> &str {
    path.rsplit_once('.').map_or("", |(_, ending)| ending)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn main_file_has_any_letter_case_and_depth() {
        for (paths, main, nested) in [
            ("a.py Main.py", Some("Main.py"), None),
            ("a.py app/main.py", Some("app/main.py"), Some("app/main.py")),
            (
                "a/b/main.js b/MAIN.js",
                Some("b/MAIN.js"),
                Some("b/MAIN.js"),
            ),
            ("app/main.py main.py3", Some("main.py3"), None),
            ("app/main.py __main__.py", Some("__main__.py"), None),
            ("app/main.py data.txt", Some("app/main.py"), None),
            ("A.java app/Main.java", Some("app/Main.java"), None),
            ("a.cpp src/main.cpp", Some("src/main.cpp"), None),
            ("domain.py main.test.js main.d/a.py main", None, None),
        ] {
            assert_eq!(find(paths.split(' ')), main, "{paths}");
            assert_eq!(find_nested(paths.split(' ')), nested, "{paths}");
        }
    }
}
