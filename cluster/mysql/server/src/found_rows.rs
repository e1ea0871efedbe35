//! `FOUND_ROWS()` after a query with an offset: the rows that it has skipped count.
//!
//! An empty page does not tell how many those were. Few clients ask, so they are counted only then.

use tidegate_engine::Value;
use tidegate_mysql_dialect::{MysqlError, Plan, Translation};
use tidegate_mysql_wire::words::words;

use super::diagnostics::EmptyPage;
use super::error::ends_transaction;
use super::session::Session;

/// What a session keeps of a query for that.
const BYTES_MAX: usize = 16 << 10;

impl Session {
    pub(super) fn set_found_rows(&mut self, rows: i64) {
        (self.found_rows, self.empty_page) = (rows, None);
    }

    /// Call it after a statement has succeeded.
    pub(super) fn add_skipped_rows(&mut self, made: &Translation, shape: &str, given: &[Value]) {
        let offset = (made.outline.offset.as_ref())
            .and_then(|it| it.value(given, &self.moment(0, &[])).ok());
        let Some(Value::Integer(offset @ 1..)) = offset else {
            return;
        };
        if self.found_rows > 0 {
            self.found_rows = self.found_rows.saturating_add(offset);
            return;
        }
        let is_kept = matches!(&made.plan, Plan::Run(steps) if steps.iter().all(|it| it.role().is_none()))
            && shape.len()
                + size_of_val(given)
                + given.iter().map(Value::size_bytes).sum::<usize>()
                <= BYTES_MAX;
        let query = is_kept.then(|| (shape.to_owned(), given.to_vec()));
        self.empty_page = Some(EmptyPage { offset, query });
    }

    /// Counts the rows before an empty page, if this statement calls the function.
    pub(super) async fn count_skipped_rows(&mut self, shape: &str) -> Result<(), MysqlError> {
        let asks = |_: &mut EmptyPage| {
            (words(shape, BYTES_MAX).windows(2))
                .any(|call| call[0].is("FOUND_ROWS") && call[1].is("("))
        };
        let Some(EmptyPage { offset, query }) = self.empty_page.take_if(asks) else {
            return Ok(());
        };
        let counting = query.and_then(|(shape, given)| Some((counting(&shape)?, given)));
        let (shape, given) = counting.ok_or_else(|| {
            MysqlError::unsupported(
                "FOUND_ROWS() after this query with an offset beyond its rows (use COUNT)",
            )
        })?;
        let counted = self.planned(&shape, &given).await;
        if counted.as_ref().is_err_and(ends_transaction) {
            self.lose().await;
        }
        counted?;
        self.diagnostics.raised = Default::default();
        self.found_rows = self.found_rows.min(offset);
        Ok(())
    }
}

/// The query with SQL_CALC_FOUND_ROWS.
fn counting(shape: &str) -> Option<String> {
    let (all, mut depth) = (words(shape, usize::MAX), 0);
    let outermost = all
        .iter()
        .take_while(|word| word.is("("))
        .count()
        .cast_signed();
    let first = all.iter().find(|word| {
        depth += isize::from(word.is("(")) - isize::from(word.is(")"));
        depth == outermost && word.is("SELECT")
    })?;
    let (head, rest) = shape.split_at(first.at + first.text.len());
    Some(format!("{head} SQL_CALC_FOUND_ROWS {rest}"))
}
