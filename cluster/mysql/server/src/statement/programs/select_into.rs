//! `SELECT … INTO` in a body. MySQL assigns each column before it computes the next, which may read that variable.

use std::ops::Range;

use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_programs::{Leaf, Local, Machine, Target};
use tidegate_mysql_wire::literals::{Slot, Statement, variable_key};
use tidegate_mysql_wire::words::each_word;

use super::Interpreter;
use super::operations::NO_DATA;

/// These words end a select list.
const CLAUSES: [&str; 10] = [
    "FROM",
    "WHERE",
    "GROUP",
    "HAVING",
    "ORDER",
    "LIMIT",
    "WINDOW",
    "UNION",
    "EXCEPT",
    "INTERSECT",
];
/// The arguments of these functions are computed before any assignment.
const AGGREGATES: [&str; 6] = ["SUM", "COUNT", "MIN", "MAX", "AVG", "GROUP_CONCAT"];

#[derive(Default)]
struct SelectList {
    /// The text and the slots of each column, if the query has no other clause.
    columns: Vec<(Range<usize>, Range<usize>)>,
    /// The slots that may read the target of an earlier column.
    dependent: Vec<usize>,
}

impl SelectList {
    fn of(statement: &Statement, targets: &[Target], locals: &[Local]) -> Self {
        let (mut list, shape) = (Self::default(), statement.shape.as_str());
        if targets.len() < 2 || statement.slots.is_empty() {
            return list;
        }
        let (mut depth, mut slot) = (0_i32, 0_usize);
        let mut start: Option<(usize, usize)> = None;
        let (mut aggregate_depth, mut has_subquery) = (None, false);
        let mut is_bare = statement.assigned.is_empty()
            && each_word(shape).next().is_some_and(|it| it.is("SELECT"));
        for word in each_word(shape) {
            depth += i32::from(word.is("(")) - i32::from(word.is(")"));
            aggregate_depth = aggregate_depth.filter(|outer: &i32| depth > *outer);
            if word.is("?") {
                let is_read = |target: &Target| match (target, statement.slots.get(slot)) {
                    (Target::User(name), Some(Slot::Variable(read))) => {
                        variable_key(name) == variable_key(read)
                    }
                    (Target::Local(at), Some(Slot::Given)) => shape[..word.end()]
                        .ends_with(locals[*at].declared.parameter().trim_end_matches(')')),
                    _ => false,
                };
                if aggregate_depth.is_none() && targets.iter().take(list.columns.len()).any(is_read)
                {
                    list.dependent.push(slot);
                }
                slot += 1;
            } else if word.is("SELECT") {
                has_subquery = depth > 0;
                if depth == 0 {
                    start = Some((word.end(), slot));
                }
            } else if !has_subquery && AGGREGATES.iter().any(|it| word.is(it)) {
                aggregate_depth = aggregate_depth.or(Some(depth));
            } else if depth == 0 && CLAUSES.iter().any(|it| word.is(it)) {
                is_bare = false;
                break;
            } else if depth == 0
                && word.is(",")
                && let Some((at, first)) = start
            {
                list.columns.push((at..word.at, first..slot));
                (start, has_subquery) = (Some((word.end(), slot)), false);
            }
        }
        match start.filter(|_| is_bare && slot == statement.slots.len()) {
            Some((at, first)) => list.columns.push((at..shape.len(), first..slot)),
            None => list.columns.clear(),
        }
        list
    }
}

impl Interpreter<'_> {
    pub(super) async fn select_into(
        &mut self,
        machine: &mut Machine<'_>,
        query: &Leaf,
        targets: &[Target],
    ) -> Result<(), MysqlError> {
        let list = SelectList::of(&query.statement, targets, &machine.body.locals);
        if list.dependent.is_empty() {
            return self.select_row(machine, query, targets).await;
        }
        if list.columns.len() == targets.len() {
            return Box::pin(self.select_by_column(machine, query, targets, list)).await;
        }
        let before = self
            .session
            .values(&query.statement, &machine.given(query))?;
        self.select_row(machine, query, targets).await?;
        let after = self
            .session
            .values(&query.statement, &machine.given(query))?;
        // With tables, MySQL's plan decides whether a column sees the old value or the new one.
        match list.dependent.iter().all(|at| before[*at] == after[*at]) {
            true => Ok(()),
            false => Err(MysqlError::unsupported(
                "a column of SELECT ... INTO that reads the variable of an earlier column (select into another variable)",
            )),
        }
    }

    async fn select_by_column(
        &mut self,
        machine: &mut Machine<'_>,
        query: &Leaf,
        targets: &[Target],
        list: SelectList,
    ) -> Result<(), MysqlError> {
        let mut taken = 0;
        for ((text, slots), target) in list.columns.into_iter().zip(targets) {
            let statement = Statement {
                shape: format!("SELECT {}", query.statement.shape[text].trim()),
                slots: query.statement.slots[slots].to_vec(),
                ..Statement::default()
            };
            let given = machine.given(query).split_off(taken);
            taken += crate::prepared::given(&statement);
            let (value, kind) = self.scalar_leaf(&statement, &given).await?;
            self.assign_cell(machine, target, value, kind).await?;
        }
        self.session.history_mut().row_count = 1;
        self.session.history_mut().set_found_rows(1);
        Ok(())
    }

    async fn select_row(
        &mut self,
        machine: &mut Machine<'_>,
        query: &Leaf,
        targets: &[Target],
    ) -> Result<(), MysqlError> {
        let (columns, rows) = self
            .query_leaf(&query.statement, &machine.given(query))
            .await?;
        if columns.len() != targets.len() {
            return Err(MysqlError::of(
                errors::WRONG_NUMBER_OF_COLUMNS_IN_SELECT,
                "The used SELECT statements have a different number of columns",
            ));
        }
        let (count, first) = (rows.len(), rows.into_iter().next());
        self.session.history_mut().row_count = i64::from(count > 0);
        match first {
            Some(row) => self.assign_cells(machine, targets, row, &columns).await?,
            None => self
                .session
                .history_mut()
                .diagnostics
                .warn(errors::SP_FETCH_NO_DATA, NO_DATA),
        }
        match count > 1 {
            true => Err(MysqlError::of(
                errors::TOO_MANY_ROWS,
                "Result consisted of more than one row",
            )),
            false => Ok(()),
        }
    }
}
