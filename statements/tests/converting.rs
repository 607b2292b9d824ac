//! Converts statements with the real converters, which run without a sandbox here. The HTML is
//! saved under `statements/` in cargo's temporary directory.
#![cfg(test)]

use std::assert_matches;
use std::fs;
use std::io::{Cursor, Read};
use std::path::{Path, PathBuf};
use std::process::Command;

use statements::{
    ConverterError, ConverterJob, ConverterOutput, LinkedFileContent, RenderedContent, Statements,
};

fn files(directory: &str) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(directory)
        .unwrap()
        .map(|it| it.unwrap().path())
}

/// A package with all of `tests/written` in its statement directory, and secret test data.
struct Package(tempfile::TempDir);

impl Package {
    fn new() -> Self {
        let package = Self(tempfile::tempdir().unwrap());
        let yaml = "problem_format_version: 2025-09\nname: Kites\nlimits: {time_limit: 1}\n";
        let long = "a".repeat(100_000);
        let constants = format!("constants: {{limit: 42, long: {long}}}\n");
        package.write("problem.yaml", [yaml, &constants].concat());
        for name in ["1.in", "1.ans", "1.svg"] {
            package.write(&format!("data/secret/{name}"), "SECRET\n");
        }
        for path in files("tests/written") {
            let name = format!("statement/{}", path.file_name().unwrap().display());
            package.write(&name, fs::read(&path).unwrap());
        }
        package
    }

    fn root(&self) -> PathBuf {
        self.0.path().join("kites")
    }

    fn place(&self, name: &str) -> PathBuf {
        let path = self.root().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        path
    }

    fn write(&self, name: &str, bytes: impl AsRef<[u8]>) {
        fs::write(self.place(name), bytes).unwrap();
    }

    fn link(&self, name: &str, target: &str) {
        std::os::unix::fs::symlink(target, self.place(name)).unwrap();
    }
}

fn convert(extension: &str, source: impl AsRef<[u8]>) -> RenderedContent {
    let package = Package::new();
    package.write(&format!("statement/problem.en.{extension}"), source);
    of(&package.root()).by_language["en"].clone()
}

fn of(root: &Path) -> Statements {
    Statements::render(&judging::packages::load(root).unwrap(), "/files", &mut run).unwrap()
}

fn run(job: ConverterJob) -> Result<ConverterOutput, ConverterError> {
    let directory = tempfile::tempdir().unwrap();
    let input = directory.path().join("input");
    fs::write(&input, job.input).unwrap();
    let ended = Command::new("sh")
        .args(["-c", job.converter.script(), "sh", job.converter.name()])
        .current_dir(directory.path())
        .stdin(fs::File::open(input).unwrap())
        .output()
        .unwrap();
    let [output, log] = [ended.stdout, ended.stderr].map(|it| String::from_utf8(it).unwrap());
    match ended.status.success() {
        true => Ok(ConverterOutput { output, log }),
        false => Err(ConverterError::Failed(log)),
    }
}

/// Returns the defects of a statement that should have been converted completely.
fn faults(name: &str, made: &RenderedContent, parts: &str) -> Option<String> {
    let html = made.html.clone().unwrap_or_default();
    let kept = Path::new(env!("CARGO_TARGET_TMPDIR")).join("statements");
    fs::create_dir_all(&kept).unwrap();
    fs::write(kept.join(format!("{name}.html")), &html).unwrap();
    let absent = parts.split(" | ").filter(|it| !html.contains(it));
    let wrong = Vec::from_iter(
        absent
            .chain(
                ["\\", " style=", "has:"]
                    .into_iter()
                    .filter(|it| html.contains(it)),
            )
            .chain(made.missing.iter().map(String::as_str)),
    );
    (!wrong.is_empty()).then(|| format!("{name}: {wrong:?} in {html:?}\n"))
}

