//! Reads the title, the tags, the statements with their samples, and the public files.

use std::collections::BTreeMap;

use judging::packages::is_valid_io_file_name;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Map;

use super::config::Kind;
use crate::model::{Content, NamedFile, Problem, Sample, Statement};
use crate::nodes::{Document, Result};
use crate::source::ProblemDir;

/// The maximum number of statements, and of the samples that are taken out of one.
const MAX_COUNT: usize = 64;

/// The input and the output of a sample.
type Example = (String, String);

pub(super) fn read(source: &ProblemDir, kind: Kind, problem: &mut Problem) -> Result<()> {
    const PATH: &str = "problem.yaml";
    let map = if source.is_file(PATH) {
        source.yaml(PATH)?
    } else {
        Map::new()
    };
    let document = Document::new(source, PATH, map);
    let about = document.root();
    about.warn_unknown(&["title tag content limits pid owner nSubmit nAccept difficulty hidden"]);
    let title = about.text("title")?.map(|it| it.trim().to_owned());
    problem.keywords = about.texts("tag")?;
    if about.mentions("limits") {
        about.warn_ignored(
            "limits",
            "is ignored; the limits are those of config.yaml",
            "set time and memory in config.yaml, and remove limits",
        );
    }
    let mut texts = of_files(source, problem)?;
    if texts.is_empty()
        && let Some(content) = about.text("content")?
    {
        texts = by_language(content);
    }
    if texts.len() > MAX_COUNT {
        return Err(source.limit_error("", "statements", MAX_COUNT as u64));
    }
    problem.attachments = source.files_below("additional_file")?;
    let renamed = add_images(problem);
    for text in texts.values_mut() {
        *text = relink(text, &renamed);
    }
    add_texts(texts, kind, problem);
    if let Some(title) = title {
        let languages = problem.statements.iter().map(|it| it.language.clone());
        problem.names = languages.map(|it| (it, title.clone())).collect();
        if problem.names.is_empty() {
            problem.names.insert(language_of(&title), title);
        }
    }
    Ok(())
}

/// Gives the statements the images among the attachments. Returns the new names of those whose
/// names a package does not allow, by their old names as URLs.
fn add_images(problem: &mut Problem) -> BTreeMap<String, String> {
    let mut renamed = BTreeMap::new();
    for file in &problem.attachments {
        let mut name = file.name.clone();
        let extension = name.rsplit('.').next().unwrap_or_default().to_lowercase();
        if !["png", "jpg", "jpeg", "gif", "svg", "webp", "bmp"].contains(&extension.as_str()) {
            continue;
        }
        if !is_valid_io_file_name(&name) {
            name = format!("renamed-image-{}.{extension}", renamed.len() + 1);
            renamed.insert(as_url(&file.name), name.clone());
        }
        problem
            .statement_files
            .push(NamedFile::new(name, file.content.clone()));
    }
    renamed
}

fn relink(text: &str, renamed: &BTreeMap<String, String>) -> String {
    let mut parts = text.split("file://");
    let mut result = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let end = part.find([')', '"', '?', ' ', '\n']).unwrap_or(part.len());
        let (name, rest) = part.split_at(end);
        let name = renamed.get(&as_url(name)).map_or(name, String::as_str);
        result.extend(["file://", name, rest]);
    }
    result
}

/// Percent-encodes a name. What is encoded already stays so.
fn as_url(name: &str) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'%');
    utf8_percent_encode(name, ESCAPED).to_string()
}

/// Returns the Markdown of `problem.md` and `problem_LANGUAGE.md`, and adds such PDF files.
fn of_files(source: &ProblemDir, problem: &mut Problem) -> Result<BTreeMap<String, String>> {
    let mut texts = BTreeMap::new();
    for file in source.files("")? {
        let parts = file
            .name
            .strip_prefix("problem")
            .and_then(|it| it.rsplit_once('.'));
        let Some((middle, extension)) = parts else {
            continue;
        };
        let language = middle.strip_prefix(['_', '.']).and_then(language_code);
        match (extension, language) {
            (_, None) if !middle.is_empty() => {}
            ("md", None) => texts.extend(by_language(source.text_of(&file.content)?)),
            ("md", Some(language)) => _ = texts.insert(language, source.text_of(&file.content)?),
            ("pdf", language) => problem.statements.push(Statement {
                language: language.unwrap_or_else(|| "en".to_owned()),
                extension: "pdf",
                content: file.content,
            }),
            _ => {}
        }
    }
    Ok(texts)
}

