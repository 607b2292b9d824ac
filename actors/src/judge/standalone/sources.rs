//! Converts a standalone run into sources for the compiler.

use judging::ids::ContentHash;
use judging::run_spec::{File, RunSpec, normalize_path};
use judging::submissions::Submission;
use judging::text::to_compiler_encoding;
use sandboxes::languages::{EntryKind, Language, SourceFile, Sources};
use sandboxes::sandbox::BOX_DIR;

pub(super) fn of(spec: &RunSpec, submission: &Submission, language: &Language) -> Sources {
    let options = spec
        .compiler_options
        .iter()
        .map(|word| option(word, &spec.files))
        .collect();
    let mut sources = Sources {
        entry_point: submission.entry_point.clone(),
        dialect: submission.extras.dialect.clone(),
        options,
        cache_scope: submission.tenant.name().unwrap_or_default().to_owned(),
        ..Sources::default()
    };
    let is_own = |name: &str| {
        name.rsplit_once('.')
            .is_some_and(|(_, end)| language.extensions.iter().any(|it| it == end))
    };
    let default = &language.source.default;
    for (index, file) in spec.files.iter().enumerate() {
        let mut one = SourceFile::new(&file.path, file.content.clone());
        // Archives carry hidden files such as `._main.c`. One is a source only if it comes first.
        let is_hidden = one.name.split('/').any(|part| part.starts_with('.'));
        if !file.is_source || (is_hidden && index > 0) {
            sources.beside.push(one);
            continue;
        }
        if !language.internal {
            one.content = to_compiler_encoding(one.content);
        }
        sources.files.push(one);
    }
    let mut names = sources
        .files
        .iter()
        .map(|it| &it.name)
        .filter(|it| is_own(it));
    let has_main = names
        .clone()
        .any(|it| it == default || language.entry.prefer.contains(it));
    if language.entry.kind == EntryKind::File && sources.entry_point.is_none() && !has_main {
        sources.entry_point = names.next().cloned();
    }
    sources
}

/// Makes a file name in a compiler option absolute, because compilers run in another directory.
fn option(word: &str, files: &[File]) -> String {
    let flag = ["-I", "-L"]
        .into_iter()
        .find(|it| word.starts_with(it))
        .unwrap_or_default();
    let path = normalize_path(word[flag.len()..].trim_end_matches('/'));
    if has(files, &path) {
        format!("{flag}{BOX_DIR}/{path}")
    } else {
        word.to_owned()
    }
}

/// Whether there is such a file or folder.
fn has(files: &[File], path: &str) -> bool {
    files
        .iter()
        .filter_map(|it| it.path.strip_prefix(path))
        .any(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Hashes the tenant, the user and everything that the program is built from.
pub(super) fn identity(of: &Submission, sources: &Sources, spec: &RunSpec) -> ContentHash {
    let mut hasher = blake3::Hasher::new();
    let mut field = |bytes: &[u8]| {
        hasher.update(&bytes.len().to_le_bytes()).update(bytes);
    };
    for name in [
        of.tenant.as_str(),
        of.user.as_str(),
        of.language.as_str(),
        sources.entry_point.as_deref().unwrap_or_default(),
    ] {
        field(name.as_bytes());
    }
    field(format!("{:?}", spec.launch).as_bytes());
    sources.hash_fields(field);
    ContentHash(hasher.finalize().into())
}
