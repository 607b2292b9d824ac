//! Uploads with or without checksums, as the bucket wants. One with Object Lock requires them, and
//! some compatible stores refuse them.
//!
//! **Invariant**: checksums are sent only after the bucket has asked for them.

use std::error::Error;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use object_store::aws::{AmazonS3, AmazonS3Builder, Checksum};
use object_store::path::Path;
use object_store::{MultipartUpload, ObjectStoreExt, PutPayload, Result, RetryError};

pub(super) struct Uploader {
    plain: Arc<AmazonS3>,
    with_checksums: AmazonS3,
    /// Whether the bucket has accepted an upload only with checksums.
    needs_checksums: AtomicBool,
}

/// A multipart upload that has no part yet. Whether its parts have checksums is already fixed.
pub(super) struct EmptyUpload {
    pub(super) upload: Box<dyn MultipartUpload>,
    path: Path,
    has_checksums: bool,
}

impl Uploader {
    /// `builder` has the settings of `plain`.
    pub(super) fn new(plain: Arc<AmazonS3>, builder: AmazonS3Builder) -> Result<Self> {
        Ok(Self {
            plain,
            with_checksums: builder.with_checksum_algorithm(Checksum::SHA256).build()?,
            needs_checksums: AtomicBool::new(false),
        })
    }

    /// Uploads a whole object.
    pub(super) async fn put(&self, path: &Path, content: PutPayload) -> Result<()> {
        if !self.needs_checksums.load(Ordering::Relaxed) {
            match self.plain.put(path, content.clone()).await {
                Err(error) if asks_for_checksum(&error) => {}
                other => return other.map(drop),
            }
        }
        self.with_checksums.put(path, content).await?;
        self.needs_checksums.store(true, Ordering::Relaxed);
        Ok(())
    }

    /// Starts a multipart upload.
    pub(super) async fn start(&self, path: Path) -> Result<EmptyUpload> {
        let has_checksums = self.needs_checksums.load(Ordering::Relaxed);
        let upload = match has_checksums {
            true => self.with_checksums.put_multipart(&path).await?,
            false => self.plain.put_multipart(&path).await?,
        };
        Ok(EmptyUpload {
            upload,
            path,
            has_checksums,
        })
    }

    /// Sends the first part, and returns the upload that has it. That is a new one if the bucket
    /// asks for checksums.
    pub(super) async fn put_first_part(
        &self,
        empty: EmptyUpload,
        part: PutPayload,
    ) -> Result<Box<dyn MultipartUpload>> {
        match put_part(empty.upload, part.clone()).await {
            Err(error) if !empty.has_checksums && asks_for_checksum(&error) => {}
            other => return other,
        }
        let upload = self.with_checksums.put_multipart(&empty.path).await?;
        let upload = put_part(upload, part).await?;
        self.needs_checksums.store(true, Ordering::Relaxed);
        Ok(upload)
    }
}

/// Sends the next part, and aborts the upload if that fails.
pub(super) async fn put_part(
    mut upload: Box<dyn MultipartUpload>,
    part: PutPayload,
) -> Result<Box<dyn MultipartUpload>> {
    if let Err(error) = upload.put_part(part).await {
        let _ = upload.abort().await;
        return Err(error);
    }
    Ok(upload)
}

