//! `FOUND_ROWS()` after a query with an offset: the rows that it has skipped count.
//!
//! An empty page does not tell how many those were. Few clients ask, so they are counted only then.

use tidegate_engine::Value;
use tidegate_mysql_dialect::{MysqlError, Parameter, Plan, Step, Translation};
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::session_commands::{Asked, Item};
use tidegate_mysql_wire::words::words;

use super::{Boxed, Execution};
use crate::diagnostics::EmptyPage;
use crate::session::Session;

/// What a session keeps of a query for that.
const BYTES_MAX: usize = 16 << 10;

impl Execution<'_> {
    /// Counts the rows before an empty page, if this plan reads the function's value.
    pub(super) async fn count_skipped_rows_for(
        &mut self,
        made: &Translation,
    ) -> Result<(), MysqlError> {
        let asks = |step: &&Step| step.parameters.contains(&Parameter::FoundRows);
        match self.session.history().empty_page.is_some() && made.steps().iter().any(asks) {
            true => self.count_skipped_rows().await,
            false => Ok(()),
        }
    }

    /// Answers a question about the session, which may be that for the function's value.
    pub(super) async fn ask(&mut self, items: &[Item]) -> Result<Answer, MysqlError> {
        let asks =
            |item: &Item| matches!(&item.asks, Asked::Function(name) if name == "FOUND_ROWS");
        if items.iter().any(asks) && !self.transaction.is_lost() {
            self.count_skipped_rows().await?;
        }
        self.session.ask(items)
    }

    fn count_skipped_rows(&mut self) -> Boxed<'_, ()> {
        Box::pin(self.run_counting_query())
    }

    async fn run_counting_query(&mut self) -> Result<(), MysqlError> {
        let Some(EmptyPage { offset, query }) = self.session.history_mut().empty_page.take() else {
            return Ok(());
        };
        let counting = query.and_then(|(shape, given)| Some((counting(&shape)?, given)));
        let (shape, given) = counting.ok_or_else(|| {
            MysqlError::unsupported(
                "FOUND_ROWS() after this query with an offset beyond its rows (use COUNT)",
            )
        })?;
        let raised = std::mem::take(&mut self.session.history_mut().diagnostics.raised);
        Execution::new(self.session, self.transaction, self.environment)
            .answer_part(&shape, &given)
            .await?;
        self.session.history_mut().diagnostics.raised = raised;
        self.session.history_mut().found_rows = self.session.history().found_rows.min(offset);
        Ok(())
    }
}

/// Call it after a statement has succeeded, with its plan and that one's values, and with the statement as it was sent.
pub(super) fn add_skipped_rows(
    session: &mut Session,
    (made, bound): (&Translation, &[Value]),
    (shape, given): (&str, &[Value]),
) {
    let offset =
        (made.outline.offset.as_ref()).and_then(|it| it.value(bound, &session.moment(0, &[])).ok());
    let Some(Value::Integer(offset @ 1..)) = offset else {
        return;
    };
    if session.history().found_rows > 0 {
        session.history_mut().found_rows = session.history().found_rows.saturating_add(offset);
        return;
    }
    let is_kept = matches!(&made.plan, Plan::Run(steps) if steps.iter().all(|it| it.role.is_none()))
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
