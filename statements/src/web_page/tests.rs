//! Compares what contestants see with the page that the author wrote.

use std::fs;

use proptest::prelude::*;
use proptest::sample::select;

use crate::patterns::pattern;
use crate::{ConverterError, RenderedContent, Statements};

const PAGE: &str = "problem_statement/problem.html";

fn render(files: &[(&str, &str)]) -> RenderedContent {
    let dir = tempfile::tempdir().unwrap();
    let base = [
        ("problem.yaml", "name: A & B\n"),
        ("data/sample/1.in", "1 2\n"),
        ("data/sample/1.ans", "3\n"),
        ("data/secret/1.in", "1\n"),
        ("data/secret/1.ans", "1\n"),
        ("problem_statement/img/a.png", "image"),
        ("problem_statement/tool.py", ""),
    ];
    for (name, content) in base.iter().chain(files) {
        let path = dir.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
    let package = judging::packages::load(dir.path()).unwrap();
    let mut convert = |_| Err(ConverterError::Unavailable(String::new()));
    let all = Statements::render(&package, "/files", &mut convert).unwrap();
    all.by_language["en"].clone()
}

/// Expects the HTML, and the start of the report. A formula is its text in `⟦⟧`, with `!` if it is
/// displayed. The name of an image is its extension.
#[track_caller]
fn check(source: &str, expected: &str, reported: &str) {
    let rendered = render(&[(PAGE, source)]);
    let html = rendered.html.unwrap_or_default();
    let html = pattern!("<math display=\"block\">").replace_all(&html, "⟦!");
    let html = html.replace("<math>", "⟦").replace("</math>", "⟧");
    let html = pattern!("</?m[a-z]+[^>]*>|/files/[0-9a-f]+").replace_all(&html, "");
    assert_eq!(html, expected, "{source}");
    let report = rendered.missing.join("; ");
    assert!(report.starts_with(reported), "{report}");
    assert_eq!(report.is_empty(), reported.is_empty(), "{report}");
}

#[test]
fn page_loses_its_head_title_controls_and_hidden_text() {
    let source = "<!DOCTYPE html><html><head><title>T</title><meta charset=utf-8>\
        <style>p { color: red }</style><script>if (a<b) write('<p>x')</script></head>\
        <body><h1> A &amp; B </h1><h3>Input</h3><P onclick='run()'>a &le; b<!-- greedy -->\
        <button>Copy</button><i class='material-icons grey'>save</i>\
        <p hidden>greedy<p>c<span style='display: none'>greedy</span></body></html>";
    check(source, "<h2>Input</h2><p>a ≤ b</p><p>c</p>", "");
    check("<h1>Story</h1>", "<h2>Story</h2>", "");
}

#[test]
fn formulas_are_converted_and_prices_and_code_stay_text() {
    for (source, expected) in [
        ("$$$a &lt; b$$$$$$c$$$, $5 or $x$", "⟦a&lt;b⟧⟦c⟧, $5 or $x$"),
        ("$$$$a$$$$ $$$$$$b$$$$$$", "⟦!a⟧ ⟦!b⟧"),
        (
            "<code>#$$$x$$$</code><pre>$$$x$$$</pre>",
            "<code>#⟦x⟧</code><pre>$$$x$$$</pre>",
        ),
        (r"\(a\) $b$ \[c\] $$d$$", "⟦a⟧ ⟦b⟧ ⟦!c⟧ ⟦!d⟧"),
        (
            "$5 or $6, $7-$8 <code>$a$</code>",
            "$5 or $6, $7-$8 <code>$a$</code>",
        ),
    ] {
        check(source, expected, "");
    }
}

#[test]
fn images_are_served_by_gavel_or_reported() {
    let image = |extension| format!(r#"<img alt="image" src=".{extension}">"#);
    check("<img src=img/a.png onerror=run()>", &image("png"), "");
    check(
        "<img src='data:image/gif;base64,R0lG\nOA=='>",
        &image("gif"),
        "",
    );
    let drawing = r#"<svg xmlns="http://www.w3.org/2000/svg"><text>b</text></svg>"#;
    check(drawing, &image("svg"), "");
    check("a<svg><text>b</text></svg>c", "ac", "the element <svg>");
    check(
        "a<img src='https://example.org/a.png'>",
        "a",
        "the picture https:",
    );
    check(
        "a<img src='../data/secret/1.ans'>",
        "a",
        "the picture ../data",
    );
}

#[test]
fn lost_content_is_reported() {
    check(
        "a<math><mi>x</mi><mspace/></math>b",
        "ab",
        "the element <math>",
    );
    check("a<iframe src=x><p></iframe>b", "ab", "the element <iframe>");
    let link = r#"<a rel="noopener noreferrer">a</a>"#;
    check("<a href=tool.py>a</a>", link, "the link to tool.py");
    check("<a href='javascript:run()'>a</a>", link, "");
}

#[test]
fn sample_is_left_out_only_if_the_package_has_it() {
    let sample =
        |output| format!("<div class=sample-test>In<pre>1 2</pre><pre>{output}</pre></div>");
    check(&sample(3), r#"<div class="samplehere"></div>"#, "");
    check(&sample(4), "<div>In<pre>1 2</pre><pre>4</pre></div>", "");
}

#[test]
fn omitted_end_tags_are_no_nesting_and_deep_nesting_gives_the_pdf() {
    for (start, item) in [
        ("", "<p>a<br>"),
        ("<ul>", "<li><p>a"),
        ("<table>", "<tr><td>a<td>b"),
    ] {
        let rendered = render(&[(PAGE, &format!("{start}{}", item.repeat(500)))]);
        assert!(rendered.html.is_some() && rendered.missing.is_empty());
    }
    let deep = "<div></b>".repeat(20_000);
    let rendered = render(&[(PAGE, &deep), ("statement.pdf", "%PDF")]);
    assert!(rendered.html.is_none() && rendered.pdf.is_some());
    assert!(rendered.missing[0].contains("levels of nesting"));
}

#[test]
fn markdown_is_preferred_to_html() {
    let rendered = render(&[(PAGE, "a"), ("problem_statement/problem.en.md", "b")]);
    assert_eq!(rendered.html.unwrap().trim(), "<p>b</p>");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]
    #[test]
    fn no_mixture_of_tags_leaves_a_script_or_a_style(parts in prop::collection::vec(select(vec![
        "<script>", "</script>", "<style>", "<svg>", "</svg>", "<math>", "<table>", "<p>", "</p>",
        "<!--", "-->", "<img src=x onerror=a>", "<a href=javascript:a>", "<b style=a:b>", "<b id='",
        "'>", "\"", "<", "$$$", "<pre>", "<h1>", "</h1>", "<div class=sample-test>", "</div>", "a",
    ]), 0..30)) {
        let html = render(&[(PAGE, &parts.concat())]).html.unwrap();
        let html = pattern!(r#" id="[^"]*""#).replace_all(&html, "");
        let active = pattern!(r"<(script|style|svg)|<[^>]* (on\w+|style|href)=");
        prop_assert!(!active.is_match(&html), "{}", html);
    }
}