/// Amazon S3 responds with `InvalidRequest` and names both headers. Others use `MissingContentMD5`.
fn asks_for_checksum(error: &object_store::Error) -> bool {
    let mut causes = std::iter::successors(error.source(), |&cause| cause.source());
    let Some(refusal) = causes.find_map(|cause| cause.downcast_ref::<RetryError>()) else {
        return false;
    };
    let body = refusal.body().unwrap_or_default().to_ascii_lowercase();
    refusal.status() == Some(reqwest::StatusCode::BAD_REQUEST)
        && (body.contains("checksum") || body.contains("md5"))
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Read, Write};
    use std::net::{TcpListener, TcpStream};
    use std::sync::mpsc;
    use std::time::Duration;

    use crate::bucket::{Bucket, Credentials, Endpoint};

    const LOCKED: &str = "<Error><Code>InvalidRequest</Code><Message>Content-MD5 OR \
        x-amz-checksum- HTTP header is required for Put Part requests with Object Lock \
        parameters</Message></Error>";

    /// Answers one request. Logs its method, a `+` if it has a checksum header, and the status.
    /// A bucket that is not locked refuses such headers.
    fn respond(stream: &TcpStream, is_locked: bool, log: &mpsc::Sender<String>) {
        let mut reader = BufReader::new(stream);
        let lines = reader.by_ref().lines().map(Result::unwrap);
        let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
        let length = head
            .iter()
            .find_map(|it| it.strip_prefix("content-length: "));
        let mut content = vec![0; length.map_or(0, |it| it.parse().unwrap())];
        reader.read_exact(&mut content).unwrap();
        let method = head[0].split(' ').next().unwrap();
        let has_checksum = head.iter().any(|it| it.starts_with("x-amz-checksum-"));
        let (status, body) = match (method, is_locked, has_checksum) {
            ("PUT", true, false) => (400, LOCKED),
            (_, false, true) => (501, "<Error><Code>NotImplemented</Code></Error>"),
            _ => (200, "<Result><UploadId>1</UploadId><ETag>1</ETag></Result>"),
        };
        let mark = if has_checksum { "+" } else { "" };
        log.send(format!("{method}{mark} {status}")).unwrap();
        let response = format!(
            "HTTP/1.1 {status} -\r\nETag: 1\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        );
        reader.into_inner().write_all(response.as_bytes()).unwrap();
    }

    /// Runs `upload` against a mock on loopback, and compares the requests that it made.
    fn check(is_locked: bool, upload: fn(&Bucket), expected: &str) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let secret = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&secret, "only-for-this-test").unwrap();
        let endpoint = Endpoint {
            url: format!("http://{}", listener.local_addr().unwrap()),
            region: "test".to_owned(),
            virtual_hosted: false,
            credentials: Credentials::Key {
                id: "test".to_owned(),
                secret_file: secret.path().to_owned(),
                session_token_file: None,
            },
            timeout: Duration::from_secs(60),
        };
        let (log, requests) = mpsc::channel();
        std::thread::spawn(move || {
            for stream in listener.incoming() {
                respond(&stream.unwrap(), is_locked, &log);
            }
        });
        upload(&Bucket::new(&endpoint, "b").unwrap());
        assert_eq!(Vec::from_iter(requests.try_iter()).join(", "), expected);
    }

    fn put_twice(bucket: &Bucket) {
        for key in ["a", "b"] {
            bucket.put_all(vec![(key.to_owned(), vec![1])]).unwrap();
        }
    }

    fn write_two_parts_and_put(bucket: &Bucket) {
        let mut writer = bucket.writer("a", 0).unwrap();
        writer.write_all(&vec![1; (16 << 20) + 1]).unwrap();
        writer.finish().unwrap();
        bucket.put_all(vec![("b".to_owned(), vec![1])]).unwrap();
    }

    #[test]
    fn bucket_with_object_lock_gets_checksums_after_one_refusal() {
        check(true, put_twice, "PUT 400, PUT+ 200, PUT+ 200");
        check(
            true,
            write_two_parts_and_put,
            "POST 200, PUT 400, DELETE 200, POST+ 200, PUT+ 200, PUT+ 200, POST 200, PUT+ 200",
        );
    }

    #[test]
    fn store_that_refuses_checksums_gets_none() {
        check(false, put_twice, "PUT 200, PUT 200");
        check(
            false,
            write_two_parts_and_put,
            "POST 200, PUT 200, PUT 200, POST 200, PUT 200",
        );
    }
}
