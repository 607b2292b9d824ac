//! Testcase files, opened on demand and kept open while they are in use: a hot problem costs no
//! `open` per run. Inputs go to programs as descriptors; small answers are kept in memory, large
//! ones are mapped when they are compared.

use std::collections::HashMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;
use std::sync::Arc;

use judging::ids::ContentHash;
use judging::packages::ProblemPackage;
use parking_lot::Mutex;
use rustix::fs::{MemfdFlags, Mode, OFlags};

use crate::descriptors::DescriptorLimit;

/// The most that the copies of open inputs take in the temporary directory, beyond the newest.
const COPIED_BYTES: u64 = 256 << 20;
/// Answers up to this size are kept in memory. Those of all open testcases take at most 12.5 MiB.
const SMALL_ANSWER_BYTES: u64 = 64 << 10;

/// A testcase with its files open.
#[derive(Debug)]
pub struct OpenTestcase {
    /// The input.
    pub input: Arc<File>,
    /// The answer.
    pub answer: AnswerContent,
}

/// An answer, in memory when it is small.
#[derive(Debug)]
pub enum AnswerContent {
    /// The whole content.
    Bytes(Vec<u8>),
    /// The file and its size.
    File(Arc<File>, u64),
}

/// The open testcases of all problems, the least recently used closed first.
#[derive(Debug, Default)]
pub struct OpenTestcaseCache {
    open: Arc<Mutex<Lru>>,
}

#[derive(Debug, Default)]
struct Lru {
    clock: u64,
    entries: HashMap<(ContentHash, usize), Entry>,
}

#[derive(Debug)]
struct Entry {
    used: u64,
    copied_bytes: u64,
    testcase: Arc<OpenTestcase>,
}

impl OpenTestcase {
    /// Creates a testcase that is in no package and has no answer.
    pub(crate) fn of_input(input: &str) -> io::Result<Self> {
        Ok(Self {
            input: Arc::new(anonymous_copy(input.as_bytes())?),
            answer: AnswerContent::Bytes(Vec::new()),
        })
    }
}

impl OpenTestcaseCache {
    /// Returns the testcase at `index` of `package`, opening its files if necessary.
    ///
    /// # Errors
    /// If a file cannot be opened or read. The message names the file.
    pub async fn get_or_open(
        &self,
        package: &ProblemPackage,
        index: usize,
    ) -> io::Result<Arc<OpenTestcase>> {
        let key = (package.hash, index);
        if let Some(found) = self.open.lock().get(key) {
            return Ok(found);
        }
        let testcase = &package.testcases[index];
        let input = testcase.input.clone();
        let answer = testcase.answer.clone();
        let open = Arc::clone(&self.open);
        let opening = supervision::blocking(move || {
            let named = |path: &Path, error: io::Error| {
                io::Error::new(error.kind(), format!("{}: {error}", path.display()))
            };
            let (input, copied_bytes) = open_input(&input).map_err(|e| named(&input, e))?;
            let answer = open_answer(&answer).map_err(|e| named(&answer, e))?;
            let opened = Arc::new(OpenTestcase {
                input: Arc::new(input),
                answer,
            });
            // Closing a copy frees its space, so that happens outside of the lock.
            let _closed = open.lock().put(key, Arc::clone(&opened), copied_bytes);
            Ok(opened)
        });
        opening.await.map_err(io::Error::other)?
    }

    /// Closes the files of a removed version, which would otherwise keep their disk space. Blocks.
    pub(super) fn close(&self, version: ContentHash) {
        let mut open = self.open.lock();
        let _closed = Vec::from_iter(open.entries.extract_if(|key, _| key.0 == version));
        drop(open);
    }
}

impl Lru {
    fn get(&mut self, key: (ContentHash, usize)) -> Option<Arc<OpenTestcase>> {
        self.clock += 1;
        let entry = self.entries.get_mut(&key)?;
        entry.used = self.clock;
        Some(Arc::clone(&entry.testcase))
    }

    /// Returns the entries that the new one displaces.
    fn put(
        &mut self,
        key: (ContentHash, usize),
        testcase: Arc<OpenTestcase>,
        copied_bytes: u64,
    ) -> Vec<Entry> {
        let max_open = DescriptorLimit::of_process().testcases();
        let mut closed = Vec::new();
        while (self.entries.len() >= max_open || self.copied_bytes() > COPIED_BYTES)
            && let Some((&oldest, _)) = self.entries.iter().min_by_key(|(_, it)| it.used)
        {
            closed.extend(self.entries.remove(&oldest));
        }
        self.clock += 1;
        let entry = Entry {
            used: self.clock,
            copied_bytes,
            testcase,
        };
        closed.extend(self.entries.insert(key, entry));
        closed
    }

    fn copied_bytes(&self) -> u64 {
        self.entries.values().map(|it| it.copied_bytes).sum()
    }
}

/// Opens an input so that programs can read it. Many reopen it as `/dev/stdin`, which checks the
/// file's mode. If the file is not world-readable, as under a strict umask, programs get an
/// anonymous copy. Also returns the size of that copy.
fn open_input(path: &Path) -> io::Result<(File, u64)> {
    let file = File::open(path)?;
    let metadata = file.metadata()?;
    if metadata.mode() & 0o004 != 0 {
        return Ok((file, 0));
    }
    Ok((anonymous_copy(file)?, metadata.len()))
}

fn anonymous_copy(mut content: impl io::Read) -> io::Result<File> {
    let mode = Mode::RUSR | Mode::RGRP | Mode::ROTH;
    let unnamed = OFlags::TMPFILE | OFlags::RDWR | OFlags::CLOEXEC;
    // Not every file system has unnamed files.
    let copy = rustix::fs::open(std::env::temp_dir(), unnamed, mode)
        .or_else(|_| rustix::fs::memfd_create("gavel-input", MemfdFlags::CLOEXEC))?;
    rustix::fs::fchmod(&copy, mode)?;
    let mut copy = File::from(copy);
    io::copy(&mut content, &mut copy)?;
    Ok(copy)
}

fn open_answer(path: &Path) -> io::Result<AnswerContent> {
    let file = File::open(path)?;
    let len = file.metadata()?.len();
    if len > SMALL_ANSWER_BYTES {
        return Ok(AnswerContent::File(Arc::new(file), len));
    }
    let mut bytes = vec![0; usize::try_from(len).unwrap_or(0)];
    file.read_exact_at(&mut bytes, 0)?;
    Ok(AnswerContent::Bytes(bytes))
}
