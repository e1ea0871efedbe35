//! CREATE TABLE and DROP TABLE, and the text of tables and indexes for the engine.

use sqlparser::ast::{CreateTable, CreateTableLikeKind, Ident, ObjectName};
use tidegate_mysql_functions::{errors, warnings};
use tidegate_mysql_schema::definition::{ColumnDefinition, Table, session_zone};
use tidegate_mysql_schema::definitions::{TABLE, stored_text};
use tidegate_mysql_schema::engine_text::{
    column_sql, columns_of, drop_index, drop_indexes, index_sql, index_steps, next_id_steps,
};
use tidegate_mysql_schema::keys::{Key, KeyKind, KeyOrigin};
use tidegate_mysql_schema::mark::is_temporary;
use tidegate_mysql_schema::types::{Context, MysqlError, Parameter, Place, Plan, Step, Temporary};
use tidegate_sql::names;

use super::checks::{feature_step, rules_sql};
use super::programs::forget_triggers;
use super::{Writer, ddl, upgrade};
use crate::conditional::excused;

impl Writer<'_> {
    pub(super) fn plan_create_table(&mut self, create: &CreateTable) -> Result<Plan, MysqlError> {
        let definitions = self.context.definitions;
        let name = self.table_name(&create.name)?;
        check_name(&name)?;
        let exists = match (create.temporary, definitions.temporary(&name)) {
            (true, Some(stored)) if definitions.stored(stored).is_none() => {
                return self.plan_claimed(create, stored);
            }
            (true, stored) => stored.is_some(),
            (false, _) => definitions.is_taken(&name),
        };
        match exists {
            true if create.or_replace && !create.if_not_exists => {
                self.plan_replacement(create, name)
            }
            true => {
                let message = format!("Table '{name}' already exists");
                excused(
                    create.if_not_exists,
                    MysqlError::of(errors::TABLE_EXISTS, message),
                )
            }
            false => self.plan_new_table(create, name),
        }
    }

    /// The session has chosen the stored name of a temporary table. Until that exists, it hides no other.
    fn plan_claimed(&mut self, create: &CreateTable, stored: &str) -> Result<Plan, MysqlError> {
        let definitions = self.context.definitions.without_temporary(stored);
        let context = Context {
            definitions: &definitions,
            ..*self.context
        };
        let mut writer = Writer::new(&context, self.input(), self.site());
        let create = CreateTable {
            name: vec![Ident::new(stored)].into(),
            temporary: false,
            ..create.clone()
        };
        writer.statement.fit = self.statement.fit;
        let plan = writer.plan_new_table(&create, stored.to_owned());
        self.filling = writer.filling;
        plan
    }

    /// CREATE OR REPLACE TABLE of one that exists.
    fn plan_replacement(&mut self, create: &CreateTable, name: String) -> Result<Plan, MysqlError> {
        let definitions = self.context.definitions;
        let Some(old) = definitions.lasting(&name).filter(|_| !create.temporary) else {
            let what = "CREATE OR REPLACE TABLE of a view or a temporary table";
            return Err(MysqlError::unsupported(what));
        };
        if self.context.foreign_key_checks {
            self.check_parents(std::slice::from_ref(old))?;
        }
        let mut steps = match self.plan_new_table(create, name)? {
            Plan::Run(steps) => steps,
            other => return Ok(other),
        };
        // The query would read the new, empty table, and so might a function that it calls.
        if self.filling.is_some() {
            let what = "a stored function in CREATE OR REPLACE TABLE of a table that exists (create another, and rename it)";
            return Err(MysqlError::unsupported(what));
        }
        if let Some(query) = &create.query
            && self.query(query, true)?.0.reads_table(&old.name)
        {
            let message = format!(
                "Table '{}' is specified twice, both as a target for 'CREATE' and as a separate source for data",
                old.name
            );
            return Err(MysqlError::of(errors::UPDATE_TABLE_USED, message));
        }
        steps.splice(..0, drop_steps(&[&old.name], definitions.is_kept));
        Ok(Plan::Run(steps))
    }

    fn plan_new_table(&mut self, create: &CreateTable, name: String) -> Result<Plan, MysqlError> {
        if create.temporary && create.query.is_some() {
            // Its columns are worked out when the session has claimed it.
            let table = Table {
                name,
                ..Table::default()
            };
            return Ok(Plan::Temporary(Temporary::Create(Box::new(table))));
        }
        if let Some(query) = &create.query {
            return self.plan_create_select(create, query);
        }
        let mut table = match &create.like {
            Some(CreateTableLikeKind::Plain(like) | CreateTableLikeKind::Parenthesized(like)) => {
                let like = self.table(&like.name)?;
                let mut table = Table {
                    name,
                    next_id: None,
                    foreign_keys: Vec::new(),
                    ..like.with_sqlite_checks()
                };
                let checks = table
                    .columns
                    .iter_mut()
                    .flat_map(|column| &mut column.checks);
                checks.for_each(|check| check.name.clear());
                table.settle_checks()?;
                for key in table.keys.iter_mut().filter(|key| key.is_constraint()) {
                    key.origin = KeyOrigin::Declared;
                }
                table
            }
            None => Table {
                name,
                ..self.declared_table(create, Vec::new())?
            },
        };
        if table.columns.is_empty() {
            let message = "A table must have at least 1 column";
            return Err(MysqlError::of(errors::TABLE_MUST_HAVE_COLUMNS, message));
        }
        check_names(&table)?;
        upgrade::set_forms(&mut table, self.context.definitions);
        for column in &mut table.columns {
            column.stored_binary = None;
            if create.like.is_none() {
                column.settle_default_in(&session_zone(self.context))?;
            }
        }
        self.type_hidden(&mut table)?;
        self.check_generated(&table, None)?;
        table.take_superseded_keys();
        table.discard_foreign_keys(None);
        warn_of_charsets(&table, None);
        self.context.definitions.name_indexes(&mut table);
        if create.temporary {
            // They are called after the name that the session will choose.
            table
                .keys
                .iter_mut()
                .for_each(|key| (key.index, key.marker) = (None, None));
        }
        Ok(match create.temporary {
            true => Plan::Temporary(Temporary::Create(Box::new(table))),
            false => Plan::Run(create_steps(&table)?),
        })
    }

    /// Reads a client's table, with the columns that its query selects. Its storage engine defaults to the session's.
    pub(super) fn declared_table(
        &self,
        create: &CreateTable,
        selected: Vec<ColumnDefinition>,
    ) -> Result<Table, MysqlError> {
        let engine = self.variable("default_storage_engine").unwrap_or("InnoDB");
        Table::read_with(
            create,
            (self.context.definitions.charset(), engine),
            selected,
        )
    }

    /// Writes the table's definition, and the table for definitions where there is none.
    pub(super) fn keep_definition(&self, table: &Table) -> Vec<Step> {
        let definitions = self.context.definitions;
        let mut steps = Vec::from_iter((!definitions.is_kept).then(definitions_step));
        let old = definitions.stored(&table.name).unwrap_or(table);
        for index in definitions.indexes_of_others(&table.name) {
            if index.key_in(old).is_some() && index.key_in(table).is_none() {
                steps.push(drop_index(&index.name));
            }
        }
        steps.push(definition_step(table));
        steps.extend(schema_moving_steps());
        steps
    }

    /// Adds a key to the definition, and gives the steps that make its index.
    pub(super) fn add_key(&self, table: &mut Table, key: Key) -> Result<Vec<Step>, MysqlError> {
        let name = key.name.clone();
        table.keys.push(key);
        let mut steps = Vec::from_iter(table.take_superseded_keys().iter().flat_map(drop_indexes));
        let mut others = table.keys.iter().rev().skip(1);
        if !name.is_empty() && others.any(|known| names::same(&known.name, &name)) {
            let message = format!("Duplicate key name '{name}'");
            return Err(MysqlError::of(errors::DUP_KEYNAME, message));
        }
        table.settle_keys()?;
        check_names(table)?;
        let at = table.keys.len() - 1;
        let index = self
            .context
            .definitions
            .free_index_name(table, &table.keys[at].name);
        table.keys[at].index = Some(index);
        if table.keys[at].kind != KeyKind::Spatial {
            steps.push(ddl(index_sql(table, &table.keys[at])));
        }
        Ok(steps)
    }

    pub(super) fn drop_tables(
        &self,
        dropped: &[ObjectName],
        if_exists: bool,
        only_temporary: bool,
    ) -> Result<Plan, MysqlError> {
        let definitions = self.context.definitions;
        let (mut stored, mut lasting) = (Vec::new(), Vec::new());
        for name in dropped {
            let name = self.table_name(name)?;
            match (definitions.temporary(&name), definitions.lasting(&name)) {
                (Some(name), _) => stored.push(name.to_owned()),
                (None, Some(table)) if !only_temporary => lasting.push(table.clone()),

                _ => {
                    let message = format!("Unknown table '{}.{name}'", self.context.database);
                    excused(if_exists, MysqlError::of(errors::BAD_TABLE, message))?;
                }
            }
        }
        if self.context.foreign_key_checks {
            self.check_parents(&lasting)?;
        }
        let all = lasting.iter().map(|table| &table.name).chain(&stored);
        let all: Vec<&str> = all.map(String::as_str).collect();
        if all.is_empty() {
            return Ok(Plan::Nothing);
        }
        let steps = match only_temporary {
            true => Vec::new(),
            false => {
                let mut steps = drop_steps(&all, definitions.is_kept);
                steps.extend(
                    all.iter()
                        .flat_map(|name| forget_triggers(name, definitions)),
                );
                self.without_foreign_keys(steps)
            }
        };
        Ok(match stored.is_empty() {
            true => Plan::Run(steps),
            false => Plan::Temporary(Temporary::Drop { stored, steps }),
        })
    }

    /// MySQL keeps a table that others refer to; SQLite would delete their rows with it.
    fn check_parents(&self, dropped: &[Table]) -> Result<(), MysqlError> {
        let mut keys = dropped
            .iter()
            .flat_map(|table| self.context.definitions.references_to(&table.name));
        let stays = |child: &Table| dropped.iter().all(|table| table.name != child.name);
        let Some((child, key)) = keys.find(|(child, _)| stays(child)) else {
            return Ok(());
        };
        let message = format!(
            "Cannot drop table '{}' referenced by a foreign key constraint '{}' on table '{}'.",
            key.parent, key.name, child.name
        );
        Err(MysqlError::of(errors::FK_CANNOT_DROP_PARENT, message))
    }

    /// With foreign keys a DROP empties the tables that refer to the dropped one.
    pub(super) fn without_foreign_keys(&self, steps: Vec<Step>) -> Vec<Step> {
        if !self.context.foreign_key_checks {
            return steps;
        }
        let at = |sql: &str, place| Step {
            place,
            is_ddl: false,
            ..ddl(sql)
        };
        let mut all = vec![at("PRAGMA foreign_keys = OFF", Place::Before)];
        all.extend(steps);
        all.push(at("PRAGMA foreign_keys = ON", Place::After));
        all
    }
}

