//! Treats the HTML in Markdown as text, except for images, line breaks, subscripts, superscripts
//! and centring.

use regex_lite::Captures;

use crate::directory::Directory;
use crate::patterns::pattern;

/// The number of `<sub>`, `<sup>` and `<center>` tags that are kept. They need not be balanced, so
/// the check of the HTML's nesting cannot bound the work that they cause.
pub(super) const MAX_KEPT: usize = 1000;

/// Keeps the supported tags, and escapes the rest.
pub(super) fn filter(
    html: &str,
    tags_left: &mut usize,
    directory: &mut Directory<'_, '_>,
) -> String {
    let tags = pattern!(
        r#"(?i)(?<kept></?su[bp]>|</?center>)|(?<break><br ?/?>)|<img\s(?<image>[^<>]*)>|[<>&]"#
    );
    let html = tags.replace_all(html, |tag: &Captures<'_>| {
        if tag.name("kept").is_some() && *tags_left > 0 {
            *tags_left -= 1;
            tag[0].to_owned()
        } else if tag.name("break").is_some() {
            "<br />\n".to_owned()
        } else {
            let image = tag
                .name("image")
                .and_then(|it| image(it.as_str(), directory));
            image.unwrap_or_else(|| ammonia::clean_text(&tag[0]))
        }
    });
    html.into_owned()
}

/// Rebuilds an `<img>` with only its source, description and size.
fn image(attributes: &str, directory: &mut Directory<'_, '_>) -> Option<String> {
    let pairs = pattern!(r#"\b(src|alt|width|height)\s*=\s*("[^"]*"|'[^']*'|[^\s"']+)"#);
    let mut kept = String::new();
    for pair in pairs.captures_iter(attributes).take(4) {
        let value = pair[2].trim_matches(['"', '\'']);
        let value = match &pair[1] {
            "src" => image_name(value, directory),
            _ => value.to_owned(),
        };
        kept += &format!(" {}=\"{}\"", &pair[1], ammonia::clean_text(&value));
    }
    kept.contains(" src=").then(|| format!("<img{kept} />"))
}

/// Returns the name by which `directory` finds the image at `url`. Hydro refers to the files of a
/// problem as `file://NAME`, which may have a query.
pub(super) fn image_name(url: &str, directory: &mut Directory<'_, '_>) -> String {
    if let Some(data) = url.strip_prefix("data:") {
        return directory.embed(data);
    }
    let name = url
        .strip_prefix("file://")
        .and_then(|it| it.split('?').next());
    name.unwrap_or(url).to_owned()
}
