//! The statements of a session that has TEMP tables (ADR 229).
//!
//! Such a table is an ordinary one whose name begins with the session's prefix. Before the session sends a statement
//! anywhere, the names of its TEMP objects are replaced here, so they hide ordinary objects as they do in SQLite.

use std::collections::BTreeSet;
use std::ops::Range;

use turso_parser::ast::*;
use turso_parser::token::TokenType as T;

use super::schema_facts::key;
use super::walk::{self, Visitor};
use super::{Limits, objects, parse_command, refusals, rewrite, scan};
use crate::error::{Error, Result};
use crate::names;
use crate::stored_text::{unquoted, words};

/// The TEMP objects of one session.
#[derive(Debug, Clone, Default)]
pub struct Temporary {
    /// What their stored names begin with.
    pub prefix: String,
    /// The folded names of its tables and indexes.
    pub objects: BTreeSet<String>,
}

/// A statement with stored names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Resolved {
    /// Its text.
    pub sql: String,
    /// It creates, alters or drops a TEMP object.
    pub changes_objects: bool,
}

/// True for a statement that creates a TEMP table. Reads only its first words.
pub fn creates_table(sql: &str) -> bool {
    let mut words = words(sql).map(|(_, place)| &sql[place]);
    if !words.next().is_some_and(|word| names::same(word, "create")) {
        return false;
    }
    let head: Vec<String> = words.take(6).map(|word| key(&unquoted(word))).collect();
    matches!(
        head.iter().map(String::as_str).collect::<Vec<_>>()[..],
        ["temp" | "temporary", "table", ..]
            | ["table", "temp", ".", ..]
            | ["table", "if", _, _, "temp", "."]
    )
}

impl Temporary {
    /// The query for the names of the objects that exist.
    pub fn query(&self) -> String {
        format!(
            "SELECT lower(name) FROM sqlite_temp_schema({})",
            names::literal(&self.prefix)
        )
    }

    /// `None` for a statement that names no TEMP object, and for a text that the gate will refuse anyway.
    pub fn resolve(&self, sql: &str) -> Result<Option<Resolved>> {
        let limits = Limits::default();
        let pieces = scan::pieces(sql, &limits).unwrap_or_default();
        let [piece] = pieces.as_slice() else {
            return Ok(None);
        };
        let Some(mut command) = piece.check(&limits).ok().and_then(|()| parsed(piece.text)) else {
            return Ok(None);
        };
        let mut pass = Pass {
            own: self,
            with_tables: Vec::new(),
            changed: false,
        };
        let changes_objects = pass.statement(rewrite::statement_of(&mut command))?;
        if !pass.changed {
            return Ok(None);
        }
        let printed = rewrite::print(&mut command)?;
        let declared = changes_objects.then(|| as_declared(piece.text, &printed));
        Ok(Some(Resolved {
            sql: declared.flatten().unwrap_or(printed),
            changes_objects,
        }))
    }
}

fn parsed(sql: &str) -> Option<Cmd> {
    let separated = || parse_command(&super::not_null_keys::separated(sql)?).ok();
    let shortened = || parse_command(&super::altered_columns::shortened(sql)?).ok();
    parse_command(sql)
        .ok()
        .or_else(shortened)
        .or_else(separated)
}

/// A schema statement with the names of `printed` and the definitions of `written`, which the catalog then shows.
/// `None` where that is another statement than `printed`.
fn as_declared(written: &str, printed: &str) -> Option<String> {
    let start = |sql| words(sql).find(|(kind, _)| matches!(kind, T::TK_LP | T::TK_ADD));
    let head = printed[..start(printed)?.1.start].trim_end();
    let mut at = written[..start(written)?.1.start].trim_end().len();
    let mut text = head.to_owned();
    for (declared, stored) in parents(written).zip(parents(printed)) {
        text += written.get(at..declared.start)?;
        text += &printed[stored];
        at = declared.end;
    }
    text += &written[at..];
    (rewrite::print(&mut parsed(&text)?).ok()? == printed).then_some(text)
}

/// The places of the names that follow REFERENCES.
fn parents(sql: &str) -> impl Iterator<Item = Range<usize>> {
    let pairs = words(sql).zip(words(sql).skip(1));
    pairs.filter_map(|((kind, _), (_, place))| (kind == T::TK_REFERENCES).then_some(place))
}

struct Pass<'t> {
    own: &'t Temporary,
    /// The folded names of the WITH tables that are visible.
    with_tables: Vec<String>,
    changed: bool,
}

