//! For a fork on another shard, the original's primary builds the copy and lends its files. The copy has no row in the
//! lender's catalog, so it does not count against `databases.max` there.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tidegate_engine::progress::{Progress, Step};
use tidegate_node::blocking::blocking;

use super::Lifecycle;
use super::creation::{Extras, Inherited, New};
use crate::host::files::Staged;
use crate::model::error::{Result, not_ready, too_many};
use crate::model::name::{Id, Name};
use crate::model::term::Term;
use crate::peers::messages::{Done, done};
use crate::peers::parcels::{Loan, Shelf};

/// No copy is begun while so many wait to be fetched.
const LOANS_MAX: usize = 64;
/// A copy that nobody has read for so long is deleted.
const IDLE_MAX: Duration = Duration::from_secs(300);

/// The lent directories, each with the time of its last use.
pub(super) type Loans = Mutex<HashMap<Id, (Staged, Instant)>>;

impl Lifecycle {
    pub(crate) async fn lend(&self, from: &Name, at: Option<String>) -> Result<Loan> {
        self.host.leading()?;
        self.catalog.refresh().await?;
        self.check_forkable(from)?;
        if self.loans.lock().len() >= LOANS_MAX {
            return Err(too_many());
        }
        let (id, files) = (Id::random()?, self.host.files().clone());
        let staged = blocking(move || files.stage(id)).await?;
        let original = self.original(from, at).await?;
        let (size_limit, what) = (original.size_limit, original.what.clone());
        original
            .build(staged.dir().to_owned(), Arc::default())
            .await?;
        let parcel = self.host.pack(staged.dir().to_owned()).await?;
        self.loans.lock().insert(id, (staged, Instant::now()));
        Ok(Loan {
            id,
            parcel,
            size_limit,
            what,
        })
    }

    /// Returns the directory of a loan, and prolongs the loan.
    pub(crate) fn lent_dir(&self, id: Id) -> Result<PathBuf> {
        let mut loans = self.loans.lock();
        let (staged, used) = loans.get_mut(&id).ok_or_else(|| {
            not_ready("the original's shard no longer has the copy for this fork")
        })?;
        *used = Instant::now();
        Ok(staged.dir().to_owned())
    }

    /// Deletes the loan that was `released`, and all idle ones.
    pub(crate) fn end_loans(&self, released: Option<Id>) {
        let ended: Vec<_> = self
            .loans
            .lock()
            .extract_if(|id, (_, used)| Some(*id) == released || used.elapsed() > IDLE_MAX)
            .collect();
        if !ended.is_empty() {
            tokio::task::spawn_blocking(move || drop(ended));
        }
    }

    /// Creates a database of the files that another shard lends, and leaves the loan in `taken`. The copy is made only once
    /// the catalog lists the fork, because a migrator that passes the original meanwhile must not miss it.
    pub(crate) async fn fork_of_loan(
        &self,
        term: &Term,
        name: Name,
        borrow: impl Future<Output = Result<Loan>>,
        taken: &OnceLock<Loan>,
        extras: Extras,
    ) -> Result<Done> {
        let new = New {
            name,
            size_limit: extras.size_limit,
            replaces: None,
        };
        let build = |dir: PathBuf, progress: Arc<Progress>| async move {
            progress.begin(Step::Copying, 0);
            let loan = borrow.await?;
            let loan = taken.get_or_init(|| loan);
            self.host
                .fetch_parcel(Shelf::Loan(loan.id), &loan.parcel, &dir)
                .await?;
            Ok(Inherited {
                size_limit: loan.size_limit,
                mark: None,
            })
        };
        Ok(done(
            self.create_with(term, new, extras.account, build).await?,
            taken.get().map_or("", |loan| &loan.what),
        ))
    }
}