/// Reads Markdown, or a JSON object with Markdown for each language.
fn by_language(content: String) -> BTreeMap<String, String> {
    let Ok(texts) = serde_json::from_str::<BTreeMap<String, String>>(&content) else {
        return BTreeMap::from([(language_of(&content), content)]);
    };
    let coded = |(name, text): (String, String)| {
        (
            language_code(&name).unwrap_or_else(|| language_of(&text)),
            text,
        )
    };
    texts.into_iter().map(coded).collect()
}

/// Converts `zh` or `zh_TW`. Other words, as in `problem_solution.md`, are not languages.
fn language_code(name: &str) -> Option<String> {
    let is_part = |it: &str| it.len() == 2 && it.bytes().all(|it| it.is_ascii_alphabetic());
    name.splitn(2, '_')
        .all(is_part)
        .then(|| name.replace('_', "-"))
}

fn language_of(text: &str) -> String {
    let is_chinese = text.contains(|it: char| ('\u{4e00}'..='\u{9fff}').contains(&it));
    if is_chinese { "zh" } else { "en" }.to_owned()
}

/// Adds the statements. The samples of the first that has any become those of the problem.
fn add_texts(texts: BTreeMap<String, String>, kind: Kind, problem: &mut Problem) {
    let mut samples = Vec::new();
    for (language, mut text) in texts {
        if let Some(content) = embedded_pdf(&text, problem) {
            problem.statements.push(Statement {
                language,
                extension: "pdf",
                content,
            });
            continue;
        }
        let (marked, own) = take_samples(&text);
        if kind == Kind::Default && (samples.is_empty() || samples == own) {
            (text, samples) = (marked, own);
        }
        let content = Content::from_bytes(text);
        problem.statements.push(Statement {
            language,
            extension: "md",
            content,
        });
    }
    let sample = |(input, answer): Example| Sample {
        input: Content::from_bytes(input),
        answer: Content::from_bytes(answer),
    };
    problem.samples = samples.into_iter().map(sample).collect();
}

/// Returns the file of a statement that is only `@[pdf](file://NAME)`.
fn embedded_pdf(text: &str, problem: &Problem) -> Option<Content> {
    let (kind, name) = text.trim().strip_suffix(')')?.split_once("(file://")?;
    let file = problem.attachments.iter().find(|it| it.name == name)?;
    kind.eq_ignore_ascii_case("@[pdf]")
        .then(|| file.content.clone())
}

/// Replaces each code block `inputN` that is directly followed by `outputN` with the mark of a
/// sample.
fn take_samples(text: &str) -> (String, Vec<Example>) {
    let mut marked = String::new();
    let mut samples = Vec::new();
    let lines = Vec::from_iter(text.split_inclusive('\n'));
    let mut rest = lines.as_slice();
    while let [line, later @ ..] = rest {
        if samples.len() < MAX_COUNT
            && let Some((number, input, after)) = block(rest, "```input")
            && let blanks = after.iter().take_while(|it| it.trim().is_empty()).count()
            && let Some((same, output, after)) = block(&after[blanks..], "```output")
            && number == same
        {
            samples.push((input, output));
            marked.push_str("\n{{nextsample}}\n\n");
            rest = after;
        } else {
            marked.push_str(line);
            rest = later;
        }
    }
    (marked, samples)
}

/// Returns the number and the text of the code block that `lines` begin with, and the lines after.
fn block<'a>(lines: &'a [&'a str], opening: &str) -> Option<(u32, String, &'a [&'a str])> {
    let (first, body) = lines.split_first()?;
    let number = first.strip_prefix(opening)?.trim().parse().ok()?;
    let end = body.iter().position(|it| it.starts_with("```"))?;
    (body[end].trim() == "```").then(|| (number, body[..end].concat(), &body[end + 1..]))
}
