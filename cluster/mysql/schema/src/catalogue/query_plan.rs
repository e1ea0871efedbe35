//! EXPLAIN: the engine's query plan in MySQL's columns.

use tidegate_sql::forms::KEY_FUNCTION;
use tidegate_sql::names;
use tidegate_sql::value::Value;

use super::estimates::{Reading, named_tables};
use super::{Listing, json_plan, number, some};
use crate::definition::Table;
use crate::keys::KeyKind;
use crate::role::Role;
use crate::types::{Answers, Column, Definitions, MysqlError, Plan, Step};

/// The length of the column of a JSON plan, by which a step tells that format from the tree.
const JSON_LENGTH: u32 = (1 << 24) - 1;

/// What follows `FORMAT=`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    Table,
    Tree,
    Json,
}

/// The plan that explains the main step of another one, and runs none.
pub fn explained_as(plan: Plan, format: Format) -> Result<Plan, MysqlError> {
    let mut columns = columns(format != Format::Table);
    if format == Format::Json {
        columns[0].kind.length = JSON_LENGTH;
    }
    let Plan::Run(steps) = plan else {
        let rows = rows(&[], &columns);
        return Ok(Plan::Rows { columns, rows });
    };
    let mut steps = steps.into_iter();
    let main = steps.find(|step| !matches!(step.answers, Answers::Keep | Answers::Nothing));
    let main = main.ok_or_else(|| MysqlError::unsupported("EXPLAIN of this statement"))?;
    Ok(Plan::Run(vec![Step {
        sql: format!("EXPLAIN QUERY PLAN {}", main.sql),
        role: Some(Role::Explains),
        answers: Answers::Rows(columns),
        ..main
    }]))
}

/// The columns of an EXPLAIN, or of one with `FORMAT=TREE`.
pub fn columns(as_tree: bool) -> Vec<Column> {
    if as_tree {
        return Listing::new("EXPLAIN").wire_columns();
    }
    let names =
        "#id select_type table partitions type possible_keys key key_len ref #rows filtered Extra";
    Listing::new(names).wire_columns()
}

/// One read of a table.
#[derive(Default)]
struct Access<'p> {
    /// The id of the line that it belongs to.
    parent: i64,
    table: Option<&'p str>,
    kind: Option<&'static str>,
    key: Option<&'p str>,
    /// `(a=? AND b>?)`
    bounds: &'p str,
    key_length: Option<u64>,
    rows: Option<i64>,
    extra: Vec<&'p str>,
}

/// The rows for those of `EXPLAIN QUERY PLAN`, without estimates.
pub fn rows(plan: &[Vec<Value>], columns: &[Column]) -> Vec<Vec<Value>> {
    Explanation::read(plan, columns).rows()
}

/// The engine's plan on its way to the client.
pub struct Explanation<'p> {
    format: Format,
    lines: Vec<(i64, i64, &'p str)>,
    accesses: Vec<Access<'p>>,
}

impl<'p> Explanation<'p> {
    /// Reads the rows of `EXPLAIN QUERY PLAN`: id, parent, an unused one, and a sentence.
    pub fn read(plan: &'p [Vec<Value>], columns: &[Column]) -> Self {
        let lines = Vec::from_iter(plan.iter().filter_map(|row| match row.as_slice() {
            [id, parent, _, detail] => {
                Some((id.as_integer()?, parent.as_integer()?, detail.as_text()?))
            }
            _ => None,
        }));
        let lines = without_pages(lines);
        let format = match columns {
            [only] if only.kind.length == JSON_LENGTH => Format::Json,
            [_] => Format::Tree,
            _ => Format::Table,
        };
        let mut accesses: Vec<Access<'_>> = Vec::new();
        for &(id, parent, detail) in &lines {
            let first = accesses.iter_mut().find(|known| known.parent == parent);
            match (Access::read(parent, detail), first) {
                (Some(access), _) => accesses.push(access),
                _ if lines.iter().any(|line| line.1 == id) => {}
                (None, Some(first)) => first.extra.push(remark(detail)),
                (None, None) => accesses.push(Access {
                    parent,
                    extra: vec![remark(detail)],
                    ..Access::default()
                }),
            }
        }
        if accesses.is_empty() {
            accesses.push(Access::default());
        }
        accesses.sort_by_key(|access| access.parent);
        Self {
            format,
            lines,
            accesses,
        }
    }

