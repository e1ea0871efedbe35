//! Checks of FTS5 indexes: for the command `integrity-check`, the PRAGMAs, and imports.

use tidegate_fts::{Check, Writer};
use tidegate_sql::ErrorCode;

use super::room::Room;
use super::shadows::{Index, Shadows};
use crate::adapter::{Connection, Reads};
use crate::error::{Error, Result};
use crate::statement_gate::search::{SearchTable, from_library};
use crate::value::Value;

/// Fails if the index is damaged or, when that is asked, differs from its content table.
pub(super) fn check<R: Reads>(shadows: &mut Shadows<'_, R>, against_content: bool) -> Result<()> {
    let mut check = Check::new(&shadows.index.table.declaration);
    if against_content {
        shadows.each_row(|shadows, id, values| {
            let texts = shadows.index.texts(values);
            check.document(shadows, id, &texts).map_err(from_library)
        })?;
    }
    (check.finish(shadows, against_content)).map_err(from_library)
}

/// The same as a value.
pub(super) fn is_sound<R: Reads>(
    shadows: &mut Shadows<'_, R>,
    against_content: bool,
) -> Result<bool> {
    match check(shadows, against_content) {
        Err(Error::Sql {
            code: ErrorCode::CorruptVirtualTable,
            ..
        }) => Ok(false),
        checked => checked.map(|()| true),
    }
}

/// Indexes all rows of the content table anew.
pub(super) fn rebuild<R: Reads>(
    shadows: &mut Shadows<'_, R>,
    writer: &mut Writer<'_>,
) -> Result<()> {
    writer.delete_all(shadows).map_err(from_library)?;
    shadows.each_row(|shadows, id, values| {
        let texts = shadows.index.texts(values);
        writer.insert(shadows, id, &texts).map_err(from_library)
    })
}

/// Rebuilds an imported index that has other words for its reals, which later versions of SQLite write with more
/// digits. A row could not be taken out of it again.
pub(crate) fn adopt_reals(connection: &mut Connection, table: &SearchTable) -> Result<()> {
    let shadows = &mut Shadows {
        index: &Index::new(table.clone()),
        source: connection,
        overlay: None,
    };
    let (mut rows, mut has_reals) = (0, false);
    let read = shadows.each_row(|_, _, values| {
        rows += 1;
        has_reals |= values.iter().any(|value| matches!(value, Value::Real(_)));
        Ok(())
    });
    match read {
        // External content need not exist.
        Err(Error::Sql { .. }) if !table.has_content() => return Ok(()),
        read => read?,
    }
    if !has_reals || is_sound(shadows, true)? {
        return Ok(());
    }
    // An application may index only a part of external content.
    if table.declaration.columnsize && shadows.ids(None)?.len() != rows {
        return Ok(());
    }
    let settings = shadows.settings()?;
    let mut writer = Writer::open(&table.declaration, &settings).within(Room);
    rebuild(shadows, &mut writer)?;
    writer.finish(shadows).map_err(from_library)
}
