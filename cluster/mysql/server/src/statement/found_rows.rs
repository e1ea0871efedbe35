//! `FOUND_ROWS()` after a query with an offset: the rows that it has skipped count.
//!
//! An empty page does not tell how many those were. Few clients ask, so they are counted only then.

use tidegate_engine::Value;
use tidegate_mysql_dialect::{MysqlError, Plan, Translation};
use tidegate_mysql_wire::words::words;

use super::Execution;
use crate::diagnostics::EmptyPage;
use crate::session::Session;

/// What a session keeps of a query for that.
const BYTES_MAX: usize = 16 << 10;

impl Execution<'_> {
    /// Counts the rows before an empty page, if this statement calls the function.
    pub(super) async fn count_skipped_rows(&mut self, shape: &str) -> Result<(), MysqlError> {
        let asks = |_: &mut EmptyPage| {
            (words(shape, BYTES_MAX).windows(2))
                .any(|call| call[0].is("FOUND_ROWS") && call[1].is("("))
        };
        let Some(EmptyPage { offset, query }) = self.session.history_mut().empty_page.take_if(asks)
        else {
            return Ok(());
        };
        let counting = query.and_then(|(shape, given)| Some((counting(&shape)?, given)));
        let (shape, given) = counting.ok_or_else(|| {
            MysqlError::unsupported(
                "FOUND_ROWS() after this query with an offset beyond its rows (use COUNT)",
            )
        })?;
        self.planned(&shape, &given).await?;
        self.session.history_mut().diagnostics.raised = Default::default();
        self.session.history_mut().found_rows = self.session.history().found_rows.min(offset);
        Ok(())
    }
}

/// Call it after a statement has succeeded.
pub(super) fn add_skipped_rows(
    session: &mut Session,
    made: &Translation,
    shape: &str,
    given: &[Value],
) {
    let offset =
        (made.outline.offset.as_ref()).and_then(|it| it.value(given, &session.moment(0, &[])).ok());
    let Some(Value::Integer(offset @ 1..)) = offset else {
        return;
    };
    if session.history().found_rows > 0 {
        session.history_mut().found_rows = session.history().found_rows.saturating_add(offset);
        return;
    }
    let is_kept = matches!(&made.plan, Plan::Run(steps) if steps.iter().all(|it| it.role().is_none()))
        && shape.len() + size_of_val(given) + given.iter().map(Value::size_bytes).sum::<usize>()
            <= BYTES_MAX;
    let query = is_kept.then(|| (shape.to_owned(), given.to_vec()));
    session.history_mut().empty_page = Some(EmptyPage { offset, query });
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
