//! `MATCH … AGAINST`.
//!
//! `mysql_match` decides by reading a row, and the gate lets the key's index propose the rows for it (ADR 221). Their
//! relevance depends on how many rows of the table have each word, which a subquery counts once.

use sqlparser::ast::{Expr, ObjectName, SearchModifier, Select, Value as Literal};
use tidegate_mysql_functions::{errors, words};
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{Form, Table};
use tidegate_mysql_schema::keys::KeyKind;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::names;

use super::lookups::conjuncts;
use super::order::Sorted;
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::{Origin, Typed};
use super::{Scoped, Translator, Within};

impl Translator<'_> {
    /// True for rows with the words.
    pub(super) fn found(
        &mut self,
        columns: &[ObjectName],
        wanted: &Literal,
        how: Option<&SearchModifier>,
    ) -> Result<Typed, MysqlError> {
        let (_, _, search) = self.search(columns, wanted, how)?;
        Ok(Typed::new(
            compose("mysql_match({search})", &[&search]),
            Class::Integer,
        ))
    }

    /// How well a row fits; 0 for one that is not found.
    pub(super) fn relevance(
        &mut self,
        columns: &[ObjectName],
        wanted: &Literal,
        how: Option<&SearchModifier>,
    ) -> Result<Typed, MysqlError> {
        let (table, alias, search) = self.search(columns, wanted, how)?;
        let sql = compose(
            "mysql_match_rank((SELECT mysql_match_counts(group_concat(mysql_match_words({search})), \
             (SELECT count(*) FROM {table})) FROM {table} WHERE mysql_match_any({search})), {search})",
            &[&search, &Sql::table(&table, &alias).marked(Trait::Query)],
        );
        Ok(Typed::new(sql, Class::Double))
    }

    /// The order of a SELECT that names none: the best rows first, if it searches one table in natural language.
    pub(super) fn order_by_relevance(
        &mut self,
        select: &Select,
    ) -> Result<Vec<Sorted>, MysqlError> {
        let is_one_table = self.sources().len() == 1;
        for condition in select
            .selection
            .iter()
            .filter(|_| is_one_table)
            .flat_map(conjuncts)
        {
            if let Expr::MatchAgainst {
                columns,
                match_value,
                opt_search_modifier: None | Some(SearchModifier::InNaturalLanguageMode),
            } = condition
            {
                // An alias may have the name of a searched column.
                let aliases = std::mem::take(&mut self.scope().aliases);
                let relevance = self.in_clause(Within::Where, |this| {
                    this.relevance(columns, &match_value.value, None)
                });
                self.scope().aliases = aliases;
                return Ok(vec![(relevance?, true)]);
            }
        }
        Ok(Vec::new())
    }

    /// The table's stored name, its alias, and the arguments of `mysql_match`.
    fn search(
        &mut self,
        columns: &[ObjectName],
        wanted: &Literal,
        how: Option<&SearchModifier>,
    ) -> Result<(String, String, Sql), MysqlError> {
        let is_boolean: u8 = match how {
            None | Some(SearchModifier::InNaturalLanguageMode) => 0,
            Some(SearchModifier::InBooleanMode) => 1,
            Some(_) => return Err(MysqlError::unsupported("WITH QUERY EXPANSION")),
        };
        let columns = columns.iter().map(|column| {
            let parts = column.0.iter().filter_map(|part| part.as_ident()).cloned();
            let column = match &parts.collect::<Vec<_>>()[..] {
                [name] => self.name(name)?,
                parts => self.qualified(parts)?,
            };
            self.spend(column.size()).map(|()| column)
        });
        let columns = columns.collect::<Result<Vec<Typed>, _>>()?;
        let (table, alias) = self.check_key(&columns, is_boolean == 1)?;
        let mark = self
            .context
            .definitions
            .stored(&table)
            .and_then(|table| mark_of(table, &columns));
        let manner = mark.map_or(is_boolean.to_string(), |mark| {
            format!("'{is_boolean} {mark}'")
        });
        let wanted = self.literal(wanted)?;
        let texts: Vec<Sql> = columns.iter().map(Typed::text).collect();
        Ok((
            table,
            alias,
            compose(
                "{}, {manner}, {}",
                &[&wanted.text(), &manner, &texts.joined(", ")],
            ),
        ))
    }

    /// MySQL searches by a key over just these columns, which MyISAM does not need in boolean mode. Gives the name and the
    /// alias of their table.
    fn check_key(
        &self,
        columns: &[Typed],
        is_boolean: bool,
    ) -> Result<(String, String), MysqlError> {
        let origins: Option<Vec<_>> = columns.iter().map(|c| c.origin.as_ref()).collect();
        let table = origins.as_ref().and_then(|all| {
            let Origin { alias, table, .. } = all.first()?;
            let are_neighbours = all.iter().all(|origin| origin.alias == *alias);
            self.context
                .definitions
                .table(table)
                .filter(|_| are_neighbours)
        });
        let (Some(table), Some(origins)) = (table, origins) else {
            return Err(no_key());
        };
        let is_it = |parts: &[(String, Option<u64>)]| {
            let has = |origin: &&Origin| parts.iter().any(|(n, _)| names::same(n, &origin.column));
            parts.len() == origins.len() && origins.iter().all(has)
        };
        let mut keys = table.keys.iter();
        let scans = is_boolean
            && ["MyISAM", "Aria"]
                .iter()
                .any(|it| names::same(it, &table.engine));
        match scans || keys.any(|key| key.kind == KeyKind::Fulltext && is_it(&key.parts)) {
            true => Ok((table.name.clone(), origins[0].alias.clone())),
            false => Err(no_key()),
        }
    }
}

/// How all these columns compare their words, unless that is in small letters.
fn mark_of(table: &Table, columns: &[Typed]) -> Option<String> {
    let mut marks = columns.iter().map(|typed| {
        let column = table.find(&typed.origin.as_ref()?.column)?;
        match column.form {
            Form::Collated(collation) => Some(collation.to_string()),
            _ => (table.is_binary(column) && !column.is_of_other_client)
                .then(|| words::BINARY.to_owned()),
        }
    });
    let first = marks.next()??;
    marks
        .all(|mark| mark.as_ref() == Some(&first))
        .then_some(first)
}

fn no_key() -> MysqlError {
    let message = "Can't find FULLTEXT index matching the column list";
    MysqlError::of(errors::FT_MATCHING_KEY_NOT_FOUND, message)
}
