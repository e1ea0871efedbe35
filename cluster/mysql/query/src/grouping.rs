//! `ONLY_FULL_GROUP_BY`.
//!
//! MySQL 8 allows a column that the groups determine: through a unique key, or by an equality with a constant or
//! another such column. In doubt a query runs here, so only a column of a table is refused, and every equality counts,
//! wherever it stands.

use std::collections::HashSet;

use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::keys::KeyKind;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::names;

use super::Translator;
use super::budget::EXPRESSION;
use super::order::Sorted;
use super::scope::{Field, Ungrouped};
use super::sql::{ColumnId, Sql};
use super::typed::{Shape, Typed};

impl Translator<'_> {
    /// Remembers `a = b` for the innermost SELECT.
    pub(super) fn note_equality(&mut self, a: &Typed, b: &Typed) {
        let is_enforced = self.context.modes.only_full_group_by;
        let Some(scope) = self.scopes.last_mut().filter(|_| is_enforced) else {
            return;
        };
        let column = |side: &Typed| {
            side.sql
                .as_column()
                .filter(|_| side.shape == Shape::Column)
                .cloned()
        };
        for (side, other) in [(a, b), (b, a)] {
            let equality = column(side).map(|side| (side, column(other)));
            scope.equalities.extend(equality);
        }
    }

    /// Remembers a column that is read of the groups of the SELECT at this level.
    pub(super) fn note_read_of_groups(&mut self, level: usize, typed: &Typed) {
        if self.context.modes.only_full_group_by
            && self.scopes[level].takes_aggregates
            && !self.scopes[level..]
                .iter()
                .any(|scope| scope.is_in_aggregate)
            && typed.shape == Shape::Column
        {
            self.scopes[level]
                .ungrouped
                .columns
                .extend(typed.sql.as_column().cloned());
        }
    }

    /// How many such columns the innermost SELECT has read.
    pub(super) fn reads_of_groups(&self) -> usize {
        (self.scopes.last()).map_or(0, |scope| scope.ungrouped.columns.len())
    }

    /// Those from `first` on stand in this expression, or in ANY_VALUE.
    pub(super) fn note_reads_within(&mut self, first: usize, expression: Option<&Sql>) {
        let reads = first..self.reads_of_groups();
        if !reads.is_empty() {
            self.scope()
                .ungrouped
                .expressions
                .push((expression.cloned(), reads));
        }
    }

    /// Refuses the columns that were read since the last call, if they may have several values in a group.
    pub(super) fn check_grouping(
        &mut self,
        groups: &[Sorted],
        is_grouped: bool,
        clause: &str,
    ) -> Result<(), MysqlError> {
        let Ungrouped {
            columns,
            expressions,
        } = std::mem::take(&mut self.scope().ungrouped);
        if !is_grouped || columns.is_empty() {
            return Ok(());
        }
        self.spend(expressions.len() * groups.len())?;
        let mut columns = Vec::from_iter(columns.into_iter().map(Some));
        for (sql, reads) in expressions {
            if sql.is_none_or(|sql| groups.iter().any(|(group, _)| group.sql.is_like(&sql))) {
                columns[reads].fill(None);
            }
        }
        let open = self.undetermined(groups)?;
        let Some(ColumnId { alias, name }) = columns.iter().flatten().find(|id| open.contains(id))
        else {
            return Ok(());
        };
        let (code, problem) = match groups.is_empty() {
            true => (
                errors::MIX_OF_GROUP_FUNC_AND_FIELDS,
                "In aggregated query without GROUP BY, expression",
            ),
            false => (errors::WRONG_FIELD_WITH_GROUP, "Expression"),
        };
        let message = format!(
            "{problem} of {clause} is not in GROUP BY clause and contains nonaggregated column '{}.{alias}.{name}'; \
             this is incompatible with sql_mode=only_full_group_by",
            self.context.database
        );
        Err(MysqlError::of(code, message))
    }

    /// The columns of the innermost SELECT's tables that its groups do not determine.
    fn undetermined(&self, groups: &[Sorted]) -> Result<HashSet<ColumnId>, MysqlError> {
        let Some(scope) = self.scopes.last() else {
            return Ok(HashSet::new());
        };
        // Of each table: its columns, and those of each unique key.
        let mut tables = Vec::new();
        for source in &scope.sources {
            let Some(table) = self.context.definitions.table(&source.table) else {
                continue;
            };
            self.spend_on_columns(source)?;
            let id = |field: &Field| ColumnId {
                alias: source.alias.clone(),
                name: field.name.clone(),
            };
            let id_of = |name: &str| {
                let field = source.fields.iter().find(|f| names::same(&f.name, name));
                field.map(id)
            };
            let unique = |kind| matches!(kind, KeyKind::Primary | KeyKind::Unique);
            let keys = table.keys.iter().filter(|key| unique(key.kind));
            let keys = keys.map(|key| key.parts.iter().filter_map(|(name, _)| id_of(name)));
            let columns = source.fields.iter().map(id);
            tables.push((
                Vec::from_iter(columns),
                Vec::from_iter(keys.map(Vec::from_iter)),
            ));
        }
        let mut open: HashSet<ColumnId> = tables.iter().flat_map(|(all, _)| all.clone()).collect();
        for group in groups.iter().filter_map(|(group, _)| group.sql.as_column()) {
            open.remove(group);
        }
        loop {
            let before = open.len();
            self.spend(EXPRESSION * (before + scope.equalities.len()))?;
            for (column, other) in &scope.equalities {
                if other.as_ref().is_none_or(|other| !open.contains(other)) {
                    open.remove(column);
                }
            }
            for (columns, keys) in &tables {
                if (keys.iter()).any(|key| key.iter().all(|part| !open.contains(part))) {
                    for column in columns {
                        open.remove(column);
                    }
                }
            }
            if open.len() == before {
                return Ok(open);
            }
        }
    }
}
