//! Statements that a client has prepared.

use std::collections::HashMap;

use tidegate_engine::Value;
use tidegate_mysql_functions::errors;

use super::cursor::Cursor;
use super::error::out_of_memory;
use tidegate_front::retained::Retained;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_wire::command::{Types, parameters};
use tidegate_mysql_wire::literals::{Slot, Statement};
use tidegate_mysql_wire::pack::{Bytes, Pack};
use tidegate_mysql_wire::packet::Fields;

/// Most statements of one connection, and most bytes of their texts.
const STATEMENTS_MAX: usize = 1_024;
const BYTES_MAX: usize = 16 << 20;
/// Most parameters of one: the protocol has two bytes for them.
const PARAMETERS_MAX: usize = 65_535;
/// Kept for each: its type, and a place for long data.
const PARAMETER_BYTES: usize = 2 + size_of::<Option<Vec<u8>>>();

/// Those of one connection, by number.
pub struct Prepared {
    statements: HashMap<u32, One>,
    /// The numbers of those that PREPARE has named, by their names in lower case.
    names: HashMap<String, u32>,
    last: u32,
    /// Of their texts,
    text_bytes: usize,
    /// and of all that they keep.
    bytes: usize,
    pub(super) memory: Retained,
}

struct One {
    statement: Statement,
    /// The database that was selected when it was prepared.
    home: Option<String>,
    text_bytes: usize,
    /// With what holds its parameters.
    bytes: usize,
    types: Types,
    /// Parameters that came in advance, in pieces.
    long: Vec<Option<Vec<u8>>>,
    long_bytes: usize,
    /// Why a piece was not taken. The next run is told.
    refused: Option<MysqlError>,
    /// It stays behind when the session goes to another shard.
    cursor: Option<Box<Cursor>>,
}

impl One {
    /// Gives the bytes that are free now.
    fn forget_long(&mut self) -> usize {
        self.long.fill(None);
        std::mem::take(&mut self.long_bytes)
    }
}

impl Prepared {
    /// None yet.
    pub fn new(memory: Retained) -> Self {
        Self {
            statements: HashMap::new(),
            names: HashMap::new(),
            last: 0,
            text_bytes: 0,
            bytes: 0,
            memory,
        }
    }

    /// Keeps a statement and gives its number.
    pub fn add(&mut self, mut statement: Statement) -> Result<u32, MysqlError> {
        let literals = statement.slots.iter().map(|slot| match slot {
            Slot::Literal(value, _) => value.size_bytes(),
            Slot::Variable(name) => name.len(),
            _ => 0,
        });
        let edits = statement.edits.iter();
        let edits = edits.map(|edit| size_of_val(edit) + edit.1.len());
        let text_bytes = statement.shape.len() + literals.chain(edits).sum::<usize>();
        if self.statements.len() >= STATEMENTS_MAX || self.text_bytes + text_bytes > BYTES_MAX {
            let message = format!(
                "Can't create more than max_prepared_stmt_count statements (current value: {STATEMENTS_MAX}; \
                 a connection keeps {BYTES_MAX} bytes of them)"
            );
            return Err(MysqlError::of(
                errors::MAX_PREPARED_STMT_COUNT_REACHED,
                message,
            ));
        }
        let count = given(&statement);
        if count > PARAMETERS_MAX {
            let message = "Prepared statement contains too many placeholders";
            return Err(MysqlError::of(errors::PS_MANY_PARAM, message));
        }
        statement.slots.shrink_to_fit();
        let slots = size_of_val(statement.slots.as_slice()) + count * PARAMETER_BYTES;
        let bytes = size_of::<One>() + text_bytes + slots;
        if !self.memory.resize(self.bytes + bytes) {
            return Err(out_of_memory("this prepared statement"));
        }
        self.last = self.last.wrapping_add(1).max(1);
        self.text_bytes += text_bytes;
        self.bytes += bytes;
        // After four billion the numbers begin again.
        self.close(self.last);
        let one = One {
            statement,
            home: None,
            text_bytes,
            bytes,
            types: Types::new(),
            long: vec![None; count],
            long_bytes: 0,
            refused: None,
            cursor: None,
        };
        self.statements.insert(self.last, one);
        Ok(self.last)
    }

