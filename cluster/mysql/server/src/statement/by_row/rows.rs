//! What happens to each row, and when its triggers fire.

use std::collections::HashSet;

use tidegate_engine::Value;
use tidegate_mysql_dialect::row_plan::{Adding, Changing, Removing, Work};
use tidegate_mysql_dialect::{Action, MysqlError};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::warnings::Level;
use tidegate_mysql_schema::definition::Form;
use tidegate_mysql_schema::program::{Event, Timing};

use super::cascades::Feedback;
use super::state::{Job, Row, RowWriter, Tally};
use super::steps::Fate;

impl RowWriter<'_> {
    pub(super) async fn each_row(
        &mut self,
        job: Job<'_>,
        tally: &mut Tally,
    ) -> Result<(), MysqlError> {
        if let Work::Insert(adding) = &job.plan.work
            && let Some(answers) = &adding.direct
        {
            self.check_bound_variables()?;
            self.offer_row(
                job,
                adding,
                Vec::new(),
                answers.has_made_ids(job.given),
                tally,
            )
            .await?;
            tally.rows += 1;
        }
        for source in &job.plan.sources {
            let mut rows = self.read_for_row(job, source, Vec::new(), tally).await?;
            let _of_rows = self.statement.transaction.take_result_memory();
            if !matches!(job.plan.work, Work::Insert(_)) {
                // A join may find a row several times, and an outer one may find none.
                let mut seen = HashSet::new();
                rows.retain(|row| row[0].as_integer().is_some_and(|id| seen.insert(id)));
            }
            if self
                .statement
                .session
                .variables()
                .usual()
                .foreign_key_checks
                && let Some(feedback) = Feedback::of(job)
            {
                Box::pin(self.remove_with_feedback(job, source, &feedback, rows, tally)).await?;
                continue;
            }
            for row in rows {
                tokio::task::coop::consume_budget().await;
                self.statement
                    .environment
                    .check_stop(self.statement.session)?;
                self.take_row(job, row, tally).await?;
                drop(self.statement.transaction.take_result_memory());
            }
        }
        Ok(())
    }

    pub(super) async fn take_row(
        &mut self,
        job: Job<'_>,
        row: Row,
        tally: &mut Tally,
    ) -> Result<(), MysqlError> {
        self.check_bound_variables()?;
        match &job.plan.work {
            Work::Insert(adding) => self.add_row(job, adding, row, tally).await?,
            Work::Delete(removing) => self.remove_row(job, removing, row, tally).await?,
            Work::Update(changing) => {
                let read = match changing.is_read_by_source && tally.rows == 0 {
                    true => Some(row),
                    false => self
                        .read_for_row(job, &changing.read, row, tally)
                        .await?
                        .pop(),
                };
                // A cascade has removed it.
                let Some(read) = read else { return Ok(()) };
                self.change_row(job, changing, read, tally).await?;
            }
        }
        tally.rows += 1;
        Ok(())
    }

    async fn add_row(
        &mut self,
        job: Job<'_>,
        adding: &Adding,
        mut new: Row,
        tally: &mut Tally,
    ) -> Result<(), MysqlError> {
        // A BEFORE trigger sees 0 for an id that the table will make.
        let open_id = id_place(job).filter(|at| new[*at] == Value::Null);
        if let Some(at) = open_id {
            new[at] = Value::Integer(0);
        }
        self.fire(
            job,
            (Timing::Before, Event::Insert),
            None,
            Some(&mut new[..]),
        )
        .await?;
        let keeps_zero = open_id.is_none()
            && self
                .statement
                .session
                .variables()
                .modes()
                .no_auto_value_on_zero;
        if let Some(at) = id_place(job).filter(|at| new[*at] == Value::Integer(0) && !keeps_zero) {
            new[at] = Value::Null;
        }
        for (at, column) in job.plan.table.columns.iter().enumerate() {
            if !column.auto_increment {
                settle_null(
                    job,
                    at,
                    &mut new[at + 1],
                    adding.omitted.contains(&at),
                    tally,
                )?;
            }
        }
        let makes_id = id_place(job).is_some_and(|at| new[at] == Value::Null);
        self.offer_row(job, adding, new, makes_id, tally).await
    }

    /// Adds a row, or does what the statement wants for its duplicates.
    async fn offer_row(
        &mut self,
        job: Job<'_>,
        adding: &Adding,
        mut new: Row,
        makes_id: bool,
        tally: &mut Tally,
    ) -> Result<(), MysqlError> {
        let may_have_nul = adding.direct.is_some()
            || new
                .iter()
                .filter_map(Value::as_text)
                .any(|it| it.contains('\0'));
        if may_have_nul && let Some(check) = &adding.check {
            self.read_for_row(job, check, new.clone(), tally).await?;
        }
        // A REPLACE meets at most one row in each key.
        for _ in 0..=job.plan.table.keys.len() {
            let Fate::Written(mut stored) =
                self.write_for_row(job, &adding.write, &new, tally).await?
            else {
                return Ok(());
            };
            if stored.pop() == Some(Value::Integer(0)) {
                tally.added += 1;
                tally.last = id_in(job, &stored);
                if makes_id && tally.last != 0 {
                    tally.first_made.get_or_insert(tally.last);
                }
                return self
                    .fire(
                        job,
                        (Timing::After, Event::Insert),
                        None,
                        Some(&mut stored[..]),
                    )
                    .await;
            }
            if let Some(changing) = &adding.update {
                self.check_bound_variables()?;
                if makes_id {
                    check_id_unread(job, changing)?;
                }
                new[0] = stored.swap_remove(0);
                return match self
                    .read_for_row(job, &changing.read, new, tally)
                    .await?
                    .pop()
                {
                    Some(read) => self.change_row(job, changing, read, tally).await,
                    None => Ok(()),
                };
            }
            if let Some(removing) = &adding.replace {
                self.remove_row(job, removing, stored, tally).await?;
            }
        }
        Err(MysqlError::of(
            errors::DUP_ENTRY,
            "Duplicate entry, which REPLACE could not delete",
        ))
    }

    /// `old` is what [`Changing::read`] has returned.
    async fn change_row(
        &mut self,
        job: Job<'_>,
        changing: &Changing,
        mut old: Row,
        tally: &mut Tally,
    ) -> Result<(), MysqlError> {
        let columns = &job.plan.table.columns;
        let mut values = old.split_off(columns.len() + 1).into_iter();
        let (mut new, mut touched) = (old.clone(), vec![false; columns.len()]);
        for (&at, value) in changing.computed.iter().zip(&mut values) {
            touched[at] = value != old[at + 1];
            new[at + 1] = value;
        }
        if let Some(x) = values.next() {
            tally.chosen = Some(x.as_integer().unwrap_or(0));
        }
        self.fire(
            job,
            (Timing::Before, Event::Update),
            Some(&old[..]),
            Some(&mut new[..]),
        )
        .await?;
        for (at, column) in columns.iter().enumerate() {
            touched[at] = column.generated.is_none() && (touched[at] || new[at + 1] != old[at + 1]);
            if touched[at] {
                settle_null(job, at, &mut new[at + 1], false, tally)?;
            }
        }
        self.check_own_children(job, &old, &new).await?;
        let write = changing.writes.iter().find(|(written, _)| {
            touched
                .iter()
                .zip(written)
                .all(|(needs, has)| *has || !*needs)
        });
        let fate = match write.filter(|_| touched.contains(&true)) {
            Some((_, step)) => self.write_for_row(job, step, &new, tally).await?,
            None => Fate::Untouched,
        };
        let mut stored = match fate {
            Fate::Skipped => return Ok(()),
            Fate::Untouched => {
                tally.unchanged += 1;
                old.clone()
            }
            Fate::Written(stored) => {
                tally.changed += 1;
                if job.outline.action != Action::Update {
                    tally.last = id_in(job, &stored);
                }
                stored
            }
        };
        self.fire(
            job,
            (Timing::After, Event::Update),
            Some(&old[..]),
            Some(&mut stored[..]),
        )
        .await
    }

    /// A row that a cascade has removed fires nothing.
    async fn remove_row(
        &mut self,
        job: Job<'_>,
        removing: &Removing,
        mut row: Row,
        tally: &mut Tally,
    ) -> Result<(), MysqlError> {
        if let Some(read) = &removing.read {
            let Some(old) = self.read_for_row(job, read, row, tally).await?.pop() else {
                return Ok(());
            };
            self.fire(job, (Timing::Before, Event::Delete), Some(&old[..]), None)
                .await?;
            row = old;
        }
        let Fate::Written(old) = self
            .write_for_row(job, &removing.write, &row, tally)
            .await?
        else {
            return Ok(());
        };
        tally.removed += 1;
        self.fire(job, (Timing::After, Event::Delete), Some(&old[..]), None)
            .await
    }

    async fn fire(
        &mut self,
        job: Job<'_>,
        when: (Timing, Event),
        old: Option<&[Value]>,
        mut new: Option<&mut [Value]>,
    ) -> Result<(), MysqlError> {
        let table = &job.plan.table;
        for program in &job.plan.triggers {
            if program
                .trigger
                .as_ref()
                .is_some_and(|it| (it.timing, it.event) == when)
            {
                // The hidden columns of keys come last.
                let count = table.visible().count();
                let old = old.map(|row| &row[1..=count]);
                let new = new.as_deref_mut().map(|row| &mut row[1..=count]);
                self.statement
                    .interpreter()
                    .run_trigger(program, table, old, new)
                    .await?;
            }
        }
        Ok(())
    }
}

