//! A suspension belongs to a name, so it also holds for the next database of that name.

use tidegate_engine::ErrorCode;
use tidegate_engine::metering::SUSPENDED;
use tidegate_front::error::WireError;

use super::Lifecycle;
use crate::host::meters::access_of;
use crate::model::account::{Access, Account};
use crate::model::entry::Entry;
use crate::model::error::{Result, unknown};
use crate::model::name::Name;
use crate::model::rules::check_home;
use crate::model::term::Term;
use crate::model::view::View;
use crate::peers::messages::Done;

impl Lifecycle {
    pub(crate) async fn set_access(&self, term: &Term, name: Name, access: Access) -> Result<Done> {
        let what = match access {
            Access::Full => "serves reads and writes",
            Access::ReadOnly => "is suspended for writes",
            Access::None => "is suspended",
        };
        self.change_account(term, name, what, move |it| it.access = access)
            .await
    }

    /// Commits a change that the sessions of a database obey. `what` describes the result.
    pub(super) async fn change_account(
        &self,
        term: &Term,
        name: Name,
        what: &str,
        edit: impl Fn(&mut Account) + Send + Sync + 'static,
    ) -> Result<Done> {
        self.catalog.check_named(&name)?;
        let key = name.clone();
        let change = move |view: &View| -> Result<Vec<Entry>> {
            check_home(view, &key)?;
            if view.rows_named(&key).next().is_none() && !view.accounts.contains_key(&key) {
                return Err(unknown(&key).into());
            }
            let mut account = view.accounts.get(&key).cloned().unwrap_or_default();
            edit(&mut account);
            Ok(vec![Entry::Account(key.clone(), account)])
        };
        self.catalog.enter(term, change).await?;
        // The reader may not have come to this yet, and the answer promises it.
        self.host.apply_access();
        let message = format!("database `{name}` {what}");
        tracing::info!("{message}");
        let database = self.catalog.row(&name);
        Ok(Done { message, database })
    }

    /// A fork would give a suspended tenant a copy without the suspension.
    pub(crate) fn check_forkable(&self, name: &Name) -> Result<()> {
        match access_of(&self.host.view(), name) {
            Access::None => Err(WireError::new(ErrorCode::Forbidden, SUSPENDED)),
            Access::Full | Access::ReadOnly => Ok(()),
        }
    }
}
