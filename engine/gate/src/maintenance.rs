//! VACUUM and ANALYZE, which succeed and do nothing (ADR 180).
//!
//! Applications send them after migrations and from periodic jobs. Neither changes a row.

use turso_parser::ast::{Name, QualifiedName};

use super::schema_facts::{SchemaFacts, key};
use super::{objects, refusals};
use crate::error::{Error, Result};
use crate::names;

/// Refuses a VACUUM that would write a file, or names another database.
pub(super) fn check_vacuum(schema: Option<&Name>, has_target: bool) -> Result<()> {
    if has_target {
        return Err(refusals::VACUUM.refuse(""));
    }
    match schema.map(Name::as_str) {
        Some(schema) if !names::same(schema, "main") => Err(refusals::OTHER_SCHEMA.refuse(schema)),
        _ => Ok(()),
    }
}

/// An ANALYZE of something that does not exist fails, as in SQLite.
pub(super) fn check_analyze(object: Option<&QualifiedName>, facts: &SchemaFacts) -> Result<()> {
    let Some(object) = object else {
        return Ok(());
    };
    objects::check_object(object)?;
    let name = object.name.as_str();
    let exists = names::same(name, "main")
        || names::is_reserved(name)
        || facts.table(name).is_some()
        || facts.is_view(name)
        || facts.indexes.contains_key(&key(name));
    match exists {
        true => Ok(()),
        false => Err(Error::sql(format!("no such table: {name}"))),
    }
}