    /// Keeps a statement under a name that no other has.
    pub fn add_named(
        &mut self,
        name: String,
        statement: Statement,
        home: Option<String>,
    ) -> Result<(), MysqlError> {
        let id = self.add(statement)?;
        self.set_home(id, home);
        self.names.insert(name, id);
        Ok(())
    }

    /// Returns the statement of this name, and its [home](Self::home).
    pub fn named(&self, name: &str) -> Option<(&Statement, Option<String>)> {
        let one = self.statements.get(self.names.get(name)?)?;
        Some((&one.statement, one.home.clone()))
    }

    /// Returns false if no statement has this name.
    pub fn close_named(&mut self, name: &str) -> bool {
        let id = self.names.get(name).copied();
        id.inspect(|id| self.close(*id)).is_some()
    }

    /// Its tables are in this database, whichever is selected later.
    pub fn set_home(&mut self, id: u32, home: Option<String>) {
        if let Some(one) = self.statements.get_mut(&id) {
            one.home = home;
        }
    }

    /// See [`Self::set_home`].
    pub fn home(&self, id: u32) -> Option<String> {
        self.statements.get(&id)?.home.clone()
    }

    /// Forgets a statement; one that is not known is no error.
    pub fn close(&mut self, id: u32) {
        self.take_cursor(id).ok();
        if let Some(one) = self.statements.remove(&id) {
            self.names.retain(|_, named| *named != id);
            self.text_bytes -= one.text_bytes;
            self.bytes -= one.bytes + one.long_bytes;
        }
    }

    /// Keeps the cursor of a statement that has none.
    pub(super) fn keep_cursor(&mut self, id: u32, cursor: Box<Cursor>) -> Result<(), MysqlError> {
        let one = self.statements.get_mut(&id).ok_or_else(|| unknown(id))?;
        if !self.memory.resize(self.bytes + cursor.memory()) {
            return Err(out_of_memory("this cursor"));
        }
        self.bytes += cursor.memory();
        one.cursor = Some(cursor);
        Ok(())
    }

    pub(super) fn take_cursor(&mut self, id: u32) -> Result<Option<Box<Cursor>>, MysqlError> {
        let one = self.statements.get_mut(&id).ok_or_else(|| unknown(id))?;
        Ok(one
            .cursor
            .take()
            .inspect(|cursor| self.bytes -= cursor.memory()))
    }

    /// Forgets what came in advance, and the cursor.
    pub fn reset(&mut self, id: u32) -> Result<(), MysqlError> {
        self.take_cursor(id)?;
        let one = self.statements.get_mut(&id).ok_or_else(|| unknown(id))?;
        self.bytes -= one.forget_long();
        one.refused = None;
        Ok(())
    }

    /// Adds to a parameter. Nobody is answered, so what is wrong is told when the statement runs.
    pub fn add_long(&mut self, id: u32, parameter: u16, bytes: &[u8], max: usize) {
        let one = self.statements.get_mut(&id);
        let Some(one) = one.filter(|one| one.refused.is_none()) else {
            return;
        };
        let long = one.long.get_mut(usize::from(parameter));
        let refusal = match long.filter(|_| one.long_bytes + bytes.len() <= max) {
            Some(long) if self.memory.resize(self.bytes + bytes.len()) => {
                long.get_or_insert_default().extend_from_slice(bytes);
                one.long_bytes += bytes.len();
                self.bytes += bytes.len();
                return;
            }
            Some(_) => out_of_memory("this long parameter"),
            None => {
                let message = "Result of a parameter was larger than max_allowed_packet, or there is no such parameter";
                MysqlError::of(errors::WARN_ALLOWED_PACKET_OVERFLOWED, message)
            }
        };
        self.refuse(id, refusal);
    }

    /// Forgets what came in advance, and makes the statement's next run fail.
    pub(super) fn refuse(&mut self, id: u32, refusal: MysqlError) {
        if let Some(one) = self.statements.get_mut(&id) {
            one.refused = Some(refusal);
            self.bytes -= one.forget_long();
        }
    }

    /// Returns the bytes that a run of the statement copies.
    pub(super) fn bytes_of(&self, id: u32) -> usize {
        self.statements
            .get(&id)
            .map_or(0, |one| one.bytes + one.long_bytes)
    }

