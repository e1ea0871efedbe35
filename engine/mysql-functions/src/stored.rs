//! Calls of stored functions, which only the MySQL server can run.
//!
//! A query gets the known results as its first parameter. If it meets other calls, it fails with a [`Stop`] that lists
//! them, and the server runs it again with their results. So a run depends only on its parameters and the data, and a
//! replay gives the same. Its random values come from a seed among the results, so each run passes the same arguments.

use std::collections::{BTreeSet, HashMap};

use sha2::{Digest, Sha256};

use crate::value::Value;
use crate::warnings::with_current;
use crate::{Function, MANY, Outcome, errors, function};

/// `mysql_stored(label, place, unused, arguments…)`. Calls with equal arguments share a result. Places are numbered in
/// the order of translation. The third argument mentions the first parameter, without copying it for each call.
pub const SHARED: &str = "mysql_stored";
/// The same for a call that has a result of its own. The query stops at the first that is unknown.
pub const SINGLE: &str = "mysql_stored_single";

const HEAD: &[u8] = b"\xFFstored results";
/// The key under which the results hold the seed. No call has it.
const SEED: &[u8] = b"seed";
const ASKS: &str = "stored functions are needed: ";
const FAILED: &str = "a stored function has failed: ";
/// A run lists as many calls as it has results, but at least so many.
const ASKED_MIN: usize = 16;
/// A run stops once its list is longer.
const ASKED_BYTES: usize = 256 << 10;
const ARGUMENT_BYTES_MAX: usize = 1 << 20;

pub(super) const FUNCTIONS: &[Function] = &[
    function(SHARED, (3, MANY), |args| call(args, false)),
    function(SINGLE, (3, MANY), |args| call(args, true)),
];

/// The results that a query has been given, and the calls that it has met without one.
#[derive(Default)]
pub(crate) struct Round {
    known: HashMap<Vec<u8>, Result<Value, i64>>,
    asked: BTreeSet<Vec<u8>>,
    asked_bytes: usize,
    asking_place: Option<i64>,
    /// The number of blocks of random bytes that it has drawn.
    drawn: u64,
}

impl Round {
    fn read(parameter: &Value) -> Option<Self> {
        let Value::Blob(bytes) = parameter else {
            return None;
        };
        let mut values = unpacked(bytes.strip_prefix(HEAD)?)?.into_iter();
        let mut round = Self::default();
        while let Some(Value::Blob(key)) = values.next() {
            let (failure, value) = (values.next()?.as_integer(), values.next()?);
            round.known.insert(key, failure.map_or(Ok(value), Err));
        }
        Some(round)
    }

    fn draw(&mut self, bytes: &mut [u8]) -> Option<()> {
        let Ok(Value::Blob(seed)) = self.known.get(SEED)? else {
            return None;
        };
        for block in bytes.chunks_mut(Sha256::output_size()) {
            self.drawn += 1;
            let digest = Sha256::new_with_prefix(seed).chain_update(self.drawn.to_le_bytes());
            block.copy_from_slice(&digest.finalize()[..block.len()]);
        }
        Some(())
    }

    /// An unknown call gives NULL, from which later places may compute arguments that the query never passes. So a run
    /// lists the calls of one place only.
    fn result(&mut self, key: Vec<u8>, place: i64, is_single: bool) -> Outcome {
        if let Some(known) = self.known.get(&key) {
            let failed = |number| errors::UNKNOWN_ERROR.text(&format!("{FAILED}{number}"));
            return known.clone().map_err(failed);
        }
        let (asking, bytes) = (*self.asking_place.get_or_insert(place), key.len());
        if place == asking && self.asked.insert(key) {
            self.asked_bytes += bytes;
        }
        let is_full =
            self.asked.len() >= self.known.len().max(ASKED_MIN) || self.asked_bytes > ASKED_BYTES;
        match is_single || is_full || place < asking {
            true => Err(ASKS.to_owned()),
            false => Ok(Value::Null),
        }
    }
}

fn call(args: &[Value], is_single: bool) -> Outcome {
    let place = args[1].as_integer().unwrap_or(0);
    let own = Value::Integer(if is_single { place } else { -1 });
    let key = packed([&own, &args[0]].into_iter().chain(&args[3..]));
    if key.len() > ARGUMENT_BYTES_MAX {
        let message = "The arguments of a stored function may have 1 MiB";
        return Err(errors::CAPACITY_EXCEEDED.text(message));
    }
    let outcome = with_current(|it| Some(it.round.as_mut()?.result(key, place, is_single)));
    let refused = || Err(errors::NOT_SUPPORTED_YET.text("a stored function cannot be called here"));
    outcome.flatten().unwrap_or_else(refused)
}

/// Replaces random bytes with the next ones of the running query's seed. Returns false if it has no seed.
pub fn draw(bytes: &mut [u8]) -> bool {
    with_current(|it| it.round.as_mut()?.draw(bytes))
        .flatten()
        .is_some()
}

