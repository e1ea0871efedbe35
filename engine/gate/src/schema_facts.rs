//! What the gate must know of the schema.
//!
//! What a statement does depends on the triggers and foreign keys that it sets off, so the gate needs to know tables,
//! keys, views and trigger bodies. [`SchemaFacts`] is that knowledge: read from the schema table,
//! parsed once, shared until `PRAGMA schema_version` moves, and changeable by applying
//! parsed DDL, which is how a new object is judged together with what is there and how a
//! script is judged without an engine.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use tidegate_sql::schema_rows::SchemaRows;
use tidegate_sql::shared_map::SharedMap;
use turso_parser::ast::*;

use super::object_traits::{Guards, TriggerBody};
use super::types::ColumnType;
use super::view_facts::ViewFacts;
use crate::names;
use crate::stored_text::{unquoted, words};

/// The schema as far as the gate needs it. Cheap to share in an `Arc`.
#[derive(Debug, Clone, Default)]
pub struct SchemaFacts {
    pub(super) version: i64,
    pub(super) tables: SharedMap<String, Arc<TableFacts>>,
    pub(super) views: BTreeMap<String, ViewFacts>,
    pub(super) triggers: BTreeMap<String, TriggerFacts>,
    pub(super) indexes: SharedMap<String, Arc<IndexFacts>>,
    /// The keys of `indexes` by the folded name of the table. Some may have been dropped.
    pub(super) index_names: SharedMap<String, Arc<BTreeSet<String>>>,
    pub(super) objections: Vec<Objection>,
    /// The FTS5 tables.
    pub(super) searches: BTreeMap<String, crate::search::SearchTable>,
    /// The views that read one.
    pub(super) search_views: BTreeSet<String>,
    /// This feature is in use; see `new_forms`.
    pub(super) new_form: Option<&'static str>,
    /// The schema has a kind of table or trigger that writes must be examined for.
    pub(super) has_table_features: bool,
    /// Some view is written out, or may be.
    pub(super) writes_out: bool,
    /// Some foreign key may be of a form that the engine cannot enforce.
    pub(super) has_irregular_keys: bool,
    /// See [`SchemaFacts::parents_of_mixed_keys`].
    pub(super) parents_of_mixed_keys: OnceLock<Vec<String>>,
    /// By the folded name of the table. An altered one is missing until the schema is read again.
    pub(super) indexed: SharedMap<String, Arc<super::index_facts::Indexed>>,
    /// What these facts were read from, if that tells what changes.
    pub(super) rows: Option<SchemaRows>,
    /// Its objects, by the folded name of their table.
    pub(super) stored: SharedMap<String, Arc<Vec<Arc<Stored>>>>,
    /// How many of its tables and indexes have each [`Form::feature`].
    pub(super) features: BTreeMap<&'static str, isize>,
    /// How many set each flag of the schema: see [`Definition::flags`].
    pub(super) flagged: [isize; 5],
    /// The folded names of the tables with each trait. Some may have lost it.
    pub(super) traits: SharedMap<(Trait, String), ()>,
    /// Some table or index may need [`Guards`].
    pub(super) has_guards: bool,
    /// Some index may have an exact form in the place of a rare one.
    pub(super) has_exact_forms: bool,
    /// Some index may be a vector index.
    pub(super) has_vector_indexes: bool,
    pub(super) samples: super::samples::Samples,
}

/// What tables are found by.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Trait {
    /// It refers to the table of this folded name.
    ChildOf(String),
    DeferredKey,
    GeneratedColumn,
    Autoincrement,
    WithoutRowid,
    Auxiliary,
}

/// An object of the schema table.
#[derive(Debug)]
pub(super) struct Stored {
    pub sql: String,
    /// What can stand in for the text of a table or an index that raised no objection.
    pub definition: Option<Arc<Definition>>,
    /// The same for a trigger, while the views and FTS5 tables stay as they are.
    pub trigger: Option<Box<(TriggerFacts, Form)>>,
}

/// What a table or an index adds to the facts.
#[derive(Debug)]
pub(super) struct Definition {
    /// Folded.
    pub name: String,
    pub form: Form,
    pub object: Object,
}

/// The part of a [`Definition`] that depends on its kind.
#[derive(Debug)]
pub(super) enum Object {
    Table {
        facts: Arc<TableFacts>,
        indexed: Arc<super::index_facts::Indexed>,
        search: Option<Box<crate::search::SearchTable>>,
    },
    Index {
        facts: Arc<IndexFacts>,
        /// Its leading plain columns, if it holds all rows.
        order: Option<Vec<(String, bool)>>,
    },
}

