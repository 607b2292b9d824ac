//! Converts TeX to HTML with pandoc and leaves formulas unchanged. pandoc reads no files, so this
//! module inlines the included ones.

use std::collections::BTreeMap;
use std::process::Command;

use regex_lite::Captures;
use serde_json::Value;

use crate::converters::{ConverterError, convert};
use crate::directory::{self, Directory, MOST_SOURCE};
use crate::patterns::{in_tex, pattern};
use crate::{figures, words};

/// Commands that only affect page layout, and can be dropped without a warning.
const LAYOUT: &str = "bgroup egroup begingroup endgroup noindent indent vspace hspace vskip hskip vfill hfill centering raggedright raggedleft smallskip medskip bigskip newpage clearpage \
    pagebreak nopagebreak linebreak nolinebreak nobreak allowbreak samepage enlargethispage setlength addtolength itemsep parskip parindent tabcolsep relax \
    protect sloppy tiny scriptsize footnotesize small normalsize large Large LARGE huge Huge quad qquad phantom hphantom vphantom strut rule hrule \
    captionsetup lstset usepackage usetikzlibrary definecolor color cellcolor rowcolor label selectlanguage hyphenation textwidth linewidth xspace leavevmode";

pub(crate) fn to_html(
    source: &str,
    language: &str,
    constants: &BTreeMap<String, String>,
    directory: &mut Directory<'_>,
) -> Result<String, ConverterError> {
    let source = include(
        source,
        directory,
        &mut (MOST_SOURCE - source.len().min(MOST_SOURCE)),
    );
    let source = judging::packages::constants::substitute(source.as_bytes(), constants);
    let constant = |it: &Captures<'_>| {
        constants
            .get(&it[1])
            .map_or(&it[0], |value| value)
            .to_owned()
    };
    let source = pattern!(r"\\constant\{([\w.]+)\}")
        .replace_all(&String::from_utf8_lossy(&source), constant)
        .into_owned();
    // The statement's own definitions override ours. The plasTeX branch is the one meant for the
    // web.
    let source =
        in_tex!(r"\\new(command|environment)\b").replace_all(&source, |it: &Captures<'_>| {
            it.get(1)
                .map_or(it[0].to_owned(), |what| format!("\\renew{}", what.as_str()))
        });
    let source =
        pattern!(r"(?s)\\ifplastex\b(.*?)(?:\\else\b.*?)?\\fi\b").replace_all(&source, "$1");

    let [input, output, interaction, figure] = words::of(language);
    // Put the macros on one line, so that pandoc's line numbers match the statement's.
    let mut whole: String = include_str!("macros.tex").lines().skip(1).collect();
    for (name, word) in [
        ("Input", input),
        ("Output", output),
        ("Interaction", interaction),
    ] {
        whole += &format!("\\newenvironment{{{name}}}{{\\section*{{{word}}}}}{{}}");
    }
    whole += &figures::number(&source, figure);

    let log = tempfile::NamedTempFile::new().map_err(ConverterError::Run)?;
    let arguments = "+RTS -M512m -RTS --sandbox --quiet -f latex -t html --katex --wrap=none --log";
    let html = convert(
        Command::new("pandoc")
            .args(arguments.split(' '))
            .arg(log.path()),
        whole.as_bytes(),
    )?;
    let log = std::fs::read(log.path()).map_err(ConverterError::Run)?;
    for line in serde_json::from_slice::<Vec<Value>>(&log).unwrap_or_default() {
        match (line["type"].as_str(), line["contents"].as_str()) {
            (Some("SkippedContent"), Some(skipped)) if !is_layout(skipped) => {
                directory.record_missing(&format!("{skipped:.40} is left out"))
            }
            (Some("CouldNotLoadIncludeFile"), _) if !line["path"].to_string().contains(".sty") => {
                directory.record_missing(&format!("{} is not included", line["path"]))
            }
            _ => {}
        }
    }
    Ok(html)
}

/// Returns whether skipped content affects only layout. For an unknown environment, pandoc skips
/// only `\begin` and `\end`.
fn is_layout(skipped: &str) -> bool {
    let name = skipped
        .trim_start_matches('\\')
        .split(|it: char| !it.is_ascii_alphabetic())
        .next()
        .unwrap_or_default();
    name.is_empty()
        || LAYOUT.split(' ').any(|it| it == name)
        || pattern!(r"^\\(begin|end)\{[^}]*\}(\[[^\]]*\])?\s*$").is_match(skipped)
}

/// Inlines the files that `source` includes, while they fit into `room` bytes.
fn include(source: &str, directory: &mut Directory<'_>, room: &mut usize) -> String {
    let commands = in_tex!(
        r"\\(input|include|lstinputlisting|[vV]erbatim[iI]nput)\s*(?:\[[^\]]*\])?\{([^}]*)\}"
    );
    let replace = |it: &Captures<'_>| {
        let Some(name) = it.get(2).map(|name| name.as_str()) else {
            return it[0].to_owned();
        };
        let path = directory
            .find(&format!("{name}.tex"))
            .or_else(|| directory.find(name));
        // Each file costs an extra kilobyte, which stops a file that includes itself.
        let text = path
            .and_then(|path| directory::text(&path).ok())
            .filter(|text| text.len() + 1024 <= *room);
        let Some(text) = text else {
            directory.record_missing(&format!(
                "{name} is not in the statement's directory, or too long"
            ));
            return String::new();
        };
        *room -= text.len() + 1024;
        match &it[1] {
            "input" | "include" => include(&text, directory, room),
            _ => format!(
                "\\begin{{verbatim}}\n{}\n\\end{{verbatim}}",
                text.trim_end()
            ),
        }
    };
    commands.replace_all(source, replace).into_owned()
}
