//! Times as the ICPC Contest API writes them: TIME (ISO 8601) and RELTIME (`h:mm:ss`). No clock is
//! read here. Organisers may also write local times and lengths such as `5h`.

use std::time::Duration;

use jiff::civil::{DateTime, datetime};
use jiff::fmt::friendly::SpanParser;
use jiff::fmt::temporal::Pieces;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, SpanRelativeTo};

use crate::ids::Timestamp;

const EPOCH: DateTime = datetime(1970, 1, 1, 0, 0, 0, 0);
/// Callers add lengths to timestamps, which must not overflow.
const MAX_LENGTH: Duration = Duration::from_hours(1_000_000);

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
    let pieces = Pieces::parse(text).ok()?;
    let offset = SignedDuration::from_secs(pieces.to_numeric_offset()?.seconds().into());
    // ISO 8601 also allows an hour alone, so that `09-11` would be a time with an offset.
    let has_minutes = text.find(':') == Some("yyyy-mm-ddThh".len());
    if !has_minutes || offset.as_hours().abs() >= 24 {
        return None;
    }
    let local = pieces.date().to_datetime(pieces.time()?);
    let nanos = (local.duration_since(EPOCH) - offset).as_nanos();
    nanos.div_euclid(1_000_000).try_into().ok().map(Timestamp)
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
    parse_human_duration(text).filter(|_| text.contains(':'))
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
    if let Some(time) = as_offset(zone).and_then(|it| parse_time(&format!("{local}{it}"))) {
        return Ok(time);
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

/// Turns a zone like `UTC+8` or `GMT-3:30` into `+08` or `-03:30`.
fn as_offset(zone: &str) -> Option<String> {
    let zone = zone.trim().to_ascii_uppercase();
    let offset = zone.strip_prefix("UTC").or(zone.strip_prefix("GMT"));
    let (sign, clock) = offset.unwrap_or(&zone).split_at_checked(1)?;
    let has_short_hour = clock.find(':').unwrap_or(clock.len()) == 1;
    let padding = if has_short_hour { "0" } else { "" };
    matches!(sign, "+" | "-" | "Z").then(|| format!("{sign}{padding}{clock}"))
}

/// Parses a length as organisers write it: RELTIME, or numbers with units in either case, such as
/// `1h30m`. Fractions of a millisecond are cut off.
#[must_use]
pub fn parse_human_duration(text: &str) -> Option<Duration> {
    let length = parse_duration(&text.to_ascii_lowercase()).filter(|it| *it < MAX_LENGTH)?;
    Some(Duration::from_millis(length.as_millis().try_into().ok()?))
}

/// Parses `250ms`, `1h30m` or `1:30:00`. A day has 24 hours. Months and years are refused, and so
/// is what has two meanings: `5:00` and `1,500s`.
pub(crate) fn parse_duration(text: &str) -> Option<Duration> {
    let span = SpanParser::new().parse_span(text.trim()).ok()?;
    let is_bad_clock = text.contains(':') && (span.get_minutes() > 59 || span.get_seconds() > 59);
    if is_bad_clock || text.contains(',') {
        return None;
    }
    let length = span.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?;
    length.try_into().ok()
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
            ("2026-11-20 09-11", None),
            ("2026-11-20 09-11:00", None),
            ("2026-11-20t08:52z", Some(1_795_164_720_000)),
            ("2026-11-20T08:52:00.125999+00:00", Some(1_795_164_720_125)),
            ("9999-12-31T23:59:59.999Z", Some(253_402_300_799_999)),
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
            ("05:00:00.000999", Some(18_000_000)),
            ("999999:59:59.999", Some(3_599_999_999_999)),
            ("1000000:00:00", None),
            ("5:60:00", None),
            ("5:00:60", None),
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
        check("2027-07-01 09:00", Some("30+01"), "has an unknown");
        check("2027-07-01 09:00", Some("Zulu"), "2027-07-01T09:00");
        check("2027-07-01 09:00 Z", None, "2027-07-01T09:00");
        check("2027-07-01 09:00 UTC+25", None, "has an unknown");
        check("tomorrow", None, "must be like");
    }

    #[test]
    fn durations_may_have_units() {
        let minutes = |text| parse_human_duration(text).map(|it| it.as_secs() / 60);
        for (text, expected) in [
            ("5h", 300),
            ("1h30m", 90),
            ("90m", 90),
            ("90M", 90),
            ("1.5h", 90),
            (" 1 hour 30 min ", 90),
            ("2 Days", 2880),
            ("120 seconds", 2),
            ("5:00:00", 300),
        ] {
            assert_eq!(minutes(text), Some(expected), "{text}");
        }
        for text in [
            "",
            "5",
            "5:00",
            "h",
            "1h30",
            "-5h",
            "5h ago",
            "1,500s",
            "1 month",
            "999999999d",
        ] {
            assert_eq!(minutes(text), None, "{text}");
        }
    }

    proptest! {
        #[test]
        fn times_and_durations_round_trip_through_text(ms in -62_135_596_800_000i64..253_402_300_799_999, length in 0u64..3_600_000_000_000) {
            prop_assert_eq!(parse_time(&format_time(Timestamp(ms))), Some(Timestamp(ms)));
            let length = Duration::from_millis(length);
            prop_assert_eq!(parse_reltime(&format_reltime(length)), Some(length));
        }
    }
}
