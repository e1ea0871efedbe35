//! Tells whether a schema has objects that the engine lacks or stores differently. Only such a schema needs markers and
//! hidden indexes to be kept up when a table changes.

use tidegate_sql::{columns, forms, markers};
use turso_parser::ast::Stmt;

use super::facts_of::{table_facts, trigger_facts};
use super::generated::generated_column;
use super::schema_facts::{Action, Form, SchemaFacts};
use super::{instead_of, reach, refusals};
use crate::error::Error;
use crate::names;

const REPLACE_IN_TRIGGERS: &str = "updates under REPLACE in triggers";

impl Form {
    /// Of the statement as it is stored.
    pub(super) fn of(statement: &Stmt) -> Self {
        let of_tables = of_tables(statement);
        Self {
            feature: of_tables.or_else(|| new_form(statement)),
            is_of_tables: of_tables.is_some(),
        }
    }
}

/// The feature that a schema statement uses, as it is stored.
fn new_form(statement: &Stmt) -> Option<&'static str> {
    match statement {
        Stmt::CreateTable { tbl_name: name, .. }
        | Stmt::CreateIndex { idx_name: name, .. }
        | Stmt::CreateTrigger {
            trigger_name: name, ..
        } if names::is_auxiliary(name.name.as_str()) => Some("auxiliary objects"),
        _ if columns::added_by(statement)
            .iter()
            .any(|column| forms::mark_of(column).is_some()) =>
        {
            Some(forms::FEATURE)
        }
        _ if markers::prefixes(statement).is_some() => Some(forms::FEATURE),
        _ if crate::search::SearchTable::of_stand_in(statement).is_some() => Some("FTS5"),
        Stmt::CreateIndex {
            where_clause: Some(condition),
            ..
        } if super::vectors::stored(condition).is_some() => Some("vector indexes"),
        _ => None,
    }
}

/// The same for the kinds of tables and triggers.
fn of_tables(statement: &Stmt) -> Option<&'static str> {
    match statement {
        _ if generated_column(statement).is_some() => Some("generated columns"),
        _ if markers::default(statement).is_some() => Some(forms::FEATURE),
        Stmt::CreateTable { tbl_name, body, .. } => {
            let table = table_facts(tbl_name.name.as_str(), body);
            let features = [
                (!table.computed.is_empty(), forms::FEATURE),
                (table.is_without_rowid, "WITHOUT ROWID"),
                (table.replaces, "ON CONFLICT REPLACE"),
                (
                    names::temporary_prefix(&table.name).is_some(),
                    "TEMP tables",
                ),
            ];
            features
                .into_iter()
                .find_map(|(is_used, name)| is_used.then_some(name))
        }
        Stmt::CreateTrigger { .. } if instead_of::is_lowered(statement) => {
            Some("INSTEAD OF triggers")
        }
        Stmt::CreateTrigger { .. } => {
            let commands = trigger_facts(statement)?.commands;
            let replaces = commands
                .iter()
                .any(|c| c.action == Action::Update && c.replaces);
            replaces.then_some(REPLACE_IN_TRIGGERS)
        }
        _ => None,
    }
}

/// The refusal of a feature while these members are not known to support it.
pub fn unsupported_by(feature: &str, replicas: &[String]) -> Error {
    refusals::OLDER_MEMBER.refuse(&format!("{feature} on {}", replicas.join(", ")))
}

impl SchemaFacts {
    /// Returns one such feature of the schema as it would be after a statement.
    pub fn new_form_after(&self, statement: &Stmt) -> Option<&'static str> {
        let known = self.new_form.or_else(|| Form::of(statement).feature);
        let may_link_triggers =
            matches!(statement, Stmt::CreateTrigger { .. } | Stmt::AlterTable(_));
        if known.is_some() || !may_link_triggers || self.triggers.is_empty() {
            return known;
        }
        let mut after = self.clone();
        after.apply(statement);
        after.note_forms_of_schema();
        after.new_form
    }

    /// Notes what no single statement shows.
    pub(super) fn note_forms_of_schema(&mut self) {
        if !self.has_table_features && reach::has_inherited_replace(self) {
            self.has_table_features = true;
            self.new_form = Some(REPLACE_IN_TRIGGERS);
        }
    }

    /// Called for each statement that is applied to these facts.
    pub(super) fn note_form(&mut self, form: Form) {
        self.has_table_features |= form.is_of_tables;
        self.new_form = self.new_form.or(form.feature);
    }
}