/// A schema statement uses this; see `new_forms`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Form {
    pub feature: Option<&'static str>,
    /// It is a kind of table or trigger.
    pub is_of_tables: bool,
}

/// Something in an existing file that would not replicate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Objection {
    /// The object's name.
    pub object: String,
    /// The stable word of the refusal.
    pub reason: &'static str,
    /// Why, and what to do about it.
    pub message: String,
}

/// A table.
#[derive(Debug, Clone, Default)]
pub struct TableFacts {
    /// The name as it was declared.
    pub name: String,
    /// Column names in order. Empty for CREATE TABLE AS before the engine has made it.
    pub columns: Vec<String>,
    /// Its primary key, if one is declared.
    pub primary_key: Vec<String>,
    /// True when a column is AUTOINCREMENT.
    pub autoincrement: bool,
    /// What it refers to.
    pub foreign_keys: Vec<ForeignKey>,
    /// One of its constraints is declared ON CONFLICT FAIL.
    pub has_on_conflict_fail: bool,
    /// How its columns compare, in their order.
    pub(super) types: Vec<ColumnType>,
    /// The column that is the row id itself.
    pub(super) row_id: Option<String>,
    /// The folded names in its PRIMARY KEY and UNIQUE constraints.
    pub(super) unique_inputs: Vec<String>,
    /// By the folded name of the column.
    pub(super) declared_types: BTreeMap<String, Type>,
    pub(super) generated: Vec<Generated>,
    /// The conditions of its CHECK constraints.
    pub(super) checks: Vec<Expr>,
    /// The ordinary columns that the MySQL listener computes.
    pub(super) computed: Vec<Generated>,
    /// One of its keys is declared ON CONFLICT REPLACE.
    pub(super) replaces: bool,
    pub(super) null_conflicts: Vec<NullConflict>,
    /// The words of each of its PRIMARY KEY and UNIQUE constraints, sorted.
    pub(super) keys: Vec<Vec<String>>,
    /// The terms of each of `keys`, in a WITHOUT ROWID table.
    pub(super) key_terms: Vec<Vec<Expr>>,
    /// The places among `keys` of those declared ON CONFLICT IGNORE.
    pub(super) ignoring_keys: Vec<usize>,
    /// The places among `keys` of those declared ON CONFLICT REPLACE, with their terms.
    pub(super) replacing_keys: Vec<(usize, Vec<Expr>)>,
    /// Its definition has a LIKE that `PRAGMA case_sensitive_like` would change.
    pub(super) depends_on_case: bool,
    pub(super) guards: Guards,
    /// It was declared WITHOUT ROWID.
    pub(super) is_without_rowid: bool,
    pub(super) is_strict: bool,
    /// The place of the primary key among `keys`.
    pub(super) primary_key_at: usize,
    /// For each column of the primary key.
    pub(super) key_order: Vec<KeyOrder>,
}

/// How a key sorts one of its columns.
#[derive(Debug, Clone)]
pub(super) struct KeyOrder {
    /// The key's own COLLATE clause, or nothing.
    pub collate: String,
    pub descends: bool,
}

/// A NOT NULL column that resolves conflicts in another way than by ABORT.
#[derive(Debug, Clone)]
pub(super) struct NullConflict {
    /// Its folded name.
    pub column: String,
    /// What REPLACE stores for NULL, as SQL.
    pub replacement: Option<String>,
}

/// A generated column.
#[derive(Debug, Clone)]
pub(super) struct Generated {
    /// Its folded name.
    pub name: String,
    /// The folded names in its expression.
    pub inputs: Vec<String>,
    /// Its expression, if the engine computes it.
    pub value: Option<Box<Expr>>,
}

/// An index.
#[derive(Debug, Clone)]
pub(super) struct IndexFacts {
    pub table: String,
    /// The expressions whose values it holds.
    pub expressions: Vec<super::object_traits::IndexedTerm>,
    /// One of those is a part of another, or of its condition.
    pub has_nested_terms: bool,
    /// The folded names in those and in its condition.
    pub computed_from: Vec<String>,
    /// Of a unique one: the folded names in its columns and its condition.
    pub unique_inputs: Vec<String>,
    /// Of a unique one: its terms and its condition.
    pub unique_terms: Option<(Vec<Expr>, Option<Box<Expr>>)>,
    pub guards: Guards,
    pub vector: Option<VectorIndex>,
    /// The column and the value, if it marks a default that a MySQL client has changed.
    pub default: Option<(String, Expr)>,
    /// What it says, if it marks a duty of the MySQL listener.
    pub duty: Option<tidegate_sql::duties::Marker>,
    pub shape: super::index_shapes::Shape,
    /// The folded names of its columns for which its condition says IS NOT NULL.
    pub without_nulls: Vec<String>,
}

