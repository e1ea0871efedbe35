//! Gives the numbers of a JSON document one spelling. Tidegate keeps `1.50` and `1e2`, and MySQL prints `1.5` and `100.0`.

pub(super) fn respelled(mut rest: &[u8]) -> Vec<u8> {
    let mut all = Vec::with_capacity(rest.len());
    let mut is_in_string = false;
    while let Some(first) = rest.first() {
        is_in_string ^= *first == b'"';
        let is_number = !is_in_string && first.is_ascii_digit();
        let length = match first {
            _ if is_number => rest
                .iter()
                .take_while(|byte| b"0123456789.eE+-".contains(byte))
                .count(),
            b'\\' => rest.len().min(2),
            _ => 1,
        };
        let (token, after) = rest.split_at(length);
        if is_number && let Some(number) = exact(token) {
            all.extend(number.bytes());
        } else {
            all.extend_from_slice(token);
        }
        rest = after;
    }
    all
}

/// Keeps every significant digit, so that a rounded number still differs. Returns `None` for an integer.
fn exact(number: &[u8]) -> Option<String> {
    let text = str::from_utf8(number)
        .ok()
        .filter(|text| text.contains(['.', 'e', 'E']))?;
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let digits = format!("{whole}{fraction}");
    let digits = digits.trim_end_matches('0');
    let exponent =
        i64::from(exponent.parse::<i32>().ok()?) + whole.len() as i64 - digits.len() as i64;
    Some(match digits.trim_start_matches('0') {
        "" => "0e0".to_owned(),
        digits => format!("{digits}e{exponent}"),
    })
}
