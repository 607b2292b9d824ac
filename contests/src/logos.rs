//! The logos of teams. Only raster images are accepted, because SVG can contain scripts.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use judging::ids::ContentHash;
use serde::{Deserialize, Serialize};

/// The largest image. In base64, it fits into one record.
pub const MAX_BYTES: usize = 47 << 10;
/// The most different logos of one contest.
pub const MAX_LOGOS: usize = 1000;
/// A small file can describe an image that exhausts a browser's memory.
const MAX_PIXELS: u32 = 2048;

/// An image whose type and size were checked. This is the value of its record.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Logo {
    /// `image/png`, `image/jpeg` or `image/webp`.
    pub media_type: String,
    base64: String,
}

impl Logo {
    /// Checks an image. Its content decides its type.
    ///
    /// # Errors
    /// Returns the rule that it breaks.
    pub fn new(bytes: &[u8]) -> Result<Self, String> {
        if bytes.len() > MAX_BYTES {
            return Err(format!("a logo may have at most {} KiB", MAX_BYTES >> 10));
        }
        let (media_type, size) = describe(bytes).ok_or("a logo must be PNG, JPEG or WebP")?;
        if !size.iter().all(|side| (1..=MAX_PIXELS).contains(side)) {
            return Err(format!(
                "a logo may have at most {MAX_PIXELS} pixels on each side"
            ));
        }
        Ok(Self {
            media_type: media_type.to_owned(),
            base64: STANDARD.encode(bytes),
        })
    }

    /// Returns the text that identifies the image.
    #[must_use]
    pub fn hash(&self) -> String {
        format!(
            "{:.24}",
            ContentHash::of(self.base64.as_bytes()).to_string()
        )
    }

    /// Returns the width and the height in pixels.
    #[must_use]
    pub fn size(&self) -> Option<[u32; 2]> {
        describe(&self.bytes()).map(|(_, size)| size)
    }

    /// Returns the image.
    #[must_use]
    pub fn bytes(&self) -> Vec<u8> {
        STANDARD.decode(&self.base64).unwrap_or_default()
    }
}

/// Returns the media type, width and height from the header of an image.
fn describe(bytes: &[u8]) -> Option<(&'static str, [u32; 2])> {
    if bytes.starts_with(b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR") {
        return Some(("image/png", [big(bytes, 16, 4)?, big(bytes, 20, 4)?]));
    }
    if bytes.starts_with(b"\xff\xd8") {
        return Some(("image/jpeg", jpeg_size(bytes)?));
    }
    let little =
        |at, length: usize| Some(big(bytes, at, length)?.swap_bytes() >> (32 - 8 * length));
    let size = match bytes.strip_prefix(b"RIFF")?.get(4..12)? {
        b"WEBPVP8 " => [little(26, 2)? & 0x3fff, little(28, 2)? & 0x3fff],
        b"WEBPVP8L" => [little(21, 4)?, little(21, 4)? >> 14].map(|it| (it & 0x3fff) + 1),
        b"WEBPVP8X" => [little(24, 3)? + 1, little(27, 3)? + 1],
        _ => return None,
    };
    Some(("image/webp", size))
}

/// Skips segments up to the frame header (ITU T.81, table B.1).
fn jpeg_size(bytes: &[u8]) -> Option<[u32; 2]> {
    let mut at = 2;
    loop {
        match big(bytes, at, 2)? {
            0xffff => at += 1,
            0xffc0..=0xffc2 => return Some([big(bytes, at + 7, 2)?, big(bytes, at + 5, 2)?]),
            0xff00.. => at += 2 + big(bytes, at + 2, 2)? as usize,
            _ => return None,
        }
    }
}

/// Reads a big-endian number of at most four bytes.
fn big(bytes: &[u8], at: usize, length: usize) -> Option<u32> {
    let digits = bytes.get(at..at + length)?.iter();
    Some(digits.fold(0, |sum, byte| sum << 8 | u32::from(*byte)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(bytes: &[u8], expected: Result<&str, &str>) {
        match (Logo::new(bytes), expected) {
            (Ok(logo), Ok(media_type)) => {
                assert_eq!((&*logo.media_type, &*logo.bytes()), (media_type, bytes));
                let record = serde_json::to_string(&logo).unwrap();
                assert!(record.len() + 100 < judging::records::MAX_RECORD_TOTAL_BYTES);
            }
            (Err(rule), Err(word)) => assert!(rule.contains(word), "{rule}"),
            (found, _) => panic!("{found:?}"),
        }
    }

    #[test]
    fn only_small_raster_images_are_logos() {
        let mut png = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\0\x40\0\0\x08\0".to_vec();
        png.resize(MAX_BYTES, 0);
        check(&png, Ok("image/png"));
        check(&[&png[..], b"x"].concat(), Err("47 KiB"));
        png[23] = 1;
        check(&png, Err("pixels"));
        check(
            b"\xff\xd8\xff\xe0\0\x03x\xff\xc0\0\x11\x08\0\x10\0\x10",
            Ok("image/jpeg"),
        );
        // Any marker may follow fill bytes.
        check(
            b"\xff\xd8\xff\xff\xc0\0\x11\x08\0\x10\0\x10",
            Ok("image/jpeg"),
        );
        check(b"\xff\xd8\xff\xc2\0\x11\x08\x10\0\0\x10", Err("pixels"));
        check(
            b"RIFF\0\0\0\0WEBPVP8L\0\0\0\0\x2f\xff\xc7\xff\x01",
            Ok("image/webp"),
        );
        check(
            b"RIFF\0\0\0\0WEBPVP8X\0\0\0\0\0\0\0\0\0\x08\0\0\0\0",
            Err("pixels"),
        );
        check(b"<svg onload='alert(1)'/>", Err("PNG"));
        check(b"\xff\xd8\xff", Err("PNG"));
    }
}
