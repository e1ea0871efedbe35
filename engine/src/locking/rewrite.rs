//! Texts that locking needs in the place of a client's. Pure.
//!
//! Both rewrites insert into the text and leave the rest as it is, so parameters keep their numbers and columns their
//! names. A statement of another form gives `None`, and a coarser lock is taken for it.

use std::ops::Range;

use turso_parser::token::TokenType as T;

use crate::adapter::recording::ROW_ID;
use crate::names;
use crate::schema::TableShape;
use crate::stored_text::{Word, unquoted, words};

/// A SELECT from one table without groups, compounds or DISTINCT.
#[derive(Debug)]
pub(crate) struct SimpleSelect<'s> {
    sql: &'s str,
    /// The name behind FROM.
    pub(crate) table: String,
    columns_end: usize,
    /// The condition behind WHERE; empty where one would stand.
    condition: Range<usize>,
}

/// Puts texts in the place of ranges, which are in order.
fn splice(sql: &str, edits: Vec<(Range<usize>, String)>) -> String {
    let (mut text, mut from) = (String::with_capacity(sql.len() + 64), 0);
    for (range, new) in edits {
        text.push_str(&sql[from..range.start]);
        text.push_str(&new);
        from = range.end;
    }
    text + &sql[from..]
}

/// An `INSERT … VALUES` in which each row's id passes through [`ROW_ID`].
pub(crate) fn with_reserved_ids(sql: &str, table: &TableShape) -> Option<String> {
    let mut words = words(sql).peekable();
    words.next_if(|(kind, _)| matches!(kind, T::TK_INSERT | T::TK_REPLACE))?;
    words.find(|(kind, _)| *kind == T::TK_INTO)?;
    let (kind, place) = words.find(|(kind, _)| {
        matches!(
            kind,
            T::TK_LP | T::TK_VALUES | T::TK_DEFAULT | T::TK_SELECT | T::TK_WITH
        )
    })?;
    let key = table.integer_primary_key.map(|at| &table.columns[at]);
    let id = names::quote(key.unwrap_or(&table.rowid_alias));
    let mut edits = Vec::new();
    // Where the id stands among the values of a row, if it does, and how many those are.
    let (position, count) = match kind {
        T::TK_DEFAULT => {
            let values = format!("({id}) VALUES ({ROW_ID}(NULL))");
            return Some(splice(
                sql,
                vec![(place.start..words.next()?.1.end, values)],
            ));
        }
        T::TK_VALUES => {
            if key.is_none() {
                let list = format!(" ({}, {id}) ", table.column_list());
                edits.push((place.start..place.start, list));
            }
            (table.integer_primary_key, table.columns.len())
        }
        T::TK_LP => {
            let (columns, end) = list(&mut words)?;
            let is_id = |place: &Range<usize>| is_row_id(&unquoted(&sql[place.clone()]), table);
            let position = columns.iter().position(is_id);
            if position != columns.iter().rposition(is_id) {
                return None;
            }
            if position.is_none() {
                edits.push((end..end, format!(", {id}")));
            }
            words.next_if(|(kind, _)| *kind == T::TK_VALUES)?;
            (position, columns.len())
        }
        _ => return None,
    };
    loop {
        words.next_if(|(kind, _)| *kind == T::TK_LP)?;
        let (values, end) = list(&mut words).filter(|(values, _)| values.len() == count)?;
        edits.push(match position.map(|at| values[at].clone()) {
            Some(value) if names::same(&sql[value.clone()], "DEFAULT") => return None,
            Some(value) => (value.clone(), format!(" {ROW_ID}({})", &sql[value])),
            None => (end..end, format!(", {ROW_ID}(NULL)")),
        });
        match words.next().map(|(kind, _)| kind) {
            Some(T::TK_COMMA) => {}
            None | Some(T::TK_ON | T::TK_RETURNING | T::TK_SEMI) => {
                return Some(splice(sql, edits));
            }
            Some(_) => return None,
        }
    }
}

fn is_row_id(name: &str, table: &TableShape) -> bool {
    match table.columns.iter().position(|c| names::same(c, name)) {
        Some(at) => table.integer_primary_key == Some(at),
        None => names::is_rowid_alias(name),
    }
}

/// The items of a list whose opening parenthesis has been read, and where the closing one stands.
fn list(words: &mut impl Iterator<Item = Word>) -> Option<(Vec<Range<usize>>, usize)> {
    let (mut items, mut item, mut depth) = (Vec::new(), None::<Range<usize>>, 0);
    loop {
        let (kind, place) = words.next()?;
        match kind {
            T::TK_COMMA if depth == 0 => {
                items.push(item.take()?);
                continue;
            }
            T::TK_RP if depth == 0 => {
                items.push(item?);
                return Some((items, place.start));
            }
            T::TK_LP => depth += 1,
            T::TK_RP => depth -= 1,
            _ => {}
        }
        item = Some(item.map_or(place.start, |item| item.start)..place.end);
    }
}

/// The words outside all parentheses, and the outermost parentheses themselves.
fn outermost(sql: &str) -> Vec<Word> {
    let mut depth = 0;
    let is_outside = |(kind, _): &Word| {
        depth -= i32::from(*kind == T::TK_RP);
        let is_outside = depth == 0 && *kind != T::TK_SEMI;
        depth += i32::from(*kind == T::TK_LP);
        is_outside
    };
    words(sql).filter(is_outside).collect()
}

