//! From the parsed text of an object to what the gate keeps of it.

use tidegate_sql::markers;
use tidegate_sql::stored_text::unquoted;
use turso_parser::ast::*;

use super::object_traits::TriggerBody;
use super::schema_facts::{
    Action, Command, Event, ForeignKey, Generated, KeyOrder, NullConflict, TableFacts,
    TriggerFacts, inputs, key,
};
use super::types::ColumnType;
use super::{check, instead_of, legacy_renames, without_rowid};
use crate::names;

const FAIL: Option<ResolveType> = Some(ResolveType::Fail);
const REPLACE: Option<ResolveType> = Some(ResolveType::Replace);

/// A table by its CREATE TABLE.
pub(super) fn table_facts(name: &str, body: &CreateTableBody) -> TableFacts {
    let mut table = TableFacts {
        name: name.to_owned(),
        is_without_rowid: without_rowid::is_declared(body),
        is_strict: matches!(body, CreateTableBody::ColumnsAndConstraints { options, .. } if options.contains_strict()),
        ..TableFacts::default()
    };
    let CreateTableBody::ColumnsAndConstraints {
        columns,
        constraints,
        ..
    } = body
    else {
        return table;
    };
    columns.iter().for_each(|c| add_column(&mut table, c));
    for constraint in constraints {
        match &constraint.constraint {
            TableConstraint::ForeignKey {
                columns,
                clause,
                defer_clause,
            } => table.foreign_keys.push(ForeignKey::new(
                indexed_names(columns),
                clause,
                defer_clause.as_ref(),
            )),
            TableConstraint::PrimaryKey {
                columns,
                auto_increment,
                conflict_clause,
            } => {
                table.key_order = columns
                    .iter()
                    .map(|it| KeyOrder::of(Some(&it.expr), it.order))
                    .collect();
                table.note_primary_key(sorted_names(columns), *auto_increment);
                table.note_key(key_inputs(columns), || key_terms(columns), *conflict_clause);
            }
            TableConstraint::Unique {
                columns,
                conflict_clause,
            } => table.note_key(key_inputs(columns), || key_terms(columns), *conflict_clause),
            TableConstraint::Check { expr, .. } => {
                table.checks.push((**expr).clone());
                if let Some(columns) = markers::generated(constraint) {
                    table.computed.push(Generated {
                        name: key(&columns[0]),
                        inputs: columns[1..].iter().map(|name| key(name)).collect(),
                        value: None,
                    });
                }
            }
        }
    }
    if let [key] = table.primary_key.as_slice() {
        let mut columns = columns.iter();
        let column = columns.find(|column| names::same(column.col_name.as_str(), key));
        table.row_id = column.filter(|c| is_row_id(c)).map(|_| key.clone());
    }
    table
}

impl TableFacts {
    /// Comes before [`Self::note_key`] for the same key.
    fn note_primary_key(&mut self, columns: Vec<String>, autoincrement: bool) {
        self.primary_key_at = self.keys.len();
        self.autoincrement |= autoincrement;
        self.primary_key = columns;
    }

    /// A primary or unique key that reads these columns.
    fn note_key(
        &mut self,
        mut inputs: Vec<String>,
        terms: impl Fn() -> Vec<Expr>,
        on_conflict: Option<ResolveType>,
    ) {
        self.key_terms.extend(self.is_without_rowid.then(&terms));
        self.has_on_conflict_fail |= on_conflict == FAIL;
        if on_conflict == REPLACE {
            self.replaces = true;
            self.replacing_keys.push((self.keys.len(), terms()));
        }
        if on_conflict == Some(ResolveType::Ignore) {
            self.ignoring_keys.push(self.keys.len());
        }
        self.unique_inputs.extend(inputs.iter().cloned());
        inputs.sort();
        self.keys.push(inputs);
    }
}

impl KeyOrder {
    pub(super) fn of(term: Option<&Expr>, order: Option<SortOrder>) -> Self {
        Self {
            collate: match term {
                Some(Expr::Collate(_, name)) => format!(" COLLATE {}", names::quote(name.as_str())),
                _ => String::new(),
            },
            descends: order == Some(SortOrder::Desc),
        }
    }
}

impl NullConflict {
    fn of(column: &ColumnDefinition) -> Option<Self> {
        let constraints = || column.constraints.iter().rev().map(|c| &c.constraint);
        let resolution = constraints().find_map(|constraint| match constraint {
            ColumnConstraint::NotNull {
                nullable: false,
                conflict_clause,
            } => *conflict_clause,
            _ => None,
        })?;
        let default = constraints().find_map(|constraint| match constraint {
            ColumnConstraint::Default(value) => Some(&**value),
            _ => None,
        });
        let replacement = match (resolution, default) {
            (ResolveType::Abort, _) | (ResolveType::Replace, None) => return None,
            // A name is a text there, but a column in a statement.
            (_, Some(Expr::Id(_) | Expr::Name(_))) => None,
            (ResolveType::Replace, Some(value)) => Some(value.to_string()),
            _ => None,
        };
        Some(Self {
            column: key(column.col_name.as_str()),
            replacement,
        })
    }
}

