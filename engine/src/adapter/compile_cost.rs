//! Estimates the programs that the engine will compile for the triggers and foreign key actions of a statement.
//!
//! The engine compiles each anew wherever it is reached, unless it is compiling that one already. This module walks the
//! same paths, and ends at the limits. Its constants are fitted to the peak memory of a node.

use std::rc::Rc;
use std::sync::Arc;

use rustc_hash::{FxHashMap, FxHashSet};
use tc::schema::{BTreeTable, ForeignKey, Index, Schema, Table, Trigger};
use turso_core as tc;
use turso_parser::ast::{
    InsertBody, RefAct, ResolveType, Set, Stmt, TriggerCmd, TriggerEvent, Upsert, UpsertDo,
};
use turso_parser::token::TokenType as T;

use crate::ddl::fold;
use crate::names;
use crate::statement_gate::TableReads;
use crate::stored_text::words;

const ROOT: tc::NamespaceId = tc::NamespaceId::ROOT;

/// No statement may compile more, because nothing interrupts a compilation.
pub(super) const BYTES_MAX: usize = 1 << 30;
/// Programs may call each other so deeply. The engine compiles them by recursion, on half of a thread's stack.
pub(super) const DEPTH_MAX: usize = crate::STACK_BYTES / 2 / LEVEL_BYTES;
/// A level takes this much of the stack.
const LEVEL_BYTES: usize = 40 << 10;
const PROGRAM_BYTES: usize = 8 << 10;
/// A write takes this much, and more for each column, index and foreign key of its table.
const WRITE_BYTES: usize = 12 << 10;
const COLUMN_BYTES: usize = 1_200;
const INDEX_BYTES: usize = 3 << 10;
const KEY_BYTES: usize = 2 << 10;
/// A trigger takes this much for each table that it reads.
const READ_BYTES: usize = 3 << 10;
/// A name, a keyword, an operator or a constant takes this much.
const WORD_BYTES: usize = 120;
/// A refusal names so many triggers and keys.
const NAMED_MAX: usize = 8;

/// See the module's head. The statement's own program is not counted.
#[derive(Debug, Default)]
pub(super) struct Cost {
    /// The count ends when this exceeds [`BYTES_MAX`].
    pub(super) bytes: usize,
    pub(super) is_too_deep: bool,
    pub(super) most_repeated: Vec<String>,
}

/// What one statement does to its own table.
struct Write {
    table: String,
    change: Change,
    /// OR REPLACE is in force.
    replaces: bool,
}

enum Change {
    Insert,
    /// It sets these columns.
    Update(Vec<String>),
    Delete,
    /// The table is dropped, which fires none of its triggers.
    Drop,
}

/// A foreign key with its table.
type Child<'s> = (&'s BTreeTable, &'s ForeignKey);

#[derive(Clone, Copy)]
enum Callee<'s> {
    /// The flag says whether it inherits OR REPLACE.
    Trigger(&'s Trigger, bool),
    /// The flag says whether the parent is updated, and not deleted.
    Action(Child<'s>, bool),
}

/// The program of a callee, without those that it calls.
struct Program<'s> {
    bytes: usize,
    calls: Vec<Callee<'s>>,
}

/// An address in the schema, and the flag of a [`Callee`].
type Identity = (usize, bool);

struct Walk<'s> {
    schema: &'s Schema,
    has_foreign_keys: bool,
    children: FxHashMap<String, Rc<[Child<'s>]>>,
    /// A view has the bytes of one read.
    views: FxHashMap<String, usize>,
    /// Each program has its callee and the number of its compilations.
    programs: FxHashMap<Identity, (Rc<Program<'s>>, Callee<'s>, usize)>,
    compiling: FxHashSet<Identity>,
    deepest: usize,
    bytes: usize,
}

impl Cost {
    /// Returns false for a statement that can fire no trigger and no action.
    pub(super) fn concerns(statement: &Stmt) -> bool {
        matches!(
            statement,
            Stmt::Insert { .. } | Stmt::Update(_) | Stmt::Delete { .. } | Stmt::DropTable { .. }
        )
    }

    pub(super) fn of(schema: &Schema, statement: &Stmt, has_foreign_keys: bool) -> Self {
        let mut walk = Walk {
            schema,
            has_foreign_keys,
            children: FxHashMap::default(),
            views: FxHashMap::default(),
            programs: FxHashMap::default(),
            compiling: FxHashSet::default(),
            deepest: 0,
            bytes: 0,
        };
        for write in Write::of_statement(statement) {
            walk.calls_of(&write)
                .into_iter()
                .for_each(|it| walk.visit(it));
        }
        let mut programs = Vec::from_iter(walk.programs.values());
        programs.sort_by_key(|(_, callee, count)| (std::cmp::Reverse(*count), callee.table()));
        let mut most_repeated =
            Vec::from_iter(programs.iter().filter_map(|it| it.1.name()).take(NAMED_MAX));
        most_repeated.dedup();
        Self {
            bytes: walk.bytes.saturating_add(walk.deepest * LEVEL_BYTES),
            is_too_deep: walk.deepest > DEPTH_MAX,
            most_repeated,
        }
    }
}