#[test]
fn every_construct_is_converted_without_loss() {
    let mut found = Vec::new();
    for path in files("tests/written") {
        let source = fs::read_to_string(&path).unwrap();
        if let Some((_, parts)) = source.lines().next().unwrap().split_once("has: ") {
            let (name, extension) = path
                .file_name()
                .unwrap()
                .to_str()
                .unwrap()
                .split_once('.')
                .unwrap();
            found.push(faults(
                name,
                &convert(extension, &source),
                parts.trim_end_matches(" -->"),
            ));
        }
    }
    assert_eq!(found.len(), 23);
    assert_eq!(String::from_iter(found.into_iter().flatten()), "");
}

#[test]
fn bundled_statements_are_converted_without_loss() {
    let mut found = String::new();
    for root in files("../testdata/problems").filter(|it| it.is_dir()) {
        for (language, made) in of(&root).by_language {
            found.extend(faults(
                &format!("{}.{language}", root.file_name().unwrap().display()),
                &made,
                "<p>",
            ));
        }
    }
    assert_eq!(found, "");
}

#[test]
fn unconvertible_content_is_reported_and_secrets_do_not_leak() {
    let deep = |times| format!("${}x$", "{".repeat(times));
    for (extension, source, named) in [
        (
            "tex",
            r"\begin{tikzpicture}\draw (0,0);\end{tikzpicture}",
            "tikzpicture",
        ),
        ("tex", r"\heading{Input}", r"\heading"),
        ("tex", r"$\nosuch$", "formula"),
        ("tex", r"\exmpfile{../data/secret/1.in}{b}", "example"),
        ("tex", r"\exmp{1}", r"\exmp"),
        ("tex", "% SECRET\n", "no text"),
        ("md", "", "no text"),
        ("pdf", "", "empty"),
        ("md", r"\testfile{0-01.in}", r"\testfile is TeX"),
        ("tex", r"\input{../data/secret/1.ans}", "directory"),
        ("tex", r"\input{problem.en}", "too long"),
        (
            "tex",
            r"\includegraphics{../data/secret/1.svg}",
            "directory",
        ),
        ("tex", "\\begin{itemize} % SECRET\n", "pandoc failed"),
        (
            "md",
            "![](https://example.org/a.png) <!-- SECRET -->",
            "directory",
        ),
        ("md", &deep(3000).replace('x', &"}".repeat(3000)), "formula"),
        ("md", &"a".repeat(300_000), "longer"),
        ("md", &"{{long}}".repeat(10), "with its constants"),
        ("tex", &r"\constant{long}".repeat(10), "with its constants"),
        ("md", &">".repeat(300), "nesting"),
        ("tex", r"a\iffalse SECRET", "never closed"),
        ("md", "a\n\n<!-- SECRET", "never closed"),
        ("tex", r"\input{/etc/passwd}", "directory"),
        (
            "tex",
            r"\input{../data/secret/../../kites/statement/../data/secret/1.in}",
            "directory",
        ),
    ] {
        let made = convert(extension, source);
        assert!(
            made.missing.concat().contains(named) && !format!("{made:?}").contains("SECRET"),
            "{named}: {made:?}"
        );
    }
    assert!(
        convert("md", deep(999).replace('x', &"}".repeat(999)))
            .html
            .is_some()
    );
}

#[test]
fn scripts_and_unsafe_links_do_not_reach_the_html() {
    let source = r#"<script>1</script>

[a](javascript:alert(1)) [b](/etc/passwd) $\text{<script>}$ $\operatorname{<script>}$ $\href{javascript:1}{x}$ ![" onload="1](kite.svg)"#;
    let html = convert("md", source).html.unwrap();
    assert!(
        ["<script", "href=", "onload=\""]
            .iter()
            .all(|it| !html.contains(it)),
        "{html}"
    );
}

#[test]
fn unbalanced_tags_cannot_nest_without_bound() {
    let html = convert("md", "<center></sub>".repeat(600)).html.unwrap();
    assert_eq!(html.matches("<center>").count(), 500);
}

