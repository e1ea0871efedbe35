//! SQLite's [`median` and percentiles](https://sqlite.org/percentile.html).
//!
//! The engine's skip values that are no numbers, give NULL for a fraction that is out of range, and round otherwise.
//! It also passes a second argument wrongly, so the gate packs both into one where it can.

use tc::native_ext::{Aggregate, AggregateFunction};
use tc::types::IOResultOr;
use tc::{Numeric, Value};
use turso_core as tc;

use super::packed::{Part, Parts};
use super::translate::to_function_error;

/// By how much the fractions of two rows may differ.
const FRACTION_TOLERANCE: f64 = 0.001;

#[derive(Debug, Clone, Default)]
struct Percentile {
    name: &'static str,
    /// The second argument that stands for the largest value. `median` has none.
    whole: Option<f64>,
    fraction: Option<f64>,
    numbers: Vec<f64>,
}

/// Opens a database with these functions in the place of the engine's.
pub(super) fn add_to(mut options: tc::OpenOptions) -> tc::Result<tc::OpenOptions> {
    for (name, whole) in [
        ("median", None),
        ("percentile", Some(100.0)),
        ("percentile_cont", Some(1.0)),
        ("percentile_disc", Some(1.0)),
    ] {
        let function = Percentile {
            name,
            whole,
            ..Percentile::default()
        };
        let arguments = if whole.is_some() { -1 } else { 1 };
        let function = tc::ExternalFunc::new_native_aggregate(name.into(), arguments, function)?;
        options = options.extension_function(function);
    }
    Ok(options)
}

impl AggregateFunction for Percentile {
    type Accumulator = Self;

    fn create_accumulator(&self) -> tc::Result<Self> {
        Ok(self.clone())
    }
}

impl Aggregate for Percentile {
    fn step(&mut self, args: &[Value]) -> IOResultOr<()> {
        let added = match (self.whole, args) {
            (None, [value]) => self.add(value),
            (Some(whole), [value, part]) => self.aim(part, whole).and_then(|()| self.add(value)),
            (Some(_), [Value::Blob(pair)]) => {
                return self.step(&Vec::from_iter(Parts(pair).map(Part::into_value)));
            }
            _ => Err(format!(
                "wrong number of arguments to function {}()",
                self.name
            )),
        };
        added.map_err(|message| to_function_error(&message))?;
        Ok(tc::IOResult::Done(()))
    }

    fn finalize(&mut self) -> IOResultOr<Value> {
        let Some(last) = self.numbers.len().checked_sub(1) else {
            return Ok(tc::IOResult::Done(Value::Null));
        };
        let place = self.fraction.unwrap_or(0.5) * last as f64;
        let (_, low, above) = self
            .numbers
            .select_nth_unstable_by(place as usize, f64::total_cmp);
        let is_between = place.fract() > 0.0 && self.name != "percentile_disc";
        let result = match above.iter().copied().min_by(f64::total_cmp) {
            Some(high) if is_between => *low + (high - *low) * place.fract(),
            _ => *low,
        };
        Ok(tc::IOResult::Done(Value::from_f64(result)))
    }
}

impl Percentile {
    fn aim(&mut self, part: &Value, whole: f64) -> Result<(), String> {
        let problem = match number(part).map(|part| part / whole) {
            Some(fraction @ 0.0..=1.0) => {
                if (*self.fraction.get_or_insert(fraction) - fraction).abs() <= FRACTION_TOLERANCE {
                    return Ok(());
                }
                "the same for all input rows".to_owned()
            }
            _ => format!("between 0.0 and {whole:.1}"),
        };
        Err(format!(
            "the fraction argument to {}() is not {problem}",
            self.name
        ))
    }

    /// SQLite rejects a number in a text too, but programs of earlier releases may rely on it.
    fn add(&mut self, value: &Value) -> Result<(), String> {
        match number(value) {
            Some(number) if number.is_finite() => self.numbers.push(number),
            Some(_) => return Err(format!("Inf input to {}()", self.name)),
            None if matches!(value, Value::Null) => {}
            None => return Err(format!("input to {}() is not numeric", self.name)),
        }
        Ok(())
    }
}

fn number(value: &Value) -> Option<f64> {
    Numeric::from_value_strict(value).map(|number| number.to_f64())
}
