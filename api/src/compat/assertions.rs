//! Enables the assertions that a program would have in the product whose API it was submitted
//! through.
//!
//! Gavel compiles as contests do, with optimisation, which removes some assertions. The other
//! products make debug builds, and RL trainers reward every program that exits successfully.

use judging::drafts::SnippetBody;
use judging::snippets::File;

use super::Api;

/// Installs a trace listener that ends the program, as .NET does. Mono's own ignores a failure.
const CSHARP_START: &str = include_str!("assertions/Start.cs");

/// Changes how `body` is compiled and started, so that a failed assertion fails the run wherever it
/// does in `api`'s own server.
pub(super) fn enable(api: Api, body: &mut SnippetBody) {
    let snippet = &mut body.snippet;
    let options = &mut snippet.compiler_options;
    let is_optimised = options
        .iter()
        .any(|it| it.starts_with("-O") || it.contains("opt-level"));
    // Before the client's own options, so that those win.
    let mut prepend =
        |added: &[&str]| drop(options.splice(..0, added.iter().map(|it| it.to_string())));
    match (api, body.language.as_str()) {
        // This turns on overflow checks too.
        (_, "rust") if !is_optimised => prepend(&["-C", "debug-assertions=on"]),
        (_, "haskell") if !is_optimised => prepend(&["-fno-ignore-asserts"]),
        (_, "swift") if !is_optimised => prepend(&["-Onone"]),
        (Api::SandboxFusion, "d") => prepend(&["-funittest"]),
        (Api::SandboxFusion, "java") => snippet.runtime_options.push("-ea".to_owned()),
        (Api::SandboxFusion, "php") => body.source = body.source.take().map(with_php_tag),
        // Installing the listener takes time, and only this namespace has assertions.
        (Api::SandboxFusion, "csharp") if mentions(body.source.as_deref(), b"Diagnostics") => {
            prepend(&["-define:DEBUG,TRACE", "-main:GavelStart"]);
            snippet
                .files
                .push(File::source("GavelStart.cs", CSHARP_START));
        }
        _ => {}
    }
}

fn mentions(source: Option<&[u8]>, word: &[u8]) -> bool {
    source.is_some_and(|source| source.windows(word.len()).any(|it| it == word))
}

/// PHP prints code that has no opening tag, and succeeds.
fn with_php_tag(source: Vec<u8>) -> Vec<u8> {
    let code = judging::text::strip_bom(&source).trim_ascii_start();
    match code.starts_with(b"<?php") {
        true => code.to_vec(),
        false => [b"<?php\n", code].concat(),
    }
}
