//! The rows that a write has left, for a replay in which its text would find others.
//!
//! Under [`Isolation::RowsOnly`](crate::locking::Isolation) a statement stands for what it did to its rows. They are
//! locked, so they can be given the same values again. That passes constraints like any write, and counts only if the
//! changed rows are the same afterwards. A statement on a table with triggers has no images: those would fire otherwise.

use std::sync::Arc;

use crate::adapter::Connection;
use crate::error::Result;
use crate::names;
use crate::threads::access::Table;
use crate::threads::facts::Facts;
use crate::threads::private::own_rows::values_of;
use crate::threads::touched::Touched;
use crate::value::Value;

/// A statement whose rows take more has none.
const BYTES_MAX: usize = 1 << 20;

/// See the module's head.
pub(crate) struct Images(Vec<Image>);

struct Image {
    table: Arc<Table>,
    id: i64,
    /// `None` for a row that was deleted.
    values: Option<Vec<Value>>,
}

impl Images {
    /// As these rows are now, the deleted ones first.
    pub(crate) fn of(
        rows: &Touched,
        connection: &mut Connection,
        facts: &Facts,
    ) -> Result<Option<Self>> {
        let (mut images, mut bytes) = (Vec::new(), 0);
        rows.for_each(connection, facts, |connection, table, id| {
            if bytes > BYTES_MAX {
                return Ok(());
            }
            let values = values_of(connection, table, id)?;
            bytes += values
                .iter()
                .flatten()
                .map(Value::size_bytes)
                .sum::<usize>();
            let table = table.clone();
            images.push(Image { table, id, values });
            Ok(())
        })?;
        images.sort_by_key(|image| image.values.is_some());
        Ok((bytes <= BYTES_MAX).then_some(Self(images)))
    }

    pub(crate) fn size_bytes(&self) -> usize {
        let values = self
            .0
            .iter()
            .flat_map(|image| image.values.iter().flatten());
        let bytes = values.map(|value| size_of::<Value>() + value.size_bytes());
        size_of_val(self.0.as_slice()) + bytes.sum::<usize>()
    }

    /// Writes them through `run`, which tells how many rows a statement has changed.
    pub(crate) fn write(
        &self,
        mut run: impl FnMut(String, Vec<Value>) -> Result<u64>,
    ) -> Result<()> {
        for Image { table, id, values } in &self.0 {
            let shape = &table.shape;
            let (name, row_id) = (shape.quoted_name(), names::quote(&shape.rowid_alias));
            let Some(values) = values else {
                run(
                    format!("DELETE FROM {name} WHERE {row_id} = ?"),
                    vec![(*id).into()],
                )?;
                continue;
            };
            let mut values = [&values[..], &[(*id).into()]].concat();
            let sets = shape
                .columns
                .iter()
                .map(|column| format!("{} = ?", names::quote(column)));
            let sets = Vec::from_iter(sets).join(", ");
            if run(
                format!("UPDATE {name} SET {sets} WHERE {row_id} = ?"),
                values.clone(),
            )? > 0
            {
                continue;
            }
            let mut columns = shape.column_list();
            match shape.integer_primary_key {
                Some(_) => drop(values.pop()),
                None => columns += &format!(", {row_id}"),
            }
            let places = vec!["?"; values.len()].join(", ");
            run(
                format!("INSERT INTO {name} ({columns}) VALUES ({places})"),
                values,
            )?;
        }
        Ok(())
    }
}
