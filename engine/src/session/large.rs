//! A session inspects a large statement once, [off the runtime's workers](crate::parsing), and keeps nothing of it.

use std::sync::Arc;

use super::Session;
use crate::error::Result;
use crate::parsing;
use crate::rights::Rights;
use crate::statement_options::PlanOptions;
use crate::threads::facts::Facts;
use crate::threads::known::Known;

/// The outcome of inspecting a large statement. Its session uses it for as long as somebody else holds it.
pub struct Inspection {
    facts: Arc<Facts>,
    sql: String,
    options: PlanOptions,
    known: Result<Arc<Known>>,
}

impl Session {
    /// Waits for a turn and inspects a large statement. Keep the result until the statement has run.
    pub async fn inspect_ahead(
        &mut self,
        sql: &str,
        options: &PlanOptions,
    ) -> Option<Arc<Inspection>> {
        // The thread of a transaction inspects its statements itself.
        let is_needless = self.transaction.is_some() && self.rights == Rights::Schema;
        if is_needless
            || self
                .recall(&self.shared().facts.get(), sql, options)
                .is_some()
        {
            return None;
        }
        // The key must not pass to the next statement if this future is dropped.
        let key = self.key.take();
        let _place = parsing::queue().await;
        self.key = key;
        let facts = self.shared().facts.get();
        let inspection = Arc::new(Inspection {
            known: self.known(&facts, sql, options),
            options: options.clone(),
            sql: sql.to_owned(),
            facts,
        });
        self.inspection = Arc::downgrade(&inspection);
        Some(inspection)
    }

    /// Inspects a statement. Every inspection by a session passes here.
    pub(super) fn known(
        &self,
        facts: &Facts,
        sql: &str,
        options: &PlanOptions,
    ) -> Result<Arc<Known>> {
        if parsing::is_large(sql.len())
            && let Some(known) = self.recall(facts, sql, options)
        {
            return known;
        }
        let limits = &self.shared().options.limits;
        parsing::aside(sql.len(), || facts.inspect_with(sql, options, limits))
    }

    /// Inspects a statement for its kind, which no option changes. A large one is not parsed again for want of them.
    pub(super) fn known_anyhow(&self, facts: &Facts, sql: &str) -> Result<Arc<Known>> {
        match self.inspection.upgrade().filter(|it| it.sql == sql) {
            Some(ahead) => self.known(facts, sql, &ahead.options),
            None => self.known(facts, sql, &PlanOptions::PLAIN),
        }
    }

    fn recall(
        &self,
        facts: &Facts,
        sql: &str,
        options: &PlanOptions,
    ) -> Option<Result<Arc<Known>>> {
        let is_same = |it: &Arc<Inspection>| {
            std::ptr::eq(Arc::as_ptr(&it.facts), facts) && it.sql == sql && it.options == *options
        };
        match self.inspection.upgrade().filter(is_same) {
            Some(it) => Some(it.known.clone()),
            None => facts.remembered(sql, options).map(Ok),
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
        let inspection = runtime.block_on(session.inspect_ahead(&sql, &PlanOptions::PLAIN));
        let known = Arc::downgrade(&session.known_anyhow(&facts, &sql).unwrap());
        assert_eq!(known.strong_count(), 1);
        assert!(
            session
                .known_anyhow(&facts, &other)
                .unwrap()
                .sql
                .contains("yy")
        );
        drop(inspection);
        assert_eq!(known.strong_count(), 0);
    }
}