impl Pass<'_> {
    /// Says whether it changes a TEMP object.
    fn statement(&mut self, statement: &mut Stmt) -> Result<bool> {
        let is_own = match statement {
            Stmt::CreateTable {
                temporary,
                tbl_name,
                body,
                ..
            } => {
                let is_own = std::mem::take(temporary) || is_in_temp(tbl_name);
                if is_own {
                    self.create_table(tbl_name, body)?;
                }
                is_own
            }
            Stmt::CreateIndex {
                idx_name, tbl_name, ..
            } => {
                let is_own = (idx_name.namespace.is_none() || is_in_temp(idx_name))
                    && self.is_own(tbl_name.as_str());
                if is_own {
                    idx_name.namespace = None;
                    self.store(&mut idx_name.name);
                    self.store(tbl_name);
                }
                is_own
            }
            Stmt::AlterTable(alter) => {
                let is_own = self.resolve(&mut alter.name);
                if let (true, AlterTableBody::RenameTo(new)) = (is_own, &mut alter.body) {
                    self.store(new);
                }
                is_own
            }
            Stmt::DropTable { tbl_name: name, .. } | Stmt::DropIndex { idx_name: name, .. } => {
                self.resolve(name)
            }
            Stmt::CreateTrigger { tbl_name, .. } if self.resolve(&mut tbl_name.clone()) => {
                return Err(refusals::TEMP.refuse(tbl_name.name.as_str()));
            }
            // What is stored in the schema cannot name a TEMP table.
            Stmt::CreateTrigger { .. } | Stmt::CreateView { .. } => return Ok(false),
            Stmt::Insert {
                tbl_name,
                returning,
                ..
            }
            | Stmt::Update(Update {
                tbl_name,
                returning,
                ..
            })
            | Stmt::Delete {
                tbl_name,
                returning,
                ..
            } => {
                let declared = tbl_name.name.clone();
                if self.resolve(tbl_name) {
                    walk::columns(returning, &mut Unqualified(&declared))?;
                    tbl_name.alias.get_or_insert(declared);
                }
                false
            }
            Stmt::Analyze { name: Some(name) } | Stmt::Reindex { name: Some(name) } => {
                self.resolve(name);
                false
            }
            Stmt::Pragma {
                name,
                body: Some(PragmaBody::Call(value) | PragmaBody::Equals(value)),
            } => {
                let is_listing =
                    crate::builtins::listing(&format!("pragma_{}", name.name.as_str())).is_some();
                if is_listing
                    && (name.namespace.is_none() || is_in_temp(name))
                    && self.argument(value)
                {
                    name.namespace = None;
                }
                false
            }
            _ => false,
        };
        walk::statement(statement, self)?;
        Ok(is_own)
    }

    /// A foreign key of a TEMP table refers to another one, or to itself.
    fn create_table(&mut self, name: &mut QualifiedName, body: &mut CreateTableBody) -> Result<()> {
        if name.namespace.is_some() && !is_in_temp(name) {
            return Err(Error::sql("temporary table name must be unqualified"));
        }
        name.namespace = None;
        objects::check_new_object(name)?;
        if let CreateTableBody::ColumnsAndConstraints {
            columns,
            constraints,
            ..
        } = body
        {
            let of_columns = columns
                .iter_mut()
                .flat_map(|c| &mut c.constraints)
                .filter_map(|c| match &mut c.constraint {
                    ColumnConstraint::ForeignKey { clause, .. } => Some(&mut clause.tbl_name),
                    _ => None,
                });
            let of_table = constraints
                .iter_mut()
                .filter_map(|c| match &mut c.constraint {
                    TableConstraint::ForeignKey { clause, .. } => Some(&mut clause.tbl_name),
                    _ => None,
                });
            for parent in of_columns.chain(of_table) {
                if self.is_own(parent.as_str()) || names::same(parent.as_str(), name.name.as_str())
                {
                    self.store(parent);
                }
            }
        }
        self.store(&mut name.name);
        Ok(())
    }

    fn is_own(&self, name: &str) -> bool {
        self.own.objects.contains(&key(name))
    }

    /// In quotes, so that the name stays valid without the prefix.
    fn store(&mut self, name: &mut Name) {
        *name = Name::from_string(names::quote(&format!(
            "{}{}",
            self.own.prefix,
            name.as_str()
        )));
        self.changed = true;
    }

    /// Says whether the name means a TEMP object.
    fn resolve(&mut self, name: &mut QualifiedName) -> bool {
        let is_own =
            is_in_temp(name) || (name.namespace.is_none() && self.is_own(name.name.as_str()));
        if is_own {
            name.namespace = None;
            self.store(&mut name.name);
        }
        is_own
    }

    /// The same for a table that is read, which a WITH table may hide.
    fn resolve_read(&mut self, name: &mut QualifiedName) -> bool {
        (name.namespace.is_some() || !self.with_tables.contains(&key(name.name.as_str())))
            && self.resolve(name)
    }

    /// The same for the argument of a PRAGMA.
    fn argument(&mut self, value: &mut Expr) -> bool {
        let name = match &*value {
            Expr::Id(name) | Expr::Name(name) => name.as_str().to_owned(),
            Expr::Literal(Literal::String(text)) => unquoted(text),
            _ => return false,
        };
        let is_own = self.is_own(&name);
        if is_own {
            let (prefix, automatic) = (&self.own.prefix, "sqlite_autoindex_");
            let stored = match name.strip_prefix(automatic) {
                Some(rest) => format!("{automatic}{prefix}{rest}"),
                None => format!("{prefix}{name}"),
            };
            *value = Expr::Literal(Literal::String(names::literal(&stored)));
            self.changed = true;
        }
        is_own
    }

    fn source(&mut self, source: &mut SelectTable) {
        match source {
            SelectTable::Table(name, alias, _) if is_temp_schema(name) => {
                let prefix = Expr::Literal(Literal::String(names::literal(&self.own.prefix)));
                let alias = alias.take().unwrap_or_else(|| As::As(name.name.clone()));
                let listing = QualifiedName::single(Name::exact("sqlite_temp_schema".to_owned()));
                *source = SelectTable::TableCall(listing, vec![Box::new(prefix)], Some(alias));
                self.changed = true;
            }
            SelectTable::Table(name, alias, indexed) => {
                let declared = name.name.clone();
                if self.resolve_read(name) {
                    alias.get_or_insert(As::As(declared));
                    if let Some(Indexed::IndexedBy(index)) = indexed {
                        self.store(index);
                    }
                }
            }
            SelectTable::TableCall(name, args, _)
                if crate::builtins::listing(name.name.as_str()).is_some() =>
            {
                if let [object] = args.as_mut_slice()
                    && matches!(**object, Expr::Literal(_))
                {
                    self.argument(object);
                }
            }
            _ => {}
        }
    }
}

