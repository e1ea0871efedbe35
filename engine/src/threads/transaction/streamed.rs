//! A read whose rows leave in pieces.

use super::Transaction;
use crate::error::Result;
use crate::threads::outlet::Outlet;
use crate::threads::statement::Reply;
use crate::threads::step::Request;

impl Transaction<'_> {
    /// The statement must be a read, and the transaction must not hold the write lock.
    pub(crate) fn stream(&mut self, step: &Request, outlet: &Outlet<'_>) -> Result<Reply> {
        let statement = self.inspect(step, &step.sql)?;
        let limits = self.limits(self.shared.options.statement_time_max);
        let values = step.values;
        self.read(&statement, |c| outlet.run(c, &statement, limits))
            .map(|result| Reply { result, values })
            .map_err(|error| self.explain(error, &step.cancel))
    }
}