pub(super) fn key_terms(columns: &[SortedColumn]) -> Vec<Expr> {
    columns.iter().map(|c| Expr::clone(&c.expr)).collect()
}

fn key_inputs(columns: &[SortedColumn]) -> Vec<String> {
    columns.iter().flat_map(|c| inputs(&c.expr)).collect()
}

/// An integer key is the row id, unless it counts down.
fn is_row_id(column: &ColumnDefinition) -> bool {
    let is_integer = column.col_type.as_ref().is_some_and(|declared| {
        ["INTEGER", "[INTEGER]"]
            .iter()
            .any(|it| names::same(it, &declared.name))
    });
    let descends = |c: &NamedColumnConstraint| {
        matches!(
            c.constraint,
            ColumnConstraint::PrimaryKey {
                order: Some(SortOrder::Desc),
                ..
            }
        )
    };
    is_integer && !column.constraints.iter().any(descends)
}

/// One more column, with the constraints written behind it.
pub(super) fn add_column(table: &mut TableFacts, column: &ColumnDefinition) {
    let name = column.col_name.as_str().to_owned();
    let terms = || vec![Expr::Id(column.col_name.clone())];
    for constraint in &column.constraints {
        match &constraint.constraint {
            ColumnConstraint::ForeignKey {
                clause,
                defer_clause,
            } => table.foreign_keys.push(ForeignKey::new(
                vec![name.clone()],
                clause,
                defer_clause.as_ref(),
            )),
            ColumnConstraint::PrimaryKey {
                auto_increment,
                conflict_clause,
                order,
            } => {
                table.key_order = vec![KeyOrder::of(None, *order)];
                table.note_primary_key(vec![name.clone()], *auto_increment);
                table.note_key(vec![key(&name)], terms, *conflict_clause);
            }
            ColumnConstraint::Unique(conflict_clause) => {
                table.note_key(vec![key(&name)], terms, *conflict_clause);
            }
            ColumnConstraint::NotNull {
                conflict_clause: FAIL,
                ..
            } => table.has_on_conflict_fail = true,
            ColumnConstraint::Check { expr, .. } => table.checks.push((**expr).clone()),
            ColumnConstraint::Generated { expr, .. } => table.generated.push(Generated {
                name: key(&name),
                inputs: inputs(expr),
                value: Some(expr.clone()),
            }),
            _ => {}
        }
    }
    match &column.col_type {
        Some(declared) => table.declared_types.insert(key(&name), declared.clone()),
        None => table.declared_types.remove(&key(&name)),
    };
    table.null_conflicts.extend(NullConflict::of(column));
    table.columns.push(name);
    table.types.push(ColumnType::of(column));
}

fn indexed_names(columns: &[IndexedColumn]) -> Vec<String> {
    let names = columns.iter().map(|c| c.col_name.as_str().to_owned());
    names.collect()
}

/// Names of key columns; a column with a COLLATE is still that column, and so is its name in single quotes.
fn sorted_names(columns: &[SortedColumn]) -> Vec<String> {
    fn name(term: &Expr) -> Option<String> {
        match term {
            Expr::Id(name) | Expr::Name(name) => Some(name.as_str().to_owned()),
            Expr::Literal(Literal::String(text)) => Some(unquoted(text)),
            Expr::Collate(inner, _) => name(inner),
            _ => None,
        }
    }
    columns.iter().filter_map(|it| name(&it.expr)).collect()
}

/// A trigger by its CREATE TRIGGER.
pub(super) fn trigger_facts(statement: &Stmt) -> Option<TriggerFacts> {
    let Stmt::CreateTrigger {
        trigger_name,
        time,
        when_clause,
        event,
        tbl_name,
        commands,
        ..
    } = statement
    else {
        return None;
    };
    Some(TriggerFacts {
        name: trigger_name.name.as_str().to_owned(),
        table: tbl_name.name.as_str().to_owned(),
        event: Event::of(event),
        commands: commands.iter().filter_map(command_facts).collect(),
        reads: legacy_renames::tables_read(statement.clone()),
        uses_session_values: check::uses_session_values(statement),
        body: TriggerBody::of(statement, commands),
        is_before: matches!(time, None | Some(TriggerTime::Before)),
        update_of: match event {
            TriggerEvent::UpdateOf(columns) => columns.iter().map(|c| key(c.as_str())).collect(),
            _ => instead_of::update_of(tbl_name.name.as_str(), when_clause.as_deref()),
        },
    })
}

pub(super) fn command_facts(command: &TriggerCmd) -> Option<Command> {
    match command {
        TriggerCmd::Update {
            or_conflict,
            tbl_name,
            sets,
            ..
        } => Some(Command::new(tbl_name, Action::Update, *or_conflict, sets)),
        TriggerCmd::Delete { tbl_name, .. } => Some(Command::delete(tbl_name)),
        TriggerCmd::Insert {
            or_conflict,
            tbl_name,
            col_names,
            upsert,
            ..
        } => Some(Command::insert(
            tbl_name,
            col_names,
            *or_conflict,
            upsert.as_deref(),
        )),
        TriggerCmd::Select(_) => None,
    }
}

