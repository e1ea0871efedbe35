//! The memory of a large statement, which is claimed before the statement is translated.

use tidegate_engine::memory::claims::Claim;
use tidegate_engine::memory::{Reservation, claims};
use tidegate_engine::parsing::aside;
use tidegate_engine::request_cost::{Admission, SCAN_SPEEDUP, UNSCANNED_BYTES};
use tidegate_engine::{Error, Value, request_cost};
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::bulk::pieces;
use tidegate_mysql_wire::literals::{Slot, Statement};

/// A call or an arithmetic operator becomes several calls of the engine, which take this much.
const OPERATION_BYTES: usize = 3_000;
/// A translation takes twice as much as its statement, up to this. The programs of earlier pieces take this much too.
const BESIDE_BYTES: usize = 10 << 20;
/// A statement of a stored program cannot wait, so it is not counted up to this cost.
const NESTED_UNCOUNTED_BYTES: usize = 12 << 20;

/// Returns false for a text that may begin or end a transaction, on which pipelined commands rely.
pub(super) fn is_refusable(text: &[u8]) -> bool {
    let begins_with = |verb: &&str| {
        let head = text.trim_ascii_start().get(..verb.len());
        head.is_some_and(|head| head.eq_ignore_ascii_case(verb.as_bytes()))
    };
    ["INSERT", "REPLACE", "UPDATE", "DELETE", "SELECT"]
        .iter()
        .any(begins_with)
}

/// Lets a long text wait before it is scanned. An overloaded node would otherwise spend its time on those that it refuses.
pub(super) async fn turn(text: &[u8]) -> Result<Option<Claim>, MysqlError> {
    if !is_refusable(text) {
        return Ok(None);
    }
    let guess = request_cost::of_unscanned(text.len());
    claims::claim(guess).await.map(Some).map_err(refusal)
}

/// Exchanges a [`turn`] for the memory of its statement, ahead of those that wait if that fits now.
pub(super) async fn admit_in_turn(
    statement: &Statement,
    turn: Claim,
) -> Result<Admission, MysqlError> {
    let (present, bytes) = cost(statement, &[]);
    drop(turn);
    match claims::try_claim(bytes) {
        Ok(claim) => Ok(claim.into()),
        Err(_) => request_cost::admit_beside(present, bytes, false)
            .await
            .map_err(refusal),
    }
}

/// Waits for the memory of a statement, or fails with error 1041.
pub(super) async fn admit(
    statement: &Statement,
    given: &[Value],
    may_hold_locks: bool,
) -> Result<Admission, MysqlError> {
    let (present, bytes) = cost(statement, given);
    request_cost::admit_beside(present, bytes, may_hold_locks)
        .await
        .map_err(refusal)
}

/// Admits a statement that runs inside another. It does not wait, because the outer one may hold a claim.
pub(super) fn admit_nested(
    statement: &Statement,
    given: &[Value],
) -> Result<Admission, MysqlError> {
    match cost(statement, given).1 {
        0..=NESTED_UNCOUNTED_BYTES => Ok(Admission::default()),
        bytes => request_cost::admit_now(bytes).map_err(refusal),
    }
}

/// Waits until so many bytes may be read or copied.
pub(super) async fn room_for(bytes: usize) -> Result<(), MysqlError> {
    request_cost::room_for(bytes).await.map_err(refusal)
}

/// Does the same for a copy of a packet, of which `present` bytes have arrived. Its sender may hold locks.
pub(super) async fn room_to_copy(present: usize, bytes: usize) -> Result<(), MysqlError> {
    let admitted = request_cost::admit_beside(present, bytes, true).await;
    admitted.map(drop).map_err(refusal)
}

/// Returns the bytes that a statement holds already, and those that it takes when it runs.
fn cost(statement: &Statement, given: &[Value]) -> (usize, usize) {
    let literals = statement.slots.iter().filter_map(|slot| match slot {
        Slot::Literal(value, _) => Some(value),
        Slot::Variable(_) | Slot::Given => None,
    });
    let literals: usize = literals.map(Value::size_bytes).sum();
    let values = literals + request_cost::size_of_values(given, &[]);
    let shape = match statement.shape.len() {
        0..=UNSCANNED_BYTES => 0,
        bytes => aside(bytes / SCAN_SPEEDUP, || cost_of_shape(statement)),
    };
    // Of the seven copies of a value, those in the packet and the statement exist already. Long data has no packet.
    (literals + values, shape + values * 5)
}

fn cost_of_shape(statement: &Statement) -> usize {
    let of = |shape: &str| {
        let bytes = request_cost::of_translated(shape, OPERATION_BYTES);
        bytes + BESIDE_BYTES.min(2 * bytes)
    };
    let Some(pieces) = pieces(&statement.shape, statement.slots.len()) else {
        return of(&statement.shape);
    };
    let largest = pieces.iter().map(|piece| of(&piece.shape)).max();
    let copies = 3 * statement.shape.len() + statement.slots.len() * size_of::<Value>();
    largest.unwrap_or(0) + BESIDE_BYTES + copies
}

fn refusal(error: Error) -> MysqlError {
    MysqlError::of(errors::OUT_OF_RESOURCES, format!("Out of memory; {error}"))
}

/// Makes a reservation cover these values. A few small ones are not counted.
pub(crate) fn cover<'a>(
    memory: &mut Reservation,
    values: impl Iterator<Item = &'a Value>,
) -> Result<(), MysqlError> {
    const UNCOUNTED_BYTES: usize = 4 << 10;
    let bytes: usize = values
        .map(|it| 2 * size_of::<Value>() + it.size_bytes())
        .sum();
    if bytes <= UNCOUNTED_BYTES.max(memory.bytes()) || memory.try_resize(bytes) {
        return Ok(());
    }
    let message = "Out of memory; the cursors, results or variables of this stored program do not fit at the moment: select fewer rows";
    Err(MysqlError::of(errors::OUT_OF_RESOURCES, message))
}