impl Visitor for Pass<'_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        match expr {
            Expr::InTable { rhs, args, .. } if args.is_empty() => drop(self.resolve_read(rhs)),
            Expr::DoublyQualified(schema, table, column)
                if names::same(schema.as_str(), "temp") =>
            {
                *expr = Expr::Qualified(table.clone(), column.clone());
            }
            _ => {}
        }
        Ok(())
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        let visible = self.with_tables.len();
        let tables = select.with.iter().flat_map(|with| &with.ctes);
        self.with_tables
            .extend(tables.map(|table| key(table.tbl_name.as_str())));
        walk::parts_of_select(select, self)?;
        self.with_tables.truncate(visible);
        Ok(())
    }

    fn enter_with_table(&mut self, table: &CommonTableExpr) -> Result<()> {
        self.with_tables.push(key(table.tbl_name.as_str()));
        Ok(())
    }

    fn from(&mut self, clause: &mut FromClause, _: Option<&mut Option<Box<Expr>>>) -> Result<()> {
        walk::sources(clause).for_each(|source| self.source(source));
        Ok(())
    }
}

/// Takes the name of a table away from its columns, outside subqueries. RETURNING does not know the table's alias.
struct Unqualified<'n>(&'n Name);

impl Visitor for Unqualified<'_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        if let Expr::Qualified(table, column) = expr
            && names::same(table.as_str(), self.0.as_str())
        {
            *expr = Expr::Id(column.clone());
        }
        Ok(())
    }

    fn select(&mut self, _: &mut Select) -> Result<()> {
        Ok(())
    }
}

fn is_in_temp(name: &QualifiedName) -> bool {
    name.namespace
        .as_ref()
        .is_some_and(|schema| names::same(schema.as_str(), "temp"))
}

fn is_temp_schema(name: &QualifiedName) -> bool {
    let table = name.name.as_str();
    objects::is_temp_schema_table(table) || (is_in_temp(name) && objects::is_schema_table(table))
}
