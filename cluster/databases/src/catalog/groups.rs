//! Creations that wait for the catalog share one transaction (ADR 385).

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::Catalog;
use crate::model::entry::Entry;
use crate::model::error::{Result, in_doubt};
use crate::model::name::random;
use crate::model::term::Term;
use crate::model::view::View;

type Decide = Box<dyn FnOnce(&View, &[Entry]) -> Result<Vec<Entry>> + Send>;
type Answer = oneshot::Sender<Result<Vec<Entry>>>;
type Decided = Vec<(Answer, Vec<Entry>)>;

/// A change waits in this form for the next group of its term.
pub(super) struct Queued {
    number: u64,
    term: u64,
    decide: Decide,
    answer: Answer,
}

impl Catalog {
    /// Commits entries together with those of other callers. `decide` also gets the entries before its own in the
    /// group, which the view does not show yet. The caller must have reserved its name, and must end no live database.
    pub(crate) async fn enter_grouped(
        self: &Arc<Self>,
        term: &Term,
        decide: impl FnOnce(&View, &[Entry]) -> Result<Vec<Entry>> + Send + 'static,
    ) -> Result<Vec<Entry>> {
        let ((answer, answered), number) = (oneshot::channel(), random());
        self.queued.lock().push(Queued {
            number,
            term: term.number,
            decide: Box::new(decide),
            answer,
        });
        self.host.spawn(
            "catalog group",
            self.clone().commit_group(term.clone(), number),
        );
        answered
            .await
            .map_err(|_| in_doubt("the replicas have not confirmed it yet"))?
    }

    /// Takes one turn for the change of this number, and commits all changes that are queued by then.
    async fn commit_group(self: Arc<Self>, term: Term, number: u64) {
        let decided = Arc::new(Mutex::new(Decided::new()));
        let (this, shared, term_number) = (self.clone(), decided.clone(), term.number);
        let outcome = self
            .enter(&term, move |view| {
                Ok(this.decide_group(view, term_number, &mut shared.lock()))
            })
            .await;
        let decided = std::mem::take(&mut *decided.lock());
        for (answer, entries) in decided {
            answer
                .send(outcome.as_ref().map(|_| entries).map_err(Clone::clone))
                .ok();
        }
        if let Err(error) = outcome
            && let Some(own) = self.take_queued(|it| it.number == number).pop()
        {
            own.answer.send(Err(error)).ok();
        }
    }

    fn decide_group(&self, view: &View, term: u64, decided: &mut Decided) -> Vec<Entry> {
        let mut group: Vec<Entry> = Vec::new();
        for Queued { decide, answer, .. } in self.take_queued(|it| it.term == term) {
            // A caller that has gone no longer holds its name.
            if answer.is_closed() {
                continue;
            }
            match decide(view, &group) {
                Ok(entries) => {
                    group.extend_from_slice(&entries);
                    decided.push((answer, entries));
                }
                Err(error) => {
                    answer.send(Err(error)).ok();
                }
            }
        }
        group
    }

    fn take_queued(&self, is_wanted: impl Fn(&Queued) -> bool) -> Vec<Queued> {
        self.queued
            .lock()
            .extract_if(.., |it| is_wanted(it))
            .collect()
    }
}
