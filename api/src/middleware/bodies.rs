//! Reads and parses request bodies with bounded memory. Every route reads its body here, except
//! package uploads, which are streamed to disk.
//!
//! **Invariant:** each piece of a body is checked against the route's limit and charged to the
//! shared budget before it is stored. actix's own extractors and its `Decompress` are not used:
//! they inflate all that one read of the socket returns, up to a thousandfold, before any check.

mod budget;

use std::io::{self, Write};
use std::time::Duration;

use actix_web::dev::Payload;
use actix_web::error::{JsonPayloadError, PayloadError};
use actix_web::http::header::{CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, ContentEncoding};
use actix_web::{FromRequest, HttpMessage, HttpRequest, web};
use flate2::write::{GzDecoder, ZlibDecoder};
use futures_util::future::LocalBoxFuture;
use futures_util::{Stream, StreamExt};
use judging::json::{self, JsonError, Parsed};
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::time::timeout;

pub(crate) use self::budget::{BUDGET, Reservation};
use crate::error::{ApiError, Code};

/// The limit for bodies that carry no programs.
const SMALL_BODY: usize = 4 << 10;
/// How long the rest of a rejected body is read. A pause of `DISCARD_PAUSE` ends this early.
const DISCARD_TIMEOUT: Duration = Duration::from_secs(3);
const DISCARD_PAUSE: Duration = Duration::from_millis(250);

/// A decompressed body and its share of the budget.
pub(crate) struct Body {
    pub bytes: Vec<u8>,
    pub(crate) reservation: Reservation,
}

impl Body {
    /// Parses the body as JSON.
    pub(crate) fn json(self) -> Result<(Value, Reservation), ApiError> {
        self.parse(|bytes| json::parse_bounded(bytes, json::BASE_MEMORY_OVERHEAD_BYTES))
    }

    /// Parses the body and frees its bytes. The reservation then covers the parsed value.
    pub(crate) fn parse<T>(
        mut self,
        parse: impl FnOnce(&[u8]) -> Result<Parsed<T>, JsonError>,
    ) -> Result<(T, Reservation), ApiError> {
        let parsed = parse(&self.bytes)?;
        self.reservation.grow(parsed.overhead_bytes)?;
        Ok((parsed.value, self.reservation))
    }
}

/// Extracts a JSON body of at most [`SMALL_BODY`] bytes.
pub(crate) struct Json<T>(pub T);

impl<T: DeserializeOwned> FromRequest for Json<T> {
    type Error = ApiError;
    type Future = LocalBoxFuture<'static, Result<Self, ApiError>>;

    fn from_request(request: &HttpRequest, payload: &mut Payload) -> Self::Future {
        let request = request.clone();
        let payload = payload.take();
        Box::pin(async move {
            let kind = request.mime_type().ok().flatten();
            if !kind.is_some_and(|it| {
                it.subtype() == "json" || it.suffix().is_some_and(|it| it == "json")
            }) {
                return Err(ApiError::wrong_media_type());
            }
            let body = read(&request, payload, SMALL_BODY).await?;
            serde_json::from_slice(&body.bytes)
                .map(Self)
                .map_err(|error| {
                    let path = json::path_of_error::<T>(&body.bytes)
                        .filter(|_| json::parse(&body.bytes).is_ok());
                    ApiError::from(&JsonPayloadError::Deserialize(error))
                        .at_path(&path.unwrap_or_default())
                })
        })
    }
}

/// Returns the `Content-Length`.
pub(crate) fn length(request: &HttpRequest) -> Option<usize> {
    request
        .headers()
        .get(CONTENT_LENGTH)?
        .to_str()
        .ok()?
        .parse()
        .ok()
}

/// Whether the `Content-Length` exceeds a limit, so that the body need not be read.
pub(crate) fn announces_more_than(request: &HttpRequest, max_bytes: u64) -> bool {
    length(request).is_some_and(|length| length as u64 > max_bytes)
}

/// Whether the `Content-Type` is `wanted`, ignoring parameters.
pub(crate) fn is_of_type(request: &HttpRequest, wanted: &str) -> bool {
    let kind = request
        .headers()
        .get(CONTENT_TYPE)
        .and_then(|it| it.to_str().ok()?.split(';').next());
    kind.is_some_and(|it| it.trim().eq_ignore_ascii_case(wanted))
}

/// Reads a body of at most `max` bytes, both as it is sent and decompressed.
pub(crate) async fn read(
    request: &HttpRequest,
    mut payload: impl Stream<Item = Result<web::Bytes, PayloadError>> + Unpin,
    max: usize,
) -> Result<Body, ApiError> {
    let body = gather(request, &mut payload, max).await;
    if body
        .as_ref()
        .is_err_and(|error| error.seconds_to_wait().is_some())
    {
        // Boxed: it is rare, and its timers are large.
        Box::pin(discard(payload)).await;
    }
    body
}

/// Discards the rest of a body while it keeps arriving. Many clients read the response only after
/// they have sent everything, and would see a broken connection in place of `Retry-After`.
async fn discard(mut payload: impl Stream<Item = Result<web::Bytes, PayloadError>> + Unpin) {
    let all = async { while let Ok(Some(Ok(_))) = timeout(DISCARD_PAUSE, payload.next()).await {} };
    timeout(DISCARD_TIMEOUT, all).await.ok();
}

