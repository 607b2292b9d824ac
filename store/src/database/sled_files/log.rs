//! sled's log: the file `db`, which consists of numbered segments of checksummed messages.
//!
//! Segments are reused, so their order in the file differs from their order in the log. A position
//! in the log is the segment's number times [`SEGMENT_BYTES`] plus the offset in the segment.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// The size of a segment.
pub(crate) const SEGMENT_BYTES: u64 = 512 * 1024;
const SEGMENT: usize = SEGMENT_BYTES as usize;
const SEGMENT_HEADER: usize = 20;
/// The longest message header. No message starts closer than this to the end of a segment.
const MESSAGE_HEADER: usize = 32;
/// The unit in which a disk fails to read.
const BLOCK: usize = 4096;
/// The reflected generator polynomial of CRC-32.
const POLYNOMIAL: u32 = 0xEDB8_8320;

/// What a message does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// Replaces a page. A large one is a blob: the message names a file in `blobs/`.
    Node { is_blob: bool },
    /// Changes one row of a page.
    Link { is_blob: bool },
    /// Replaces one of sled's own pages, which have no rows.
    Meta { is_blob: bool },
    /// Frees a page.
    Free,
    /// Pads the rest of the segment.
    Padding,
    /// Changes no page.
    Other,
}

impl Kind {
    fn of(byte: u8) -> Option<Self> {
        Some(match byte {
            2 => Self::Padding,
            4 => Self::Free,
            5..=7 => Self::Meta { is_blob: byte == 7 },
            8 | 9 => Self::Node { is_blob: byte == 9 },
            10 | 11 => Self::Link {
                is_blob: byte == 11,
            },
            1 | 3 => Self::Other,
            _ => return None,
        })
    }
}

/// One message of a segment.
#[derive(Clone, Debug)]
pub(super) struct Message {
    pub(super) kind: Kind,
    pub(super) page: u64,
    segment: u64,
    /// Where its header starts in the segment.
    pub(super) start: usize,
    pub(super) body: Range<usize>,
    pub(super) state: State,
}

/// Whether a message matches its checksum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    Intact,
    /// One bit was wrong, and [`Contents::bytes`] has the corrected message.
    Corrected,
    /// Only its header is plausible.
    Unreadable,
}

/// What a segment holds.
pub(crate) struct Contents {
    pub(crate) bytes: Vec<u8>,
    pub(super) messages: Vec<Message>,
    /// The first offset without an intact message, where sled stops reading the segment.
    pub(crate) first_flaw: Option<usize>,
    /// Whether something unreadable is followed by a readable message.
    pub(super) has_gap: bool,
    /// Whether the messages end before the segment does.
    pub(super) is_cut_short: bool,
}

impl Contents {
    /// Whether a message at or after this offset can be read.
    pub(crate) fn has_message_from(&self, offset: usize) -> bool {
        let mut messages = self.messages.iter();
        messages.any(|message| message.start >= offset && message.state != State::Unreadable)
    }
}

/// Where a segment is.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Segment {
    pub(crate) offset: u64,
    /// False if its header is damaged. sled ignores such a segment.
    pub(crate) has_header: bool,
}

/// The segments of a database.
pub(crate) struct Log {
    dir: PathBuf,
    file: Option<File>,
    /// The size of the file.
    pub(crate) bytes: u64,
    /// The segments by their numbers.
    pub(crate) segments: BTreeMap<u64, Segment>,
    /// The highest position that a segment header declares to be on disk.
    pub(crate) stable: u64,
    /// The offsets of the parts of the file that belong to no segment.
    pub(crate) blank_segments: Vec<u64>,
}

