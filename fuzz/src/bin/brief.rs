//! Runs every fuzz target briefly, without a nightly toolchain, on random mutations of the seed
//! corpus.
//!
//! If a target panics or takes longer than [`SLOW`], the program saves the input in
//! `fuzz/failures/` and exits with code 1.
//!
//! Usage: `brief [SECONDS PER TARGET] [SEED]`. Importers and documents get a quarter of that time.

use std::fs;
use std::panic::catch_unwind;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

/// The time limit for one input. No input of a few kilobytes should take this long.
const SLOW: Duration = Duration::from_secs(5);
/// The maximum size of an input.
const MAX_BYTES: usize = 8192;
/// Keywords and values from package files, which mutations insert.
const WORDS: [&str; 40] = [
    "name",
    "type",
    "limits",
    "memory",
    "scoring",
    "pass-fail",
    "interactive",
    "validation",
    "custom",
    "score",
    "grading",
    "objective",
    "range",
    "on_reject",
    "break",
    "continue",
    "grader_flags",
    "accept_score",
    "max_score",
    "score_aggregation",
    "min",
    "sum",
    "require_pass",
    "static_validation_score",
    "unbounded",
    "sample",
    "secret/a",
    "permitted",
    "required",
    "[AC, TLE]",
    "output_validator_args",
    "float_tolerance",
    "1e-6",
    "-inf",
    "+inf",
    "{{n}}",
    "&a",
    "*a",
    "<<: *a",
    "\u{feff}",
];
/// YAML punctuation and boundary numbers, which mutations insert.
const BITS: [&str; 20] = [
    ": ",
    "\n",
    "\n  ",
    "- ",
    "[",
    "]",
    "{",
    "}",
    ", ",
    "\"",
    "'",
    "|",
    ">",
    "#",
    "0",
    "-1",
    "1e999",
    "18446744073709551616",
    "\0",
    "~",
];

/// An xorshift64* generator, so that a seed produces the same inputs on every machine.
struct Random(u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        self.0.wrapping_mul(0x2545_f491_4f6c_dd1d)
    }

    fn below(&mut self, end: usize) -> usize {
        (self.next() % end.max(1) as u64) as usize
    }
}

fn main() -> ExitCode {
    let mut args = std::env::args()
        .skip(1)
        .map(|arg| arg.parse::<u64>().expect("a number is expected"));
    let seconds = args.next().unwrap_or(5);
    let seed = args.next().unwrap_or(0x6761_7665_6c00_0001);
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    println!("seed {seed}");
    for (name, target) in fuzz::TARGETS {
        let seeds = here.join("corpus").join(name);
        let mut time = Duration::from_secs(seconds);
        let is_importer = fuzz::IMPORTERS.contains(&name);
        if is_importer {
            fuzz::write_seeds(name, &seeds);
        }
        if is_importer || fuzz::DOCUMENT_TARGETS.contains(&name) {
            time /= 4;
        }
        let corpus = corpus(&seeds);
        let mut random = Random(seed | 1);
        let begin = Instant::now();
        let mut runs = 0u64;
        while begin.elapsed() < time {
            let input = match corpus.get(runs as usize) {
                // The unit tests of the importers cover their unchanged seeds.
                Some(seed) if !is_importer => seed.clone(),
                _ if is_importer && runs.is_multiple_of(2) => with_other_word(&corpus, &mut random),
                _ => mutated(&corpus, &mut random),
            };
            let one = Instant::now();
            let died = catch_unwind(|| target(&input)).is_err();
            if died || one.elapsed() > SLOW {
                let kept = keep(here, name, &input);
                println!(
                    "{name}: {} after {runs} runs; the input is {}",
                    if died { "panicked" } else { "was slow" },
                    kept.display()
                );
                return ExitCode::FAILURE;
            }
            runs += 1;
        }
        println!("{name}: {runs} runs, {} seeds", corpus.len());
    }
    ExitCode::SUCCESS
}

/// Reads the seeds of a target, sorted by file name.
fn corpus(dir: &Path) -> Vec<Vec<u8>> {
    let entries = fs::read_dir(dir).unwrap_or_else(|error| panic!("{}: {error}", dir.display()));
    let mut paths: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    paths.sort();
    let seeds: Vec<Vec<u8>> = paths
        .iter()
        .filter_map(|path| fs::read(path).ok())
        .collect();
    assert!(!seeds.is_empty(), "{} holds no seed", dir.display());
    seeds
}

/// Returns a random seed with a few mutations.
fn mutated(corpus: &[Vec<u8>], random: &mut Random) -> Vec<u8> {
    let mut input = corpus[random.below(corpus.len())].clone();
    for _ in 0..=random.below(8) {
        let at = random.below(input.len() + 1);
        let end = (at + random.below(16)).min(input.len());
        match random.below(8) {
            0 if at < input.len() => input[at] ^= 1 << random.below(8),
            1 if at < input.len() => input[at] = random.next() as u8,
            2 => drop(input.drain(at..end)),
            3 => insert(&mut input, at, WORDS[random.below(WORDS.len())].as_bytes()),
            4 => insert(&mut input, at, BITS[random.below(BITS.len())].as_bytes()),
            5 => {
                let piece = input[at..end].to_vec();
                for _ in 0..random.below(64) {
                    insert(&mut input, at, &piece);
                }
            }
            6 => {
                let other = &corpus[random.below(corpus.len())];
                let from = random.below(other.len() + 1);
                let piece = other[from..(from + random.below(200)).min(other.len())].to_vec();
                insert(&mut input, at, &piece);
            }
            _ => input.truncate(at),
        }
    }
    input.truncate(MAX_BYTES);
    input
}

/// Returns a random seed in which one word is replaced, so that its syntax usually stays valid.
fn with_other_word(corpus: &[Vec<u8>], random: &mut Random) -> Vec<u8> {
    const VALUES: [&str; 8] = [
        "",
        "0",
        "-1",
        "1e300",
        "NaN",
        "18446744073709551615",
        "..",
        "é",
    ];
    let seed = &corpus[random.below(corpus.len())];
    let is_letter = |byte: &u8| byte.is_ascii_alphanumeric() || b"._-".contains(byte);
    let mut parts = Vec::from_iter(seed.chunk_by(|a, b| is_letter(a) == is_letter(b)));
    let words = Vec::from_iter((0..parts.len()).filter(|at| is_letter(&parts[*at][0])));
    let [target, other] = [(); 2].map(|()| words[random.below(words.len())]);
    let value = VALUES.get(random.below(VALUES.len() + 4));
    parts[target] = value.map_or(parts[other], |it| it.as_bytes());
    parts.concat()
}

fn insert(input: &mut Vec<u8>, at: usize, piece: &[u8]) {
    input.splice(at..at, piece.iter().copied());
}

/// Saves an input on which a target failed.
fn keep(here: &Path, name: &str, input: &[u8]) -> PathBuf {
    let dir = here.join("failures");
    let sum = input.iter().fold(0xcbf2_9ce4_8422_2325u64, |sum, byte| {
        (sum ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3)
    });
    let path = dir.join(format!("{name}-{sum:016x}"));
    fs::create_dir_all(&dir)
        .and_then(|()| fs::write(&path, input))
        .expect("the input can be kept");
    path
}