impl Write {
    fn new(table: &str, change: Change, replaces: bool) -> Self {
        let table = fold(table);
        Self {
            table,
            change,
            replaces,
        }
    }

    fn of_statement(statement: &Stmt) -> Vec<Self> {
        match statement {
            Stmt::Insert {
                or_conflict,
                tbl_name,
                body,
                ..
            } => {
                let upsert = match body {
                    InsertBody::Select(_, upsert) => upsert.as_deref(),
                    InsertBody::DefaultValues => None,
                };
                Self::of_insert(tbl_name.name.as_str(), replaces(*or_conflict), upsert)
            }
            Stmt::Update(it) => vec![Self::new(
                it.tbl_name.name.as_str(),
                Change::of(&it.sets),
                replaces(it.or_conflict),
            )],
            Stmt::Delete { tbl_name, .. } => {
                vec![Self::new(tbl_name.name.as_str(), Change::Delete, false)]
            }
            Stmt::DropTable { tbl_name, .. } => {
                vec![Self::new(tbl_name.name.as_str(), Change::Drop, false)]
            }
            _ => Vec::new(),
        }
    }

    fn of_command(command: &TriggerCmd, inherits_replace: bool) -> Vec<Self> {
        match command {
            TriggerCmd::Insert {
                or_conflict,
                tbl_name,
                upsert,
                ..
            } => Self::of_insert(
                tbl_name.as_str(),
                inherits_replace || replaces(*or_conflict),
                upsert.as_deref(),
            ),
            TriggerCmd::Update {
                or_conflict,
                tbl_name,
                sets,
                ..
            } => {
                vec![Self::new(
                    tbl_name.as_str(),
                    Change::of(sets),
                    inherits_replace || replaces(*or_conflict),
                )]
            }
            TriggerCmd::Delete { tbl_name, .. } => vec![Self::new(
                tbl_name.as_str(),
                Change::Delete,
                inherits_replace,
            )],
            TriggerCmd::Select(_) => Vec::new(),
        }
    }

    fn of_insert(table: &str, replaces: bool, upsert: Option<&Upsert>) -> Vec<Self> {
        let clauses = std::iter::successors(upsert, |it| it.next.as_deref());
        let updates = clauses.filter_map(|it| match &it.do_clause {
            UpsertDo::Set { sets, .. } => Some(Self::new(table, Change::of(sets), false)),
            UpsertDo::Nothing => None,
        });
        updates
            .chain([Self::new(table, Change::Insert, replaces)])
            .collect()
    }

    fn of_action((child, key): Child<'_>, is_update: bool) -> Self {
        let change = match !is_update && key.on_delete == RefAct::Cascade {
            true => Change::Delete,
            false => Change::Update(key.child_columns.to_vec()),
        };
        Self::new(&child.name, change, false)
    }
}

impl Change {
    fn of(sets: &[Set]) -> Self {
        let columns = sets.iter().flat_map(|it| &it.col_names);
        Self::Update(columns.map(|it| it.as_str().to_owned()).collect())
    }

    fn fires(&self, event: &TriggerEvent) -> bool {
        match (self, event) {
            (Self::Update(sets), TriggerEvent::UpdateOf(columns)) => {
                columns.iter().any(|it| has(sets, it.as_str()))
            }
            (Self::Insert, TriggerEvent::Insert)
            | (Self::Update(_), TriggerEvent::Update)
            | (Self::Delete, TriggerEvent::Delete) => true,
            _ => false,
        }
    }

    /// Returns true if a column may get another value. Any update may change a generated one, or an expression.
    fn may_set(&self, table: &BTreeTable, column: &str) -> bool {
        let Self::Update(sets) = self else {
            return matches!(self, Self::Insert);
        };
        let sets_row_id = || names::ROWID_ALIASES.iter().any(|it| has(sets, it));
        has(sets, column)
            || (table.get_column(column))
                .is_none_or(|(_, it)| it.is_generated() || it.is_rowid_alias() && sets_row_id())
    }
}

impl<'s> Callee<'s> {
    fn identity(self) -> Identity {
        match self {
            Self::Trigger(trigger, flag) => (std::ptr::from_ref(trigger).addr(), flag),
            Self::Action((_, key), flag) => (std::ptr::from_ref(key).addr(), flag),
        }
    }