/// The parts of a vector index, as SQL.
#[derive(Debug, Clone)]
pub(super) struct VectorIndex {
    pub column: String,
    /// The condition for the rows that it covers.
    pub rows: String,
    /// The function of its metric.
    pub distance: String,
    /// The function that makes a vector of its column's type.
    pub convert: String,
}

/// A foreign key of a table.
#[derive(Debug, Clone)]
pub struct ForeignKey {
    /// The columns of the child.
    pub columns: Vec<String>,
    /// The parent table.
    pub parent: String,
    /// The columns of the parent; empty means its primary key.
    pub parent_columns: Vec<String>,
    /// `ON DELETE`
    pub on_delete: RefAct,
    /// `ON UPDATE`
    pub on_update: RefAct,
    /// Checked at COMMIT.
    pub deferred: bool,
}

/// A trigger.
#[derive(Debug, Clone)]
pub(super) struct TriggerFacts {
    pub name: String,
    pub table: String,
    pub event: Event,
    pub commands: Vec<Command>,
    /// The folded names of the tables that its condition and its body read.
    pub reads: BTreeSet<String>,
    /// Calls `last_insert_rowid()`, `changes()` or `total_changes()`.
    pub uses_session_values: bool,
    pub body: TriggerBody,
    pub is_before: bool,
    /// The folded names behind UPDATE OF; none where any update fires it.
    pub update_of: Vec<String>,
}

/// What fires a trigger.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Event {
    Insert,
    Update,
    Delete,
}

/// A statement in a trigger's body.
#[derive(Debug, Clone)]
pub(super) struct Command {
    pub action: Action,
    pub table: String,
    /// It says OR IGNORE.
    pub(super) ignores: bool,
    /// It has an ON CONFLICT clause.
    pub(super) is_upsert: bool,
    /// It has an ON CONFLICT clause with a target.
    pub(super) has_target: bool,
    /// It has ON CONFLICT clauses, and each has a target.
    pub(super) has_only_targets: bool,
    /// It is an upsert with `WHERE 0`, which updates nothing.
    pub(super) is_idle_upsert: bool,
    /// Its OR clause, which overrides the conflict clauses of tables.
    pub(super) resolution: Option<ResolveType>,
    /// It says OR REPLACE.
    pub(super) replaces: bool,
    /// The folded names of the columns that it sets, as an UPDATE or an upsert.
    pub(super) sets: Vec<String>,
    /// Those that it names as an INSERT; none where it gives all a value.
    pub(super) inserts: Vec<String>,
}

/// What a statement does to its table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    Insert { replace: bool, upsert: bool },
    Update,
    Delete,
}

impl SchemaFacts {
    /// `PRAGMA schema_version` at the time of reading: read again when it has moved.
    pub fn version(&self) -> i64 {
        self.version
    }

    /// What in an existing file would not replicate.
    pub fn objections(&self) -> &[Objection] {
        &self.objections
    }

    /// A table, whatever the case of its name.
    pub fn table(&self, name: &str) -> Option<&TableFacts> {
        self.tables.get(&key(name)).map(Arc::as_ref)
    }

    /// All tables.
    pub fn tables(&self) -> impl Iterator<Item = &TableFacts> {
        self.tables.values().map(Arc::as_ref)
    }

    /// The tables that have a foreign key to this one.
    pub fn children_of(&self, parent: &str) -> impl Iterator<Item = &TableFacts> {
        self.tables_with(Trait::ChildOf(key(parent)))
            .filter(move |child| child.refers_to(parent))
    }

    /// The tables that may have a trait, by name.
    pub(super) fn tables_with(&self, wanted: Trait) -> impl Iterator<Item = &TableFacts> {
        let first = wanted.clone();
        let rest = self.traits.iter_from(move |(it, _)| *it < first);
        rest.take_while(move |((it, _), ())| *it == wanted)
            .filter_map(|((_, name), ())| self.tables.get(name).map(Arc::as_ref))
    }

    /// True when a foreign key is checked at COMMIT.
    pub fn has_deferred_keys(&self) -> bool {
        let mut keys = self
            .tables_with(Trait::DeferredKey)
            .flat_map(|t| &t.foreign_keys);
        keys.any(|key| key.deferred)
    }