/// The steps that make a table, with its indexes and its definition.
pub fn create_steps(table: &Table) -> Result<Vec<Step>, MysqlError> {
    let mut steps = vec![ddl(table_sql(table, &table.name)?)];
    steps.extend(index_steps(table));
    if let Some(next) = table.next_id {
        steps.extend(next_id_steps(&table.name, next));
    }
    steps.extend([definitions_step(), definition_step(table)]);
    steps.extend(feature_step(table));
    Ok(steps)
}

/// The steps that drop tables by their stored names, and their definitions where those are kept.
fn drop_steps(tables: &[&str], is_kept: bool) -> Vec<Step> {
    let mut steps = Vec::new();
    for name in tables {
        steps.push(ddl(format!("DROP TABLE IF EXISTS {}", names::quote(name))));
        if is_kept {
            let name = names::literal(name);
            steps.push(ddl(format!("DELETE FROM {TABLE} WHERE name = {name}")));
        }
    }
    steps
}

pub(super) fn definitions_step() -> Step {
    ddl(format!(
        "CREATE TABLE IF NOT EXISTS {TABLE} (name TEXT PRIMARY KEY, definition TEXT)"
    ))
}

/// The steps that write or delete a row of the definitions that belongs to no table.
pub(super) fn row_steps(name: &str, text: Option<String>) -> Vec<Step> {
    let change = match text {
        Some(text) => row_step(name, text),
        None => forget(name),
    };
    [[definitions_step(), change], schema_moving_steps()].concat()
}

