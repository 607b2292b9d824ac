//! Hashes a request while its handler reads it, to tell a retry from another request with its key.

use std::cell::RefCell;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use actix_web::HttpMessage;
use actix_web::dev::{Payload, ServiceRequest};
use actix_web::error::PayloadError;
use actix_web::web::Bytes;
use futures_util::{Stream, StreamExt};
use gavel_service::requests::Fingerprint;
use parking_lot::Mutex;

use crate::error::{ApiError, Code};

/// How much more than the first body is read. A client that is still sending misses the response.
const SURPLUS_BYTES: u64 = 1 << 20;
/// The longest boundary of a multipart form (RFC 2046, 5.1.1).
const MAX_BOUNDARY_BYTES: usize = 70;

/// A request body that is hashed as it is read. Clones share the position.
#[derive(Clone)]
pub(super) struct HashedBody {
    payload: Rc<RefCell<Payload>>,
    digest: Arc<Mutex<Digest>>,
}

#[derive(Default)]
struct Digest {
    hasher: blake3::Hasher,
    /// The boundary of a form, which is left out because clients choose a new one for a retry.
    boundary: Vec<u8>,
    /// The last bytes, which may begin a boundary.
    undecided: Vec<u8>,
    bytes: u64,
    /// Later bytes are only counted.
    limit: Option<u64>,
    is_whole: bool,
}

impl HashedBody {
    /// Takes the place of a request's body.
    pub(super) fn install(request: &mut ServiceRequest) -> Self {
        let mut digest = Digest::default();
        let line = format!(
            "{} {}?{}\n",
            request.method(),
            request.path(),
            request.query_string()
        );
        digest.hasher.update(line.as_bytes());
        if let Ok(Some(kind)) = request.mime_type()
            && kind.type_() == "multipart"
            && let Some(boundary) = kind.get_param("boundary")
        {
            digest
                .boundary
                .extend(boundary.as_str().bytes().take(MAX_BOUNDARY_BYTES));
        }
        let body = Self {
            payload: Rc::new(RefCell::new(request.take_payload())),
            digest: Arc::new(Mutex::new(digest)),
        };
        request.set_payload(Payload::Stream {
            payload: body.clone().boxed_local(),
        });
        body
    }

    /// Returns a function that describes the request as far as it has been read.
    pub(super) fn fingerprint(&self) -> impl Fn() -> Fingerprint + Send + Sync + use<> {
        let digest = Arc::clone(&self.digest);
        move || digest.lock().fingerprint()
    }

    /// Reads the rest of the body, and checks that the request repeats an earlier one.
    pub(super) async fn check_repeats(mut self, earlier: &Fingerprint) -> Result<(), ApiError> {
        if self.digest.lock().bytes > earlier.body_bytes && !earlier.is_whole {
            // The handler has read more of this body than of the other, so the hashes differ.
            let message = "another request with this Idempotency-Key came first; retry";
            return Err(ApiError::new(Code::Busy, message).retry_after(Duration::from_secs(1)));
        }
        self.digest.lock().limit = Some(earlier.body_bytes);
        let mut received = 0;
        while received <= earlier.body_bytes + SURPLUS_BYTES
            && let Some(piece) = self.next().await
        {
            received += piece.map_err(|error| ApiError::from(&error))?.len() as u64;
        }
        let own = self.digest.lock().fingerprint();
        if own.hash == earlier.hash && (!earlier.is_whole || own == *earlier) {
            return Ok(());
        }
        let message =
            "this Idempotency-Key was used for a request with another method, URL or body";
        Err(ApiError::new(Code::IdempotencyConflict, message))
    }
}

impl Stream for HashedBody {
    type Item = Result<Bytes, PayloadError>;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let mut digest = self.digest.lock();
        if digest.is_whole {
            return Poll::Ready(None);
        }
        let piece = ready!(self.payload.borrow_mut().poll_next_unpin(cx));
        match &piece {
            Some(Ok(bytes)) => digest.update(bytes),
            Some(Err(_)) => {}
            None => digest.finish(),
        }
        Poll::Ready(piece)
    }
}

impl Digest {
    fn update(&mut self, piece: &[u8]) {
        let Some(&first) = self.boundary.first() else {
            return self.hash(piece);
        };
        let joined = [&self.undecided[..], piece].concat();
        let length = self.boundary.len();
        let mut rest = &joined[..];
        while let Some(at) = rest
            .windows(length)
            .position(|it| it[0] == first && it == self.boundary)
        {
            self.hash(&rest[..at]);
            rest = &rest[at + length..];
        }
        let (decided, undecided) = rest.split_at(rest.len().saturating_sub(length - 1));
        self.hash(decided);
        self.undecided = undecided.to_vec();
    }

    fn finish(&mut self) {
        let rest = std::mem::take(&mut self.undecided);
        self.hash(&rest);
        self.is_whole = true;
    }

    fn hash(&mut self, bytes: &[u8]) {
        let remaining = self
            .limit
            .and_then(|it| usize::try_from(it.saturating_sub(self.bytes)).ok());
        self.hasher
            .update(&bytes[..bytes.len().min(remaining.unwrap_or(usize::MAX))]);
        self.bytes += bytes.len() as u64;
    }

    fn fingerprint(&self) -> Fingerprint {
        Fingerprint {
            hash: self.hasher.finalize().to_string(),
            body_bytes: self.bytes,
            is_whole: self.is_whole,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_form(boundary: &str, file: &str, piece_bytes: usize) -> Fingerprint {
        let mut digest = Digest {
            boundary: boundary.into(),
            ..Digest::default()
        };
        for piece in format!("--{boundary}\r\n{file}\r\n--{boundary}--")
            .as_bytes()
            .chunks(piece_bytes)
        {
            digest.update(piece);
        }
        digest.finish();
        digest.fingerprint()
    }

    #[test]
    fn multipart_fingerprint_ignores_boundary_and_chunking() {
        for size in 1..30 {
            assert_eq!(
                of_form("--one", "file", size),
                of_form("another", "file", 99)
            );
            assert_ne!(of_form("--one", "file", size), of_form("--one", "fill", 99));
        }
    }
}