    /// Returns that by which the engine recognizes a program that it is compiling.
    fn identity_on_stack(self) -> Identity {
        match self {
            Self::Trigger(trigger, _) => Self::Trigger(trigger, false).identity(),
            action => action.identity(),
        }
    }

    fn table(self) -> &'s str {
        match self {
            Self::Trigger(trigger, _) => &trigger.table_name,
            Self::Action((child, _), _) => &child.name,
        }
    }

    /// The adapter's own triggers have no name that a client knows.
    fn name(self) -> Option<String> {
        match self {
            Self::Trigger(it, _) => {
                (!names::is_internal(&it.name)).then(|| format!("trigger {}", it.name))
            }
            Self::Action((child, key), _) => Some(format!(
                "key {}({}) to {}",
                child.name,
                key.child_columns.join(", "),
                key.parent_table
            )),
        }
    }
}

impl<'s> Walk<'s> {
    fn visit(&mut self, callee: Callee<'s>) {
        let on_stack = callee.identity_on_stack();
        if self.bytes > BYTES_MAX || self.deepest > DEPTH_MAX || !self.compiling.insert(on_stack) {
            return;
        }
        self.deepest = self.deepest.max(self.compiling.len());
        let program = match self.programs.get_mut(&callee.identity()) {
            Some((program, _, count)) => {
                *count += 1;
                program.clone()
            }
            None => {
                let program = Rc::new(self.program_of(callee));
                self.programs
                    .insert(callee.identity(), (program.clone(), callee, 1));
                program
            }
        };
        self.bytes = self.bytes.saturating_add(program.bytes);
        program.calls.iter().for_each(|it| self.visit(*it));
        self.compiling.remove(&on_stack);
    }

    fn program_of(&mut self, callee: Callee<'s>) -> Program<'s> {
        let (mut bytes, writes) = match callee {
            Callee::Action(child, is_update) => (0, vec![Write::of_action(child, is_update)]),
            Callee::Trigger(trigger, replaces) => {
                let reads = TableReads::of_trigger(trigger.when_clause.as_ref(), &trigger.commands);
                let writes =
                    (trigger.commands.iter()).flat_map(|it| Write::of_command(it, replaces));
                (self.bytes_of_text(&trigger.sql, &reads), writes.collect())
            }
        };
        let mut calls = Vec::new();
        for write in &writes {
            bytes = bytes.saturating_add(self.bytes_of_write(&write.table));
            calls.extend(self.calls_of(write));
        }
        // A condition is compiled into the caller, even if its trigger is left out.
        for call in &calls {
            if let Callee::Trigger(
                Trigger {
                    when_clause: Some(when),
                    ..
                },
                _,
            ) = call
            {
                let reads = TableReads::of_trigger(Some(when), &[]);
                bytes = bytes.saturating_add(self.bytes_of_text(&when.to_string(), &reads));
            }
        }
        let bytes = bytes.saturating_add(PROGRAM_BYTES + calls.len() * WORD_BYTES);
        Program { bytes, calls }
    }

    fn calls_of(&mut self, write: &Write) -> Vec<Callee<'s>> {
        let (schema, change) = (self.schema, &write.change);
        let triggers = schema.get_triggers_for_table(ROOT, &write.table);
        let fired = triggers.filter(|it| change.fires(&it.event));
        let mut calls = Vec::from_iter(fired.map(|it| Callee::Trigger(it, write.replaces)));
        let Some(table) = schema
            .get_btree_table(ROOT, &write.table)
            .filter(|_| self.has_foreign_keys)
        else {
            return calls;
        };
        let deletes = match change {
            Change::Delete | Change::Drop => 1,
            _ => evictions(schema, &table, write),
        };
        if deletes == 0 && matches!(change, Change::Insert) {
            return calls;
        }
        let acts = |action| !matches!(action, RefAct::NoAction | RefAct::Restrict);
        for &(child, key) in self.children_of(&write.table).iter() {
            let deletes = if acts(key.on_delete) { deletes } else { 0 };
            calls.extend(std::iter::repeat_n(
                Callee::Action((child, key), false),
                deletes,
            ));
            let primary = table.primary_key_columns.iter().map(|it| &it.0);
            let mut columns = (key.parent_columns.iter())
                .chain(primary.filter(|_| key.parent_columns.is_empty()));
            if acts(key.on_update)
                && matches!(change, Change::Update(_))
                && columns.any(|it| change.may_set(&table, it))
            {
                calls.push(Callee::Action((child, key), true));
            }
        }
        calls
    }

