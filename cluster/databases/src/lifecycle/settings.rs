//! The settings of a database belong to its name, and outlast a drop.

use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;

use super::Lifecycle;
use crate::model::error::{Result, refused, unknown};
use crate::model::name::Name;
use crate::model::records::Row;
use crate::model::rules::check_home;
use crate::model::term::Term;
use crate::model::view::View;
use crate::peers::messages::Done;

/// The internal tables of an empty database must fit.
const SIZE_LIMIT_MIN: u64 = 256 << 10;

impl Lifecycle {
    /// Changes a setting of a live database.
    pub(crate) async fn set(
        &self,
        term: &Term,
        name: Name,
        changed: impl FnOnce(Row) -> Row + Send + 'static,
    ) -> Result<Row> {
        self.catalog.check_named(&name)?;
        self.catalog
            .change(term, move |view: &View| {
                check_home(view, &name)?;
                let row = view.named(&name).ok_or_else(|| unknown(&name))?;
                Ok(vec![changed(row.clone())])
            })
            .await
    }

    pub(crate) async fn set_strict_quotes(
        &self,
        term: &Term,
        name: Name,
        on: Option<bool>,
    ) -> Result<Done> {
        let what = match on {
            Some(true) => "rejects strings in double quotes",
            Some(false) => "accepts strings in double quotes",
            None => "follows sql.strict_quotes",
        };
        self.change_account(term, name, what, move |it| it.strict_quotes = on)
            .await
    }

    /// Sets or removes the size limit of a live database.
    pub(crate) async fn set_limit(
        &self,
        term: &Term,
        name: Name,
        size_limit: Option<u64>,
    ) -> Result<Row> {
        check_limit(size_limit)?;
        let row = self
            .set(term, name, move |row| Row { size_limit, ..row })
            .await?;
        self.local.get(row.id).tenant().set_size_limit(size_limit);
        Ok(row)
    }
}

/// The database whose settings the next one of this name inherits.
pub(super) fn last_named<'a>(view: &'a View, name: &Name) -> Option<&'a Row> {
    let earlier = view.rows_named(name).filter(|row| row.created_ms.is_some());
    earlier.max_by_key(|row| row.dropped_ms.unwrap_or(i64::MAX))
}

/// A tenant that may drop and create its database must not shed its limit that way.
pub(super) fn inherited_limit(view: &View, name: &Name, asked: Option<u64>) -> Result<Option<u64>> {
    match last_named(view, name).and_then(|row| row.size_limit) {
        Some(limit) if asked > Some(limit) && view.named(name).is_none() => Err(refused(format!(
            "the name `{name}` keeps its size limit of {limit} bytes: create it without one, then run `tidegate db set`"
        ))),
        limit => Ok(asked.or(limit)),
    }
}

pub(super) fn check_limit(bytes: Option<u64>) -> Result<()> {
    match bytes.is_some_and(|bytes| bytes < SIZE_LIMIT_MIN) {
        true => Err(WireError::new(
            ErrorCode::Malformed,
            format!("a size limit must be at least {} KiB", SIZE_LIMIT_MIN >> 10),
        )),
        false => Ok(()),
    }
}