/// The place of the AUTO_INCREMENT column in a row.
fn id_place(job: Job<'_>) -> Option<usize> {
    let at = job
        .plan
        .table
        .columns
        .iter()
        .position(|it| it.auto_increment)?;
    Some(at + 1)
}

/// The engine does not tell which id it has made for a row that has met a duplicate.
fn check_id_unread(job: Job<'_>, changing: &Changing) -> Result<(), MysqlError> {
    let Some(id) = job.plan.table.auto_increment() else {
        return Ok(());
    };
    match changing.reads_offered_id {
        true => Err(MysqlError::unsupported(&format!(
            "VALUES({}) of a generated id (give the id, or leave it out of ON DUPLICATE KEY UPDATE)",
            id.name
        ))),
        false => Ok(()),
    }
}

fn id_in(job: Job<'_>, row: &[Value]) -> i64 {
    id_place(job)
        .and_then(|at| row[at].as_integer())
        .unwrap_or(0)
}

/// Applies NOT NULL to the value for the column at this place.
fn settle_null(
    job: Job<'_>,
    at: usize,
    value: &mut Value,
    is_omitted: bool,
    tally: &mut Tally,
) -> Result<(), MysqlError> {
    let (column, outline) = (&job.plan.table.columns[at], job.outline);
    if *value != Value::Null || column.nullable || column.generated.is_some() {
        return Ok(());
    }
    let name = &column.name;
    let (code, message) = match is_omitted {
        true => (
            errors::NO_DEFAULT_FOR_FIELD,
            format!("Field '{name}' doesn't have a default value"),
        ),
        false => (errors::BAD_NULL, format!("Column '{name}' cannot be null")),
    };
    let is_only_row = tally.rows == 0
        && matches!(
            outline.action,
            Action::Insert {
                listed: Some(1),
                ..
            }
        );
    if outline.is_strict || (is_only_row && !is_omitted && !outline.ignores) {
        return Err(MysqlError::of(code, message));
    }
    tally.warnings.push(Level::Warning, code, || message);
    *value = match column.stored_zero() {
        Value::Text(text) if column.form == Form::Bytes => Value::Blob(text.into_bytes()),
        zero => zero,
    };
    Ok(())
}