/// Runs a query that has this first parameter. If it has met unknown calls, their list replaces its outcome as an error.
pub fn with_results<T>(first: Option<&Value>, run: impl FnOnce() -> T) -> (T, Option<String>) {
    let Some(round) = first.and_then(Round::read) else {
        return (run(), None);
    };
    with_current(|current| current.round = Some(Box::new(round)));
    let done = run();
    let round = with_current(|current| current.round.take()).flatten();
    let error = round.filter(|it| !it.asked.is_empty()).map(|round| {
        let keys = Vec::from_iter(round.asked.iter().map(hex::encode));
        errors::UNKNOWN_ERROR.text(&format!("{ASKS}{}", keys.join(",")))
    });
    (done, error)
}

/// Returns the constant that names a function in the text of a query.
pub fn label(name: &str) -> String {
    format!("'{}'", hex::encode(name))
}

fn name_of(digits: &str) -> Option<String> {
    String::from_utf8(hex::decode(digits).ok()?).ok()
}

/// Returns the name of each function that a query calls, and whether it does so by [`SINGLE`].
pub fn calls_in(sql: &str) -> impl Iterator<Item = (String, bool)> {
    sql.split(SHARED).skip(1).filter_map(|rest| {
        let (suffix, rest) = rest.split_once("('")?;
        Some((name_of(rest.split_once('\'')?.0)?, !suffix.is_empty()))
    })
}

/// A call whose result a query needs.
pub struct Call {
    /// The name of the stored function.
    pub name: String,
    /// The arguments of the stored function.
    pub arguments: Vec<Value>,
    key: Vec<u8>,
}

/// The reason for which a query with stored functions has failed.
pub enum Stop {
    /// It needs these results.
    Asks(Vec<Call>),
    /// It has used the failure that [`Results::add`] was given with this number.
    Failed(usize),
}

impl Stop {
    /// Reads the message of an error.
    pub fn read(message: &str) -> Option<Self> {
        if let Some(number) = message.strip_prefix(FAILED) {
            return number.split(' ').next()?.parse().ok().map(Self::Failed);
        }
        let calls = message.strip_prefix(ASKS)?.split(',').map(|digits| {
            let key = hex::decode(digits).ok()?;
            let mut values = unpacked(&key)?.into_iter();
            Some(Call {
                name: name_of(values.nth(1)?.as_text()?)?,
                arguments: values.collect(),
                key,
            })
        });
        calls.collect::<Option<Vec<Call>>>().map(Self::Asks)
    }
}

/// The results that the server has gathered for a query.
pub struct Results(Vec<u8>);

impl Default for Results {
    /// Begins with a new seed.
    fn default() -> Self {
        let seed = Value::Blob(uuid::Uuid::new_v4().as_bytes().to_vec());
        Self(packed(&[Value::Blob(SEED.to_vec()), Value::Null, seed]))
    }
}

impl Results {
    /// Adds the value of a call, or the number of its failure.
    pub fn add(&mut self, call: Call, result: Result<Value, usize>) {
        let (failure, value) = match result {
            Ok(value) => (Value::Null, value),
            Err(number) => (Value::Integer(number as i64), Value::Null),
        };
        self.0
            .extend(packed(&[Value::Blob(call.key), failure, value]));
    }

    /// Returns their size.
    pub fn bytes(&self) -> usize {
        self.0.len()
    }

    /// Returns the first parameter of the next run.
    pub fn parameter(&self) -> Value {
        Value::Blob([HEAD, self.0.as_slice()].concat())
    }
}

/// Writes values as bytes: for each its type, its length and its content.
fn packed<'v>(values: impl IntoIterator<Item = &'v Value>) -> Vec<u8> {
    let mut all = Vec::new();
    let mut put = |kind: u8, bytes: &[u8]| {
        all.push(kind);
        all.extend((bytes.len() as u32).to_le_bytes());
        all.extend_from_slice(bytes);
    };
    for value in values {
        match value {
            Value::Null => put(b'n', &[]),
            Value::Integer(number) => put(b'i', &number.to_le_bytes()),
            Value::Real(number) => put(b'r', &number.to_le_bytes()),
            Value::Text(text) => put(b't', text.as_bytes()),
            Value::Blob(bytes) => put(b'b', bytes),
        }
    }
    all
}

fn unpacked(mut rest: &[u8]) -> Option<Vec<Value>> {
    let mut values = Vec::new();
    while let Some((kind, behind)) = rest.split_first() {
        let (length, behind) = behind.split_first_chunk::<4>()?;
        let (bytes, behind) = behind.split_at_checked(u32::from_le_bytes(*length) as usize)?;
        values.push(match kind {
            b'i' => Value::Integer(i64::from_le_bytes(bytes.try_into().ok()?)),
            b'r' => Value::Real(f64::from_le_bytes(bytes.try_into().ok()?)),
            b't' => Value::from(str::from_utf8(bytes).ok()?),
            b'b' => Value::Blob(bytes.to_vec()),
            _ => Value::Null,
        });
        rest = behind;
    }
    Some(values)
}