/// Nodes read definitions anew when the engine's schema moves, which other words alone would not make it do.
pub(super) fn schema_moving_steps() -> [Step; 2] {
    [
        ddl(format!("CREATE INDEX {TABLE}_moved ON {TABLE} (name)")),
        ddl(format!("DROP INDEX {TABLE}_moved")),
    ]
}

/// Omits those where another step moves it: each costs the engine a copy of the whole schema.
pub(super) fn without_needless_moves(mut plan: Plan) -> Plan {
    if let Plan::Run(steps) = &mut plan {
        let moving = schema_moving_steps();
        let is_other = |step: &Step| moving.iter().all(|it| it.sql != step.sql);
        let moves = |step: &Step| {
            !step.ignores_errors && tidegate_sql::shape::must_change_schema(&step.sql)
        };
        if steps.iter().any(|step| is_other(step) && moves(step)) {
            steps.retain(is_other);
        }
    }
    plan
}

pub(super) fn definition_step(table: &Table) -> Step {
    row_step(&table.name, stored_text(table))
}

/// The step that deletes the definition that is kept under this name.
pub(super) fn forget(name: &str) -> Step {
    ddl(format!(
        "DELETE FROM {TABLE} WHERE name = {}",
        names::literal(name)
    ))
}

pub(super) fn row_step(name: &str, text: String) -> Step {
    let mut keep = ddl(format!(
        "INSERT OR REPLACE INTO {TABLE} (name, definition) VALUES (?1, ?2)"
    ));
    keep.parameters = vec![Parameter::Value(name.into()), Parameter::Value(text.into())];
    keep
}

