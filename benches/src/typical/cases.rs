//! The problems and programs of `typical`.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context;

use super::PROBLEM;
use crate::problems::{self, MEMORY_MIB};

pub(super) const TIME_LIMIT_SECONDS: u32 = 1;

/// A language and its plain commands.
pub(super) struct Language {
    pub(super) id: &'static str,
    pub(super) file: &'static str,
    pub(super) compile: &'static str,
    pub(super) run: &'static str,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Checker {
    Default,
    Testlib,
    Python,
}

pub(super) struct Case {
    pub(super) name: &'static str,
    pub(super) language: Language,
    pub(super) source: &'static str,
    pub(super) checker: Checker,
    pub(super) verdict: &'static str,
    /// How many testcases the verdict needs.
    pub(super) needed: usize,
    testcases: usize,
    /// Returns the input and the answer with a number, from 1.
    testcase: fn(usize) -> (String, String),
    /// Whether every ten testcases are a subtask.
    has_subtasks: bool,
}

pub(super) const COMPUTING: Case = Case {
    name: "computing",
    language: Language {
        id: "c",
        file: "main.c",
        compile: "gcc -O2 -static -o program main.c",
        run: "./program",
    },
    source: COMPUTE,
    checker: Checker::Default,
    verdict: "AC",
    needed: 10,
    testcases: 10,
    testcase: |_| computes(250),
    has_subtasks: false,
};

pub(super) const LOADED: Case = Case {
    testcase: |_| computes(50),
    ..COMPUTING
};

const LARGE: Case = Case {
    name: "large",
    language: Language {
        id: "cpp",
        file: "main.cpp",
        compile: "g++ -O2 -static -o program main.cpp",
        run: "./program",
    },
    source: SORT,
    needed: 20,
    testcases: 20,
    testcase: |number| sorts(number, 300_000),
    ..COMPUTING
};

pub(super) const CASES: &[Case] = &[
    COMPUTING,
    Case {
        name: "few-slow",
        needed: 40,
        testcases: 40,
        testcase: |number| computes(if number % 9 == 0 { 500 } else { 1 }),
        ..COMPUTING
    },
    LARGE,
    Case {
        name: "testlib",
        checker: Checker::Testlib,
        testcase: |number| sorts(number, 100_000),
        ..LARGE
    },
    Case {
        name: "python-checker",
        checker: Checker::Python,
        needed: 50,
        testcases: 50,
        testcase: |_| computes(0),
        ..COMPUTING
    },
    Case {
        name: "subtasks",
        has_subtasks: true,
        needed: 23,
        testcases: 30,
        testcase: |number| match number {
            ..=10 => computes(10),
            13 => (computes(100).0, "another answer\n".to_owned()),
            11..=20 => computes(100),
            _ => computes(250),
        },
        ..COMPUTING
    },
    Case {
        name: "tle",
        verdict: "TLE",
        needed: 20,
        testcases: 40,
        testcase: |number| computes(if number < 20 { 250 } else { 1300 }),
        ..COMPUTING
    },
    Case {
        name: "java",
        language: Language {
            id: "java",
            file: "Main.java",
            compile: "javac Main.java",
            run: "java -XX:+UseSerialGC -XX:-UsePerfData Main",
        },
        source: SUM,
        testcase: problems::sum_case,
        ..COMPUTING
    },
];

impl Case {
    /// Writes the package below `dir`, and returns its directory.
    pub(super) fn write(&self, dir: &Path) -> anyhow::Result<PathBuf> {
        let testcases = (1..=self.testcases).map(self.testcase);
        problems::write_cases(dir, PROBLEM, TIME_LIMIT_SECONDS, testcases)?;
        let root = dir.join(PROBLEM);
        let mut yaml = format!("name: Typical\nlimits:\n  memory: {MEMORY_MIB}\n");
        if self.checker != Checker::Default {
            yaml += "validation: custom\n";
            let checker = root.join("output_validators/check");
            fs::create_dir_all(&checker)?;
            if self.checker == Checker::Python {
                fs::write(checker.join("check.py"), PYTHON_CHECKER)?;
            } else {
                let header = std::env::var_os("GAVEL_JUDGING_TESTLIB");
                let header = header.context("set GAVEL_JUDGING_TESTLIB=$(deploy/testlib)")?;
                fs::copy(header, checker.join("testlib.h"))?;
                fs::write(checker.join("check.cpp"), TESTLIB_CHECKER)?;
            }
        }
        if self.has_subtasks {
            yaml += "problem_format_version: 2025-09-gavel.1\ntype: scoring\n";
            let names = Vec::from_iter((1..=self.testcases).map(|it| format!("secret/{it:02}")));
            let subtasks = names.chunks(10).zip(1..).map(|(names, number)| {
                serde_json::json!({"name": format!("s{number}"), "points": 10, "testcases": names})
            });
            let scoring = serde_json::json!({"subtasks": Vec::from_iter(subtasks)});
            fs::write(root.join("scoring.yaml"), scoring.to_string())?;
        }
        fs::write(root.join("problem.yaml"), yaml)?;
        Ok(root)
    }
}

fn computes(milliseconds: u32) -> (String, String) {
    (format!("{milliseconds}\n"), format!("{milliseconds}\n"))
}

/// Returns repeatable pseudo-random numbers below a billion.
pub(super) fn random(seed: usize) -> impl Iterator<Item = u64> {
    let next = |it: &u64| Some(it.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1));
    std::iter::successors(Some(seed as u64), next).map(|it| (it >> 32) % 1_000_000_000)
}

fn sorts(seed: usize, count: usize) -> (String, String) {
    let lines = |all: &[u64]| String::from_iter(all.iter().map(|it| it.to_string() + "\n"));
    let mut numbers = Vec::from_iter(random(seed).take(count));
    let input = format!("{count}\n{}", lines(&numbers));
    numbers.sort_unstable();
    (input, lines(&numbers))
}

const COMPUTE: &str = r#"#include <stdio.h>
#include <time.h>

int main(void) {
    long milliseconds;
    if (scanf("%ld", &milliseconds) != 1) return 1;
    while (clock() < milliseconds * (CLOCKS_PER_SEC / 1000))
        for (volatile int step = 0; step < 20000; step++) {}
    printf("%ld\n", milliseconds);
}
"#;

const SORT: &str = r"#include <bits/stdc++.h>
using namespace std;

int main() {
    ios::sync_with_stdio(false);
    cin.tie(nullptr);
    int count;
    cin >> count;
    vector<int> numbers(count);
    for (int &number : numbers) cin >> number;
    sort(numbers.begin(), numbers.end());
    for (int number : numbers) cout << number << '\n';
}
";

const SUM: &str = "import java.util.Scanner;

public class Main {
    public static void main(String[] args) {
        Scanner in = new Scanner(System.in);
        System.out.println(in.nextLong() + in.nextLong());
    }
}
";

const TESTLIB_CHECKER: &str = r#"#include "testlib.h"

int main(int argc, char *argv[]) {
    registerTestlibCmd(argc, argv);
    for (int left = inf.readInt(); left > 0; left--)
        if (ans.readInt() != ouf.readInt()) quitf(_wa, "a number differs");
    quitf(_ok, "sorted");
}
"#;

const PYTHON_CHECKER: &str = "#!/usr/bin/env python3
import math
import sys

with open(sys.argv[2]) as answer:
    sys.exit(42 if math.isclose(float(input()), float(answer.read())) else 43)
";