impl Log {
    /// Reads the segment headers of the database in `dir`. A missing file is an empty log.
    pub(crate) fn open(dir: &Path) -> io::Result<Self> {
        let file = match File::open(dir.join("db")) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            file => Some(file?),
        };
        let metadata = file.as_ref().map(File::metadata).transpose()?;
        let mut log = Self {
            dir: dir.to_owned(),
            file,
            bytes: metadata.map_or(0, |metadata| metadata.len()),
            segments: BTreeMap::new(),
            stable: 0,
            blank_segments: Vec::new(),
        };
        for offset in (0..log.bytes).step_by(SEGMENT) {
            let header = segment_header(&log.read(offset, SEGMENT_HEADER)?);
            let segment = Segment {
                offset,
                has_header: header.is_some(),
            };
            if let Some((position, stable)) = header {
                log.stable = log.stable.max(stable);
                log.segments.insert(position / SEGMENT_BYTES, segment);
                continue;
            }
            // Each message repeats the number of its segment.
            let bytes = log.read(offset, SEGMENT)?;
            match (SEGMENT_HEADER..used(&bytes)).find_map(|at| intact(&bytes, at, None)) {
                Some(message) => drop(log.segments.entry(message.segment).or_insert(segment)),
                None => log.blank_segments.push(offset),
            }
        }
        Ok(log)
    }

    /// The segments that overlap a range of positions, with their numbers.
    pub(super) fn segments_in(
        &self,
        range: &Range<u64>,
    ) -> impl Iterator<Item = (u64, Segment)> + use<'_> {
        let end = range.end.div_ceil(SEGMENT_BYTES);
        let later = self.segments.range(range.start / SEGMENT_BYTES..);
        let later = later.map(|(number, segment)| (*number, *segment));
        later.take_while(move |(number, _)| *number < end)
    }

    /// Reads a segment, and continues after damaged messages.
    pub(crate) fn contents(&self, number: u64, at: Segment) -> io::Result<Contents> {
        let mut bytes = self.read(at.offset, SEGMENT)?;
        let mut first_flaw = (!at.has_header).then_some(0);
        let mut messages = Vec::new();
        let mut at = SEGMENT_HEADER;
        let mut has_gap = false;
        let mut is_cut_short = false;
        while at <= SEGMENT - MESSAGE_HEADER {
            let next = intact(&bytes, at, Some(number)).or_else(|| {
                first_flaw.get_or_insert(at);
                correct_one_bit(&mut bytes, at, number).or_else(|| {
                    let damaged = header(&bytes, at).filter(|message| message.segment == number);
                    let declared_end = damaged.as_ref().map(|message| message.body.end);
                    messages.extend(damaged);
                    let mut starts = declared_end.into_iter().chain(at + 1..used(&bytes));
                    starts.find_map(|start| intact(&bytes, start, Some(number)))
                })
            });
            has_gap |= next.as_ref().is_some_and(|next| next.start > at);
            is_cut_short = next.is_none();
            let Some(message) = next.filter(|next| next.kind != Kind::Padding) else {
                break;
            };
            at = message.body.end;
            messages.push(message);
        }
        Ok(Contents {
            bytes,
            messages,
            first_flaw,
            has_gap,
            is_cut_short,
        })
    }

    /// Whether a running sled has overwritten a segment, or cut it off, since the log was opened.
    pub(super) fn is_reused(&self, number: u64, segment: Segment) -> io::Result<bool> {
        let bytes = self.read(segment.offset, SEGMENT_HEADER)?;
        let is_other = |(position, _)| position != number * SEGMENT_BYTES;
        Ok(bytes.is_empty() || segment_header(&bytes).is_some_and(is_other))
    }

    /// Reads up to `length` bytes of the file. Blocks that the disk cannot read become zeros.
    pub(super) fn read(&self, offset: u64, length: usize) -> io::Result<Vec<u8>> {
        let available = usize::try_from(self.bytes.saturating_sub(offset)).unwrap_or(usize::MAX);
        let mut bytes = vec![0; length.min(available)];
        let Some(file) = &self.file else {
            return Ok(bytes);
        };
        let is_bad_block = |error: &io::Error| error.raw_os_error() == Some(BAD_BLOCK);
        match file.read_exact_at(&mut bytes, offset) {
            Err(error) if is_bad_block(&error) => {
                for (block, at) in bytes.chunks_mut(BLOCK).zip((offset..).step_by(BLOCK)) {
                    if file.read_exact_at(block, at).is_err() {
                        block.fill(0);
                    }
                }
            }
            // A running sled cuts free segments off the end of its file.
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => bytes.clear(),
            result => result?,
        }
        Ok(bytes)
    }

    /// The content of the blob that a message body names.
    pub(super) fn blob(&self, pointer: &[u8]) -> io::Result<Vec<u8>> {
        let name = pointer.try_into().map(i64::from_le_bytes);
        let name = name.map_err(|_| io::ErrorKind::InvalidData)?;
        let mut bytes = fs::read(self.dir.join("blobs").join(name.to_string()))?;
        // A checksum and the kind of the message precede the content.
        if bytes.len() < 5 || crc32fast::hash(&bytes[4..]).to_le_bytes() != bytes[..4] {
            return Err(io::ErrorKind::InvalidData.into());
        }
        Ok(bytes.split_off(5))
    }
}

const BAD_BLOCK: i32 = rustix::io::Errno::IO.raw_os_error();

/// Whether a segment with an intact header begins at this offset of the file.
pub(crate) fn has_segment_header(file: &File, offset: u64) -> io::Result<bool> {
    let mut bytes = [0; SEGMENT_HEADER];
    match file.read_exact_at(&mut bytes, offset) {
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(false),
        read => read.map(|()| segment_header(&bytes).is_some()),
    }
}

/// The length of a segment without the blocks of zeros at its end, in which no message starts.
fn used(bytes: &[u8]) -> usize {
    let last = bytes
        .chunks(BLOCK)
        .rposition(|block| block != &[0; BLOCK][..block.len()]);
    last.map_or(0, |last| bytes.len().min((last + 1) * BLOCK))
}

