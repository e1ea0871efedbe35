//! The memory of a large write, which is reserved before the write takes it.

use tidegate_engine::Value;
use tidegate_engine::memory::Reservation;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::literals::{Slot, Statement};

use super::planning::Verb;

/// A statement of at most this size is not counted. Those of `mysqldump` have a megabyte.
const UNCOUNTED_BYTES: usize = 2 << 20;
/// The copies of a value at the commit: in the packet, the statement, its parameters, the row, the pages and the log.
const COPIES: usize = 7;

/// What this statement holds while it runs, or error 1041.
pub(super) fn reserve(statement: &Statement, given: &[Value]) -> Result<Reservation, MysqlError> {
    let literals = statement.slots.iter().filter_map(|slot| match slot {
        Slot::Literal(value, _) => Some(value),
        Slot::Variable(_) | Slot::Given => None,
    });
    let values: usize = literals.chain(given).map(Value::size_bytes).sum();
    let bytes = statement.shape.len() + values;
    if bytes <= UNCOUNTED_BYTES || Verb::of(&statement.shape) != Verb::Writes {
        return Ok(Reservation::default());
    }
    Reservation::for_write(bytes * COPIES).ok_or_else(|| {
        let message = format!(
            "Out of memory; this write needs about {} MiB, which the node does not have now: send fewer rows \
             at once, or raise --memory",
            (bytes * COPIES) >> 20
        );
        MysqlError::of(errors::OUT_OF_RESOURCES, message)
    })
}
