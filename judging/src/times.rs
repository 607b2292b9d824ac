//! Times as the ICPC Contest API writes them: TIME (ISO 8601) and RELTIME (`h:mm:ss`). No clock is
//! read here. Organisers may also write local times and lengths such as `5h`.

use std::time::Duration;

use jiff::SignedDuration;
use jiff::civil::{DateTime, datetime};
use jiff::tz::TimeZone;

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
    let year = digits(parts.next()?, 4)?;
    let month = digits(parts.next()?, 2)?;
    let day = digits(parts.next()?, 2)?;
    let zone_at = time.find(['Z', 'z', '+', '-'])?;
    let (clock, zone) = time.split_at(zone_at);
    let offset = parse_zone(zone)?;
    let (clock, fraction) = clock.split_once('.').unwrap_or((clock, ""));
    let mut parts = clock.splitn(3, ':');
    let hour = digits(parts.next()?, 2)?;
    let minute = digits(parts.next()?, 2)?;
    let second = parts.next().map_or(Some(0), |part| digits(part, 2))?;
    // Each has at most two digits, and the year four.
    let [month, day, hour, minute, second] = [month, day, hour, minute, second].map(|it| it as i8);
    let local = DateTime::new(year as i16, month, day, hour, minute, second, 0).ok()?;
    let seconds = local.duration_since(EPOCH).as_secs();
    Some(Timestamp(seconds * 1000 + milliseconds(fraction)? - offset))
}

/// Parses the date of an HTTP header: `Fri, 20 Nov 2026 08:52:00 GMT`.
#[must_use]
pub fn parse_http_date(text: &str) -> Option<Timestamp> {
    let parser = jiff::fmt::rfc2822::DateTimeParser::new().relaxed_weekday(true);
    Some(Timestamp(
        parser.parse_timestamp(text).ok()?.as_millisecond(),
    ))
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
    let hours = hours.parse::<i64>().ok()?;
    let minutes = digits(minutes, 2)?;
    let seconds = digits(seconds, 2)?;
    if minutes > 59 || seconds > 59 {
        return None;
    }
    let ms = ((hours * 60 + minutes) * 60 + seconds) * 1000 + milliseconds(fraction)?;
    u64::try_from(ms).ok().map(Duration::from_millis)
}

/// Parses a time as organisers write it: TIME, or a local time. The zone of a local time follows it
/// (`2027-01-09 09:00 Europe/Berlin`, also in brackets) or is `default_zone`.
///
/// # Errors
/// Returns the rest of a sentence that starts with the name of the field.
pub fn parse_local_time(text: &str, default_zone: Option<&str>) -> Result<Timestamp, String> {
    let text = text.trim();
    let named = match text.strip_suffix(']') {
        Some(rest) => rest.split_once('['),
        None => text.rsplit_once(' '),
    };
    let named = named.filter(|(_, zone)| zone.starts_with(|it: char| it.is_ascii_alphabetic()));
    let (local, zone) = named.map_or((text, default_zone), |(local, zone)| (local, Some(zone)));
    let local = with_padded_hour(local.trim());
    // YAML allows a space before the offset.
    if let Some(time) = parse_time(&local.replace(" +", "+").replace(" -", "-")) {
        return Ok(time);
    }
    let example = "2026-11-20T09:00:00+01:00 or 2026-11-20 09:00 Europe/Berlin";
    let as_utc = parse_time(&format!("{local}Z"));
    let as_utc = as_utc.ok_or_else(|| format!("must be like {example}"))?;
    let zone = zone.ok_or_else(|| format!("needs an offset or a time zone, like {example}"))?;
    if let Some(offset) = parse_offset_zone(zone) {
        return Ok(Timestamp(as_utc.0 - offset));
    }
    let zone = TimeZone::get(zone);
    let zone = zone.map_err(|_| "has an unknown time zone; use one like Europe/Berlin or UTC+8")?;
    let local = EPOCH.saturating_add(SignedDuration::from_millis(as_utc.0));
    let time = zone.to_ambiguous_timestamp(local).unambiguous();
    let time = time.map_err(|_| "is skipped or repeated when the clocks change; give an offset")?;
    Ok(Timestamp(time.as_millisecond()))
}

/// Turns `2027-01-09 9:00` into `2027-01-09 09:00`.
fn with_padded_hour(text: &str) -> String {
    match text.split_once(['T', 't', ' ']) {
        Some((date, clock)) if clock.find(':') == Some(1) => format!("{date} 0{clock}"),
        _ => text.to_owned(),
    }
}

