//! All tables, as MySQL knows them.
//!
//! A table that came through the MySQL server has a row with its definition. Other clients can change tables and rows
//! alike, so each table is first described from its own text, and its definition then adds what still holds.
//! Foreign keys are always those of that text, where the engine follows renames.
//!
//! A view, a stored program and the database's defaults are only such rows. What release 0.1.0 cannot read of a definition stands
//! in a comment on its last line, so that it still reads the rest.

mod partial;
mod programs;

use std::collections::BTreeMap;
use std::sync::Arc;

use sqlparser::ast::Statement;
use sqlparser::parser::Parser;
use tidegate_sql::columns::{DeclaredTable, declared_index, declared_table, index_terms};
use tidegate_sql::duties::Marker;
use tidegate_sql::rules::{Reference, Rules};
use tidegate_sql::shared_map::SharedMap;
use tidegate_sql::value::Value;
use tidegate_sql::{forms, names, stored_text};

use super::column_type::{ColumnType, quote_name, quote_text};
use super::definition::{Charset, ColumnDefinition, DefaultValue, Form, Table};
use super::following::{Stored, is_named_after, last_part, without_affinity, written_type};
use super::grammar::GRAMMAR;
use super::keys::{ForeignKey, Key, KeyKind};
use super::mark::{called, is_temporary};
use super::quoting::unquoted;

pub use partial::Texts;

/// The table that holds definitions.
pub const TABLE: &str = tidegate_sql::builtins::DEFINITIONS_TABLE;

/// The name of the database's row. Its text is the character set and the collation, with a blank between them.
pub const DATABASE_ROW: &str = "";

/// The row of a variable's default has this text and the variable as its name. The engine allows no table such a name,
/// and releases up to 0.4.0 pass over the row.
pub const DEFAULT_PREFIX: &str = "sqlite_default ";

/// Tables as MySQL knows them.
#[derive(Debug, Clone, Default)]
pub struct Definitions {
    /// By their stored names, with the temporary ones of all connections.
    tables: SharedMap<String, Arc<Table>>,
    /// For each foreign key the names of the parent and of the child, in lower case.
    children: SharedMap<[String; 2], ()>,
    /// A table that has no rows and has given no ids, and stays so while the statement runs.
    unused: Option<String>,
    /// Stored names of the temporary ones that can be seen.
    temporary: Vec<String>,
    /// The table, the name and the text of each trigger in SQLite's language: a rebuild makes them again.
    triggers: Vec<(String, String, String)>,
    /// Triggers and routines in MySQL's language.
    programs: Arc<programs::Programs>,
    /// Tables that other clients have renamed, each with the name of its row.
    renamed: Vec<(String, String)>,
    /// Indexes that other clients made.
    indexes: Arc<Vec<Index>>,
    /// The names of all indexes, in lower case.
    index_names: SharedMap<String, ()>,
    /// The indexes that mark a changed default, by the names of the table and the column in lower case.
    default_markers: Arc<BTreeMap<[String; 2], String>>,
    /// By table, a rule of its text that no definition can say.
    unsaid: Arc<BTreeMap<String, &'static str>>,
    /// By their names in lower case.
    views: Arc<BTreeMap<String, View>>,
    /// What is known of some table depends on the texts of another.
    is_entangled: bool,
    /// What ALTER DATABASE has set.
    charset: Charset,
    /// The defaults that it has given to the variables of sessions, by their names.
    variables: Arc<BTreeMap<String, String>>,
    /// The table that holds definitions is there.
    pub is_kept: bool,
}

/// A view that a MySQL client made.
#[derive(Debug, Clone)]
pub struct View {
    /// Its name, and its columns as they were when it was made. The comment is that of [`View::freeze`].
    pub table: Table,
    /// In MySQL's SQL, as a shape has it.
    pub query: String,
}

impl View {
    /// The names that these tables and their columns have now. No name holds a NUL.
    pub fn freeze(tables: &[&Table]) -> String {
        let mut text = String::new();
        for table in tables {
            text.push_str(&table.name);
            for column in &table.columns {
                text.push('\0');
                text.push_str(&column.name);
            }
            text.push_str("\0\0");
        }
        text
    }

