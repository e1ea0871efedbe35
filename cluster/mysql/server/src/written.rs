//! The count and the id that the client of a write is told.

use tidegate_engine::{ResultSet, Value};
use tidegate_mysql_dialect::Answers;
use tidegate_mysql_wire::reply::Answer;

/// What the steps of one statement have written so far.
#[derive(Default)]
pub(super) struct Written {
    count: u64,
    /// The first id that the table made: `LAST_INSERT_ID()` from now on.
    first_made: Option<i64>,
    /// The x of `LAST_INSERT_ID(x)`, which counts where none was made.
    chosen: Option<i64>,
    /// The id of the last row, which is told where none was made.
    last: i64,
}

impl Written {
    /// Adds the result of a step. `given` are the statement's parameters.
    pub fn add(&mut self, answers: &Answers, result: &ResultSet, given: &[Value]) {
        if let Answers::Upserted(within) = answers {
            return self.add_rows(&result.rows, within.has_made_ids(given));
        }
        self.count += result.changes;
        if matches!(answers, Answers::Inserted { .. }) && result.changes > 0 {
            self.last = result.last_insert_rowid.unwrap_or_default();
            // A 0 that is stored, under NO_AUTO_VALUE_ON_ZERO, is no id that was made.
            if answers.has_made_ids(given) && self.last != 0 {
                let others = result.changes.cast_signed() - 1;
                self.first_made.get_or_insert(self.last - others);
            }
        }
    }

    /// Rows as [`Answers::Upserted`] describes them.
    fn add_rows(&mut self, rows: &[Vec<Value>], makes_ids: bool) {
        let (mut has_written, mut last) = (false, None);
        for row in rows {
            let [fate, id, is_given] = [0, 1, 2].map(|at| row.get(at).and_then(Value::as_integer));
            self.count += match fate {
                None | Some(3) => 0,
                Some(1) => 2,
                Some(_) => 1,
            };
            if let Some(x) = row.get(3).filter(|_| fate != Some(0)) {
                self.choose(x);
            }
            if makes_ids && matches!(fate, None | Some(0)) && is_given != Some(1) {
                self.first_made = self.first_made.or(id.filter(|id| *id != 0));
            }
            has_written |= !matches!(fate, Some(2 | 3));
            last = id;
        }
        self.last = last.filter(|_| has_written).unwrap_or(self.last);
    }

    /// Takes the x of `LAST_INSERT_ID(x)`, and gives it as a number.
    pub fn choose(&mut self, x: &Value) -> i64 {
        *self.chosen.insert(x.as_integer().unwrap_or(0))
    }

    /// `LAST_INSERT_ID()` from now on, if the statement changes it.
    pub fn remembered(&self) -> Option<i64> {
        self.first_made.or(self.chosen)
    }

    pub fn answer(&self) -> Answer {
        Answer::Done {
            changes: self.count,
            last_id: self.remembered().unwrap_or(self.last).cast_unsigned(),
        }
    }
}
