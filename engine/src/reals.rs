//! A REAL as SQL text that gives the same bits, in this engine and in SQLite.
//!
//! Neither rounds a decimal literal correctly. Both multiply its digits by powers of ten with limited precision, which
//! fails for large exponents, and for a literal that lies almost halfway between two doubles.

/// Literals within this range are parsed with an error far below [`MARGIN_DIGITS`] digits.
const PLAIN: std::ops::Range<f64> = 1e-50..1e50;
/// A literal must give the same double if its digit at this place is off by one.
const MARGIN_DIGITS: usize = 22;
/// A power of two, by which a double is multiplied or divided exactly.
const STEP: f64 = (1_u64 << 62) as f64;

/// The shortest literal where that is safe; otherwise a longer one, or an expression.
pub fn exact_sql(real: f64) -> String {
    if real.is_infinite() {
        return if real > 0.0 { "9e999" } else { "-9e999" }.to_owned();
    }
    if real == 0.0 || real.is_nan() {
        return format!("{real:?}");
    }
    let (mut scaled, mut steps) = (real, String::new());
    while scaled.abs() < PLAIN.start {
        scaled *= STEP;
        steps += "/(1<<62)";
    }
    while scaled.abs() >= PLAIN.end {
        scaled /= STEP;
        steps += "*(1<<62)";
    }
    match has_margin(scaled.abs()) {
        true => format!("{scaled:?}{steps}"),
        false => format!("{scaled:.18e}{steps}"),
    }
}

/// True if the shortest text of a positive number is not close to that of a tie.
fn has_margin(real: f64) -> bool {
    let check = || {
        let text = format!("{real:e}");
        let (digits, exponent) = text.split_once('e')?;
        let digits = format!("{:0<MARGIN_DIGITS$}", digits.replace('.', ""));
        let digits: u128 = digits.parse().ok()?;
        let exponent = exponent.parse::<i32>().ok()? + 1 - MARGIN_DIGITS as i32;
        let is_same = |near: u128| format!("{near}e{exponent}").parse() == Ok(real);
        Some(is_same(digits - 1) && is_same(digits + 1))
    };
    check() == Some(true)
}