    /// The columns that a table had when the view was made. It sees no others.
    pub fn columns_of(&self, table: &str) -> Option<Vec<&str>> {
        self.table.comment.split("\0\0").find_map(|record| {
            let (name, columns) = record.split_once('\0')?;
            names::same(name, table).then(|| columns.split('\0').collect())
        })
    }

    /// Its row's text.
    pub fn stored_text(&self) -> String {
        let statement = format!("{}{}", Self::head(&self.table.name), self.query);
        with_comment(&statement, &self.table.show(None))
    }

    fn read(stored: &str) -> Option<Self> {
        let (statement, columns) =
            split_comment(stored.starts_with("CREATE VIEW").then_some(stored)?)?;
        let table = Table {
            is_view: true,
            ..parse(&columns)?
        };
        let query = statement.strip_prefix(&Self::head(&table.name))?.to_owned();
        Some(Self { table, query })
    }

    fn head(name: &str) -> String {
        format!("CREATE VIEW {} AS ", quote_name(name))
    }
}

/// The text of a table's row.
pub fn stored_text(table: &Table) -> String {
    let mut plain = table.clone();
    plain.keys.retain(|key| !key.is_constraint());
    let whole = plain.with_origins();
    plain.retain_checks(|_| false);
    match plain.show(None) {
        plain if plain == whole => whole,
        plain => with_comment(&plain, &whole),
    }
}

fn with_comment(statement: &str, comment: &str) -> String {
    format!("{statement}\n-- {}", quote_text(comment))
}

fn split_comment(stored: &str) -> Option<(&str, String)> {
    let (statement, last) = stored.rsplit_once('\n')?;
    let (comment, _) = unquoted(last.strip_prefix("-- ")?.as_bytes(), true)?;
    Some((statement, String::from_utf8(comment).ok()?))
}

/// An index that another client made.
#[derive(Debug, Clone)]
pub struct Index {
    table: String,
    /// Its name in the engine.
    pub name: String,
    /// Its text.
    pub sql: String,
}

impl Index {
    /// The key that stands for it in this definition.
    pub fn key_in<'t>(&self, table: &'t Table) -> Option<&'t Key> {
        table
            .keys
            .iter()
            .find(|key| names::same(&key.name, last_part(&self.name)))
    }
}

impl Definitions {
    /// What to ask the engine for, in this order. The second fails, and is then empty, where no table
    /// came through the MySQL server yet.
    pub const QUERIES: [&'static str; 2] = [
        "SELECT type, name, tbl_name, sql FROM sqlite_schema ORDER BY rowid",
        "SELECT name, definition FROM mysql_schema ORDER BY name",
    ];

