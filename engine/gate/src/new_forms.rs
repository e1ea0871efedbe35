//! Schema objects that a node of version 0.1.0 cannot apply, compare or serve (ADR 225).
//!
//! The primary refuses them while a replica may run that version, and a source refuses such a replica once its schema
//! has one.

use tidegate_sql::forms;
use turso_parser::ast::{AlterTableBody, ColumnDefinition, CreateTableBody, Stmt};

use super::refusals;
use super::schema_facts::SchemaFacts;
use crate::error::Error;
use crate::names;

/// The feature that a schema statement uses, as it is stored, if version 0.1.0 lacks it.
fn new_form(statement: &Stmt) -> Option<&'static str> {
    match statement {
        Stmt::CreateTable { tbl_name: name, .. }
        | Stmt::CreateIndex { idx_name: name, .. }
        | Stmt::CreateTrigger {
            trigger_name: name, ..
        } if names::is_auxiliary(name.name.as_str()) => Some("auxiliary objects"),
        _ if declared_columns(statement)
            .iter()
            .any(|column| forms::mark_of(column).is_some()) =>
        {
            Some(forms::FEATURE)
        }
        _ if crate::search::SearchTable::of_stand_in(statement).is_some() => Some("FTS5"),
        _ => None,
    }
}

fn declared_columns(statement: &Stmt) -> &[ColumnDefinition] {
    match statement {
        Stmt::CreateTable {
            body: CreateTableBody::ColumnsAndConstraints { columns, .. },
            ..
        } => columns,
        Stmt::AlterTable(alter) => match &alter.body {
            AlterTableBody::AddColumn(column) => std::slice::from_ref(column),
            _ => &[],
        },
        _ => &[],
    }
}

/// The refusal of a feature while these replicas are not known to support it.
pub fn unsupported_by(feature: &str, replicas: &[String]) -> Error {
    refusals::OLDER_MEMBER.refuse(&format!("{feature} on {}", replicas.join(", ")))
}

impl SchemaFacts {
    /// A feature of this schema that version 0.1.0 lacks.
    pub fn new_form(&self) -> Option<&'static str> {
        self.new_form
    }

    /// The same for the schema as it would be after a statement.
    pub fn new_form_after(&self, statement: &Stmt) -> Option<&'static str> {
        new_form(statement).or(self.new_form())
    }

    /// Called for each statement that is applied to these facts.
    pub(super) fn note_form(&mut self, statement: &Stmt) {
        self.new_form = self.new_form.or_else(|| new_form(statement));
    }
}
