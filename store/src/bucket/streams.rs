//! Writes and reads large objects in parts, without a temporary file.

use std::io::{self, Read, Seek, SeekFrom, Write};
use std::sync::Arc;

use object_store::{GetOptions, MultipartUpload, ObjectMeta, ObjectStore, ObjectStoreExt};

use super::uploader::{self, EmptyUpload};
use super::{Bucket, BucketError, path};

const PART_BYTES: usize = 16 << 20;
/// A part is held in memory. With this size, an object can have 1.3 TiB.
const MAX_PART_BYTES: u64 = 137 << 20;
/// The limit of S3.
const MAX_PARTS: u64 = 10_000;

/// An object that is being uploaded. It appears only with [`ObjectWriter::finish`].
pub struct ObjectWriter {
    bucket: Bucket,
    /// `None` when it is complete or aborted.
    upload: Option<Upload>,
    buffer: Vec<u8>,
    /// The size of all parts but the last. Cloudflare R2 requires them to be equal.
    part_bytes: usize,
}

enum Upload {
    Empty(EmptyUpload),
    WithParts(Box<dyn MultipartUpload>),
}

/// An object that is being read. Reading fails if the object is replaced meanwhile.
pub struct ObjectReader {
    bucket: Bucket,
    object: ObjectMeta,
    position: u64,
    part: Vec<u8>,
    part_start: u64,
}

impl Bucket {
    /// Starts an upload of at most `max_bytes`, from which the size of its parts follows.
    ///
    /// # Errors
    /// [`BucketError`] if the object store refuses it.
    pub fn writer(&self, key: &str, max_bytes: u64) -> Result<ObjectWriter, BucketError> {
        let uploader = Arc::clone(&self.uploader);
        let path = path(key)?;
        let empty = self.wait(async move { Ok(uploader.start(path).await?) })?;
        Ok(ObjectWriter {
            upload: Some(Upload::Empty(empty)),
            bucket: self.clone(),
            buffer: Vec::new(),
            part_bytes: part_bytes(max_bytes),
        })
    }

    /// Opens an object.
    ///
    /// # Errors
    /// [`BucketError`] if it is missing or the object store fails.
    pub fn reader(&self, key: &str) -> Result<ObjectReader, BucketError> {
        let client = Arc::clone(&self.client);
        let path = path(key)?;
        Ok(ObjectReader {
            object: self.wait(async move { Ok(client.head(&path).await?) })?,
            bucket: self.clone(),
            position: 0,
            part: Vec::new(),
            part_start: 0,
        })
    }
}

fn part_bytes(max_bytes: u64) -> usize {
    PART_BYTES.max(max_bytes.div_ceil(MAX_PARTS).min(MAX_PART_BYTES) as usize)
}

fn aborted() -> BucketError {
    BucketError("the upload was aborted".to_owned())
}

impl ObjectWriter {
    /// Uploads the rest and creates the object.
    ///
    /// # Errors
    /// [`BucketError`] unless the object store has confirmed the object.
    pub fn finish(mut self) -> Result<(), BucketError> {
        let mut upload = self.send_part()?;
        self.bucket.wait(async move {
            let completed = upload.complete().await;
            if completed.is_err() {
                let _ = upload.abort().await;
            }
            Ok(completed.map(drop)?)
        })
    }

    /// Takes the upload, sends the buffer as its next part, and returns it. A failure aborts it.
    fn send_part(&mut self) -> Result<Box<dyn MultipartUpload>, BucketError> {
        let upload = self.upload.take().ok_or_else(aborted)?;
        let part = std::mem::take(&mut self.buffer).into();
        let uploader = Arc::clone(&self.bucket.uploader);
        self.bucket.wait(async move {
            Ok(match upload {
                Upload::Empty(empty) => uploader.put_first_part(empty, part).await?,
                Upload::WithParts(upload) => uploader::put_part(upload, part).await?,
            })
        })
    }
}

impl Write for ObjectWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.buffer.len() == self.part_bytes {
            let upload = self.send_part().map_err(io::Error::other)?;
            self.upload = Some(Upload::WithParts(upload));
        }
        let length = bytes.len().min(self.part_bytes - self.buffer.len());
        self.buffer.extend_from_slice(&bytes[..length]);
        Ok(length)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Drop for ObjectWriter {
    fn drop(&mut self) {
        let mut upload = match self.upload.take() {
            Some(Upload::Empty(empty)) => empty.upload,
            Some(Upload::WithParts(upload)) => upload,
            None => return,
        };
        // If this fails, the parts stay until a lifecycle rule of the bucket removes them.
        let _ = self.bucket.wait(async move { Ok(upload.abort().await?) });
    }
}

impl ObjectReader {
    fn fetch_part(&mut self) -> Result<(), BucketError> {
        let client = Arc::clone(&self.bucket.client);
        let path = self.object.location.clone();
        let end = self.object.size.min(self.position + PART_BYTES as u64);
        let options = GetOptions {
            if_match: self.object.e_tag.clone(),
            range: Some((self.position..end).into()),
            ..GetOptions::default()
        };
        let request = async move { Ok(client.get_opts(&path, options).await?.bytes().await?) };
        (self.part, self.part_start) = (self.bucket.wait(request)?.into(), self.position);
        Ok(())
    }
}

impl Read for ObjectReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.position >= self.object.size {
            return Ok(0);
        }
        if !(self.part_start..self.part_start + self.part.len() as u64).contains(&self.position) {
            self.fetch_part().map_err(io::Error::other)?;
        }
        let read = (&self.part[(self.position - self.part_start) as usize..]).read(buffer)?;
        self.position += read as u64;
        Ok(read)
    }
}

impl Seek for ObjectReader {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::End(offset) => self.object.size.checked_add_signed(offset),
            SeekFrom::Current(offset) => self.position.checked_add_signed(offset),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn part_size_fits_a_large_object_into_the_maximum_number_of_parts() {
        for bytes in [79 << 30, (500 << 30) + 1, 1300 << 30] {
            assert!(part_bytes(bytes) as u64 * MAX_PARTS >= bytes);
        }
        assert_eq!([0, u64::MAX].map(part_bytes), [16 << 20, 137 << 20]);
    }
}