    /// Made of the rows of these queries.
    pub fn read(answers: [&[Vec<Value>]; 2]) -> Self {
        let mut found = Self::default();
        let mut tables = BTreeMap::new();
        let [schema, definitions] = answers;
        // Of the tables that have not met their definition yet.
        let mut undefined = BTreeMap::new();
        for row in schema {
            let (kind, name, sql) = (text(row.first()), text(row.get(1)), text(row.get(3)));
            let hidden = !names::is_user(&name)
                || names::is_auxiliary(&name)
                || names::temporary_prefix(&name).is_some()
                || names::same(&name, TABLE);
            found.is_kept |= kind == "table" && names::same(&name, TABLE);
            if kind == "trigger" && !hidden {
                found.triggers.push((text(row.get(2)), name, sql));
            } else if kind == "table"
                && !hidden
                && let Some((table, types)) = described(&name, &sql)
            {
                tables.insert(name.to_lowercase(), table);
                let indexes = Vec::new();
                undefined.insert(name.to_lowercase(), Stored { types, indexes });
            }
        }
        for row in schema.iter().filter(|row| text(row.first()) == "index") {
            let [name, of, sql] = [1, 2, 3].map(|at| text(row.get(at)));
            let of = of.to_lowercase();
            found.index_names.insert(name.to_lowercase(), ());
            let (Some(table), Some(stored)) = (tables.get_mut(&of), undefined.get_mut(&of)) else {
                continue;
            };
            if Marker::of_sql(&sql).is_some() {
                continue;
            }
            let declared = declared_index(&sql);
            if let Some(index) = &declared
                && let Some(default) = &index.default
            {
                let mut columns = table.columns.iter_mut();
                if let Some(column) = columns.find(|it| names::same(&it.name, &index.columns[0])) {
                    column.default = default.as_deref().map(default_of);
                    let place = [of, column.name.to_lowercase()];
                    Arc::make_mut(&mut found.default_markers).insert(place, name);
                }
                continue;
            }
            table.keys.extend(index_key(&name, &of, &sql));
            stored.indexes.push((name, declared));
        }
        let mut orphans = Vec::new();
        for row in definitions {
            let (name, definition) = (text(row.first()), text(row.get(1)));
            if let Some(variable) = name.strip_prefix(DEFAULT_PREFIX) {
                Arc::make_mut(&mut found.variables).insert(variable.to_owned(), definition);
                continue;
            }
            let Some(known) = tables.get_mut(&name.to_lowercase()) else {
                if let Some((charset, collation)) =
                    definition.split_once(' ').filter(|_| name == DATABASE_ROW)
                {
                    found.charset = Charset {
                        name: Some(charset.into()),
                        collation: Some(collation.into()),
                    };
                }
                let view = View::read(&definition).map(|view| (name.to_lowercase(), view));
                Arc::make_mut(&mut found.views).extend(view);
                orphans.extend(read_table(&definition));
                continue;
            };
            if let Some(table) = read_table(&definition)
                && let Some(stored) = undefined.remove(&name.to_lowercase())
            {
                *known = stored.follow(known, table);
            }
        }
        // Another client has renamed their tables, or dropped them.
        for (name, stored) in undefined {
            if let Some(known) = tables.get_mut(&name)
                && let Some(table) = stored.former(known, &orphans)
            {
                found.renamed.push((name.clone(), table.name.clone()));
                *known = stored.follow(known, table.clone());
            }
        }
        found.programs = programs::Programs::read(definitions);
        found.is_entangled = !orphans.is_empty();
        found.tables = tables
            .into_iter()
            .map(|(name, table)| (name, Arc::new(table)))
            .collect();
        for row in schema {
            let [kind, name, table, sql] = [0, 1, 2, 3].map(|at| text(row.get(at)));
            if kind == "table" {
                let rules = found.rules_beside_checks(&name, &sql);
                found.take_rules(&name, rules);
            } else if kind == "index"
                && !sql.is_empty()
                && !found.is_own_index(&table, &name)
                && Marker::of_sql(&sql).is_none()
            {
                Arc::make_mut(&mut found.indexes).push(Index { table, name, sql });
            }
        }
        found.with_children()
    }

    fn with_children(mut self) -> Self {
        self.children = self
            .tables
            .values()
            .flat_map(|it| links_of(it))
            .map(|link| (link, ()))
            .collect();
        self
    }

    /// True for the index of a key or a default that a MySQL client declared.
    fn is_own_index(&self, table: &str, index: &str) -> bool {
        let mut keys = self.stored(table).into_iter().flat_map(|table| &table.keys);
        is_named_after(index, table)
            || keys.any(|key| key.index.iter().chain(&key.marker).any(|it| it == index))
            || self.default_markers(table).any(|(_, name)| name == index)
    }