async fn gather(
    request: &HttpRequest,
    payload: &mut (impl Stream<Item = Result<web::Bytes, PayloadError>> + Unpin),
    max: usize,
) -> Result<Body, ApiError> {
    let announced = length(request).unwrap_or(0);
    if announced > max {
        return Err(too_large());
    }
    let body = Body {
        bytes: Vec::new(),
        reservation: BUDGET.reserve(announced)?,
    };
    let mut decoder = Decoder::new(
        request,
        Sink {
            body,
            max_bytes: max,
        },
    );
    let mut received = 0;
    while let Some(chunk) = payload.next().await {
        let chunk = chunk.map_err(|error| ApiError::from(&error))?;
        received += chunk.len();
        if received > max {
            return Err(too_large());
        }
        decoder.write(&chunk).map_err(not_decoded)?;
    }
    Ok(decoder.finish().map_err(not_decoded)?.body)
}

pub(crate) fn too_large() -> ApiError {
    ApiError::from(&PayloadError::Overflow)
}

/// Converts an error from the [`Sink`] or from corrupt compressed data.
fn not_decoded(error: io::Error) -> ApiError {
    let refusal = error.downcast::<ApiError>();
    refusal.unwrap_or_else(|error| ApiError::from(&PayloadError::from(error)))
}

/// Stores decompressed bytes. Its errors wrap an [`ApiError`].
struct Sink {
    body: Body,
    max_bytes: usize,
}

impl Write for Sink {
    fn write(&mut self, piece: &[u8]) -> io::Result<usize> {
        let Body { bytes, reservation } = &mut self.body;
        if bytes.len() + piece.len() > self.max_bytes {
            return Err(io::Error::other(too_large()));
        }
        reservation.grow(piece.len()).map_err(io::Error::other)?;
        bytes.extend_from_slice(piece);
        Ok(piece.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Decodes the `Content-Encoding`, at most 32 KiB of output at a time.
enum Decoder {
    Identity(Sink),
    Gzip(Box<GzDecoder<Sink>>),
    Deflate(Box<ZlibDecoder<Sink>>),
}

impl Decoder {
    fn new(request: &HttpRequest, sink: Sink) -> Self {
        let encoding = request.headers().get(CONTENT_ENCODING);
        match encoding.and_then(|it| it.to_str().ok()?.parse().ok()) {
            Some(ContentEncoding::Gzip) => Self::Gzip(Box::new(GzDecoder::new(sink))),
            Some(ContentEncoding::Deflate) => Self::Deflate(Box::new(ZlibDecoder::new(sink))),
            _ => Self::Identity(sink),
        }
    }

    fn write(&mut self, chunk: &[u8]) -> io::Result<()> {
        match self {
            Self::Identity(sink) => sink.write_all(chunk),
            Self::Gzip(decoder) => decoder.write_all(chunk),
            Self::Deflate(decoder) => decoder.write_all(chunk),
        }
    }

    fn finish(self) -> io::Result<Sink> {
        match self {
            Self::Identity(sink) => Ok(sink),
            Self::Gzip(decoder) => decoder.finish(),
            Self::Deflate(decoder) => decoder.finish(),
        }
    }
}

impl From<JsonError> for ApiError {
    fn from(error: JsonError) -> Self {
        match error {
            JsonError::Malformed(_) => Self::new(
                Code::MalformedJson,
                format!("the body is not JSON: {error}"),
            ),
            JsonError::TooManyValues => Self::new(
                Code::BodyTooLarge,
                format!("the body is too large: {error}"),
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use actix_web::test::TestRequest;
    use flate2::Compression;
    use flate2::write::{GzEncoder, ZlibEncoder};

    use super::*;

    /// Reads `sent` in pieces of seven bytes with a limit of 1000.
    async fn check(encoding: &str, sent: &[u8]) -> Result<Vec<u8>, &'static str> {
        let request = TestRequest::post().insert_header((CONTENT_ENCODING, encoding));
        let pieces = sent.chunks(7).map(web::Bytes::copy_from_slice).map(Ok);
        let pieces = futures_util::stream::iter(pieces);
        let body = read(&request.to_http_request(), pieces, 1000).await;
        body.map(|body| body.bytes).map_err(|error| error.code())
    }

    #[actix_web::test]
    async fn the_limit_applies_to_the_decompressed_size() {
        for size in [1000, 1001, 100_000] {
            let plain = vec![b'x'; size];
            let mut gzip = GzEncoder::new(Vec::new(), Compression::default());
            let mut zlib = ZlibEncoder::new(Vec::new(), Compression::default());
            gzip.write_all(&plain).unwrap();
            zlib.write_all(&plain).unwrap();
            let expected = (size == 1000)
                .then(|| plain.clone())
                .ok_or("body_too_large");
            assert_eq!(check("gzip", &gzip.finish().unwrap()).await, expected);
            assert_eq!(check("deflate", &zlib.finish().unwrap()).await, expected);
            assert_eq!(check("identity", &plain).await, expected);
        }
        assert_eq!(
            check("gzip", b"this is not gzip").await,
            Err("invalid_request")
        );
    }
}