    /// A statement with its parameters. [Reset](Self::reset) it once it is known to run on this node.
    pub fn run(&mut self, id: u32, sent: &[u8]) -> Result<(Statement, Vec<Value>), MysqlError> {
        let one = self.statements.get_mut(&id).ok_or_else(|| unknown(id))?;
        // Also of a run that is refused: a client may send the types only once.
        let values = parameters(sent, &mut one.types, &one.long);
        match one.refused.take().map_or(values, Err) {
            Err(refusal) => {
                self.bytes -= one.forget_long();
                Err(refusal)
            }
            Ok(values) => {
                let exact = one.statement.with_bound_decimals(&one.types, &values);
                Ok((exact.unwrap_or_else(|| one.statement.clone()), values))
            }
        }
    }

    /// What they take.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// For another node.
    pub fn pack(&self, out: &mut Vec<u8>) {
        (self.last, self.statements.len()).pack(out);
        for (id, one) in &self.statements {
            id.pack(out);
            one.statement.pack(out);
            one.home.pack(out);
            one.types.pack(out);
            one.refused.as_ref().map(|it| it.message.clone()).pack(out);
            for long in &one.long {
                long.clone().map(Bytes).pack(out);
            }
        }
        Vec::from_iter(self.names.clone()).pack(out);
    }

    /// Takes what was packed, if that fits.
    pub fn unpack(&mut self, from: &mut Fields<'_>) -> Option<()> {
        let (last, count) = <(u32, usize)>::unpack(from)?;
        for _ in 0..count {
            self.last = u32::unpack(from)?.checked_sub(1)?;
            let id = self.add(Pack::unpack(from)?).ok()?;
            let one = self.statements.get_mut(&id)?;
            (one.home, one.types) = Pack::unpack(from)?;
            one.refused =
                Option::<String>::unpack(from)?.map(|it| MysqlError::of(errors::UNKNOWN_ERROR, it));
            for long in &mut one.long {
                *long = Option::<Bytes>::unpack(from)?.map(|it| it.0);
            }
            one.long_bytes = one.long.iter().flatten().map(Vec::len).sum();
            self.bytes += one.long_bytes;
        }
        self.names = Vec::<(String, u32)>::unpack(from)?.into_iter().collect();
        self.last = last;
        self.memory.resize(self.bytes).then_some(())
    }

    /// Gives back the memory of what was forgotten. Call it after each command: long data counts while it runs.
    pub fn give_back(&mut self) {
        self.memory.resize(self.bytes);
    }
}

/// How many parameters a client has to give.
pub fn given(statement: &Statement) -> usize {
    let slots = statement.slots.iter();
    slots.filter(|slot| matches!(slot, Slot::Given)).count()
}

fn unknown(id: u32) -> MysqlError {
    let message = format!("Unknown prepared statement handler ({id}) given to EXECUTE");
    MysqlError::of(errors::UNKNOWN_STMT_HANDLER, message)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_front::body::BodyBudget;
    use tidegate_mysql_wire::literals::{Rules, next};

    fn statement(sql: &str) -> Statement {
        let statement = next(sql.as_bytes(), &mut 0, Rules::default());
        statement.expect("readable").expect("one")
    }

    #[test]
    fn statements_are_kept_run_and_forgotten_and_not_too_many() {
        let budget = BodyBudget::new(1 << 20, 1 << 20, std::time::Duration::ZERO);
        let mut prepared = Prepared::new(budget.retained());
        let id = prepared.add(statement("SELECT 'a', ?")).expect("space");
        prepared.add_long(id, 0, b"lo", 4);
        prepared.add_long(id, 0, b"ng", 4);
        let (_, values) = prepared.run(id, &[0, 1, 252, 0]).expect("runs");
        assert_eq!(values, [Value::from("long")]);
        prepared.add_long(id, 0, b"too long", 4);
        assert_eq!(
            prepared.run(id, &[0, 0]).expect_err("too long").number,
            1301
        );
        prepared.reset(id).expect("known");
        prepared.run(id, &[1, 0]).expect("NULL");
        prepared.close(id);
        prepared.close(id);
        assert_eq!(prepared.run(id, &[0, 0]).expect_err("closed").number, 1243);
        for _ in 0..STATEMENTS_MAX {
            prepared.add(statement("SELECT 1")).expect("space");
        }
        assert_eq!(
            prepared
                .add(statement("SELECT 1"))
                .expect_err("full")
                .number,
            1461
        );
    }
}
