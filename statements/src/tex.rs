//! Converts TeX to HTML with pandoc and leaves formulas unchanged. pandoc reads no files, so this
//! module inlines the included ones.

use std::collections::BTreeMap;

use regex_lite::Captures;
use serde::Deserialize;

use crate::comments::{self, Lines};
use crate::converters::Converter;
use crate::directory::{self, Directory, MAX_SOURCE_BYTES};
use crate::patterns::{in_tex, pattern};
use crate::{budget, examples, figures, words};

/// Commands that only affect page layout, and can be dropped without a warning.
const LAYOUT: &str = "bgroup egroup begingroup endgroup noindent indent vspace hspace vskip hskip vfill hfill centering raggedright raggedleft smallskip medskip bigskip newpage clearpage \
    pagebreak nopagebreak linebreak nolinebreak nobreak allowbreak samepage enlargethispage setlength addtolength itemsep parskip parindent tabcolsep relax \
    protect sloppy tiny scriptsize footnotesize small normalsize large Large LARGE huge Huge quad qquad phantom hphantom vphantom strut rule hrule \
    captionsetup lstset usepackage usetikzlibrary definecolor color cellcolor rowcolor label selectlanguage hyphenation textwidth linewidth xspace leavevmode \
    frenchspacing nonfrenchspacing raggedbottom flushbottom fussy justifying pagestyle thispagestyle \
    pagenumbering cleardoublepage goodbreak smallbreak medbreak bigbreak filbreak needspace Needspace \
    FloatBarrier hfil vfil null unskip ignorespaces normalfont selectfont fontsize linespread setstretch \
    singlespacing onehalfspacing doublespacing makeatletter makeatother newlength settowidth columnbreak \
    hypersetup graphicspath setlist tikzset geometry newgeometry restoregeometry arrayrulecolor";

/// Converts a source, or returns why it cannot be converted.
pub(crate) fn to_html(
    source: &str,
    language: &str,
    constants: &BTreeMap<String, String>,
    directory: &mut Directory<'_, '_>,
) -> Result<String, String> {
    let mut remaining = MAX_SOURCE_BYTES.saturating_sub(source.len());
    let source = include(source, directory, &mut remaining);
    // An included file may define a switch or a macro that hides text in another file.
    let source = directory.uncommented(comments::of_tex(&source, Lines::Kept));
    let source = examples::expand(&substitute(&source, constants)?, language, directory);
    let source = simplify(&olympiad_idioms(&source, language));
    if pattern!(r"^[\s%]*(?:\\problemname\{[^{}]*\})?[\s%]*$").is_match(&source) {
        return Ok(String::new());
    }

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
    whole += &olympiad_headings(&source, language);
    whole += &figures::number(&source, figure);

    if budget::is_spent() {
        return Ok(String::new());
    }
    let converted = directory.jobs.run(Converter::Pandoc, whole.into_bytes());
    let converted = converted.map_err(|error| format!("pandoc {error}"))?;
    read_log(&converted.log, directory);
    Ok(converted.output)
}

fn substitute(source: &str, constants: &BTreeMap<String, String>) -> Result<String, String> {
    let source = judging::packages::constants::substitute(source.as_bytes(), constants);
    directory::check_expanded(&source)?;
    let constant = |it: &Captures<'_>| {
        judging::packages::constants::value_of(&it[1], constants)
            .map_or(&it[0], |value| value)
            .to_owned()
    };
    let source = pattern!(r"\\constant\{([\w.]+)\}")
        .replace_all(&String::from_utf8_lossy(&source), constant)
        .into_owned();
    directory::check_expanded(source.as_bytes())?;
    Ok(source)
}

/// Defines the headings of `olymp.sty`. It omits those that the source uses as environments,
/// because pandoc would expand their `\begin` and then reject their `\end`.
fn olympiad_headings(source: &str, language: &str) -> String {
    const SAMPLES: &str = r"\begin{samplesrest}\end{samplesrest}";
    let [input, output, interaction, _] = words::of(language);
    let [scoring, note] = words::of_olympiads(language);
    let heading = |word: &str| format!("\\section*{{{word}}}");
    let mut definitions = String::new();
    for (name, body) in [
        ("InputFile", heading(input)),
        ("OutputFile", heading(output)),
        ("InteractionHeading", heading(interaction)),
        ("Scoring", heading(scoring)),
        ("Constraints", heading("Constraints")),
        ("Explanation", heading("Explanation")),
        ("Implementation", heading("Implementation")),
        ("Example", SAMPLES.to_owned()),
        ("Examples", SAMPLES.to_owned()),
        ("Note", format!("{SAMPLES}{}", heading(note))),
        ("Notes", format!("{SAMPLES}{}", heading(note))),
    ] {
        if !source.contains(&format!("\\begin{{{name}}}")) {
            definitions += &format!("\\newcommand{{\\{name}}}{{{body}}}");
        }
    }
    definitions
}

