//! Runs a write to a WITHOUT ROWID table once for each key.

use std::num::NonZeroUsize;
use std::ops::ControlFlow;

use super::statements::{bind_all, bind_one};
use super::{Bindings, Column, Connection, Counted, Row, undo};
use crate::error::{Error, Result};
use crate::statement_gate::{KeyedWrite, Parameters, Tracing};
use crate::supervision;
use crate::value::Value;

impl Connection {
    /// The further parameters of each step, which `rows` finds. `None` where the write can run as a whole.
    pub(crate) fn steps_of(
        &mut self,
        write: &KeyedWrite,
        rows: &str,
        bindings: Bindings<'_>,
        written: Option<&Parameters>,
    ) -> Result<Option<Vec<Vec<Value>>>> {
        let (mut steps, mut last, mut ascend) = (Vec::new(), None, true);
        self.run_rewritten(rows, bindings, written, None, None, |row| {
            let id = row.get(0).as_integer();
            if id == last {
                steps.pop();
            }
            ascend &= last <= id;
            last = id;
            steps.push(
                (1..row.len())
                    .map(|at| row.value(at))
                    .collect::<Result<_>>()?,
            );
            Ok(())
        })?;
        Ok((!(ascend && write.may_run_whole)).then_some(steps))
    }

    /// Gives the number of changed rows. After an error, the caller must undo the earlier steps.
    pub(crate) fn run_steps(
        &mut self,
        (write, steps): (&KeyedWrite, Vec<Vec<Value>>),
        bindings: Bindings<'_>,
        written: Option<&Parameters>,
        tracing: Option<&Tracing>,
        columns: &mut Vec<Column>,
        mut each: impl FnMut(&Row<'_>) -> Result<()>,
    ) -> Result<i64> {
        let take = |connection: &mut Self| match tracing {
            Some(tracing) => connection.take_traced(&write.step, tracing),
            None => connection.take_statement(&write.step),
        };
        let before = self.changes();
        let mut all = Counted {
            changes: 0,
            logged: 0,
        };
        let mut statement = take(self)?;
        for values in steps {
            if supervision::should_stop() {
                return Err(Error::Interrupted);
            }
            // A statement that has run before switches the count of violations off too late.
            if self.ignores_violations {
                statement = take(self)?;
            }
            // An interrupt would otherwise end the transaction.
            undo::keep_journal(&statement);
            bind_all(&mut statement, bindings, written)?;
            for (at, value) in (write.parameters..).zip(&values) {
                bind_one(&mut statement, NonZeroUsize::MIN.saturating_add(at), value)?;
            }
            // What `changes()` answers in a trigger.
            self.set_changes(before);
            let each = |row: &Row<'_>| each(row).map(ControlFlow::Continue);
            let outcome = self.drive(&mut statement, std::iter::empty(), each);
            if let Some(counted) = self.counted {
                all.changes += counted.changes;
                all.logged += counted.logged;
            }
            self.counted = Some(all);
            outcome?;
        }
        *columns = self.describe_columns(&statement)?;
        self.cache.put(&write.step, statement);
        self.counted = Some(all);
        Ok(all.changes)
    }
}