    /// Adds the lengths of keys. For each table, gives a query that estimates the rows read, and where its result goes.
    pub fn estimate(
        &mut self,
        sql: &str,
        definitions: &Definitions,
        rows_of: fn(&Table) -> String,
    ) -> Vec<(String, &mut Option<i64>)> {
        if self.format == Format::Tree {
            return Vec::new();
        }
        let named = named_tables(sql, definitions);
        let queries = self.accesses.iter_mut().filter_map(|access| {
            let reading = access.reading(&named, definitions)?;
            access.key_length = reading.key_length();
            Some((reading.rows(&rows_of(reading.table)), &mut access.rows))
        });
        queries.collect()
    }

    /// What the client gets.
    pub fn rows(&self) -> Vec<Vec<Value>> {
        match self.format {
            Format::Table => self.table(),
            Format::Tree => vec![vec![tree(&self.lines).into()]],
            Format::Json => vec![vec![json_plan::document(&self.table()).into()]],
        }
    }

    fn table(&self) -> Vec<Vec<Value>> {
        let (lines, accesses) = (&self.lines, &self.accesses);
        let mut selects = Vec::from_iter(accesses.iter().map(|access| access.parent));
        selects.dedup();
        let row = |access: &Access<'_>| {
            let at = selects.partition_point(|select| *select < access.parent);
            let around = lines.iter().find(|line| line.0 == access.parent);
            let role = match around.map_or("", |line| line.2) {
                _ if selects.len() == 1 => "SIMPLE",
                _ if at == 0 => "PRIMARY",
                around if around.starts_with("CORRELATED") => "DEPENDENT SUBQUERY",
                around if around.starts_with("UNION") => "UNION",
                around if around.contains("SUBQUERY") => "SUBQUERY",
                _ => "DERIVED",
            };
            access.row(at + 1, role)
        };
        accesses.iter().map(row).collect()
    }
}

impl<'p> Access<'p> {
    /// `SCAN t AS a`, `SEARCH a USING COVERING INDEX t.k (n=?)`
    fn read(parent: i64, detail: &'p str) -> Option<Self> {
        let (verb, rest) = detail.split_once(' ')?;
        if !matches!(verb, "SCAN" | "SEARCH") || rest == "CONSTANT ROW" {
            return None;
        }
        let rest = rest.trim_end_matches(" LEFT-JOIN");
        let (table, using) = rest.split_once(" USING ").unwrap_or((rest, ""));
        // A key is a call, with brackets of its own.
        let before_key = using.find(KEY_FUNCTION).unwrap_or(using.len());
        let start = using[..before_key].rfind(" (").unwrap_or(using.len());
        let (index, bounds) = using.split_at(start);
        let index = match index.split_once(names::AUXILIARY) {
            Some((_, companion)) => companion.split_once('.').map(|(_, name)| name),
            None => index.split_once("INDEX ").map(|(_, name)| name),
        };
        let key = match index {
            None => (!using.is_empty()).then_some("PRIMARY"),
            Some("primary") => Some("PRIMARY"),
            Some(name) if name.starts_with("sqlite_autoindex_") => Some("PRIMARY"),
            Some(name) if name.starts_with("ephemeral_") => Some("<auto_key>"),
            Some(name) => Some(name.split_once('.').map_or(name, |(_, key)| key)),
        };
        let kind = match verb {
            "SCAN" if key.is_none() => "ALL",
            "SCAN" => "index",
            _ if bounds.contains(['<', '>']) => "range",
            _ => "ref",
        };
        Some(Self {
            parent,
            table: table.rsplit(" AS ").next(),
            kind: Some(kind),
            key,
            extra: Vec::from_iter(using.starts_with("COVERING").then_some("Using index")),
            bounds,
            ..Self::default()
        })
    }

