//! Converts recordings from asciicast v3 to v2, which asciinema 2 needs.

use std::io;

use futures_util::{Stream, stream};
use hyper::body::Bytes;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};

use crate::link::ByteStream;

/// More than a frame of terminal output needs after escaping.
const LONGEST_LINE: u64 = 2 << 20;

/// Streams the converted lines. An incomplete last line is dropped.
pub fn to_version_2(recording: Box<dyn ByteStream>) -> impl Stream<Item = io::Result<Bytes>> {
    stream::try_unfold(
        (BufReader::new(recording), 0.0),
        |(mut reader, mut millis)| async move {
            let mut line = Vec::new();
            (&mut reader)
                .take(LONGEST_LINE)
                .read_until(b'\n', &mut line)
                .await?;
            let converted = serde_json::from_slice(&line)
                .ok()
                .and_then(|it| convert(&it, &mut millis));
            Ok(converted.map(|it| (Bytes::from(format!("{it}\n")), (reader, millis))))
        },
    )
}

/// Version 2 counts time from the start, and lacks the exit event that ends a recording.
fn convert(line: &Value, millis: &mut f64) -> Option<Value> {
    if let Some(term) = line.get("term") {
        return Some(json!({
            "version": 2, "width": term["cols"], "height": term["rows"],
            "timestamp": line["timestamp"], "env": {"TERM": term["type"]},
        }));
    }
    *millis += (line[0].as_f64()? * 1e3).round();
    (line[1] != "x").then(|| json!([*millis / 1e3, line[1], line[2]]))
}
