//! What a convergence pass reads of the model.

use std::rc::Rc;

use tidegate_engine::change::LogItem;
use tidegate_engine::checks::catalogue::{Catalogue, ObjectKind, SchemaObject};
use tidegate_engine::checks::digest::{KeyRange, RangeDigest, RangeLimits};
use tidegate_engine::schema::declared::Names;
use tidegate_engine::{Error as EngineError, Seq};
use tidegate_replica::error::Result;
use tidegate_replica::proof::figures::Figures;
use xxhash_rust::xxh3::xxh3_128;

use super::{ROW_BYTES, Table, Trouble, View, diverging};

impl View<'_> {
    fn table(&self, name: &str) -> Result<&Table> {
        self.look()?;
        let table = self.of.tables.get(&tidegate_engine::ddl::fold(name));
        Ok(table.ok_or_else(|| diverging(format!("no such table: {name}")))?)
    }

    fn look(&self) -> Result<(), EngineError> {
        match self.trouble {
            Trouble::None => Ok(()),
            Trouble::Spoiled => Err(EngineError::Sql {
                code: tidegate_engine::ErrorCode::Schema,
                message: "the schema has changed".to_owned(),
            }),
            Trouble::Broken => Err(EngineError::Io("the disk does not answer".to_owned())),
        }
    }
}

impl Figures for View<'_> {
    fn head(&self) -> Seq {
        self.of.head
    }

    fn catalogue(&mut self) -> Result<Catalogue> {
        self.look()?;
        let object = |name: String| SchemaObject {
            kind: ObjectKind::Table,
            text: self.of.tables[&name].shape.column_list(),
            name,
        };
        let objects: Vec<_> = self.of.user_tables().into_iter().map(object).collect();
        Ok(Catalogue {
            schema_hash: xxh3_128(format!("{objects:?}").as_bytes()),
            finals_hash: xxh3_128(&self.of.user_version.to_le_bytes()),
            tables: Vec::new(),
            sequences: Vec::new(),
            user_version: self.of.user_version,
            application_id: 0,
            objects,
            declared: Names::default(),
        })
    }

    fn schema_statements(&mut self, since: Seq) -> Result<Vec<String>> {
        let begin = self.of.log.partition_point(|item| item.end() <= since);
        let text = |item: &Rc<LogItem>| match &**item {
            LogItem::Ddl(ddl) => Some(ddl.sql.clone()),
            LogItem::Interval(_) => None,
        };
        Ok(self.of.log[begin..].iter().filter_map(text).collect())
    }

    fn last_rowid(&mut self, table: &str) -> Result<Option<i64>> {
        Ok(self.table(table)?.rows.keys().next_back().copied())
    }

    fn digest_range(&mut self, table: &str, range: KeyRange) -> Result<RangeDigest> {
        Ok(self.table(table)?.digest(range))
    }

    fn digest_next(
        &mut self,
        table: &str,
        after: Option<i64>,
        last: i64,
        limits: RangeLimits,
    ) -> Result<(KeyRange, RangeDigest)> {
        let up_to = Some(last);
        let range = KeyRange { after, up_to };
        let rows_max = limits.rows_max.min(limits.bytes_max / ROW_BYTES).max(1);
        let at = usize::try_from(rows_max - 1).expect("a small number");
        let table = self.table(table)?;
        let end = table
            .in_range(range)
            .nth(at)
            .map_or(last, |(rowid, _)| rowid);
        let range = KeyRange {
            after,
            up_to: Some(end),
        };
        Ok((range, table.digest(range)))
    }

    fn digest_rows(
        &mut self,
        table: &str,
        range: KeyRange,
        limit: usize,
    ) -> Result<Vec<(i64, u128)>> {
        Ok(self.table(table)?.in_range(range).take(limit).collect())
    }

    fn cut(&mut self, table: &str, after: Option<i64>, rows_target: u64) -> Result<KeyRange> {
        let at = usize::try_from(rows_target.saturating_sub(1)).expect("a small number");
        let open = KeyRange { after, up_to: None };
        let up_to = self
            .table(table)?
            .in_range(open)
            .nth(at)
            .map(|(rowid, _)| rowid);
        Ok(KeyRange { after, up_to })
    }
}
