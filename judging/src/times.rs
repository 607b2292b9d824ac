//! Times as the ICPC Contest API writes them: TIME (ISO 8601) and RELTIME (`h:mm:ss`). No clock is
//! read here.

use std::time::Duration;

use jiff::SignedDuration;
use jiff::civil::{DateTime, datetime};

use crate::ids::Timestamp;

const EPOCH: DateTime = datetime(1970, 1, 1, 0, 0, 0, 0);

/// Formats a timestamp as TIME in UTC with milliseconds: `2026-11-20T08:52:00.000Z`.
#[must_use]
pub fn format_time(at: Timestamp) -> String {
    let time = EPOCH.saturating_add(SignedDuration::from_millis(at.0));
    format!("{time:.3}Z")
}

/// Parses TIME: `yyyy-mm-ddThh:mm[:ss[.uuu]](Z|[+-]hh[[:]mm])`. The zone is required. A space may
/// replace the `T`.
#[must_use]
pub fn parse_time(text: &str) -> Option<Timestamp> {
    let (date, time) = text.split_once(['T', 't', ' '])?;
    let mut parts = date.splitn(3, '-');
    let (year, month, day) = (
        digits(parts.next()?, 4)?,
        digits(parts.next()?, 2)?,
        digits(parts.next()?, 2)?,
    );
    let zone_at = time.find(['Z', 'z', '+', '-'])?;
    let (clock, zone) = time.split_at(zone_at);
    let offset = parse_zone(zone)?;
    let (clock, fraction) = clock.split_once('.').unwrap_or((clock, ""));
    let mut parts = clock.splitn(3, ':');
    let (hour, minute) = (digits(parts.next()?, 2)?, digits(parts.next()?, 2)?);
    let second = parts.next().map_or(Some(0), |part| digits(part, 2))?;
    // Each has at most two digits, and the year four.
    let [month, day, hour, minute, second] = [month, day, hour, minute, second].map(|it| it as i8);
    let local = DateTime::new(year as i16, month, day, hour, minute, second, 0).ok()?;
    let seconds = local.duration_since(EPOCH).as_secs();
    Some(Timestamp(seconds * 1000 + milliseconds(fraction)? - offset))
}

/// Formats a duration as RELTIME with milliseconds: `5:00:00.000`.
#[must_use]
pub fn format_reltime(length: Duration) -> String {
    let seconds = length.as_secs();
    format!(
        "{}:{:02}:{:02}.{:03}",
        seconds / 3600,
        seconds / 60 % 60,
        seconds % 60,
        length.subsec_millis()
    )
}

/// Reads RELTIME: `h+:mm:ss[.uuu]`, not negative.
#[must_use]
pub fn parse_reltime(text: &str) -> Option<Duration> {
    let (clock, fraction) = text.split_once('.').unwrap_or((text, ""));
    let parts: Vec<&str> = clock.split(':').collect();
    let [hours, minutes, seconds] = parts[..] else {
        return None;
    };
    if hours.is_empty() || hours.len() > 6 || !hours.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let (hours, minutes, seconds) = (
        hours.parse::<i64>().ok()?,
        digits(minutes, 2)?,
        digits(seconds, 2)?,
    );
    if minutes > 59 || seconds > 59 {
        return None;
    }
    let ms = ((hours * 60 + minutes) * 60 + seconds) * 1000 + milliseconds(fraction)?;
    u64::try_from(ms).ok().map(Duration::from_millis)
}

fn parse_zone(zone: &str) -> Option<i64> {
    let sign = match zone.as_bytes().first()? {
        b'Z' | b'z' if zone.len() == 1 => return Some(0),
        b'+' => 1,
        b'-' => -1,
        _ => return None,
    };
    let rest = &zone[1..];
    let (hours, minutes) = match rest.len() {
        2 => (digits(rest, 2)?, 0),
        4 => (digits(rest.get(..2)?, 2)?, digits(rest.get(2..)?, 2)?),
        5 => {
            let (hours, minutes) = rest.split_once(':')?;
            (digits(hours, 2)?, digits(minutes, 2)?)
        }
        _ => return None,
    };
    (hours <= 23 && minutes <= 59).then_some(sign * (hours * 60 + minutes) * 60_000)
}

/// Milliseconds of a fraction of a second; digits after the third are cut off.
fn milliseconds(fraction: &str) -> Option<i64> {
    if !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let padded: String = fraction.chars().chain("000".chars()).take(3).collect();
    padded.parse().ok()
}

fn digits(text: &str, count: usize) -> Option<i64> {
    let valid = text.len() == count && text.bytes().all(|byte| byte.is_ascii_digit());
    valid.then(|| text.parse().ok()).flatten()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn times_are_read_with_their_zone() {
        for (text, expected) in [
            ("1970-01-01T00:00:00Z", Some(0)),
            ("2026-11-20T08:52:00.125Z", Some(1_795_164_720_125)),
            ("2026-11-20T09:52:00.125+01", Some(1_795_164_720_125)),
            ("2026-11-20T14:22:00.125+05:30", Some(1_795_164_720_125)),
            ("2026-11-20 03:52-0500", Some(1_795_164_720_000)),
            ("2024-02-29T00:00:00Z", Some(1_709_164_800_000)),
            ("2023-02-29T00:00:00Z", None),
            ("2026-13-01T00:00:00Z", None),
            ("2026-11-20T24:00:00Z", None),
            ("2026-11-20T08:52:00", None),
            ("2026-11-20", None),
            ("now", None),
            ("2026-11-20T08:52:00+1", None),
            ("2026-11-20T0\u{e9}:52:00Z", None),
        ] {
            assert_eq!(parse_time(text), expected.map(Timestamp), "{text}");
        }
    }

    #[test]
    fn lengths_are_read() {
        for (text, expected) in [
            ("5:00:00", Some(18_000_000)),
            ("0:30:00.5", Some(1_800_500)),
            ("120:00:00", Some(432_000_000)),
            ("5:00", None),
            ("5:60:00", None),
            ("-1:00:00", None),
            ("1:00:00:00", None),
            ("5h", None),
        ] {
            assert_eq!(
                parse_reltime(text),
                expected.map(Duration::from_millis),
                "{text}"
            );
        }
    }

    proptest! {
        #[test]
        fn what_is_written_is_read_again(ms in -62_135_596_800_000i64..253_402_300_799_999, length in 0u64..1_000_000_000) {
            prop_assert_eq!(parse_time(&format_time(Timestamp(ms))), Some(Timestamp(ms)));
            let length = Duration::from_millis(length);
            prop_assert_eq!(parse_reltime(&format_reltime(length)), Some(length));
        }
    }
}
