//! A session inspects a large statement once, [off the runtime's workers](crate::parsing), and keeps nothing of it.

use std::sync::Arc;

use super::Session;
use crate::error::Result;
use crate::parsing;
use crate::rights::Rights;
use crate::threads::facts::Facts;
use crate::threads::known::Known;

/// The outcome of inspecting a large statement. Its session uses it for as long as somebody else holds it.
pub struct Inspection {
    facts: Arc<Facts>,
    sql: String,
    known: Result<Arc<Known>>,
}

impl Session {
    /// Waits for a turn and inspects a large statement. Keep the result until the statement has run.
    #[doc(hidden)]
    pub async fn inspect_ahead(&mut self, sql: &str) -> Option<Arc<Inspection>> {
        // The thread of a transaction inspects its statements itself.
        let is_needless = self.transaction.is_some() && self.rights == Rights::Schema;
        if is_needless || self.recall(&self.shared().facts.get(), sql).is_some() {
            return None;
        }
        // The key must not pass to the next statement if this future is dropped.
        let key = self.key.take();
        let _place = parsing::queue().await;
        self.key = key;
        let facts = self.shared().facts.get();
        let inspection = Arc::new(Inspection {
            known: self.known(&facts, sql),
            sql: sql.to_owned(),
            facts,
        });
        self.inspection = Arc::downgrade(&inspection);
        Some(inspection)
    }

    /// Inspects a statement. Every inspection by a session passes here.
    pub(super) fn known(&self, facts: &Facts, sql: &str) -> Result<Arc<Known>> {
        if parsing::is_large(sql.len())
            && let Some(known) = self.recall(facts, sql)
        {
            return known;
        }
        let limits = &self.shared().options.limits;
        parsing::aside(sql.len(), || facts.inspect(sql, limits))
    }

    fn recall(&self, facts: &Facts, sql: &str) -> Option<Result<Arc<Known>>> {
        match self.inspection.upgrade() {
            Some(it) if std::ptr::eq(Arc::as_ptr(&it.facts), facts) && it.sql == sql => {
                Some(it.known.clone())
            }
            _ => facts.remembered(sql).map(Ok),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::Engine;
    use crate::options::Options;

    #[test]
    fn a_large_statement_is_inspected_once_and_then_forgotten() {
        let dir = tempfile::tempdir().unwrap();
        let engine = Engine::open(Options::new(dir.path())).unwrap();
        let (mut session, facts) = (engine.session(), engine.shared().facts.get());
        let [sql, other] = ["x", "y"].map(|it| format!("SELECT '{}'", it.repeat(100_000)));
        let runtime = tokio::runtime::Builder::new_multi_thread().build().unwrap();
        let inspection = runtime.block_on(session.inspect_ahead(&sql));
        let known = Arc::downgrade(&session.known(&facts, &sql).unwrap());
        assert_eq!(known.strong_count(), 1);
        assert!(session.known(&facts, &other).unwrap().sql.contains("yy"));
        drop(inspection);
        assert_eq!(known.strong_count(), 0);
    }
}
