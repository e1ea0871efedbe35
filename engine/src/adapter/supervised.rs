//! How often the engine asks `supervision` whether a statement may go on.

use std::cell::RefCell;
use std::fmt::{self, Debug, Write};
use std::sync::{Arc, Weak};

use turso_core as tc;

use super::{Bindings, Connection, cache_loan, journal};
use crate::error::Result;
use crate::statement_gate::inner_queries;
use crate::supervision;
use crate::value::Value;

thread_local! {
    /// The connection of this thread's latest supervised statement.
    static SUPERVISED: RefCell<Weak<tc::Connection>> = const { RefCell::new(Weak::new()) };
}

/// Instructions between two questions. Asking often costs time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Interval {
    /// Each may copy a value.
    Usual,
    /// Some make large values whose size was checked, or run a trigger.
    Large,
    /// Some may make a value as large as all others together.
    Building,
    /// Each may double what the one before has made: `hex(hex(hex(x)))`.
    Nested,
}

impl Interval {
    fn instructions(self) -> usize {
        match self {
            Self::Usual => 32,
            Self::Large | Self::Building => 4,
            Self::Nested => 1,
        }
    }
}

/// Those of `sized` that check the whole size of their result.
const LARGE_FUNCTIONS: &str = "lpad randomblob repeat rpad zeroblob";
/// Functions whose result can be a multiple of their largest argument, by the engine's names for
/// its own, and by SQL's for those of `sized`.
const BUILDING_FUNCTIONS: &str = "Concat GroupConcat Hex JsonArray JsonGroupArray JsonGroupObject \
    JsonInsert JsonObject JsonPatch JsonPretty JsonQuote JsonReplace JsonSet JsonbArray \
    JsonbGroupArray JsonbGroupObject JsonbInsert JsonbObject JsonbPatch JsonbReplace JsonbSet \
    Quote StrfTime StringAgg UnistrQuote VectorConcat \
    _tidegate_join concat_ws format printf replace";

impl Connection {
    /// The interval that a statement needs. Prepares and keeps it.
    pub(crate) fn interval_for(&mut self, sql: &str) -> Result<Interval> {
        let statement = self.take_statement(sql)?;
        let (mut interval, mut last_call) = (Interval::Usual, None);
        for (at, (instruction, _)) in statement.get_program().insns.iter().enumerate() {
            let Name { needs, calls } = name_of(instruction);
            interval = interval.max(needs);
            let is_near = |last| at - last < Interval::Building.instructions();
            if needs == Interval::Building && calls && last_call.replace(at).is_some_and(is_near) {
                interval = Interval::Nested;
            }
        }
        self.cache.put(sql, statement);
        // This also finds their errors where no row makes them run.
        for query in inner_queries(sql) {
            interval = interval.max(self.interval_for(&query)?);
        }
        Ok(interval)
    }

    /// Sets the interval for a client's statement.
    pub(crate) fn supervise(&mut self, interval: Interval) {
        match interval {
            Interval::Usual => {}
            Interval::Large => supervision::note_large_values(0),
            Interval::Building => supervision::note_large_values(2),
            // A function may hold its doubled result twice.
            Interval::Nested => supervision::note_large_values(3),
        }
        SUPERVISED.set(Arc::downgrade(&self.inner));
        supervision::watch_rows();
        let cache_bytes = usize::try_from(self.cache_bytes()).unwrap_or(usize::MAX);
        let safe = supervision::note_cache(cache_bytes);
        ask_every(&self.inner, interval.instructions().min(safe));
    }

    /// Has a statement with a large parameter asked before each instruction. Call it after [`Self::supervise`].
    pub(crate) fn supervise_parameters(&mut self, sql: &str, bindings: Bindings<'_>) {
        let named = bindings.named.iter().map(|(_, value)| value);
        let sizes = bindings
            .positional
            .iter()
            .chain(named)
            .map(Value::size_bytes);
        if let Some(bytes) = sizes.max().filter(|bytes| supervision::is_large(*bytes)) {
            supervision::note_parameter(bytes);
            ask_every(&self.inner, 1);
            // A statement that has run before goes on counting by its old interval.
            drop(self.cache.take(sql));
        }
    }
}

/// Is shown what the engine has read from a file. A large row is a long chain of overflow pages, and only here can the
/// interval be changed in time: the progress handler runs under the lock that setting it takes.
pub(super) fn note_read(bytes: &[u8]) {
    let (overflow_bytes, chain_goes_on) = match bytes {
        // The kinds of b-tree pages, and the file's header.
        [2 | 5 | 10 | 13 | b'S', ..] => (0, false),
        _ if !bytes.len().is_power_of_two() => return,
        // An overflow page begins with the number of the next.
        _ => (bytes.len(), !bytes.starts_with(&[0; 4])),
    };
    crate::memory::duties::note_page(overflow_bytes, chain_goes_on);
    if supervision::note_page(overflow_bytes, chain_goes_on)
        && let Some(connection) = SUPERVISED.with_borrow(Weak::upgrade)
    {
        ask_every(&connection, 1);
    }
}

fn ask_every(connection: &tc::Connection, instructions: usize) {
    let instructions = instructions as u64;
    if connection.progress_ops() != instructions {
        let handler = Box::new(|| {
            cache_loan::adjust();
            journal::should_stop() || supervision::should_stop()
        });
        connection.set_progress_handler(instructions, Some(handler));
    }
}

/// What the name of an instruction says.
struct Name {
    needs: Interval,
    /// It calls a function.
    calls: bool,
}

/// Ends the printing of an instruction with its first word.
impl Write for Name {
    fn write_str(&mut self, name: &str) -> fmt::Result {
        self.needs = match name {
            "Concat" => Interval::Building,
            "Program" => Interval::Large,
            _ => Interval::Usual,
        };
        self.calls = matches!(name, "Function" | "AggStep");
        Err(fmt::Error)
    }
}

/// The engine does not export the type of its instructions, so they are told by how they print.
fn name_of(instruction: &impl Debug) -> Name {
    let (needs, calls) = (Interval::Usual, false);
    let mut name = Name { needs, calls };
    write!(name, "{instruction:?}").ok();
    if name.calls {
        let printed = format!("{instruction:?}");
        let function = printed.split(['(', ')']).nth(1);
        let is_in = |list: &str| list.split(' ').any(|listed| Some(listed) == function);
        if is_in(BUILDING_FUNCTIONS) || function.is_some_and(super::json::builds) {
            name.needs = Interval::Building;
        } else if is_in(LARGE_FUNCTIONS) {
            name.needs = Interval::Large;
        }
    }
    name
}
