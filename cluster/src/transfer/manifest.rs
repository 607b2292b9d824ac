//! The manifest of a package: one line of JSON for each directory and file, with the file's hash.
//! A receiver selects the files that it lacks, and gets their contents in one response.
//!
//! **Invariant**: a [`Manifest`] has only paths that stay inside the package. Its hashes are not
//! trusted, so the receiver verifies the finished package.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};

use judging::ids::ContentHash;
use judging::packages::{PackageEntry, PackageEntryKind};
use serde::{Deserialize, Serialize};

use super::pack::CHUNK_BYTES;
use super::unpack::{FILE_COST, MAX_ENTRIES, checked};

/// The maximum size of a manifest, enough for [`MAX_ENTRIES`] paths of 150 bytes.
const MAX_BYTES: u64 = 256 << 20;
/// A piece of a manifest ends after hashing this much, so that the receiver sees progress.
const HASHED_PER_PIECE: u64 = 32 << 20;

/// Identifies the content of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Content {
    pub(super) hash: ContentHash,
    pub(super) bytes: u64,
}

impl Content {
    /// Hashes a file. Blocks.
    pub(super) fn of(path: &Path) -> io::Result<Self> {
        let mut hasher = blake3::Hasher::new();
        hasher.update_reader(File::open(path)?)?;
        Ok(Self {
            hash: ContentHash(*hasher.finalize().as_bytes()),
            bytes: hasher.count(),
        })
    }

    /// The disk space of a file with this content.
    pub(super) fn cost(self) -> u64 {
        self.bytes.saturating_add(FILE_COST)
    }
}

#[derive(Serialize, Deserialize)]
struct Line {
    path: String,
    /// A directory has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    content: Option<Content>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    executable: bool,
}

/// A file in a manifest.
#[derive(Debug)]
pub(super) struct ListedFile {
    /// Its position among the files.
    pub(super) index: usize,
    pub(super) path: PathBuf,
    pub(super) content: Content,
    pub(super) executable: bool,
}

/// A parsed manifest.
#[derive(Debug, Default)]
pub(super) struct Manifest {
    pub(super) directories: Vec<PathBuf>,
    pub(super) files: Vec<ListedFile>,
}

impl Manifest {
    /// Parses a manifest, and checks its paths and its size.
    pub(super) fn read(text: impl Read) -> io::Result<Self> {
        let text = BufReader::new(text.take(MAX_BYTES));
        let lines = serde_json::Deserializer::from_reader(text).into_iter::<Line>();
        let mut manifest = Self::default();
        for (count, line) in (0..).zip(lines) {
            if MAX_ENTRIES <= count {
                return Err(io::Error::other("it has too many entries"));
            }
            let line = line?;
            let path = checked(line.path.as_bytes()).map_err(io::Error::other)?;
            match line.content {
                None => manifest.directories.push(path.to_owned()),
                Some(content) => manifest.files.push(ListedFile {
                    index: manifest.files.len(),
                    path: path.to_owned(),
                    content,
                    executable: line.executable,
                }),
            }
        }
        Ok(manifest)
    }
}

/// A manifest that is generated while it is read.
#[derive(Debug)]
pub struct ManifestStream(std::vec::IntoIter<PackageEntry>);

impl ManifestStream {
    /// Describes the members of a package.
    #[must_use]
    pub fn new(members: Vec<PackageEntry>) -> Self {
        Self(members.into_iter())
    }

    /// Returns the next piece, or `None` after the last one. Blocks.
    ///
    /// # Errors
    /// If a file cannot be read.
    pub fn next_chunk(&mut self) -> io::Result<Option<Vec<u8>>> {
        let mut piece = Vec::new();
        let mut hashed = 0;
        while piece.len() < CHUNK_BYTES
            && hashed < HASHED_PER_PIECE
            && let Some(member) = self.0.next()
        {
            let (content, executable) = match member.kind {
                PackageEntryKind::Directory => (None, false),
                PackageEntryKind::File {
                    real, executable, ..
                } => (Some(Content::of(&real)?), executable),
            };
            hashed += content.map_or(0, |content| content.bytes);
            let line = Line {
                path: member.path.display().to_string(),
                content,
                executable,
            };
            serde_json::to_writer(&mut piece, &line)?;
            piece.push(b'\n');
        }
        Ok((!piece.is_empty()).then_some(piece))
    }
}

/// Encodes a request for files: one bit for each file of the manifest, the lowest bit first.
pub(super) fn selection(files: &[&ListedFile]) -> Vec<u8> {
    let last = files.iter().map(|file| file.index).max().unwrap_or(0);
    let mut bits = vec![0; last / 8 + 1];
    for file in files {
        bits[file.index / 8] |= 1 << (file.index % 8);
    }
    bits
}

/// The contents of selected files in the order of the manifest, without separators.
#[derive(Debug)]
pub struct FileStream {
    paths: std::vec::IntoIter<PathBuf>,
    open: Option<File>,
}

impl FileStream {
    /// Selects the files among `members` whose bit is set.
    #[must_use]
    pub fn new(members: Vec<PackageEntry>, bits: &[u8]) -> Self {
        let files = members.into_iter().filter_map(|member| match member.kind {
            PackageEntryKind::File { real, .. } => Some(real),
            PackageEntryKind::Directory => None,
        });
        let bits = bits
            .iter()
            .flat_map(|byte| (0..8_u8).map(move |bit| (byte >> bit) & 1 == 1));
        let selected = files.zip(bits).filter(|(_, is_set)| *is_set);
        Self {
            paths: Vec::from_iter(selected.map(|(path, _)| path)).into_iter(),
            open: None,
        }
    }

    /// Returns the next piece, or `None` after the last one. Blocks.
    ///
    /// # Errors
    /// If a file cannot be read.
    pub fn next_chunk(&mut self) -> io::Result<Option<Vec<u8>>> {
        let mut piece = Vec::with_capacity(CHUNK_BYTES);
        while piece.len() < CHUNK_BYTES {
            let remaining = (CHUNK_BYTES - piece.len()) as u64;
            if let Some(file) = &self.open
                && file.take(remaining).read_to_end(&mut piece)? > 0
            {
                continue;
            }
            let Some(path) = self.paths.next() else {
                break;
            };
            self.open = Some(File::open(path)?);
        }
        Ok((!piece.is_empty()).then_some(piece))
    }
}
