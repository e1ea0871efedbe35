//! A dropped database keeps its files for a while, and can be brought back.

use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;

use super::Lifecycle;
use super::creation::{check_room, dropped};
use crate::model::entry::Entry;
use crate::model::error::{Result, not_ready, unknown};
use crate::model::name::{Id, Name};
use crate::model::records::{Row, State};
use crate::model::rules::check_home;
use crate::model::term::Term;
use crate::model::view::View;

impl Lifecycle {
    pub(crate) async fn undrop(&self, term: &Term, name: Name) -> Result<Row> {
        self.catalog.check_named(&name)?;
        self.catalog.refresh().await?;
        let _name = self.reservations.reserve(term, &name).await?;
        let max = self.host.parts().config.databases.max;
        let find = move |view: &View| -> Result<Row> {
            check_room(view, &name, None, max)?;
            let row = view
                .dropped
                .iter()
                .rev()
                .map(|(_, id)| &view.rows[id])
                .find(|row| row.name == name)
                // A later one may have been dropped on another shard, or erased.
                .filter(|row| {
                    !view.rows_named(&name).any(|it| {
                        (it.state.is_elsewhere() || view.is_erased(it.id))
                            && it.dropped_ms > row.dropped_ms
                    })
                });
            let gone = || {
                WireError::new(
                    ErrorCode::UnknownDatabase,
                    format!(
                        "no dropped database named `{name}` is kept: restore it from the archive, with --at"
                    ),
                )
            };
            Ok(Row {
                state: State::Live,
                dropped_ms: None,
                ..row.ok_or_else(gone)?.clone()
            })
        };
        let id = find(&self.host.view())?.id;
        let _copying = self.local.get(id).stream().await?;
        self.replication.wait_for_copies(term, id).await?;
        self.catalog
            .change(term, move |view| {
                Ok(Some(find(view)?)
                    .filter(|row| row.id == id)
                    .into_iter()
                    .collect())
            })
            .await
    }

    /// Drops the live database of a name, or the `stranded` one that cannot arrive under it.
    pub(crate) async fn drop_database(
        &self,
        term: &Term,
        name: Name,
        stranded: Option<Id>,
    ) -> Result<Row> {
        let change = move |view: &View| -> Result<Vec<Entry>> {
            let row = match view.incoming(&name).filter(|row| stranded == Some(row.id)) {
                // One that cannot arrive has no files here. Its archive can bring it back.
                Some(row) => Row {
                    state: State::Gone,
                    ..dropped(row)
                },
                None => {
                    check_home(view, &name)?;
                    dropped(view.named(&name).ok_or_else(|| unknown(&name))?)
                }
            };
            let mut entries = vec![Entry::from(row)];
            if let Some(mut account) = view.accounts.get(&name).cloned() {
                account.tokens.clear();
                entries.push(Entry::Account(name, account));
            }
            Ok(entries)
        };
        let entries = self.catalog.enter(term, change).await?;
        let row = entries.first().and_then(Entry::row).cloned();
        Ok(row.ok_or_else(|| not_ready("the catalog has changed meanwhile"))?)
    }
}