#[test]
fn unusual_statement_files_and_samples_keep_their_content() {
    assert!(convert("pdf", "%PDF").pdf.unwrap().starts_with("/files/"));
    assert_eq!(convert("tex", r"\end{a}").text.unwrap(), r"\end{a}");
    for bytes in [
        &b"\xc3\xa4\r\n"[..],
        b"\xff\xfe\xe4\0",
        b"\xef\xbb\xbf\xc3\xa4",
    ] {
        assert_eq!(convert("tex", bytes).html.unwrap().trim(), "<p>ä</p>");
    }
    let in_code_page = convert("tex", b"B\xe4r").html.unwrap();
    assert_eq!(in_code_page.trim(), "<p>B\u{fffd}r</p>");
    let sample = &of(Path::new("../testdata/problems/coins")).samples[0];
    assert!(sample.interaction.is_some() && sample.input.is_none() && sample.output.is_none());
}

#[test]
fn comments_reach_neither_the_html_nor_the_text_nor_a_figure() {
    let package = Package::new();
    let hidden = "A % SECRET\n\\iffalse SECRET\\fi\n\\begin{comment}\nSECRET\n\\end{comment}\nB\n";
    let main = format!("{hidden}\\input{{part}}\\ifnotes SECRET\\fi C\n\\end{{document}}\nSECRET");
    package.write("statement/problem.en.tex", main);
    package.write(
        "statement/part.tex",
        "\\newif\\ifnotes D\n\\endinput\nSECRET",
    );
    package.write("statement/problem.de.tex", format!("{hidden}\\end{{a}}"));
    package.write(
        "statement/problem.sv.md",
        "![](noted.svg) $5 <!-- SECRET --> $6",
    );
    package.write("statement/noted.svg", "<svg><!-- SECRET --></svg>");
    let all = of(&package.root());
    assert!(
        !format!("{:?}", all.by_language).contains("SECRET"),
        "{all:?}"
    );
    let html = all.by_language["en"].html.as_ref().unwrap();
    assert_eq!(html.replace(char::is_whitespace, ""), "<p>ABDC</p>");
    assert_eq!(
        all.by_language["de"].text.as_ref().unwrap(),
        "A %\nB\n\\end{a}"
    );
    let figure = &all.linked.values().next().unwrap().content;
    assert_matches!(figure, LinkedFileContent::Made(svg) if **svg == *b"<svg></svg>");
}

#[test]
fn a_statement_that_is_a_link_cannot_include_test_data() {
    let package = Package::new();
    package.write("text.tex", r"\input{data/secret/1.ans}");
    package.link("statement/problem.en.tex", "../text.tex");
    let made = &of(&package.root()).by_language["en"];
    assert!(made.missing.concat().contains("directory"), "{made:?}");
    assert!(!format!("{made:?}").contains("SECRET"));
}

#[test]
fn a_result_without_a_converter_is_not_final() {
    let package = Package::new();
    package.write("statement/problem.en.tex", "Text % SECRET");
    package.write("statement/problem.de.md", "Text");
    let package = judging::packages::load(&package.root()).unwrap();
    for (error, is_final, is_pending) in [
        (ConverterError::Pending(String::new()), false, true),
        (ConverterError::Unavailable(String::new()), false, false),
        (ConverterError::Failed(String::new()), true, false),
    ] {
        let all = Statements::render(&package, "", &mut |_| Err(error.clone())).unwrap();
        let tex = &all.by_language["en"];
        let markdown = &all.by_language["de"];
        assert_eq!((all.is_final, tex.is_pending), (is_final, is_pending));
        assert_eq!(tex.text.as_deref(), Some("Text "));
        assert!(markdown.html.is_some() && !markdown.is_pending);
    }
}