/// Rewrites the notation of Polygon and of Cyrillic typography.
fn olympiad_idioms(source: &str, language: &str) -> String {
    let idioms = in_tex!(
        r#"\\\$|\$\$\$(?<formula>[^$]+)\$\$\$|\$\$[^$]+\$\$|\$(?:\\.|[^$\\])+\$|\{\\(?:bf|it|tt)\b|\\(?<face>bf|it|tt)\{|(?<space>[\s~])"(?<dash>---[\s~])|<<(?<quote>[^\s<>](?:[^<>]{0,300}[^\s<>])?)>>"#
    );
    let has_guillemets = ["ru", "uk", "be", "kk"].contains(&language);
    let replace = |it: &Captures<'_>| {
        let group = |name| it.name(name).map(|found| found.as_str());
        let formula = group("formula").map(|it| format!("${it}$"));
        let face = group("face").map(|it| format!("\\text{it}{{"));
        let dash = group("dash").map(|dash| format!("{}{dash}", &it["space"]));
        let quote = group("quote").filter(|it| has_guillemets || it.starts_with('\\'));
        let quote = quote.map(|it| format!("«{it}»"));
        formula
            .or(face)
            .or(dash)
            .or(quote)
            .unwrap_or_else(|| it[0].to_owned())
    };
    idioms
        .replace_all(&olympiad_structure(source), replace)
        .into_owned()
}

/// Removes the header of `olymp.sty`, because the page shows it anyway.
fn olympiad_structure(source: &str) -> String {
    let parts = in_tex!(
        r"(?<header>\\begin\{problem\})(?:\s*\{(?:[^{}]|\{[^{}]*\})*\}){4,6}|(?<interaction>\n\\Interaction\b)"
    );
    let replace = |it: &Captures<'_>| match it.name("header") {
        Some(header) => format!("{}\\relax ", header.as_str()),
        None if it.name("interaction").is_some() => "\n\\InteractionHeading{}".to_owned(),
        None => it[0].to_owned(),
    };
    parts.replace_all(source, replace).into_owned()
}

/// Rewrites the constructs that pandoc rejects or misreads.
fn simplify(source: &str) -> String {
    let source = match source.contains(r"\begin{document}") {
        true => source,
        false => source.strip_suffix(r"\end{document}").unwrap_or(source),
    };
    // The statement's own definitions override ours. Layout environments are removed because pandoc
    // rejects them around list items, and TeX's parameters because it shows their values as text.
    let commands = in_tex!(
        r"\\new(?<defined>command|environment)\b|(?<layout>\\(?:begin|end)\{(?:samepage|sloppypar|small|footnotesize)\}|\\begin\{multicols\*?\}\{\d\}|\\end\{multicols\*?\}|\\(?:looseness|(?:pre)?tolerance|[hv]badness|[a-z]*penalty) *=? *-?\d+|\\(?:par(?:skip|indent|sep)|itemsep|topsep|tabcolsep|baselineskip|emergencystretch|[hv]fuzz) *=? *-?[\d.]+ *(?:pt|em|ex|mm|cm|in))"
    );
    let source = commands.replace_all(source, |it: &Captures<'_>| match it.name("defined") {
        Some(what) => format!("\\renew{}", what.as_str()),
        // A line that became empty would end the paragraph.
        None if it.name("layout").is_some() => r"\relax ".to_owned(),
        None => it[0].to_owned(),
    });
    // The plasTeX branch is the one meant for the web.
    pattern!(r"(?s)\\ifplastex\b(.*?)(?:\\else\b.*?)?\\fi\b")
        .replace_all(&source, "$1")
        .into_owned()
}

/// Records the content that pandoc left out.
fn read_log(log: &str, directory: &mut Directory<'_, '_>) {
    #[derive(Deserialize)]
    struct Line {
        r#type: String,
        contents: Option<String>,
        path: Option<String>,
    }
    let Ok(lines) = serde_json::from_str::<Vec<Line>>(log) else {
        return directory.record_missing("pandoc's log cannot be read, so content may be missing");
    };
    for line in lines {
        match (line.r#type.as_str(), line.contents, line.path) {
            ("SkippedContent", Some(skipped), _) if !is_layout(&skipped) => {
                directory.record_missing(&format!("{skipped:.40} is left out"))
            }
            ("CouldNotLoadIncludeFile", _, Some(path)) if !path.contains(".sty") => {
                directory.record_missing(&format!("{path:?} is not included"))
            }
            _ => {}
        }
    }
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

/// Removes the comments of `source` and inlines the files that it includes, while they fit into
/// `remaining` bytes.
fn include(source: &str, directory: &mut Directory<'_, '_>, remaining: &mut usize) -> String {
    let source = directory.uncommented(comments::of_tex(source, Lines::Kept));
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
            .and_then(|path| directory.text(&path).ok())
            .filter(|text| text.len() + 1024 <= *remaining);
        let Some(text) = text else {
            directory.record_missing(&format!(
                "{name} is not in the statement's directory, or too long"
            ));
            return String::new();
        };
        *remaining -= text.len() + 1024;
        match &it[1] {
            "input" | "include" => include(&text, directory, remaining),
            _ => format!(
                "\\begin{{verbatim}}\n{}\n\\end{{verbatim}}",
                text.trim_end()
            ),
        }
    };
    commands.replace_all(&source, replace).into_owned()
}