    /// `None` for a subquery's rows, an index that the engine builds, and a name that stands for several tables.
    fn reading<'d>(
        &self,
        named: &[(String, &'d Table)],
        definitions: &'d Definitions,
    ) -> Option<Reading<'d>> {
        let name = self.table.filter(|_| self.key != Some("<auto_key>"))?;
        let mut tables = named
            .iter()
            .filter(|(alias, _)| names::same(alias, name))
            .map(|(_, table)| *table);
        let table = tables.next().or_else(|| definitions.table(name))?;
        let key = table.keys.iter().find(|key| match self.key {
            Some("PRIMARY") => key.kind == KeyKind::Primary,
            name => name.is_some_and(|name| names::same(name, &key.name)),
        });
        let bounds = self
            .bounds
            .split_inclusive('?')
            .filter_map(|bound| bound.strip_suffix("=?"));
        tables
            .all(|other| other.name == table.name)
            .then(|| Reading {
                table,
                key,
                equal: bounds
                    .filter(|column| !column.ends_with(['<', '>']))
                    .count(),
                is_range: self.kind == Some("range"),
            })
    }

    fn row(&self, id: usize, role: &str) -> Vec<Value> {
        let extra = self.extra.join("; ");
        let extra = Some(extra.as_str()).filter(|extra| !extra.is_empty());
        let length = self.key_length.map(|length| length.to_string());
        let texts = [
            Some(role),
            self.table,
            None,
            self.kind,
            self.key,
            self.key,
            length.as_deref(),
            None,
        ];
        let rest = [
            self.rows.map_or(Value::Null, Value::Integer),
            Value::Null,
            some(extra),
        ];
        [&[number(id)][..], &texts.map(some), &rest].concat()
    }
}

/// Shows a query that keeps only its best rows as the search and the sort that it stands for. The lines that read the
/// page once more by its row ids are left out.
fn without_pages(mut lines: Vec<(i64, i64, &str)>) -> Vec<(i64, i64, &str)> {
    while let Some(&(page, query, _)) = lines.iter().find(|line| line.2 == "SCAN ~best") {
        let within = Vec::from_iter(lines.iter().filter(|it| it.1 == page).map(|it| it.0));
        let searched = lines.iter().filter(|it| within.contains(&it.1));
        let searched = Vec::from_iter(searched.filter_map(|it| Access::read(0, it.2)?.table));
        let is_again = |detail| {
            Access::read(0, detail)
                .is_some_and(|it| it.table.is_some_and(|it| searched.contains(&it)))
        };
        lines.retain(|&(id, parent, detail)| {
            id != page && parent != page && !(parent == query && is_again(detail))
        });
        for line in lines.iter_mut().filter(|it| within.contains(&it.1)) {
            line.1 = query;
        }
    }
    lines
}

/// MySQL's words for a line that reads no table, or the engine's.
fn remark(detail: &str) -> &str {
    match detail {
        "SCAN CONSTANT ROW" => "No tables used",
        _ if detail.starts_with("USE SORTER") => "Using filesort",
        _ if detail.starts_with("USE ") => "Using temporary",
        _ => detail,
    }
}

/// The engine's sentences, each indented below its parent.
fn tree(lines: &[(i64, i64, &str)]) -> String {
    let (mut text, mut open) = (String::new(), Vec::new());
    for (id, parent, detail) in lines {
        open.truncate(
            open.iter()
                .position(|known| known == parent)
                .map_or(0, |at| at + 1),
        );
        text += &format!("{}-> {detail}\n", "    ".repeat(open.len()));
        open.push(*id);
    }
    text
}