/// Returns the milliseconds by which a zone like `UTC+8`, `GMT-3:30` or `+08:00` is ahead of UTC.
fn parse_offset_zone(zone: &str) -> Option<i64> {
    let zone = zone.trim().to_ascii_uppercase();
    let offset = zone.strip_prefix("UTC").or(zone.strip_prefix("GMT"));
    let offset = offset.unwrap_or(&zone);
    let (sign, clock) = offset.split_at_checked(1)?;
    let has_short_hour = clock.find(':').unwrap_or(clock.len()) == 1;
    let padding = if has_short_hour { "0" } else { "" };
    parse_zone(&format!("{sign}{padding}{clock}"))
}

/// Parses a length as organisers write it: RELTIME, or whole numbers with units such as `1h30m`.
/// `5:00` is refused, because it can mean hours or minutes.
#[must_use]
pub fn parse_human_duration(text: &str) -> Option<Duration> {
    let mut rest = text.trim();
    if rest.contains(':') || rest.is_empty() {
        return parse_reltime(rest);
    }
    let mut seconds = 0u64;
    while !rest.is_empty() {
        let (number, after) = rest.split_at(rest.find(|it: char| !it.is_ascii_digit())?);
        let after = after.trim_start();
        let letters = after.find(|it: char| !it.is_ascii_alphabetic());
        let (unit, after) = after.split_at(letters.unwrap_or(after.len()));
        let unit = match unit.to_ascii_lowercase().as_str() {
            "d" | "day" | "days" => 86_400,
            "h" | "hour" | "hours" => 3600,
            "m" | "min" | "minute" | "minutes" => 60,
            "s" | "sec" | "second" | "seconds" => 1,
            _ => return None,
        };
        seconds = seconds.checked_add(u64::from(number.parse::<u32>().ok()?) * unit)?;
        rest = after.trim_start();
    }
    // RELTIME has at most six digits of hours too.
    (seconds < 1_000_000 * 3600).then(|| Duration::from_secs(seconds))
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
    fn durations_are_parsed() {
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

    #[test]
    fn local_times_need_a_zone_in_which_they_are_unique() {
        let check = |text, zone, expected: &str| {
            let found = parse_local_time(text, zone).map_or_else(|error| error, format_time);
            assert!(found.starts_with(expected), "{text}: {found}");
        };
        check("2027-01-09 09:00 Europe/Berlin", None, "2027-01-09T08:00");
        check("2027-07-09T09:00[Europe/Berlin]", None, "2027-07-09T07:00");
        check(
            "2027-01-09 09:00:00",
            Some("asia/kolkata"),
            "2027-01-09T03:30",
        );
        check("2027-01-09T09:00Z", Some("Asia/Tokyo"), "2027-01-09T09:00");
        check("2027-01-09 09:00:00 -05:00", None, "2027-01-09T14:00");
        check("2027-01-09 09:00 UTC", None, "2027-01-09T09:00");
        check("2027-01-09 09:00", None, "needs an offset");
        check("2027-01-09 09:00 Mars/Olympus", None, "has an unknown");
        check("2027-03-28 02:30 Europe/Berlin", None, "is skipped");
        check("2027-10-31 02:30 Europe/Berlin", None, "is skipped");
        check("2027-07-01 9:00 Europe/Berlin", None, "2027-07-01T07:00");
        check("2027-07-01T9:00:00+02:00", None, "2027-07-01T07:00");
        check("2027-07-01 9:00 UTC+8", None, "2027-07-01T01:00");
        check("2027-07-01 09:00", Some("gmt-3:30"), "2027-07-01T12:30");
        check("2027-07-01 09:00", Some("+08:00"), "2027-07-01T01:00");
        check("2027-07-01 09:00 Z", None, "2027-07-01T09:00");
        check("2027-07-01 09:00 UTC+25", None, "has an unknown");
        check("tomorrow", None, "must be like");
    }

    #[test]
    fn durations_may_have_units() {
        let minutes = |text| parse_human_duration(text).map(|it| it.as_secs() / 60);
        let valid = ["5h", "1h30m", "1 hour 30 min", "90M", "2d", "0:45:00"];
        assert_eq!(valid.map(minutes), [300, 90, 90, 90, 2880, 45].map(Some));
        let invalid = ["", "5", "5:00", "h", "1h30", "-5h", "1.5h", "999999999d"];
        assert_eq!(invalid.map(minutes), [None; 8]);
    }

    proptest! {
        #[test]
        fn times_and_durations_round_trip_through_text(ms in -62_135_596_800_000i64..253_402_300_799_999, length in 0u64..1_000_000_000) {
            prop_assert_eq!(parse_time(&format_time(Timestamp(ms))), Some(Timestamp(ms)));
            let length = Duration::from_millis(length);
            prop_assert_eq!(parse_reltime(&format_reltime(length)), Some(length));
        }
    }
}
