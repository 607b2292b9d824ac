//! `gavel problem new`: writes a small problem package that already verifies.

use std::path::Path;

use anyhow::{Context, ensure};
use judging::definitions::{Editor, parse};
use serde_json::json;

const STATEMENT: &str = "\
Add two integers.

## Input

One line with two integers $a$ and $b$ ($-10^9 \\le a, b \\le 10^9$).

## Output

One line with $a + b$.
";

pub(super) fn run(dir: &Path) -> anyhow::Result<()> {
    let shown = dir.display();
    ensure!(!dir.exists(), "{shown} already exists");
    let name = dir.file_name().context("the directory needs a name")?;
    let body = parse(json!({
        "name": name.to_string_lossy(),
        "statement": STATEMENT,
        "testcases": [
            {"input": "1 2\n", "output": "3\n", "sample": true},
            {"input": "-1000000000 7\n", "output": "-999999993\n"},
        ],
        "solutions": [{"language": "python3", "source": "print(sum(map(int, input().split())))\n"}],
    }))?;
    let python = |id: &str| Some((id.to_owned(), "main.py".to_owned()));
    Editor::create(dir, body, &python).with_context(|| format!("failed to create {shown}"))?;
    let argument = judging::shell::quote(dir);
    anstream::println!(
        "Created {shown}. Edit its files, and then run:
  gavel verify {argument}
  gavel problem upload {argument}"
    );
    Ok(())
}