    /// The columns of a table whose default was changed in place, each with the index that marks it.
    pub fn default_markers<'d>(
        &'d self,
        table: &str,
    ) -> impl Iterator<Item = (&'d str, &'d str)> + use<'d> {
        let table = table.to_lowercase();
        let from = self.default_markers.range([table.clone(), String::new()]..);
        let own = from.take_while(move |([of, _], _)| *of == table);
        own.map(|([_, column], index)| (column.as_str(), index.as_str()))
    }

    /// A name for a new index of `table`, which ends with `part`. Index names are the database's here, and the table's
    /// in MySQL. The index of a key that the table has lost is dropped by then.
    pub fn free_index_name(&self, table: &Table, part: &str) -> String {
        let has = |table: &Table, name: &str| {
            let mut indexes = table.keys.iter().filter_map(|key| key.index.as_deref());
            indexes.any(|index| names::same(index, name))
        };
        let is_free = |name: &String| {
            !has(table, name)
                && (!self.index_names.contains_key(&name.to_lowercase())
                    || self.stored(&table.name).is_some_and(|old| has(old, name)))
        };
        let numbered = (2..).map(|n: usize| format!("{}#{n}.{part}", table.name));
        let mut all = std::iter::once(format!("{}.{part}", table.name)).chain(numbered);
        all.find(is_free).unwrap_or_default()
    }

    /// The same for the marker of a key's prefixes, if it needs one.
    pub fn free_marker_name(&self, table: &Table, key: &Key) -> Option<String> {
        table
            .held_prefixes(key)
            .map(|_| self.free_index_name(table, &format!("{}.prefix", key.name)))
    }

    /// Names the indexes of a table that is about to be made.
    pub fn name_indexes(&self, table: &mut Table) {
        table.keys.iter_mut().for_each(|key| key.index = None);
        for at in 0..table.keys.len() {
            table.keys[at].index = Some(self.free_index_name(table, &table.keys[at].name));
            table.keys[at].marker = self.free_marker_name(table, &table.keys[at]);
        }
    }

    /// The rules of a table's text, without the checks that its definition has too. It keeps only those.
    fn rules_beside_checks(&mut self, name: &str, sql: &str) -> Rules {
        let Some(table) = self.tables.get_mut(&name.to_lowercase()).map(Arc::make_mut) else {
            return Rules::default();
        };
        let mut enforced = Vec::new();
        let rules = Rules::read_beside(sql, |name| {
            enforced.push(name.to_owned());
            table.checks().any(|check| check.name == name)
        });
        table.retain_checks(|check| enforced.contains(&check.name));
        let rules = rules.unwrap_or_default();
        if rules.other.is_some() || table.checks().next().is_some() {
            table.follow_constraints(sql);
        }
        rules
    }

    fn take_rules(&mut self, name: &str, rules: Rules) {
        self.is_entangled |= rules
            .references
            .iter()
            .any(|it| it.parent_columns.is_empty());
        let Some(table) = self.stored(name) else {
            return;
        };
        let (mut named, mut keys, mut unsaid) =
            (table.foreign_keys.clone(), Vec::new(), rules.other);
        for (number, reference) in (named.len() + 1..).zip(rules.references) {
            let columns = reference.columns.join(",");
            let known = named
                .iter()
                .position(|key| names::same(&key.columns.join(","), &columns));
            let called = known.map_or(format!("{name}_ibfk_{number}"), |at| named.remove(at).name);
            match self.foreign_key(called, reference) {
                Some(key) => keys.push(key),
                None => unsaid = Some("a foreign key to no primary key"),
            }
        }
        let name = name.to_lowercase();
        if let Some(table) = self.tables.get_mut(&name).map(Arc::make_mut) {
            table.foreign_keys = keys;
            if !table.follow_generated(&rules.generated) {
                unsaid = Some("a generated column");
            }
        }
        Arc::make_mut(&mut self.unsaid).extend(unsaid.map(|rule| (name, rule)));
    }

    fn foreign_key(&self, name: String, reference: Reference) -> Option<ForeignKey> {
        let mut parent_columns = reference.parent_columns;
        if parent_columns.is_empty() {
            let mut keys = self.stored(&reference.parent)?.keys.iter();
            let primary = keys.find(|key| key.kind == KeyKind::Primary)?;
            parent_columns.extend(primary.parts.iter().map(|part| part.0.clone()));
        }
        Some(ForeignKey {
            name,
            columns: reference.columns,
            parent: reference.parent,
            parent_columns,
            on_delete: reference.on_delete,
            on_update: reference.on_update,
        })
    }

    /// A rule of a table that would be lost if it were made again from its definition.
    pub fn unsaid(&self, table: &str) -> Option<&'static str> {
        self.unsaid.get(&table.to_lowercase()).copied()
    }

    /// The tables that other clients have renamed, each with the name that its definition is still kept under.
    pub fn renamed(&self) -> impl Iterator<Item = (&Table, &str)> {
        (self.renamed.iter()).filter_map(|(now, former)| Some((self.stored(now)?, former.as_str())))
    }

    /// The indexes of a table that other clients made.
    pub fn indexes_of_others<'d>(&'d self, table: &'d str) -> impl Iterator<Item = &'d Index> {
        self.indexes
            .iter()
            .filter(move |index| names::same(&index.table, table))
    }

    /// The foreign keys that lead to a table, each with the table that has it.
    pub fn references_to<'d>(
        &'d self,
        parent: &'d str,
    ) -> impl Iterator<Item = (&'d Table, &'d ForeignKey)> {
        let (first, last) = (parent.to_lowercase(), parent.to_lowercase());
        let links = self.children.iter_from(move |[of, _]| *of < first);
        let all = links
            .take_while(move |([of, _], ())| *of == last)
            .filter_map(|([_, child], ())| self.lasting(child))
            .flat_map(|table| table.foreign_keys.iter().map(move |key| (table, key)));
        all.filter(move |(_, key)| names::same(&key.parent, parent))
    }

    /// As a connection sees them that has these temporary tables.
    pub fn with_temporary(&self, stored: &[String]) -> Self {
        Self {
            temporary: stored.to_vec(),
            ..self.clone()
        }
    }

    /// The same for a statement that holds the write lock, and has found that a table has no rows and has given no ids.
    pub fn with_unused(&self, table: &str) -> Self {
        Self {
            unused: Some(table.to_owned()),
            ..self.clone()
        }
    }

    /// True for that table.
    pub fn is_unused(&self, table: &str) -> bool {
        self.unused.as_deref() == Some(table)
    }

    /// The same with these views in place of those of their names.
    pub fn with_views(&self, views: impl IntoIterator<Item = View>) -> Self {
        let mut definitions = self.clone();
        for view in views {
            Arc::make_mut(&mut definitions.views).insert(view.table.name.to_lowercase(), view);
        }
        definitions
    }

    /// The same without one of them.
    pub fn without_temporary(&self, stored: &str) -> Self {
        let mut definitions = self.clone();
        definitions.temporary.retain(|name| name != stored);
        definitions
    }

    /// The table that a client means. A temporary one hides another of its name even when it was lost:
    /// what was meant for it must not reach the other.
    pub fn table(&self, name: &str) -> Option<&Table> {
        match self.temporary(name) {
            Some(stored) => self.stored(stored),
            None => self.lasting(name),
        }
    }

    /// The stored name of the connection's temporary table that is called so.
    pub fn temporary(&self, name: &str) -> Option<&str> {
        let mut own = self.temporary.iter().map(String::as_str);
        own.find(|stored| called(stored).to_lowercase() == name.to_lowercase())
    }

    /// A table that is not temporary.
    pub fn lasting(&self, name: &str) -> Option<&Table> {
        self.stored(name).filter(|table| !is_temporary(&table.name))
    }

    /// A table by its name in the engine.
    pub fn stored(&self, name: &str) -> Option<&Table> {
        self.tables.get(&name.to_lowercase()).map(Arc::as_ref)
    }

    /// All that are not temporary, by name.
    pub fn tables(&self) -> impl Iterator<Item = &Table> {
        self.tables
            .values()
            .map(Arc::as_ref)
            .filter(|table| !is_temporary(&table.name))
    }

    /// A view, also one that a temporary table hides.
    pub fn view(&self, name: &str) -> Option<&View> {
        self.views.get(&name.to_lowercase())
    }

    /// All views, by name.
    pub fn views(&self) -> impl Iterator<Item = &View> {
        self.views.values()
    }

    /// The table that a client means, or the columns of the view.
    pub fn table_or_view(&self, name: &str) -> Option<&Table> {
        self.table(name).or_else(|| Some(&self.view(name)?.table))
    }

    /// [`Self::tables`] and the columns of all views, by name.
    pub fn tables_and_views(&self) -> impl Iterator<Item = &Table> {
        let mut all = Vec::from_iter(self.tables().chain(self.views().map(|view| &view.table)));
        all.sort_by_cached_key(|table| table.name.to_lowercase());
        all.into_iter()
    }

    /// True when a view or a table that is not temporary has this name.
    pub fn is_taken(&self, name: &str) -> bool {
        self.lasting(name).is_some() || self.view(name).is_some()
    }

    /// The default for new tables.
    pub fn charset(&self) -> &Charset {
        &self.charset
    }

    /// Returns the database's default for a variable of its sessions.
    pub fn variable(&self, name: &str) -> Option<&str> {
        self.variables.get(name).map(String::as_str)
    }

    /// True when another client has made a trigger.
    pub fn has_triggers(&self) -> bool {
        !self.triggers.is_empty()
    }

    /// Tells whether such a trigger has this name.
    pub fn has_sqlite_trigger(&self, name: &str) -> bool {
        self.triggers.iter().any(|it| names::same(&it.1, name))
    }

    /// Returns the names and texts of all triggers of each other table or view that has one which names `table`.
    /// They stand in the order of their creation, which decides the order in which they fire.
    pub fn triggers_beside(&self, table: &str) -> Vec<(&str, &str)> {
        let uses = |sql: &str| {
            let places = stored_text::table_places(sql);
            places.iter().any(|(_, name)| names::same(name, table))
        };
        let using =
            (self.triggers.iter()).filter(|(of, _, sql)| !names::same(of, table) && uses(sql));
        let owners = Vec::from_iter(using.map(|(of, ..)| of));
        let all =
            (self.triggers.iter()).filter(|(of, ..)| owners.iter().any(|it| names::same(it, of)));
        Vec::from_iter(all.map(|(_, name, sql)| (name.as_str(), sql.as_str())))
    }

    /// The texts of a table's triggers.
    pub fn triggers<'d>(&'d self, table: &'d str) -> impl Iterator<Item = &'d str> {
        let own = self
            .triggers
            .iter()
            .filter(move |(of, ..)| names::same(of, table));
        own.map(|(.., sql)| sql.as_str())
    }

    /// For tests: the tables of these CREATE TABLE statements of MySQL.
    pub fn of(statements: &[&str]) -> Self {
        let tables = statements.iter().map(|sql| {
            let mut table = parse(sql).expect("a CREATE TABLE");
            Self::default().name_indexes(&mut table);
            (table.name.to_lowercase(), Arc::new(table))
        });
        Self {
            tables: tables.collect(),
            is_kept: true,
            ..Self::default()
        }
        .with_children()
    }
}

