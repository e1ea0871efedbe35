//! `ONLY_FULL_GROUP_BY`.
//!
//! MySQL 8 allows a column that the groups determine: through a unique key, or by an equality with a constant or
//! another such column. In doubt a query runs here, so only a bare column of a table in the select list is refused,
//! and every equality counts, wherever it stands.

use std::collections::HashSet;

use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::keys::KeyKind;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::names;

use super::Translator;
use super::budget::EXPRESSION;
use super::scope::Field;
use super::sql::ColumnId;
use super::typed::{Origin, Output, Shape, Typed};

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

    /// Refuses a select list with a column that may have several values in a group.
    pub(super) fn check_grouping(
        &self,
        groups: &[Typed],
        outputs: &[Output],
    ) -> Result<(), MysqlError> {
        let is_grouped = !groups.is_empty() || outputs.iter().any(|(_, typed)| typed.aggregate);
        if !is_grouped || !self.context.modes.only_full_group_by {
            return Ok(());
        }
        let open = self.undetermined(groups)?;
        let mut outputs = outputs.iter().map(|(_, typed)| typed).enumerate();
        let Some((at, typed)) =
            outputs.find(|(_, typed)| typed.sql.as_column().is_some_and(|id| open.contains(id)))
        else {
            return Ok(());
        };
        let Origin {
            alias: table,
            column,
            ..
        } = typed.origin.clone().unwrap_or_default();
        let (at, name) = (
            at + 1,
            format!("{}.{table}.{column}", self.context.database),
        );
        let (code, problem) = match groups.is_empty() {
            true => (
                errors::MIX_OF_GROUP_FUNC_AND_FIELDS,
                "In aggregated query without GROUP BY, expression",
            ),
            false => (errors::WRONG_FIELD_WITH_GROUP, "Expression"),
        };
        let message = format!(
            "{problem} #{at} of SELECT list is not in GROUP BY clause and contains nonaggregated column '{name}'; \
             this is incompatible with sql_mode=only_full_group_by"
        );
        Err(MysqlError::of(code, message))
    }

    /// The columns of the innermost SELECT's tables that its groups do not determine.
    fn undetermined(&self, groups: &[Typed]) -> Result<HashSet<ColumnId>, MysqlError> {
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
        for group in groups.iter().filter_map(|group| group.sql.as_column()) {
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