/// The position of a segment and the stable position that its header declares.
fn segment_header(bytes: &[u8]) -> Option<(u64, u64)> {
    let (checksum, fields) = bytes.split_first_chunk()?;
    if u32::from_le_bytes(*checksum) != !crc32fast::hash(fields) {
        return None;
    }
    let field = |bytes: &[u8; 8]| u64::try_from(i64::from_le_bytes(*bytes) ^ i64::MAX).unwrap_or(0);
    Some((field(fields.first_chunk()?), field(fields.last_chunk()?)))
}

/// Parses a message header without verifying the checksum.
fn header(bytes: &[u8], start: usize) -> Option<Message> {
    let kind = Kind::of(*bytes.get(start + 4)?)?;
    let mut rest = &bytes[start + 5..];
    let length = usize::try_from(varint(&mut rest)?).ok()?;
    let segment = varint(&mut rest)?;
    let page = varint(&mut rest)?;
    let body = bytes.len() - rest.len();
    (length <= rest.len()).then(|| Message {
        kind,
        page,
        segment,
        start,
        body: body..body + length,
        state: State::Unreadable,
    })
}

/// The message at this offset, if it matches its checksum and belongs to the segment.
fn intact(bytes: &[u8], start: usize, segment: Option<u64>) -> Option<Message> {
    let message =
        header(bytes, start).filter(|message| segment.is_none_or(|own| own == message.segment))?;
    (checksum_difference(bytes, &message) == 0).then_some(Message {
        state: State::Intact,
        ..message
    })
}

/// The stored checksum XOR the computed one, which covers the body and then the header.
fn checksum_difference(bytes: &[u8], message: &Message) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&bytes[message.body.clone()]);
    hasher.update(&bytes[message.start + 4..message.body.start]);
    let stored = bytes[message.start..].first_chunk().copied();
    u32::from_le_bytes(stored.unwrap_or_default()) ^ !hasher.finalize()
}

/// Corrects the message at `start` in place if exactly one of its bits is wrong.
fn correct_one_bit(bytes: &mut [u8], start: usize, segment: u64) -> Option<Message> {
    let in_body = header(bytes, start).and_then(|message| wrong_bit_in_body(bytes, &message));
    let in_header = start * 8..(start + MESSAGE_HEADER).min(bytes.len()) * 8;
    in_body.into_iter().chain(in_header).find_map(|bit| {
        bytes[bit / 8] ^= 1 << (bit % 8);
        let Some(message) = intact(bytes, start, Some(segment)) else {
            bytes[bit / 8] ^= 1 << (bit % 8);
            return None;
        };
        Some(Message {
            state: State::Corrected,
            ..message
        })
    })
}

/// A CRC is linear: the difference that one wrong bit causes depends only on the bit's distance
/// from the end of the checksummed data.
fn wrong_bit_in_body(bytes: &[u8], message: &Message) -> Option<usize> {
    let difference = checksum_difference(bytes, message);
    let step = |crc: &u32| Some((crc >> 1) ^ if crc & 1 == 1 { POLYNOMIAL } else { 0 });
    let header_bits = (message.body.start - message.start - 4) * 8;
    let differences = std::iter::successors(Some(POLYNOMIAL), step).skip(header_bits);
    let bits = (message.body.start * 8..message.body.end * 8).rev();
    let found = bits
        .zip(differences)
        .find(|(_, candidate)| *candidate == difference);
    found.map(|(bit, _)| bit)
}

/// Reads one of sled's variable-length integers.
pub(super) fn varint(rest: &mut &[u8]) -> Option<u64> {
    let first = *rest.split_off_first()?;
    let mut next = || rest.split_off_first().map(|byte| u64::from(*byte));
    match first {
        0..=240 => Some(first.into()),
        241..=248 => Some(240 + 256 * u64::from(first - 241) + next()?),
        249 => Some(2288 + 256 * next()? + next()?),
        _ => (0..first - 247).try_fold(0, |value, byte| Some(value | next()? << (8 * byte))),
    }
}

/// Appends one of sled's variable-length integers.
pub(super) fn push_varint(out: &mut Vec<u8>, value: u64) {
    let low_bytes = |number: u64| (number as u16).to_be_bytes();
    match value {
        0..=240 => out.push(value as u8),
        241..=2287 => out.extend(low_bytes(value - 240 + (241 << 8))),
        2288..=67823 => {
            out.push(249);
            out.extend(low_bytes(value - 2288));
        }
        _ => {
            let length = 8 - value.leading_zeros() as usize / 8;
            out.push(247 + length as u8);
            out.extend_from_slice(&value.to_le_bytes()[..length]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_are_read_back_at_the_limits_of_each_length() {
        let limits = [240, 2287, 67823].into_iter();
        let limits = limits.chain((3..8).map(|bytes| (1 << (8 * bytes)) - 1));
        for (length, limit) in (1..).zip(limits) {
            for (value, length) in [(limit, length), (limit + 1, length + 1)] {
                let mut bytes = Vec::new();
                push_varint(&mut bytes, value);
                assert_eq!(bytes.len(), length, "{value}");
                assert_eq!(varint(&mut &bytes[..]), Some(value));
            }
        }
    }
}
