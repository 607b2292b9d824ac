//! What unpacking must know about the archives of other systems.

/// The settings files of other systems.
pub const FOREIGN_SETTINGS_FILES: [&str; 5] = [
    "problem.xml",
    "task.yaml",
    "task.yaml.orig",
    "problem.json",
    "init.yml",
];

/// Returns the id for the base name of an archive or directory. Polygon's `NAME-REVISION$linux`
/// becomes `NAME`, and other names are unchanged.
#[must_use]
pub fn problem_id_from_base_name(name: &str) -> &str {
    let mut systems = ["$linux", "$windows"].iter();
    let Some((stem, _)) = systems.find_map(|system| name.split_once(system)) else {
        return name;
    };
    let id = match stem.rsplit_once('-') {
        Some((id, revision)) if revision.parse::<u32>().is_ok() => id,
        _ => stem,
    };
    let is_usable = id.starts_with(char::is_alphanumeric);
    if is_usable { id } else { name }
}

/// Returns whether the absence of a file cannot change a verdict unnoticed. Tasks in a repository
/// often link to shared templates and build tools, which are not needed.
#[must_use]
pub fn is_safe_to_omit(path: &str) -> bool {
    let top = path.split('/').next().unwrap_or_default();
    let name = path.rsplit('/').next().unwrap_or_default();
    let is_in_statement = ["statement", "testo", "att", "public", "scripts"].contains(&top);
    // A generator or validator that lacks a library fails visibly.
    let is_library = ["gen", "validator"].contains(&top)
        && [".h", ".hpp", ".py", ".sh"]
            .iter()
            .any(|it| name.ends_with(it))
        && !name.starts_with("valida");
    is_in_statement || is_library || ["Makefile", "README.md", "LICENSE"].contains(&name)
}

/// The target of a generator that makes each line of a CMS task's `gen/GEN` an input. In an archive
/// and after unpacking, such a link is a file with this text.
pub const ECHO_GENERATOR: &str = "/bin/echo";

/// Returns whether the link `path` is a generator that leads to `echo`.
#[must_use]
pub fn is_echo_generator_link(path: &str, target: &str) -> bool {
    let mut parts = path.rsplit('/');
    parts
        .next()
        .is_some_and(|name| name.starts_with("generator"))
        && parts.next() == Some("gen")
        && target.strip_prefix("/usr").unwrap_or(target) == ECHO_GENERATOR
}