impl<'s> SimpleSelect<'s> {
    pub(crate) fn of(sql: &'s str) -> Option<Self> {
        let words = outermost(sql);
        let kinds: Vec<T> = words.iter().map(|(kind, _)| *kind).collect();
        let is_complex = |kind: &T| {
            matches!(
                kind,
                T::TK_GROUP | T::TK_HAVING | T::TK_UNION | T::TK_EXCEPT | T::TK_INTERSECT
            )
        };
        if *kinds.first()? != T::TK_SELECT
            || *kinds.get(1)? == T::TK_DISTINCT
            || kinds.iter().any(is_complex)
        {
            return None;
        }
        let is_from = |at: &usize| kinds[*at] == T::TK_FROM && kinds[at - 1] != T::TK_DISTINCT;
        let from = (1..kinds.len()).find(is_from)?;
        let next = |start: usize, wanted: &[T]| {
            let found = (start..kinds.len()).find(|at| wanted.contains(&kinds[*at]));
            found.unwrap_or(kinds.len())
        };
        let source_end = next(from, &[T::TK_WHERE, T::TK_ORDER, T::TK_LIMIT]);
        let is_join = |kind: &T| matches!(kind, T::TK_COMMA | T::TK_JOIN | T::TK_LP | T::TK_DOT);
        if source_end == from + 1 || kinds[from..source_end].iter().any(is_join) {
            return None;
        }
        let end = words[next(from, &[T::TK_ORDER, T::TK_LIMIT]) - 1].1.end;
        let has_where = kinds.get(source_end) == Some(&T::TK_WHERE);
        Some(Self {
            sql,
            table: unquoted(&sql[words[from + 1].1.clone()]),
            columns_end: words[from - 1].1.end,
            condition: if has_where {
                words[source_end].1.end
            } else {
                end
            }..end,
        })
    }

    /// The same with the row id as its last column, and without the rows of these ids.
    pub(crate) fn with_row_ids(&self, table: &TableShape, skipped: &[i64]) -> String {
        let id = names::quote(&table.rowid_alias);
        let mut edits = vec![(self.columns_end..self.columns_end, format!(", {id} "))];
        if !skipped.is_empty() {
            let ids: Vec<String> = skipped.iter().map(i64::to_string).collect();
            let free = format!("{id} NOT IN ({}) ", ids.join(", "));
            let condition = match &self.sql[self.condition.clone()] {
                "" => format!(" WHERE {free}"),
                condition => format!(" ({condition}) AND {free}"),
            };
            edits.push((self.condition.clone(), condition));
        }
        splice(self.sql, edits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shape(columns: &str) -> TableShape {
        TableShape::parse(&format!("CREATE TABLE t({columns})")).unwrap()
    }

    #[test]
    fn each_row_of_an_insert_gets_its_id_from_the_function() {
        let (keyed, hidden) = (shape("a, id INTEGER PRIMARY KEY"), shape("a, b"));
        let rewritten = |sql: &str, table: &TableShape| {
            let text = with_reserved_ids(sql, table)?;
            Some(
                text.replace(ROW_ID, "f")
                    .replace('"', "")
                    .replace("  ", " "),
            )
        };
        for (sql, table, expected) in [
            (
                "INSERT INTO t VALUES (g(1, 2), ?)",
                &keyed,
                "INSERT INTO t VALUES (g(1, 2), f(?))",
            ),
            (
                "REPLACE INTO t(a) VALUES (1), ('),') RETURNING id",
                &keyed,
                "REPLACE INTO t(a, id) VALUES (1, f(NULL)), ('),', f(NULL)) RETURNING id",
            ),
            (
                "INSERT INTO t([ID]) VALUES (7)",
                &keyed,
                "INSERT INTO t([ID]) VALUES ( f(7))",
            ),
            (
                "INSERT INTO t DEFAULT VALUES",
                &keyed,
                "INSERT INTO t (id) VALUES (f(NULL))",
            ),
            (
                "INSERT INTO t VALUES (1, 2)",
                &hidden,
                "INSERT INTO t (a, b, rowid) VALUES (1, 2, f(NULL))",
            ),
        ] {
            assert_eq!(rewritten(sql, table).as_deref(), Some(expected));
        }
        for sql in [
            "INSERT INTO t(a) SELECT 1",
            "INSERT INTO t(a) VALUES (1) UNION SELECT 2",
            "INSERT INTO t(a) VALUES (1, 2)",
            "UPDATE t SET a = 1",
        ] {
            assert_eq!(rewritten(sql, &keyed), None, "{sql}");
        }
    }

    #[test]
    fn a_select_from_one_table_tells_its_row_ids_and_skips_some() {
        let rewritten = |sql: &str| {
            let text = SimpleSelect::of(sql)?.with_row_ids(&shape("a, b"), &[3, 5]);
            let words: Vec<&str> = text.split_whitespace().collect();
            Some(words.join(" ").replace('"', ""))
        };
        assert_eq!(
            rewritten("SELECT a FROM t x WHERE a = 1 OR b IN (SELECT 1 LIMIT 1) LIMIT 2").unwrap(),
            "SELECT a, rowid FROM t x WHERE ( a = 1 OR b IN (SELECT 1 LIMIT 1)) AND rowid NOT IN (3, 5) LIMIT 2"
        );
        assert_eq!(
            rewritten("SELECT a IS DISTINCT FROM b FROM t; -- all").unwrap(),
            "SELECT a IS DISTINCT FROM b, rowid FROM t WHERE rowid NOT IN (3, 5) ; -- all"
        );
        for sql in [
            "SELECT 1",
            "SELECT a FROM",
            "SELECT DISTINCT a FROM t",
            "SELECT a FROM t, u",
            "SELECT a FROM t LEFT JOIN u",
            "SELECT a FROM (SELECT 1)",
            "SELECT a FROM t GROUP BY a",
        ] {
            assert_eq!(rewritten(sql), None, "{sql}");
        }
    }
}
