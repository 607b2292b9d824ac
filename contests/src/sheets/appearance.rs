//! The number formats and hidden rows of a workbook, which decide what its author sees. They are
//! read from single tags in linear time, because calamine would expand all styles.

use std::collections::HashMap;

/// Excel allows no more styles, and no longer format.
const MAX_STYLES: usize = 65_536;
const MAX_CODE_BYTES: usize = 255;

/// How a number is shown.
#[derive(Clone, Copy, Default)]
pub(super) enum Format {
    #[default]
    Plain,
    /// With leading zeros, up to this many digits.
    Padded(usize),
    Percent,
    /// A number of days, as hours and minutes.
    Time,
    Date,
}

impl Format {
    /// Returns the text of a number, or `None` for a date, whose text depends on the reader's
    /// locale.
    pub(super) fn show(self, number: f64) -> Option<String> {
        Some(match self {
            Self::Padded(width) => format!("{number:0width$}"),
            Self::Percent => format!("{}%", (number * 1e8).round() / 1e6),
            Self::Time if number >= 0.0 => {
                let seconds = (number * 86_400.0).round() as u64;
                format!(
                    "{}:{:02}:{:02}",
                    seconds / 3600,
                    seconds / 60 % 60,
                    seconds % 60
                )
            }
            Self::Plain | Self::Time => number.to_string(),
            Self::Date => return None,
        })
    }

    /// Interprets a predefined format (ECMA-376, part 1, 18.8.30).
    fn of_id(id: &str) -> Self {
        match id.parse().unwrap_or(0) {
            9 | 10 => Self::Percent,
            14..=17 | 22 => Self::Date,
            18..=21 | 45..=47 => Self::Time,
            _ => Self::Plain,
        }
    }

    fn of_code(code: &str) -> Self {
        let code = code.replace("&quot;", "\"").to_ascii_lowercase();
        let code = code.replace("[h", "h[").replace("[m", "h[");
        // Quotes enclose literal text, and brackets a colour or a locale.
        let code = String::from_iter(code.split(['"', '[', ']']).step_by(2));
        if code.len() <= MAX_CODE_BYTES && code.bytes().all(|it| it == b'0') {
            Self::Padded(code.len())
        } else if code.contains('%') {
            Self::Percent
        } else if code.contains(['0', '#']) {
            Self::Plain
        } else if code.contains(['d', 'y']) {
            Self::Date
        } else if code.contains(['h', 's']) {
            Self::Time
        } else {
            Self::Plain
        }
    }
}

/// Returns the format of each style in `styles.xml`.
pub(super) fn formats(xml: &str) -> Vec<Format> {
    let custom = tags(xml, "numFmt").take(MAX_STYLES).filter_map(|tag| {
        Some((
            attribute(tag, "numFmtId")?,
            Format::of_code(attribute(tag, "formatCode")?),
        ))
    });
    let custom: HashMap<_, _> = custom.collect();
    let styles = tags(xml.split("cellXfs").nth(1).unwrap_or_default(), "xf");
    let ids = styles
        .take(MAX_STYLES)
        .map(|tag| attribute(tag, "numFmtId").unwrap_or_default());
    ids.map(|id| custom.get(id).copied().unwrap_or_else(|| Format::of_id(id)))
        .collect()
}

/// Whether a sheet has a hidden row or column. A filter hides rows too.
pub(super) fn hides_cells(xml: &str) -> bool {
    tags(xml, "row")
        .chain(tags(xml, "col"))
        .any(|tag| matches!(attribute(tag, "hidden"), Some("1" | "true")))
}

fn tags<'a>(xml: &'a str, name: &'a str) -> impl Iterator<Item = &'a str> {
    xml.split('<').filter(move |tag| {
        let qualified = tag.split([' ', '\t', '\r', '\n', '/', '>']).next();
        qualified.and_then(|it| it.rsplit(':').next()) == Some(name)
    })
}

fn attribute<'a>(tag: &'a str, name: &str) -> Option<&'a str> {
    let value = tag.split_once(name)?.1.strip_prefix('=')?;
    value.split(value.chars().next()?).nth(1)
}
