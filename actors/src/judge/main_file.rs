//! Finds the file from which a submission starts (2025-09, "Submissions").
//!
//! The order is: an included `main.*`, the requested file, a submitted `main.*`, and the smallest
//! path. Only the jury's submissions have subdirectories, and the loader requests a `main.*` there.

use judging::main_files;
use sandboxes::languages::{EntryKind, Language, SourceFile, Sources};

/// Returns the included file that starts every submission in a language, if there is one.
pub(super) fn driver(language: &Language, included: &[SourceFile]) -> Option<String> {
    let starts_at_a_name = matches!(language.entry.kind, EntryKind::File | EntryKind::Class);
    let main = main_files::find(paths_in(language, included));
    main.filter(|_| starts_at_a_name).map(str::to_owned)
}

/// Returns the path of the main file. `started` is the file or class at which the program starts,
/// if its language has one.
pub(super) fn path(language: &Language, sources: &Sources, started: Option<&str>) -> String {
    let all = || paths_in(language, &sources.files);
    let named = |name: &str| all().find(|path| *path == name);
    let of_class = |class: &str| all().find(|path| is_named_after(path, class));
    let of_origin = |is_included: bool| {
        let files = sources.files.iter();
        let files = files.filter(move |file| file.included == is_included);
        paths_in(language, files)
    };
    let main = started
        .and_then(named)
        .or_else(|| main_files::find(of_origin(true)))
        .or_else(|| sources.entry_point.as_deref().and_then(named))
        .or_else(|| started.and_then(of_class))
        .or_else(|| main_files::find(of_origin(false)))
        .or_else(|| of_origin(false).min())
        .or_else(|| sources.files.first().map(|file| file.name.as_str()));
    main.unwrap_or_default().to_owned()
}

/// Whether a file has the name of a class. Kotlin adds `Kt` to the name of a file.
fn is_named_after(path: &str, class: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    let stem = name.split('.').next().unwrap_or(name);
    let class = class.rsplit('.').next().unwrap_or(class);
    stem.eq_ignore_ascii_case(class.strip_suffix("Kt").unwrap_or(class))
}

fn paths_in<'a>(
    language: &Language,
    files: impl IntoIterator<Item = &'a SourceFile>,
) -> impl Iterator<Item = &'a str> {
    let paths = files.into_iter().map(|file| file.name.as_str());
    paths.filter(move |path| language.is_source_file(path))
}
