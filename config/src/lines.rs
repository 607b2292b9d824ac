//! Finds the line of a key in a TOML file.

use toml::de::{DeTable, DeValue};

/// Returns the 1-based line that sets the dotted `key`, or else the line of its innermost enclosing
/// table.
pub(super) fn line_of(text: &str, key: &str) -> Option<usize> {
    let document = DeTable::parse(text).ok()?;
    let mut table = Some(document.get_ref());
    let mut offset = None;
    for name in key.split('.') {
        let Some((name, value)) = table.and_then(|table| table.get_key_value(name)) else {
            break;
        };
        offset = Some(name.span().start);
        table = DeValue::as_table(value.get_ref());
    }
    Some(text[..offset?].matches('\n').count() + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "# a.b = 1\ntop = 1\n\n[pools]\n judging=true\ncontainer.min = 3\n[pools . \"microvm\"] # x\nkernel = '/a = b'\n[http]\nlimits = {\n  a = 1,\n  b = 2,\n}\n";

    #[test]
    fn line_of_a_key_falls_back_to_the_line_of_its_table() {
        for (key, line) in [
            ("top", Some(2)),
            ("pools.judging", Some(5)),
            ("pools.container.min", Some(6)),
            ("pools.microvm.kernel", Some(8)),
            ("pools.microvm.root", Some(7)),
            ("pools.trusted.min", Some(4)),
            ("http.limits.b", Some(12)),
            ("http.limits.c", Some(10)),
            ("a.b", None),
        ] {
            assert_eq!(line_of(TEXT, key), line, "{key}");
        }
    }
}
