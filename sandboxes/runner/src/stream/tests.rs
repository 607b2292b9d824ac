//! Tests of frames over a byte stream.

use std::assert_matches;
use std::os::fd::AsFd;

use super::*;
use crate::protocol::Request;

fn file(bytes: &[u8], executable: bool) -> File {
    let mut file = memory_file().unwrap();
    file.write_all(bytes).unwrap();
    File::from(seal(file, executable).unwrap())
}

fn enclosed(file: &File) -> AttachedFile<'_> {
    AttachedFile {
        file: file.as_fd(),
        max_bytes: u64::MAX,
    }
}

fn wire(outgoing: &mut WriteQueue) -> Vec<u8> {
    let mut wire = Vec::new();
    while !outgoing.is_empty() {
        // Use odd chunk sizes, as with partial writes to a full pipe.
        let chunk = outgoing.next_chunk().unwrap();
        let now = chunk.len().min(7919);
        wire.extend_from_slice(&chunk[..now]);
        outgoing.advance(now);
    }
    wire
}

fn content(fd: &OwnedFd) -> (Vec<u8>, bool) {
    let file = File::from(fd.try_clone().unwrap());
    let metadata = file.metadata().unwrap();
    let mut bytes = vec![0; usize::try_from(metadata.len()).unwrap()];
    file.read_exact_at(&mut bytes, 0).unwrap();
    (bytes, metadata.mode() & 0o111 != 0)
}

/// The decoded frames and files do not depend on how the stream is split.
#[test]
fn frames_and_files_round_trip_however_the_stream_is_split() {
    let large: Vec<u8> = (0..700_001_u32).map(|number| number as u8).collect();
    let files = [file(b"", false), file(&large, true), file(b"small", false)];
    let mut outgoing = WriteQueue::default();
    let place = Request::Cancel { through: 7 };
    outgoing
        .push(&place, &files.each_ref().map(enclosed))
        .unwrap();
    outgoing.push(&Request::Cancel { through: 8 }, &[]).unwrap();
    assert!(outgoing.len() > 700_000);
    let wire = wire(&mut outgoing);
    assert_eq!(outgoing.len(), 0);
    for piece in [1, 3, 1000, 1 << 20] {
        let mut incoming = FrameDecoder::default();
        let mut messages = Vec::new();
        for bytes in wire.chunks(piece) {
            incoming.feed(bytes).unwrap();
            while let Some(message) = incoming.next_message::<Request>().unwrap() {
                messages.push(message);
            }
        }
        let [(first, files), (second, none)] = messages.as_slice() else {
            panic!("{} messages", messages.len());
        };
        assert_matches!(first, Request::Cancel { through: 7 });
        assert_matches!(second, Request::Cancel { through: 8 });
        assert!(none.is_empty());
        let contents: Vec<_> = files.iter().map(content).collect();
        let expected = [
            (Vec::new(), false),
            (large.clone(), true),
            (b"small".to_vec(), false),
        ];
        assert_eq!(contents, expected);
    }
}

#[test]
fn oversized_frames_are_refused_from_their_header() {
    let mut incoming = FrameDecoder::default();
    incoming.set_max_bytes(1000);
    let mut outgoing = WriteQueue::default();
    let files = [file(&[7; 600], false), file(&[7; 600], false)];
    outgoing
        .push(
            &Request::Cancel { through: 1 },
            &files.each_ref().map(enclosed),
        )
        .unwrap();
    let error = incoming.feed(&wire(&mut outgoing)).unwrap_err();
    assert_eq!(error.to_string(), "an attachment is larger than agreed");
    assert!(FrameDecoder::default().feed(&[0, 0, 0, 5, 0]).is_err());
}

#[test]
fn file_that_shrinks_while_being_sent_is_an_error() {
    let shrinking = memory_file().unwrap();
    shrinking.set_len(1 << 20).unwrap();
    let mut outgoing = WriteQueue::default();
    outgoing
        .push(&Request::Cancel { through: 1 }, &[enclosed(&shrinking)])
        .unwrap();
    shrinking.set_len(10).unwrap();
    let frame = outgoing.next_chunk().unwrap().len();
    outgoing.advance(frame);
    assert_eq!(
        outgoing.next_chunk().unwrap_err().kind(),
        ErrorKind::UnexpectedEof
    );
}

#[test]
fn garbage_is_an_error_and_never_a_panic() {
    let mut state = 1_u64;
    for _ in 0..300 {
        let mut incoming = FrameDecoder::default();
        incoming.set_max_bytes(1 << 20);
        let mut bytes: Vec<u8> = (0..300)
            .map(|_| {
                state = state
                    .wrapping_mul(6_364_136_223_846_793_005)
                    .wrapping_add(1);
                (state >> 56) as u8
            })
            .collect();
        // Use a valid header, so that the data after it is parsed too.
        bytes[..5].copy_from_slice(&[20, 0, 0, 0, 3]);
        if incoming.feed(&bytes).is_ok() {
            let _ = incoming.next_message::<Request>();
        }
    }
}
