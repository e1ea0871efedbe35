//! The plan of a write that fires triggers or calls stored functions, which takes its rows one by one.
//!
//! A *row* here is a row id, followed by the stored value of each column of the table. A step reads the row that it is
//! given as its kept values. Each step that writes returns the row that it has written.

use std::sync::Arc;

use tidegate_mysql_schema::definition::Table;
use tidegate_mysql_schema::program::Program;
use tidegate_mysql_schema::types::{Answers, Step};

/// See the module's head.
#[derive(Debug, Clone)]
pub struct RowPlan {
    /// The table that is written.
    pub table: Table,
    /// Its triggers, in their order.
    pub triggers: Vec<Arc<Program>>,
    /// The tables that the statement names, which its programs must not write.
    pub used: Vec<String>,
    /// The queries for the new rows of an INSERT, or for the ids of the rows that another write finds.
    pub sources: Vec<Step>,
    /// The statement is a DELETE with a LIMIT of its own.
    pub is_limited_delete: bool,
    /// What is done with each of those rows.
    pub work: Work,
    /// These run after the last row, and must return nothing.
    pub checks: Vec<Step>,
}

/// What is done with a row.
#[derive(Debug, Clone)]
pub enum Work {
    /// INSERT or REPLACE.
    Insert(Box<Adding>),
    /// UPDATE.
    Update(Box<Changing>),
    /// DELETE.
    Delete(Box<Removing>),
}

/// How a row is added.
#[derive(Debug, Clone)]
pub struct Adding {
    /// Fails for text with a NUL that a key would mistake for a duplicate.
    pub check: Option<Step>,
    /// A further value follows its row. Unless that is 0, the row is a duplicate, which it has only locked.
    pub write: Step,
    /// Present if `write` computes the statement's only row itself. It tells whether the table makes the id.
    pub direct: Option<Answers>,
    /// The places of the columns that have neither a value nor a default.
    pub omitted: Vec<usize>,
    /// What an upsert does with a duplicate.
    pub update: Option<Changing>,
    /// What a REPLACE does with one, if that fires triggers.
    pub replace: Option<Removing>,
}

/// How a row is changed.
#[derive(Debug, Clone)]
pub struct Changing {
    /// Returns the row, its `computed` values, and the x of `LAST_INSERT_ID(x)` if there is one.
    pub read: Step,
    /// The source returns the same as `read`, which its first row therefore does not need.
    pub is_read_by_source: bool,
    /// `read` uses the AUTO_INCREMENT value of the row that an upsert has offered.
    pub reads_offered_id: bool,
    /// The places of the columns that get a value before any trigger runs.
    pub computed: Vec<usize>,
    /// Each writes the columns that are true, unless they would all stay as they are. The cheapest comes first.
    pub writes: Vec<(Vec<bool>, Step)>,
}

/// How a row is deleted.
#[derive(Debug, Clone)]
pub struct Removing {
    /// Returns the row, if a BEFORE trigger needs it.
    pub read: Option<Step>,
    /// The columns of foreign keys that may decide which rows a DELETE finds.
    pub deciding_columns: Vec<String>,
    /// Deletes the row.
    pub write: Step,
}

impl RowPlan {
    /// All of its steps, beginning with the sources.
    pub fn steps(&self) -> Vec<&Step> {
        let mut all = Vec::from_iter(&self.sources);
        let (changing, removing) = match &self.work {
            Work::Insert(adding) => {
                all.push(&adding.write);
                all.extend(&adding.check);
                (adding.update.as_ref(), adding.replace.as_ref())
            }
            Work::Update(changing) => (Some(&**changing), None),
            Work::Delete(removing) => (None, Some(&**removing)),
        };
        if let Some(changing) = changing {
            all.push(&changing.read);
            all.extend(changing.writes.iter().map(|(_, step)| step));
        }
        if let Some(removing) = removing {
            all.extend(&removing.read);
            all.push(&removing.write);
        }
        all.extend(&self.checks);
        all
    }
}
