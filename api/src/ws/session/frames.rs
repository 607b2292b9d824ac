//! Refuses a WebSocket frame that is too large as soon as its header arrives.
//!
//! actix buffers a whole frame, whatever length it announces, before it checks the length.

use actix_web::error::PayloadError;
use actix_web::web::Bytes;
use actix_web_actors::ws::ProtocolError;
use futures_util::{Stream, StreamExt, future};

/// Passes the bytes of a WebSocket on. At the header of a frame of more than `max` bytes it
/// yields an error that [`is_overflow`] recognises, and ends.
pub(crate) fn limited(
    bytes: impl Stream<Item = Result<Bytes, PayloadError>>,
    max: usize,
) -> impl Stream<Item = Result<Bytes, PayloadError>> {
    bytes.scan(Some(Position::default()), move |state, chunk| {
        let Some(position) = state else {
            return future::ready(None);
        };
        if chunk.as_ref().is_ok_and(|it| !position.advance(it, max)) {
            *state = None;
            return future::ready(Some(Err(PayloadError::Overflow)));
        }
        future::ready(Some(chunk))
    })
}

/// Whether a frame was too large. actix keeps only the text of an error of the stream.
pub(super) fn is_overflow(error: &ProtocolError) -> bool {
    match error {
        ProtocolError::Io(error) => error.to_string() == PayloadError::Overflow.to_string(),
        other => matches!(other, ProtocolError::Overflow),
    }
}

/// A position in a sequence of frames (RFC 6455, 5.2).
#[derive(Default)]
struct Position {
    /// The bytes of the next header so far, without its masking key.
    header: [u8; 10],
    header_bytes: usize,
    /// Bytes until the next header.
    rest: usize,
}

impl Position {
    /// Moves past `chunk`. Returns false if a frame in it has more than `max` bytes.
    fn advance(&mut self, mut chunk: &[u8], max: usize) -> bool {
        loop {
            let skipped = self.rest.min(chunk.len());
            self.rest -= skipped;
            let Some((byte, after)) = chunk[skipped..].split_first() else {
                return true;
            };
            chunk = after;
            self.header[self.header_bytes] = *byte;
            self.header_bytes += 1;
            let Some(length) = self.length() else {
                continue;
            };
            if length > max as u64 {
                return false;
            }
            let key_bytes = if self.header[1] & 0x80 == 0 { 0 } else { 4 };
            (self.rest, self.header_bytes) = ((length as usize).saturating_add(key_bytes), 0);
        }
    }

    /// The length of the payload, once the header has it.
    fn length(&self) -> Option<u64> {
        let [_, second, extended @ ..] = &self.header[..self.header_bytes] else {
            return None;
        };
        match second & 0x7f {
            126 => Some(u16::from_be_bytes(extended.try_into().ok()?).into()),
            127 => Some(u64::from_be_bytes(extended.try_into().ok()?)),
            short => Some(short.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use actix_http::ws::{OpCode, Parser};
    use actix_web::web::BytesMut;

    use super::*;

    #[test]
    fn frame_size_limit_is_enforced_however_the_frames_are_split() {
        let mut frames = BytesMut::new();
        for length in [0, 125, 126, 65_535, 70_000, 1] {
            Parser::write_message(&mut frames, vec![0xff; length], OpCode::Text, true, true);
        }
        for size in [1, 3, 1000, frames.len()] {
            for (max, expected) in [(70_000, true), (69_999, false)] {
                let mut position = Position::default();
                let passes = frames.chunks(size).all(|it| position.advance(it, max));
                assert_eq!(passes, expected, "pieces of {size}, limit {max}");
            }
        }
    }
}
