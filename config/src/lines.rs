//! Finds the line of a key in a TOML file. The parser does not keep positions, so this module does
//! a simple second scan of the text.

/// Returns the 1-based line that sets the dotted `key`, or else the line of its innermost enclosing
/// table.
pub(super) fn line_of(text: &str, key: &str) -> Option<usize> {
    let mut table = String::new();
    let mut around: Option<(usize, usize)> = None;
    for (index, line) in text.lines().enumerate() {
        let line = line.trim();
        let found = if let Some(header) = header(line) {
            table = header;
            table.clone()
        } else if let Some((name, _)) = line.split_once('=').filter(|_| !line.starts_with('#')) {
            let name = plain(name);
            if table.is_empty() {
                name
            } else {
                format!("{table}.{name}")
            }
        } else {
            continue;
        };
        if found == key {
            return Some(index + 1);
        }
        let inside = key
            .strip_prefix(&found)
            .is_some_and(|rest| rest.starts_with('.'));
        if inside && around.is_none_or(|(_, depth)| depth < found.len()) {
            around = Some((index + 1, found.len()));
        }
    }
    around.map(|(line, _)| line)
}

/// Extracts the name from a table header such as `[a.b]`.
fn header(line: &str) -> Option<String> {
    let inner = line.strip_prefix('[')?;
    let (name, _) = inner.split_once(']')?;
    Some(plain(name.trim_start_matches('[')))
}

/// Removes whitespace and quotes from a dotted key.
fn plain(key: &str) -> String {
    key.split('.')
        .map(|part| part.trim().trim_matches(['"', '\'']))
        .collect::<Vec<_>>()
        .join(".")
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "# a.b = 1\ntop = 1\n\n[pools]\n judging=true\ncontainer.min = 3\n[pools . \"microvm\"] # x\nkernel = '/a = b'\n[http]\nlimits = { a = 1 }\n";

    #[test]
    fn line_of_a_key_falls_back_to_the_line_of_its_table() {
        for (key, line) in [
            ("top", Some(2)),
            ("pools.judging", Some(5)),
            ("pools.container.min", Some(6)),
            ("pools.microvm.kernel", Some(8)),
            ("pools.microvm.root", Some(7)),
            ("pools.trusted.min", Some(4)),
            ("http.limits.a", Some(10)),
            ("a.b", None),
        ] {
            assert_eq!(line_of(TEXT, key), line, "{key}");
        }
    }
}