    /// True when a foreign key may be of a form that the engine cannot enforce.
    pub fn has_irregular_keys(&self) -> bool {
        self.has_irregular_keys
    }

    /// True for a table with an index on an expression.
    pub(super) fn has_expression_index(&self, table: &str) -> bool {
        self.indexes_of(table)
            .any(|index| !index.expressions.is_empty())
    }

    pub(super) fn indexes_of(&self, table: &str) -> impl Iterator<Item = &IndexFacts> {
        self.named_indexes_of(table).map(|(_, index)| &**index)
    }

    pub(super) fn named_indexes_of(
        &self,
        table: &str,
    ) -> impl Iterator<Item = (&String, &Arc<IndexFacts>)> {
        let own = self
            .index_names
            .get(&key(table))
            .into_iter()
            .flat_map(|it| it.iter());
        own.filter_map(|name| Some((name, self.indexes.get(name)?)))
            .filter(move |(_, index)| names::same(&index.table, table))
    }

    pub(super) fn add_index(&mut self, name: String, index: Arc<IndexFacts>) {
        self.index_names.change(key(&index.table), |own| {
            Arc::make_mut(own).insert(name.clone());
        });
        self.indexes.insert(name, index);
    }

    pub(super) fn triggers(&self) -> impl Iterator<Item = &TriggerFacts> {
        self.triggers.values()
    }

    pub(super) fn triggers_of(
        &self,
        table: &str,
        event: Event,
    ) -> impl Iterator<Item = &TriggerFacts> {
        self.triggers
            .values()
            .filter(move |t| t.event == event && names::same(&t.table, table))
    }
}

impl TableFacts {
    /// True for a name that means the row id of this table.
    pub(super) fn is_row_id(&self, name: &str) -> bool {
        let is_column = self.columns.iter().any(|column| names::same(column, name));
        match &self.row_id {
            Some(column) if names::same(column, name) => true,
            _ => !is_column && names::is_rowid_alias(name),
        }
    }

    /// True when one of its foreign keys has this parent table.
    pub(super) fn refers_to(&self, parent: &str) -> bool {
        let mut keys = self.foreign_keys.iter();
        keys.any(|key| names::same(&key.parent, parent))
    }

    /// True for a table that was declared WITHOUT ROWID.
    pub fn is_without_rowid(&self) -> bool {
        self.is_without_rowid
    }

    /// All that a row holds: its columns but the generated ones, and its row id unless that is one of them.
    pub fn columns_with_row_id(&self) -> Vec<&str> {
        let row_id = self.row_id.is_none().then(|| self.rowid_name());
        let is_stored = |name: &&str| !self.generated.iter().any(|g| names::same(&g.name, name));
        let columns = self.columns.iter().map(String::as_str).filter(is_stored);
        row_id.into_iter().chain(columns).collect()
    }

    /// A name that means the rowid: an alias that no column shadows, else the key.
    pub(super) fn rowid_name(&self) -> &str {
        let taken = |alias: &&str| self.columns.iter().any(|c| names::same(c, alias));
        names::ROWID_ALIASES
            .into_iter()
            .find(|alias| !taken(alias))
            .or(self.primary_key.first().map(String::as_str))
            .unwrap_or("rowid")
    }
}

/// Names compare without regard to ASCII case.
pub(super) fn key(name: &str) -> String {
    name.to_ascii_lowercase()
}

/// The words of an expression, folded and without quotes. The columns that it reads are among them.
pub(super) fn inputs(expr: &Expr) -> Vec<String> {
    let text = expr.to_string();
    let words = words(&text).map(|(_, place)| key(&unquoted(&text[place])));
    words.collect()
}

/// Tables that foreign keys reach from `table`, with the event they suffer.
pub(super) fn cascades(
    facts: &SchemaFacts,
    table: &str,
    event: Event,
) -> BTreeSet<(String, Event)> {
    let mut reached = BTreeSet::new();
    for child in facts.children_of(table) {
        for foreign in child
            .foreign_keys
            .iter()
            .filter(|k| names::same(&k.parent, table))
        {
            let action = match event {
                Event::Delete => foreign.on_delete,
                Event::Update => foreign.on_update,
                Event::Insert => continue,
            };
            let suffered = match (action, event) {
                (RefAct::Cascade, Event::Delete) => Event::Delete,
                (RefAct::Cascade | RefAct::SetNull | RefAct::SetDefault, _) => Event::Update,
                (RefAct::Restrict | RefAct::NoAction, _) => continue,
            };
            reached.insert((key(&child.name), suffered));
        }
    }
    reached
}
