//! The count and the id that the client of a write is told.

use tidegate_engine::{ResultSet, Value};
use tidegate_mysql_dialect::{Action, Answers, Outline};
use tidegate_mysql_functions::report::Counts;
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
    /// Rows that the engine has written.
    changes: u64,
    /// What it has reported beside that.
    counts: Counts,
    /// Rows behind VALUES.
    listed: u64,
    /// Rows that IGNORE has skipped, and that have their warning.
    skipped: u64,
}

/// The text in the reply to a write.
#[derive(Debug, Clone, Copy, Default)]
pub(super) enum Info {
    #[default]
    None,
    Matched {
        rows: u64,
        changed: u64,
    },
    Loaded {
        rows: u64,
        changes: u64,
    },
    Records {
        rows: u64,
        duplicates: u64,
    },
}

impl Info {
    pub fn text(self, warnings: u64) -> String {
        match self {
            Self::None => String::new(),
            Self::Loaded { rows, changes } => {
                let (deleted, skipped) =
                    (changes.saturating_sub(rows), rows.saturating_sub(changes));
                format!(
                    "Records: {rows}  Deleted: {deleted}  Skipped: {skipped}  Warnings: {warnings}"
                )
            }
            Self::Matched { rows, changed } => {
                format!("Rows matched: {rows}  Changed: {changed}  Warnings: {warnings}")
            }
            Self::Records { rows, duplicates } => {
                format!("Records: {rows}  Duplicates: {duplicates}  Warnings: {warnings}")
            }
        }
    }
}

impl Written {
    /// Adds what the engine has reported for a step, before [`Self::add`].
    pub fn add_counts(&mut self, answers: &Answers, result: &ResultSet, counts: Counts) {
        let changes = result.changes;
        match answers {
            // Its rows tell which count twice.
            Answers::Upserted(_) if result.rows.iter().any(|row| row[0] == Value::Integer(1)) => {}
            Answers::Upserted(_) | Answers::Count | Answers::Inserted { .. } => {
                self.count += counts.updated
            }
            _ => return,
        }
        self.count += counts.replaced;
        self.changes += changes;
        self.counts.rows += counts.rows.max(changes);
        self.counts.unchanged += counts.unchanged;
        self.counts.updated += counts.updated;
        self.counts.replaced += counts.replaced;
    }

    /// Adds rows that an UPDATE has matched without a step that writes.
    pub fn add_unchanged(&mut self, rows: u64) {
        self.counts.rows += rows;
        self.counts.unchanged += rows;
    }

    /// The rows behind VALUES of the plans that have ended.
    pub fn listed(&self) -> u64 {
        self.listed
    }

    /// The rows that it has matched, or was offered.
    pub fn rows(&self) -> u64 {
        self.counts.rows.max(self.listed)
    }

    /// Ends a plan. Gives the text so far, and how many more rows IGNORE has skipped.
    pub fn end(&mut self, outline: &Outline, counts_found: bool) -> (Info, u64) {
        if let Action::Insert {
            listed: Some(rows), ..
        } = outline.action
        {
            self.listed += rows;
        }
        let (rows, counts) = (self.rows(), self.counts);
        // For such a client they are written all the same.
        let found = if counts_found { counts.unchanged } else { 0 };
        let changed = self.changes.saturating_sub(found);
        let duplicates = match outline.ignores {
            true => rows.saturating_sub(changed),
            false if self.listed == 0 => counts.replaced + counts.updated,
            false => counts.replaced + counts.updated + found,
        };
        let info = match outline.action {
            Action::Other => Info::None,
            Action::Update => Info::Matched { rows, changed },
            Action::Insert { .. } if self.listed == 1 => Info::None,
            Action::Insert { .. } | Action::Alter => Info::Records { rows, duplicates },
        };
        if !outline.ignores || matches!(outline.action, Action::Insert { updates: true, .. }) {
            return (info, 0);
        }
        let skipped = duplicates.saturating_sub(counts.unchanged + self.skipped);
        self.skipped += skipped;
        if counts_found && outline.action == Action::Update {
            self.count += skipped;
        }
        (info, skipped)
    }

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
