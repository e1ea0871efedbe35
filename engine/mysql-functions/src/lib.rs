//! Functions that statements of MySQL clients need and SQLite lacks.
//!
//! They are pure: values in, a value out, no clock and no session. What changes with time (`NOW`, `RAND`)
//! is a parameter of the statement instead, so that the engine may compute a call once. Their names begin
//! with `mysql_`, and the gate keeps them out of the schema: a file must stay one that SQLite reads.
//! Only those of `report`, `running_sums`, `stored`, `upserts` and `variables` remember something, for the length of a row or of a query.
//! UUID_SHORT reads the clock, so the translator gives it a random argument.
//!
//! Days and times are texts, as MySQL prints them, zero dates included.
//!
//! This crate is internal and can change in any release. Programs use `tidegate_engine::functions`.

mod addresses;
mod binary;
mod byte_bits;
mod charsets;
mod ciphers;
mod code_pages;
pub mod collation;
mod compression;
pub mod convert;
pub mod dates;
mod decimals;
mod deferred;
mod definition;
mod digests;
mod doubles;
pub mod error_text;
pub mod errors;
pub mod exact;
pub mod expect;
pub mod fit;
mod fit_numbers;
mod fit_times;
mod fixed;
mod format;
pub mod geometry;
mod intervals;
pub mod json;
mod json_functions;
pub mod keys;
pub mod latin1;
mod letter_case;
mod lists;
mod locales;
mod matching;
pub mod members;
pub mod memory;
mod numbers;
mod padding;
pub mod parse_date;
mod parts;
pub mod patterns;
pub mod prefixes;
pub mod read_date;
mod regexp_syntax;
mod regexps;
pub mod report;
pub mod rules;
pub mod running_sums;
mod search;
mod soundex;
mod statistics;
pub mod stored;
mod texts;
pub mod time_arguments;
mod time_operands;
mod times;
pub mod upserts;
mod uuids;
mod variables;
pub mod warnings;
pub mod wide;
pub mod words;
pub mod zones;

use tidegate_sql::value;

pub use decimals::Sum;
pub use definition::{Function, MANY, Outcome};
use definition::{TEXT_MAX, function, too_large, unless_null};
pub use search::from_myisam;
pub use statistics::DoubleSum;

/// All of them.
pub fn all() -> impl Iterator<Item = &'static Function> {
    [
        parts::FUNCTIONS,
        times::FUNCTIONS,
        time_operands::FUNCTIONS,
        format::FUNCTIONS,
        intervals::FUNCTIONS,
        texts::FUNCTIONS,
        addresses::FUNCTIONS,
        byte_bits::FUNCTIONS,
        charsets::FUNCTIONS,
        lists::FUNCTIONS,
        locales::FUNCTIONS,
        matching::FUNCTIONS,
        members::FUNCTIONS,
        padding::FUNCTIONS,
        regexps::FUNCTIONS,
        statistics::FUNCTIONS,
        binary::FUNCTIONS,
        numbers::FUNCTIONS,
        decimals::FUNCTIONS,
        doubles::FUNCTIONS,
        patterns::FUNCTIONS,
        running_sums::FUNCTIONS,
        search::FUNCTIONS,
        search::expansion::FUNCTIONS,
        soundex::FUNCTIONS,
        digests::FUNCTIONS,
        json_functions::FUNCTIONS,
        json::scalars::FUNCTIONS,
        json::table::FUNCTIONS,
        ciphers::FUNCTIONS,
        compression::FUNCTIONS,
        uuids::FUNCTIONS,
        fit::FUNCTIONS,
        expect::FUNCTIONS,
        rules::FUNCTIONS,
        upserts::FUNCTIONS,
        report::FUNCTIONS,
        keys::FUNCTIONS,
        latin1::FUNCTIONS,
        wide::FUNCTIONS,
        zones::FUNCTIONS,
        variables::FUNCTIONS,
        stored::FUNCTIONS,
    ]
    .into_iter()
    .flatten()
}

/// For a function that calls another.
fn named(name: &str) -> Result<&'static Function, String> {
    all()
        .find(|function| function.name == name)
        .ok_or_else(|| errors::SP_DOES_NOT_EXIST.text(name))
}

/// For tests: a call by name.
#[cfg(test)]
pub(crate) fn call(name: &str, args: &[value::Value]) -> value::Value {
    let function = all().find(|f| f.name == name).expect("a known function");
    assert!(
        (function.least..=function.most).contains(&args.len()),
        "{name}"
    );
    function.call(args).unwrap_or_else(value::Value::Text)
}
