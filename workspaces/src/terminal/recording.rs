//! Terminal recordings in the asciicast v3 format.

use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::time::{Duration, Instant};

use judging::reserve::DiskSpaceCheckedFile;
use serde_json::json;

const MAX_BYTES: usize = 32 << 20;
/// The size limit of all recordings together. The oldest are deleted first.
const MAX_TOTAL_BYTES: u64 = 2 << 30;

/// A write error, such as a full disk, stops the recording but not the workspace.
pub(super) struct Recording {
    file: Option<BufWriter<DiskSpaceCheckedFile>>,
    bytes: usize,
    last: Instant,
}

impl Recording {
    pub(super) fn begin(path: Option<&Path>, (cols, rows): (u16, u16)) -> Self {
        // An app that starts again after its server's restart continues its recording.
        let bytes = path
            .and_then(|it| it.metadata().ok())
            .map_or(0, |it| it.len() as usize);
        let file = path.and_then(|path| {
            let opened = match bytes {
                0 => DiskSpaceCheckedFile::create(path),
                _ => std::fs::File::options()
                    .append(true)
                    .open(path)
                    .map(|it| DiskSpaceCheckedFile::new(it, path)),
            };
            opened
                .inspect_err(
                    |error| tracing::warn!(%error, "failed to create a terminal recording"),
                )
                .ok()
        });
        let mut made = Self {
            file: file.map(BufWriter::new),
            bytes,
            last: Instant::now(),
        };
        if bytes > 0 {
            made.note("m", "the server was restarted");
            return made;
        }
        let term = json!({"cols": cols, "rows": rows, "type": "xterm-256color"});
        made.write(
            json!({"version": 3, "term": term, "timestamp": supervision::clock::wall_now().0 / 1000})
                .to_string(),
        );
        made
    }

    pub(super) fn note(&mut self, code: &str, data: &str) {
        if self.bytes > MAX_BYTES && !["m", "x"].contains(&code) {
            return;
        }
        // Advance by whole milliseconds, so that rounding errors do not accumulate.
        let millis = self.last.elapsed().as_millis() as u64;
        self.last += Duration::from_millis(millis);
        let was_within_limit = self.bytes <= MAX_BYTES;
        self.write(json!([millis as f64 / 1e3, code, data]).to_string());
        if was_within_limit && self.bytes > MAX_BYTES {
            self.note("m", "the recording is full");
        }
    }

    pub(super) fn flush(&mut self) {
        self.with_file(Write::flush);
    }

    pub(super) fn close(&mut self) {
        self.flush();
        self.file = None;
    }

    fn write(&mut self, line: String) {
        self.bytes += line.len();
        self.with_file(|file| file.write_all((line + "\n").as_bytes()));
    }

    fn with_file(
        &mut self,
        work: impl FnOnce(&mut BufWriter<DiskSpaceCheckedFile>) -> io::Result<()>,
    ) {
        if let Some(Err(error)) = self.file.as_mut().map(work) {
            tracing::warn!(%error, "failed to write a terminal recording; recording stopped");
            self.file = None;
        }
    }
}

/// Deletes recordings that are too old or exceed the total size limit. This function blocks.
pub(crate) fn sweep(directory: &Path, keep: Duration, is_open: impl Fn(&Path) -> bool) {
    let entries = directory.read_dir().into_iter().flatten().flatten();
    let mut all = Vec::from_iter(entries.filter_map(|it| {
        let about = it.metadata().ok().filter(std::fs::Metadata::is_file)?;
        Some((
            about.modified().ok()?.elapsed().ok()?,
            about.len(),
            it.path(),
        ))
    }));
    all.sort();
    let mut kept = 0;
    for (age, bytes, path) in all {
        kept += bytes;
        if (age > keep || kept > MAX_TOTAL_BYTES)
            && !is_open(&path)
            && let Err(error) = std::fs::remove_file(path)
            && error.kind() != io::ErrorKind::NotFound
        {
            tracing::warn!(%error, "failed to remove a recording");
        }
    }
}