/// Its keys in [`Definitions::children`].
fn links_of(child: &Table) -> impl Iterator<Item = [String; 2]> {
    child
        .foreign_keys
        .iter()
        .map(|key| [key.parent.to_lowercase(), child.name.to_lowercase()])
}

fn text(value: Option<&Value>) -> String {
    value
        .and_then(Value::as_text)
        .unwrap_or_default()
        .to_owned()
}

fn parse(definition: &str) -> Option<Table> {
    let statements = Parser::parse_sql(GRAMMAR, definition).ok()?;
    match statements.as_slice() {
        [Statement::CreateTable(create)] => {
            Table::read(create).ok().map(Table::with_numbers_of_bits)
        }
        _ => None,
    }
}

/// The table of a row of the definitions, if it is a table's.
fn read_table(stored: &str) -> Option<Table> {
    let whole = split_comment(stored.starts_with("CREATE TABLE").then_some(stored)?);
    parse(whole.as_ref().map_or(stored, |(_, whole)| whole))
}

/// A table of another client, in MySQL's words, and the declared types of its columns.
fn described(name: &str, sql: &str) -> Option<(Table, Vec<String>)> {
    let DeclaredTable {
        shape,
        columns,
        trimming,
        ..
    } = declared_table(sql).ok()??;
    let types = Vec::from_iter(
        columns
            .iter()
            .map(|column| unmarked(&column.declared).to_owned()),
    );
    let columns: Vec<ColumnDefinition> = columns
        .iter()
        .map(|column| ColumnDefinition {
            name: column.name.clone(),
            kind: kind_of(&column.declared),
            nullable: !column.not_null && !shape.primary_key.contains(&column.name),
            default: column.default.as_deref().map(default_of),
            auto_increment: (shape.integer_primary_key)
                .is_some_and(|at| shape.columns[at] == column.name),
            on_update_now: false,
            collation: (column.is_binary
                && !Form::of_declared(&column.declared).contradicts_nocase())
            .then(|| "utf8mb4_bin".to_owned()),
            charset: None,
            comment: String::new(),
            checks_json: false,
            checks: Vec::new(),
            stored_binary: None,
            counts_spaces: column.is_binary && !trimming.contains(&column.name),
            keeps_nocase: !column.is_binary
                && Form::of_declared(&column.declared).contradicts_nocase(),
            unconverted: None,
            form: Form::of_declared(&column.declared),
            generated: None,
            is_invisible: false,
            is_of_other_client: true,
            lacks_default: column.default.is_none()
                && Form::of_declared(&column.declared) != Form::Bytes
                && (column.not_null || shape.primary_key.contains(&column.name)),
            sqlite_checks: Vec::new(),
        })
        .map(|column| ColumnDefinition {
            unconverted: column.unconverted_default(),
            ..column
        })
        .collect();
    let parts: Vec<(String, Option<u64>)> = shape
        .primary_key
        .iter()
        .map(|column| (column.clone(), None))
        .collect();
    let primary = Key::new("PRIMARY".into(), KeyKind::Primary, parts);
    let table = Table {
        name: name.to_owned(),
        columns,
        keys: if shape.primary_key.is_empty() {
            Vec::new()
        } else {
            vec![primary]
        },
        charset: "utf8mb4".into(),
        collation: "utf8mb4_0900_ai_ci".into(),
        engine: "InnoDB".into(),
        ..Table::default()
    };
    Some((table, types))
}

