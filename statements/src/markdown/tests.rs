//! Compares the text that contestants see with what the author wrote.

use std::assert_matches;
use std::fs;

use proptest::prelude::*;
use proptest::sample::select;

use crate::patterns::pattern;
use crate::{ConverterError, LinkedFileContent, RenderedContent, Statements};

fn statements_of(files: &[(&str, &[u8])]) -> Statements {
    let dir = tempfile::tempdir().unwrap();
    for name in ["statement", "data/secret"] {
        fs::create_dir_all(dir.path().join(name)).unwrap();
    }
    for name in ["data/secret/1.in", "data/secret/1.ans"] {
        fs::write(dir.path().join(name), "1\n").unwrap();
    }
    for (name, content) in files {
        fs::write(dir.path().join("statement").join(name), content).unwrap();
    }
    let package = judging::packages::load(dir.path()).unwrap();
    let mut convert = |_| Err(ConverterError::Unavailable(String::new()));
    Statements::render(&package, "/files", &mut convert).unwrap()
}

fn render(source: impl AsRef<[u8]>) -> RenderedContent {
    statements_of(&[("problem.en.md", source.as_ref())]).by_language["en"].clone()
}

/// Returns the visible text with single spaces. A formula is in `⟦⟧`, and a cell ends with `¦`.
fn visible(rendered: &RenderedContent) -> String {
    let html = rendered.html.as_deref().unwrap_or_default();
    let html = pattern!("<math[^>]*>").replace_all(html, "⟦");
    let html = pattern!("</t[dh]>")
        .replace_all(&html, "¦")
        .replace("</math>", "⟧");
    let text = crate::html::unescape(&pattern!("<[^>]*>").replace_all(&html, ""));
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[track_caller]
fn check(source: &str, expected: &str) {
    let rendered = render(source);
    assert_eq!(visible(&rendered), expected, "{source}");
    assert_eq!(rendered.missing, [""; 0], "{source}");
}

#[track_caller]
fn check_warning(source: impl AsRef<[u8]>, expected: &str) {
    let missing = render(source).missing;
    assert!(missing.concat().contains(expected), "{missing:?}");
}

#[test]
fn literals_stay_as_they_are_written() {
    for source in [
        r#"Print "Can't", "--", "---" or "..."."#,
        "2*3*4, n*m or 2*k, (a+b)*(c+d)*2 and 2**10 or 3**5",
        r#"The cells are "*" or "*", as in *..* and ~n~"#,
        "f[i](x) and g[i](h[j](y)) in a vector<std::string>",
        "It costs $5 or $6, $5-$6, or 5$ and 6$ each",
        r"C:\Users\name and one\ntwo",
    ] {
        check(source, source);
    }
}

#[test]
fn emphasis_links_and_numbered_lists_are_rendered() {
    let html = render("*i*th **b** ~~c~~ [d](https://example.org/$a$)\n\n5. e\n7. f\n7. g");
    let html = html.html.unwrap();
    for part in [
        "<em>i</em>th <strong>b</strong> <del>c</del>",
        r#"href="https://example.org/$a$""#,
        r#"<li value="7">f</li>"#,
        "<li>g</li>",
    ] {
        assert!(html.contains(part), "{html}");
    }
}

#[test]
fn formulas_have_the_usual_delimiters() {
    check(
        r"$n$ $ n $ $$n$$ $$$n$$$ $`n`$ $a$$b$",
        "⟦n⟧ ⟦n⟧ ⟦n⟧ ⟦n⟧ ⟦n⟧ ⟦a⟧⟦b⟧",
    );
    check(
        r"\(1 \le n\), \(5\) and \[a \le b\]",
        "⟦1≤n⟧, ⟦5⟧ and ⟦a≤b⟧",
    );
    check(r"Given \(n\) and \(a + b\)", "Given ⟦n⟧ and ⟦a+b⟧");
    check("\\[\na\n=\nb\n+ c\n\\]", "⟦a=b+c⟧");
    check("> $$\n> a\n> $$", "⟦a⟧");
    check(r"\begin{equation*}a\end{equation*}", "⟦a⟧");
    check("<center>$a<b$</center>", "⟦a<b⟧");
    check(
        "Pay $5 for $n$ items, or $30% + 1$",
        "Pay $5 for ⟦n⟧ items, or ⟦30%+1⟧",
    );
    check("`$a$ \\(b_1\\)`\n\n    $ c $", r"$a$ \(b_1\) $ c $");
}

#[test]
fn escaped_brackets_that_are_no_formula_stay_brackets() {
    for source in [
        r"a\[i\] in \[1, 10^9\] \(see below\)",
        r"f\(x\) is O\(n^2\) at \(1, 2\) \(optional\) \(1\)",
        r"\[1, 2, 3\]",
    ] {
        check(source, &source.replace('\\', ""));
    }
}

#[test]
fn bars_in_formulas_and_code_do_not_end_a_cell() {
    let table = |row: &str| format!("| $|t|$ | b |\n|---|---|\n{row}\n");
    for (row, expected) in [
        (r"| $|s| \le 17$ | 35 |", "⟦|s|≤17⟧¦35¦"),
        (r"| $\|s\|$ | `a\|b` |", "⟦|s|⟧¦a|b¦"),
        (r"\(|s|\) | `a || b`", "⟦|s|⟧¦a || b¦"),
        ("| 5$ | 6$ |", "5$¦6$¦"),
    ] {
        check(&table(row), &format!("⟦|t|⟧¦b¦ {expected}"));
    }
}

#[test]
fn tildes_delimit_formulas_in_the_notation_of_dmoj() {
    let source = r"~1 \le n~, the ~i~th ~~old~~ `~a~` costs $5";
    let files = [
        ("problem.en.md", source.as_bytes()),
        ("notation.txt", b"dmoj\n"),
    ];
    let rendered = &statements_of(&files).by_language["en"];
    assert_eq!(visible(rendered), "⟦1≤n⟧, the ⟦i⟧th old ~a~ costs $5");
    assert_eq!(rendered.missing, [""; 0]);
    assert!(visible(&render(source)).starts_with(r"~1 \le n~"));
    check_warning(source, r"\le is TeX");
}

#[test]
fn dropped_content_gives_a_warning() {
    check_warning("| a |\n|---|\n| 1 | $x$ |", "loses the last: | 1 | $x$ |");
    check_warning("a\n\n[Note]: important", "[Note]: important");
    check_warning("```1 2\n3\n```", "\"1 2\" is not shown");
    check_warning(
        "![](data:text/html;base64,AA==)",
        "the picture data:text/html",
    );
    check_warning(b"a\n\xcd\xe0\x96", "problem.en.md is not UTF-8 in line 2");
    check_warning(b"a\0b\0", "problem.en.md has NUL bytes");
    assert_eq!(visible(&render(b"\x961")), "\u{fffd}1");
    check("[a]\n\n[a]: https://example.org", "a");
}

#[test]
fn a_comment_after_a_backtick_in_a_formula_stays_secret() {
    let rendered = render(r"\(\text{`}\) <!-- SECRET --> `");
    assert!(!format!("{rendered:?}").contains("SECRET"), "{rendered:?}");
}

#[test]
fn images_may_be_data_urls() {
    // `<svg><!-- x --></svg>`
    let url = "data:image/svg+xml;base64,PHN2Zz48IS0tIHggLS0+PC9zdmc+";
    let source = format!("![]({url}) <img src=\"{url}\">");
    let all = statements_of(&[("problem.en.md", source.as_bytes())]);
    let (name, file) = all.linked.first_key_value().unwrap();
    assert_matches!(&file.content, LinkedFileContent::Made(svg) if **svg == *b"<svg></svg>");
    let html = all.by_language["en"].html.as_ref().unwrap();
    assert_eq!(html.matches(&format!("src=\"/files/{name}\"")).count(), 2);
}

/// A part of a statement.
#[derive(Clone, Debug)]
struct Part {
    source: String,
    /// What a reader must see.
    shown: String,
    /// What a warning must quote, if something cannot be shown.
    reported: Option<String>,
}

fn part(source: String, shown: String) -> Part {
    Part {
        source,
        shown,
        reported: None,
    }
}

/// Words with the characters that Markdown gives a meaning to, code, and formulas.
fn phrase() -> impl Strategy<Value = Part> {
    let words = [
        "Can't",
        "\"--\"",
        "...",
        "---",
        "'a'",
        "a*b*c",
        "~n~",
        "1~5",
        "f[i](x)",
        "a[i]",
        "x_1",
        "<b>",
        "a<b",
        "&",
        "50%",
        "#1",
        "<a:b>",
        "(c)",
        "„Да“",
        "正确",
        "−1",
        "{x}",
        "a^b",
    ];
    let word = select(words.to_vec()).prop_map(|word| part(word.to_owned(), word.to_owned()));
    let plain = "[a-zä-ö0-9'\".,:;!?=+/@-]{1,8}".prop_map(|word| part(word.clone(), word));
    // A backslash before a bar is the escape that tables have.
    let code = "[!-\\[\\]-_a-~]{1,8}".prop_map(|code| part(format!("`{code}`"), code));
    let delimiters = select(vec![("$", "$"), ("$ ", " $"), (r"\(", r"\)"), ("$$", "$$")]);
    let formula = (delimiters, "[a-z]|\\|[a-z]\\|", 0..999).prop_map(|((open, close), left, n)| {
        part(
            format!(r"{open}{left} \le {n}{close}"),
            format!("⟦{left}≤{n}⟧"),
        )
    });
    let all = prop::collection::vec(prop_oneof![word, plain, code, formula], 1..6);
    // The first word keeps the line from being a list or a heading.
    all.prop_map(|all| {
        let sources = Vec::from_iter(all.iter().map(|it| it.source.as_str()));
        let shown = String::from_iter(all.iter().map(|it| it.shown.as_str()));
        part(format!("So {}", sources.join(" ")), format!("So{shown}"))
    })
}

fn block() -> impl Strategy<Value = Part> {
    let line = (select(vec!["", "# ", "- ", "> "]), phrase());
    let line = line.prop_map(|(start, it)| part(format!("{start}{}", it.source), it.shown));
    let code = "[ -_a-~\n]{1,40}".prop_map(|code| part(format!("```\n{code}\n```"), code));
    let cells = (phrase(), phrase(), phrase(), any::<bool>());
    let table = cells.prop_map(|(head, left, right, has_excess)| {
        let excess = if has_excess { " - |" } else { "" };
        let row = format!("| {} | {} |{excess}", left.source, right.source);
        Part {
            source: format!("| {} | b |\n|---|---|\n{row}", head.source),
            shown: format!("{}¦b¦{}¦{}¦", head.shown, left.shown, right.shown),
            reported: has_excess.then(|| row.chars().take(40).collect()),
        }
    });
    prop_oneof![line, code, table]
}

proptest! {
    #[test]
    fn every_visible_character_is_shown_unchanged_or_reported(
        blocks in prop::collection::vec(block(), 1..5),
    ) {
        let sources = Vec::from_iter(blocks.iter().map(|it| it.source.as_str()));
        let rendered = render(format!("Start\n\n{}", sources.join("\n\n")));
        let shown = String::from_iter(blocks.iter().map(|it| it.shown.as_str()));
        let expected = format!("Start{shown}").replace(char::is_whitespace, "");
        prop_assert_eq!(visible(&rendered).replace(' ', ""), expected);
        let mut places = blocks.iter().filter_map(|it| it.reported.as_deref()).peekable();
        prop_assert_eq!(places.peek().is_none(), rendered.missing.is_empty());
        for place in places {
            prop_assert!(rendered.missing.concat().contains(place.trim()), "{}", place);
        }
    }

    #[test]
    fn random_markup_never_drops_text_without_reporting_it(
        pieces in prop::collection::vec(select(vec![
            "Ж", "Ж", "Ж", " ", " ", "\n", "\n\n", "    ", "|", "\n|-|-|\n", "$", "$$", "`", "\n```\n",
            "*", "_", "~", "[", "]", "](", ")", "]: ", "\\", "\\(", "\\)", "\\[", "\\]", "<", ">",
            "- ", "1. ", "{", "}", "%", "\"",
        ]), 0..30),
    ) {
        let source = pieces.concat();
        let rendered = render(&source);
        let is_whole = visible(&rendered).matches('Ж').count() >= source.matches('Ж').count();
        prop_assert!(is_whole || !rendered.missing.is_empty(), "{:?}: {:?}", source, rendered);
        prop_assert!(!visible(&rendered).contains('\u{fdd0}'), "{:?}", source);
    }
}

#[test]
fn oversized_markdown_is_refused_before_it_becomes_html() {
    let [heading, rule] = ["|a", "|-"].map(|cell| cell.repeat(300));
    let table = format!("{heading}|\n{rule}|\n{}", "|x|\n".repeat(3000));
    for source in [table, ">".repeat(100_000)] {
        let rendered = render(format!("<!-- secret -->\n\n{source}"));
        assert_eq!(
            rendered.missing,
            ["the tables, quotes and lists exceed 100000 tags"]
        );
        assert_eq!(rendered.text, Some(format!("\n\n{source}")));
    }
    check_warning("a\n".repeat(60_000), "tags and pieces of text");
}
