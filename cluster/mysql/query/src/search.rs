//! `MATCH … AGAINST`.
//!
//! `mysql_match` decides by reading a row, and the gate lets the key's index propose the rows for it (ADR 221). Their
//! relevance depends on how many rows of the table have each word, which a subquery counts once.

use sqlparser::ast::{BinaryOperator, Expr, ObjectName, SearchModifier, Select, Value as Literal};
use tidegate_mysql_functions::{errors, from_myisam, words};
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{Form, Table};
use tidegate_mysql_schema::keys::KeyKind;
use tidegate_mysql_schema::types::{MysqlError, Parameter};
use tidegate_sql::names;

use super::lookups::conjuncts;
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::{Origin, Shape, Typed};
use super::{Scoped, Translator, Within};

/// A search of one table, in the terms of the engine's functions.
struct Search {
    table: Sql,
    wanted: Sql,
    manner: String,
    texts: Sql,
    /// MyISAM reads the table for a search in boolean mode, and does not sort what it finds.
    is_scan: bool,
    /// The search has WITH QUERY EXPANSION.
    expands: bool,
}

impl Search {
    /// Returns the arguments of `mysql_match`.
    fn arguments(&self) -> Sql {
        compose("{}, {}, {}", &[&self.wanted, &self.manner, &self.texts])
    }

    fn relevance(&self) -> Typed {
        let sql = match self.expands {
            true => self.expanded_relevance(),
            false => self.first_relevance(),
        };
        Typed::new(sql, Class::Double)
    }

    fn first_relevance(&self) -> Sql {
        compose(
            "mysql_match_rank((SELECT mysql_match_counts(group_concat(mysql_match_words({search})), \
             (SELECT count(*) FROM {table})) FROM {table} WHERE mysql_match_any({search})), {search})",
            &[&self.arguments(), &self.table],
        )
    }

    fn expanded_relevance(&self) -> Sql {
        let row = compose("{}, {}", &[&self.manner, &self.texts]);
        let words = compose("group_concat(mysql_expansion_words({}), '')", &[&row]);
        let added = compose(
            "(SELECT mysql_expansion({wanted}, {manner}, (SELECT {words} FROM {table} WHERE mysql_match({search})), \
             (SELECT {words} FROM {table}), (SELECT count(*) FROM {table})))",
            &[
                &self.wanted,
                &self.manner,
                &words,
                &self.table,
                &self.arguments(),
            ],
        );
        compose(
            "mysql_expansion_rank({}, {}, {})",
            &[&added, &self.first_relevance(), &row],
        )
    }
}

impl Translator<'_> {
    /// True for rows with the words.
    pub(super) fn found(
        &mut self,
        columns: &[ObjectName],
        wanted: &Literal,
        how: Option<&SearchModifier>,
    ) -> Result<Typed, MysqlError> {
        let search = self.search(columns, wanted, how)?;
        let sql = match search.expands {
            true => compose("({} > 0)", &[&search.expanded_relevance()]),
            false => compose("mysql_match({})", &[&search.arguments()]),
        };
        Ok(Typed::new(sql, Class::Integer))
    }

    /// How well a row fits; 0 for one that is not found.
    pub(super) fn relevance(
        &mut self,
        columns: &[ObjectName],
        wanted: &Literal,
        how: Option<&SearchModifier>,
    ) -> Result<Typed, MysqlError> {
        Ok(self.search(columns, wanted, how)?.relevance())
    }

    /// Returns the relevance by which a SELECT without ORDER BY gives its rows, if it searches a FULLTEXT key.
    pub(super) fn order_by_relevance(
        &mut self,
        select: &Select,
    ) -> Result<Option<Typed>, MysqlError> {
        for condition in select.selection.iter().flat_map(conjuncts) {
            let search = match condition {
                Expr::BinaryOp {
                    left,
                    op: BinaryOperator::Gt,
                    ..
                } => left,
                other => other,
            };
            let Expr::MatchAgainst {
                columns,
                match_value,
                opt_search_modifier,
            } = search
            else {
                continue;
            };
            let (wanted, how) = (&match_value.value, opt_search_modifier.as_ref());
            // An alias may have the name of a searched column.
            let aliases = std::mem::take(&mut self.scope().aliases);
            let search = self.in_clause(Within::Where, |this| this.search(columns, wanted, how));
            self.scope().aliases = aliases;
            return search.map(|it| (!it.is_scan).then(|| it.relevance()));
        }
        Ok(None)
    }

    fn search(
        &mut self,
        columns: &[ObjectName],
        wanted: &Literal,
        how: Option<&SearchModifier>,
    ) -> Result<Search, MysqlError> {
        let is_boolean = u8::from(matches!(how, Some(SearchModifier::InBooleanMode)));
        let columns = columns.iter().map(|column| {
            let parts = column.0.iter().filter_map(|part| part.as_ident()).cloned();
            let column = match &parts.collect::<Vec<_>>()[..] {
                [name] => self.name(name)?,
                parts => self.qualified(parts)?,
            };
            self.spend(column.size()).map(|()| column)
        });
        let columns = columns.collect::<Result<Vec<Typed>, _>>()?;
        let (table, alias, is_scan) = self.check_key(&columns, is_boolean == 1)?;
        let mark = self
            .context
            .definitions
            .stored(&table)
            .and_then(|table| mark_of(table, &columns));
        let read = self.literal(wanted)?;
        let wanted = match (&read.shape, wanted) {
            (Shape::Given(given), _) if is_scan => self.bind(Parameter::MyIsamSearch(*given)),
            (_, Literal::SingleQuotedString(text)) if is_scan => self.bind_text(&from_myisam(text)),
            _ => read.text(),
        };
        Ok(Search {
            table: Sql::table(&table, &alias).marked(Trait::Query),
            wanted,
            manner: mark.map_or(is_boolean.to_string(), |mark| {
                format!("'{is_boolean} {mark}'")
            }),
            texts: Vec::from_iter(columns.iter().map(Typed::text)).joined(", "),
            is_scan,
            expands: matches!(
                how,
                Some(
                    SearchModifier::WithQueryExpansion
                        | SearchModifier::InNaturalLanguageModeWithQueryExpansion
                )
            ),
        })
    }

    /// MySQL searches by a key over just these columns, which MyISAM does not need in boolean mode. Returns the name and the
    /// alias of their table, and true if it is read without a key.
    fn check_key(
        &self,
        columns: &[Typed],
        is_boolean: bool,
    ) -> Result<(String, String, bool), MysqlError> {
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
            true => Ok((table.name.clone(), origins[0].alias.clone(), scans)),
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
