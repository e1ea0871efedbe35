//! The JSON bodies of the HTTP API. Nodes and commands share them, and `/openapi.json` derives its schemas from them,
//! with their comments as descriptions. Those of named databases are in `tidegate_databases::bodies`.
//!
//! A node refuses most requests with a field that it does not know, so a new field must be left out while it is unused.
//! A new field of an answer needs a default, because commands also read the answers of the previous release.
//!
//! An `Option` that an answer leaves out is described as never null, unless it is marked with `x-nullable`.

pub mod activity;
pub mod admin;
pub mod checks;
pub mod setup;
pub mod status;
pub mod summary;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value};

/// The fields of this object are not declared, and may change between releases.
#[derive(JsonSchema)]
pub struct Object(pub Map<String, Value>);

/// Tells a field that is `null` from one that is left out.
pub fn given<'a, D: Deserializer<'a>, T: Deserialize<'a>>(from: D) -> Result<Option<T>, D::Error> {
    T::deserialize(from).map(Some)
}