    fn children_of(&mut self, parent: &str) -> Rc<[Child<'s>]> {
        let tables = self.schema.tables(ROOT).filter_map(|it| match &**it {
            Table::BTree(table) => Some(&**table),
            _ => None,
        });
        let keys =
            tables.flat_map(|table| table.foreign_keys.iter().map(move |key| (table, &**key)));
        let find = || {
            keys.filter(|it| names::same(&it.1.parent_table, parent))
                .collect()
        };
        self.children
            .entry(parent.to_owned())
            .or_insert_with(find)
            .clone()
    }

    fn bytes_of_write(&mut self, name: &str) -> usize {
        let Some(table) = self.schema.get_btree_table(ROOT, name) else {
            return WRITE_BYTES;
        };
        let indexes = Vec::from_iter(self.schema.get_indices(ROOT, name));
        let of_indexes = indexes.iter().flat_map(|index| {
            let keys = index.columns.iter().filter_map(|it| it.expr.as_deref());
            keys.chain(index.where_clause.as_deref())
        });
        let of_columns = (table.columns().iter())
            .flat_map(|it| it.generated_expr().into_iter().chain(it.default.as_deref()));
        let checks = table.check_constraints.iter().map(|it| &it.expr);
        let expressions = of_indexes.chain(of_columns).chain(checks);
        let keys = match self.has_foreign_keys {
            true => table.foreign_keys.len() + self.children_of(name).len(),
            false => 0,
        };
        WRITE_BYTES
            + table.columns().len() * COLUMN_BYTES
            + indexes.len() * INDEX_BYTES
            + keys * KEY_BYTES
            + expressions
                .map(|it| bytes_of_words(&it.to_string()))
                .sum::<usize>()
    }

    /// The engine plans a view or a WITH table anew wherever it is read. A star may stand for all columns that the text reads.
    fn bytes_of_text(&mut self, text: &str, reads: &TableReads) -> usize {
        let columns: usize = (reads.counts.iter()).map(|it| self.columns_of(&it.0)).sum();
        let of_stars = (stars(text) * COLUMN_BYTES).saturating_mul(columns);
        let mut bytes =
            (bytes_of_words(text).saturating_add(of_stars)).saturating_mul(reads.copies);
        for (name, count) in &reads.counts {
            bytes = bytes.saturating_add(self.bytes_of_read(name).saturating_mul(*count));
        }
        bytes
    }

    fn columns_of(&self, name: &str) -> usize {
        let of_table = (self.schema.get_btree_table(ROOT, name)).map(|it| it.columns().len());
        let of_view = || self.schema.get_view(ROOT, name).map(|it| it.columns.len());
        of_table.or_else(of_view).unwrap_or(1)
    }

    fn bytes_of_read(&mut self, name: &str) -> usize {
        if let Some(bytes) = self.views.get(name) {
            return *bytes;
        }
        let Some(view) = self.schema.get_view(ROOT, name) else {
            return READ_BYTES;
        };
        // A view that reads itself is the engine's to refuse.
        self.views.insert(name.to_owned(), 0);
        let bytes = self.bytes_of_text(&view.sql, &TableReads::of_view(&view.select_stmt));
        self.views.insert(name.to_owned(), bytes);
        bytes
    }
}

/// Returns the number of keys by which a write can replace another row. The actions are compiled for each.
fn evictions(schema: &Schema, table: &BTreeTable, write: &Write) -> usize {
    let evicts = |clause| write.replaces || replaces(clause);
    let is_set = |column: &str| write.change.may_set(table, column);
    let by_index = |it: &&Arc<Index>| {
        it.unique
            && evicts(it.on_conflict)
            && (it.where_clause.is_some() || it.columns.iter().any(|it| is_set(&it.name)))
    };
    let row_id = table
        .get_rowid_alias_column()
        .and_then(|it| it.1.name.as_deref());
    let by_row_id = evicts(table.rowid_alias_conflict_clause) && row_id.is_none_or(is_set);
    schema
        .get_indices(ROOT, &write.table)
        .filter(by_index)
        .count()
        + usize::from(by_row_id)
}

fn replaces(clause: Option<ResolveType>) -> bool {
    clause == Some(ResolveType::Replace)
}

fn has(columns: &[String], name: &str) -> bool {
    columns.iter().any(|it| names::same(it, name))
}

/// Counts the results of the form `*` and `table.*`.
fn stars(text: &str) -> usize {
    let kinds = Vec::from_iter(words(text).map(|it| it.0));
    let follows_no_value = |it| {
        matches!(
            it,
            T::TK_SELECT | T::TK_DISTINCT | T::TK_ALL | T::TK_COMMA | T::TK_DOT
        )
    };
    (kinds.array_windows())
        .filter(|[before, it]| *it == T::TK_STAR && follows_no_value(*before))
        .count()
}

/// A long constant is copied into each program.
fn bytes_of_words(text: &str) -> usize {
    words(text).count() * WORD_BYTES + 2 * text.len()
}