fn default_of(text: &str) -> DefaultValue {
    match text {
        "CURRENT_TIMESTAMP" => DefaultValue::Now,
        text => DefaultValue::Text(text.to_owned()),
    }
}

/// A declared type without the mark of its stored form.
fn unmarked(declared: &str) -> &str {
    let mark = forms::mark(declared).unwrap_or_default();
    declared[..declared.len() - mark.len()].trim_end()
}

/// The type that a declared one stands for: ours say it behind a word for the engine.
fn kind_of(declared: &str) -> ColumnType {
    let declared = unmarked(declared);
    let lower = declared.to_ascii_lowercase();
    if matches!(without_affinity(&lower), "numeric" | "decimal" | "dec") {
        // Any number in SQLite, and a whole one in MySQL.
        return ColumnType::new("double");
    }
    if let Some(kind) = written_type(declared).filter(|kind| {
        kind.word != "int" && !kind.is_spatial() && !matches!(kind.word, "enum" | "set")
    }) {
        return kind;
    }
    let has = |part: &str| lower.contains(part);
    ColumnType::new(if has("int") {
        "bigint"
    } else if has("char") || has("clob") || has("text") {
        "longtext"
    } else if has("blob") {
        "longblob"
    } else if has("real") || has("floa") || has("doub") || has("num") || has("dec") {
        "double"
    } else {
        "longtext"
    })
}

/// `CREATE INDEX "table.key" ON …`, as a key.
fn index_key(name: &str, table: &str, sql: &str) -> Option<Key> {
    let (is_unique, terms) = index_terms(sql)?;
    let parts = terms.into_iter().map(|term| (term, None));
    Some(Key {
        name: last_part(name).to_owned(),
        kind: if is_unique {
            KeyKind::Unique
        } else {
            KeyKind::Plain
        },
        parts: parts.collect(),
        descending: Vec::new(),
        index: is_named_after(name, table).then(|| name.to_owned()),
        marker: None,
        is_loose: false,
        origin: super::keys::KeyOrigin::Declared,
    })
}
