//! Points in time as people and other programs write them. All results are Unix times in seconds.

use time::format_description::well_known::{Iso8601, Rfc2822};
use time::{Date, Month, OffsetDateTime, PrimitiveDateTime, Time, UtcOffset};

use tidegate_node::config::units;

/// `now`, `5m ago`, `5 minutes ago`, `-5m` or `5m`.
pub(super) fn relative(text: &str, now: i64) -> Option<i64> {
    if text.eq_ignore_ascii_case("now") {
        return Some(now);
    }
    let span = text.strip_suffix("ago").or_else(|| text.strip_prefix('-'));
    let span = units::duration(span.unwrap_or(text)).ok()?;
    // Rounded up, because the whole second is restored.
    now.checked_sub(i64::try_from(span.as_millis().div_ceil(1000)).ok()?)
}

/// A time with its zone. Without one it would mean another moment on each machine.
pub(super) fn absolute(text: &str) -> Option<i64> {
    let basic = || OffsetDateTime::parse(text, &Iso8601::DEFAULT).ok();
    let at = numeric(text)
        .or_else(basic)
        .or_else(|| with_month_name(text));
    at.map(OffsetDateTime::unix_timestamp)
}

/// RFC 3339 and the looser forms that databases, git and Go print.
fn numeric(text: &str) -> Option<OffsetDateTime> {
    let text = text.to_ascii_uppercase();
    let (date, rest) = text.split_once(['T', ' '])?;
    let (time, zone) = rest.split_at(rest.find(['Z', 'U', 'G', '+', '-'])?);
    let (whole, fraction) = time
        .trim_end()
        .split_once(['.', ','])
        .unwrap_or((time.trim_end(), ""));
    if !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let [year, month, day] = numbers(date, '-')?;
    let [hour, minute, second] = numbers(whole, ':')
        .or_else(|| numbers(whole, ':').map(|[hour, minute]| [hour, minute, 0]))?;
    let small = |number: i32| u8::try_from(number).ok();
    let date =
        Date::from_calendar_date(year, Month::try_from(small(month)?).ok()?, small(day)?).ok()?;
    let time = Time::from_hms(small(hour)?, small(minute)?, small(second)?).ok()?;
    // Go adds the zone's name after its offset.
    let is_name = |name: &str| name.bytes().all(|byte| byte.is_ascii_alphabetic());
    let zone = match zone.split_once(' ') {
        Some((shift, name)) if shift.starts_with(['+', '-']) && is_name(name) => shift,
        _ => zone,
    };
    let zone = UtcOffset::from_whole_seconds(offset(zone)?).ok()?;
    Some(PrimitiveDateTime::new(date, time).assume_offset(zone))
}

/// As in mail and HTTP, and as `date -u` and `git log` print it. Zone names other than UTC and GMT are refused: CST,
/// for one, has three meanings.
fn with_month_name(text: &str) -> Option<OffsetDateTime> {
    let words: Vec<&str> = text.split_whitespace().collect();
    let [day, month, year, time, zone] = match *words {
        [weekday, day, month, year, time, zone] if weekday.ends_with(',') => {
            [day, month, year, time, zone]
        }
        [_, month, day, time, zone, year] if offset(zone).is_some() => {
            [day, month, year, time, zone]
        }
        [_, month, day, time, year, zone] | [day, month, year, time, zone] => {
            [day, month, year, time, zone]
        }
        _ => return None,
    };
    let zone = UtcOffset::from_whole_seconds(offset(zone)?).ok()?;
    let local = OffsetDateTime::parse(&format!("{day} {month} {year} {time} +0000"), &Rfc2822);
    Some(local.ok()?.replace_offset(zone))
}

/// Seconds east of Greenwich: `Z`, `UTC`, `+02`, `+0200` or `+02:00`.
fn offset(zone: &str) -> Option<i32> {
    if matches!(zone, "Z" | "UTC" | "GMT") {
        return Some(0);
    }
    let (sign, shift) = zone.split_at_checked(1)?;
    let [hours, minutes] = match (numbers(shift, ':'), shift.len()) {
        (Some([hours]), 2) => [hours, 0],
        (Some([both]), 4) => [both / 100, both % 100],
        _ => numbers(shift, ':')?,
    };
    let seconds = (hours < 26 && minutes < 60).then(|| hours * 3600 + minutes * 60)?;
    match sign {
        "+" => Some(seconds),
        "-" => Some(-seconds),
        _ => None,
    }
}

fn numbers<const N: usize>(text: &str, between: char) -> Option<[i32; N]> {
    let parts = text
        .split(between)
        .map(|part| part.parse().ok().filter(|n| *n >= 0));
    let parts: Vec<i32> = parts.collect::<Option<_>>()?;
    parts.try_into().ok()
}