#[test]
fn raw_samples_of_interactive_and_multi_pass_problems_are_hidden() {
    for kind in ["interactive", "multi-pass"] {
        let package = Package::new();
        let yaml = format!(
            "problem_format_version: 2025-09\nname: K\ntype: {kind}\nlimits: {{time_limit: 1}}\n"
        );
        package.write("problem.yaml", yaml);
        package.write("output_validator/validate.py", "");
        for name in ["1.in", "1.ans", "1.files/map.txt", "2.in", "2.ans"] {
            package.write(&format!("data/sample/{name}"), "SECRET");
        }
        package.write("data/sample/2.in.statement", "shown");
        let all = of(&package.root());
        let shown = all
            .samples
            .iter()
            .map(|it| (it.input.as_deref(), it.output.as_deref()));
        assert_eq!(Vec::from_iter(shown), [(Some("shown"), None)], "{kind}");
        let offered = all
            .downloads
            .samples
            .iter()
            .map(|(name, file)| (name.as_str(), file.bytes));
        assert_eq!(Vec::from_iter(offered), [("2.in", 5)], "{kind}");
    }
}

#[test]
fn only_public_files_are_offered() {
    let package = Package::new();
    for (name, content) in [
        ("attachments/tool.py", "tool"),
        ("attachments/more/table.txt", "table"),
        ("data/sample/1.in", "in"),
        ("data/sample/1.ans", "SECRET"),
        ("data/sample/1.out", "out"),
        ("data/sample/1.files/map.txt", "map"),
        ("data/sample/2.in", "SECRET"),
        ("data/sample/2.ans", "SECRET"),
        ("data/sample/2.interaction", "log"),
        ("data/sample/2.in.download", "download"),
    ] {
        package.write(name, content);
    }
    package.link("attachments/alias.py", "tool.py");
    package.link("attachments/first.in", "../data/sample/1.in");
    package.link("attachments/second.in", "../data/sample/2.in");
    package.link("attachments/secret", "../data/secret");
    package.link("attachments/source.tex", "../statement/faces.tex");
    package.link("data/sample/1.files/answer", "../../secret/1.ans");
    package.link("data/sample/2.ans.statement", "../../problem.yaml");
    let large = fs::File::create(package.place("attachments/large")).unwrap();
    large.set_len((64 << 20) + 1).unwrap();
    let all = of(&package.root());
    assert_eq!(
        Vec::from_iter(all.downloads.attachments.keys()),
        ["alias.py", "first.in", "more/table.txt", "tool.py"]
    );
    let warnings = String::from_iter(all.warnings());
    for part in [
        "attachments/secret/1.ans is not offered: it links",
        "attachments/large is not offered: it is larger than 64 MiB",
    ] {
        assert!(warnings.contains(part), "{warnings}");
    }
    let archive = all.downloads.archive().unwrap().unwrap();
    let mut archive = zip::ZipArchive::new(Cursor::new(archive)).unwrap();
    let entries = (0..archive.len()).map(|index| {
        let mut entry = archive.by_index(index).unwrap();
        let mut line = format!("{}=", entry.name().unwrap());
        entry.read_to_string(&mut line).unwrap();
        line
    });
    assert_eq!(
        Vec::from_iter(entries).join(" "),
        "1.ans=out 1.files/map.txt=map 1.in=in 2.in=download 2.interaction=log"
    );
}

#[test]
fn examples_are_kept_unless_the_samples_show_them() {
    let package = Package::new();
    package.write("data/sample/1.in", "71 72\n");
    package.write("data/sample/1.ans", "73\n");
    let source = "\\frenchspacing\\frame{\\includegraphics{kite.svg}}\n\\begin{example}\n\
        \\exmpfile{gone.in}{gone.out}%\n\\exmp{\n71 72\n}{73}%\n\
        \\exmp{%\n\\#.~--\n<b>\n}{5\\%}%\n\\exmp{\\emph{wait}}{}{A note}\n\\end{example}\n";
    package.write("statement/problem.en.tex", source);
    let made = &of(&package.root()).by_language["en"];
    let parts = "<img | Input 3 | <code>#. --\n&lt;b&gt;</code> | 5% | <em>wait | A note";
    assert_eq!(faults("examples", made, parts), None);
    assert!(!made.html.as_ref().unwrap().contains("71 72"));
}
