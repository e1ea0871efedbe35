//! Sizes and durations as people write them.

use std::time::Duration;

use byte_unit::Unit;

/// The limit of a duration in the configuration: ten years.
const DURATION_MAX: Duration = Duration::from_secs(3_653 * 86_400);
/// Within these limits no sum overflows, which `humantime` does not always check.
const SPAN_BYTES_MAX: usize = 64;
const SPAN_DIGITS_MAX: usize = 10;

/// `1048576`, `"64MiB"`, `"1.5GB"`, `"512M"`, `"1Gi"`. As in Kubernetes, only units with an `i` are powers of 1024.
pub fn bytes(text: &str) -> Result<u64, String> {
    let text = text.trim();
    let wrong = || {
        format!(
            "`{text}` is not a size; write a number of bytes, `64MiB` or `1Gi` (powers of 1024), `2GB` or `512M`"
        )
    };
    let number = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let factor = factor(&text[number.len()..]).ok_or_else(wrong)?;
    let number = number.trim_end();
    if let Ok(whole) = number.parse::<u64>() {
        return whole.checked_mul(factor).ok_or_else(wrong);
    }
    match number.parse::<f64>() {
        Ok(n) if factor > 1 && n.is_finite() && n >= 0.0 => Ok((n * factor as f64) as u64),
        _ => Err(wrong()),
    }
}

/// The bytes in one unit, up to `TiB`. `m` alone is refused: it is a minute here, a thousandth in Kubernetes and a MiB
/// in Docker.
fn factor(unit: &str) -> Option<u64> {
    let parsed = Unit::parse_str(unit, true, true).ok();
    let parsed = parsed.filter(|parsed| !parsed.is_bit() && unit != "m")?;
    let factor = u64::try_from(parsed.as_bits_u128() / 8).ok();
    factor.filter(|factor| *factor <= 1 << 40)
}

/// `"250ms"`, `"1.5s"`, `"1h30m"`, `"30d"`, `"2 weeks"`. A bare number is refused: seconds or milliseconds?
pub fn duration(text: &str) -> Result<Duration, String> {
    let text = text.trim();
    match span(text) {
        Some(span) if span <= DURATION_MAX => Ok(span),
        Some(_) => Err(format!("`{text}` is longer than the limit of 10 years")),
        None => Err(format!(
            "`{text}` is not a duration; write `250ms`, `5s`, `2m`, `1h30m` or `30d`"
        )),
    }
}

/// Like [`duration`], without its limit.
pub fn span(text: &str) -> Option<Duration> {
    let text = text.trim();
    let micros = decimal_micros(text).or_else(|| u64::try_from(compound(text)?.as_micros()).ok());
    micros.map(Duration::from_micros)
}

/// Any floating-point number before `ms`, `s`, `m` or `h`. `humantime` refuses some, such as `.5s` and `0.001h`.
fn decimal_micros(text: &str) -> Option<u64> {
    let (number, unit_ms) = [("ms", 1.0), ("s", 1e3), ("m", 6e4), ("h", 3.6e6)]
        .iter()
        .find_map(|(unit, ms)| Some((text.strip_suffix(unit)?.trim_end(), *ms)))?;
    let ms = number.parse::<f64>().ok()? * unit_ms;
    (ms.is_finite() && ms >= 0.0).then_some((ms * 1e3) as u64)
}

/// `humantime` would read `5M` as five months, and `1 5s` as 15 seconds.
fn compound(text: &str) -> Option<Duration> {
    let is_number = |part: &str| {
        part.trim().len() <= SPAN_DIGITS_MAX && !part.trim().contains(char::is_whitespace)
    };
    let is_clear = !text.contains('M') && text.split(char::is_alphabetic).all(is_number);
    (is_clear && text.len() <= SPAN_BYTES_MAX).then(|| humantime::parse_duration(text).ok())?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_read_with_and_without_units() {
        assert_eq!(bytes("1048576"), Ok(1 << 20));
        assert_eq!(bytes("64MiB"), Ok(64 << 20));
        assert_eq!(bytes("1.5 GB"), Ok(1_500_000_000));
        assert!(bytes("64 bananas").is_err());
        assert!(bytes("-1MiB").is_err());
        assert!(bytes("99999999999999TiB").is_err());
    }

    #[test]
    fn only_units_with_an_i_are_powers_of_1024() {
        for (texts, size) in [
            (
                &["512M", "512MB", "512 mb", "0.512G", "5.12e2MB"][..],
                512_000_000,
            ),
            (&["1Gi", "1GiB", "1gib", "1024Mi", "+1048576KiB"], 1 << 30),
            (&["2k", "2K", "2kB", "2KB", "2000B", "2000"], 2_000),
            (&["1TiB", "1Ti"], 1 << 40),
        ] {
            for text in texts {
                assert_eq!(bytes(text), Ok(size), "{text}");
            }
        }
        for text in [
            "512m", "8Mbit", "1.5", "1.5B", "1e3", "1e", "1,5GB", "M", "", "5 µB",
        ] {
            assert!(bytes(text).is_err(), "{text}");
        }
    }

    #[test]
    fn durations_need_a_unit() {
        for (texts, ms) in [
            (&["250ms", ".25s", "2.5e2ms", "+250 ms"][..], 250),
            (&["3.6s", "0.001h", "3s 600ms"], 3_600),
            (
                &["90m", "1.5h", "1h30m", "1h 30min", "90 minutes"],
                5_400_000,
            ),
            (&["30d", "720h", "30 days", "4w2d"], 30 * 86_400_000),
            (&["0s", "0"], 0),
        ] {
            for text in texts {
                assert_eq!(duration(text), Ok(Duration::from_millis(ms)), "{text}");
            }
        }
        let overflows = "18446744073709551615s 1000000000ns";
        for text in [
            "5", "-5s", "5M", "1 5s", "1h30", "1,5h", "11y", "infs", "", overflows,
        ] {
            assert!(duration(text).is_err(), "{text}");
        }
        assert!(duration("10y").is_ok());
    }
}