impl Command {
    /// A statement that changes rows, as if it stood in a trigger. DROP TABLE deletes its rows first.
    pub(super) fn of(statement: &Stmt) -> Option<Self> {
        match statement {
            Stmt::Insert {
                or_conflict,
                tbl_name,
                columns,
                body,
                ..
            } => {
                // No column has this name.
                let none = [Name::exact("\0".to_owned())];
                let (columns, upsert) = match body {
                    InsertBody::Select(_, upsert) => (columns.as_slice(), upsert.as_deref()),
                    InsertBody::DefaultValues => (none.as_slice(), None),
                };
                Some(Self::insert(&tbl_name.name, columns, *or_conflict, upsert))
            }
            Stmt::Update(Update {
                tbl_name,
                or_conflict,
                sets,
                ..
            }) => Some(Self::new(
                &tbl_name.name,
                Action::Update,
                *or_conflict,
                sets,
            )),
            Stmt::Delete { tbl_name, .. } | Stmt::DropTable { tbl_name, .. } => {
                Some(Self::delete(&tbl_name.name))
            }
            _ => None,
        }
    }

    fn new<'s>(
        table: &Name,
        action: Action,
        or_conflict: Option<ResolveType>,
        sets: impl IntoIterator<Item = &'s Set>,
    ) -> Self {
        let columns = sets.into_iter().flat_map(|set| &set.col_names);
        Self {
            action,
            table: table.as_str().to_owned(),
            ignores: or_conflict == Some(ResolveType::Ignore),
            is_upsert: false,
            has_target: false,
            has_only_targets: false,
            is_idle_upsert: false,
            resolution: or_conflict,
            replaces: or_conflict == REPLACE,
            inserts: Vec::new(),
            sets: columns.map(|name| key(name.as_str())).collect(),
        }
    }

    fn insert(
        table: &Name,
        columns: &[Name],
        or_conflict: Option<ResolveType>,
        upsert: Option<&Upsert>,
    ) -> Self {
        let action = Action::Insert {
            replace: or_conflict == REPLACE,
            upsert: has_do_update(upsert),
        };
        Self {
            is_upsert: upsert.is_some(),
            has_target: upsert.is_some_and(|clause| clause.index.is_some()),
            has_only_targets: clauses(upsert)
                .last()
                .is_some_and(|last| last.index.is_some()),
            is_idle_upsert: upsert.is_some_and(|clause| {
                matches!(&clause.do_clause, UpsertDo::Set { where_clause: Some(condition), .. }
                    if matches!(&**condition, Expr::Literal(Literal::Numeric(zero)) if zero == "0"))
            }),
            inserts: columns.iter().map(|name| key(name.as_str())).collect(),
            ..Self::new(table, action, or_conflict, upsert_sets(upsert))
        }
    }

    fn delete(table: &Name) -> Self {
        Self::new(table, Action::Delete, None, [])
    }
}

/// True when an ON CONFLICT clause updates.
pub(super) fn has_do_update(upsert: Option<&Upsert>) -> bool {
    upsert_sets(upsert).next().is_some()
}

fn clauses(upsert: Option<&Upsert>) -> impl Iterator<Item = &Upsert> {
    std::iter::successors(upsert, |clause| clause.next.as_deref())
}

fn upsert_sets(upsert: Option<&Upsert>) -> impl Iterator<Item = &Set> {
    clauses(upsert).flat_map(|clause| match &clause.do_clause {
        UpsertDo::Set { sets, .. } => sets.as_slice(),
        _ => &[],
    })
}

impl Event {
    /// The event that a trigger is declared for.
    pub(super) fn of(event: &TriggerEvent) -> Self {
        match event {
            TriggerEvent::Delete => Self::Delete,
            TriggerEvent::Insert => Self::Insert,
            TriggerEvent::Update | TriggerEvent::UpdateOf(_) => Self::Update,
        }
    }
}

impl ForeignKey {
    fn new(
        columns: Vec<String>,
        clause: &ForeignKeyClause,
        defer: Option<&DeferSubclause>,
    ) -> Self {
        let mut key = Self {
            columns,
            parent: clause.tbl_name.as_str().to_owned(),
            parent_columns: indexed_names(&clause.columns),
            on_delete: RefAct::NoAction,
            on_update: RefAct::NoAction,
            deferred: defer.is_some_and(|d| {
                d.deferrable && d.init_deferred == Some(InitDeferredPred::InitiallyDeferred)
            }),
        };
        for arg in &clause.args {
            match arg {
                RefArg::OnDelete(action) => key.on_delete = *action,
                RefArg::OnUpdate(action) => key.on_update = *action,
                RefArg::OnInsert(_) | RefArg::Match(_) => {}
            }
        }
        key
    }
}
