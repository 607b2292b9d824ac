//! Transfers files into and out of a sandbox. Files accompany protocol frames as descriptors.

use std::fs::File;
use std::os::fd::AsFd;
use std::os::unix::fs::MetadataExt;
use std::sync::Arc;

use runner::protocol::{self, Blob, FileRequest, FileToPlace, Reply, Request};

use super::RunnerSandbox;
use crate::link::faults::{backend_error, step};
use crate::link::shown;
use crate::outcome::sealed_file;
use crate::sandbox::{
    BackendError, CollectLimits, CollectedFile, Content, PlacedFile, RequestedFile, WORK_DIR,
};

/// Larger content is sent as a memfd.
const INLINE_BYTES: usize = 64 << 10;
/// The maximum number of files per frame.
const FILES_PER_FRAME: usize = 64;
/// Larger files are bind-mounted. For smaller ones, a copy is cheaper than a mount.
const SHOWN_BYTES: u64 = 1 << 20;

/// The files for one frame.
#[derive(Default)]
struct Batch {
    files: Vec<FileToPlace>,
    descriptors: Vec<Arc<File>>,
    inline: usize,
}

impl Batch {
    fn is_full(&self) -> bool {
        self.files.len() >= FILES_PER_FRAME || self.inline >= runner::frames::MAX_FRAME / 4
    }

    fn add(&mut self, file: PlacedFile, may_show: bool) -> Result<(), BackendError> {
        let content = match file.content {
            Content::Bytes(bytes) if bytes.len() <= INLINE_BYTES => {
                self.inline += bytes.len();
                Blob::Inline(bytes)
            }
            Content::Bytes(bytes) => {
                let file = sealed_file(&bytes).map_err(step("create a memory file"))?;
                self.descriptors.push(file);
                Blob::Descriptor
            }
            Content::File(file) => {
                self.descriptors.push(file);
                Blob::Descriptor
            }
            Content::Shown(file) => match shown_in_place(&file).filter(|_| may_show) {
                Some(mount) => {
                    self.descriptors.push(Arc::new(mount));
                    Blob::Mount
                }
                None => {
                    self.descriptors.push(file);
                    Blob::Descriptor
                }
            },
        };
        self.files.push(FileToPlace {
            path: file.path,
            content,
            executable: file.executable,
        });
        Ok(())
    }
}

/// Returns a detached mount of a large file, if possible. A file that is not world-readable, or is
/// not on a file system mounted here, is copied like a small one.
fn shown_in_place(file: &File) -> Option<File> {
    let metadata = file.metadata().ok()?;
    let readable = metadata.mode() & 0o004 != 0;
    if metadata.len() < SHOWN_BYTES || !metadata.is_file() || !readable {
        return None;
    }
    match shown::detached(file.as_fd()) {
        Ok(mount) => Some(File::from(mount)),
        Err(error) => {
            tracing::debug!(%error, "failed to mount a large file; copying it into the sandbox");
            None
        }
    }
}

/// Returns `dir` relative to the work directory.
fn below_work(dir: &str) -> Result<String, BackendError> {
    let outside = || BackendError::Refused(format!("{dir:?} is not inside {WORK_DIR}"));
    let below = dir.strip_prefix(WORK_DIR).ok_or_else(outside)?;
    if !below.is_empty() && !below.starts_with('/') {
        return Err(outside());
    }
    Ok(below.trim_matches('/').to_owned())
}

impl RunnerSandbox {
    pub(super) async fn place_all(&mut self, files: Vec<PlacedFile>) -> Result<(), BackendError> {
        let may_show = self.relocate.is_none() && !self.is_over_stream();
        let mut rest = files.into_iter().peekable();
        while rest.peek().is_some() {
            let mut batch = Batch::default();
            while !batch.is_full()
                && let Some(file) = rest.next()
            {
                batch.add(file, may_show)?;
            }
            self.ask(&Request::Place(batch.files), batch.descriptors)
                .await?;
        }
        Ok(())
    }

    /// Sends all files in one frame, because the directory is created in one step.
    pub(super) async fn populate_dir_at_once(
        &mut self,
        files: Vec<PlacedFile>,
        writable: bool,
    ) -> Result<(), BackendError> {
        let mut batch = Batch::default();
        for file in files {
            batch.add(file, false)?;
        }
        if batch.inline > runner::frames::MAX_FRAME / 2 || batch.descriptors.len() > FILES_PER_FRAME
        {
            let many = "too many files for the working directory";
            return Err(BackendError::Refused(many.to_owned()));
        }
        let Batch {
            files, descriptors, ..
        } = batch;
        self.ask(&Request::Furnish { files, writable }, descriptors)
            .await
    }

    pub(super) async fn collect_all(
        &mut self,
        dir: &str,
        limits: CollectLimits,
    ) -> Result<Vec<CollectedFile>, BackendError> {
        let CollectLimits { files, total_bytes } = limits;
        self.expect_files(total_bytes);
        let directory = below_work(dir)?;
        self.collected(Request::Collect {
            directory,
            files,
            total_bytes,
        })
        .await
    }

    pub(super) async fn take_some(
        &mut self,
        dir: &str,
        wanted: &[RequestedFile],
    ) -> Result<Vec<CollectedFile>, BackendError> {
        let directory = below_work(dir)?;
        let wanted = wanted.iter().map(|file| FileRequest {
            name: file.name.clone(),
            most_bytes: file.max_bytes,
            remove: file.remove,
        });
        let files: Vec<_> = wanted.collect();
        let max = |file: &FileRequest| file.most_bytes;
        self.expect_files(files.iter().map(max).fold(0, u64::saturating_add));
        self.collected(Request::Take { directory, files }).await
    }

    /// Sets the expected size of collected files, allowing for the pending response to a cancelled
    /// call.
    fn expect_files(&mut self, bytes: u64) {
        let before = if self.pending_responses > 0 {
            self.collecting
        } else {
            0
        };
        self.collecting = bytes.max(before);
    }

    async fn collected(&mut self, request: Request) -> Result<Vec<CollectedFile>, BackendError> {
        self.pending_responses += 1;
        self.send(&request, Vec::new()).await?;
        let mut collected = Vec::new();
        loop {
            let (reply, descriptors) = self.response().await?;
            let Reply::Collected { result, more } = reply else {
                return Err(self.lose("unexpected response type".to_owned()));
            };
            let taken = result.map_err(backend_error)?;
            if taken.len() != descriptors.len() {
                return Err(self.lose("collected files arrived without their content".to_owned()));
            }
            for (file, content) in taken.into_iter().zip(descriptors) {
                let protocol::FileResponse {
                    path,
                    len,
                    executable,
                    ..
                } = file;
                collected.push(CollectedFile {
                    path,
                    file: File::from(content),
                    len,
                    executable,
                });
            }
            if !more {
                return Ok(collected);
            }
        }
    }
}