/// A table whose name begins with a mark would be hidden, and swept.
pub(super) fn check_name(name: &str) -> Result<(), MysqlError> {
    if name.is_empty() || is_temporary(&name.to_lowercase()) || name.contains('\0') {
        let message = format!("Incorrect table name '{name}'");
        return Err(MysqlError::of(errors::WRONG_TABLE_NAME, message));
    }
    Ok(())
}

/// SQLite ends the text of a schema at a NUL, and MySQL allows none in a name.
pub(super) fn check_names(table: &Table) -> Result<(), MysqlError> {
    let columns = table.columns.iter().map(|column| &column.name);
    let keys = table.keys.iter().map(|key| &key.name);
    let references = table.foreign_keys.iter();
    let parents = references.flat_map(|key| key.parent_columns.iter().chain([&key.parent]));
    match columns
        .chain(keys)
        .chain(parents)
        .find(|name| name.contains('\0'))
    {
        Some(name) => {
            let message = format!("Incorrect name '{}'", name.escape_debug());
            Err(MysqlError::of(errors::WRONG_COLUMN_NAME, message))
        }
        None => Ok(()),
    }
}

/// The engine's CREATE TABLE, under a name that may be another one for a while.
pub(super) fn table_sql(table: &Table, name: &str) -> Result<String, MysqlError> {
    if is_temporary(&table.name) && !table.foreign_keys.is_empty() {
        let message = "Cannot add foreign key constraint (to a temporary table)";
        return Err(MysqlError::of(errors::CANNOT_ADD_FOREIGN, message));
    }
    let numbered = table.auto_increment().map(|column| column.name.clone());
    let mut parts: Vec<String> = table
        .columns
        .iter()
        .map(|column| column_sql(table, column))
        .collect();
    if let Some(column) = &numbered {
        let is_keyed = table
            .keys
            .iter()
            .any(|key| names::same(&key.parts[0].0, column));
        if !is_keyed
            || table
                .columns
                .iter()
                .filter(|column| column.auto_increment)
                .count()
                > 1
        {
            let message = "Incorrect table definition; there can be only one auto column and it must be \
                           defined as a key";
            return Err(MysqlError::of(errors::WRONG_AUTO_KEY, message));
        }
    }
    let primary = table.keys.iter().find(|key| key.kind == KeyKind::Primary);
    if let (Some(primary), None) = (primary, &numbered) {
        parts.push(format!("PRIMARY KEY ({})", columns_of(primary)));
    }
    for key in &table.foreign_keys {
        let list = |columns: &[String]| {
            columns
                .iter()
                .map(|column| names::quote(column))
                .collect::<Vec<_>>()
                .join(", ")
        };
        let mut part = format!(
            "FOREIGN KEY ({}) REFERENCES {} ({})",
            list(&key.columns),
            names::quote(&key.parent),
            list(&key.parent_columns)
        );
        for (event, action) in [("DELETE", key.on_delete), ("UPDATE", key.on_update)] {
            if let Some(action) = action {
                part.push_str(&format!(" ON {event} {action}"));
            }
        }
        parts.push(part);
    }
    parts.extend(rules_sql(table)?);
    Ok(format!(
        "CREATE TABLE {} ({})",
        names::quote(name),
        parts.join(", ")
    ))
}

/// Says once that the character set of new columns does not limit their values.
pub(super) fn warn_of_charsets(new: &Table, old: Option<&Table>) {
    let first = new.visible().find_map(|column| {
        let before = old.and_then(|old| old.narrow_charset(old.find(&column.name)?));
        new.narrow_charset(column)
            .filter(|name| Some(*name) != before)
    });
    if let Some(name) = first {
        warnings::warn_only(errors::UNKNOWN_ERROR, || {
            format!("Columns in {name} {}", crate::introducer::STORED_WIDER)
        });
    }
}
