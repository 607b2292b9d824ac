//! Applies what a package adds to the compilation of a submission: included files, a name and a
//! prefix for its source, and compiler arguments.

use std::io;

use judging::packages::{ProblemPackage, ProgramSettings, ProgramSource};
use sandboxes::languages::{Catalogue, Language, SourceFile, Sources};
use sandboxes::sandbox::{Content, PlacedFile};

use super::refused::is_also;
use super::{jury, main_file};

/// Extensions of source files that are only included in others, so that no language lists them.
const HEADERS: [&str; 7] = ["h", "hh", "hpp", "hxx", "inc", "ipp", "tcc"];

/// Returns the sources of a submission as they are compiled.
pub(super) async fn apply(
    catalogue: &Catalogue,
    package: &ProblemPackage,
    language: &Language,
    mut sources: Sources,
) -> io::Result<Sources> {
    let args = select(catalogue, language, package.compiler_args.iter());
    sources.options.extend(args.into_iter().flatten().cloned());
    let Some(program) = files_for(catalogue, package, language) else {
        return Ok(sources);
    };
    adapt(language, &program.settings, &mut sources);
    let added = jury::read(package, program).await?;
    sources
        .files
        .retain(|own| added.beside.iter().all(|it| it.name != own.name));
    sources.beside.extend(added.beside);
    sources.options.extend(added.options);
    let driver = main_file::driver(language, &added.files);
    let driver = driver.filter(|_| package.revised.starts_drivers);
    sources.entry_point = added.entry_point.or(driver).or(sources.entry_point);
    Ok(sources.with_includes(added.files))
}

/// Returns the included files for a language (2025-09, "Included files").
pub(super) fn files_for<'a>(
    catalogue: &Catalogue,
    package: &'a ProblemPackage,
    language: &Language,
) -> Option<&'a ProgramSource> {
    let all = package
        .includes
        .iter()
        .map(|it| (&it.language, &it.program));
    select(catalogue, language, all)
}

/// Returns those of `files` that are neither sources nor headers.
pub(super) fn data_among(
    catalogue: &Catalogue,
    files: impl IntoIterator<Item = SourceFile>,
) -> Vec<PlacedFile> {
    let data = files.into_iter().filter(|file| {
        let (_, extension) = file.name.rsplit_once('.').unwrap_or_default();
        !HEADERS.contains(&extension)
            && catalogue
                .detect_by_file_names([file.name.as_str()])
                .is_none()
    });
    let placed = data.map(|file| PlacedFile {
        path: file.name,
        content: Content::Bytes(file.content),
        executable: false,
    });
    placed.collect()
}

/// Gives the submitted sources their prefix and, if there is only one, its name.
fn adapt(language: &Language, settings: &ProgramSettings, sources: &mut Sources) {
    let is_lone = sources.files.len() == 1;
    let own = sources.files.iter_mut();
    let mut own = Vec::from_iter(own.filter(|it| is_lone || language.is_source_file(&it.name)));
    if let Some(prefix) = &settings.submission_prefix {
        for file in &mut own {
            file.content.splice(..0, prefix.bytes());
        }
    }
    if let (Some(name), [only]) = (&settings.submission_file, own.as_mut_slice()) {
        only.name.clone_from(name);
        // It may refer to the former name.
        sources.entry_point = None;
    }
}

/// Returns the entry for the language itself, else that for another implementation of it, else the
/// default one.
pub(super) fn select<'a, T>(
    catalogue: &Catalogue,
    language: &Language,
    entries: impl Iterator<Item = (&'a String, T)> + Clone,
) -> Option<T> {
    let find = |wanted: &dyn Fn(&str) -> bool| entries.clone().find(|it| wanted(it.0));
    let means = |name: &str, id: &str| catalogue.get(name).is_some_and(|known| known.id == id);
    let found = find(&|name| means(name, &language.id))
        .or_else(|| find(&|name| means(name, language.base_language_id())))
        .or_else(|| find(&|name| is_also(catalogue, language, name)))
        .or_else(|| find(&|name| name == "default"));
    found.map(|it| it.1)
}
